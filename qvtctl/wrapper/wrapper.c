/* The wrapper's loop. It waits for signals, for events of the silo and for its commands, and then takes the steps that
 * are due.
 *
 *   SERVING --SIGTERM, SIGINT, SIGQUIT, or the signal of --stop-signal--> DRAINING
 *   DRAINING --no caller, pinned user, open request or slot is left, and --on-drain has passed--> STOPPING
 *   DRAINING --a second signal, or --drain-timeout is over--> STOPPING
 *   SERVING, DRAINING --the silo is refused or superseded, or visitors can reach --give--> EVICTING
 *   STOPPING, EVICTING --the program ends, but not the rest of its group--> LINGERING
 *   any --the program and its group end--> LEAVING --the silo has left--> the loop ends
 *
 * The repeat of a stop signal is ignored, and the program does not get it (base/stop_signal.h).
 *
 * A program that ends with an error before it got the signal to stop has crashed. If no tracker answers, the program
 * runs, and a drain waits only for pinned users. readiness.c decides when the silo is offered, and silo_drain.c has the
 * steps of a drain. */
#include "qvtctl/wrapper/wrapper.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/minmax.h"
#include "base/stop_signal.h"
#include "qvtctl/cli/new_cluster.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/session.h"
#include "qvtctl/system/signals.h"
#include "qvtctl/wrapper/exposure_check.h"
#include "qvtctl/wrapper/own_address.h"
#include "qvtctl/wrapper/periodic_command.h"
#include "qvtctl/wrapper/readiness.h"
#include "qvtctl/wrapper/silo_drain.h"
#include "qvtctl/wrapper/totals.h"

enum {
    ZEROS_TO_WARN = 30, /* the wrapper warns after so many readings of --calls without a call */
    PORT_PAUSE_MS = 100,
    ADDRESS_PAUSE_MS = 1000,
    GROUP_PAUSE_MS = 50,      /* the end of the program's group does not wake the wrapper */
    START_PATIENCE_MS = 3000, /* for so long, the log does not mention that a new program is not ready */
    EXIT_CANNOT_RUN = 126,    /* a shell uses the same two exit codes */
    EXIT_NO_PROGRAM = 127
};

enum stage { SERVING, DRAINING, STOPPING, EVICTING, LINGERING, LEAVING };

enum { CHECK, CALLS, SAVE, PERIODIC_COUNT };

struct wrapper {
    const struct wrapper_options *options;
    struct process program;
    struct membership membership;
    struct periodic_command commands[PERIODIC_COUNT];
    struct totals totals;
    struct readiness readiness;
    struct own_address address;
    struct exposure_check exposure;
    struct silo_drain drain;
    int signals;
    struct stop_signal stop;
    int wake; /* an eventfd for the poller and the handover */
    enum stage stage;
    int64_t now_ms;
    int64_t started_ms;
    int64_t deadline_ms; /* when the stage's time is over; INT64_MAX: none */
    int64_t port_due_ms;
    int64_t join_due_ms;   /* when the wrapper next looks for the address; INT64_MAX: the silo has begun to join */
    int64_t follow_due_ms; /* when it next checks an address that it has chosen; INT64_MAX: it has chosen none */
    int stop_signal;       /* the signal that began DRAINING */
    unsigned zeros;        /* readings of --calls before the first call */
    bool has_logged_port;  /* the log has said that the silo waits for its port */
    int exit_code;
};

/* --- stages --- */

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

static void evict(struct wrapper *wrapper, const char *why)
{
    report_notice("the program is stopped, because %s", why);
    signal_program(wrapper, SIGTERM);
    enter_stage(wrapper, EVICTING);
}

/* --- the check --- */

static bool is_slow_to_start(const struct wrapper *wrapper)
{
    return wrapper->now_ms - wrapper->started_ms >= START_PATIENCE_MS;
}

static bool wants_checks(const struct wrapper *wrapper)
{
    return wrapper->stage == SERVING && wrapper->membership.silo != NULL && !silo_drain_watches_port(&wrapper->drain);
}

static bool probes_port(const struct wrapper *wrapper)
{
    return wrapper->options->check == NULL && wants_checks(wrapper);
}

