/* Connects a silo's host (host.h) to the client's loop and to the tracker.
 *
 * homes_start checks and copies the homed types, makes the host, listens for other silos, and sets the client's hooks.
 * Through these, each registration carries the host's claims, and each answer extends its lease. After each
 * registration a new watch brings the records of slots and of other silos. A timer runs host_advance, and sends the
 * ends of moves to the tracker.
 *
 * The start fails if the options are wrong, if nobody has named a tracker, or if the silo cannot listen. If EndMoves fails, that is only logged, because
 * the host repeats it. */
#include "client/lib/host/homes/homes.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/environment.h"
#include "base/wire.h"
#include "client/lib/codec/pack.h"
#include "client/lib/codec/field_tables.h"
#include "client/lib/core/call.h"
#include "client/lib/core/options.h"
#include "client/lib/core/watch.h"
#include "client/lib/host/modules.h"
#include "client/lib/local/homes.h"
#include "client/lib/local/transport.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "rules/homes/home_load.h"

/* --- the options --- */

static const char *fault_of(const qvt_homed_type *type, const struct version_set *versions)
{
    if (type->without_lease != QVT_WITHOUT_LEASE_STOP && type->without_lease != QVT_WITHOUT_LEASE_CONTINUE) {
        return "needs QVT_WITHOUT_LEASE_STOP or QVT_WITHOUT_LEASE_CONTINUE; there is no default";
    }
    if (type->restore == NULL || type->handle == NULL || type->save == NULL || type->end == NULL) {
        return "needs all four functions: restore, handle, save and end";
    }
    if (version_find(versions->versions, versions->count, type->actor_type) == NULL) {
        return "has no version in this silo; declare it, or add it to qvt_silo_options.versions";
    }
    return NULL;
}

static qvt_status copy_types(struct homes *homes, const qvt_homed_type *types, size_t count,
                             const struct version_set *versions, qvt_error *error)
{
    qvt_homed_type *copies = NULL;
    if (count > 0) {
        copies = arena_alloc(&homes->arena, count * sizeof *copies);
        if (copies == NULL) {
            return QVT_NO_MEMORY;
        }
    }
    homes->options.types = copies;
    homes->options.type_count = 0;

    for (size_t i = 0; i < count; i++) {
        if (types == NULL || types[i].actor_type == NULL) {
            return qvt_error_field(error, "types", "homed type number %zu has no name", i);
        }
        const char *fault = fault_of(&types[i], versions);
        if (homed_type_find(&homes->options, types[i].actor_type) != NULL) {
            fault = "is given twice";
        }
        if (fault != NULL) {
            return qvt_error_field(error, "types", "the homed type \"%s\" %s", types[i].actor_type, fault);
        }

        copies[i] = types[i];
        const char **const name = &copies[i].actor_type;
        QVT_TRY(copy_texts(&homes->arena, &name, 1));
        homes->options.type_count++;
    }
    return QVT_OK;
}

static qvt_status copy_declared_types(struct homes *homes, const struct version_set *versions, qvt_error *error)
{
    struct buf declared = BUF_INIT;
    qvt_status status = modules_collect_homed(&declared);
    if (status == QVT_OK) {
        status = copy_types(homes, (void *)declared.data, declared.len / sizeof(qvt_homed_type), versions, error);
    }
    buf_deinit(&declared);
    return status;
}

