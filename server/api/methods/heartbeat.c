/* Heartbeat and HeartbeatStream.
 *
 * A heartbeat takes these steps:
 * 1. validate_request checks it, and find_cluster finds its cluster.
 * 2. The replica renews the silo's lease (server/replica/heartbeat.c).
 * 3. record_heartbeat gives the reported calls to the guard, and the reported load to the balancer of homes.
 * 4. encode_answer writes what is left of the lease. A silo that drains also gets the phase of its drain. A silo of a
 *    service gets its claim (server/mirror/rollouts/claim.h).
 *
 * A stream hands one request at a time to the replica, and is not read while too many answers wait to be sent. It also
 * sends the silo's claim right after each decision about its service.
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

/* A stream is not read while this many bytes of answers wait to be sent. */
enum { QUEUED_MAX = 64 * 1024 };

/* A heartbeat that waits for the replica. Lives in the call's memory. */
struct heartbeat_call {
    struct cluster *cluster;
    qvt_rpc_unary *unary;
    const heartbeat_request *request;
};

/* A silo of a service may leave the versions of its calls out. */
static bool has_service(const struct api *api, const heartbeat_request *request)
{
    const struct silo_view *silo = cluster_peek_silo(api, request->cluster, request->silo_id);
    return silo != NULL && silo->has_service;
}

static qvt_status validate_calls(const struct api *api, const heartbeat_request *request, qvt_error *error)
{
    for (size_t i = 0; i < request->n_calls; i++) {
        const char *version = request->calls[i]->version;
        if (version[0] == '\0' && has_service(api, request)) {
            version = "0";
        }
        QVT_TRY(validate_type_version(request->calls[i]->actor_type, qvt_slice_text(version), "calls", error));
    }
    return QVT_OK;
}

static qvt_status validate_request(const struct api *api, const heartbeat_request *request, qvt_error *error)
{
    QVT_TRY(validate_silo_id(qvt_slice_text(request->silo_id), "silo_id", error));
    QVT_TRY(validate_calls(api, request, error));
    return loads_check(request->load, error);
}

/* Finds the cluster. A heartbeat never creates one. If others write the store too, only the store knows whether
 * somebody created the cluster, so it is opened. The answer is UNAVAILABLE until it is loaded. */
static qvt_status find_cluster(struct api *api, const heartbeat_request *request, struct cluster **out,
                               qvt_error *error)
{
    const char *name = NULL;
    QVT_TRY(cluster_look_up(api, request->cluster, &name, out, error));
    if (store_is_shared(api->options.store)) {
        QVT_TRY(cluster_open(api, name, CLUSTER_WATCH, out, error));
        (*out)->asked_us = store_monotonic_us(api->options.store);
    }

    if (*out == NULL) {
        return incarnation_refuse_unknown(qvt_slice_text(request->silo_id), error);
    }
    return QVT_OK;
}

/* Counts the heartbeat, and passes its reports on. Returns whether the guard wants the silo's votes. Call it only for a
 * heartbeat that is answered, because the silo sends the calls of the others again. silo may be NULL. */
static bool record_heartbeat(const struct heartbeat_call *call, const struct silo_view *silo)
{
    call->cluster->api->metrics.heartbeats++;
    if (silo == NULL) {
        return false;
    }

    struct controller *controller = call->cluster->controller;
    const bool wants_votes =
        calls_count_heartbeat(controller_calls(controller), controller_proxies(controller), silo, call->request);
    loads_on_heartbeat(controller_loads(controller), silo, call->request);
    cluster_touch(call->cluster);
    return wants_votes;
}

/* If the silo drains, reports to its drain whether it is empty, and encodes the drain's phase. silo may be NULL. */
static void answer_drain(struct encoder *encoder, const struct heartbeat_call *call, const struct silo_view *silo)
{
    if (silo == NULL || silo->scheduling != SCHEDULING_DRAINING) {
        return;
    }

    struct drains_answer drain =
        drains_on_heartbeat(controller_drains(call->cluster->controller), silo, call->request->empty);
    encode_uint(encoder, HEARTBEAT_RESPONSE_FIELD_DRAIN_PHASE, drain.phase);
    if (drain_runs(drain.phase) || (drain.phase == DRAIN_PHASE_TIMED_OUT && call->request->empty)) {
        cluster_wake(call->cluster);
    }
    if (drain_runs(drain.phase)) {
        encode_time_us(encoder, HEARTBEAT_RESPONSE_FIELD_DRAIN_LEFT, drain.left_us);
    }
}

static struct encoder encode_answer(const struct heartbeat_call *call, const struct replica_heartbeat *heartbeat,
                                    bool wants_votes)
{
    const uint32_t age_ms = replica_mirror_age_ms(call->cluster->replica);
    struct encoder encoder = answer_begin(call->cluster->api, &heartbeat->position, age_ms);
    encode_uint(&encoder, HEARTBEAT_RESPONSE_FIELD_INCARNATION, heartbeat->incarnation);
    encode_uint(&encoder, HEARTBEAT_RESPONSE_FIELD_LEASE_REMAINING_MS, heartbeat->lease_remaining_ms);

    encode_uint(&encoder, HEARTBEAT_RESPONSE_FIELD_WANTS_VOTES, wants_votes);
    answer_drain(&encoder, call, heartbeat->silo);

    /* A tracker that cannot reach its store sends no claim, because it may know less than the silo. */
    if (age_ms == 0) {
        mirror_encode_claim(replica_mirror(call->cluster->replica), heartbeat->silo, &encoder,
                            HEARTBEAT_RESPONSE_FIELD_CLAIM);
    }
    return encoder;
}