static void try_port(struct wrapper *wrapper)
{
    const qvt_silo_options *silo = &wrapper->options->membership.silo;
    const enum port_state state = port_probe(silo->address, silo->port);
    if (state != PORT_UNKNOWN) {
        readiness_record(&wrapper->readiness, state == PORT_OPEN ? CHECK_PASSED : CHECK_CLOSED);
    }

    const bool is_offered = wrapper->readiness.last == CHECK_PASSED || wrapper->membership.state.is_offered;
    wrapper->port_due_ms = wrapper->now_ms + (is_offered ? wrapper->options->interval_ms : PORT_PAUSE_MS);

    if (!wrapper->readiness.was_ready && !wrapper->has_logged_port && is_slow_to_start(wrapper)) {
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
        if (check->has_logged_fault) {
            report_notice("--check passes");
        }
        check->has_logged_fault = false;
        readiness_record(&wrapper->readiness, CHECK_PASSED);
    } else if (result == PERIODIC_FAILED) {
        if (wrapper->readiness.was_ready || is_slow_to_start(wrapper)) {
            periodic_command_log_fault(check, check->fault);
        }
        readiness_record(&wrapper->readiness, CHECK_FAILED);
    }
}

static void update_readiness(struct wrapper *wrapper)
{
    if (probes_port(wrapper) && wrapper->now_ms >= wrapper->port_due_ms) {
        try_port(wrapper);
    }
    run_check(wrapper);
}

/* The silo is not offered before the exposure check has passed. */
static void offer_or_withdraw(struct wrapper *wrapper)
{
    enum exposure exposure = wrapper->exposure.result;
    if (wrapper->stage == SERVING && wrapper->readiness.last == CHECK_PASSED) {
        exposure = exposure_check_advance(&wrapper->exposure, wrapper->now_ms);
    } else {
        exposure_check_stop(&wrapper->exposure);
    }

    if (wrapper->stage == SERVING && exposure == EXPOSURE_FOUND) {
        evict(wrapper, "its silo must not get visitors");
    } else if (wrapper->stage == SERVING && exposure == EXPOSURE_NONE) {
        readiness_advance(&wrapper->readiness, wrapper->now_ms);
    }
}

/* --- the calls --- */

static void report_calls(struct wrapper *wrapper, struct new_calls calls)
{
    const qvt_silo_options *silo = &wrapper->options->membership.silo;
    for (size_t i = 0; i < silo->version_count && wrapper->membership.silo != NULL; i++) {
        qvt_client_note_calls(qvt_silo_client(wrapper->membership.silo), silo->versions[i].actor_type, calls.ok,
                              calls.failed);
    }
}