/* Sets homes.options, with copies of its texts and of the given or the declared types. INVALID_ARGUMENT, NO_MEMORY. */
static qvt_status read_options(struct homes *homes, const qvt_homes_options *given, const struct version_set *versions,
                               qvt_error *error)
{
    qvt_homes_options *options = &homes->options;
    *options = (qvt_homes_options)QVT_HOMES_OPTIONS_INIT;
    QVT_TRY(options_read(options, sizeof *options, given, "qvt_homes_options", error));

    if (options->max_waiting == 0) {
        return qvt_error_field(error, "max_waiting", "max_waiting is 0; an actor needs room for a message");
    }
    if (options->call_timeout_ms == 0) {
        return qvt_error_field(error, "call_timeout_ms", "call_timeout_ms is 0; a call needs time to end");
    }
    if (options->ping_timeout_ms == 0) {
        return qvt_error_field(error, "ping_timeout_ms", "ping_timeout_ms is 0; another silo needs time to answer");
    }
    if (!home_weight_is_valid(options->weight)) {
        return qvt_error_field(error, "weight", "weight is %g; a weight is %g to %g", options->weight, HOME_WEIGHT_MIN,
                               HOME_WEIGHT_MAX);
    }
    if (options->peer_port > UINT16_MAX) {
        return qvt_error_field(error, "peer_port", "peer_port is %u; a port is at most 65535", options->peer_port);
    }

    const char **const texts[] = {&options->peer_listen, &options->lock_file};
    if (copy_texts(&homes->arena, texts, sizeof texts / sizeof *texts) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the options of homes");
    }

    qvt_status status;
    if (options->type_count > 0) {
        status = copy_types(homes, options->types, options->type_count, versions, error);
    } else {
        status = copy_declared_types(homes, versions, error);
    }
    if (status == QVT_NO_MEMORY) {
        return qvt_error_set(error, status, NULL, "no memory for the homed types");
    }
    return status;
}

#define END_TIMEOUT_MS 2000

/* --- the watch --- */

/* If the tracker has a new store, the next heartbeat makes the silo register there. */
static void on_reset(void *data, const qvt_watch_reset *reset)
{
    struct homes *homes = data;
    peers_unlist(homes);
    if (reset->is_new_store) {
        lease_hurry(&homes->client->registration.lease);
    }
}

