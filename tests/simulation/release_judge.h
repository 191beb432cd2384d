/* Checks a story of --releases: trackers must stop a bad version, let a good one pass, and overload no pod. Unlike the
 * trackers, the judge knows the new version's flaw, and which processes really run. */
#ifndef QVT_TESTS_SIMULATION_RELEASE_JUDGE_H
#define QVT_TESTS_SIMULATION_RELEASE_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/deployment.h"

struct release_judge {
    struct world *world;
    unsigned harmed; /* How often a pod of a new version may have ended without unregistering. */
    /* The new version's highest share so far, in basis points. A loss of data may lower the stored share. */
    uint32_t highest_share;
    int64_t balanced_us[2];   /* For the old and the new version, when its pods were last within the load limit. */
    double balanced_share[2]; /* The version's fraction of all calls at balanced_us, from 0 to 1. */
    int64_t suspected_us;     /* When a tracker last changed which silos are suspect. */
    int64_t excused_us;       /* When the judge last skipped the load check because of suspect silos. */
    int64_t rollout_lost_us;  /* When the store last had no rollout after a loss of data. */
    bool was_ready_early;     /* A new pod became ready while the store had lost the rollout. */

    /* The new version reports no calls, and trackers have no data that shows it should have some. */
    bool is_flaw_undetectable;

    bool has_completed;
    bool was_rolled_back; /* A rollback may overload the old version, because it gets all actors at once. */
};

/* Notes that the pod may look crashed to the trackers. Call it before a fault, a cordon or a drain hits the pod, and
 * before the pod is deleted during faults. */
void release_judge_note_pod_harmed(struct release_judge *judge, const struct pod *pod);

/* Call it when a pod becomes ready. asked_us is the time at which its readiness check was sent. */
void release_judge_note_pod_ready(struct release_judge *judge, const struct pod *pod, int64_t asked_us);

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void release_judge_check_change(struct release_judge *judge, const struct change *change);

/* Checks that no pod is overloaded. Call it several times a second. */
void release_judge_turn(struct release_judge *judge);

/* Checks that the release has ended. Call it when the release has had enough time after the faults. */
void release_judge_check_end(struct release_judge *judge);

#endif
