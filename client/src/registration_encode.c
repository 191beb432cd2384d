/* The request of each write. */
#include "base/check.h"
#include "client/src/homes/homes.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"

static struct silo_homes describe_homes(const struct homes *homes)
{
    if (homes == NULL) {
        return (struct silo_homes){.options = NULL};
    }
    return (struct silo_homes){
        .options = &homes->options,
        .peer_port = homes->peer_port,
        .peer_certificate = homes->identity == NULL ? NULL : identity_certificate(homes->identity),
        .has_ended = host_count(homes->host).is_closed,
    };
}

qvt_status registration_encode(struct registration *registration, const struct write *write, struct buf *out,
                               const qvt_rpc_method **method)
{
    const char *cluster = registration->client->cluster;
    const struct homes *homes = registration->client->homes;
    const struct silo_copy *silo = write->silo != NULL ? write->silo : registration->silo;
    struct silo_name name = {cluster, silo->options.silo_id, registration->held.incarnation, describe_homes(homes)};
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
        name.homes.has_lapsed = host_registers(homes->host);
        QVT_TRY(host_write_claims(homes->host, quark_version_v1_RegisterSiloRequest_homes_tag, out));
    }
    return silo_encode_register(out, &name, silo, registration->instance_id, &registration->held);
}
