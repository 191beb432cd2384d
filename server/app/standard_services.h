/* The standard services of a gRPC server: health and reflection. */
#ifndef QVT_SERVER_APP_STANDARD_SERVICES_H
#define QVT_SERVER_APP_STANDARD_SERVICES_H

#include "qvt/rpc/health.h"
#include "qvt/rpc/reflection.h"
#include "server/app/settings.h"

/* Zeroed before standard_services_start. */
struct standard_services {
    qvt_rpc_health *health;
    qvt_rpc_reflection *reflection;
    bool answers; /* the states that were set last */
    bool writes;
};

/* Adds both services to the server. Nothing is healthy yet. NO_MEMORY. Call standard_services_free even after an
 * error. */
QVT_MUST_CHECK qvt_status standard_services_start(struct standard_services *services, qvt_rpc_server *server);

/* Says whether the tracker answers (the health services "" and quark.version.v1.VersionTracker) and whether it takes
 * writes ("writes"). Cheap if nothing has changed. */
void standard_services_set_health(struct standard_services *services, bool answers, bool writes);

/* Says that the server is about to stop. May be called before standard_services_start. */
void standard_services_drain(struct standard_services *services);

/* Call this after the gRPC server is freed. */
void standard_services_free(struct standard_services *services);

/* ---- --health-listen: a port with the health service alone, without TLS and tokens ---- */

/* Starts from all zero, which is a port that was never opened. */
struct health_port {
    qvt_rpc_server *server;
    bool closed;
};

/* Answers health checks that can show neither a certificate nor a token, such as those of Docker and Kubernetes.
 * Does nothing without settings->health_listen. The port has the limits of the gRPC port. The health service must
 * outlive it. NO_MEMORY, and the errors of qvt_rpc_server_listen. Free the port even after an error. */
QVT_MUST_CHECK qvt_status health_port_open(struct health_port *port, qvt_rpc_runtime *runtime, qvt_rpc_health *health,
                                           const struct settings *settings, qvt_error *error);

/* Closes the port once its open calls have ended. Call this once. */
void health_port_close(struct health_port *port, uint32_t grace_ms);

/* Whether the port is closed, or was never open: health_port_free may be called. */
bool health_port_is_closed(const struct health_port *port);
void health_port_free(struct health_port *port);

#endif
