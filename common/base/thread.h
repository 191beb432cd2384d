/* Threads that leave a program's signals alone, and code that must not be cancelled. */
#ifndef QVT_BASE_THREAD_H
#define QVT_BASE_THREAD_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/* Blocks all signals in the calling thread, except those of its own faults: SEGV, BUS, FPE, ILL, TRAP and SYS. If one
 * of these were blocked, the kernel would end the process without calling the program's crash handler. *before gets
 * the old mask; before may be NULL. */
void thread_block_signals(sigset_t *before);

/* Gives the calling thread this signal mask. *before gets the old mask; before may be NULL. */
void thread_set_mask(const sigset_t *mask, sigset_t *before);

/* Starts a thread with the mask of thread_block_signals, and with a stack of at least 2 MiB. The application's
 * callbacks run on such threads, and musl would give them only 128 KiB. Returns false if the system starts no
 * thread. */
bool thread_start(pthread_t *thread, void *(*run)(void *data), void *data);

/* Prepares a condition variable whose timed waits take a moment of thread_deadline. */
void thread_cond_init(pthread_cond_t *condition);

/* The moment of CLOCK_MONOTONIC that is after_us from now. A negative time counts as 0. */
struct timespec thread_deadline(int64_t after_us);

/* Between these two calls, pthread_cancel does not end the calling thread. The request stays pending, and acts at a
 * later cancellation point. Pass the result of the first function to the second. Such pairs may be nested. */
static inline int thread_disable_cancel(void)
{
    int before;
    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
    return before;
}

static inline void thread_restore_cancel(int before)
{
    int disabled;
    (void)pthread_setcancelstate(before, &disabled);
}

#endif
