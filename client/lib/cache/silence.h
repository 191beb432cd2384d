/* Silos that did not answer the application. For a moment, finds of this client list them behind the others. Takes no
 * locks. */
#ifndef QVT_CLIENT_LIB_CACHE_SILENCE_H
#define QVT_CLIENT_LIB_CACHE_SILENCE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "qvt/find.h"
#include "base/buf.h"
#include "rules/routes.h"
#include "rules/silence.h"

struct found_silos;

/* Starts zeroed. Moments are monotonic_us. The list fills from its beginning. When it is full, the entry that was
 * recorded longest ago makes room. */
struct silences {
    _Atomic(int64_t) until_us;    /* when the last silence ends; 0: no silo is silent */
    _Atomic(uint64_t) unreported; /* a bit for each entry that was recorded since the last report */
    struct silence {
        _Atomic(uint64_t) incarnation;
        _Atomic(int64_t) since_us; /* when it was last recorded; 0: the entry is unused */
        _Atomic(int64_t) length_us;
    } list[SILENCES_MAX];
};

static inline bool silence_is_known(const struct silences *silences)
{
    return atomic_load_explicit(&silences->until_us, memory_order_relaxed) != 0;
}

/* The silo with this incarnation is silent from now on. Returns whether this is the first news since the last
 * report. Any thread. */
bool silence_record(struct silences *silences, uint64_t incarnation, int64_t now_us);

/* Appends the silences that still last as a part of a WatchRequest. They then count as reported. NO_MEMORY. */
QVT_MUST_CHECK qvt_status silence_encode(struct silences *silences, struct buf *out);

/* Whether the found lists silos, and all of them are silent. */
bool silence_covers(struct silences *silences, const struct found_silos *found);

/* How many silos to ask for, so that the request's limit can be met without the silent ones. An explained find keeps
 * its limit, because it lists each silo that the limit ruled out. */
uint32_t silence_limit(struct silences *silences, const qvt_find_request *request);

/* Puts silent silos behind the others, and then leaves out those beyond the limit. NO_MEMORY: the result is freed, and
 * *result is NULL. */
QVT_MUST_CHECK qvt_status silence_order(struct silences *silences, uint32_t limit, qvt_find_result **result);

/* Puts the silent silos of the route behind the others. The route has indexes into `silos`. Returns whether it
 * has a silo that is not silent. */
bool silence_order_route(struct silences *silences, const qvt_found_silo *silos, struct route *route);

#endif
