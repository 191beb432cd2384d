/* The story of one release: what is wrong with the new version, and which calls the pods get. A fix has no flaw. */
#ifndef QVT_TESTS_SIMULATION_RELEASE_H
#define QVT_TESTS_SIMULATION_RELEASE_H

#include "server/mirror/rollouts/rollout.h"
#include "server/record/change.h"
#include "tests/simulation/deployment.h"
#include "tests/simulation/release_operator.h"

#define RELEASE_TYPE "A"

enum flaw {
    FLAW_NONE,
    FLAW_FAILS,   /* half of the calls */
    FLAW_SLOW,    /* in every call */
    FLAW_HANGS,   /* in every call, and the silo reports these calls as failed after the hang time */
    FLAW_CRASHES, /* each process, within seconds */
    FLAW_MUTE,    /* it hangs in every call and does not report that */
    FLAW_NO_START,
    FLAWS
};

struct release {
    struct world *world;
    struct deployment deployment;
    struct release_operator releaser;
    enum flaw flaw;
    uint32_t flawed_step;   /* the flaw shows from the first quarter of this step on */
    int64_t flawed_us;      /* since when it shows; INT64_MAX: not yet */
    const uint32_t *shares; /* of the steps */
    uint32_t step_ms;
    double failure_rate; /* of both versions without a flaw */
    bool rolls_back;     /* after a finding; else the rollout freezes */
    bool is_automatic;   /* the policy has the steps, and nobody starts a rollout */
    bool has_ended;      /* its pods get no calls any more */
    bool is_unguarded;   /* the store has lost the policy or the start by hand, and nobody puts it back */
    struct event turn;
};

void release_init(struct release *release, struct world *world, bool is_automatic);

/* Nobody acts any more, and the pods only keep their leases. */
void release_end(struct release *release);

/* Whether a process of the version gets as far as registering. */
bool release_can_start(const struct release *release, unsigned minor);

/* The MINOR of one of the story's versions. */
static inline unsigned release_minor(const char *version)
{
    return (unsigned)(version[2] - '0');
}

/* The last rollout, the last one to a version, and the state of the type, as the store has them now. They are borrowed.
 * NULL: it has none. */
const rollout_message *release_rollout(const struct release *release);
const rollout_message *release_rollout_to(const struct release *release, unsigned minor);
const Quark__Version__V1__ActorTypeState *release_type_state(const struct release *release);

/* Whether the rollout's target has a flaw, even if it does not show yet. */
static inline bool release_is_flawed(const struct release *release, const rollout_message *rollout)
{
    return release->flaw != FLAW_NONE && release_minor(rollout->target_version) == NEW_MINOR;
}

/* Whether the store has the policy with the steps. */
bool release_has_policy(const struct release *release);

/* Whether this put of a change that the store is about to make is a new rollout, and not one that is put back. */
bool release_starts_rollout(const struct release *release, const struct change *change, const struct image *put);

/* The part of all calls that goes to the pods of the version now: 0 to 1. */
double release_share(const struct release *release, unsigned minor);

#endif
