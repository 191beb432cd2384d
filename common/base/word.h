/* Reads and writes up to eight bytes at once, as a little-endian number. Compilers make single loads and stores of
 * these. */
#ifndef QVT_BASE_WORD_H
#define QVT_BASE_WORD_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define WORD_BYTES 8u

/* Converts between the machine's byte order and little-endian. */
static inline uint64_t word_swap_if_big(uint64_t word)
{
    return __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? __builtin_bswap64(word) : word;
}

static inline uint64_t word_read_half(const uint8_t *bytes)
{
    return (uint32_t)bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16 | (uint32_t)bytes[3] << 24;
}

/* The first eight of len bytes. If there are fewer, the rest of the word is 0. Reads nothing beyond them. */
static inline uint64_t word_read(const uint8_t *bytes, size_t len)
{
    if (len >= WORD_BYTES) {
        uint64_t word;
        memcpy(&word, bytes, sizeof word);
        return word_swap_if_big(word);
    }

    if (len >= 4) {
        return word_read_half(bytes) | word_read_half(bytes + len - 4) << (8 * (len - 4));
    }
    if (len == 0) {
        return 0;
    }
    return bytes[0] | (uint64_t)bytes[len / 2] << (8 * (len / 2)) | (uint64_t)bytes[len - 1] << (8 * (len - 1));
}

/* The bytes from `at` to the end, 1 to 8 of them. Faster than word_read if there are bytes before them. */
static inline uint64_t word_read_last(const uint8_t *bytes, size_t len, size_t at)
{
    if (len < WORD_BYTES) {
        return word_read(bytes + at, len - at);
    }
    return word_read(bytes + len - WORD_BYTES, WORD_BYTES) >> (8 * (at + WORD_BYTES - len));
}

static inline void word_write(uint8_t bytes[WORD_BYTES], uint64_t word)
{
    word = word_swap_if_big(word);
    memcpy(bytes, &word, sizeof word);
}

#endif
