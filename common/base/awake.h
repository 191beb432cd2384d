/* Time in which a program runs. It stands still while the program does not: stopped, frozen with its container, moved
 * with its machine, or asleep. A server judges its peers by such a clock, because it hears nothing while it does not run.
 *
 * Pure. The program reads the time at least every AWAKE_LOOK_MS. If nobody did for AWAKE_GAP_MS, it did not run. */
#ifndef QVT_BASE_AWAKE_H
#define QVT_BASE_AWAKE_H

#include <stdint.h>

enum { AWAKE_LOOK_MS = 250, AWAKE_GAP_MS = 1000 };

/* Start from {0}. All members have the unit of the clock that is passed. */
struct awake {
    int64_t seen; /* the last reading; 0: none yet */
    int64_t lost; /* for how long the program did not run */
};

/* The time in which the program ran, as the clock says `now`. gap: AWAKE_GAP_MS in the clock's unit. The whole time since
 * the last reading is lost if it was longer. */
static inline int64_t awake_time(struct awake *awake, int64_t now, int64_t gap)
{
    if (awake->seen != 0 && now - awake->seen > gap) {
        awake->lost += now - awake->seen;
    }
    awake->seen = now;
    return now - awake->lost;
}

#endif
