/* The routes of an actor type: for each of its 1,024 slots, the silos that a find lists for the actors of that slot.
 * They are for programs that hand the choice of a silo to something else, such as a proxy. A program that
 * calls actors itself uses qvt_client_pick.
 *
 * Set on_snapshot in the client's options, and ask for the routes after each call of it. When the proxy has them, pass
 * their position to qvt_client_acknowledge. */
#ifndef QVT_ROUTES_H
#define QVT_ROUTES_H

#include <stddef.h>
#include <stdint.h>

#include "qvt/answer.h"
#include "qvt/client.h"
#include "qvt/find.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QVT_ROUTES_SLOTS 1024u

/* The routes at one position. They never change, and stay valid after their client is freed. Any thread. */
typedef struct qvt_routes qvt_routes;

/* Makes the routes from the client's snapshot, and never waits. The call counts as a find. It ignores actor_id, limit
 * and explain of the request. *out is freed by the caller. error may be NULL.
 *   UNAVAILABLE: the snapshot does not have the type yet, or is not at min_position. The client watches the type
 *   from now on.
 *   FAILED_PRECONDITION: the client is without_cache, or the request is linearizable.
 *   INVALID_ARGUMENT, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_routes(qvt_routes **out, qvt_client *client,
                                                    const qvt_find_request *request, qvt_error *error);

/* The silo at this place in the route of the slot, or NULL if the route is shorter. Call the silo at place 0. A route
 * has at most 8 silos. Equally good silos have another order in each slot, so that they share the slots. Borrowed. */
QVT_API const qvt_found_silo *qvt_routes_silo(const qvt_routes *routes, uint32_t slot, size_t place);

/* If the type has homes and the slot is moving, the term that names the move (qvt_move). Otherwise 0. */
QVT_API uint64_t qvt_routes_move(const qvt_routes *routes, uint32_t slot);

/* The position that the routes show, and how old they are. Borrowed. */
QVT_API const qvt_answer *qvt_routes_answer(const qvt_routes *routes);

/* Frees the routes. NULL is fine. */
QVT_API void qvt_routes_free(qvt_routes *routes);

/* Tells the tracker that nobody uses routes from before this answer any more. Only for a client with on_snapshot. Does
 * not wait. NO_MEMORY, FAILED_PRECONDITION in a process that was forked after the client was made. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_acknowledge(qvt_client *client, const qvt_answer *answer);

#ifdef __cplusplus
}
#endif

#endif