static void on_state(void *data, const struct watched_state *state)
{
    const struct homes *homes = data;
    if (state->slots != NULL) {
        host_apply_block(homes->host, homes->watch->store_id, state->actor_type, state->block, state->slots);
        host_notify_held(homes->host, state->actor_type);
    }
    if (state->slots != NULL && state->block == 0) {
        host_apply_links(homes->host, homes->watch->store_id, state->actor_type, state->encoded);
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
        lease_on_silo_record(&homes->client->registration.lease, change->puts[i].silo);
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

/* Logs one line for all actors that have ended without a save since the last such line. */
static void log_unsaved_actors(struct homes *homes)
{
    const uint64_t unsaved = host_count(homes->host).report.actors_unsaved;
    if (unsaved > homes->logged_unsaved) {
        const struct log log = log_of(homes->client);
        log_write(&log, LOG_ERROR, "actors not saved", log_uint("actors", unsaved - homes->logged_unsaved),
                  log_text("message", "their save failed, or the silo had no lease or no time left for it; they start "
                                      "again from what the storage has"));
        homes->logged_unsaved = unsaved;
    }
}

static void add_to_report(struct hooks *hooks, struct call_counts *counts, int64_t now_ms)
{
    (void)now_ms;
    host_survey(homes_of(hooks)->host, counts);
}

static void add_to_heartbeat(struct hooks *hooks, struct silo_load *load)
{
    const struct host_counts homed = host_count(homes_of(hooks)->host);
    log_unsaved_actors(homes_of(hooks));
    load->totals.actors += homed.report.actors;
    load->totals.queue_depth += homed.waiting;
    load->totals.calls_in_flight += homed.busy;
    load->is_empty = load->is_empty && homed.report.slots == 0 && homed.report.moving_slots == 0;
}

static qvt_status append_to_heartbeat(struct hooks *hooks, struct buf *request)
{
    return host_write_load(homes_of(hooks)->host, quark_version_v1_HeartbeatRequest_load_tag, request);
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
    const struct lock_file *file = &homes_of(hooks)->lock_file;
    for (size_t i = 0; i < file->ended_count; i++) {
        QVT_TRY(wire_put_bytes(request, quark_version_v1_RegisterSiloRequest_ended_instances_tag,
                               qvt_slice_make(file->ended[i], INSTANCE_ID_BYTES)));
    }
    homes_of(hooks)->has_sent_proof = file->ended_count > 0;

    out->has_lapsed = host_registers(host);
    log_unsaved_actors(homes_of(hooks));
    return host_write_claims(host, quark_version_v1_RegisterSiloRequest_homes_tag, request);
}

static void notify_all_held(const struct homes *homes)
{
    for (size_t i = 0; i < homes->options.type_count; i++) {
        host_notify_held(homes->host, homes->options.types[i].actor_type);
    }
}

static qvt_status on_registered(struct hooks *hooks, const struct silo_grant *grant, int64_t sent_us, qvt_error *error)
{
    struct homes *homes = homes_of(hooks);
    struct local_cluster *local = local_cluster_of(&homes->client->link);
    const int64_t until_us = local != NULL ? INT64_MAX : sent_us + (int64_t)grant->lease_ttl_ms * 1000;

    if (!host_registered(homes->host, grant->incarnation, grant->store_id, until_us)) {
        return qvt_error_set(error, QVT_NOT_FOUND, "LEASE_EXPIRED", "the lease lapsed while the silo registered again");
    }
    notify_all_held(homes);
    if (uv_is_closing((uv_handle_t *)&homes->wake)) {
        return QVT_OK;
    }

    if (homes->has_sent_proof) {
        lock_file_forget_ended(&homes->lock_file);
        uv_timer_stop(&homes->lock_timer);
    }
    if (local != NULL) {
        local_homes_hold(local, grant->incarnation);
    }

    /* The host needs all records again after a registration, so the watch starts over. */
    qvt_watch_close(homes->watch);
    homes->watch = NULL;
    return open_watch(homes);
}

static qvt_status on_renewed(struct hooks *hooks, const struct silo_heartbeat_answer *answer, int64_t sent_us,
                             qvt_error *error)
{
    struct homes *homes = homes_of(hooks);
    if (host_renewed(homes->host, answer->store_id, sent_us + (int64_t)answer->lease_remaining_ms * 1000) &&
        (homes->watch != NULL || uv_is_closing((uv_handle_t *)&homes->wake))) {
        notify_all_held(homes);
        return QVT_OK;
    }
    return qvt_error_set(error, QVT_NOT_FOUND, "HISTORY_LOST", "the tracker may have lost who holds which slots");
}

static const struct hooks homes_hooks = {
    .add_to_report = add_to_report,
    .add_to_heartbeat = add_to_heartbeat,
    .append_to_heartbeat = append_to_heartbeat,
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

static struct buf *ends_of(const struct homes *homes, const char *actor_type)
{
    return &homes->ends[homed_type_find(&homes->options, actor_type) - homes->options.types];
}

/* host_driver.report_reached: collects what send_ends sends. */
static void report_reached(void *data, const char *actor_type, uint64_t target)
{
    struct homes *homes = data;
    struct buf *ends = ends_of(homes, actor_type);
    if (wire_put_varint(ends, quark_version_v1_EndMovesRequest_reached_tag, target) != QVT_OK) {
        buf_deinit(ends);
    }
    loop_wake(&homes->wake);
}

/* host_driver.end_move: collects what send_ends sends. */
static void end_move(void *data, const struct move_name *move, enum proto_move_failure failure)
{
    struct homes *homes = data;
    struct buf *ends = ends_of(homes, move->actor_type);
    const bool is_given_up = failure != MOVE_FAILURE_UNSPECIFIED;
    const quark_version_v1_MoveEnd end = {.slot = move->slot,
                                          .target_term = move->term,
                                          .given_up = is_given_up,
                                          .failure = (quark_version_v1_MoveFailure)failure};
    if (pack_field(ends, quark_version_v1_EndMovesRequest_moves_tag, quark_version_v1_MoveEnd_fields, &end) != QVT_OK) {
        buf_deinit(ends);
    }

    if (is_given_up && homes_may_log(homes)) {
        log_move_given_up(homes->client, move->actor_type, move->slot, move_failure_text(failure));
    }
}

/* host_driver.note_dropped_state. Each slot gets a line, so that the operator can find out whose data is lost. */
static void note_dropped_state(void *data, const struct move_name *move)
{
    const struct homes *homes = data;
    const struct log log = log_of(homes->client);
    log_write(&log, LOG_WARN, "state dropped", log_text("actor_type", move->actor_type), log_uint("slot", move->slot),
              log_text("message", "the state cannot move with the slot; it was dropped, because the slot leaves a "
                                  "rejected build or an operator has allowed that"));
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

static void send_ends_of_type(qvt_client *client, const char *actor_type, struct buf *request)
{
    quark_version_v1_EndMovesRequest head = quark_version_v1_EndMovesRequest_init_zero;
    head.cluster = pack_text(client->cluster);
    head.silo_id = pack_text(client->registration.silo->options.silo_id);
    head.actor_type = pack_text(actor_type);
    head.incarnation = client->registration.held.incarnation;
    if (pack_message(request, quark_version_v1_EndMovesRequest_fields, &head) != QVT_OK) {
        return;
    }

    struct end_call *call = malloc(sizeof *call);
    if (call != NULL) {
        *call = (struct end_call){{.decode = on_end_answer, .on_done = on_end_done}, client};
        unary_start(&call->unary, &client->link, METHOD(END_MOVES), buf_slice(request), END_TIMEOUT_MS, true);
    }
}

static void send_ends(struct homes *homes)
{
    for (size_t i = 0; i < homes->options.type_count; i++) {
        if (homes->ends[i].len > 0 && homes->client->registration.shown.state == QVT_SILO_REGISTERED) {
            send_ends_of_type(homes->client, homes->options.types[i].actor_type, &homes->ends[i]);
        }
        buf_deinit(&homes->ends[i]);
    }
}

/* --- driving the host --- */

static void on_timer(uv_timer_t *timer)
{
    struct homes *homes = timer->data;
    const int64_t next_us = host_advance(homes->host);
    send_ends(homes);
    if (next_us != INT64_MAX) {
        const int64_t left_us = next_us - monotonic_us();
        uv_timer_start(timer, on_timer, left_us > 0 ? (uint64_t)(left_us + 999) / 1000 : 1, 0);
    }
}

static void on_wake(uv_async_t *handle)
{
    struct homes *homes = handle->data;
    on_timer(&homes->timer);
}

static void wake(void *data)
{
    struct homes *homes = data;
    loop_wake(&homes->wake);
}

static void record_answer(const struct call_counts *counts, struct host_outcome *outcome)
{
    struct actor_call *call = &outcome->call;
    if (outcome->is_first_call) {
        actor_answers_begin(outcome->answers, counts);
    }
    call->is_first_answer = !call->failed && actor_answers_add(outcome->answers, counts, call->method);
}

static void note_call(void *data, struct host_outcome *outcome)
{
    const struct homes *homes = data;
    struct call_counts *counts = &homes->client->facts.counts;
    struct call_type *type = call_counts_type(counts, outcome->call.actor_type);

    record_answer(counts, outcome);
    if (type != NULL) {
        actor_call_add(type, &outcome->call);
    }
}

static void note_method(void *data, struct host_outcome *outcome)
{
    const struct homes *homes = data;
    struct call_counts *counts = &homes->client->facts.counts;
    if (atomic_load_explicit(&counts->skips_methods, memory_order_relaxed)) {
        note_call(data, outcome);
        return;
    }

    record_answer(counts, outcome);
    method_counts_add(counts, &outcome->call);
}

void qvt_homed_name_method(const qvt_homed_message *message, const char *method)
{
    struct host_call *call = (struct host_call *)(uintptr_t)message;
    call->note_method = NULL;
    if (method == NULL) {
        return;
    }

    const size_t len = strlen(method);
    if (len <= METHOD_NAME_MAX) {
        call->note_method = note_method;
        memcpy(call->method, method, len + 1);
    }
}

bool homes_may_log(struct homes *homes)
{
    enum { LOG_PAUSE_US = 5000000 };
    const int64_t now_us = monotonic_us();
    if (now_us - homes->logged_us <= LOG_PAUSE_US) {
        return false;
    }

    homes->logged_us = now_us;
    return true;
}

/* --- the lock file --- */

enum { LOCK_PAUSE_MS = 100, PROOF_PAUSE_MS = 1000 };

static void warn_of_lock_file(const struct homes *homes, const char *why)
{
    const struct log log = log_of(homes->client);
    log_write(&log, LOG_WARN, "lock file proves nothing", log_text("path", homes->options.lock_file),
              log_text("message", why));
}

/* The process that had the lock may still hold slots, so the tracker gets the proof of its end at once. The timer
 * runs until a registration has delivered the proof, because one may fail, or may already be under way without it. */
static void on_lock_timer(uv_timer_t *timer)
{
    struct homes *homes = timer->data;
    struct lock_file *file = &homes->lock_file;
    struct registration *registration = &homes->client->registration;
    qvt_error error;
    if (file->is_awaited &&
        lock_file_try_again(file, homes->options.lock_file, registration->instance_id, &error) != QVT_OK) {
        warn_of_lock_file(homes, error.message);
    }

    if (file->ended_count > 0) {
        uv_timer_set_repeat(timer, PROOF_PAUSE_MS);
        registration_repeat(registration);
    } else if (!file->is_awaited) {
        uv_timer_stop(timer);
    }
}

/* --- start --- */

struct open_job {
    struct job job;
    struct call call;
    struct homes *homes;
    const char *silo_address;
};

static void on_open(struct job *job)
{
    struct open_job *open_job = LIST_ENTRY(job, struct open_job, job);
    struct homes *homes = open_job->homes;
    qvt_client *client = homes->client;
    qvt_error error;
    qvt_error_clear(&error);

    QVT_ASSERT(uv_async_init(&client->loop.uv, &homes->wake, on_wake) == 0);
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &homes->timer) == 0);
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &homes->lock_timer) == 0);
    homes->wake.data = homes->timer.data = homes->lock_timer.data = homes;
    homes->open = 3;
    if (homes->lock_file.is_awaited) {
        uv_timer_start(&homes->lock_timer, on_lock_timer, LOCK_PAUSE_MS, LOCK_PAUSE_MS);
    }

    homes->hooks = homes_hooks;
    client->homes = &homes->hooks;
    if (local_cluster_of(&client->link) != NULL) {
        (void)!local_homes_take(local_cluster_of(&client->link), &homes->options, &error);
    } else if (identity_new(&homes->identity, &error) == QVT_OK) {
        (void)!chunks_listen(homes, open_job->silo_address, &error);
    }

    call_end(&open_job->call, &error, NULL);
}

