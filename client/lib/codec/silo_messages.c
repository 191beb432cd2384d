/* Each function encodes one request of a silo, or decodes one answer.
 *
 * Silo records and their versions go through the binder (field_tables.c). All other fields are set in nanopb's structs.
 * The decoders keep only a few fields, and copy them into structs of a fixed size, so the caller has nothing to free.
 *
 * Encoding fails only without memory. Decoding fails with INTERNAL if the answer is malformed, or if a registration got
 * no incarnation or no lease. */
#include "client/lib/codec/silo_messages.h"

#include <stdio.h>
#include <string.h>

#include "qvt/record.h"
#include "base/check.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/pack.h"
#include "client/lib/codec/field_tables.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"

/* Without status and scheduling, a registration gets ACTIVE and SCHEDULABLE. */
static void set_phase(qvt_silo_info *info, qvt_phase phase)
{
    if (phase == QVT_PHASE_JOINING) {
        info->status = QVT_SILO_STATUS_JOINING;
    } else if (phase == QVT_PHASE_SHUTTING_DOWN) {
        info->status = QVT_SILO_STATUS_SHUTTING_DOWN;
    } else if (phase == QVT_PHASE_DRAINING) {
        info->scheduling = QVT_SCHEDULING_DRAINING;
    }
}

static qvt_silo_info describe_silo(const struct silo_copy *silo, const struct silo_homes *homes)
{
    qvt_silo_info info = {.peer_port = homes->peer_port, .peer_certificate = homes->peer_certificate};
    binder_from_options(&silo_fields, &info, &silo->options);
    info.versions = silo->versions->versions;
    info.version_count = silo->versions->count;
    info.refuses_slot_states = homes->options != NULL && homes->options->take_slot == NULL;
    set_phase(&info, silo->options.phase);
    return info;
}

qvt_status silo_encode_register(struct buf *out, const struct silo_name *name, const struct silo_copy *silo,
                                const uint8_t instance_id[INSTANCE_ID_BYTES], const struct silo_grant *held)
{
    quark_version_v1_RegisterSiloRequest request = quark_version_v1_RegisterSiloRequest_init_zero;
    const qvt_silo_info info = describe_silo(silo, &name->homes);
    qvt_slice instance = qvt_slice_make(instance_id, INSTANCE_ID_BYTES);
    request.cluster = pack_text(name->cluster);
    request.instance_id = pack_bytes(&instance);
    request.has_held = held->incarnation > 0;
    request.held.incarnation = held->incarnation;
    request.held.lapsed = name->homes.has_lapsed;
    request.held.store_id = pack_text(held->store_id);

    QVT_TRY(pack_message(out, quark_version_v1_RegisterSiloRequest_fields, &request));
    return binder_append(out, quark_version_v1_RegisterSiloRequest_silo_tag, &silo_fields, &info, name->homes.options);
}

qvt_status silo_encode_versions(struct buf *out, const struct silo_name *name, const struct version_set *versions)
{
    quark_version_v1_RegisterSiloVersionsRequest request = quark_version_v1_RegisterSiloVersionsRequest_init_zero;
    struct encode_versions map = {versions->versions, versions->count, name->homes.options};
    request.cluster = pack_text(name->cluster);
    request.silo_id = pack_text(name->silo_id);
    request.incarnation = name->incarnation;
    request.actor_type_versions = encode_version_map(&map);
    return pack_message(out, quark_version_v1_RegisterSiloVersionsRequest_fields, &request);
}

qvt_status silo_encode_phase(struct buf *out, const struct silo_name *name, qvt_phase phase)
{
    quark_version_v1_UpdateSiloRequest request = quark_version_v1_UpdateSiloRequest_init_zero;
    qvt_silo_info info = {.status = QVT_SILO_STATUS_ACTIVE};
    set_phase(&info, phase);
    request.cluster = pack_text(name->cluster);
    request.silo_id = pack_text(name->silo_id);
    request.incarnation = name->incarnation;
    request.has_update_mask = true;
    request.update_mask.paths = pack_text(phase == QVT_PHASE_DRAINING ? "scheduling" : "status");

    QVT_TRY(pack_message(out, quark_version_v1_UpdateSiloRequest_fields, &request));
    return binder_append(out, quark_version_v1_UpdateSiloRequest_silo_tag, &silo_fields, &info, NULL);
}

qvt_status silo_encode_heartbeat(struct buf *out, const struct silo_name *name, const struct silo_heartbeat *heartbeat)
{
    const qvt_health *health = heartbeat->health;
    const qvt_activity_totals *activity = heartbeat->activity;
    quark_version_v1_HeartbeatRequest request = quark_version_v1_HeartbeatRequest_init_zero;
    request.cluster = pack_text(name->cluster);
    request.silo_id = pack_text(name->silo_id);
    request.incarnation = name->incarnation;

    if (health != NULL) {
        request.has_health = true;
        request.health.cpu_percent = health->cpu_percent;
        request.health.memory_percent = health->memory_percent;
        request.health.latency_ms = health->latency_ms;
    }
    if (activity != NULL) {
        request.has_activity = true;
        request.activity.actors = activity->actors;
        request.activity.hot_actors = activity->hot_actors;
        request.activity.queue_depth = activity->queue_depth;
        request.activity.calls_in_flight = activity->calls_in_flight;
        request.activity.streams = activity->streams;
    }

    request.empty = heartbeat->is_empty;
    request.report = heartbeat->report;
    return pack_message(out, quark_version_v1_HeartbeatRequest_fields, &request);
}

