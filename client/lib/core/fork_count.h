/* How many forks lie between this process and the one that loaded the library. */
#ifndef QVT_CLIENT_LIB_CORE_FORK_COUNT_H
#define QVT_CLIENT_LIB_CORE_FORK_COUNT_H

#include <stdatomic.h>
#include <stdint.h>

/* Only fork_count.c writes it. */
extern _Atomic(uint32_t) fork_counter;

/* Makes no system call. Any thread. */
static inline uint32_t fork_count(void)
{
    return atomic_load_explicit(&fork_counter, memory_order_relaxed);
}

#endif
