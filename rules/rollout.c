#include "rules/rollout.h"

/* Compiled into this file, so that programs that link libqvt need no further library. */
#define XXH_INLINE_ALL
#include <xxhash.h>

uint32_t rollout_slot(qvt_slice actor_type, qvt_slice actor_id)
{
    static const uint8_t separator = 0;
    uint8_t key[256];
    if (actor_type.len > 0 && actor_id.len > 0 && actor_type.len + actor_id.len < sizeof key) {
        /* The hash of one piece takes half the time. */
        memcpy(key, actor_type.data, actor_type.len);
        key[actor_type.len] = separator;
        memcpy(key + actor_type.len + 1, actor_id.data, actor_id.len);
        return (uint32_t)(XXH64(key, actor_type.len + 1 + actor_id.len, 0) & (ROLLOUT_SLOTS - 1));
    }
    XXH64_state_t state;
    (void)XXH64_reset(&state, 0);
    (void)XXH64_update(&state, actor_type.data, actor_type.len);
    (void)XXH64_update(&state, &separator, 1);
    (void)XXH64_update(&state, actor_id.data, actor_id.len);
    return (uint32_t)(XXH64_digest(&state) & (ROLLOUT_SLOTS - 1));
}

/* An odd factor and any offset map the slots one to one, because their number is a power of two. */
uint32_t rollout_rank(uint64_t number, uint32_t slot)
{
    uint8_t bytes[8];
    for (unsigned i = 0; i < sizeof bytes; i++) {
        bytes[i] = (uint8_t)(number >> (8 * i));
    }
    uint64_t hash = XXH64(bytes, sizeof bytes, 0);
    uint32_t factor = 2 * (uint32_t)(hash & 511) + 1;
    uint32_t offset = (uint32_t)(hash >> 32) & (ROLLOUT_SLOTS - 1);
    return (factor * slot + offset) & (ROLLOUT_SLOTS - 1);
}

uint32_t rollout_share(uint32_t basis_points)
{
    uint64_t slots = ((uint64_t)basis_points * ROLLOUT_SLOTS + ROLLOUT_BASIS_POINTS_ALL - 1) / ROLLOUT_BASIS_POINTS_ALL;
    return slots < ROLLOUT_SLOTS ? (uint32_t)slots : ROLLOUT_SLOTS;
}

bool rollout_takes(uint64_t number, uint32_t basis_points, uint32_t slot)
{
    return rollout_rank(number, slot) < rollout_share(basis_points);
}
