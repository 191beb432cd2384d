#include "server/app/standard_services.h"

#include "base/check.h"
#include "google/rpc/error_details.descriptor.h"
#include "quark/version/v1/version_tracker.descriptor.h"
#include "quark/version/v1/version_tracker.methods.h"

static qvt_status set(const struct standard *standard, const char *service, bool serves)
{
    return qvt_rpc_health_set(standard->health, service, serves ? QVT_RPC_HEALTH_SERVING : QVT_RPC_HEALTH_NOT_SERVING);
}

static qvt_status set_all(const struct standard *standard)
{
    QVT_TRY(set(standard, "", standard->answers));
    QVT_TRY(set(standard, quark_version_v1_version_tracker.name, standard->answers));
    return set(standard, "writes", standard->writes);
}

static qvt_status start_reflection(struct standard *standard, qvt_rpc_server *server)
{
    QVT_TRY(qvt_rpc_reflection_new(&standard->reflection));
    QVT_TRY(qvt_rpc_reflection_add(standard->reflection, &quark_version_v1_version_tracker_proto));
    QVT_TRY(qvt_rpc_reflection_add(standard->reflection, &google_rpc_error_details_proto));
    QVT_TRY(qvt_rpc_reflection_add_health(standard->reflection));
    return qvt_rpc_reflection_serve(standard->reflection, server);
}

qvt_status standard_start(struct standard *standard, qvt_rpc_server *server)
{
    QVT_TRY(qvt_rpc_health_new(&standard->health));
    QVT_TRY(set_all(standard));
    QVT_TRY(qvt_rpc_health_serve(standard->health, server));
    return start_reflection(standard, server);
}

void standard_tell(struct standard *standard, bool answers, bool writes)
{
    if (answers == standard->answers && writes == standard->writes) {
        return;
    }
    standard->answers = answers;
    standard->writes = writes;
    qvt_status status = set_all(standard);
    QVT_ASSERT(status == QVT_OK); /* only new services need memory */
}

void standard_drain(struct standard *standard)
{
    if (standard->health != NULL) {
        qvt_rpc_health_shutdown(standard->health);
    }
}

void standard_free(struct standard *standard)
{
    qvt_rpc_health_free(standard->health);
    qvt_rpc_reflection_free(standard->reflection);
}
