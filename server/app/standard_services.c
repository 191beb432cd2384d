#include "server/app/standard_services.h"

#include "base/check.h"
#include "google/rpc/error_details.descriptor.h"
#include "quark/version/v1/version_tracker.descriptor.h"
#include "quark/version/v1/version_tracker.methods.h"
#include "server/app/listening.h"

static qvt_status set_health(const struct standard_services *services, const char *service, bool serves)
{
    return qvt_rpc_health_set(services->health, service, serves ? QVT_RPC_HEALTH_SERVING : QVT_RPC_HEALTH_NOT_SERVING);
}

static qvt_status set_health_of_all_services(const struct standard_services *services)
{
    QVT_TRY(set_health(services, "", services->answers));
    QVT_TRY(set_health(services, quark_version_v1_version_tracker.name, services->answers));
    return set_health(services, "writes", services->writes);
}

static qvt_status start_reflection(struct standard_services *services, qvt_rpc_server *server)
{
    QVT_TRY(qvt_rpc_reflection_new(&services->reflection));
    QVT_TRY(qvt_rpc_reflection_add(services->reflection, &quark_version_v1_version_tracker_proto));
    QVT_TRY(qvt_rpc_reflection_add(services->reflection, &google_rpc_error_details_proto));
    QVT_TRY(qvt_rpc_reflection_add_health(services->reflection));
    return qvt_rpc_reflection_serve(services->reflection, server);
}

qvt_status standard_services_start(struct standard_services *services, qvt_rpc_server *server)
{
    QVT_TRY(qvt_rpc_health_new(&services->health));
    QVT_TRY(set_health_of_all_services(services));
    QVT_TRY(qvt_rpc_health_serve(services->health, server));
    return start_reflection(services, server);
}

void standard_services_set_health(struct standard_services *services, bool answers, bool writes)
{
    if (answers == services->answers && writes == services->writes) {
        return;
    }

    services->answers = answers;
    services->writes = writes;
    qvt_status status = set_health_of_all_services(services);
    QVT_ASSERT(status == QVT_OK); /* only new services need memory */
}

void standard_services_drain(struct standard_services *services)
{
    if (services->health != NULL) {
        qvt_rpc_health_shutdown(services->health);
    }
}

void standard_services_free(struct standard_services *services)
{
    qvt_rpc_health_free(services->health);
    qvt_rpc_reflection_free(services->reflection);
}

/* ---- --health-listen ---- */

qvt_status health_port_open(struct health_port *port, qvt_rpc_runtime *runtime, qvt_rpc_health *health,
                            const struct settings *settings, qvt_error *error)
{
    char address[LISTENING_ADDRESS_MAX];
    if (settings->health_listen == NULL) {
        return QVT_OK;
    }

    if (qvt_rpc_server_new(&port->server, runtime, &settings->grpc) != QVT_OK ||
        qvt_rpc_health_serve(health, port->server) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }

    listening_address(address, settings->health_listen);
    return qvt_rpc_server_listen(port->server, address, error);
}

static void on_closed(void *data)
{
    struct health_port *port = data;
    port->closed = true;
}

void health_port_close(struct health_port *port, uint32_t grace_ms)
{
    if (port->server != NULL) {
        qvt_rpc_server_shutdown(port->server, grace_ms, on_closed, port);
    }
}

bool health_port_is_closed(const struct health_port *port)
{
    return port->server == NULL || port->closed;
}

void health_port_free(struct health_port *port)
{
    qvt_rpc_server_free(port->server);
}
