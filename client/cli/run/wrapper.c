/* The wrapper's loop. It waits for signals, for news of the silo and for its commands, and then takes the steps that are due.
 *
 *   SERVING --SIGTERM, SIGINT--> DRAINING --no caller is left, and --on-drain has passed--> STOPPING
 *   DRAINING --a second signal, or --drain-timeout is over--> STOPPING
 *   SERVING, DRAINING --the silo is refused or superseded--> EVICTING
 *   any --the program ends--> LEAVING --the silo has left--> the loop ends
 *
 * The silo is JOINING until the check passes. A status only moves forward. So if the check fails later, the silo leaves and
 * joins again, while the program goes on.
 *
 * A program that ends with an error before it got the signal to stop has crashed. If no tracker answers, the program runs, and
 * the wrapper does not wait for a drain. */
#include "client/cli/run/wrapper.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/output/report.h"
#include "client/cli/run/chore.h"
#include "client/cli/run/port.h"
#include "client/cli/run/signals.h"
#include "client/cli/run/totals.h"
#include "client/cli/session.h"

enum {
    FAILURES_TO_WITHDRAW = 2, /* checks in a row */
    ZEROS_TO_WARN = 30,       /* readings of --calls */
    PORT_PAUSE_MS = 100,
    START_PATIENCE_MS = 3000, /* so long, the log does not mention that a new program is not ready */
    EXIT_CANNOT_RUN = 126,    /* this and the next one as in a shell */
    EXIT_NO_PROGRAM = 127
};

enum stage { SERVING, DRAINING, STOPPING, EVICTING, LEAVING };

enum { CHECK, CALLS, SAVE, CHORE_COUNT };

struct wrapper {
    const struct wrapper_options *options;
    struct process program;
    struct member member;
    struct chore chores[CHORE_COUNT];
    struct totals totals;
    int signals;
    enum stage stage;
    int64_t now_ms;
    int64_t started_ms;
    int64_t deadline_ms;       /* of DRAINING and EVICTING; INT64_MAX: none */
    struct caught_signal stop; /* what began DRAINING */
    unsigned failures;         /* of the check, in a row */
    unsigned zeros;            /* readings of --calls before the first call */
    bool is_ready;             /* the last check has passed */
    bool was_ready;
    bool has_named_port; /* in the log */
    bool is_saved;       /* --on-drain has passed in this drain */
    int exit_code;
};

/* --- the check --- */

static bool is_slow_to_start(const struct wrapper *wrapper)
{
    return wrapper->now_ms - wrapper->started_ms >= START_PATIENCE_MS;
}

static bool awaits_port(const struct wrapper *wrapper)
{
    return wrapper->options->check == NULL && !wrapper->is_ready && wrapper->stage == SERVING;
}

static void try_port(struct wrapper *wrapper)
{
    const qvt_silo_options *silo = &wrapper->options->member.silo;
    wrapper->is_ready = port_is_open(silo->address, silo->port);
    if (!wrapper->is_ready && !wrapper->has_named_port && is_slow_to_start(wrapper)) {
        wrapper->has_named_port = true;
        (void)report(EXIT_DONE, "the silo stays JOINING until %s takes connections on port %u", silo->address,
                     (unsigned)silo->port);
    }
}

static void run_check(struct wrapper *wrapper)
{
    struct chore *check = &wrapper->chores[CHECK];
    const enum chore_result result = chore_advance(check, wrapper->stage == SERVING, wrapper->now_ms);
    if (result == CHORE_PASSED) {
        if (check->has_complained) {
            (void)report(EXIT_DONE, "--check passes");
        }
        check->has_complained = false;
        wrapper->failures = 0;
        wrapper->is_ready = true;
    } else if (result == CHORE_FAILED) {
        if (wrapper->was_ready || is_slow_to_start(wrapper)) {
            chore_complain(check, check->fault);
        }
        wrapper->failures++;
        wrapper->is_ready = false;
    }
    if (result == CHORE_FAILED && wrapper->failures == 1 && wrapper->member.state.is_offered) {
        member_ask_tracker(&wrapper->member); /* for withdraw */
    }
}

/* A silo that drains does not leave, because its next incarnation would not drain. While the tracker is away it cannot leave,
 * and its next registration would count as a crash. */
static void withdraw(struct wrapper *wrapper)
{
    struct member *member = &wrapper->member;
    if (member->state.drain == QVT_DRAIN_QUEUED) {
        member_drain(member);
    } else if (member->state.drain == QVT_DRAIN_NONE && !member->state.is_leaving && member_is_answered(member)) {
        (void)report(EXIT_DONE, "the silo is JOINING again until --check passes");
        member_leave(member, false);
    }
}

