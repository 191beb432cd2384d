/* Sends the silo's writes to the tracker (register, versions, phase, unregister), and keeps the silo's state.
 * registration.h has the states.
 *
 * Writes wait in a queue and are sent one at a time. A write is checked, encoded and sent. If the tracker accepts it,
 * it is applied to the client's copy of the silo. A registration also begins the lease. Before the silo unregisters, it
 * reports its last calls.
 *
 * A write that fails at all trackers ends with its error. If the tracker has lost the silo (NOT_FOUND), the client
 * registers it again until that succeeds. ABORTED means that another process has the silo id. */
#include "client/lib/core/registration.h"

#include <string.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/minmax.h"
#include "base/wire.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "client/lib/core/client.h"
#include "client/lib/core/remote_call.h"
#include "client/lib/core/tracker_error.h"

/* --- the request of a write --- */

static bool is_other_silo(const struct silo_copy *known, const struct silo_copy *given)
{
    return known != NULL && given != NULL && given->options.silo_id != NULL &&
           strcmp(known->options.silo_id, given->options.silo_id) != 0;
}

/* Whether the write has to be sent. If not, it ends with *error, which may be OK. */
static bool must_send(const struct registration *registration, const struct write *write, qvt_error *error)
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
        if (write->silo == NULL && registration->shown.state != QVT_SILO_LOST &&
            !(registration->shown.state == QVT_SILO_REGISTERED && registration->is_repeating)) {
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

/* Appends the request of a write that is about to be sent. NO_MEMORY. */
static qvt_status encode_write(struct registration *registration, const struct write *write, struct buf *out,
                               const qvt_rpc_method **method)
{
    const char *cluster = registration->client->cluster;
    struct hooks *homes = registration->client->homes;
    struct silo_copy *silo = write->silo != NULL ? write->silo : registration->silo;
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
    case WRITE_UNREGISTER:
        *method = METHOD(UNREGISTER_SILO);
        name.has_crashed = atomic_load(&registration->client->facts.has_crashed);
        return silo_encode_unregister(out, &name);
    case WRITE_REGISTER: break;
    }

    *method = METHOD(REGISTER_SILO);
    if (registration->move.number > 0) {
        silo->options.address = registration->move.address;
        registration->move.sent = registration->move.number;
    }
    if (homes != NULL) {
        QVT_TRY(homes->add_to_registration(homes, &name.homes, out));
    }
    if (registration_keeps_claims(silo)) {
        QVT_TRY(wire_put_bytes(out, REGISTER_SILO_REQUEST_FIELD_CLAIM, buf_slice(&registration->claim)));
    }
    return silo_encode_register(out, &name, silo, registration->instance_id, &registration->held);
}

/* --- the last reports of calls --- */

#define LAST_REPORTS_MS 1000u

static void send_report(struct registration *registration);

static qvt_status ignore_answer(struct unary *unary, qvt_slice answer, qvt_error *error)
{
    (void)unary;
    (void)answer;
    (void)error;
    return QVT_OK;
}

static void on_reported(struct unary *unary, const qvt_error *error)
{
    struct registration *registration = LIST_ENTRY(unary, struct registration, last_reports.call);
    struct last_reports *last = &registration->last_reports;
    last->is_asking = false;
    if (error->status == QVT_OK) {
        call_report_answered(&registration->report, last->number);
    }

    if (error->status == QVT_OK && last->is_repeated) {
        send_report(registration);
    } else {
        last->on_done(registration, error);
    }
}

/* Returns false if there is nothing to report, or if no report can be sent. An open report without calls is skipped,
 * because no tracker misses it. */
static bool prepare_report(struct registration *registration, struct buf *request)
{
    struct call_report *report = &registration->report;
    if (registration->shown.state != QVT_SILO_REGISTERED || !link_is_connected(&registration->client->link)) {
        return false;
    }

    if (!report->has_calls) {
        call_report_answered(report, report->number);
    }
    registration->last_reports.is_repeated = report->is_open;
    return lease_encode_heartbeat(registration->client, request) == QVT_OK && report->has_calls;
}

