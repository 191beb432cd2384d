#include "rules/rollout.h"

/* Compiled into this file, so that programs that link libqvt need no further library. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/word.h"

enum { SHORT_KEY_BYTES = 256 };

__attribute__((noinline)) static uint64_t hash_in_pieces(qvt_slice actor_type, qvt_slice actor_id)
{
    static const uint8_t separator = 0;
    XXH64_state_t state;
    (void)XXH64_reset(&state, 0);
    (void)XXH64_update(&state, actor_type.data, actor_type.len);
    (void)XXH64_update(&state, &separator, 1);
    (void)XXH64_update(&state, actor_id.data, actor_id.len);
    return XXH64_digest(&state);
}

/* Writes the type, a zero byte and the id, and up to two words of padding. It writes whole words, because the hash reads
 * whole words, and a processor stalls if it loads a word that it has just stored in parts. */
static void join(uint8_t *key, qvt_slice actor_type, qvt_slice actor_id)
{
    size_t at = 0;
    for (; at + WORD_BYTES <= actor_type.len; at += WORD_BYTES, key += WORD_BYTES) {
        word_write(key, word_read(actor_type.data + at, WORD_BYTES));
    }
    uint64_t carried = word_read(actor_type.data + at, actor_type.len - at);
    const size_t type_bits = 8 * (actor_type.len - at);
    for (at = 0; at + WORD_BYTES < actor_id.len; at += WORD_BYTES, key += WORD_BYTES) {
        const uint64_t word = word_read(actor_id.data + at, WORD_BYTES);
        word_write(key, carried | word << type_bits << 8);
        carried = word >> (56 - type_bits);
    }
    const uint64_t last = word_read_last(actor_id.data, actor_id.len, at);
    word_write(key, carried | last << type_bits << 8);
    word_write(key + WORD_BYTES, last >> (56 - type_bits));
}

/* Each look-up of a home runs this. The hash of one piece is faster than that of three. */
__attribute__((flatten)) uint32_t rollout_slot(qvt_slice actor_type, qvt_slice actor_id)
{
    uint8_t key[SHORT_KEY_BYTES + 2 * WORD_BYTES];
    const size_t len = actor_type.len + 1 + actor_id.len;
    if (actor_type.len == 0 || actor_id.len == 0 || len > SHORT_KEY_BYTES) {
        return hash_in_pieces(actor_type, actor_id) % ROLLOUT_SLOTS;
    }
    join(key, actor_type, actor_id);
    return XXH64(key, len, 0) % ROLLOUT_SLOTS;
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
    return slots < ROLLOUT_SLOTS ? (uint32_t)slots : ROLLOUT_SLOTS;
}

bool rollout_takes(uint64_t number, uint32_t basis_points, uint32_t slot)
{
    return rollout_rank(number, slot) < rollout_share(basis_points);
}
