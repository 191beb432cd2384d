/* A drain begins with the wrapper's stop signal, or when the tracker says that the silo drains. It waits for these
 * things, in this order:
 *
 *   1. No pinned user comes any more, or the slots have left.
 *   2. No caller chooses the silo, and the proxies have no open request on it.
 *   3. --on-drain has passed. With slots, it runs before they leave.
 *
 * If somebody cancels the drain, the silo serves and keeps pins again, and its next drain begins at the first step. If
 * no tracker answers, a stop waits only for pinned users and for --on-drain. */
#include "qvtctl/wrapper/silo_drain.h"

#include "base/minmax.h"
#include "qvtctl/cli/output/report.h"

enum {
    CUT_MS = 5000,        /* the time to begin a move again, and to cut its requests */
    POLL_EVERY_MS = 50,   /* how often the wrapper looks for something that does not wake it */
    PINS_EVERY_MS = 400,  /* how often it looks for pinned users */
    NEWCOMERS_MS = 200,   /* proxies may pin new users for so long after a drain has begun */
    FIRST_USER_MS = 6000, /* without a tracker, a silo that knows of no pinned user looks so long for one */
    PINS_END_MS = 1500    /* within this time, the proxies have ended the pins and have said so */
};

/* Whether the wrapper has its stop signal, and the program has not got it yet. */
static bool is_stopping(const struct silo_drain *drain)
{
    return drain->stopped_ms != 0 && !drain->program.is_ending;
}

/* Without a tracker, callers cannot learn of a drain, so waiting for them is no use. */
static bool stops_without_drain(const struct silo_drain *drain)
{
    const struct membership_state *state = &drain->membership->state;
    return is_stopping(drain) &&
           (!state->is_offered || state->is_leaving || state->is_drain_unconfirmed || !state->has_lease);
}

/* *since_ms is when a condition began to hold, or 0 while it does not hold. */
static void update_since(int64_t *since_ms, bool holds, int64_t now_ms)
{
    if (!holds) {
        *since_ms = 0;
    } else if (*since_ms == 0) {
        *since_ms = now_ms;
    }
}

/* ---- pinned users ---- */

static qvt_label make_time_label(struct arena *memory, const char *key, const Google__Protobuf__Duration *time)
{
    const size_t size = sizeof "4294967295ms";
    char *text = command_alloc(memory, size);
    snprintf(text, size, "%ums", (unsigned)command_milliseconds(time, 0));
    return (qvt_label){key, text};
}

size_t silo_drain_make_labels(qvt_label out[SILO_DRAIN_LABELS_MAX], struct arena *memory,
                              const Google__Protobuf__Duration *drain_timeout,
                              const Google__Protobuf__Duration *pin_idle)
{
    size_t count = 0;
    out[count++] = (qvt_label){DRAIN_LABEL_HOLD_PINS, "true"};
    if (drain_timeout != NULL) {
        out[count++] = make_time_label(memory, DRAIN_LABEL_TIMEOUT, drain_timeout);
    }
    if (pin_idle != NULL) {
        out[count++] = make_time_label(memory, DRAIN_LABEL_PIN_IDLE, pin_idle);
    }
    return count;
}

static bool may_have_pins(const struct silo_drain *drain)
{
    return drain->membership->life.homes == NULL && drain->membership->state.is_offered && !drain->program.is_ending;
}

/* When a drain that waits for pinned users must be over. An operator's time replaces --drain-timeout until a signal
 * comes. */
static int64_t pinned_due_ms(const struct silo_drain *drain)
{
    const struct polled_drain *told = &drain->options->poller->drain;
    const bool is_fixed = told->due_ms != 0 && told->asked_ms >= drain->since_ms;
    const int64_t due_ms = is_fixed ? told->due_ms : drain->since_ms + drain->options->pinned_timeout_ms;
    if (is_stopping(drain)) {
        return earlier_of(due_ms, drain->stopped_ms + drain->options->pinned_timeout_ms);
    }
    return due_ms;
}

