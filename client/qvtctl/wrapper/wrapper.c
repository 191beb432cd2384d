/* The wrapper's loop. It waits for signals, for events of the silo and for its commands, and then takes the steps that
 * are due.
 *
 *   SERVING --SIGTERM, SIGINT, SIGQUIT--> DRAINING
 *   DRAINING --no caller, pinned user, open request or slot is left, and --on-drain has passed--> STOPPING
 *   DRAINING --a second signal, or --drain-timeout is over--> STOPPING
 *   SERVING, DRAINING --the silo is refused or superseded--> EVICTING
 *   STOPPING, EVICTING --the program ends, but not the rest of its group--> LINGERING
 *   any --the program and its group end--> LEAVING --the silo has left--> the loop ends
 *
 * The silo is JOINING until the check passes. A status only moves forward. So if the check fails later, the silo leaves
 * and joins again, while the program goes on. It stays if the other silos are no better.
 *
 * A program that ends with an error before it got the signal to stop has crashed. If no tracker answers, the program
 * runs, and the wrapper waits for a drain only if the silo has had pinned users. */
#include "client/qvtctl/wrapper/wrapper.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/minmax.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/wrapper/identity.h"
#include "client/qvtctl/wrapper/periodic_command.h"
#include "client/qvtctl/wrapper/pin_wait.h"
#include "client/qvtctl/wrapper/signals.h"
#include "client/qvtctl/wrapper/totals.h"
#include "client/qvtctl/cli/session.h"

enum {
    FAILURES_TO_WITHDRAW = 2,  /* the silo may withdraw after so many failed checks in a row */
    FAILURES_AMONG_OTHERS = 4, /* by then, other silos with the same trouble have said so */
    ZEROS_TO_WARN = 30,        /* the wrapper warns after so many readings of --calls without a call */
    PORT_PAUSE_MS = 100,
    ADDRESS_PAUSE_MS = 1000,
    CUT_MS = 5000,            /* the time to begin a move again, and to cut its requests */
    LOOK_EVERY_MS = 50,       /* how often the wrapper looks for something that does not wake it */
    PINS_EVERY_MS = 400,      /* how often it looks for pinned users */
    NEWCOMERS_MS = 200,       /* proxies may pin new users for so long after a drain has begun */
    PINS_END_MS = 1500,       /* within this time, the proxies have ended the pins and have said so */
    START_PATIENCE_MS = 3000, /* for so long, the log does not mention that a new program is not ready */
    EXIT_CANNOT_RUN = 126,    /* a shell uses the same two exit codes */
    EXIT_NO_PROGRAM = 127
};

enum stage { SERVING, DRAINING, STOPPING, EVICTING, LINGERING, LEAVING };

enum { CHECK, CALLS, SAVE, PERIODIC_COUNT };

struct wrapper {
    const struct wrapper_options *options;
    struct process program;
    struct member member;
    struct periodic_command commands[PERIODIC_COUNT];
    struct totals totals;
    struct pin_wait pin_wait;
    enum proto_drain_pins pins; /* what this drain does with pins */
    int64_t late_ms;            /* when --on-drain stops waiting for open requests */
    int64_t stopped_ms;         /* when DRAINING began */
    int signals;
    int wake;        /* an eventfd for the lookout and the handover */
    bool is_waiting; /* the wrapper waits for something that does not wake it */
    enum stage stage;
    int64_t now_ms;
    int64_t started_ms;
    int64_t deadline_ms; /* when the stage's time is over; INT64_MAX: none */
    int64_t port_due_ms;
    int64_t join_due_ms;       /* when the wrapper next looks for the address; INT64_MAX: the silo has begun to join */
    int64_t drain_repeated_ms; /* when the wrapper last repeated its wish to drain */
    int64_t drain_since_ms;    /* when the wrapper learned of the drain; 0: the silo does not drain */
    int64_t alone_since_ms;    /* when the last caller stopped choosing the silo; 0: callers may choose it */
    int stop_signal;           /* the signal that began DRAINING */
    unsigned failures;         /* how many checks in a row have failed */
    unsigned zeros;            /* readings of --calls before the first call */
    bool is_ready;             /* the last check has passed */
    bool was_ready;
    bool has_logged_port; /* the log has said that the silo waits for its port */
    bool has_logged_others;
    bool is_saved;   /* --on-drain has passed in this drain */
    bool is_drained; /* nothing is left to wait for in this drain */
    int exit_code;
};

