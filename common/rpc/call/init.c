#include "qvt/rpc/init.h"

#include "base/defaults.h"

DEFINE_INIT(qvt_rpc_channel_options, QVT_RPC_CHANNEL_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_call_options, QVT_RPC_CALL_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_runtime_options, QVT_RPC_RUNTIME_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_server_options, QVT_RPC_SERVER_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_tls_server_options, QVT_RPC_TLS_SERVER_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_tls_client_options, QVT_RPC_TLS_CLIENT_OPTIONS_INIT)
