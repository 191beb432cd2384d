/* The standard service grpc.health.v1.Health: tells clients and load balancers whether a server takes calls. */
#ifndef QVT_RPC_HEALTH_H
#define QVT_RPC_HEALTH_H

#include "qvt/rpc/server.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_rpc_health qvt_rpc_health;

/* The numbers of HealthCheckResponse.ServingStatus that an application may set. */
typedef enum qvt_rpc_health_status {
    QVT_RPC_HEALTH_UNKNOWN = 0,
    QVT_RPC_HEALTH_SERVING = 1,
    QVT_RPC_HEALTH_NOT_SERVING = 2
} qvt_rpc_health_status;

/* Makes the service. The server as a whole, "", is SERVING at first. NO_MEMORY. Call all functions on the server's
 * thread. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_health_new(qvt_rpc_health **out);

/* Frees the service. Free its servers first. NULL is fine. */
QVT_API void qvt_rpc_health_free(qvt_rpc_health *health);

/* Adds Check and Watch to the server. ALREADY_EXISTS, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_health_serve(qvt_rpc_health *health, qvt_rpc_server *server);

/* Sets the status of a service, "package.Service", or of the server as a whole, "". Copied. Clients that watch it are
 * told if it changes. Has no effect after shutdown. NO_MEMORY, only for a new service. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_health_set(qvt_rpc_health *health, const char *service,
                                                     qvt_rpc_health_status status);

/* Forgets a service, or does nothing if it is unknown. Check then answers NOT_FOUND, and clients that watch get
 * SERVICE_UNKNOWN. */
QVT_API void qvt_rpc_health_clear(qvt_rpc_health *health, const char *service);

/* Call this before you shut down the server. Every service becomes NOT_SERVING. Watches get this status and then end
 * with UNAVAILABLE, so that they do not delay the server. Further calls do nothing. */
QVT_API void qvt_rpc_health_shutdown(qvt_rpc_health *health);

#ifdef __cplusplus
}
#endif

#endif
