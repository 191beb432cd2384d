/* A pursuit is a find that asks again while its actor is moving. */
#ifndef QVT_CLIENT_CACHE_PURSUIT_H
#define QVT_CLIENT_CACHE_PURSUIT_H

#include "qvt/find.h"
#include "client/core/call.h"

struct pursuit;

/* Copies the request. on_done gets the first result that is not moving, or the last one at the call's deadline. NULL: out of
 * memory. Any thread. */
struct pursuit *pursuit_new(const struct call *call, const qvt_find_request *request, qvt_find_done *on_done,
                            void *data);

/* Frees a pursuit whose first find could not begin. NULL is fine. */
void pursuit_free(struct pursuit *pursuit);

/* The callback for the first find; data is the pursuit, which frees itself. */
qvt_find_done pursuit_on_result;

/* The client is being freed: ends the finds that pause with CANCELLED. Loop thread. */
void pursuit_end_all(qvt_client *client);

#endif