static qvt_status open_homes(struct homes *homes, const char *silo_address, qvt_error *error)
{
    const struct host_driver driver = {
        .clock = clock_system(),
        .wake = wake,
        .send = chunks_send,
        .ping = chunks_ping,
        .end_move = end_move,
        .report_reached = report_reached,
        .note_dropped_state = note_dropped_state,
        .give_back = peers_give_back,
        .note_call = note_call,
        .data = homes,
    };
    struct open_job open_job = {.job.run = on_open, .homes = homes, .silo_address = silo_address};
    qvt_call_options options = QVT_CALL_OPTIONS_INIT;
    options.error = error;

    homes->ends = calloc(homes->options.type_count, sizeof *homes->ends);
    if (homes->ends == NULL || host_new(&homes->host, &homes->options, &driver) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the slots of the homed types");
    }

    QVT_TRY(call_begin(&open_job.call, homes->client, &options, true));
    call_prepare(&open_job.call);
    homes->is_running = true;
    loop_post(&homes->client->loop, &open_job.job);
    return call_wait(&open_job.call, QVT_OK);
}

static qvt_status open_lock_file(struct homes *homes, qvt_error *error)
{
    const char *path = homes->options.lock_file;
    if (path == NULL) {
        return QVT_OK;
    }

    QVT_TRY(lock_file_open(&homes->lock_file, path, homes->client->registration.instance_id, error));
    if (homes->lock_file.why_not != NULL) {
        warn_of_lock_file(homes, homes->lock_file.why_not);
    }
    return QVT_OK;
}

