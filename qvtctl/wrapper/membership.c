/* Runs the wrapper's silo with libqvt, and turns the library's callbacks into the wrapper's state.
 *
 * Each callback writes an event into a pipe, and membership_read_events applies it. Two callbacks also wait at a gate
 * until the wrapper opens it. So the wrapper decides when the silo is offered to callers, and when it counts as empty.
 *
 * If the silo cannot start, the error is printed, and the silo counts as having left. If the tracker does not confirm a
 * drain, the state says so, and membership_drain announces the drain again. */
#define _GNU_SOURCE /* pipe2 */
#include "qvtctl/wrapper/membership.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/minmax.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/session.h"

/* A silo that leaves has no actors to save. But if the program still runs, half of this time is for the state of its
 * slots. */
enum { HANDOVER_DEADLINE_MS = 30000 };

static const qvt_health WORST_HEALTH = {.cpu_percent = 100, .memory_percent = 100, .latency_ms = 1000};
static const qvt_health BEST_HEALTH = {.latency_ms = 0};

/* --- on the threads of libqvt --- */

enum event_kind {
    EVENT_GATE,
    EVENT_DRAIN,
    EVENT_DRAIN_TIME,
    EVENT_LEASE,
    EVENT_ANNOUNCED,
    EVENT_REPEATED,
    EVENT_SUPERSEDED,
    EVENT_LEFT
};

struct event {
    enum event_kind kind;
    int value;
};

static void send_event(void *data, enum event_kind kind, int value)
{
    const struct membership *membership = data;
    const struct event event = {kind, value};
    (void)!write(membership->events[1], &event, sizeof event);
}

static void wait_at(struct membership *membership, enum membership_gate gate)
{
    send_event(membership, EVENT_GATE, (int)gate);
    while (sem_wait(&membership->may_pass) != 0) {}
}

static void on_warm_up(void *data)
{
    wait_at(data, GATE_OFFER);
}

static void on_progress(void *data, const qvt_silo_report *report)
{
    if (report->phase == QVT_PHASE_DRAINING) {
        wait_at(data, GATE_EMPTY);
    }
}

static void on_end(void *data, const qvt_silo_report *report)
{
    (void)report;
    send_event(data, EVENT_LEFT, true);
}

static void on_drain(void *data, qvt_drain_phase phase, uint32_t left_ms)
{
    send_event(data, EVENT_DRAIN, (int)phase);
    send_event(data, EVENT_DRAIN_TIME, (int)min_u32(left_ms, INT32_MAX));
}

static void on_lease_held(void *data)
{
    send_event(data, EVENT_LEASE, true);
}

static void on_lease_lost(void *data)
{
    const struct membership *membership = data;
    slots_file_clear(membership->slots_file);
    send_event(data, EVENT_LEASE, false);
}

static void on_silo_state(void *data, qvt_silo_state state, const qvt_error *why)
{
    (void)why;
    if (state == QVT_SILO_SUPERSEDED) {
        send_event(data, EVENT_SUPERSEDED, true);
    }
}

static void on_announced(void *data, const qvt_error *error)
{
    send_event(data, EVENT_ANNOUNCED, error->status == QVT_OK);
}

static void on_repeated(void *data, const qvt_error *error)
{
    send_event(data, EVENT_REPEATED, error->status == QVT_OK);
}

/* --- on the wrapper's thread --- */