static void count_calls(struct wrapper *wrapper)
{
    struct periodic_command *command = &wrapper->commands[CALLS];
    struct new_calls calls;
    const bool is_wanted =
        wrapper->readiness.was_ready && wrapper->stage <= DRAINING && !silo_drain_watches_port(&wrapper->drain);
    const enum periodic_result result = periodic_command_advance(command, is_wanted, wrapper->now_ms);

    if (result == PERIODIC_FAILED) {
        periodic_command_log_fault(command, command->fault);
    } else if (result == PERIODIC_PASSED && !totals_read(&wrapper->totals, command->output, &calls)) {
        periodic_command_log_fault(command, "must print two numbers: all calls, and the failed ones among them");
    } else if (result == PERIODIC_PASSED) {
        command->has_logged_fault = false;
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

/* The answer about the proxies also names the tolerated endpoints. A silo with homes would ask only during a move. */
static void follow_tolerated_endpoints(struct wrapper *wrapper)
{
    const struct membership *membership = &wrapper->membership;
    if (wrapper->stage == SERVING && membership->state.is_offered && local_socket_is_served(membership->local_socket)) {
        tracker_poller_ask_proxies(wrapper->options->poller, membership_incarnation(membership), false,
                                   wrapper->now_ms);
    }
}

/* --- drains and the end --- */

static void advance_drain(struct wrapper *wrapper)
{
    const struct program_facts program = {
        .was_ready = wrapper->readiness.was_ready,
        .is_port_closed = readiness_is_port_closed(&wrapper->readiness),
        .is_ending = wrapper->stage > DRAINING,
    };
    silo_drain_advance(&wrapper->drain, program, wrapper->now_ms);

    if (wrapper->stage == DRAINING && wrapper->drain.is_drained) {
        stop_program(wrapper, wrapper->stop_signal);
    } else if (wrapper->stage == DRAINING) {
        wrapper->deadline_ms = wrapper->drain.deadline_ms;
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
    if (options->found_address == NULL || own_address_choose(&wrapper->address)) {
        wrapper->join_due_ms = INT64_MAX;
        wrapper->follow_due_ms = options->found_address != NULL ? 0 : INT64_MAX;
        membership_join(&wrapper->membership);
        return;
    }

    if (wrapper->join_due_ms == 0) {
        report_notice("the silo registers when the tracker's address %s resolves and has a route",
                      options->membership.client.endpoints[0]);
    }
    wrapper->join_due_ms = session_now_ms() + ADDRESS_PAUSE_MS;
}

/* A silo that drains moves too, because its pinned users and its slots still need it. */
static void follow_address(struct wrapper *wrapper)
{
    if (wrapper->stage <= DRAINING && wrapper->now_ms >= wrapper->follow_due_ms) {
        own_address_follow(&wrapper->address, wrapper->now_ms);
        wrapper->now_ms = session_now_ms();
        wrapper->follow_due_ms = wrapper->now_ms + ADDRESS_PAUSE_MS;
    }
}

/* If the silo has left by itself, libqvt has logged why. */
static void update_membership(struct wrapper *wrapper)
{
    const struct membership_state *state = &wrapper->membership.state;
    if (wrapper->stage == SERVING && wrapper->now_ms >= wrapper->join_due_ms) {
        join_with_address(wrapper);
        wrapper->now_ms = session_now_ms();
    }

    if (wrapper->stage == SERVING && state->has_left && state->is_leaving && !state->is_superseded) {
        membership_join(&wrapper->membership);
    }

    if (wrapper->stage <= DRAINING && (state->is_superseded || (state->has_left && !state->is_leaving))) {
        evict(wrapper, "its silo cannot be registered");
    }
}

static void leave(struct wrapper *wrapper, bool has_crashed)
{
    process_end(&wrapper->program);
    membership_leave(&wrapper->membership, has_crashed);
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

/* A supervisor may send the program's own stop signal, such as WINCH for Apache. But a terminal sends WINCH whenever
 * its size changes. */
static bool is_stop_signal(const struct wrapper *wrapper, struct caught_signal caught)
{
    if (caught.number == SIGTERM || caught.number == SIGINT || caught.number == SIGQUIT) {
        return true;
    }
    return caught.number == wrapper->options->stop_signal && !caught.is_from_terminal;
}

/* A terminal sends one signal for each key, so a second one is never a repeat. */
static bool is_new_stop(struct wrapper *wrapper, struct caught_signal caught)
{
    const int64_t now_us = clock_monotonic_us(clock_system());
    if (caught.is_from_terminal) {
        stop_signal_record(&wrapper->stop, now_us);
        return true;
    }
    return stop_signal_counts(&wrapper->stop, now_us);
}

static void on_stop_signal(struct wrapper *wrapper, struct caught_signal caught)
{
    if (!is_new_stop(wrapper, caught)) {
        return;
    }

    if (wrapper->stage == SERVING) {
        report_notice("the silo drains before the program gets the signal; a second signal does not wait");
        wrapper->stop_signal = caught.number;
        silo_drain_begin_stop(&wrapper->drain, wrapper->now_ms);
        enter_stage(wrapper, DRAINING);
    } else if (wrapper->stage == DRAINING) {
        stop_program(wrapper, caught.number);
    } else if (wrapper->stage == LINGERING) {
        leave(wrapper, false);
    } else {
        process_signal_group(&wrapper->program, caught.number);
    }
}

static void on_signal(struct wrapper *wrapper, struct caught_signal caught)
{
    if (caught.number == SIGCHLD) {
        reap_children(wrapper);
    } else if (is_stop_signal(wrapper, caught)) {
        on_stop_signal(wrapper, caught);
    } else {
        signals_pass_on(&wrapper->program, caught);
    }
}

/* --- the loop --- */

/* The socket's thread starts with the first connection, so a program without a package does not pay for it. */
static void start_local_socket(struct local_socket *socket)
{
    qvt_error error;
    if (local_socket_start(socket, &error) != QVT_OK) {
        report_notice("%s", error.message);
    }
}

static void await_work(const struct wrapper *wrapper)
{
    struct local_socket *socket = wrapper->membership.local_socket;
    const struct handover *handover = wrapper->options->handover;
    struct pollfd sources[5 + PERIODIC_COUNT + HANDOVER_RUNNERS] = {
        {local_socket_descriptor(socket), POLLIN, 0},
        {wrapper->signals, POLLIN, 0},
        {wrapper->membership.events[0], POLLIN, 0},
        {wrapper->wake, POLLIN, 0},
        {periodic_command_descriptor(&wrapper->exposure.request), POLLIN, 0}};
    nfds_t count = 5;
    eventfd_t wakes;

    int64_t due_ms = earlier_of(wrapper->deadline_ms, silo_drain_due_ms(&wrapper->drain));
    due_ms = earlier_of(due_ms, periodic_command_due_ms(&wrapper->exposure.request));
    if (wrapper->stage == LINGERING) {
        due_ms = earlier_of(due_ms, wrapper->now_ms + GROUP_PAUSE_MS);
    }
    if (wrapper->stage == SERVING) {
        due_ms = earlier_of(due_ms, wrapper->join_due_ms);
    }
    if (wrapper->stage <= DRAINING) {
        due_ms = earlier_of(due_ms, wrapper->follow_due_ms);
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

    const int64_t left_ms = shorter_of(due_ms - session_now_ms(), INT32_MAX);
    (void)poll(sources, count, (int)longer_of(left_ms, 0));
    (void)eventfd_read(wrapper->wake, &wakes);
    if (sources[0].revents != 0) {
        start_local_socket(socket);
    }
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
    membership_read_events(&wrapper->membership);
    tracker_poller_apply_answer(wrapper->options->poller);
    while (signals_next(wrapper->signals, &caught)) {
        on_signal(wrapper, caught);
    }

    follow_address(wrapper);
    update_membership(wrapper);
    enforce_deadline(wrapper);
    update_readiness(wrapper);
    offer_or_withdraw(wrapper);
    count_calls(wrapper);
    advance_drain(wrapper);
    follow_tolerated_endpoints(wrapper);
    check_process_group(wrapper);
}

static void supervise(struct wrapper *wrapper)
{
    char pid[24];
    snprintf(pid, sizeof pid, "%ld", (long)wrapper->program.pid);
    (void)setenv("QVT_PROGRAM_PID", pid, 1);

    wrapper->started_ms = session_now_ms();
    wrapper->options->poller->call.on_done = wake_loop;
    wrapper->options->poller->call.data = wrapper;
    if (wrapper->options->handover != NULL) {
        wrapper->options->handover->wake = wake_loop;
        wrapper->options->handover->data = wrapper;
    }

    new_cluster_warn_before_silos(&wrapper->options->poller->call.settings);
    join_with_address(wrapper);
    run_due_steps(wrapper);
    while (wrapper->stage != LEAVING || !wrapper->membership.state.has_left) {
        await_work(wrapper);
        run_due_steps(wrapper);
    }
}

int wrapper_run(const struct wrapper_options *options)
{
    static const int streams[3] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    const uint32_t pause_ms = options->interval_ms;
    const struct silo_drain_options drain = {
        .poller = options->poller,
        .handover = options->handover,
        .log_prefix = "",
        .check_timeout_ms = options->check_timeout_ms,
        .drain_timeout_ms = options->drain_timeout_ms,
        .pinned_timeout_ms = options->pinned_timeout_ms,
        .pin_idle_ms = options->pin_idle_ms,
        .sees_port = true,
    };
    struct wrapper wrapper = {
        .options = options,
        .commands[CHECK] = {.flag = "--check", options->check, pause_ms, options->check_timeout_ms},
        .commands[CALLS] = {.flag = "--calls", options->calls, pause_ms, options->check_timeout_ms, true},
        .commands[SAVE] =
            {.flag = "--on-drain", options->on_drain, pause_ms, options->drain_timeout_ms, .method = "POST"},
        .readiness = {.membership = &wrapper.membership,
                      .poller = options->poller,
                      .log_prefix = "",
                      .condition = "--check passes"},
        .address = {.text = options->found_address, .membership = &wrapper.membership},
        .exposure = {.give = options->handover != NULL ? options->handover->give : NULL,
                     .silo = &options->membership.silo,
                     .timeout_ms = options->check_timeout_ms},
        .drain = {.options = &drain, .membership = &wrapper.membership, .save = &wrapper.commands[SAVE]},
        .signals = signals_catch(),
        .wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
        .deadline_ms = INT64_MAX,
        .follow_due_ms = INT64_MAX,
    };

    if (wrapper.signals < 0 || wrapper.wake < 0 || !membership_init(&wrapper.membership, &options->membership)) {
        return (int)report(EXIT_REFUSED, "cannot watch over a program: %s", strerror(errno));
    }

    const int failure = process_start(&wrapper.program, options->program, streams);
    if (failure == 0) {
        supervise(&wrapper);
    } else {
        report_notice("cannot run '%s': %s", options->program[0], strerror(failure));
        wrapper.exit_code = failure == ENOENT ? EXIT_NO_PROGRAM : EXIT_CANNOT_RUN;
    }

    silo_drain_deinit(&wrapper.drain);
    membership_deinit(&wrapper.membership);
    (void)async_call_finish(&options->poller->call, true);
    (void)close(wrapper.wake);
    (void)close(wrapper.signals);
    return wrapper.exit_code;
}