static void follow_readiness(struct wrapper *wrapper)
{
    struct member *member = &wrapper->member;
    if (awaits_port(wrapper)) {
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
    struct chore *chore = &wrapper->chores[CALLS];
    struct new_calls calls;
    const enum chore_result result =
        chore_advance(chore, wrapper->was_ready && wrapper->stage <= DRAINING, wrapper->now_ms);
    if (result == CHORE_FAILED) {
        chore_complain(chore, chore->fault);
    } else if (result == CHORE_PASSED && !totals_read(&wrapper->totals, chore->output, &calls)) {
        chore_complain(chore, "must print two numbers: all calls, and the failed ones among them");
    } else if (result == CHORE_PASSED) {
        chore->has_complained = false;
        report_calls(wrapper, calls);
        if (wrapper->totals.calls == 0 && ++wrapper->zeros == ZEROS_TO_WARN) {
            (void)report(EXIT_DONE, "warning: --calls still prints 0 calls, so the guard cannot judge this version; "
                                    "if the program gets requests, check the command");
        }
    }
}

/* --- drains and the end --- */

static void enter(struct wrapper *wrapper, enum stage stage)
{
    const bool has_deadline = stage == DRAINING || stage == EVICTING;
    wrapper->stage = stage;
    wrapper->deadline_ms = has_deadline ? wrapper->now_ms + wrapper->options->drain_timeout_ms : INT64_MAX;
}

static void stop_program(struct wrapper *wrapper, struct caught_signal caught)
{
    signals_pass_on(&wrapper->program, caught);
    enter(wrapper, STOPPING);
}

/* Without a tracker, callers cannot learn of a drain, so waiting for them is no use. */
static bool are_callers_gone(const struct wrapper *wrapper)
{
    const struct member_state *state = &wrapper->member.state;
    const bool has_no_drain = !state->is_offered || state->is_leaving || state->is_unheard || !state->has_lease;
    return member_is_unreachable(&wrapper->member) || (wrapper->stage == DRAINING && has_no_drain);
}

static void follow_drain(struct wrapper *wrapper)
{
    struct chore *save = &wrapper->chores[SAVE];
    const bool is_alone = wrapper->stage <= DRAINING && are_callers_gone(wrapper);
    const bool must_save = is_alone && !wrapper->is_saved && wrapper->was_ready && save->command != NULL;
    const enum chore_result result = chore_advance(save, must_save, wrapper->now_ms);
    if (result == CHORE_FAILED) {
        chore_complain(save, save->fault);
    }
    wrapper->is_saved = is_alone && (!must_save || result == CHORE_PASSED);
    save->has_complained &= must_save;
    if (wrapper->is_saved && wrapper->member.state.gate == GATE_EMPTY) {
        member_let_pass(&wrapper->member);
    }
    if (wrapper->is_saved && wrapper->stage == DRAINING) {
        stop_program(wrapper, wrapper->stop);
    }
}

static void follow_deadline(struct wrapper *wrapper)
{
    if (wrapper->now_ms < wrapper->deadline_ms) {
        return;
    }
    if (wrapper->stage == DRAINING) {
        (void)report(EXIT_DONE, "--drain-timeout is over, so the program gets the signal now");
        stop_program(wrapper, wrapper->stop);
    } else {
        (void)report(EXIT_DONE, "--drain-timeout is over, so the program is killed");
        signals_pass_on(&wrapper->program, (struct caught_signal){.number = SIGKILL});
        wrapper->deadline_ms = INT64_MAX;
    }
}

/* If the silo has left by itself, libqvt has logged why. */
static void follow_silo(struct wrapper *wrapper)
{
    const struct member_state *state = &wrapper->member.state;
    if (wrapper->stage == SERVING && state->has_left && state->is_leaving && !state->is_superseded) {
        member_join(&wrapper->member);
    }
    if (wrapper->stage <= DRAINING && (state->is_superseded || (state->has_left && !state->is_leaving))) {
        (void)report(EXIT_DONE, "the program gets SIGTERM, because its silo cannot be registered");
        signals_pass_on(&wrapper->program, (struct caught_signal){.number = SIGTERM});
        enter(wrapper, EVICTING);
    }
}

static void on_program_end(struct wrapper *wrapper, int exit_code)
{
    const bool has_crashed = wrapper->stage <= DRAINING && exit_code != 0;
    process_end(&wrapper->program);
    member_leave(&wrapper->member, has_crashed);
    if (has_crashed) {
        (void)report(EXIT_DONE, "the program has crashed with exit code %d", exit_code);
    }
    wrapper->exit_code = wrapper->stage == EVICTING ? EXIT_REFUSED : exit_code;
    enter(wrapper, LEAVING);
}

/* --- signals --- */

static void reap_children(struct wrapper *wrapper)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (size_t i = 0; i < CHORE_COUNT; i++) {
            chore_note_exit(&wrapper->chores[i], pid, process_exit_code(status));
        }
        if (pid == wrapper->program.pid) {
            on_program_end(wrapper, process_exit_code(status));
        }
    }
}

