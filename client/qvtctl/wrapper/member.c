#define _GNU_SOURCE /* pipe2 */
#include "client/qvtctl/wrapper/member.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/minmax.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/cli/session.h"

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
    EVENT_SUPERSEDED,
    EVENT_LEFT
};

struct event {
    enum event_kind kind;
    int value;
};

static void send_event(void *data, enum event_kind kind, int value)
{
    const struct member *member = data;
    const struct event event = {kind, value};
    (void)!write(member->events[1], &event, sizeof event);
}

static void wait_at(struct member *member, enum member_gate gate)
{
    send_event(member, EVENT_GATE, (int)gate);
    while (sem_wait(&member->may_pass) != 0) {}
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
    const struct member *member = data;
    slots_file_clear(member->slots_file);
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

/* --- on the wrapper's thread --- */

bool member_init(struct member *member, const struct member_options *options)
{
    *member = (struct member){.life = QVT_LIFE_OPTIONS_INIT,
                              .client = options->client,
                              .slots_file = options->slots_file,
                              .detached = options->detached};

    member->client.on_drain = on_drain;
    member->client.on_lease_held = on_lease_held;
    member->client.on_lease_lost = on_lease_lost;
    member->client.on_silo_state = on_silo_state;
    member->client.data = member;

    member->life.client = &member->client;
    member->life.silo = &options->silo;
    member->life.homes = options->homes;
    member->life.ignores_signals = true;
    member->life.start_timeout_ms = 0;
    const bool hands_over = options->homes != NULL && options->homes->give_slot != NULL;
    member->life.deadline_ms = hands_over ? HANDOVER_DEADLINE_MS : options->client.default_timeout_ms;
    member->life.on_warm_up = on_warm_up;
    member->life.on_progress = on_progress;
    member->life.on_end = on_end;
    member->life.data = member;

    return sem_init(&member->may_pass, 0, 0) == 0 && pipe2(member->events, O_CLOEXEC | O_NONBLOCK) == 0;
}

/* The silo's last events are dropped, because they must not count for the next silo. */
static void free_silo(struct member *member)
{
    struct event event;
    qvt_silo_free(member->silo);
    member->silo = NULL;
    while (read(member->events[0], &event, sizeof event) > 0) {}
}

void member_deinit(struct member *member)
{
    free_silo(member);
    (void)close(member->events[0]);
    (void)close(member->events[1]);
    (void)sem_destroy(&member->may_pass);
}

void member_join(struct member *member)
{
    qvt_error error;
    free_silo(member);
    member->state = (struct member_state){.gate = GATE_NONE};
    slots_file_freeze(member->slots_file, false);

    if (life_start(&member->silo, &member->life, member->detached, &error) != QVT_OK) {
        (void)report_error(&error);
        member->state.has_left = true;
    } else if (member->detached != NULL) {
        /* The tracker keeps the health that an earlier process has reported. */
        qvt_client_set_health(qvt_silo_client(member->silo), &BEST_HEALTH);
    }
}

static void announce_drain(struct member *member)
{
    if (member->silo == NULL || qvt_client_enter_phase_async(qvt_silo_client(member->silo), QVT_PHASE_DRAINING, NULL,
                                                             on_announced, member) != QVT_OK) {
        member->state.is_drain_unconfirmed = true;
    }
}

void member_drain(struct member *member)
{
    if (!member->state.wants_drain || member->state.is_drain_unconfirmed) {
        member->state.is_drain_unconfirmed = false;
        member->state.wants_drain = true;
        announce_drain(member);
    }
}

static bool is_no_drain(qvt_drain_phase phase)
{
    return phase == QVT_DRAIN_NONE || phase == QVT_DRAIN_CANCELLED;
}

static void apply_event(struct member *member, struct event event)
{
    struct member_state *state = &member->state;
    switch (event.kind) {
    case EVENT_GATE: state->gate = (enum member_gate)event.value; break;
    case EVENT_LEASE: state->has_lease = event.value; break;
    case EVENT_SUPERSEDED: state->is_superseded = true; break;
    case EVENT_LEFT: state->has_left = true; break;
    case EVENT_DRAIN:
        state->drain = is_no_drain((qvt_drain_phase)event.value) ? QVT_DRAIN_NONE : (qvt_drain_phase)event.value;
        if (state->drain == QVT_DRAIN_NONE && state->wants_drain && !state->is_leaving) {
            announce_drain(member);
        }
        break;
    case EVENT_DRAIN_TIME:
        if (!state->wants_drain && !state->is_leaving) {
            state->drain_due_ms = state->drain >= QVT_DRAIN_ANNOUNCED ? session_now_ms() + event.value : 0;
        }
        break;
    case EVENT_ANNOUNCED:
        state->is_drain_unconfirmed = !event.value;
        qvt_client_heartbeat(qvt_silo_client(member->silo)); /* only its answer has the phase of the drain */
        break;
    }
}

/* A silo that leaves by itself comes to GATE_EMPTY too, and so does one whose drain is cancelled meanwhile. */
static void open_needless_gate(struct member *member)
{
    const struct member_state *state = &member->state;
    if (state->is_leaving || state->is_superseded || (state->gate == GATE_EMPTY && !member_is_unreachable(member))) {
        member_let_pass(member);
    }
}

void member_read_events(struct member *member)
{
    struct event event;
    while (read(member->events[0], &event, sizeof event) > 0) {
        apply_event(member, event);
    }
    open_needless_gate(member);
}

void member_let_pass(struct member *member)
{
    if (member->state.gate != GATE_NONE) {
        member->state.is_offered |= member->state.gate == GATE_OFFER;
        member->state.gate = GATE_NONE;
        (void)sem_post(&member->may_pass);
    }
}

void member_leave(struct member *member, bool has_crashed)
{
    member->state.is_leaving = true;
    member->state.has_left |= member->silo == NULL;
    member->state.drain_due_ms = session_now_ms() + HANDOVER_DEADLINE_MS / 2;

    /* When the silo unregisters, other silos get its slots at once. */
    slots_file_freeze(member->slots_file, true);
    slots_file_clear(member->slots_file);

    if (member->silo != NULL && has_crashed) {
        qvt_silo_crash(member->silo);
    } else if (member->silo != NULL) {
        qvt_silo_stop(member->silo);
    }
    open_needless_gate(member);
}

static qvt_registration read_registration(const struct member *member)
{
    qvt_registration registration = QVT_REGISTRATION_INIT;
    if (member->silo != NULL) {
        (void)!qvt_client_read_registration(qvt_silo_client(member->silo), &registration);
    }
    return registration;
}

uint64_t member_incarnation(const struct member *member)
{
    return read_registration(member).incarnation;
}

void member_set_unhealthy(struct member *member, bool is_unhealthy)
{
    if (member->silo != NULL && member->state.is_unhealthy != is_unhealthy) {
        member->state.is_unhealthy = is_unhealthy;
        qvt_client_set_health(qvt_silo_client(member->silo), is_unhealthy ? &WORST_HEALTH : &BEST_HEALTH);
        member_ask_tracker(member);
    }
}

struct member_slots member_slots(const struct member *member)
{
    qvt_homes_report homes = QVT_HOMES_REPORT_INIT;
    if (member->silo != NULL) {
        (void)!qvt_silo_read_homes(member->silo, &homes);
    }
    return (struct member_slots){.count = homes.slots, .can_leave = homes.has_taker || homes.moving_slots > 0};
}

void member_ask_tracker(struct member *member)
{
    member->state.renewals = read_registration(member).renewals;
    qvt_client_heartbeat(qvt_silo_client(member->silo));
}

bool member_is_answered(const struct member *member)
{
    return member->state.has_lease && read_registration(member).renewals != member->state.renewals;
}

bool member_is_unreachable(const struct member *member)
{
    return member->state.drain >= QVT_DRAIN_UNREACHABLE;
}
