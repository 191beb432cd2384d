/* Random bytes of the kernel. Each change needs a token; fetching many bytes at once saves a system call for each. */
#ifndef QVT_SERVER_APP_ENTROPY_POOL_H
#define QVT_SERVER_APP_ENTROPY_POOL_H

#include <stdint.h>

#include "base/entropy.h"

enum { ENTROPY_POOL_BYTES = 1024 };

/* The pool hands out each byte once, and then erases it. Only one thread may use a pool. */
struct entropy_pool {
    struct entropy entropy; /* what users get; points into this struct */
    uint8_t bytes[ENTROPY_POOL_BYTES];
    size_t left;
};

/* The struct must not move afterwards. */
void entropy_pool_init(struct entropy_pool *pool);

#endif
