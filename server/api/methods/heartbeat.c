/* Heartbeat and HeartbeatStream.
 *
 * A heartbeat is checked and handed to the replica, which renews the lease. When the replica answers, the calls that
 * the silo reported are counted, and its load is kept. A silo that drains is also told the phase of its drain.
 * A stream hands one request at a time to the replica, and is not read while too many answers wait to be sent.
 * A silo of a service gets its claim with each answer. On a stream, it also gets it right after each decision.
 *
 * A heartbeat fails if it is malformed, if its cluster is unknown or not loaded, or if the replica refuses it. On a
 * stream, the first failure ends the call. */
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/message.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/api/answer.h"
#include "server/api/handlers.h"
#include "server/mirror/rollouts/claim.h"

typedef Quark__Version__V1__HeartbeatRequest heartbeat_request;

/* If a stream has so many bytes of answers that are not sent, it is read no further. */
enum { QUEUED_MAX = 64 * 1024 };

/* A heartbeat that waits for the replica. Lives in the call's memory. */
struct beat {
    struct cluster *cluster;
    qvt_rpc_unary *unary;
    const heartbeat_request *request;
};

/* Such a silo may leave its versions out. */
static bool has_service(const struct api *api, const heartbeat_request *request)
{
    const struct registry_silo *silo = cluster_peek_silo(api, request->cluster, request->silo_id);
    return silo != NULL && silo->has_service;
}

/* Finds the cluster. A heartbeat never creates one. If others write the store too, only the store knows whether
 * somebody created the cluster, so it is opened. The answer is UNAVAILABLE until it is loaded. */
static qvt_status find_cluster(struct api *api, const heartbeat_request *request, struct cluster **out,
                               qvt_error *error)
{
    const char *name = NULL;
    QVT_TRY(validate_silo_id(qvt_slice_text(request->silo_id), "silo_id", error));
    for (size_t i = 0; i < request->n_calls; i++) {
        const Quark__Version__V1__CallCount *calls = request->calls[i];
        const bool is_zero = calls->version[0] == '\0' && has_service(api, request);
        QVT_TRY(
            validate_type_version(calls->actor_type, qvt_slice_text(is_zero ? "0" : calls->version), "calls", error));
    }
    QVT_TRY(loads_check(request->load, error));
    QVT_TRY(cluster_look_up(api, request->cluster, &name, out, error));
    if (store_is_shared(api->options.store)) {
        QVT_TRY(cluster_open(api, name, CLUSTER_WATCH, out, error));
        (*out)->asked_us = store_monotonic_us(api->options.store);
    }
    return *out != NULL ? QVT_OK : incarnation_refuse_unknown(qvt_slice_text(request->silo_id), error);
}

static void encode_drain(struct encoder *encoder, const struct beat *beat, const struct registry_silo *silo)
{
    struct drains_answer drain = drains_hear(controller_drains(beat->cluster->controller), silo, beat->request->empty);
    encode_uint(encoder, HEARTBEAT_RESPONSE_FIELD_DRAIN_PHASE, drain.phase);
    if (drain_runs(drain.phase)) {
        cluster_wake(beat->cluster);
        encode_time_us(encoder, HEARTBEAT_RESPONSE_FIELD_DRAIN_LEFT, drain.left_us);
    }
}

/* Only the calls of a heartbeat that is answered count, because the silo sends the others again. */
static struct encoder encode(const struct beat *beat, const struct replica_heartbeat *heartbeat)
{
    struct api *api = beat->cluster->api;
    bool wants_votes = false;
    api->metrics.heartbeats++;
    if (heartbeat->silo != NULL) {
        wants_votes = calls_note(controller_calls(beat->cluster->controller),
                                 controller_proxies(beat->cluster->controller), heartbeat->silo, beat->request);
        loads_note(controller_loads(beat->cluster->controller), heartbeat->silo, beat->request);
        cluster_touch(beat->cluster);
    }
    const uint32_t age_ms = replica_mirror_age_ms(beat->cluster->replica);
    struct encoder encoder = answer_begin(api, &heartbeat->position, age_ms);
    encode_uint(&encoder, HEARTBEAT_RESPONSE_FIELD_INCARNATION, heartbeat->incarnation);
    encode_uint(&encoder, HEARTBEAT_RESPONSE_FIELD_LEASE_REMAINING_MS, heartbeat->lease_remaining_ms);
    encode_uint(&encoder, HEARTBEAT_RESPONSE_FIELD_WANTS_VOTES, wants_votes);
    if (heartbeat->silo != NULL && heartbeat->silo->scheduling == SCHEDULING_DRAINING) {
        encode_drain(&encoder, beat, heartbeat->silo);
    }
    /* A tracker that is cut from its store may know less than the silo. */
    if (age_ms == 0) {
        registry_encode_claim(replica_registry(beat->cluster->replica), heartbeat->silo, &encoder,
                              HEARTBEAT_RESPONSE_FIELD_CLAIM);
    }
    return encoder;
}

