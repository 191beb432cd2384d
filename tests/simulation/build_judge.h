/* The rules about rollouts that start by themselves and replace each other (docs/internals/testing.md). */
#ifndef QVT_TESTS_SIMULATION_BUILD_JUDGE_H
#define QVT_TESTS_SIMULATION_BUILD_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/deployment.h"

struct build_judge {
    struct world *world;
    uint32_t allowed[MINORS]; /* the highest share that the steps of the version's rollout have allowed so far */
    bool replaced_frozen;     /* the last rollout that was replaced was frozen, so its target counts as rolled back */
    uint64_t started;         /* rollouts that a tracker started */
    uint64_t replaced;        /* rollouts that the next one replaced */
    uint64_t found;           /* answers that gave an actor to the target of an open rollout */
};

/* The primary is about to make this change. */
void build_judge_append(struct build_judge *judge, const struct change *change);

/* The primary has made a change, or its data is another one. */
void build_judge_changed(struct build_judge *judge);

/* A tracker has answered where an actor of the release's type is. */
void build_judge_found(struct build_judge *judge, const struct ask *ask, const struct reply *reply);

#endif
