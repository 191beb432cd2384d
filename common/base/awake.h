/* A clock that stops while the program does not run: when it is stopped, frozen with its container, moved with its
 * machine, or asleep. A server judges its peers by this clock, because it hears nothing while it does not run.
 *
 * Pure. The program reads the time at least every AWAKE_LOOK_MS. After a gap of AWAKE_GAP_MS, it counts as not
 * having run. */
#ifndef QVT_BASE_AWAKE_H
#define QVT_BASE_AWAKE_H

#include <stdint.h>

enum { AWAKE_LOOK_MS = 250, AWAKE_GAP_MS = 1000 };

/* Start from {0}. All members have the unit of the clock that is passed. */
struct awake_clock {
    int64_t seen; /* the last reading; 0: none yet */
    int64_t lost; /* for how long the program did not run */
};

/* Returns `now` minus the time in which the program did not run. gap: AWAKE_GAP_MS in the clock's unit. If the last
 * reading is longer ago than the gap, all time since then is lost. */
static inline int64_t awake_time(struct awake_clock *awake_clock, int64_t now, int64_t gap)
{
    if (awake_clock->seen != 0 && now - awake_clock->seen > gap) {
        awake_clock->lost += now - awake_clock->seen;
    }
    awake_clock->seen = now;
    return now - awake_clock->lost;
}

#endif
