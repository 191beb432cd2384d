#include "rules/slot_hash.h"

/* Compiles xxHash into this file, so that programs that link libqvt need no further library. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/word.h"

enum { JOINED_MAX = 256 };

struct slot_key slot_key_make(qvt_slice actor_type)
{
    const size_t rest_len = actor_type.len % WORD_BYTES;
    const size_t whole = actor_type.len - rest_len;
    const uint64_t rest = rest_len == 0 ? 0 : word_read(actor_type.data + whole, rest_len);
    return (struct slot_key){actor_type, whole, rest, WORD_BYTES - 1 - rest_len, UINT64_C(256) << (8 * rest_len)};
}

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

/* Writes the type, a zero byte and the id, and up to one word of padding. It writes whole words, because the hash reads
 * whole words, and a processor stalls if it loads a word that it has just stored in parts. */
static void join(uint8_t *joined, const struct slot_key *key, qvt_slice actor_id)
{
    size_t at = 0;
    for (; at < key->whole; at += WORD_BYTES, joined += WORD_BYTES) {
        word_write(joined, word_read(key->actor_type.data + at, WORD_BYTES));
    }

    word_write(joined, key->rest | word_read(actor_id.data, actor_id.len) * key->factor);
    joined += WORD_BYTES;

    for (at = key->room; at + WORD_BYTES < actor_id.len; at += WORD_BYTES, joined += WORD_BYTES) {
        word_write(joined, word_read(actor_id.data + at, WORD_BYTES));
    }
    if (at < actor_id.len) {
        word_write(joined, word_read_last(actor_id.data, actor_id.len, at));
    }
}

/* The hash of one piece is faster than that of three. */
__attribute__((flatten)) uint64_t slot_hash(const struct slot_key *key, qvt_slice actor_id)
{
    uint8_t joined[JOINED_MAX + WORD_BYTES];
    const size_t len = key->actor_type.len + 1 + actor_id.len;
    if (len > JOINED_MAX) {
        return hash_in_pieces(key->actor_type, actor_id);
    }
    join(joined, key, actor_id);
    return XXH64(joined, len, 0);
}
