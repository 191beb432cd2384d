/* A fast hash of short texts. */
#ifndef QVT_BASE_TEXT_HASH_H
#define QVT_BASE_TEXT_HASH_H

#include <stdint.h>
#include <string.h>

/* Multiply and fold, eight bytes a step. */
static inline uint64_t text_mix(uint64_t state, uint64_t word)
{
    uint64_t x = (state ^ word) * UINT64_C(0x9E3779B97F4A7C15);
    return x ^ (x >> 32);
}

/* 64 well mixed bits, not for keys that an attacker picks. The last step overlaps the one before it. */
static inline uint64_t text_hash(const char *text, size_t len)
{
    uint64_t hash = len;
    uint64_t word = 0;
    if (len < sizeof word) {
        uint32_t first = 0, last = 0;
        if (len >= sizeof first) {
            memcpy(&first, text, sizeof first);
            memcpy(&last, text + len - sizeof last, sizeof last);
        } else if (len > 0) {
            first = (uint32_t)(unsigned char)text[0] << 8 | (unsigned char)text[len / 2];
            last = (unsigned char)text[len - 1];
        }
        return text_mix(hash, (uint64_t)first << 32 | last);
    }

    for (size_t at = 0; at + sizeof word < len; at += sizeof word) {
        memcpy(&word, text + at, sizeof word);
        hash = text_mix(hash, word);
    }
    memcpy(&word, text + len - sizeof word, sizeof word);
    return text_mix(hash, word);
}

#endif
