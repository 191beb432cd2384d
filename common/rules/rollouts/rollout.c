#include "rules/rollouts/rollout.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/minmax.h"
#include "base/word.h"
#include "rules/slot_hash.h"

uint32_t rollout_slot(qvt_slice actor_type, qvt_slice actor_id)
{
    const struct slot_key key = slot_key_make(actor_type);
    return slot_hash(&key, actor_id) % ROLLOUT_SLOTS;
}

/* An odd factor and any offset map the slots one to one, because their number is a power of two. */
uint32_t rollout_rank(uint64_t number, uint32_t slot)
{
    uint8_t bytes[WORD_BYTES];
    word_write(bytes, number);
    uint64_t hash = XXH64(bytes, sizeof bytes, 0);
    uint32_t factor = 2 * (uint32_t)(hash & 511) + 1;
    uint32_t offset = (uint32_t)(hash >> 32) & (ROLLOUT_SLOTS - 1);
    return (factor * slot + offset) & (ROLLOUT_SLOTS - 1);
}

uint32_t rollout_share(uint32_t basis_points)
{
    uint64_t slots = ((uint64_t)basis_points * ROLLOUT_SLOTS + ROLLOUT_BASIS_POINTS_ALL - 1) / ROLLOUT_BASIS_POINTS_ALL;
    return (uint32_t)min_u64(slots, ROLLOUT_SLOTS);
}

bool rollout_takes(uint64_t number, uint32_t basis_points, uint32_t slot)
{
    return rollout_rank(number, slot) < rollout_share(basis_points);
}
