/* Unary calls that block, for tools and tests that have nothing else to do. */
#ifndef QVT_RPC_BLOCKING_H
#define QVT_RPC_BLOCKING_H

#include "qvt/blob.h"
#include "qvt/rpc/client.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Makes the call and runs the runtime's loop until the call has ended. Everything else on the loop runs meanwhile. The
 * runtime must have made its own loop, and nothing may be running it.
 *
 * If the status is OK, *response has the answer with one reference, which belongs to the caller. Otherwise *response is
 * NULL, and error (may be NULL) says how the call ended or why it could not begin. The reason and the fact names in
 * error are valid until the channel's next blocking call. options may be NULL; the call then has no deadline. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_call_blocking(qvt_rpc_runtime *runtime, qvt_rpc_channel *channel,
                                                        const qvt_rpc_method *method, qvt_slice request,
                                                        const qvt_rpc_call_options *options, qvt_blob **response,
                                                        qvt_error *error);

/* Closes the channel, and runs the loop until the channel is gone. */
QVT_API void qvt_rpc_channel_close_blocking(qvt_rpc_runtime *runtime, qvt_rpc_channel *channel);

#ifdef __cplusplus
}
#endif

#endif
