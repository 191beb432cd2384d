/* What qvtctl needs to pick silos on behalf of other processes (qvtctl/local). One thread serves all of them, so no
 * function here waits. Requests have this library's size, and the client uses its cache. Any thread. */
#ifndef QVT_CLIENT_LIB_CACHE_RELAY_H
#define QVT_CLIENT_LIB_CACHE_RELAY_H

#include "qvt/find.h"

/* Watches the request's type, and reports the request to the tracker until the client is freed. The request must be
 * valid (placement_request_read), because the tracker ends a watch that reports an invalid one. From now on, the client
 * forgets no query, so the caller must limit their number. NO_MEMORY. */
QVT_MUST_CHECK qvt_status relay_declare(qvt_client *client, const qvt_find_request *request);

/* The incarnations that a call has tried. */
struct relay_tried {
    const uint64_t *incarnations;
    size_t count;
};

/* Picks as qvt_client_pick does, but only from the snapshot. *best is the silo of the result that the call should try
 * next, or NULL if it has tried all. The caller frees *out.
 *   UNAVAILABLE: the snapshot lacks the type. INVALID_ARGUMENT, NO_MEMORY. */
QVT_MUST_CHECK qvt_status relay_pick(qvt_find_result **out, const qvt_found_silo **best, qvt_client *client,
                                     const qvt_find_request *request, struct relay_tried tried, qvt_error *error);

#endif
