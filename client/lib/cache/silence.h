/* Silos that did not answer the application. For a moment, finds of this client list them behind the others. Takes no
 * locks. */
#ifndef QVT_CLIENT_LIB_CACHE_SILENCE_H
#define QVT_CLIENT_LIB_CACHE_SILENCE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "qvt/find.h"
#include "rules/routes.h"

#define SILENCES_MAX 16u /* the oldest one makes room for another */

/* Starts zeroed. Moments are monotonic_us. */
struct silences {
    _Atomic(int64_t) until_us; /* when the last silence ends; 0: no silo is silent */
    struct silence {
        _Atomic(uint64_t) incarnation;
        _Atomic(int64_t) until_us;
    } list[SILENCES_MAX];
};

static inline bool silence_is_known(const struct silences *silences)
{
    return atomic_load_explicit(&silences->until_us, memory_order_relaxed) != 0;
}

/* The silo with this incarnation is silent from now on. Any thread. */
void silence_record(struct silences *silences, uint64_t incarnation);

/* How many silos to ask for, so that the request's limit can be met without the silent ones. An explained find keeps
 * its limit, because it lists each silo that the limit ruled out. */
uint32_t silence_limit(struct silences *silences, const qvt_find_request *request);

/* Puts silent silos behind the others, and then leaves out those beyond the limit. NO_MEMORY: the result is freed, and
 * *result is NULL. */
QVT_MUST_CHECK qvt_status silence_order(struct silences *silences, uint32_t limit, qvt_find_result **result);

/* Puts the silent silos of the route behind the others. The route has indexes into `silos`. */
void silence_order_route(struct silences *silences, const qvt_found_silo *silos, struct route *route);

#endif
