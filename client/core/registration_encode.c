/* The request of each write, and whether it is sent at all. */
#include <string.h>

#include "base/check.h"
#include "client/core/client.h"

static bool is_other_silo(const struct silo_copy *known, const struct silo_copy *given)
{
    return known != NULL && given != NULL && given->options.silo_id != NULL &&
           strcmp(known->options.silo_id, given->options.silo_id) != 0;
}

bool registration_is_due(const struct registration *registration, const struct write *write, qvt_error *error)
{
    const struct version_set *versions = write->silo != NULL ? write->silo->versions : write->versions;
    struct hooks *homes = registration->client->homes;
    if (homes != NULL && versions != NULL && homes->check_versions(homes, versions, error) != QVT_OK) {
        return false;
    }
    switch (write->kind) {
    case WRITE_REGISTER:
        if (is_other_silo(registration->silo, write->silo)) {
            qvt_error_set(error, QVT_ALREADY_EXISTS, NULL, "this client has registered silo %s; one silo a client",
                          registration->silo->options.silo_id);
            return false;
        }
        if (write->silo == NULL && registration->shown.state != QVT_SILO_LOST) {
            qvt_error_set(error, QVT_CANCELLED, NULL, "the silo is not lost");
            return false;
        }
        return true;
    case WRITE_VERSIONS:
    case WRITE_PHASE:
        if (registration->silo == NULL) {
            qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL, "this client has registered no silo");
            return false;
        }
        return true;
    case WRITE_UNREGISTER: break;
    }
    return registration->silo != NULL && registration->shown.state != QVT_SILO_SUPERSEDED;
}

qvt_status registration_encode(struct registration *registration, const struct write *write, struct buf *out,
                               const qvt_rpc_method **method)
{
    const char *cluster = registration->client->cluster;
    struct hooks *homes = registration->client->homes;
    const struct silo_copy *silo = write->silo != NULL ? write->silo : registration->silo;
    struct silo_name name = {
        .cluster = cluster, .silo_id = silo->options.silo_id, .incarnation = registration->held.incarnation};
    if (homes != NULL) {
        homes->add_to_write(homes, &name.homes);
    }
    switch (write->kind) {
    case WRITE_VERSIONS:
        *method = METHOD(REGISTER_SILO_VERSIONS);
        return silo_encode_versions(out, &name, write->versions);
    case WRITE_PHASE: *method = METHOD(UPDATE_SILO); return silo_encode_phase(out, &name, write->phase);
    case WRITE_UNREGISTER: *method = METHOD(UNREGISTER_SILO); return silo_encode_unregister(out, &name);
    case WRITE_REGISTER: break;
    }
    *method = METHOD(REGISTER_SILO);
    if (homes != NULL) {
        QVT_TRY(homes->add_to_registration(homes, &name.homes, out));
    }
    return silo_encode_register(out, &name, silo, registration->instance_id, &registration->held);
}