/* --- the check --- */

static bool is_slow_to_start(const struct wrapper *wrapper)
{
    return wrapper->now_ms - wrapper->started_ms >= START_PATIENCE_MS;
}

static bool wants_checks(const struct wrapper *wrapper)
{
    return wrapper->stage == SERVING && wrapper->member.silo != NULL;
}

static bool probes_port(const struct wrapper *wrapper)
{
    return wrapper->options->check == NULL && wants_checks(wrapper);
}

static void record_check(struct wrapper *wrapper, bool has_passed)
{
    wrapper->is_ready = has_passed;
    if (has_passed) {
        wrapper->failures = 0;
        wrapper->has_logged_others = false;
    } else {
        wrapper->failures++;
    }
    wrapper->options->lookout->others = OTHERS_UNKNOWN;

    if (wrapper->failures == 1 && wrapper->member.state.is_offered) {
        member_ask_tracker(&wrapper->member); /* withdraw needs to know whether the silo drains */
    }
}

static void try_port(struct wrapper *wrapper)
{
    const qvt_silo_options *silo = &wrapper->options->member.silo;
    const enum port_state state = port_probe(silo->address, silo->port);
    if (state != PORT_UNKNOWN) {
        record_check(wrapper, state == PORT_OPEN);
    }

    const bool is_offered = wrapper->is_ready || wrapper->member.state.is_offered;
    wrapper->port_due_ms = wrapper->now_ms + (is_offered ? wrapper->options->interval_ms : PORT_PAUSE_MS);

    if (!wrapper->was_ready && !wrapper->is_ready && !wrapper->has_logged_port && is_slow_to_start(wrapper)) {
        wrapper->has_logged_port = true;
        report_notice("the silo stays JOINING until %s takes connections on port %u", silo->address,
                      (unsigned)silo->port);
    }
}

static void run_check(struct wrapper *wrapper)
{
    struct periodic_command *check = &wrapper->commands[CHECK];
    const enum periodic_result result = periodic_command_advance(check, wants_checks(wrapper), wrapper->now_ms);
    if (result == PERIODIC_PASSED) {
        if (check->has_complained) {
            report_notice("--check passes");
        }
        check->has_complained = false;
        record_check(wrapper, true);
    } else if (result == PERIODIC_FAILED) {
        if (wrapper->was_ready || is_slow_to_start(wrapper)) {
            periodic_command_complain(check, check->fault);
        }
        record_check(wrapper, false);
    }

    member_set_unhealthy(&wrapper->member, wrapper->options->check != NULL && wrapper->member.state.is_offered &&
                                               wrapper->failures >= FAILURES_TO_WITHDRAW);
}

/* If the check fails on all silos, the cause is something that they share, and they may still serve most requests. Each
 * silo reports that it is unhealthy before it looks at the others. So the last one that looks stays. */
static bool must_withdraw(struct wrapper *wrapper)
{
    struct lookout *lookout = wrapper->options->lookout;
    if (wrapper->options->check == NULL) {
        return true;
    }

    if (lookout->others == OTHERS_UNKNOWN) {
        lookout_ask_others(lookout, wrapper->now_ms);
    } else if (lookout->others == OTHERS_UNWELL && !wrapper->has_logged_others) {
        wrapper->has_logged_others = true;
        report_notice("the silo goes on serving, because no other silo is healthy");
    }

    return lookout->others == OTHERS_NONE ||
           (lookout->others == OTHERS_WELL && wrapper->failures >= FAILURES_AMONG_OTHERS);
}

/* A silo that drains does not leave, because its next incarnation would not drain. While the tracker is unreachable,
 * the silo cannot leave, and its next registration would count as a crash. */
static void withdraw(struct wrapper *wrapper)
{
    struct member *member = &wrapper->member;
    if (member->state.drain == QVT_DRAIN_QUEUED) {
        member_drain(member);
    } else if (member->state.drain == QVT_DRAIN_NONE && !member->state.is_leaving && member_is_answered(member) &&
               must_withdraw(wrapper)) {
        report_notice("the silo is JOINING again until %s",
                      wrapper->options->check != NULL ? "--check passes" : "its port takes connections");
        member_leave(member, false);
    }
}