static void send_report(struct registration *registration)
{
    struct last_reports *last = &registration->last_reports;
    struct buf request = BUF_INIT;
    const int64_t left_ms = (last->until_us - monotonic_us()) / 1000;

    if (left_ms > 0 && prepare_report(registration, &request)) {
        last->number = registration->report.number;
        last->is_asking = true;
        unary_start(&last->call, &registration->client->link, METHOD(HEARTBEAT), buf_slice(&request), (uint32_t)left_ms,
                    true);
    } else {
        qvt_error none;
        qvt_error_clear(&none);
        last->on_done(registration, &none);
    }

    buf_deinit(&request);
}

/* Sends the open report again, and then the newer calls. Sends nothing if there are no calls. This takes at most half
 * of timeout_ms, because a silo that fails to unregister counts as crashed. Calls on_done once, possibly before it
 * returns. */
static void send_last_reports(struct registration *registration, uint32_t timeout_ms,
                              void (*on_done)(struct registration *registration, const qvt_error *error))
{
    struct last_reports *last = &registration->last_reports;
    const uint32_t time_ms = min_u32(timeout_ms / 2, LAST_REPORTS_MS);
    last->call.decode = ignore_answer;
    last->call.on_done = on_reported;
    last->until_us = monotonic_us() + (int64_t)time_ms * 1000;
    last->on_done = on_done;

    send_report(registration);
}

/* --- the state of the silo, and its writes --- */

static void send_queued_writes(struct registration *registration);
static void send_current(struct registration *registration);

void registration_publish(struct registration *registration)
{
    facts_publish(&registration->client->facts, &registration->shown, registration->silo);
}

bool registration_keep_claim(struct registration *registration, qvt_slice message, uint32_t field_number)
{
    struct wire_field field;
    for (qvt_slice rest = message; wire_next(&rest, &field);) {
        if (field.number == field_number && field.type == WIRE_BYTES) {
            /* If memory is out, the silo has no claim until the next heartbeat. */
            buf_clear(&registration->claim);
            (void)!buf_append_slice(&registration->claim, field.bytes);
            return field.raw.len == message.len;
        }
    }
    return false;
}

static void enter_state(struct registration *registration, qvt_silo_state state, const qvt_error *why)
{
    const qvt_client_options *options = &registration->client->options;
    bool is_new = registration->shown.state != state;
    registration->shown.state = state;
    registration_publish(registration);

    if (is_new && state == QVT_SILO_REGISTERED) {
        log_registered(registration->client, registration->silo->options.silo_id);
    }
    if (is_new && options->on_silo_state != NULL) {
        options->on_silo_state(options->data, state, why);
    }
}

static void recover(struct registration *registration)
{
    if (!registration->is_recovering && !registration->is_stopped) {
        registration->is_recovering = true;
        registration_write(registration, &registration->recovery);
    }
}

void registration_retry(struct registration *registration)
{
    if (registration->shown.state == QVT_SILO_LOST) {
        recover(registration);
    }
}

void registration_repeat(struct registration *registration)
{
    if (registration->shown.state == QVT_SILO_REGISTERED && !registration->is_recovering) {
        registration->is_repeating = true;
        recover(registration);
    }
}

void registration_repeat_move(struct registration *registration)
{
    if (registration->move.accepted != registration->move.number) {
        registration_repeat(registration);
    }
}

void registration_move(struct registration *registration, const char *address)
{
    QVT_ASSERT(strlen(address) < sizeof registration->move.address);
    strcpy(registration->move.address, address);
    registration->move.number++;

    /* The connection may still use the old address. The registration waits until a heartbeat has found a good one,
     * because a silo with homes counts as lost if a heartbeat overtakes its registration. */
    (void)reconnect_after_silence(registration->client, registration->client->reconnect.connection, 0);
    lease_hurry(&registration->lease);
}

