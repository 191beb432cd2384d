/* The human operator in a story of --releases. The operator starts the rollout and changes the deployment's image.
 * After a rollback, it restores the old image. At random, it also pauses or rolls back the rollout, and cordons or
 * drains pods. It never advances a step, and never resumes the frozen rollout of a bad version.
 *
 * In an automatic release, the operator sets a policy with steps instead of starting the rollout. It may later deploy a
 * fix. */
#ifndef QVT_TESTS_SIMULATION_RELEASE_OPERATOR_H
#define QVT_TESTS_SIMULATION_RELEASE_OPERATOR_H

#include "tests/simulation/call.h"

struct release_operator {
    struct world *world;
    struct call *call;      /* The request in flight, or NULL. */
    int64_t next_action_us; /* The operator does nothing before this time. */
    int64_t goes_on_us; /* When the operator reacts to a paused or frozen rollout, or INT64_MAX if it has seen none. */
    int64_t fixes_us;   /* When the operator deploys the fix, or INT64_MAX if no fix is planned. */
    int64_t policy_us;  /* When the operator last saw the policy in the store. */
    unsigned minor;     /* The last version that the operator has released. It is OLD_MINOR at first. */
    bool gives_up;      /* If set, the operator rolls back any open rollout of a flawed version. */
};

/* Initializes the operator, which takes its first action after 5 to 20 s. */
void release_operator_init(struct release_operator *releaser, struct world *world);

/* Reads the store, and takes the operator's next action if one is due. Call it several times a second. */
void release_operator_turn(struct release_operator *releaser);

/* Returns whether the rollout has completed or was rolled back, and all pods are ready with the resulting version. */
bool release_operator_is_done(const struct release_operator *releaser);

#endif