static void on_signal(struct wrapper *wrapper, struct caught_signal caught)
{
    const bool is_stop = caught.number == SIGTERM || caught.number == SIGINT;
    if (caught.number == SIGCHLD) {
        reap_children(wrapper);
    } else if (is_stop && wrapper->stage == SERVING) {
        (void)report(EXIT_DONE, "the silo drains before the program gets the signal; a second signal does not wait");
        wrapper->stop = caught;
        member_drain(&wrapper->member);
        enter(wrapper, DRAINING);
    } else if (is_stop && wrapper->stage == DRAINING) {
        stop_program(wrapper, caught);
    } else {
        signals_pass_on(&wrapper->program, caught);
    }
}

/* --- the loop --- */

static int64_t earlier(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static void await_work(const struct wrapper *wrapper)
{
    struct pollfd sources[2 + CHORE_COUNT] = {{wrapper->signals, POLLIN, 0}, {wrapper->member.news[0], POLLIN, 0}};
    int64_t due_ms =
        earlier(wrapper->deadline_ms, wrapper->now_ms + (awaits_port(wrapper) ? PORT_PAUSE_MS : INT32_MAX));
    for (size_t i = 0; i < CHORE_COUNT; i++) {
        sources[2 + i] = (struct pollfd){chore_descriptor(&wrapper->chores[i]), POLLIN, 0};
        due_ms = earlier(due_ms, chore_due_ms(&wrapper->chores[i]));
    }
    const int64_t left_ms = due_ms - session_now_ms();
    (void)poll(sources, sizeof sources / sizeof sources[0], left_ms > 0 ? (int)left_ms : 0);
}

static void take_steps(struct wrapper *wrapper)
{
    struct caught_signal caught;
    wrapper->now_ms = session_now_ms();
    member_read_news(&wrapper->member);
    while (signals_next(wrapper->signals, &caught)) {
        on_signal(wrapper, caught);
    }
    follow_silo(wrapper);
    follow_deadline(wrapper);
    follow_readiness(wrapper);
    count_calls(wrapper);
    follow_drain(wrapper);
}

static void supervise(struct wrapper *wrapper)
{
    char pid[24];
    snprintf(pid, sizeof pid, "%ld", (long)wrapper->program.pid);
    (void)setvbuf(stderr, NULL, _IOLBF, 0); /* the program must not write into the middle of a line */
    (void)setenv("QVT_PROGRAM_PID", pid, 1);
    wrapper->started_ms = session_now_ms();
    member_join(&wrapper->member);
    for (take_steps(wrapper); wrapper->stage != LEAVING || !wrapper->member.state.has_left; take_steps(wrapper)) {
        await_work(wrapper);
    }
}

int wrapper_run(const struct wrapper_options *options)
{
    static const int streams[3] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
    const uint32_t pause_ms = options->interval_ms;
    struct wrapper wrapper = {
        .options = options,
        .chores[CHECK] = {.flag = "--check", options->check, pause_ms, options->check_timeout_ms},
        .chores[CALLS] = {.flag = "--calls", options->calls, pause_ms, options->check_timeout_ms, true},
        .chores[SAVE] = {.flag = "--on-drain", options->on_drain, pause_ms, options->drain_timeout_ms},
        .signals = signals_catch(),
        .deadline_ms = INT64_MAX,
    };
    if (wrapper.signals < 0 || !member_init(&wrapper.member, &options->member)) {
        return (int)report(EXIT_REFUSED, "cannot watch over a program: %s", strerror(errno));
    }
    const int failure = process_start(&wrapper.program, options->program, streams);
    if (failure == 0) {
        supervise(&wrapper);
    } else {
        (void)report(EXIT_DONE, "cannot run '%s': %s", options->program[0], strerror(failure));
        wrapper.exit_code = failure == ENOENT ? EXIT_NO_PROGRAM : EXIT_CANNOT_RUN;
    }
    member_deinit(&wrapper.member);
    (void)close(wrapper.signals);
    return wrapper.exit_code;
}