void registration_refused(struct registration *registration, const qvt_error *error)
{
    if (registration->shown.state == QVT_SILO_UNREGISTERED) {
        return;
    }

    if (error->status == QVT_ABORTED) {
        lease_lose(&registration->lease);
        if (registration->shown.state != QVT_SILO_SUPERSEDED) {
            id_owner_notice_write(&registration->client->notice, registration->client, &registration->silo->options);
        }
        enter_state(registration, QVT_SILO_SUPERSEDED, error);
    } else if (error->status == QVT_NOT_FOUND) {
        bool was_held = registration->lease.is_held;
        lease_lose(&registration->lease);
        enter_state(registration, QVT_SILO_LOST, error);
        if (was_held) {
            recover(registration);
        } else {
            /* The tracker was gone for longer than the lease, so other silos lost theirs too. */
            lease_retry_spread(&registration->lease);
        }
    }
}

static void adopt_silo(struct registration *registration, struct silo_copy *silo)
{
    struct silo_copy *before = registration->silo;
    registration->silo = silo;
    /* Other threads may read the previous silo until the new one is published. */
    registration_publish(registration);
    silo_copy_free(before);
}

static void on_registered(struct registration *registration, struct write *write)
{
    registration->held = registration->granted;
    registration->shown.incarnation = registration->held.incarnation;
    atomic_store(&registration->client->cache.incarnation, registration->held.incarnation);
    registration->shown.lease_ttl_ms = registration->held.lease_ttl_ms;
    registration->shown.lease_remaining_ms = registration->held.lease_ttl_ms;
    registration->shown.registrations++;
    registration->move.accepted = registration->move.sent;

    if (write->silo != NULL) {
        facts_set_hang_time(&registration->client->facts, write->silo->options.hang_ms);
        adopt_silo(registration, write->silo);
        write->silo = NULL;
    }

    client_demand_repeat_soon(&registration->client->cache.demand);
    enter_state(registration, QVT_SILO_REGISTERED, NULL);
    if (registration->is_stopped) {
        return;
    }
    lease_begin(&registration->lease, registration->write_sent_us);
}

static void on_versions_set(struct registration *registration, struct write *write)
{
    struct version_set *before = registration->silo->versions;
    registration->silo->versions = write->versions;
    write->versions = NULL;
    registration_publish(registration);
    version_set_free(before);
}

static void on_unregistered(struct registration *registration)
{
    lease_end(&registration->lease);
    buf_clear(&registration->claim);
    client_demand_end_silo(&registration->client->cache.demand);
    facts_want_silo_id(&registration->client->facts, "");
    adopt_silo(registration, NULL);
    enter_state(registration, QVT_SILO_UNREGISTERED, NULL);
}

static void apply_write(struct registration *registration, struct write *write)
{
    switch (write->kind) {
    case WRITE_REGISTER: on_registered(registration, write); break;
    case WRITE_VERSIONS: on_versions_set(registration, write); break;
    case WRITE_PHASE: registration->silo->options.phase = write->phase; break;
    case WRITE_UNREGISTER: on_unregistered(registration); break;
    }
}

/* The next write begins after on_done, so that writes end in the order in which they were called. */
static void finish_write(struct registration *registration, const qvt_error *error)
{
    struct write *write = registration->current;
    uv_timer_stop(&registration->patience);
    uv_timer_stop(&registration->reconnect_timer);

    if (error->status == QVT_OK) {
        apply_write(registration, write);
    } else {
        registration_refused(registration, error);
    }

    write->on_done(write, error);
    registration->current = NULL;
    send_queued_writes(registration);
}