/* Why the drain need not keep pins any more, or NULL. The last part of its time is for open requests and --on-drain. */
static const char *why_pins_end(const struct silo_drain *drain, int64_t due_ms)
{
    const struct silo_drain_options *options = drain->options;
    const struct tracker_poller *poller = options->poller;
    const struct pins_view pins = tracker_poller_merge_pins(poller);
    const int64_t since_ms = drain->since_ms, used_ms = drain->pin_wait.used_ms, span_ms = due_ms - since_ms;

    const bool is_reported = membership_is_unreachable(drain->membership) &&
                             tracker_poller_merge_proxies(poller, since_ms).is_known &&
                             (!pins.is_taken || pins.reported_ms >= since_ms + NEWCOMERS_MS);
    int64_t rest_ms;
    bool is_idle;
    if (used_ms == 0) {
        const bool gets_no_report = stops_without_drain(drain) || poller->has_failed;
        const bool may_find_user = pins.is_taken && drain->now_ms - since_ms < FIRST_USER_MS;
        rest_ms = span_ms;
        is_idle = is_reported || (gets_no_report && options->sees_port && !may_find_user);
    } else {
        rest_ms = span_ms / 10 + (drain->save->text != NULL ? 2 * PINS_END_MS : PINS_END_MS);
        is_idle = (is_reported && pins.reported_ms - used_ms >= options->pin_idle_ms) ||
                  pin_wait_is_port_idle(&drain->pin_wait, options->pin_idle_ms);
    }

    if (due_ms - drain->now_ms <= shorter_of(shorter_of(rest_ms, span_ms / 2), DRAIN_TIMEOUT_US / 1000)) {
        return "the drain's time is nearly over";
    }
    if (poller->drain.asked_ms >= since_ms && poller->drain.pins == DRAIN_PINS_ENDED) {
        return "the tracker has ended them";
    }
    if (!may_have_pins(drain) || (pins.is_rolled_back && !pins.is_taken)) {
        return "no proxy sends users to the silo";
    }
    if (is_stopping(drain) && pin_wait_have_proxies_stopped(&drain->pin_wait)) {
        return "the last proxy has stopped";
    }
    return is_idle ? "no user has come for --pin-idle" : NULL;
}

/* Moves the drain's pins from KEPT to ENDED, through AWAITED if the silo has had pinned users. After the wait, the rest
 * of the drain has at most drain_timeout_ms. */
static void advance_pins(struct silo_drain *drain)
{
    const struct silo_drain_options *options = drain->options;
    const int64_t now_ms = drain->now_ms;
    const bool drains = drain->since_ms != 0, has_waited = drain->pins == DRAIN_PINS_AWAITED;
    const bool may_watch = options->sees_port && drains && drain->pins != DRAIN_PINS_ENDED;
    pin_wait_update(&drain->pin_wait, options->poller, may_watch, now_ms);
    if (!drains || drain->pins == DRAIN_PINS_ENDED) {
        drain->pins = drains ? DRAIN_PINS_ENDED : DRAIN_PINS_KEPT;
        return;
    }

    const bool had_pins = drain->pin_wait.used_ms != 0;
    const int64_t due_ms = had_pins ? pinned_due_ms(drain) : drain->since_ms + options->drain_timeout_ms;
    const char *why = why_pins_end(drain, due_ms);
    if (why != NULL) {
        drain->pins = DRAIN_PINS_ENDED;
    } else {
        drain->pins = had_pins ? DRAIN_PINS_AWAITED : DRAIN_PINS_KEPT;
    }

    drain->late_ms =
        ((has_waited ? now_ms : drain->since_ms) + earlier_of(due_ms, now_ms + options->drain_timeout_ms)) / 2;
    if (had_pins && is_stopping(drain)) {
        drain->deadline_ms = drain->stopped_ms + options->pinned_timeout_ms;
        if (why != NULL) {
            drain->deadline_ms = earlier_of(drain->deadline_ms, now_ms + options->drain_timeout_ms);
        }
    }

    if (why != NULL && has_waited) {
        drain->late_ms = later_of(drain->late_ms, now_ms + PINS_END_MS);
        report_notice("%sthe pins end, because %s", options->log_prefix, why);
    } else if (drain->pins == DRAIN_PINS_AWAITED && !has_waited) {
        report_notice("%sthe drain waits for pinned users, until none has come for %g s, and at most for %.0f s",
                      options->log_prefix, options->pin_idle_ms / 1000.0, (double)(due_ms - now_ms) / 1000);
    }
}

/* If no proxy pins users to the silo, there is nothing to send. A tracker that was unreachable when the signal came
 * must still learn of the drain. */
static void send_pins(struct silo_drain *drain)
{
    struct tracker_poller *poller = drain->options->poller;
    const bool waits = drain->pins == DRAIN_PINS_AWAITED;
    if (drain->pin_wait.used_ms != 0 || tracker_poller_merge_pins(poller).is_taken) {
        tracker_poller_send_pins(poller, membership_incarnation(drain->membership), drain->pins,
                                 waits ? pinned_due_ms(drain) - drain->now_ms : 0);
    }

    if (waits && is_stopping(drain) && poller->drain.asked_ms > drain->repeated_ms) {
        drain->repeated_ms = drain->now_ms;
        membership_drain(drain->membership);
    }
}

/* ---- callers, slots and the save ---- */

/* How far a drain is. */
struct drain_view {
    bool may_save; /* no request changes the program's state any more */
    bool is_stale; /* requests may have changed the state since it was saved */
    bool is_over;  /* the silo has nothing left but to save */
};

