/* CheckSiloReady. The call is a write until the silo was ready once, and a read from then on. */
#include "server/mirror/rollouts/ready.h"
#include "server/api/handlers.h"
#include "server/api/read.h"
#include "server/api/write.h"

static qvt_status check_ready_before(struct read *read, const void *message, qvt_error *error)
{
    const Quark__Version__V1__CheckSiloReadyRequest *request = message;
    const struct registry_silo *silo = registry_silo(read->registry, qvt_slice_text(request->silo_id));
    if (silo == NULL) {
        return QVT_OK;
    }

    const struct rollout_witness *witness = NULL;
    if (read->cluster != NULL) {
        witness = &controller_rollouts(read->cluster->controller)->witness;
    }
    struct ready_admission admission;
    return registry_check_ready(read->registry, silo, witness, &admission, error);
}

/* If a silo was ready before, the mirror alone can answer. So its probes succeed even if the store is unreachable. */
static bool was_ready(const struct api *api, const Quark__Version__V1__CheckSiloReadyRequest *request)
{
    const struct registry_silo *silo = cluster_peek_silo(api, request->cluster, request->silo_id);
    return silo != NULL && registry_silo_was_ready(silo);
}

API_HANDLER(handle_check_silo_ready, CheckSiloReady)
{
    if (was_ready(self, request)) {
        read_serve(self, unary,
                   &(struct read_plan){.cluster = request->cluster, .request = request, .answer = check_ready_before});
    } else {
        const struct command command = {.kind = COMMAND_CHECK_READY, .readiness_check = request};
        write_serve(self, unary,
                    &(struct write_plan){.cluster = request->cluster, .request_id = "", .command = command});
    }
}
