/* The operator of a release. It starts the rollout and changes the image, and it undoes that after a rollback. In between it may
 * pause the rollout, roll it back, and cordon or drain pods. It never advances the rollout, and never accepts a bad version.
 * In an automatic release it sets a policy with steps and starts nothing. It may then send a fix after the new version. */
#ifndef QVT_TESTS_SIMULATION_RELEASE_OPERATOR_H
#define QVT_TESTS_SIMULATION_RELEASE_OPERATOR_H

#include "tests/simulation/call.h"

struct release_operator {
    struct world *world;
    struct call *call;      /* NULL: none is under way */
    int64_t next_action_us; /* it does nothing before */
    int64_t goes_on_us;     /* it leaves the stopped rollout alone until then; INT64_MAX: it has not seen it stopped */
    int64_t fixes_us;       /* it changes the image to the fix then; INT64_MAX: no fix is to come */
    int64_t policy_us;      /* when it last saw the policy in the store */
    unsigned minor;         /* of the last version that it has released; OLD_MINOR: none yet */
    bool gives_up;          /* it rolls back a version with a flaw */
};

void release_operator_init(struct release_operator *releaser, struct world *world);

/* Looks at the store, and does what is due. */
void release_operator_turn(struct release_operator *releaser);

/* Whether the rollout is over, and the deployment has only the version that won. */
bool release_operator_is_done(const struct release_operator *releaser);

#endif