static void on_recovered(struct write *write, const qvt_error *error)
{
    struct registration *registration = LIST_ENTRY(write, struct registration, recovery);
    registration->is_recovering = registration->is_repeating = false;
    if (error->status != QVT_OK && registration->shown.state == QVT_SILO_LOST) {
        lease_retry_after(&registration->lease, "silo not registered", error);
    } else if (error->status != QVT_OK && error->status != QVT_CANCELLED &&
               registration->move.accepted != registration->move.number) {
        log_attempt(registration->client, "new address not registered", error, registration->held.lease_ttl_ms / 3);
    }
}

static qvt_status on_write_answer(struct unary *unary, qvt_slice answer, qvt_error *error)
{
    struct registration *registration = LIST_ENTRY(unary, struct registration, write_call);
    struct hooks *homes = registration->client->homes;
    if (registration->current->kind != WRITE_REGISTER) {
        return QVT_OK;
    }

    QVT_TRY(silo_decode_register(answer, &registration->granted, error));
    (void)registration_keep_claim(registration, answer, REGISTER_SILO_RESPONSE_FIELD_CLAIM);

    if (homes == NULL) {
        return QVT_OK;
    }
    /* The homes act on this incarnation from now on, even if the call still fails. */
    registration->held = registration->granted;
    return homes->registered(homes, &registration->granted, registration->write_sent_us, error);
}

static void on_write_done(struct unary *unary, const qvt_error *error)
{
    struct registration *registration = LIST_ENTRY(unary, struct registration, write_call);
    finish_write(registration, error);
}

/* Writes that are to fail fast must not wait in the queue for a tracker. */
static void on_write_pause(struct unary *unary, const qvt_error *error)
{
    struct registration *registration = LIST_ENTRY(unary, struct registration, write_call);
    write_queue_end(&registration->queue, true, error);
}

static void send_write(struct registration *registration, const struct write *write, uint32_t timeout_ms)
{
    struct buf request = BUF_INIT;
    const qvt_rpc_method *method;

    if (encode_write(registration, write, &request, &method) != QVT_OK) {
        qvt_error error;
        qvt_error_set(&error, QVT_NO_MEMORY, NULL, "no memory for the request");
        finish_write(registration, &error);
    } else {
        registration->write_sent_us = monotonic_us();
        registration->write_call.trace = write->trace;
        unary_start(&registration->write_call, &registration->client->link, method, buf_slice(&request), timeout_ms,
                    write->fail_fast);
    }

    buf_deinit(&request);
}

static void send_current(struct registration *registration)
{
    qvt_error error;
    const uint32_t timeout_ms = write_time_left(registration->current, &error);
    if (timeout_ms == 0) {
        finish_write(registration, &error);
    } else {
        send_write(registration, registration->current, timeout_ms);
    }
}

static void on_last_reports(struct registration *registration, const qvt_error *error)
{
    if (error->status == QVT_CANCELLED) {
        finish_write(registration, error);
    } else {
        send_current(registration);
    }
}

#define LEAVING_RECONNECT_MS 400

static void on_reconnect_timer(uv_timer_t *timer)
{
    const struct registration *registration = timer->data;
    reconnect_end_pause(registration->client);
}

/* A leaving silo with homes waits only seconds for a tracker. With the channel's growing pauses, it would miss a
 * tracker that restarts in that time. */
static void reconnect_often_if_leaving(struct registration *registration, const struct write *write)
{
    const bool is_leaving =
        write->kind == WRITE_UNREGISTER || (write->kind == WRITE_PHASE && write->phase >= QVT_PHASE_DRAINING);
    if (is_leaving && registration->client->homes != NULL) {
        uv_timer_start(&registration->reconnect_timer, on_reconnect_timer, LEAVING_RECONNECT_MS, LEAVING_RECONNECT_MS);
    }
}

