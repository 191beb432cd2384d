/* The rule that qvt itself never lets the last silo go that a known caller can get (tests/simulation/README.md). The
 * judge goes by the store's records, and by what the story knows: who asks for which version, and which tracker has
 * answered that. */
#ifndef QVT_TESTS_SIMULATION_NEED_JUDGE_H
#define QVT_TESTS_SIMULATION_NEED_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/service_judge.h"
#include "tests/simulation/version_caller.h"

#define NEED_JUDGE_REQUESTS 1024u

/* What a tracker has heard of a caller's query. */
struct answered_query {
    uint64_t process; /* of the process that has answered it; 0: none has */
    int64_t first_us;
};

/* What the judge knows of one caller. Its times are INT64_MAX while their condition is false. */
struct need_case {
    struct answered_query answered[DECISION_JUDGE_TRACKERS];
    int64_t known_until_us;     /* all trackers must respect the caller before; INT64_MAX: until the store loses data */
    int64_t protected_since_us; /* since when it has been known, and has not belonged to a build that may stop */
    uint32_t builds; /* a bit for each build that has a silo for it, or would have one without a release's drain */
    uint32_t silos;  /* how many such silos there are */
    int64_t silos_fell_us;      /* when that number last fell */
    int64_t dependent_since_us; /* since when it has counted, and `builds` has had the same single bit */
    int64_t stranded_since_us;  /* since when it has counted, and a release has drained all these silos */
};

/* The silos of one service, for each build. */
struct build_silo_counts {
    uint32_t open[TEAM_BUILDS];                /* callers can get them */
    uint32_t drained_by_release[TEAM_BUILDS];  /* only a release's drain keeps callers away */
    uint32_t drained_by_operator[TEAM_BUILDS]; /* an operator drains them */
};

/* What the judge knows of one service. Its times are INT64_MAX while their condition is false. */
struct need_service {
    int64_t spare_place_us; /* when a pod last became ready while a crash or a drain gave it a place; 0: never */
    int64_t fallback_us;    /* since when the current build has had a silo that callers can get */
    int64_t unneeded_us[TEAM_BUILDS]; /* since when the build has run for nobody, while nothing was wrong */
    bool was_asked[BUILD_MINORS][2];  /* for each query that anybody has had, by `minor` and `is_strict` */
};

struct need_judge {
    struct world *world;
    struct need_case cases[VERSION_CALLERS];
    struct position position; /* of the stocks */
    struct build_silo_counts silo_counts[TEAMS];
    struct need_service services[TEAMS];
    int64_t lost_us;                       /* the last loss of data that the cases include */
    int64_t asked_us[NEED_JUDGE_REQUESTS]; /* when a release sent each of the last requests */
    /* What the run came to. */
    uint64_t drains;    /* that a release began */
    uint64_t cancelled; /* of these */
    uint64_t let_go;    /* builds that a release stopped or undid */
    uint64_t excused;   /* last builds for a known caller that an exception let go on Kubernetes */
};

/* The caller has another query from now on, or none. */
void need_judge_new_query(struct need_judge *judge, const struct version_caller *caller);

/* A tracker has answered the caller's last find. */
void need_judge_found(struct need_judge *judge, const struct version_caller *caller, const struct reply *reply);

/* A release is about to ask for a drain. */
void need_judge_asked(struct need_judge *judge, const struct call_args *args);

/* The primary is about to make this change. */
void need_judge_append(struct need_judge *judge, const struct change *change);

/* A release stops the build, or undoes its deployment. It relies on a look that it sent at looked_us. */
void need_judge_build_ended(struct need_judge *judge, const struct team *team, unsigned build, int64_t polled_us);

/* A deployment is about to delete the last pod of a build, because its other pods are ready. */
void need_judge_last_pod(struct need_judge *judge, const struct pod *pod);

/* Call it several times a second. */
void need_judge_turn(struct need_judge *judge);

#endif
