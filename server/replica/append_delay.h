/* Decides whether the next append waits a moment for more commands.
 *
 * An append costs about the same for one command as for a hundred. The callers that were just answered are likely to
 * write again. An append that began at once would miss them, and every later append would be only half full.
 *
 * Pure. It is not used with a shared store, where replicas take turns. */
#ifndef QVT_SERVER_REPLICA_APPEND_DELAY_H
#define QVT_SERVER_REPLICA_APPEND_DELAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    APPEND_DELAY_MAX_US = 1000, /* the longest wait */
    APPEND_DELAY_SLOW_US = 200, /* no delay follows an append that was quicker than this */
    APPEND_DELAY_SKIPS = 64     /* this many appends do not wait after a delay in which no command came */
};

/* Start from {0}. Times are a monotonic clock's, in microseconds. */
struct append_delay {
    size_t wanted;    /* commands to wait for; 0: none */
    size_t waiting;   /* commands in the queue, while `wanted` is not 0 */
    size_t waited;    /* commands in the queue when the last append ended */
    int64_t until_us; /* the end of the wait */
    unsigned skips;   /* appends that are still to begin without a delay */
};

/* An append of `answered` commands has ended after took_us. `waiting` commands came meanwhile. `most` fit into a
 * batch. */
void append_delay_begin(struct append_delay *delay, size_t answered, size_t waiting, size_t most, int64_t took_us,
                        int64_t now_us);

/* Counts a command that was just queued. */
static inline void append_delay_count_command(struct append_delay *delay)
{
    delay->waiting++;
}

/* Whether the queue still waits. It does so until delay->until_us at the latest. */
bool append_delay_lasts(struct append_delay *delay, int64_t now_us);

#endif
