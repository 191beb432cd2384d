/* Remembers how long callers have recently waited for an answer at each endpoint. Pure.
 * Nothing here allocates memory, so sizeof (struct usual_waits) is the limit. */
#ifndef QVT_QVTCTL_PROXY_USUAL_WAITS_H
#define QVT_QVTCTL_PROXY_USUAL_WAITS_H

#include <limits.h>

#include "rules/guard/endpoint.h"

enum { USUAL_WAITS_SETS = 4096, USUAL_WAITS_SET_SIZE = 8, USUAL_WAITS_BUCKETS = 12 };

/* Private; start from all zero. The hash of an endpoint chooses its set. In a full set, a new endpoint replaces the one
 * with the fewest waits. So the paths of a crawler replace each other, and the endpoints of users stay. */
struct usual_waits {
    struct endpoint_waits {
        uint32_t key;    /* tells the endpoints of a set apart */
        bool has_answer; /* some wait has ended with an answer */
        bool is_hanging; /* the last wait was a hang */
        uint8_t count;   /* the sum of the buckets; 0: the place is free */
        uint8_t buckets[USUAL_WAITS_BUCKETS];
    } sets[USUAL_WAITS_SETS][USUAL_WAITS_SET_SIZE];
};

enum wait_end {
    WAIT_ANSWERED,
    WAIT_LEFT, /* the caller has left, and the request has not hung */
    WAIT_HUNG
};

/* Of several hangs in a row, this adds only the first. So the waits of an outage do not become usual. Those of a long
 * poll do, even if many of its answers come at once. */
void usual_waits_add(struct usual_waits *waits, const struct endpoint_name *endpoint, long wait_ms, enum wait_end end);

void usual_waits_forget(struct usual_waits *waits, const struct endpoint_name *endpoint);

#define USUAL_WAIT_UNKNOWN 0L
#define USUAL_WAIT_ENDLESS LONG_MAX

/* The time within which 9 in 10 recent waits have ended, rounded up to 50 ms times a power of two.
 * USUAL_WAIT_UNKNOWN: the endpoint has no waits. USUAL_WAIT_ENDLESS: no wait has ended with an answer, or the time is
 * above 51.2 s. */
long usual_waits_get_ms(const struct usual_waits *waits, const struct endpoint_name *endpoint);

#endif
