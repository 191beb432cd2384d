/* Sends the heartbeats of a registered silo, and knows until when its lease is held. lease.h has the states.
 *
 * A heartbeat carries the silo's health, its load and a report of calls. Its answer extends the lease, counted from the
 * moment when the heartbeat was sent. The answer also says whether the silo drains.
 *
 * If no answer comes within a sixth of the lease, the heartbeat is repeated on a new connection.
 * NOT_FOUND and ABORTED go to registration_refused. Other errors are logged, and the heartbeat is repeated after a
 * pause. A second timer tells the application when the lease is over, whatever the reason. */
#include "client/lib/core/lease.h"

#include "base/buf.h"
#include "base/check.h"
#include "base/entropy.h"
#include "base/list.h"
#include "base/minmax.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "client/lib/core/client.h"

#define RETRY_MIN_MS 100
#define RETRY_MAX_MS 5000
#define DRAIN_PERIOD_MS 1000u

static void on_tick(uv_timer_t *timer);
static void on_expiry(uv_timer_t *timer);

static qvt_client *client_of(const struct lease *lease)
{
    return lease->registration->client;
}

static uint32_t ttl_ms(const struct lease *lease)
{
    return lease->registration->held.lease_ttl_ms;
}

static void tick_in(struct lease *lease, uint64_t delay_ms)
{
    if (!lease->registration->is_stopped) {
        uv_timer_start(&lease->timer, on_tick, delay_ms, 0);
    }
}

void lease_retry(struct lease *lease)
{
    uint32_t sixth = ttl_ms(lease) / 6;
    lease->is_asking = false;
    tick_in(lease, min_u32(max_u32(sixth, RETRY_MIN_MS), RETRY_MAX_MS));
}

void lease_hurry(struct lease *lease)
{
    if (!lease->is_asking && lease->registration->shown.state == QVT_SILO_REGISTERED) {
        tick_in(lease, 0);
    }
}

static void on_hurry(struct job *job)
{
    struct lease *lease = LIST_ENTRY(job, struct lease, hurry);
    atomic_store(&lease->is_hurry_posted, false);
    lease_hurry(lease);
}

void lease_post_hurry(struct lease *lease)
{
    if (!atomic_exchange(&lease->is_hurry_posted, true)) {
        loop_post(&client_of(lease)->loop, &lease->hurry);
    }
}

void lease_move_stream(struct lease *lease)
{
    if (stream_is_open(&lease->stream)) {
        stream_drop(&lease->stream);
        lease->is_asking = false;
        lease_hurry(lease);
    }
}

void lease_on_silo_record(struct lease *lease, const qvt_silo_info *silo)
{
    const struct silo_copy *own = lease->registration->silo;
    if (silo != NULL && silo->scheduling == QVT_SCHEDULING_DRAINING && own != NULL &&
        strcmp(silo->silo_id, own->options.silo_id) == 0) {
        lease_hurry(lease);
    }
}

void lease_retry_after(struct lease *lease, const char *event, const qvt_error *error)
{
    lease_retry(lease);
    if (error->status != QVT_OK && uv_is_active((uv_handle_t *)&lease->timer)) {
        log_attempt(client_of(lease), event, error, (uint32_t)uv_timer_get_due_in(&lease->timer));
    }
}

void lease_retry_spread(struct lease *lease)
{
    uint32_t sixth = ttl_ms(lease) / 6;
    lease->is_asking = false;
    tick_in(lease, entropy_u64(entropy_system()) % (sixth + 1));
}

static void set_held(struct lease *lease, bool is_held)
{
    const qvt_client_options *options = &client_of(lease)->options;
    bool was_held = lease->is_held;
    lease->is_held = is_held;
    lease->registration->shown.is_lease_held = is_held;
    registration_publish(lease->registration);

    if (was_held && !is_held && lease_has_lapsed(lease)) {
        log_lease_lost(client_of(lease), lease->registration->silo->options.silo_id);
    }

    if (was_held && !is_held && options->on_lease_lost != NULL) {
        options->on_lease_lost(options->data);
    } else if (!was_held && is_held && options->on_lease_held != NULL) {
        options->on_lease_held(options->data);
    }
}

bool lease_has_lapsed(const struct lease *lease)
{
    int64_t lapses_us = atomic_load_explicit(&lease->lapses_us, memory_order_relaxed);
    return lapses_us != 0 && monotonic_us() >= lapses_us;
}

/* Updates is_held, and sets the timer for the end of the lease. */
static void check_expiry(struct lease *lease)
{
    int64_t left_us = lease->held_until_us - monotonic_us();
    if (left_us > 0) {
        uv_timer_start(&lease->expiry, on_expiry, (uint64_t)(left_us + 999) / 1000, 0);
    }
    set_held(lease, left_us > 0);
}

static void on_expiry(uv_timer_t *timer)
{
    check_expiry(timer->data);
}