static void update_readiness(struct wrapper *wrapper)
{
    struct member *member = &wrapper->member;
    if (probes_port(wrapper) && wrapper->now_ms >= wrapper->port_due_ms) {
        try_port(wrapper);
    }
    run_check(wrapper);
    wrapper->was_ready |= wrapper->is_ready;

    if (wrapper->stage != SERVING) {
        return;
    }
    if (wrapper->is_ready && member->state.gate == GATE_OFFER) {
        member_let_pass(member);
    } else if (wrapper->failures >= FAILURES_TO_WITHDRAW && member->state.is_offered) {
        withdraw(wrapper);
    }
}

/* --- the calls --- */

static void report_calls(struct wrapper *wrapper, struct new_calls calls)
{
    const qvt_silo_options *silo = &wrapper->options->member.silo;
    for (size_t i = 0; i < silo->version_count && wrapper->member.silo != NULL; i++) {
        qvt_client_note_calls(qvt_silo_client(wrapper->member.silo), silo->versions[i].actor_type, calls.ok,
                              calls.failed);
    }
}

static void count_calls(struct wrapper *wrapper)
{
    struct periodic_command *command = &wrapper->commands[CALLS];
    struct new_calls calls;
    const enum periodic_result result =
        periodic_command_advance(command, wrapper->was_ready && wrapper->stage <= DRAINING, wrapper->now_ms);

    if (result == PERIODIC_FAILED) {
        periodic_command_complain(command, command->fault);
    } else if (result == PERIODIC_PASSED && !totals_read(&wrapper->totals, command->output, &calls)) {
        periodic_command_complain(command, "must print two numbers: all calls, and the failed ones among them");
    } else if (result == PERIODIC_PASSED) {
        command->has_complained = false;
        report_calls(wrapper, calls);
        if (wrapper->totals.calls != 0) {
            return;
        }

        wrapper->zeros++;
        if (wrapper->zeros == ZEROS_TO_WARN) {
            report_notice("warning: --calls still prints 0 calls, so the guard cannot judge this version; "
                          "if the program gets requests, check the command");
        }
    }
}

/* --- drains and the end --- */

static void enter_stage(struct wrapper *wrapper, enum stage stage)
{
    const bool has_deadline = stage == DRAINING || stage == EVICTING || stage == LINGERING;
    wrapper->stage = stage;
    wrapper->deadline_ms = has_deadline ? wrapper->now_ms + wrapper->options->drain_timeout_ms : INT64_MAX;
}

static void signal_program(const struct wrapper *wrapper, int otherwise)
{
    const int chosen = wrapper->options->stop_signal;
    process_signal_group(&wrapper->program, chosen != 0 ? chosen : otherwise);
}

static void stop_program(struct wrapper *wrapper, int number)
{
    signal_program(wrapper, number);
    enter_stage(wrapper, STOPPING);
}

