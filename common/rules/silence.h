/* What callers and trackers agree on about silos that do not answer a caller. */
#ifndef QVT_RULES_SILENCE_H
#define QVT_RULES_SILENCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/minmax.h"

/* A caller remembers so many silent silos, and a report has at most so many. */
#define SILENCES_MAX 64u

#define SILENCE_FIRST_US INT64_C(10000000)
#define SILENCE_LONGEST_US INT64_C(80000000)

/* Whether a silence still lengthens the next one. It had the length last_us, and began age_us ago. */
static inline bool silence_is_recent(int64_t last_us, int64_t age_us)
{
    return last_us != 0 && age_us <= 3 * last_us;
}

/* How long a caller avoids a silo that has not answered. Its last silence had the length last_us, or 0 if it had none,
 * and began age_us ago.
 *
 * The length doubles if the silo is silent again soon after a silence. Otherwise a caller that waits 5 s for each of
 * three hanging silos would never know all three as silent. */
static inline int64_t silence_next_us(int64_t last_us, int64_t age_us)
{
    if (!silence_is_recent(last_us, age_us)) {
        return SILENCE_FIRST_US;
    }
    if (age_us < last_us) {
        return last_us;
    }
    return shorter_of(2 * last_us, SILENCE_LONGEST_US);
}

#endif