bool membership_init(struct membership *membership, const struct membership_options *options)
{
    *membership = (struct membership){.life = QVT_LIFE_OPTIONS_INIT,
                                      .client = options->client,
                                      .slots_file = options->slots_file,
                                      .detached = options->detached,
                                      .local_socket = options->local_socket};

    membership->client.on_drain = on_drain;
    membership->client.on_lease_held = on_lease_held;
    membership->client.on_lease_lost = on_lease_lost;
    membership->client.on_silo_state = on_silo_state;
    membership->client.data = membership;

    membership->life.client = &membership->client;
    membership->life.silo = &options->silo;
    membership->life.homes = options->homes;
    membership->life.ignores_signals = true;
    membership->life.start_timeout_ms = 0;
    const bool hands_over = options->homes != NULL && options->homes->give_slot != NULL;
    membership->life.deadline_ms = hands_over ? HANDOVER_DEADLINE_MS : options->client.default_timeout_ms;
    membership->life.on_warm_up = on_warm_up;
    membership->life.on_progress = on_progress;
    membership->life.on_end = on_end;
    membership->life.data = membership;

    return sem_init(&membership->may_pass, 0, 0) == 0 && pipe2(membership->events, O_CLOEXEC | O_NONBLOCK) == 0;
}

/* The silo's last events are dropped, because they must not count for the next silo. */
static void free_silo(struct membership *membership)
{
    struct event event;
    local_socket_count_with(membership->local_socket, NULL);
    qvt_silo_free(membership->silo);
    membership->silo = NULL;
    while (read(membership->events[0], &event, sizeof event) > 0) {}
}

void membership_deinit(struct membership *membership)
{
    free_silo(membership);
    (void)close(membership->events[0]);
    (void)close(membership->events[1]);
    (void)sem_destroy(&membership->may_pass);
}

void membership_join(struct membership *membership)
{
    qvt_error error;
    free_silo(membership);
    membership->state = (struct membership_state){.gate = GATE_NONE};
    slots_file_freeze(membership->slots_file, false);

    if (life_start(&membership->silo, &membership->life, membership->detached, &error) != QVT_OK) {
        (void)report_error(&error);
        membership->state.has_left = true;
        return;
    }

    local_socket_count_with(membership->local_socket, qvt_silo_client(membership->silo));
    if (membership->detached != NULL) {
        /* The tracker keeps the health that an earlier process has reported. */
        qvt_client_set_health(qvt_silo_client(membership->silo), &BEST_HEALTH);
    }
}

static void announce_drain(struct membership *membership)
{
    if (membership->silo == NULL || qvt_client_enter_phase_async(qvt_silo_client(membership->silo), QVT_PHASE_DRAINING,
                                                                 NULL, on_announced, membership) != QVT_OK) {
        membership->state.is_drain_unconfirmed = true;
    }
}

void membership_drain(struct membership *membership)
{
    if (!membership->state.wants_drain || membership->state.is_drain_unconfirmed) {
        membership->state.is_drain_unconfirmed = false;
        membership->state.wants_drain = true;
        announce_drain(membership);
    }
}

void membership_repeat_drain(struct membership *membership, int64_t now_ms)
{
    struct announcement *announcement = &membership->state.repeated_drain;
    membership->state.is_drain_unconfirmed |= announcement_has_failed(announcement, now_ms);
    if (!announcement_is_due(announcement, now_ms)) {
        return;
    }

    qvt_client *client = qvt_silo_client(membership->silo);
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.timeout_ms = announcement_begin(announcement, membership->client.default_timeout_ms, now_ms);
    if (qvt_client_enter_phase_async(client, QVT_PHASE_DRAINING, &call, on_repeated, membership) != QVT_OK) {
        announcement_end(announcement, false);
    }
}

static bool is_no_drain(qvt_drain_phase phase)
{
    return phase == QVT_DRAIN_NONE || phase == QVT_DRAIN_CANCELLED;
}