/* A heartbeat of a superseded incarnation may show that two processes use one silo id. */
static void check_for_conflict(const struct heartbeat_call *call, const struct replica_heartbeat *heartbeat)
{
    if (heartbeat->status == QVT_ABORTED) {
        conflicts_on_refused_heartbeat(call->cluster, qvt_slice_text(call->request->silo_id),
                                       call->request->incarnation);
    }
}

static void on_answer(void *data, const struct replica_heartbeat *heartbeat)
{
    struct heartbeat_call *call = data;
    if (heartbeat->status != QVT_OK) {
        check_for_conflict(call, heartbeat);
        answer_fail(call->unary, heartbeat->error);
        return;
    }

    const bool wants_votes = record_heartbeat(call, heartbeat->silo);
    const struct encoder encoder = encode_answer(call, heartbeat, wants_votes);
    answer_end(&encoder, call->unary);
}

API_HANDLER(handle_heartbeat, Heartbeat)
{
    struct heartbeat_call *call = qvt_rpc_unary_alloc(unary, sizeof(*call));
    if (call == NULL) {
        answer_fail_without_memory(unary);
        return;
    }
    call->unary = unary;
    call->request = request;

    qvt_error error;
    if (validate_request(self, request, &error) != QVT_OK ||
        find_cluster(self, request, &call->cluster, &error) != QVT_OK) {
        answer_fail(unary, &error);
        return;
    }

    replica_heartbeat(call->cluster->replica, request, on_answer, call);
}

/* ---- stream ---- */

/* Each request gets an answer, in order; the first refusal ends the stream. At most one request is with the replica:
 * the call is held meanwhile. */
struct stream {
    struct heartbeat_call heartbeat; /* the current heartbeat */
    heartbeat_request *copy;         /* a copy of its request, kept until it is answered */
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
    return stream->heartbeat.unary;
}

static void subscribe_to_claims(struct stream *stream, const struct silo_view *silo)
{
    list_remove(&stream->in_cluster);
    if (silo != NULL && silo->keeps_claim) {
        (void)snprintf(stream->silo_id, sizeof stream->silo_id, "%s", stream->heartbeat.request->silo_id);
        stream->incarnation = silo->incarnation;
        list_push_back(&stream->heartbeat.cluster->claim_streams, &stream->in_cluster);
    }
}

/* If a claim cannot be sent, the silo gets it with its next heartbeat. */
void heartbeat_send_claims(struct cluster *cluster, const struct change *change)
{
    if (!claims_are_changed_by(change)) {
        return;
    }

    const struct mirror *mirror = replica_mirror(cluster->replica);
    struct buf message = BUF_INIT;
    for (struct list *node = cluster->claim_streams.next; node != &cluster->claim_streams; node = node->next) {
        const struct stream *stream = LIST_ENTRY(node, struct stream, in_cluster);
        const struct silo_view *silo = mirror_silo(mirror, qvt_slice_text(stream->silo_id));
        if (silo == NULL || silo->incarnation != stream->incarnation ||
            !mirror_claim_is_changed_by(mirror, silo, change)) {
            continue;
        }

        struct encoder encoder = {.out = &message};
        buf_clear(&message);
        mirror_encode_claim(mirror, silo, &encoder, HEARTBEAT_RESPONSE_FIELD_CLAIM);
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
        check_for_conflict(&stream->heartbeat, heartbeat);
        free(stream->copy);
        answer_fail(end_stream(stream), heartbeat->error);
        return;
    }

    const bool wants_votes = record_heartbeat(&stream->heartbeat, heartbeat->silo);
    const struct encoder encoder = encode_answer(&stream->heartbeat, heartbeat, wants_votes);
    subscribe_to_claims(stream, heartbeat->silo);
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

    *stream = (struct stream){.heartbeat.unary = qvt_rpc_server_call_unary(call), .call = call};
    list_init(&stream->in_cluster);
    qvt_rpc_server_call_set_context(call, stream);
}

static void on_message(void *self, qvt_rpc_server_call *call, const heartbeat_request *request)
{
    struct stream *stream = qvt_rpc_server_call_context(call);
    qvt_error error;
    if (validate_request(self, request, &error) != QVT_OK ||
        find_cluster(self, request, &stream->heartbeat.cluster, &error) != QVT_OK) {
        answer_fail(end_stream(stream), &error);
        return;
    }

    stream->heartbeat.request = stream->copy = malloc(message_copy_size(&request->base));
    if (stream->copy == NULL) {
        answer_fail_without_memory(end_stream(stream));
        return;
    }
    (void)message_copy(stream->copy, &request->base);

    /* The call is held first, because replica_heartbeat may call back, and end the call, before it returns. */
    stream->asked = true;
    stream->held = true;
    qvt_rpc_server_call_hold(call);
    replica_heartbeat(stream->heartbeat.cluster->replica, request, on_stream_answer, stream);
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