/* Without a tracker, callers cannot learn of a drain, so waiting for them is no use. */
static bool is_without_drain(const struct wrapper *wrapper)
{
    const struct member_state *state = &wrapper->member.state;
    return wrapper->stage == DRAINING &&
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

static bool may_have_pins(const struct wrapper *wrapper)
{
    return wrapper->options->member.homes == NULL && wrapper->member.state.is_offered && wrapper->stage <= DRAINING;
}

/* When a drain that waits for pinned users must be over. An operator's time replaces --drain-timeout until a signal
 * comes. */
static int64_t pinned_due_ms(const struct wrapper *wrapper)
{
    const struct lookout_drain *drain = &wrapper->options->lookout->drain;
    const bool is_fixed = drain->due_ms != 0 && drain->asked_ms >= wrapper->drain_since_ms;
    const int64_t due_ms = is_fixed ? drain->due_ms : wrapper->drain_since_ms + wrapper->options->pinned_timeout_ms;
    if (wrapper->stage == DRAINING) {
        return earlier_of(due_ms, wrapper->stopped_ms + wrapper->options->pinned_timeout_ms);
    }
    return due_ms;
}

/* Why the drain need not keep pins any more, or NULL. The last part of its time is for open requests and --on-drain. */
static const char *why_pins_end(const struct wrapper *wrapper, int64_t due_ms)
{
    const struct wrapper_options *options = wrapper->options;
    const struct lookout *lookout = options->lookout;
    const struct pins_view pins = lookout_pins(lookout);
    const int64_t since_ms = wrapper->drain_since_ms, used_ms = wrapper->pin_wait.used_ms, span_ms = due_ms - since_ms;

    const bool is_reported = member_is_unreachable(&wrapper->member) && lookout_summary(lookout, since_ms).is_known &&
                             (!pins.is_taken || pins.reported_ms >= since_ms + NEWCOMERS_MS);
    int64_t rest_ms;
    bool is_idle;
    if (used_ms == 0) {
        rest_ms = span_ms;
        is_idle = is_reported || is_without_drain(wrapper) || lookout->has_failed;
    } else {
        rest_ms = span_ms / 10 + (options->on_drain != NULL ? 2 * PINS_END_MS : PINS_END_MS);
        is_idle = is_reported && pins.reported_ms - used_ms >= options->pin_idle_ms;
    }

    if (due_ms - wrapper->now_ms <= shorter_of(shorter_of(rest_ms, span_ms / 2), DRAIN_TIMEOUT_US / 1000)) {
        return "the drain's time is nearly over";
    }
    if (lookout->drain.asked_ms >= since_ms && lookout->drain.pins == DRAIN_PINS_ENDED) {
        return "the tracker has ended them";
    }
    if (!may_have_pins(wrapper) || (pins.is_rolled_back && !pins.is_taken)) {
        return "no proxy sends users to the silo";
    }
    return is_idle ? "no user has come for --pin-idle" : NULL;
}

/* Moves the drain's pins from KEPT to ENDED, through AWAITED if the silo has had pinned users. After the wait, the rest
 * of the drain has at most drain_timeout_ms. */
static void advance_pins(struct wrapper *wrapper)
{
    const struct wrapper_options *options = wrapper->options;
    const int64_t now_ms = wrapper->now_ms;
    const bool drains = wrapper->drain_since_ms != 0, has_waited = wrapper->pins == DRAIN_PINS_AWAITED;
    pin_wait_update(&wrapper->pin_wait, options->lookout, drains && wrapper->pins != DRAIN_PINS_ENDED, now_ms);
    if (!drains || wrapper->pins == DRAIN_PINS_ENDED) {
        wrapper->pins = drains ? DRAIN_PINS_ENDED : DRAIN_PINS_KEPT;
        return;
    }

    const bool had_pins = wrapper->pin_wait.used_ms != 0;
    const int64_t due_ms = had_pins ? pinned_due_ms(wrapper) : wrapper->drain_since_ms + options->drain_timeout_ms;
    const char *why = why_pins_end(wrapper, due_ms);
    if (why != NULL) {
        wrapper->pins = DRAIN_PINS_ENDED;
    } else {
        wrapper->pins = had_pins ? DRAIN_PINS_AWAITED : DRAIN_PINS_KEPT;
    }

    wrapper->late_ms =
        ((has_waited ? now_ms : wrapper->drain_since_ms) + earlier_of(due_ms, now_ms + options->drain_timeout_ms)) / 2;
    if (had_pins && wrapper->stage == DRAINING) {
        wrapper->deadline_ms = wrapper->stopped_ms + options->pinned_timeout_ms;
        if (why != NULL) {
            wrapper->deadline_ms = earlier_of(wrapper->deadline_ms, now_ms + options->drain_timeout_ms);
        }
    }

    if (why != NULL && has_waited) {
        wrapper->late_ms = later_of(wrapper->late_ms, now_ms + PINS_END_MS);
        report_notice("the pins end, because %s", why);
    } else if (wrapper->pins == DRAIN_PINS_AWAITED && !has_waited) {
        report_notice("the drain waits for pinned users, until none has come for %g s, and at most for %.0f s",
                      options->pin_idle_ms / 1000.0, (double)(due_ms - now_ms) / 1000);
    }
}

/* If no proxy pins users to the silo, there is nothing to send. A tracker that was unreachable when the signal came
 * must still learn of the drain. */
static void send_pins(struct wrapper *wrapper)
{
    struct lookout *lookout = wrapper->options->lookout;
    const bool waits = wrapper->pins == DRAIN_PINS_AWAITED;
    if (wrapper->pin_wait.used_ms != 0 || lookout_pins(lookout).is_taken) {
        lookout_send_pins(lookout, member_incarnation(&wrapper->member), wrapper->pins,
                          waits ? pinned_due_ms(wrapper) - wrapper->now_ms : 0);
    }

    if (waits && wrapper->stage == DRAINING && lookout->drain.asked_ms > wrapper->drain_repeated_ms) {
        wrapper->drain_repeated_ms = wrapper->now_ms;
        member_drain(&wrapper->member);
    }
}

/* How far a drain is. */
struct drain_view {
    bool may_save; /* no request changes the program's state any more */
    bool is_stale; /* requests may have changed the state since it was saved */
    bool is_over;  /* the silo has nothing left but to save */
};

/* While the slots of a silo with --on-drain leave, the proxies hold all its requests. */
static struct drain_view view_leaving_slots(const struct wrapper *wrapper)
{
    const struct handover *handover = wrapper->options->handover;
    const struct proxies_summary proxies = lookout_summary(wrapper->options->lookout, wrapper->drain_since_ms);
    const bool has_begun = wrapper->commands[SAVE].is_running;
    const bool is_routed = proxies.is_routed || (handover != NULL && wrapper->now_ms < handover->kept_until_ms);
    const bool is_held = proxies.is_known && !is_routed && !proxies.is_busy;

    return (struct drain_view){
        .may_save = !is_routed && (has_begun || (is_held && handover != NULL && handover->has_waiting)),
        .is_stale = is_routed,
    };
}

/* Proxies go on sending requests for slots that no other silo can take. An open request that takes very long must leave
 * time for the save. */
static struct drain_view view_callers(const struct wrapper *wrapper, bool has_slots)
{
    const struct lookout *lookout = wrapper->options->lookout;
    const struct proxies_summary proxies = lookout_summary(lookout, wrapper->alone_since_ms);
    const bool is_alone = wrapper->alone_since_ms != 0;
    const bool is_idle = is_without_drain(wrapper) || lookout->has_failed ||
                         (proxies.is_known && !proxies.is_busy && (has_slots || !proxies.is_routed));
    const bool is_late = wrapper->now_ms >= wrapper->late_ms;

    const bool is_over = is_alone && (is_idle || wrapper->is_drained);
    return (struct drain_view){.may_save = is_over || (is_alone && (is_late || wrapper->commands[SAVE].is_running)),
                               .is_over = is_over};
}

/* The lookout may learn of a drain before a heartbeat does. */
static struct drain_view view_drain(struct wrapper *wrapper)
{
    const struct handover *handover = wrapper->options->handover;
    const struct member *member = &wrapper->member;
    const bool has_had_pins = wrapper->pin_wait.used_ms != 0 || lookout_pins(wrapper->options->lookout).is_taken;
    const bool lookout_sees_drain = (handover != NULL || has_had_pins) &&
                                    lookout_summary(wrapper->options->lookout, wrapper->now_ms - 1000).is_draining;
    const bool drains =
        wrapper->stage == DRAINING ||
        (wrapper->stage == SERVING && (member->state.drain >= QVT_DRAIN_ANNOUNCED || lookout_sees_drain));

    struct member_slots slots = {.count = 0};
    if (drains) {
        slots = member_slots(member);
    }
    const bool has_leaving_slots = slots.can_leave && !is_without_drain(wrapper);

    if (drains && lookout_sees_drain && wrapper->drain_since_ms == 0 && member->silo != NULL) {
        member_ask_tracker(&wrapper->member); /* the answer has the drain's time */
    }

    update_since(&wrapper->drain_since_ms, drains, wrapper->now_ms);
    advance_pins(wrapper);
    update_since(&wrapper->alone_since_ms,
                 wrapper->pins == DRAIN_PINS_ENDED && !has_leaving_slots &&
                     (member_is_unreachable(member) || is_without_drain(wrapper)),
                 wrapper->now_ms);

    if (!drains) {
        return (struct drain_view){.is_stale = true};
    }
    if (has_leaving_slots) {
        return view_leaving_slots(wrapper);
    }
    return view_callers(wrapper, slots.count > 0);
}

static enum handover_save advance_save(struct wrapper *wrapper, const struct drain_view *view)
{
    struct periodic_command *save = &wrapper->commands[SAVE];
    wrapper->is_saved &= !view->is_stale;
    const bool is_due = !wrapper->is_saved && wrapper->was_ready && save->text != NULL;

    const enum periodic_result result = periodic_command_advance(save, is_due && view->may_save, wrapper->now_ms);
    save->has_complained &= wrapper->drain_since_ms != 0;
    if (result == PERIODIC_FAILED) {
        periodic_command_complain(save, save->fault);
        return SAVE_FAILED;
    }

    wrapper->is_saved |= result == PERIODIC_PASSED;
    if (!is_due || wrapper->is_saved) {
        return SAVE_NEEDLESS;
    }
    return save->is_running ? SAVE_RUNNING : SAVE_DUE;
}

/* Whether the slots need the rest of a time span to leave. A few slots need one --give and one --take. Many slots and
 * --on-drain take an unknown time, so they get half of the span. */
static bool is_short_of_time(const struct wrapper *wrapper, int64_t due_ms, int64_t span_ms)
{
    const struct wrapper_options *options = wrapper->options;
    const bool is_one_run = options->on_drain == NULL && member_slots(&wrapper->member).count <= HANDOVER_RUNNERS;
    const int64_t needed_ms = is_one_run ? CUT_MS + 2 * (int64_t)options->check_timeout_ms : INT64_MAX;
    return due_ms - wrapper->now_ms <= shorter_of(needed_ms, span_ms / 2);
}

static void advance_moves(struct wrapper *wrapper, enum handover_save save)
{
    struct handover *handover = wrapper->options->handover;
    const bool is_port_closed = wrapper->options->check == NULL && wrapper->failures >= FAILURES_TO_WITHDRAW;
    const struct handover_facts facts = {
        .lookout = wrapper->options->lookout,
        .save = save,
        .is_draining = wrapper->drain_since_ms != 0,
        .is_program_down = wrapper->stage > DRAINING || is_port_closed || wrapper->member.silo == NULL,
        .client = wrapper->member.silo != NULL ? qvt_silo_client(wrapper->member.silo) : NULL,
        .now_ms = wrapper->now_ms,
    };

    const int64_t due_ms = wrapper->member.state.drain_due_ms;
    handover->is_late =
        (wrapper->stage == DRAINING &&
         is_short_of_time(wrapper, wrapper->deadline_ms, wrapper->options->drain_timeout_ms)) ||
        (facts.is_draining && due_ms != 0 && is_short_of_time(wrapper, due_ms, due_ms - wrapper->drain_since_ms));

    handover_advance(handover, &facts);
    wrapper->is_waiting |= handover->is_busy;
}

static void advance_drain(struct wrapper *wrapper)
{
    const struct handover *handover = wrapper->options->handover;
    const struct drain_view view = view_drain(wrapper);
    const enum handover_save save = advance_save(wrapper, &view);
    wrapper->is_drained = view.is_over && save == SAVE_NEEDLESS;
    wrapper->is_waiting = wrapper->drain_since_ms != 0 && !wrapper->is_drained && wrapper->pins != DRAIN_PINS_AWAITED;

    if (wrapper->is_drained && wrapper->member.state.gate == GATE_EMPTY) {
        member_let_pass(&wrapper->member);
    }
    if (wrapper->is_drained && wrapper->stage == DRAINING) {
        stop_program(wrapper, wrapper->stop_signal);
    }

    const bool awaits_proxies = wrapper->is_waiting && !is_without_drain(wrapper);
    if (handover != NULL) {
        advance_moves(wrapper, save);
    }

    const bool is_urgent = awaits_proxies || (handover != NULL && handover->has_waiting);
    send_pins(wrapper);
    if (is_urgent || may_have_pins(wrapper)) {
        lookout_ask_proxies(wrapper->options->lookout, member_incarnation(&wrapper->member), is_urgent,
                            wrapper->now_ms);
    }
}

static void enforce_deadline(struct wrapper *wrapper)
{
    if (wrapper->now_ms < wrapper->deadline_ms) {
        return;
    }
    if (wrapper->stage == DRAINING) {
        report_notice("--drain-timeout is over, so the program gets the signal now");
        stop_program(wrapper, wrapper->stop_signal);
    } else {
        report_notice("--drain-timeout is over, so the program is killed");
        process_signal_group(&wrapper->program, SIGKILL);
        wrapper->deadline_ms = INT64_MAX;
    }
}

/* The name of a stopped container does not resolve. The silo could not register then, so it waits and guesses no
 * address. */
static void join_with_address(struct wrapper *wrapper)
{
    const struct wrapper_options *options = wrapper->options;
    if (options->found_address == NULL || identity_find_address(options->found_address, &options->member.client)) {
        wrapper->join_due_ms = INT64_MAX;
        member_join(&wrapper->member);
        return;
    }

    if (wrapper->join_due_ms == 0) {
        report_notice("the silo registers when the tracker's address %s resolves and has a route",
                      options->member.client.endpoints[0]);
    }
    wrapper->join_due_ms = session_now_ms() + ADDRESS_PAUSE_MS;
}

/* If the silo has left by itself, libqvt has logged why. */
static void update_membership(struct wrapper *wrapper)
{
    const struct member_state *state = &wrapper->member.state;
    if (wrapper->stage == SERVING && wrapper->now_ms >= wrapper->join_due_ms) {
        join_with_address(wrapper);
        wrapper->now_ms = session_now_ms();
    }

    if (wrapper->stage == SERVING && state->has_left && state->is_leaving && !state->is_superseded) {
        member_join(&wrapper->member);
    }

    if (wrapper->stage <= DRAINING && (state->is_superseded || (state->has_left && !state->is_leaving))) {
        report_notice("the program is stopped, because its silo cannot be registered");
        signal_program(wrapper, SIGTERM);
        enter_stage(wrapper, EVICTING);
    }
}

static void leave(struct wrapper *wrapper, bool has_crashed)
{
    process_end(&wrapper->program);
    member_leave(&wrapper->member, has_crashed);
    enter_stage(wrapper, LEAVING);
}

/* A start script may end at the signal, while the server that it has started needs time. */
static void on_program_end(struct wrapper *wrapper, int exit_code)
{
    wrapper->exit_code = wrapper->stage == EVICTING ? EXIT_REFUSED : exit_code;
    if (wrapper->stage > DRAINING) {
        enter_stage(wrapper, LINGERING);
        return;
    }

    leave(wrapper, exit_code != 0);
    if (exit_code != 0) {
        report_notice("the program has crashed with exit code %d", exit_code);
    }
}

static void check_process_group(struct wrapper *wrapper)
{
    if (wrapper->stage == LINGERING && !process_group_lives(&wrapper->program)) {
        leave(wrapper, false);
    }
    wrapper->is_waiting |= wrapper->stage == LINGERING;
}

/* --- signals --- */

static void reap_children(struct wrapper *wrapper)
{
    struct handover *handover = wrapper->options->handover;
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (size_t i = 0; i < PERIODIC_COUNT; i++) {
            periodic_command_on_exit(&wrapper->commands[i], pid, process_exit_code(status));
        }
        for (size_t i = 0; handover != NULL && i < HANDOVER_RUNNERS; i++) {
            periodic_command_on_exit(&handover->runners[i].command, pid, process_exit_code(status));
        }
        if (pid == wrapper->program.pid) {
            on_program_end(wrapper, process_exit_code(status));
        }
    }
}

