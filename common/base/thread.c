#include "base/thread.h"

#include "base/minmax.h"

enum { STACK_BYTES_MIN = 2 * 1024 * 1024 };

void thread_block_signals(sigset_t *before)
{
    static const int FAULTS[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS};
    sigset_t blocked;
    sigfillset(&blocked);
    for (size_t i = 0; i < sizeof FAULTS / sizeof FAULTS[0]; i++) {
        sigdelset(&blocked, FAULTS[i]);
    }

    thread_set_mask(&blocked, before);
}

void thread_set_mask(const sigset_t *mask, sigset_t *before)
{
    (void)pthread_sigmask(SIG_SETMASK, mask, before);
}

bool thread_start(pthread_t *thread, void *(*run)(void *data), void *data)
{
    pthread_attr_t attributes;
    size_t stack_bytes = 0;
    if (pthread_attr_init(&attributes) != 0) {
        return false;
    }

    (void)pthread_attr_getstacksize(&attributes, &stack_bytes);
    if (stack_bytes < STACK_BYTES_MIN) {
        (void)pthread_attr_setstacksize(&attributes, STACK_BYTES_MIN);
    }

    /* The new thread inherits the mask, so no signal can reach it before its first instruction. */
    sigset_t before;
    thread_block_signals(&before);
    const bool has_started = pthread_create(thread, &attributes, run, data) == 0;
    thread_set_mask(&before, NULL);

    pthread_attr_destroy(&attributes);
    return has_started;
}

void thread_cond_init(pthread_cond_t *condition)
{
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &monotonic);
    pthread_condattr_destroy(&monotonic);
}

struct timespec thread_deadline(int64_t after_us)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    const int64_t until_us = (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000 + longer_of(after_us, 0);
    return (struct timespec){(time_t)(until_us / 1000000), (long)(until_us % 1000000) * 1000};
}
