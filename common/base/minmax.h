/* The smaller or the larger of two times, durations or sizes. */
#ifndef QVT_BASE_MINMAX_H
#define QVT_BASE_MINMAX_H

#include <stddef.h>
#include <stdint.h>

static inline int64_t earlier_of(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t later_of(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline int64_t shorter_of(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline size_t max_size(size_t a, size_t b)
{
    return a > b ? a : b;
}

static inline size_t min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

#endif
