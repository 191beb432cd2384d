/* Which actors belong to the target version of a rollout. Every program that places actors must come to the same
 * result: docs/reference/versions.md has the rule and test vectors. */
#ifndef QVT_RULES_ROLLOUTS_ROLLOUT_H
#define QVT_RULES_ROLLOUTS_ROLLOUT_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/slice.h"

#define ROLLOUT_SLOTS 1024u
#define ROLLOUT_BASIS_POINTS_ALL 10000u

/* The slot of an actor: 0 to 1023. It never changes. Pure. */
uint32_t rollout_slot(qvt_slice actor_type, qvt_slice actor_id);

/* The position of the slot in the rollout's order: 0 to 1023. No two slots have the same rank. Pure. */
uint32_t rollout_rank(uint64_t number, uint32_t slot);

/* How many slots this share is, rounded up. Pure. */
uint32_t rollout_share(uint32_t basis_points);

/* Whether the slot belongs to the target version: its rank is within the share. Pure. */
bool rollout_takes(uint64_t number, uint32_t basis_points, uint32_t slot);

#endif
