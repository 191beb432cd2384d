/* The three promises about the builds of services (tests/simulation/README.md). The judge goes by the store's records, and by what the
 * story knows: which builds are bad, and which pods were harmed. */
#ifndef QVT_TESTS_SIMULATION_SERVICE_JUDGE_H
#define QVT_TESTS_SIMULATION_SERVICE_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/decision_judge.h"
#include "tests/simulation/store_model.h"
#include "tests/simulation/team.h"

#define TEAMS 2u

/* The eligible silos of one service, as the store had them at one position. */
struct roster {
    struct position position;
    uint32_t silos[TEAM_BUILDS];   /* how many each build has */
    uint32_t running[TEAM_BUILDS]; /* also those that are not eligible */
    uint32_t count;
    struct roster_silo {
        char id[16];
        size_t id_len;
        uint64_t incarnation;
        unsigned build;
    } members[STORE_MODEL_RECORDS];
};

/* What the judge remembers of one service. */
struct service_case {
    bool was_proven[TEAM_BUILDS];
    bool may_be_rejected[TEAM_BUILDS]; /* there was a finding, or an operator rolled it back */
    bool was_harmed[TEAM_BUILDS];      /* one of its pods may have ended without leaving in order */
    bool follows_good[TEAM_BUILDS];    /* a good build served when its last rollout started */
    uint32_t allowed[TEAM_BUILDS];     /* the highest share that the steps of its last rollout have allowed */
    uint64_t
        processes[DECISION_JUDGE_TRACKERS]; /* the last process of each tracker that has seen the service's record */
    bool is_from_uninformed_tracker;        /* a tracker that did not know the service may have made its record */
    bool was_forgotten;                     /* a tracker that did not know the service began it anew */
    int64_t shares_valid_us;                /* when the shares last kept the rules */
    int64_t accepted_us[TEAM_BUILDS];       /* when a settled record last had the build without a rejection */
    struct roster roster;
};

struct service_judge {
    struct world *world;
    struct service_case cases[TEAMS];
    /* What the run came to. */
    uint64_t started;
    uint64_t completed;
    uint64_t uncompared; /* bad builds that completed, because there were no good calls to compare with */
    uint64_t rejected;
    uint64_t overflows; /* turns in which an unproven build had more than the share of a step */
    uint64_t found;
    uint64_t claimed; /* rejections that a service had from claims when it had settled */
};

/* The team's eligible silos now. They are borrowed until the store changes. */
const struct roster *service_judge_roster(struct service_judge *judge, const struct team *team);

/* A fault is about to hit the pod, or the deployment deletes it while there are faults. */
void service_judge_pod_harmed(struct service_judge *judge, const struct pod *pod);

/* The primary is about to make this change. */
void service_judge_append(struct service_judge *judge, const struct change *change);

/* A tracker has given the silo a claim. */
void service_judge_claim_given(struct service_judge *judge, const struct silo *silo, const struct reply *reply);

/* A tracker has answered where an actor of the shared type is. */
void service_judge_found(struct service_judge *judge, const struct call_args *args, const struct reply *reply);

/* Call it several times a second. */
void service_judge_turn(struct service_judge *judge, const struct team *team);

/* Nothing has been wrong for longer than a release takes. */
void service_judge_end(struct service_judge *judge, const struct team *team);

#endif
