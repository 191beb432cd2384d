/* Checks that an emptied store lets no further silo of a rollout's target become ready. The old silos may only seem to
 * be gone then, and a deployment deletes one of them for each new silo that is ready. */
#ifndef QVT_TESTS_SIMULATION_READY_JUDGE_H
#define QVT_TESTS_SIMULATION_READY_JUDGE_H

#include "server/record/change.h"

struct world;

/* Call it before the store's primary applies the change. */
void ready_judge_check_change(struct world *world, const struct change *change);

#endif
