/* The story of one release: what is wrong with the new version, and which calls the pods get. */
#ifndef QVT_TESTS_SIMULATION_RELEASE_H
#define QVT_TESTS_SIMULATION_RELEASE_H

#include "server/mirror/rollout_record.h"
#include "tests/simulation/deployment.h"
#include "tests/simulation/releaser.h"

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
    struct releaser releaser;
    enum flaw flaw;
    uint32_t flawed_step;   /* the flaw shows from the first quarter of this step on */
    int64_t flawed_us;      /* since when it shows; INT64_MAX: not yet */
    const uint32_t *shares; /* of the steps */
    uint32_t step_ms;
    double failure_rate; /* of both versions without a flaw */
    bool rolls_back;     /* after a finding; else the rollout freezes */
    bool harms_pods;     /* pods are killed, stopped, cordoned and drained */
    struct event turn;
};

void release_init(struct release *release, struct world *world);

/* Nobody acts any more, and the pods only keep their leases. */
void release_end(struct release *release);

/* Whether a process of the version gets as far as registering. */
bool release_can_start(const struct release *release, unsigned minor);

/* A fault hits a pod, if the story has such faults. Returns its silo, or NULL. */
struct silo *release_pick_victim(struct release *release);

/* The rollout and the state of its type as the store has them now, borrowed; NULL: it has none. */
const rollout_message *release_rollout(const struct release *release);
const Quark__Version__V1__ActorTypeState *release_type_state(const struct release *release);

/* The part of all calls that goes to the pods of the version now: 0 to 1. */
double release_share(const struct release *release, unsigned minor);

#endif