/* The tracker confirmed remaining_ms of the lease. They count from when the request was sent, so the lease ends here no
 * later than at the tracker. */
static void extend_lease(struct lease *lease, int64_t sent_us, uint32_t remaining_ms)
{
    int64_t until_us = sent_us + (int64_t)remaining_ms * 1000;
    if (lease->is_held && lease_has_lapsed(lease)) {
        /* The loop was stalled, and the answer came before the timer fired. */
        set_held(lease, false);
    }

    lease->held_until_us = later_of(until_us, lease->held_until_us);
    atomic_store_explicit(&lease->lapses_us, lease->held_until_us, memory_order_relaxed);
    check_expiry(lease);
}

/* --- heartbeats --- */

static qvt_status open_report(qvt_client *client)
{
    struct registration *registration = &client->registration;
    const int64_t now_ms = coarse_now_ms();
    if (client->homes != NULL) {
        client->homes->add_to_report(client->homes, &client->facts.counts, now_ms);
    }
    return facts_open_report(&client->facts, registration->silo->versions, now_ms, &registration->report);
}

qvt_status lease_encode_heartbeat(qvt_client *client, struct buf *out)
{
    const struct registration *registration = &client->registration;
    const struct call_report *report = &registration->report;
    if (!report->is_open) {
        QVT_TRY(open_report(client));
    }

    struct silo_name name = {.cluster = client->cluster,
                             .silo_id = registration->silo->options.silo_id,
                             .incarnation = registration->held.incarnation};
    qvt_health health;
    bool has_health = facts_read_health(&client->facts, &health);
    struct silo_load load = {.is_empty = facts_is_empty(&client->facts)};
    bool has_load = facts_add_activity(&client->facts, &load);
    if (client->homes != NULL) {
        client->homes->add_to_heartbeat(client->homes, &load);
        has_load = true;
    }

    const struct silo_heartbeat heartbeat = {has_health ? &health : NULL, has_load ? &load.totals : NULL, load.is_empty,
                                             registration->shares_instance ? 0 : report->number};
    QVT_TRY(silo_encode_heartbeat(out, &name, &heartbeat));
    if (client->homes != NULL) {
        QVT_TRY(client->homes->append_to_heartbeat(client->homes, out));
    }
    return buf_append_slice(out, buf_slice(&report->calls));
}

static qvt_status send_heartbeat(struct lease *lease)
{
    qvt_client *client = client_of(lease);
    struct buf request = BUF_INIT;
    qvt_status status = lease_encode_heartbeat(client, &request);
    lease->report = lease->registration->report.number;

    if (status == QVT_OK && !stream_is_open(&lease->stream)) {
        status = stream_open(&lease->stream, &client->link, METHOD(HEARTBEAT_STREAM));
    }
    if (status == QVT_OK) {
        status = stream_send(&lease->stream, buf_slice(&request));
    }

    buf_deinit(&request);
    return status;
}

static void start_heartbeat(struct lease *lease)
{
    if (send_heartbeat(lease) != QVT_OK) {
        lease_retry(lease);
        return;
    }

    lease->is_asking = true;
    lease->sent_us = monotonic_us();
    tick_in(lease, ttl_ms(lease) / 6);
}

/* No answer came for a sixth of the lease. A connection that is new gets another sixth. */
static void on_silence(struct lease *lease)
{
    qvt_client *client = client_of(lease);
    const uint32_t sixth_ms = ttl_ms(lease) / 6;
    if (!reconnect_after_silence(client, lease->stream.connection, sixth_ms) && link_is_connected(&client->link)) {
        tick_in(lease, sixth_ms);
        return;
    }

    stream_drop(&lease->stream);
    start_heartbeat(lease);
}

static void on_tick(uv_timer_t *timer)
{
    struct lease *lease = timer->data;
    reconnect_end_pause(client_of(lease));
    if (lease->registration->shown.state != QVT_SILO_REGISTERED) {
        registration_retry(lease->registration);
    } else if (lease->is_asking) {
        on_silence(lease);
    } else {
        start_heartbeat(lease);
    }
}

/* Waits until the next heartbeat is due: a third of the lease after the last one. The tracker's rules assume that
 * period. */
static void rest_until_due(struct lease *lease)
{
    const uint32_t third_ms = ttl_ms(lease) / 3;
    uint32_t period_ms = third_ms;
    if (lease->drain_phase != QVT_DRAIN_NONE) {
        period_ms = min_u32(third_ms, DRAIN_PERIOD_MS);
    }

    const int64_t left_us = lease->sent_us + (int64_t)period_ms * 1000 - monotonic_us();
    tick_in(lease, (uint64_t)longer_of(left_us, 0) / 1000);
}

static void update_drain_phase(struct lease *lease, const struct silo_heartbeat_answer *answer)
{
    const qvt_client_options *options = &client_of(lease)->options;
    if (lease->drain_phase != answer->drain_phase) {
        lease->drain_phase = answer->drain_phase;
        if (options->on_drain != NULL) {
            options->on_drain(options->data, answer->drain_phase, answer->drain_left_ms);
        }
    }
}

