/* What the host and the tracker tell each other. */
#include <stdlib.h>

#include "base/check.h"
#include "client/codec/encode.h"
#include "client/host/homes/homes.h"
#include "client/local/homes.h"
#include "client/local/transport.h"
#include "client/core/watch.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"

#define END_TIMEOUT_MS 2000

/* --- the watch --- */

/* If the store is another one, the next heartbeat makes the silo register there. */
static void on_reset(void *data, const qvt_watch_reset *reset)
{
    struct homes *homes = data;
    peers_unlist(homes);
    if (reset->is_new_store) {
        lease_hurry(&homes->client->registration.lease);
    }
}

static void on_state(void *data, const struct told_state *state)
{
    const struct homes *homes = data;
    if (state->slots != NULL) {
        host_see(homes->host, homes->watch->store_id, state->actor_type, state->block, state->slots);
    }
}

static void on_record(void *data, const qvt_record *record)
{
    struct homes *homes = data;
    if (record->silo != NULL && peers_put(homes, record->silo) != QVT_OK) {
        watch_stream_walk_again(homes->watch);
    }
}

static void on_removed(void *data, const qvt_record_key *key)
{
    if (key->kind == QVT_RECORD_SILO) {
        peers_remove(data, key->key);
    }
}

static void on_walk_end(void *data, const qvt_position *position)
{
    (void)position;
    peers_sweep(data);
}

static void on_change(void *data, const qvt_change *change)
{
    const struct homes *homes = data;
    for (size_t i = 0; i < change->put_count; i++) {
        on_record(data, &change->puts[i]);
        lease_see(&homes->client->registration.lease, change->puts[i].silo);
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        on_removed(data, &change->deletes[i]);
    }
}

static qvt_status open_watch(struct homes *homes)
{
    qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
    const char **names = malloc(homes->options.type_count * sizeof *names);
    if (names == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < homes->options.type_count; i++) {
        names[i] = homes->options.types[i].actor_type;
    }
    options.actor_types = names;
    options.actor_type_count = homes->options.type_count;
    options.on_reset = on_reset;
    options.on_record = on_record;
    options.on_removed = on_removed;
    options.on_walk_end = on_walk_end;
    options.on_change = on_change;
    options.data = homes;
    const qvt_status status = watch_open_for_finds(&homes->watch, homes->client, &options, on_state);
    free(names);
    return status;
}

/* --- the hooks --- */

static struct homes *homes_of(struct hooks *hooks)
{
    return LIST_ENTRY(hooks, struct homes, hooks);
}

static void add_to_report(struct hooks *hooks, struct call_counts *counts, int64_t now_ms)
{
    (void)now_ms;
    host_survey(homes_of(hooks)->host, counts);
}

static void add_to_heartbeat(struct hooks *hooks, struct silo_load *load)
{
    const struct host_counts homed = host_count(homes_of(hooks)->host);
    load->totals.actors += homed.report.actors;
    load->totals.queue_depth += homed.waiting;
    load->totals.calls_in_flight += homed.busy;
    load->is_empty = load->is_empty && homed.report.slots == 0 && homed.report.moving_slots == 0;
}

static qvt_status check_versions(struct hooks *hooks, const struct version_set *versions, qvt_error *error)
{
    const qvt_homes_options *options = &homes_of(hooks)->options;
    for (size_t i = 0; i < options->type_count; i++) {
        const char *name = options->types[i].actor_type;
        if (version_find(versions->versions, versions->count, name) == NULL) {
            return qvt_error_field(error, "versions", "\"%s\" is missing; a silo keeps its homed types until it ends",
                                   name);
        }
    }
    return QVT_OK;
}

static void add_to_write(struct hooks *hooks, struct silo_homes *out)
{
    const struct homes *homes = homes_of(hooks);
    *out = (struct silo_homes){
        .options = &homes->options,
        .peer_port = homes->peer_port,
        .peer_certificate = homes->identity == NULL ? NULL : identity_certificate(homes->identity),
        .has_ended = host_count(homes->host).is_closed,
    };
}

static qvt_status add_to_registration(struct hooks *hooks, struct silo_homes *out, struct buf *request)
{
    struct host *host = homes_of(hooks)->host;
    out->has_lapsed = host_registers(host);
    return host_write_claims(host, quark_version_v1_RegisterSiloRequest_homes_tag, request);
}

