/* The standard service grpc.reflection, v1 and v1alpha. It tells tools which services and messages a server has. */
#ifndef QVT_RPC_REFLECTION_H
#define QVT_RPC_REFLECTION_H

#include "qvt/rpc/descriptor.h"
#include "qvt/rpc/server.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_rpc_reflection qvt_rpc_reflection;

/* Makes the service. NO_MEMORY. Call all functions on the server's thread. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_reflection_new(qvt_rpc_reflection **out);

/* Frees the service. Free its servers first. NULL is fine. */
QVT_API void qvt_rpc_reflection_free(qvt_rpc_reflection *reflection);

/* Adds a file with everything that it imports. Tools see the services that the file itself declares. If several files
 * have the same name, the first one counts. set is `<file>_proto` of a generated `<file>.descriptor.h`. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_reflection_add(qvt_rpc_reflection *reflection,
                                                         const qvt_rpc_descriptor_set *set);

/* Adds grpc.health.v1.Health of qvt/rpc/health.h, as qvt_rpc_reflection_add does. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_reflection_add_health(qvt_rpc_reflection *reflection);

/* Adds both versions of the service, with their own files, to the server. ALREADY_EXISTS, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_reflection_serve(qvt_rpc_reflection *reflection, qvt_rpc_server *server);

#ifdef __cplusplus
}
#endif

#endif
