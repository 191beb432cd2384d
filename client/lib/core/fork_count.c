#include "client/lib/core/fork_count.h"

#include <pthread.h>

_Atomic(uint32_t) fork_counter;

static void on_child(void)
{
    atomic_fetch_add_explicit(&fork_counter, 1, memory_order_relaxed);
}

__attribute__((constructor)) static void on_load(void)
{
    (void)pthread_atfork(NULL, NULL, on_child);
}