static void on_signal(struct wrapper *wrapper, struct caught_signal caught)
{
    const bool is_stop = caught.number == SIGTERM || caught.number == SIGINT || caught.number == SIGQUIT;
    if (caught.number == SIGCHLD) {
        reap_children(wrapper);
    } else if (is_stop && wrapper->stage == SERVING) {
        report_notice("the silo drains before the program gets the signal; a second signal does not wait");
        wrapper->stop_signal = caught.number;
        wrapper->stopped_ms = wrapper->now_ms;
        member_drain(&wrapper->member);
        enter_stage(wrapper, DRAINING);
    } else if (is_stop && wrapper->stage == DRAINING) {
        stop_program(wrapper, caught.number);
    } else if (is_stop && wrapper->stage == LINGERING) {
        leave(wrapper, false);
    } else if (is_stop) {
        process_signal_group(&wrapper->program, caught.number);
    } else {
        signals_pass_on(&wrapper->program, caught);
    }
}

/* --- the loop --- */

static void await_work(const struct wrapper *wrapper)
{
    const struct handover *handover = wrapper->options->handover;
    struct pollfd sources[3 + PERIODIC_COUNT + HANDOVER_RUNNERS] = {
        {wrapper->signals, POLLIN, 0}, {wrapper->member.events[0], POLLIN, 0}, {wrapper->wake, POLLIN, 0}};
    nfds_t count = 3;
    eventfd_t wakes;

    int64_t due_ms =
        earlier_of(wrapper->deadline_ms, wrapper->now_ms + (wrapper->is_waiting ? LOOK_EVERY_MS : INT32_MAX));
    if (may_have_pins(wrapper)) {
        due_ms = earlier_of(due_ms, wrapper->now_ms + PINS_EVERY_MS);
    }
    if (wrapper->stage == SERVING) {
        due_ms = earlier_of(due_ms, wrapper->join_due_ms);
    }
    if (probes_port(wrapper)) {
        due_ms = earlier_of(due_ms, wrapper->port_due_ms);
    }

    for (size_t i = 0; i < PERIODIC_COUNT; i++) {
        sources[count++] = (struct pollfd){periodic_command_descriptor(&wrapper->commands[i]), POLLIN, 0};
        due_ms = earlier_of(due_ms, periodic_command_due_ms(&wrapper->commands[i]));
    }
    for (size_t i = 0; handover != NULL && i < HANDOVER_RUNNERS; i++) {
        sources[count++] = (struct pollfd){periodic_command_descriptor(&handover->runners[i].command), POLLIN, 0};
    }

    const int64_t left_ms = due_ms - session_now_ms();
    (void)poll(sources, count, (int)longer_of(left_ms, 0));
    (void)eventfd_read(wrapper->wake, &wakes);
}