/* While the slots of a silo with --on-drain leave, the proxies hold all its requests. */
static struct drain_view view_leaving_slots(const struct silo_drain *drain)
{
    const struct handover *handover = drain->options->handover;
    const struct proxies_summary proxies = tracker_poller_merge_proxies(drain->options->poller, drain->since_ms);
    const bool has_begun = drain->save->is_running;
    const bool is_routed = proxies.is_routed || (handover != NULL && drain->now_ms < handover->kept_until_ms);
    const bool is_held = proxies.is_known && !is_routed && !proxies.is_busy;

    return (struct drain_view){
        .may_save = !is_routed && (has_begun || (is_held && handover != NULL && handover->has_waiting)),
        .is_stale = is_routed,
    };
}

/* A request does not end because the tracker or its proxy falls silent. A release would stop the silo if it said that
 * it is empty, so the port must show the end then. After the stop signal, the silo does not wait for that. */
static bool may_have_unreported_request(const struct silo_drain *drain)
{
    const struct tracker_poller *poller = drain->options->poller;
    const struct pins_view proxies = tracker_poller_merge_pins(poller);
    const bool lacks_reports = poller->has_failed || proxies.lacks_reports || !proxies.has_proxies;
    if (!drain->had_requests || !lacks_reports || is_stopping(drain)) {
        return false;
    }
    if (!drain->options->sees_port) {
        return !proxies.have_proxies_stopped;
    }

    struct port_clients open, all;
    port_list_clients(poller->silo->port, &open, &all);
    for (size_t i = 0; i < PORT_CLIENT_WORDS; i++) {
        if (open.bits[i] != 0) {
            return true;
        }
    }
    return false;
}

/* Proxies go on sending requests for slots that no other silo can take. An open request that takes very long must leave
 * time for the save. */
static struct drain_view view_callers(struct silo_drain *drain, bool has_slots)
{
    const struct tracker_poller *poller = drain->options->poller;
    const struct proxies_summary proxies = tracker_poller_merge_proxies(poller, drain->unreachable_since_ms);
    const bool is_unreachable = drain->unreachable_since_ms != 0;
    const bool is_idle = stops_without_drain(drain) || (poller->has_failed && drain->options->sees_port) ||
                         (proxies.is_known && !proxies.is_busy && (has_slots || !proxies.is_routed));
    const bool is_late = drain->now_ms >= drain->late_ms;

    drain->had_requests = is_unreachable && (drain->had_requests || proxies.is_busy);
    const bool is_over = is_unreachable && (drain->is_drained || (is_idle && !may_have_unreported_request(drain)));
    return (struct drain_view){.may_save = is_over || (is_unreachable && (is_late || drain->save->is_running)),
                               .is_over = is_over};
}

/* The poller may learn of a drain before a heartbeat does. */
static struct drain_view view_drain(struct silo_drain *drain)
{
    const struct handover *handover = drain->options->handover;
    const struct membership *membership = drain->membership;
    const bool has_had_pins =
        drain->pin_wait.used_ms != 0 || tracker_poller_merge_pins(drain->options->poller).is_taken;
    const bool poller_sees_drain =
        (handover != NULL || has_had_pins) &&
        tracker_poller_merge_proxies(drain->options->poller, drain->now_ms - 1000).is_draining;
    const bool drains = is_stopping(drain) || (!drain->program.is_ending &&
                                               (membership->state.drain >= QVT_DRAIN_ANNOUNCED || poller_sees_drain));

    struct membership_slots slots = {.count = 0};
    if (drains) {
        slots = membership_slots(membership);
    }
    const bool has_leaving_slots = slots.can_leave && !stops_without_drain(drain);

    if (drains && poller_sees_drain && drain->since_ms == 0 && membership->silo != NULL) {
        membership_send_heartbeat(drain->membership); /* the answer has the drain's time */
    }

    update_since(&drain->since_ms, drains, drain->now_ms);
    advance_pins(drain);
    update_since(&drain->unreachable_since_ms,
                 drain->pins == DRAIN_PINS_ENDED && !has_leaving_slots &&
                     (membership_is_unreachable(membership) || stops_without_drain(drain)),
                 drain->now_ms);

    if (!drains) {
        return (struct drain_view){.is_stale = true};
    }
    if (has_leaving_slots) {
        return view_leaving_slots(drain);
    }
    return view_callers(drain, slots.count > 0);
}

static enum handover_save advance_save(struct silo_drain *drain, const struct drain_view *view)
{
    struct periodic_command *save = drain->save;
    drain->is_saved &= !view->is_stale;
    const bool is_due = !drain->is_saved && drain->program.was_ready && save->text != NULL;