qvt_status silo_encode_unregister(struct buf *out, const struct silo_name *name)
{
    quark_version_v1_UnregisterSiloRequest request = quark_version_v1_UnregisterSiloRequest_init_zero;
    request.cluster = pack_text(name->cluster);
    request.silo_id = pack_text(name->silo_id);
    request.incarnation = name->incarnation;
    request.homes_ended = name->homes.has_ended;
    request.crashed = name->has_crashed;
    return pack_message(out, quark_version_v1_UnregisterSiloRequest_fields, &request);
}

/* Asks for the newest state, so that it does not matter which replica answers. */
qvt_status silo_encode_get(struct buf *out, const char *cluster, const char *silo_id)
{
    quark_version_v1_GetSiloRequest request = quark_version_v1_GetSiloRequest_init_zero;
    request.cluster = pack_text(cluster);
    request.silo_id = pack_text(silo_id);
    request.linearizable = true;
    return pack_message(out, quark_version_v1_GetSiloRequest_fields, &request);
}

qvt_status silo_decode_register(qvt_slice answer, struct silo_grant *out, qvt_error *error)
{
    quark_version_v1_RegisterSiloResponse response = quark_version_v1_RegisterSiloResponse_init_zero;
    const char *store_id = "";
    struct arena arena;
    arena_init(&arena, DECODE_MEMORY_MAX);
    response.position.store_id = decode_text(&store_id);
    qvt_status status = decode_message(answer, &arena, quark_version_v1_RegisterSiloResponse_fields, &response, error);

    uint32_t lease_ttl_ms = decode_duration_ms(&response.silo.lease_ttl);
    if (status == QVT_OK && (response.silo.incarnation == 0 || lease_ttl_ms == 0)) {
        status = qvt_error_set(error, QVT_INTERNAL, NULL, "the tracker granted no incarnation or no lease");
    }
    if (status == QVT_OK) {
        *out = (struct silo_grant){.incarnation = response.silo.incarnation, .lease_ttl_ms = lease_ttl_ms};
        snprintf(out->store_id, sizeof out->store_id, "%s", store_id);
    }

    arena_deinit(&arena);
    return status;
}

/* The target has QVT_STORE_ID_MAX + 1 bytes, all zero. An id that is too long is skipped. */
static bool read_store_id(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    (void)field;
    return pb_read(stream, stream->bytes_left <= QVT_STORE_ID_MAX ? *arg : NULL, stream->bytes_left);
}

qvt_status silo_decode_heartbeat(qvt_slice answer, struct silo_heartbeat_answer *out)
{
    quark_version_v1_HeartbeatResponse response = quark_version_v1_HeartbeatResponse_init_zero;
    char store_id[sizeof out->store_id] = "";
    response.position.store_id = decode_each(read_store_id, store_id);
    QVT_TRY(decode_message(answer, NULL, quark_version_v1_HeartbeatResponse_fields, &response, NULL));

    *out = (struct silo_heartbeat_answer){
        .lease_remaining_ms = response.lease_remaining_ms,
        .drain_phase = (qvt_drain_phase)decode_enum((int)response.drain_phase, QVT_DRAIN_CANCELLED),
        .drain_left_ms = decode_duration_ms(&response.drain_left),
        .is_aged = response.has_age,
        .wants_votes = response.wants_votes,
    };
    memcpy(out->store_id, store_id, sizeof store_id);
    return QVT_OK;
}

static bool read_instance_id(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    (void)field;
    return stream->bytes_left <= INSTANCE_ID_BYTES && pb_read(stream, *arg, stream->bytes_left);
}

qvt_status silo_decode_get(qvt_slice answer, struct id_owner *out, qvt_error *error)
{
    quark_version_v1_GetSiloResponse response = quark_version_v1_GetSiloResponse_init_zero;
    const char *address = "";
    struct arena arena;
    arena_init(&arena, DECODE_MEMORY_MAX);
    *out = (struct id_owner){.lives = false};
    response.silo.address = decode_text(&address);
    response.silo.instance_id = decode_each(read_instance_id, out->instance_id);
    qvt_status status = decode_message(answer, &arena, quark_version_v1_GetSiloResponse_fields, &response, error);

    if (status == QVT_OK && response.has_silo) {
        out->lives = response.silo.status != quark_version_v1_SiloStatus_SILO_STATUS_DEAD;
        out->lease_ttl_ms = decode_duration_ms(&response.silo.lease_ttl);
        (void)address_with_port(qvt_slice_text(address), response.silo.port, out->address);
    }

    arena_deinit(&arena);
    return status;
}
