/* Checks that qvt never removes the last silo that can serve a known caller, in a story of --callers. The judge reads
 * the store's records. It also knows each caller's query, and which trackers have answered it. README.md defines when a
 * caller is known, and lists the exceptions. */
#ifndef QVT_TESTS_SIMULATION_NEED_JUDGE_H
#define QVT_TESTS_SIMULATION_NEED_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/service_judge.h"
#include "tests/simulation/labels.h"
#include "tests/simulation/version_caller.h"

#define NEED_JUDGE_REQUESTS 1024u

/* Records when one tracker first answered a caller's query. */
struct answered_query {
    uint64_t process; /* The tracker process that answered, or 0 if none has. */
    int64_t first_us;
};

/* The judge's state for one caller. Each "since when" time is INT64_MAX while its condition is false. */
struct need_case {
    struct answered_query answered[DECISION_JUDGE_TRACKERS];

    /* Trackers must know the caller until this time. INT64_MAX means until the next loss of data. */
    int64_t known_until_us;

    /* Since when trackers have had to protect the caller: it is known, and its own build is not about to stop. */
    int64_t protected_since_us;

    /* A bit mask of the builds with a silo that suits the caller. Silos that a release drains are included. */
    uint32_t builds;

    uint32_t silos;             /* How many silos suit the caller, including those that a release drains. */
    int64_t silos_fell_us;      /* When `silos` last decreased. */
    int64_t dependent_since_us; /* Since when the protected caller has depended on one and the same build. */
    int64_t stranded_since_us;  /* Since when a release has been draining all silos that suit the protected caller. */
};

/* The numbers of one service's silos, indexed by build. */
struct build_silo_counts {
    uint32_t open[TEAM_BUILDS];                /* Silos that callers can find. */
    uint32_t drained_by_release[TEAM_BUILDS];  /* Silos that a release drains. */
    uint32_t drained_by_operator[TEAM_BUILDS]; /* Silos that an operator drains. */
};

/* The judge's state for one service. Each "since when" time is INT64_MAX while its condition is false. */
struct need_service {
    /* When a pod last became ready while a crash, a drain or a lost record made room for an extra pod, or 0. */
    int64_t spare_place_us;

    int64_t current_usable_since_us; /* Since when the current build has had a silo that callers can get. */

    /* Since when the build has been running after the faults, although no caller needs it. */
    int64_t unneeded_us[TEAM_BUILDS];

    /* Whether any caller has ever had the query, indexed by `minor` and `is_strict`. */
    bool was_asked[BUILD_MINORS][2];
};

struct need_judge {
    struct world *world;
    struct need_case cases[VERSION_CALLERS];
    struct position position; /* The position of the store at which silo_counts was computed. */
    struct build_silo_counts silo_counts[TEAMS][LABELS_ASKED_SETS]; /* Of the silos with each set of labels. */
    struct need_service services[TEAMS];
    int64_t lost_us; /* The time of the last loss of data that the judge has processed. */

    /* When each recent drain request was sent, indexed by the request's number. */
    int64_t asked_us[NEED_JUDGE_REQUESTS];

    /* Statistics for the summary that main.c prints. */
    uint64_t drains;    /* How many drains releases have begun. */
    uint64_t cancelled; /* How many drains of releases were cancelled. */
    uint64_t let_go;    /* How many builds releases have stopped or undone. */
    uint64_t excused;   /* How many needed builds ended on Kubernetes under one of the rule's exceptions. */
};

/* Resets the judge's state for the caller. Call it after the caller's query has changed or ended. */
void need_judge_note_new_query(struct need_judge *judge, const struct version_caller *caller);

/* Notes that a tracker now knows the caller's query. Call it after each successful find. */
void need_judge_note_find(struct need_judge *judge, const struct version_caller *caller, const struct reply *reply);

/* Notes the time of a release's request for a drain. Call it before the request is sent. */
void need_judge_note_drain_request(struct need_judge *judge, const struct call_args *args);

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void need_judge_check_change(struct need_judge *judge, const struct change *change);

/* Checks that no caller needs a build that a release is about to stop or undo. polled_us is the time at which the
 * release asked a tracker which builds are needed. */
void need_judge_check_build_removal(struct need_judge *judge, const struct team *team, unsigned build,
                                    int64_t polled_us);

/* Checks that no caller needs the pod's build. Call it before a deployment deletes the last pod of a build. */
void need_judge_check_last_pod_deletion(struct need_judge *judge, const struct pod *pod);

/* Checks that trackers cancel harmful drains, and that unneeded builds stop. Call it several times a second. */
void need_judge_turn(struct need_judge *judge);

#endif
