/* The background thread: one libuv loop, and an inbox through which other threads hand it jobs.
 *
 * The inbox has a lock, and so has what facts.h shares with other threads. No lock of the library is held while a
 * callback or a free function runs. Everything else of a client belongs to the loop thread alone. */
#ifndef QVT_CLIENT_LIB_CORE_LOOP_H
#define QVT_CLIENT_LIB_CORE_LOOP_H

#include <stdbool.h>
#include <time.h>

#include <uv.h>

#include "qvt/status.h"
#include "base/clock.h"
#include "base/list.h"

/* Microseconds by the monotonic clock. */
static inline int64_t monotonic_us(void)
{
    return clock_monotonic_us(clock_system());
}

/* Milliseconds by a monotonic clock that is cheap to read. It advances in steps of a few milliseconds. */
static inline int64_t coarse_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Work for the loop thread, embedded in its owner. run is called once. */
struct job {
    struct list node;
    void (*run)(struct job *job);
};

struct loop {
    uv_loop_t uv;
    uv_async_t wake;
    uv_thread_t thread;
    uv_mutex_t lock; /* guards inbox */
    struct list inbox;
    void (*on_orphan)(struct loop *loop); /* set by loop_orphan */
};

/* Prepares the loop; no thread yet. UNAVAILABLE when the system has no descriptors left. */
QVT_MUST_CHECK qvt_status loop_init(struct loop *loop);

/* Starts the thread, which receives only the signals of its own faults, and runs until loop_leave. UNAVAILABLE: there is no thread. */
QVT_MUST_CHECK qvt_status loop_start(struct loop *loop);

/* As uv_async_send, but no cancellation point. Any thread. */
void loop_wake(uv_async_t *wake);

/* Hands over a job; jobs run in order. Any thread. */
void loop_post(struct loop *loop, struct job *job);

/* Runs the jobs that were posted. Loop thread, or the thread that made the loop if it does not start it. */
void loop_run_jobs(struct loop *loop);

/* Whether the caller runs on the loop thread. Any thread. */
bool loop_is_current(const struct loop *loop);

/* Detaches the thread. When it ends, it calls on_end last of all, which may free the loop. Loop thread. */
void loop_orphan(struct loop *loop, void (*on_end)(struct loop *loop));

/* Makes the thread end. Loop thread, or before loop_start. */
void loop_leave(struct loop *loop);

/* Runs the loop until all its handles are closed, then frees it. Call it after loop_leave, when no loop thread runs. */
void loop_deinit(struct loop *loop);

#endif