static void apply_event(struct membership *membership, struct event event)
{
    struct membership_state *state = &membership->state;
    switch (event.kind) {
    case EVENT_GATE: state->gate = (enum membership_gate)event.value; break;
    case EVENT_LEASE: state->has_lease = event.value; break;
    case EVENT_SUPERSEDED: state->is_superseded = true; break;
    case EVENT_LEFT: state->has_left = true; break;
    case EVENT_REPEATED: announcement_end(&state->repeated_drain, event.value); break;
    case EVENT_DRAIN:
        state->drain = is_no_drain((qvt_drain_phase)event.value) ? QVT_DRAIN_NONE : (qvt_drain_phase)event.value;
        if (state->drain == QVT_DRAIN_NONE && state->wants_drain && !state->is_leaving) {
            announce_drain(membership);
        }
        break;
    case EVENT_DRAIN_TIME:
        if (!state->wants_drain && !state->is_leaving) {
            state->drain_due_ms = state->drain >= QVT_DRAIN_ANNOUNCED ? session_now_ms() + event.value : 0;
        }
        break;
    case EVENT_ANNOUNCED:
        state->is_drain_unconfirmed = !event.value;
        qvt_client_heartbeat(qvt_silo_client(membership->silo)); /* only its answer has the phase of the drain */
        break;
    }
}

/* A silo also reaches GATE_EMPTY if it leaves by itself, or if its drain is cancelled meanwhile. */
static void open_gate_if_needless(struct membership *membership)
{
    const struct membership_state *state = &membership->state;
    if (state->is_leaving || state->is_superseded ||
        (state->gate == GATE_EMPTY && !membership_is_unreachable(membership))) {
        membership_open_gate(membership);
    }
}

void membership_read_events(struct membership *membership)
{
    struct event event;
    while (read(membership->events[0], &event, sizeof event) > 0) {
        apply_event(membership, event);
    }
    open_gate_if_needless(membership);
}

void membership_open_gate(struct membership *membership)
{
    if (membership->state.gate != GATE_NONE) {
        membership->state.is_offered |= membership->state.gate == GATE_OFFER;
        membership->state.gate = GATE_NONE;
        (void)sem_post(&membership->may_pass);
    }
}

void membership_leave(struct membership *membership, bool has_crashed)
{
    membership->state.is_leaving = true;
    membership->state.has_left |= membership->silo == NULL;
    membership->state.drain_due_ms = session_now_ms() + HANDOVER_DEADLINE_MS / 2;

    /* When the silo unregisters, other silos get its slots at once. */
    slots_file_freeze(membership->slots_file, true);
    slots_file_clear(membership->slots_file);

    if (membership->silo != NULL && has_crashed) {
        qvt_silo_crash(membership->silo);
    } else if (membership->silo != NULL) {
        qvt_silo_stop(membership->silo);
    }
    open_gate_if_needless(membership);
}

static qvt_registration read_registration(const struct membership *membership)
{
    qvt_registration registration = QVT_REGISTRATION_INIT;
    if (membership->silo != NULL) {
        (void)!qvt_client_read_registration(qvt_silo_client(membership->silo), &registration);
    }
    return registration;
}

uint64_t membership_incarnation(const struct membership *membership)
{
    return read_registration(membership).incarnation;
}

void membership_set_unhealthy(struct membership *membership, bool is_unhealthy)
{
    if (membership->silo != NULL && membership->state.is_unhealthy != is_unhealthy) {
        membership->state.is_unhealthy = is_unhealthy;
        qvt_client_set_health(qvt_silo_client(membership->silo), is_unhealthy ? &WORST_HEALTH : &BEST_HEALTH);
        membership_send_heartbeat(membership);
    }
}

struct membership_slots membership_slots(const struct membership *membership)
{
    qvt_homes_report homes = QVT_HOMES_REPORT_INIT;
    if (membership->silo != NULL) {
        (void)!qvt_silo_read_homes(membership->silo, &homes);
    }
    return (struct membership_slots){.count = homes.slots, .can_leave = homes.has_taker || homes.moving_slots > 0};
}

void membership_send_heartbeat(struct membership *membership)
{
    membership->state.renewals = read_registration(membership).renewals;
    qvt_client_heartbeat(qvt_silo_client(membership->silo));
}

bool membership_is_heartbeat_answered(const struct membership *membership)
{
    return membership->state.has_lease && read_registration(membership).renewals != membership->state.renewals;
}

bool membership_is_unreachable(const struct membership *membership)
{
    return membership->state.drain >= QVT_DRAIN_UNREACHABLE;
}
