/* The calls of one version over time, in a fixed number of points of equal length. Pure. */
#ifndef QVT_SERVER_CONTROL_GUARD_SERIES_H
#define QVT_SERVER_CONTROL_GUARD_SERIES_H

#include "rules/guard/comparison.h"

#define SERIES_INTERVAL_US INT64_C(5000000) /* the length of a point in a new series */

enum { SERIES_POINTS = 120, SERIES_BUCKETS = 17 };

/* The numbers have fractions, because the calls of a report are spread over the time that the report covers. The
 * buckets are the first ones of comparison_calls. The last one also counts all longer calls. */
struct series_point {
    float calls;
    float failed;
    float buckets[SERIES_BUCKETS];
};

/* Point i has the calls from start_us + i * interval_us on. */
struct series {
    int64_t start_us;
    int64_t interval_us;
    struct series_point points[SERIES_POINTS];
};

void series_init(struct series *series, int64_t start_us);

/* Drops the oldest points until the series reaches to this time. */
void series_slide(struct series *series, int64_t until_us);

/* Doubles the length of the points until the series reaches to this time. */
void series_widen(struct series *series, int64_t until_us);

/* Spreads the calls evenly between the two times. The part that lies outside the series is dropped. */
void series_add(struct series *series, const struct comparison_calls *calls, int64_t began_us, int64_t ended_us);

/* Adds those points of `other` that begin at from_us or later, and before until_us. */
void series_join(struct series *series, const struct series *other, int64_t from_us, int64_t until_us);

/* The latency that this share (above 0, up to 1) of the calls stays below. It is estimated within a bucket. 0: no
 * latency is known. */
double series_latency_ms(const struct series_point *point, double share);

#endif