    const enum periodic_result result = periodic_command_advance(save, is_due && view->may_save, drain->now_ms);
    save->has_logged_fault &= drain->since_ms != 0;
    if (result == PERIODIC_FAILED) {
        periodic_command_log_fault(save, save->fault);
        return SAVE_FAILED;
    }

    drain->is_saved |= result == PERIODIC_PASSED;
    if (!is_due || drain->is_saved) {
        return SAVE_NEEDLESS;
    }
    return save->is_running ? SAVE_RUNNING : SAVE_DUE;
}

/* Whether the slots need the rest of a time span to leave. A few slots need one --give and one --take. Many slots and
 * --on-drain take an unknown time, so they get half of the span. */
static bool is_short_of_time(const struct silo_drain *drain, int64_t due_ms, int64_t span_ms)
{
    const struct silo_drain_options *options = drain->options;
    const bool is_one_run = drain->save->text == NULL && membership_slots(drain->membership).count <= HANDOVER_RUNNERS;
    const int64_t needed_ms = is_one_run ? CUT_MS + 2 * (int64_t)options->check_timeout_ms : INT64_MAX;
    return due_ms - drain->now_ms <= shorter_of(needed_ms, span_ms / 2);
}

static void advance_moves(struct silo_drain *drain, enum handover_save save)
{
    struct handover *handover = drain->options->handover;
    const struct handover_facts facts = {
        .poller = drain->options->poller,
        .save = save,
        .is_draining = drain->since_ms != 0,
        .is_program_down = drain->program.is_ending || drain->program.is_port_closed || drain->membership->silo == NULL,
        .client = drain->membership->silo != NULL ? qvt_silo_client(drain->membership->silo) : NULL,
        .now_ms = drain->now_ms,
    };

    const int64_t due_ms = drain->membership->state.drain_due_ms;
    handover->is_late =
        (is_stopping(drain) && is_short_of_time(drain, drain->deadline_ms, drain->options->drain_timeout_ms)) ||
        (facts.is_draining && due_ms != 0 && is_short_of_time(drain, due_ms, due_ms - drain->since_ms));

    handover_advance(handover, &facts);
    drain->is_waiting |= handover->is_busy;
}

/* ---- the drain ---- */

/* A stopping silo with homes must notice soon that its tracker is gone, so that it has time to save. But a state that
 * only --give exports is lost unless it moves. Such a silo waits for a tracker as long as it has its lease. */
static bool must_repeat_drain(const struct silo_drain *drain)
{
    if (drain->membership->life.homes == NULL || !is_stopping(drain) || stops_without_drain(drain)) {
        return false;
    }

    const struct handover *handover = drain->options->handover;
    const bool gives_state = handover != NULL && handover->give != NULL;
    return !gives_state || drain->save->text != NULL;
}

void silo_drain_advance(struct silo_drain *drain, struct program_facts program, int64_t now_ms)
{
    drain->program = program;
    drain->now_ms = now_ms;
    if (must_repeat_drain(drain)) {
        membership_repeat_drain(drain->membership, now_ms);
    }

    const struct handover *handover = drain->options->handover;
    const struct drain_view view = view_drain(drain);
    const enum handover_save save = advance_save(drain, &view);
    drain->is_drained = view.is_over && save == SAVE_NEEDLESS;
    drain->is_waiting = drain->since_ms != 0 && !drain->is_drained && drain->pins != DRAIN_PINS_AWAITED;

    if (drain->is_drained && drain->membership->state.gate == GATE_EMPTY) {
        membership_open_gate(drain->membership);
    }

    const bool awaits_proxies = drain->is_waiting && !stops_without_drain(drain);
    if (handover != NULL) {
        advance_moves(drain, save);
    }

    const bool is_urgent = awaits_proxies || (handover != NULL && handover->has_waiting);
    send_pins(drain);
    if (is_urgent || may_have_pins(drain)) {
        tracker_poller_ask_proxies(drain->options->poller, membership_incarnation(drain->membership), is_urgent,
                                   drain->now_ms);
    }
}

void silo_drain_begin_stop(struct silo_drain *drain, int64_t now_ms)
{
    drain->stopped_ms = now_ms;
    drain->deadline_ms = now_ms + drain->options->drain_timeout_ms;
    membership_drain(drain->membership);
}

int64_t silo_drain_due_ms(const struct silo_drain *drain)
{
    if (drain->is_waiting) {
        return drain->now_ms + POLL_EVERY_MS;
    }
    if (may_have_pins(drain)) {
        return drain->now_ms + PINS_EVERY_MS;
    }
    return INT64_MAX;
}

bool silo_drain_watches_port(const struct silo_drain *drain)
{
    return drain->pin_wait.watch.is_running;
}

void silo_drain_deinit(struct silo_drain *drain)
{
    pin_wait_deinit(&drain->pin_wait);
}