static qvt_status on_registered(struct hooks *hooks, const struct silo_grant *grant, int64_t sent_us, qvt_error *error)
{
    struct homes *homes = homes_of(hooks);
    struct local_cluster *local = local_cluster_of(&homes->client->link);
    const int64_t until_us = local != NULL ? INT64_MAX : sent_us + (int64_t)grant->lease_ttl_ms * 1000;
    if (local == NULL && !grant->has_homes) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, "TRACKER_WITHOUT_HOMES",
                             "this tracker is too old for actor types with homes; upgrade all trackers first");
    }
    if (!host_registered(homes->host, grant->incarnation, grant->store_id, until_us)) {
        return qvt_error_set(error, QVT_NOT_FOUND, "LEASE_EXPIRED", "the lease lapsed while the silo registered again");
    }
    if (uv_is_closing((uv_handle_t *)&homes->wake)) {
        return QVT_OK;
    }
    if (local != NULL) {
        local_homes_hold(local, grant->incarnation);
    }
    qvt_watch_close(homes->watch);
    homes->watch = NULL;
    return open_watch(homes);
}

static qvt_status on_renewed(struct hooks *hooks, const struct silo_pulse_answer *answer, int64_t sent_us,
                             qvt_error *error)
{
    struct homes *homes = homes_of(hooks);
    if (host_renewed(homes->host, answer->store_id, sent_us + (int64_t)answer->lease_remaining_ms * 1000) &&
        (homes->watch != NULL || uv_is_closing((uv_handle_t *)&homes->wake))) {
        return QVT_OK;
    }
    return qvt_error_set(error, QVT_NOT_FOUND, "HISTORY_LOST", "the tracker may have lost who holds which slots");
}

const struct hooks homes_hooks = {
    .add_to_report = add_to_report,
    .add_to_heartbeat = add_to_heartbeat,
    .check_versions = check_versions,
    .add_to_write = add_to_write,
    .add_to_registration = add_to_registration,
    .registered = on_registered,
    .renewed = on_renewed,
};

/* --- the ends of moves --- */

struct end_call {
    struct unary unary;
    qvt_client *client;
};

static void log_move_given_up(qvt_client *client, const char *actor_type, uint32_t slot, const char *why)
{
    const struct log log = log_of(client);
    log_write(&log, LOG_WARN, "move given up", log_text("actor_type", actor_type), log_uint("slot", slot),
              log_text("message", why));
}

void homes_end_move(void *data, const struct move_name *move, bool is_given_up)
{
    struct homes *homes = data;
    struct buf *ends = &homes->ends[homed_type_find(&homes->options, move->actor_type) - homes->options.types];
    const quark_version_v1_MoveEnd end = {.slot = move->slot, .target_term = move->term, .given_up = is_given_up};
    if (encode_field(ends, quark_version_v1_EndMovesRequest_moves_tag, quark_version_v1_MoveEnd_fields, &end) !=
        QVT_OK) {
        buf_deinit(ends);
    }
    if (is_given_up && homes_may_log(homes)) {
        log_move_given_up(homes->client, move->actor_type, move->slot, host_why_given_up(homes->host, move));
    }
}

/* Only the watch tells how a move has ended. */
static qvt_status on_end_answer(struct unary *unary, qvt_slice answer, qvt_error *error)
{
    (void)unary;
    (void)answer;
    (void)error;
    return QVT_OK;
}

static void on_end_done(struct unary *unary, const qvt_error *error)
{
    struct end_call *call = LIST_ENTRY(unary, struct end_call, unary);
    if (error->status != QVT_OK && error->status != QVT_CANCELLED) {
        log_attempt(call->client, "moves not ended", error, HOST_PAUSE_MAX_MS);
    }
    free(call);
}

static void send_ends(qvt_client *client, const char *actor_type, struct buf *request)
{
    quark_version_v1_EndMovesRequest head = quark_version_v1_EndMovesRequest_init_zero;
    head.cluster = encode_text(client->cluster);
    head.silo_id = encode_text(client->registration.silo->options.silo_id);
    head.actor_type = encode_text(actor_type);
    head.incarnation = client->registration.held.incarnation;
    const bool is_encoded = encode_message(request, quark_version_v1_EndMovesRequest_fields, &head) == QVT_OK;
    struct end_call *call = is_encoded ? malloc(sizeof *call) : NULL;
    if (call != NULL) {
        *call = (struct end_call){{.decode = on_end_answer, .on_done = on_end_done}, client};
        unary_start(&call->unary, &client->link, METHOD(END_MOVES), buf_slice(request), END_TIMEOUT_MS, true);
    }
}

void homes_send_ends(struct homes *homes)
{
    for (size_t i = 0; i < homes->options.type_count; i++) {
        if (homes->ends[i].len > 0 && homes->client->registration.shown.state == QVT_SILO_REGISTERED) {
            send_ends(homes->client, homes->options.types[i].actor_type, &homes->ends[i]);
        }
        buf_deinit(&homes->ends[i]);
    }
}
