/* Pauses that double after each failed attempt. */
#ifndef QVT_BASE_BACKOFF_H
#define QVT_BASE_BACKOFF_H

#include <stdint.h>

#include "base/minmax.h"

/* The pause that follows one of last_ms; 0 means that there was none. It is never longer than longest_ms. */
static inline uint32_t backoff_next_ms(uint32_t last_ms, uint32_t first_ms, uint32_t longest_ms)
{
    uint64_t next_ms = last_ms == 0 ? first_ms : (uint64_t)last_ms * 2;
    return (uint32_t)min_u64(next_ms, longest_ms);
}

#endif
