#include "client/lib/local/call.h"

#include "base/check.h"
#include "client/lib/codec/decode.h"
#include "client/lib/core/link.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "rules/error_field.h"
#include "rules/validate.h"

#define CACHE_TTL_S 10

#define AT(name) [QUARK_VERSION_V1_VERSION_TRACKER_##name]

static const struct {
    qvt_status (*serve)(struct local_request *request);
    bool is_write;
} methods[QUARK_VERSION_V1_VERSION_TRACKER_METHOD_COUNT] = {
    AT(REGISTER_SILO) = {local_register, true},
    AT(REGISTER_SILO_VERSIONS) = {local_set_versions, true},
    AT(UPDATE_SILO) = {local_update, true},
    AT(UNREGISTER_SILO) = {local_unregister, true},
    AT(HEARTBEAT_STREAM) = {local_heartbeat, false},
    AT(FIND_COMPATIBLE_SILOS) = {local_find, false},
    AT(GET_SILO_CAPABILITIES) = {local_capabilities, false},
    AT(LIST_SILO_CAPABILITIES) = {local_list_capabilities, false},
};

qvt_status local_decode(qvt_slice request, struct arena *arena, const pb_msgdesc_t *type, void *message,
                        qvt_error *error)
{
    qvt_status status = decode_message(request, arena, type, message, NULL);
    if (status == QVT_INTERNAL) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "a text is not UTF-8 without NUL");
    }
    return status;
}

/* The fields are the same in all answers. */
static qvt_status add_position(const struct local_cluster *cluster, struct buf *answer)
{
    quark_version_v1_HeartbeatResponse common = quark_version_v1_HeartbeatResponse_init_zero;
    common.has_position = true;
    common.position = pack_position(&cluster->head);
    common.has_cache_ttl = true;
    common.cache_ttl.seconds = CACHE_TTL_S;
    return pack_message(answer, quark_version_v1_HeartbeatResponse_fields, &common);
}

qvt_status local_call(struct local_cluster *cluster, const qvt_rpc_method *method, qvt_slice wire, struct buf *answer,
                      qvt_error *error)
{
    struct local_request request = {.cluster = cluster, .wire = wire, .answer = answer, .error = error};
    const ptrdiff_t index = method - METHOD(REGISTER_SILO);
    QVT_TRY(validate_cluster(qvt_slice_text(cluster->name), "cluster", error));
    if (methods[index].serve == NULL) {
        return qvt_error_set(error, QVT_UNIMPLEMENTED, NULL, "the local tracker has no %s", method->name);
    }

    arena_init(&request.arena, DECODE_MEMORY_MAX);
    local_lock();
    qvt_status status = methods[index].serve(&request);
    if (status == QVT_OK) {
        status = add_position(cluster, answer);
    }
    local_unlock();
    arena_deinit(&request.arena);
    if (status == QVT_OK) {
        return QVT_OK;
    }

    buf_clear(answer);
    if (status == QVT_NO_MEMORY) {
        return qvt_error_set(error, status, NULL, "no memory for the answer");
    }
    if (methods[index].is_write) {
        error_field_show(error);
    }
    return status;
}