static void begin_write(struct registration *registration, struct write *write)
{
    qvt_error error;
    qvt_error_clear(&error);
    registration->current = write;
    if (write->versions != NULL && registration->silo != NULL) {
        version_set_complete(write->versions, registration->silo);
    }
    reconnect_often_if_leaving(registration, write);

    if (!must_send(registration, write, &error)) {
        finish_write(registration, &error);
    } else if (write->kind == WRITE_UNREGISTER) {
        /* A silo that fails to unregister counts as crashed. So it may try all trackers, even if it has just done
         * so. */
        registration->client->reconnect.pace = (struct reconnect_pace){0};
        send_last_reports(registration, write_begin_time(write), on_last_reports);
    } else {
        send_current(registration);
    }
}

/* If a write ends at once, finish calls this function again. That call returns, and the outer loop takes the next
 * write. */
static void send_queued_writes(struct registration *registration)
{
    struct write *next;
    if (registration->is_sending_queued) {
        return;
    }

    registration->is_sending_queued = true;
    while (registration->current == NULL && (next = write_queue_pop(&registration->queue)) != NULL) {
        begin_write(registration, next);
    }
    registration->is_sending_queued = false;
}

static void explain_failure(const struct registration *registration, qvt_error *error)
{
    qvt_error_set(error, QVT_UNAVAILABLE, NULL, "%s", qvt_rpc_channel_failure(registration->client->link.channel));
}

void registration_write(struct registration *registration, struct write *write)
{
    if (registration->current != NULL && write->fail_fast && link_is_failing(&registration->client->link)) {
        qvt_error error;
        explain_failure(registration, &error);
        write->on_done(write, &error);
        return;
    }

    write_queue_push(&registration->queue, write);
    send_queued_writes(registration);
}

void registration_not_connected(struct registration *registration)
{
    qvt_error error;
    explain_failure(registration, &error);
    write_queue_end(&registration->queue, true, &error);
}

void registration_init(struct registration *registration, qvt_client *client)
{
    registration->client = client;
    registration->shown = (qvt_registration)QVT_REGISTRATION_INIT;

    registration->write_call.decode = on_write_answer;
    registration->write_call.on_done = on_write_done;
    registration->write_call.on_pause = on_write_pause;
    registration->recovery.kind = WRITE_REGISTER;
    registration->recovery.timeout_ms = client->options.default_timeout_ms;
    registration->recovery.on_done = on_recovered;

    write_queue_init(&registration->queue, &client->loop.uv);
    uv_timer_init(&client->loop.uv, &registration->patience);
    registration->patience.data = registration;
    uv_timer_init(&client->loop.uv, &registration->reconnect_timer);
    registration->reconnect_timer.data = registration;

    entropy_fill(entropy_system(), registration->instance_id, sizeof registration->instance_id);
    lease_init(&registration->lease, registration);
}

static void on_out_of_patience(uv_timer_t *timer)
{
    remote_call_cancel(((struct registration *)timer->data)->write_call.call);
}

static void end_current(struct registration *registration)
{
    if (registration->current->kind == WRITE_REGISTER && link_is_connected(&registration->client->link)) {
        uv_timer_start(&registration->patience, on_out_of_patience, registration->client->options.default_timeout_ms,
                       0);
    } else if (registration->last_reports.is_asking) {
        remote_call_cancel(registration->last_reports.call.call);
    } else {
        remote_call_cancel(registration->write_call.call);
    }
}

void registration_stop(struct registration *registration)
{
    qvt_error error;
    qvt_error_set(&error, QVT_CANCELLED, NULL, "the client is being freed");
    registration->is_stopped = true;
    lease_end(&registration->lease);

    write_queue_end(&registration->queue, false, &error);
    if (registration->current != NULL) {
        end_current(registration);
    }
}

void registration_close(struct registration *registration)
{
    lease_close(&registration->lease);
    write_queue_close(&registration->queue);
    uv_close((uv_handle_t *)&registration->patience, NULL);
    uv_close((uv_handle_t *)&registration->reconnect_timer, NULL);
}

void registration_deinit(struct registration *registration)
{
    silo_copy_free(registration->silo);
    buf_deinit(&registration->claim);
    call_report_deinit(&registration->report);
}
