/* The defaults of all structs that a program fills for libqvtrpc. */
#ifndef QVT_RPC_INIT_H
#define QVT_RPC_INIT_H

#include <stddef.h>

#include "qvt/rpc/client.h"
#include "qvt/rpc/runtime.h"
#include "qvt/rpc/server.h"
#include "qvt/rpc/tls.h"

#ifdef __cplusplus
extern "C" {
#endif

/* For languages that cannot use macros: each function fills a struct as the _INIT of its type does. Pass the size that
 * the struct has in your program. A newer library then writes nothing behind it. */
QVT_API void qvt_rpc_channel_options_init(qvt_rpc_channel_options *out, size_t size);
QVT_API void qvt_rpc_call_options_init(qvt_rpc_call_options *out, size_t size);
QVT_API void qvt_rpc_runtime_options_init(qvt_rpc_runtime_options *out, size_t size);
QVT_API void qvt_rpc_server_options_init(qvt_rpc_server_options *out, size_t size);
QVT_API void qvt_rpc_tls_server_options_init(qvt_rpc_tls_server_options *out, size_t size);
QVT_API void qvt_rpc_tls_client_options_init(qvt_rpc_tls_client_options *out, size_t size);

#ifdef __cplusplus
}
#endif

#endif
