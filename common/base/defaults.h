/* Fills installed structs, which begin with their size, for callers that may know an older or newer version of them. */
#ifndef QVT_BASE_DEFAULTS_H
#define QVT_BASE_DEFAULTS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/minmax.h"

/* Writes `size` bytes: the defaults as far as they fit, then zeros. The struct then has this size. */
static inline void defaults_copy(void *out, size_t size, const void *defaults, size_t defaults_size)
{
    const uint32_t own_size = (uint32_t)size;
    memset(out, 0, size);
    memcpy(out, defaults, min_size(size, defaults_size));
    memcpy(out, &own_size, min_size(size, sizeof own_size));
}

/* Defines type_init. */
#define DEFINE_INIT(type, init)                                                                                        \
    void type##_init(type *out, size_t size)                                                                           \
    {                                                                                                                  \
        static const type defaults = init;                                                                             \
        defaults_copy(out, size, &defaults, sizeof defaults);                                                          \
    }

#endif
