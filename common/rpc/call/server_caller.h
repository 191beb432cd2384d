/* Whether the client of a server's call still waits, whether it reads, and how much memory its request may take. This is
 * not part of the installed library. */
#ifndef QVT_RPC_CALL_SERVER_CALLER_H
#define QVT_RPC_CALL_SERVER_CALLER_H

#include "qvt/rpc/server.h"

/* Whether the client has cancelled the call or closed its connection, or the deadline has passed. It asks the socket
 * too, because a server that stood still reads a request before it reads what came after it. */
bool server_caller_has_gone(const qvt_rpc_server_call *call);

/* Whether the call's connection has queued more than half of max_queued_bytes. The other half should stay free for its
 * unary calls, which wait while the connection is full. */
bool server_caller_is_behind(const qvt_rpc_server_call *call);

/* Lets this call allocate so many bytes, if max_call_memory_bytes allows fewer. Returns its limit. */
size_t server_caller_allow_memory(qvt_rpc_server_call *call, size_t bytes);

#endif