/* Any thread may call this. */
static void wake_loop(void *data)
{
    (void)eventfd_write(((const struct wrapper *)data)->wake, 1);
}

static void run_due_steps(struct wrapper *wrapper)
{
    struct caught_signal caught;
    wrapper->now_ms = session_now_ms();
    member_read_events(&wrapper->member);
    lookout_apply_answer(wrapper->options->lookout);
    while (signals_next(wrapper->signals, &caught)) {
        on_signal(wrapper, caught);
    }

    update_membership(wrapper);
    enforce_deadline(wrapper);
    update_readiness(wrapper);
    count_calls(wrapper);
    advance_drain(wrapper);
    check_process_group(wrapper);
}

static void supervise(struct wrapper *wrapper)
{
    char pid[24];
    snprintf(pid, sizeof pid, "%ld", (long)wrapper->program.pid);
    (void)setvbuf(stderr, NULL, _IOLBF, 0); /* the program must not write into the middle of a line */
    (void)setenv("QVT_PROGRAM_PID", pid, 1);

    wrapper->started_ms = session_now_ms();
    wrapper->options->lookout->call.on_done = wake_loop;
    wrapper->options->lookout->call.data = wrapper;
    if (wrapper->options->handover != NULL) {
        wrapper->options->handover->wake = wake_loop;
        wrapper->options->handover->data = wrapper;
    }

    join_with_address(wrapper);
    run_due_steps(wrapper);
    while (wrapper->stage != LEAVING || !wrapper->member.state.has_left) {
        await_work(wrapper);
        run_due_steps(wrapper);
    }
}