/* A tracker that confirms less than half of the lease cannot reach its store, even if its answer has no age. */
static void plan_next_heartbeat(struct lease *lease, const struct silo_heartbeat_answer *answer)
{
    const bool is_running_out = answer->lease_remaining_ms < ttl_ms(lease) / 2;
    if (is_running_out) {
        lease_retry(lease);
    } else {
        rest_until_due(lease);
    }

    if ((is_running_out || answer->is_aged) && reconnect_after_fault(client_of(lease), lease->stream.connection)) {
        lease_move_stream(lease);
    }
}

static void follow_rollout(qvt_client *client, const struct silo_heartbeat_answer *answer)
{
    facts_set_rollout(&client->facts, answer->wants_votes);

    const char *actor_type;
    while (answer->wants_votes && (actor_type = call_report_next_excused_type(&client->facts.counts)) != NULL) {
        log_excused_actor(client, actor_type);
    }
}

static void on_answer(struct stream *stream, qvt_slice wire)
{
    struct lease *lease = LIST_ENTRY(stream, struct lease, stream);
    struct registration *registration = lease->registration;
    struct hooks *homes = client_of(lease)->homes;
    struct silo_heartbeat_answer answer;
    qvt_error error;

    /* The tracker also sends new claims on this stream. Such a message answers no heartbeat. */
    const bool is_only_claim = registration_keep_claim(registration, wire, HEARTBEAT_RESPONSE_FIELD_CLAIM);
    if (is_only_claim || !lease->is_asking) {
        return;
    }

    if (silo_decode_heartbeat(wire, &answer) != QVT_OK) {
        stream_drop(stream);
        lease_retry(lease);
        return;
    }

    lease->is_asking = false;
    call_report_answered(&registration->report, lease->report);
    follow_rollout(client_of(lease), &answer);

    if (homes != NULL && homes->renewed(homes, &answer, lease->sent_us, &error) != QVT_OK) {
        registration_refused(registration, &error);
        return;
    }

    registration->shown.renewals++;
    registration->shown.lease_remaining_ms = answer.lease_remaining_ms;
    extend_lease(lease, lease->sent_us, answer.lease_remaining_ms);
    update_drain_phase(lease, &answer);
    plan_next_heartbeat(lease, &answer);
    registration_repeat_move(registration);
}

static void on_end(struct stream *stream, const qvt_error *error)
{
    struct lease *lease = LIST_ENTRY(stream, struct lease, stream);
    qvt_client *client = client_of(lease);
    if (error->status == QVT_NOT_FOUND || error->status == QVT_ABORTED) {
        registration_refused(lease->registration, error);
        return;
    }

    /* If no heartbeat waits for an answer, the next one opens another stream in time. */
    if (!lease->is_asking) {
        return;
    }
    lease_retry_after(lease, "heartbeat failed", error);

    /* The next tracker is asked at once, because the lease has time for only a few pauses. After a lost connection the
     * pause stays, because nothing else limits how often that happens. */
    if (stream->connection == client->reconnect.connection && reconnect_after_fault(client, stream->connection)) {
        lease_hurry(lease);
    }
}

void lease_init(struct lease *lease, struct registration *registration)
{
    lease->registration = registration;
    lease->stream.on_message = on_answer;
    lease->stream.on_end = on_end;
    lease->hurry.run = on_hurry;

    uv_timer_init(&registration->client->loop.uv, &lease->timer);
    uv_timer_init(&registration->client->loop.uv, &lease->expiry);
    lease->timer.data = lease;
    lease->expiry.data = lease;
}

static void stop(struct lease *lease)
{
    stream_drop(&lease->stream);
    lease->is_asking = false;
    lease->held_until_us = 0;
    uv_timer_stop(&lease->timer);
    uv_timer_stop(&lease->expiry);
}

void lease_begin(struct lease *lease, int64_t sent_us)
{
    stop(lease);
    lease->sent_us = sent_us;
    extend_lease(lease, sent_us, ttl_ms(lease));
    rest_until_due(lease);

    if (registration_keeps_claims(lease->registration->silo)) {
        lease_hurry(lease); /* opens the stream on which the tracker sends new claims */
    }
}

void lease_lose(struct lease *lease)
{
    stop(lease);
    if (lease->is_held) {
        set_held(lease, false);
    }
}

void lease_end(struct lease *lease)
{
    stop(lease);
    atomic_store_explicit(&lease->lapses_us, 0, memory_order_relaxed);
    lease->is_held = false;
    lease->registration->shown.is_lease_held = false;
}

void lease_close(struct lease *lease)
{
    uv_close((uv_handle_t *)&lease->timer, NULL);
    uv_close((uv_handle_t *)&lease->expiry, NULL);
}