static void note_refusal(const struct beat *beat, const struct replica_heartbeat *heartbeat)
{
    if (heartbeat->status == QVT_ABORTED) {
        conflicts_note_heartbeat(beat->cluster, qvt_slice_text(beat->request->silo_id), beat->request->incarnation);
    }
}

static void on_answer(void *data, const struct replica_heartbeat *heartbeat)
{
    struct beat *beat = data;
    if (heartbeat->status == QVT_OK) {
        const struct encoder encoder = encode(beat, heartbeat);
        answer_end(&encoder, beat->unary);
    } else {
        note_refusal(beat, heartbeat);
        answer_fail(beat->unary, heartbeat->error);
    }
}

API_HANDLER(handle_heartbeat, Heartbeat)
{
    qvt_error error;
    struct beat *beat = qvt_rpc_unary_alloc(unary, sizeof(*beat));
    if (beat == NULL) {
        answer_fail_without_memory(unary);
        return;
    }
    beat->unary = unary;
    beat->request = request;
    if (find_cluster(self, request, &beat->cluster, &error) != QVT_OK) {
        answer_fail(unary, &error);
        return;
    }
    replica_heartbeat(beat->cluster->replica, request, on_answer, beat);
}

/* ---- stream ---- */

/* Each request gets an answer, in order; the first refusal ends the stream. At most one request is with the replica:
 * the call is held meanwhile. */
struct stream {
    struct beat beat;        /* the current one */
    heartbeat_request *copy; /* of its request, until it is answered */
    qvt_rpc_server_call *call;
    bool asked; /* the replica owes an answer */
    bool held;
    bool ends;              /* the client asks for nothing more */
    struct list in_cluster; /* cluster->claim_streams, if the silo of the last heartbeat keeps a claim */
    char silo_id[SILO_ID_MAX + 1];
    uint64_t incarnation;
};

/* Takes the stream off its cluster. Returns its call, which the caller must finish. */
static qvt_rpc_unary *end_stream(struct stream *stream)
{
    list_remove(&stream->in_cluster);
    return stream->beat.unary;
}

static void note_silo(struct stream *stream, const struct registry_silo *silo)
{
    list_remove(&stream->in_cluster);
    if (silo != NULL && silo->keeps_claim) {
        (void)snprintf(stream->silo_id, sizeof stream->silo_id, "%s", stream->beat.request->silo_id);
        stream->incarnation = silo->incarnation;
        list_push_back(&stream->beat.cluster->claim_streams, &stream->in_cluster);
    }
}

static bool puts_kind(const struct change *change, uint32_t kind)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == kind) {
            return true;
        }
    }
    return false;
}