/* Refuses a silo that would lose messages, or run an actor that another process runs too. */
static qvt_status check_setup(const struct homes *homes, qvt_error *error)
{
    if (homes->options.on_returned == NULL) {
        return qvt_error_field(error, "on_returned",
                               "qvt_homes_options.on_returned is missing, so messages for the actors of other silos "
                               "would be lost: set it to a function that forwards or refuses these messages");
    }
    if (!homes->client->has_named_tracker) {
        return qvt_error_field(error, "endpoints",
                               "no tracker is named, so each process with homes would run all actors: set "
                               "QVT_ENDPOINTS to HOST:PORT, or to " ENVIRONMENT_LOCAL_TRACKER
                               " if this process is the only silo");
    }
    return QVT_OK;
}

qvt_status homes_start(struct homes **out, qvt_client *client, const qvt_homes_options *given,
                       const struct silo_copy *silo, qvt_error *error)
{
    struct homes *homes = calloc(1, sizeof *homes);
    *out = NULL;
    if (homes == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a silo");
    }

    homes->client = client;
    homes->lock_file = LOCK_FILE_INIT;
    arena_init(&homes->arena, SIZE_MAX / 2);
    pthread_mutex_init(&homes->peers_lock, NULL);
    QVT_ASSERT(uv_sem_init(&homes->is_stopped, 0) == 0);

    const qvt_status status = read_options(homes, given, silo->versions, error);
    if (status != QVT_OK || homes->options.type_count == 0) {
        homes_free(homes);
        return status;
    }

    *out = homes;
    QVT_TRY(check_setup(homes, error));
    QVT_TRY(open_lock_file(homes, error));
    return open_homes(homes, silo->options.address, error);
}

