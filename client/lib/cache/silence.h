/* Silos that did not answer the application. For a moment, finds of this client list them behind the others. Any thread
 * may call these functions, and they take no locks.
 *
 * A silo's first lost call makes it silent, because it may have died. But healthy silos also lose a call now and then,
 * so further lost calls are weighed against the answered ones. The application reports no answers, so each pick counts
 * as one, and earns the silo credit. If the credit pays for a lost call, the silo is only briefly silent. */
#ifndef QVT_CLIENT_LIB_CACHE_SILENCE_H
#define QVT_CLIENT_LIB_CACHE_SILENCE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "qvt/find.h"
#include "base/buf.h"
#include "rules/routes.h"
#include "rules/silence.h"

struct found_silos;

/* Starts zeroed. Moments are silence_now_us. When the list is full, the entry with the oldest lost call makes room. */
struct silences {
    _Atomic(uint64_t) active;     /* a bit for each entry whose silo is avoided or can earn credit */
    _Atomic(uint64_t) unreported; /* a bit for each entry with a lost call since the last report */
    struct silence {
        _Atomic(uint64_t) incarnation;
        _Atomic(int64_t) lost_us;             /* when the silo last lost a call; 0: the entry is unused */
        _Atomic(int64_t) since_us, length_us; /* the silo's last full silence */
        _Atomic(int32_t) credit;
        _Atomic(int32_t) picks_to_skip; /* the silo's brief silence ends after this many picks */
    } list[SILENCES_MAX];
};

/* Finds list the silos in this order. */
enum silence_level { SILENCE_NONE, SILENCE_BRIEF, SILENCE_FULL };

int64_t silence_now_us(void);

/* If this is false, finds and picks can skip the functions below. */
static inline bool silence_is_known(const struct silences *silences)
{
    return atomic_load_explicit(&silences->active, memory_order_relaxed) != 0;
}

/* The silo with this incarnation has lost a call. Returns whether this is the first news since the last report. */
bool silence_record(struct silences *silences, uint64_t incarnation, int64_t now_us);

/* Call it once for each pick that lists a silo. The pick lists the incarnation `picked` first. Without silences, it
 * would have listed `usual` first. */
void silence_count_pick(struct silences *silences, uint64_t usual, uint64_t picked);

/* Appends the new silences and those that still last, as a part of a WatchRequest.
 * They then count as reported. NO_MEMORY. */
QVT_MUST_CHECK qvt_status silence_encode(struct silences *silences, struct buf *out);

enum silence_level silence_level_of(struct silences *silences, const qvt_found_silo *silo);

/* The lowest level in the silo list. SILENCE_NONE if there is no silo. */
enum silence_level silence_lowest_level(struct silences *silences, const struct found_silos *silo_list);

/* How many silos to ask for, so that the request's limit can be met without the silent ones. An explained find keeps
 * its limit, because it lists each silo that the limit ruled out. */
uint32_t silence_limit(struct silences *silences, const qvt_find_request *request);

/* Puts silent silos behind the others, and then leaves out those beyond the limit. NO_MEMORY: the result is freed, and
 * *result is NULL. */
QVT_MUST_CHECK qvt_status silence_order(struct silences *silences, uint32_t limit, qvt_find_result **result);

/* Puts the silent silos of the route behind the others. The route has indexes into `silos`. Returns the level of
 * the silo that then comes first. The route must not be empty. */
enum silence_level silence_order_route(struct silences *silences, const qvt_found_silo *silos, struct route *route);

#endif
