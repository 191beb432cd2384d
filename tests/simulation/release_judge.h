/* The rules about evidence and shares in a release (tests/simulation/README.md). They go by what the story knows: the flaw of the new
 * version, and the processes that run. */
#ifndef QVT_TESTS_SIMULATION_RELEASE_JUDGE_H
#define QVT_TESTS_SIMULATION_RELEASE_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/deployment.h"

struct release_judge {
    struct world *world;
    unsigned harmed;           /* how often a pod of the new version may have ended without leaving in order */
    uint32_t highest_share;    /* of the new version; a store that loses writes may have a lower one for a while */
    int64_t balanced_us[2];    /* by MINOR: when its pods last kept the limit of their load */
    double balanced_share[2];  /* its share at that time */
    int64_t suspected_us;      /* when a tracker last changed which silos are suspect */
    int64_t excused_us;        /* when suspect silos last excused the load */
    int64_t rollout_lost_us;   /* when the store last had no rollout after a loss of data */
    bool was_ready_early;      /* a new pod became ready at such a time */
    bool is_flaw_undetectable; /* no tracker can know that the new version should have calls */
    bool has_completed;
    bool was_rolled_back; /* the old version then gets all actors at once, however few pods it has */
};

/* A fault, a cordon or a drain is about to hit the pod, or the deployment deletes it while there are faults. */
void release_judge_pod_harmed(struct release_judge *judge, const struct pod *pod);

/* A probe that was sent at this time has made the pod ready. */
void release_judge_pod_ready(struct release_judge *judge, const struct pod *pod, int64_t asked_us);

/* The primary is about to make this change. */
void release_judge_append(struct release_judge *judge, const struct change *change);

/* Call it several times a second. */
void release_judge_turn(struct release_judge *judge);

/* Nothing has been wrong for longer than a release takes. */
void release_judge_end(struct release_judge *judge);

#endif