/* --- end --- */

void homes_on_closed(void *data)
{
    struct homes *homes = data;
    if (--homes->open == 0) {
        loop_post(&homes->client->loop, &homes->stopping);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    homes_on_closed(handle->data);
}

static void on_all_closed(struct job *job)
{
    struct homes *homes = LIST_ENTRY(job, struct homes, stopping);
    qvt_rpc_server_free(homes->server);
    uv_sem_post(&homes->is_stopped);
}

static void on_stop(struct job *job)
{
    struct homes *homes = LIST_ENTRY(job, struct homes, stopping);
    job->run = on_all_closed;
    log_unsaved_actors(homes);

    qvt_watch_close(homes->watch);
    homes->watch = NULL;
    peers_unlist(homes);
    peers_sweep(homes);
    if (local_cluster_of(&homes->client->link) != NULL) {
        local_homes_give(local_cluster_of(&homes->client->link), &homes->options);
    }

    if (homes->server != NULL) {
        qvt_rpc_server_shutdown(homes->server, 0, homes_on_closed, homes);
    }
    uv_close((uv_handle_t *)&homes->wake, on_handle_closed);
    uv_close((uv_handle_t *)&homes->timer, on_handle_closed);
    uv_close((uv_handle_t *)&homes->lock_timer, on_handle_closed);
}

void homes_stop(struct homes *homes)
{
    if (homes != NULL && homes->is_running) {
        homes->is_running = false;
        host_end(homes->host);
        homes->stopping.run = on_stop;
        loop_post(&homes->client->loop, &homes->stopping);
        uv_sem_wait(&homes->is_stopped);
    }
}

void homes_free(struct homes *homes)
{
    if (homes == NULL) {
        return;
    }

    host_free(homes->host);
    lock_file_close(&homes->lock_file);
    identity_free(homes->identity);
    table_deinit(&homes->peers);
    version_pool_deinit(&homes->versions);
    free(homes->ends);
    arena_deinit(&homes->arena);
    uv_sem_destroy(&homes->is_stopped);
    pthread_mutex_destroy(&homes->peers_lock);
    free(homes);
}