int wrapper_run(const struct wrapper_options *options)
{
    static const int streams[3] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    const uint32_t pause_ms = options->interval_ms;
    struct wrapper wrapper = {
        .options = options,
        .commands[CHECK] = {.flag = "--check", options->check, pause_ms, options->check_timeout_ms},
        .commands[CALLS] = {.flag = "--calls", options->calls, pause_ms, options->check_timeout_ms, true},
        .commands[SAVE] =
            {.flag = "--on-drain", options->on_drain, pause_ms, options->drain_timeout_ms, .method = "POST"},
        .signals = signals_catch(),
        .wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
        .deadline_ms = INT64_MAX,
    };

    if (wrapper.signals < 0 || wrapper.wake < 0 || !member_init(&wrapper.member, &options->member)) {
        return (int)report(EXIT_REFUSED, "cannot watch over a program: %s", strerror(errno));
    }

    const int failure = process_start(&wrapper.program, options->program, streams);
    if (failure == 0) {
        supervise(&wrapper);
    } else {
        report_notice("cannot run '%s': %s", options->program[0], strerror(failure));
        wrapper.exit_code = failure == ENOENT ? EXIT_NO_PROGRAM : EXIT_CANNOT_RUN;
    }

    member_deinit(&wrapper.member);
    (void)async_call_finish(&options->lookout->call, true);
    (void)close(wrapper.wake);
    (void)close(wrapper.signals);
    return wrapper.exit_code;
}
