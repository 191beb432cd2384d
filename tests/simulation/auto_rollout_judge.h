/* The rules about rollouts that start by themselves and replace each other (tests/simulation/README.md). */
#ifndef QVT_TESTS_SIMULATION_AUTO_ROLLOUT_JUDGE_H
#define QVT_TESTS_SIMULATION_AUTO_ROLLOUT_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/deployment.h"

struct auto_rollout_judge {
    struct world *world;
    uint32_t allowed[MINORS]; /* the highest share that the steps of the version's rollout have allowed so far */
    bool was_frozen[MINORS];  /* when it was last open. If it was then replaced or undone, the version is rejected */
    bool has_new_process[MINORS]; /* one has registered since the version's rollout last changed */
    int64_t
        short_us; /* when the proven version last had too few silos for all actors; 0: the shares have followed since */
    bool was_short;    /* that has happened beside a newer version */
    uint64_t started;  /* rollouts that a tracker started */
    uint64_t replaced; /* rollouts that the next one replaced */
    uint64_t found;    /* answers that gave an actor to the target of an open rollout */
};

/* The primary is about to make this change. */
void auto_rollout_judge_append(struct auto_rollout_judge *judge, const struct change *change);

/* The primary has made a change, or its data is another one. */
void auto_rollout_judge_changed(struct auto_rollout_judge *judge);

/* Call it several times a second. */
void auto_rollout_judge_turn(struct auto_rollout_judge *judge);

/* A tracker has answered where an actor of the release's type is. */
void auto_rollout_judge_found(struct auto_rollout_judge *judge, const struct call_args *args,
                              const struct reply *reply);

#endif
