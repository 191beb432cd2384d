/* Limits how often a client leaves a tracker for a new connection.
 *
 * A client cannot know how many trackers stand behind an address. So it may reconnect a few times at once, to find one
 * that works. After that it reconnects once in RECONNECT_PAUSE_MS, so that clients do not flood trackers that all lack
 * their store. Times are those of a monotonic clock. */
#ifndef QVT_RULES_RECONNECT_PACE_H
#define QVT_RULES_RECONNECT_PACE_H

#include "base/minmax.h"

enum { RECONNECT_PAUSE_MS = 3000 };

/* A token bucket. All zero: it is full. */
struct reconnect_pace {
    int64_t full_at_ms;
};

/* How often a client that knows so many addresses may reconnect at once. The two extra times are for a load balancer,
 * which may choose the same tracker again. */
static inline size_t reconnect_burst(size_t address_count)
{
    return max_size(address_count, 1) + 2;
}

/* How long the client must wait before it reconnects. 0: it may do so now. */
static inline int64_t reconnect_pace_wait_ms(const struct reconnect_pace *pace, size_t burst, int64_t now_ms)
{
    return later_of(pace->full_at_ms - (int64_t)(burst - 1) * RECONNECT_PAUSE_MS - now_ms, 0);
}

/* Counts a new connection. One that came too early does not make the wait longer than RECONNECT_PAUSE_MS. */
static inline void reconnect_pace_count(struct reconnect_pace *pace, size_t burst, int64_t now_ms)
{
    const int64_t latest_ms = now_ms + (int64_t)burst * RECONNECT_PAUSE_MS;
    pace->full_at_ms = earlier_of(later_of(pace->full_at_ms, now_ms) + RECONNECT_PAUSE_MS, latest_ms);
}

#endif
