/* Tells the repeat of a stop signal from a new one.
 *
 * One stop often arrives twice. systemd and `timeout` signal all processes of a group, and a start script in that
 * group passes its own signal on. A second stop skips the orderly end, so such a repeat must not count. */
#ifndef QVT_BASE_STOP_SIGNAL_H
#define QVT_BASE_STOP_SIGNAL_H

#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STOP_SIGNAL_REPEAT_US INT64_C(1000000)

/* Zeroed first. */
struct stop_signal {
    _Atomic(int64_t) repeats_until_us;
};

/* Records a stop signal that counts in any case. now_us is a monotonic time, and not negative. */
static inline void stop_signal_record(struct stop_signal *stop, int64_t now_us)
{
    atomic_store(&stop->repeats_until_us, now_us + STOP_SIGNAL_REPEAT_US);
}

/* Records a stop signal. Returns false if it came within STOP_SIGNAL_REPEAT_US of the last one that counted. Such a
 * repeat does not extend that time. Async-signal-safe. Any thread. */
static inline bool stop_signal_counts(struct stop_signal *stop, int64_t now_us)
{
    int64_t until_us = atomic_load(&stop->repeats_until_us);
    return now_us >= until_us &&
           atomic_compare_exchange_strong(&stop->repeats_until_us, &until_us, now_us + STOP_SIGNAL_REPEAT_US);
}

/* The next stop signal counts, whenever it comes. */
static inline void stop_signal_forget(struct stop_signal *stop)
{
    atomic_store(&stop->repeats_until_us, 0);
}

/* Blocks SIGTERM, SIGINT and SIGHUP in the calling thread for good. A program calls this before it closes libuv's signal
 * handles. That restores the default action, so a repeat would kill the process while it writes its last lines. All
 * other threads must block these signals from their start (base/thread.h). */
static inline void stop_signal_block_until_exit(void)
{
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    sigaddset(&blocked, SIGINT);
    sigaddset(&blocked, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, &blocked, NULL);
}

#endif
