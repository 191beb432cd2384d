/* A unary call over the network, which is repeated on a new connection if its tracker fails. Loop thread. */
#ifndef QVT_CLIENT_LIB_CORE_REMOTE_CALL_H
#define QVT_CLIENT_LIB_CORE_REMOTE_CALL_H

#include "client/lib/core/link.h"

/* The function behind unary_start, with the same rules. */
void remote_call_start(struct unary *unary, const qvt_rpc_method *method, qvt_slice request, uint32_t timeout_ms,
                       bool fail_fast);

/* The call must be under way. Its on_done follows with CANCELLED, possibly before this function returns. */
void remote_call_cancel(struct remote_call *call);

/* Ends all calls that pause with CANCELLED. The channel cannot end them, because it does not know them. The client
 * must be leaving. */
void remote_call_cancel_paused(qvt_client *client);

#endif