/* Each decision has an audit entry. If a claim cannot be sent, the next heartbeat gets it. */
void heartbeat_send_claims(struct cluster *cluster, const struct change *change)
{
    const struct registry *registry = replica_registry(cluster->replica);
    struct buf message = BUF_INIT;
    if (!puts_kind(change, RECORD_KIND_SERVICE) || !puts_kind(change, RECORD_KIND_AUDIT)) {
        return;
    }
    for (struct list *node = cluster->claim_streams.next; node != &cluster->claim_streams; node = node->next) {
        const struct stream *stream = LIST_ENTRY(node, struct stream, in_cluster);
        const struct registry_silo *silo = registry_silo(registry, qvt_slice_text(stream->silo_id));
        const struct placement_build *build =
            silo != NULL && silo->incarnation == stream->incarnation ? registry_silo_build(registry, silo) : NULL;
        struct encoder encoder = {.out = &message};
        buf_clear(&message);
        if (build != NULL && build_service(build)->message->mod_revision == change->position.revision) {
            registry_encode_claim(registry, silo, &encoder, HEARTBEAT_RESPONSE_FIELD_CLAIM);
        }
        if (message.len > 0 && encoder.status == QVT_OK && qvt_rpc_server_call_queued(stream->call) < QUEUED_MAX) {
            const qvt_slice part = buf_slice(&message);
            (void)!qvt_rpc_server_call_send(stream->call, &part, 1);
        }
    }
    buf_deinit(&message);
}

static void resume(struct stream *stream)
{
    if (stream->held) {
        stream->held = false;
        qvt_rpc_server_call_resume(stream->call);
    }
}

static void on_stream_answer(void *data, const struct replica_heartbeat *heartbeat)
{
    struct stream *stream = data;
    stream->asked = false;
    if (heartbeat->status != QVT_OK) {
        note_refusal(&stream->beat, heartbeat);
        free(stream->copy);
        answer_fail(end_stream(stream), heartbeat->error);
        return;
    }
    const struct encoder encoder = encode(&stream->beat, heartbeat);
    note_silo(stream, heartbeat->silo);
    free(stream->copy);
    qvt_slice answer = buf_slice(encoder.out);
    if (encoder.status != QVT_OK || qvt_rpc_server_call_send(stream->call, &answer, 1) == QVT_NO_MEMORY) {
        answer_fail_without_memory(end_stream(stream));
    } else if (stream->ends) {
        (void)end_stream(stream);
        qvt_rpc_server_call_finish(stream->call, NULL);
    } else if (qvt_rpc_server_call_queued(stream->call) < QUEUED_MAX) {
        resume(stream);
    }
}

static void on_begin(void *self, qvt_rpc_server_call *call)
{
    (void)self;
    struct stream *stream = qvt_rpc_server_call_alloc(call, sizeof(*stream));
    if (stream == NULL) {
        answer_fail_without_memory(qvt_rpc_server_call_unary(call));
        return;
    }
    *stream = (struct stream){.beat.unary = qvt_rpc_server_call_unary(call), .call = call};
    list_init(&stream->in_cluster);
    qvt_rpc_server_call_set_context(call, stream);
}

/* The call is held first, because replica_heartbeat may call back, and end the call, before it returns. */
static void on_message(void *self, qvt_rpc_server_call *call, const heartbeat_request *request)
{
    struct stream *stream = qvt_rpc_server_call_context(call);
    qvt_error error;
    if (find_cluster(self, request, &stream->beat.cluster, &error) != QVT_OK) {
        answer_fail(end_stream(stream), &error);
        return;
    }
    stream->beat.request = stream->copy = malloc(message_copy_size(&request->base));
    if (stream->copy == NULL) {
        answer_fail_without_memory(end_stream(stream));
        return;
    }
    (void)message_copy(stream->copy, &request->base);
    stream->asked = true;
    stream->held = true;
    qvt_rpc_server_call_hold(call);
    replica_heartbeat(stream->beat.cluster->replica, request, on_stream_answer, stream);
}

/* If the replica owes an answer, the call ends after it. */
static void on_client_end(void *self, qvt_rpc_server_call *call)
{
    (void)self;
    struct stream *stream = qvt_rpc_server_call_context(call);
    stream->ends = true;
    if (!stream->asked) {
        (void)end_stream(stream);
        qvt_rpc_server_call_finish(call, NULL);
    }
}

static void on_drain(void *self, qvt_rpc_server_call *call)
{
    (void)self;
    struct stream *stream = qvt_rpc_server_call_context(call);
    if (!stream->asked) {
        resume(stream);
    }
}

const quark_version_v1_version_tracker_heartbeat_stream_handler heartbeat_stream_handler = {
    .on_begin = on_begin,
    .on_message = on_message,
    .on_half_close = on_client_end,
    .on_cancel = on_client_end,
    .on_drain = on_drain,
};
