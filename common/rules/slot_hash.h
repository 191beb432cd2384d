/* Hashes a short key where its parts lie, because copying them together costs half as much as the hash. Inline, because each
 * look-up of a home runs it.
 *
 * The steps are xxHash's own, but they are not part of its stable interface. A test compares the result with XXH64 at every
 * length of type and id. */
#ifndef QVT_RULES_SLOT_HASH_H
#define QVT_RULES_SLOT_HASH_H

/* Compiled into the caller, so that programs that link libqvt need no further library. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/check.h"
#include "base/word.h"
#include "rules/slot_key.h"

/* XXH64 mixes in one word after the other up to this length. It reads longer keys in four lanes. */
#define SLOT_HASH_SHORT_MAX 31u

/* Mixes in the last len bytes of a key, fewer than eight, and returns the hash. */
uint64_t slot_hash_finish(uint64_t state, uint64_t word, size_t len);

static inline uint64_t slot_hash_mix(uint64_t state, uint64_t word)
{
    state ^= XXH64_round(0, word);
    return XXH_rotl64(state, 27) * XXH_PRIME64_1 + XXH_PRIME64_4;
}

/* The same result as slot_key_hash. */
__attribute__((flatten)) static inline uint64_t slot_hash(const struct slot_key *key, qvt_slice actor_id)
{
    const size_t len = key->actor_type.len + 1 + actor_id.len;
    if (len > SLOT_HASH_SHORT_MAX) {
        return slot_key_hash(key, actor_id);
    }
    uint64_t state = XXH_PRIME64_5 + len;
    for (size_t at = 0; at < key->whole; at += WORD_BYTES) {
        state = slot_hash_mix(state, word_read(key->actor_type.data + at, WORD_BYTES));
    }
    const uint64_t shared = key->rest | word_read(actor_id.data, actor_id.len) * key->factor;
    if (actor_id.len < key->room) {
        return slot_hash_finish(state, shared, len - key->whole);
    }
    return XXH64_finalize(slot_hash_mix(state, shared), actor_id.data + key->room, actor_id.len - key->room,
                          XXH_unaligned);
}

#endif
