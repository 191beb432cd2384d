/* Starts a build, follows its rollout, and hands the result to teardown.c. Begin reading at run(). */
#include "client/qvtctl/release/release.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "client/qvtctl/cli/ask.h"
#include "client/qvtctl/cli/output/output.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/release/checks.h"
#include "client/qvtctl/release/needed.h"
#include "client/qvtctl/release/success.h"
#include "client/qvtctl/release/teardown.h"
#include "client/qvtctl/release/trial/trial.h"
#include "rules/guard/finding.h"
#include "rules/guard/start.h"
#include "rules/rollouts/build_key.h"
#include "rules/validate.h"

enum { START_TIMEOUT_MS = 5 * 60000, QUIET_MS = 10000, ASK_PLATFORM_EVERY_POLLS = 6 };

#define STATUS(name) QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_##name

int64_t release_start_timeout_ms(const struct release *release)
{
    return command_milliseconds(release->start_timeout, START_TIMEOUT_MS);
}

int64_t release_waited_ms(const struct release *release, int64_t since_ms)
{
    return session_now_ms() - later_of(since_ms, release->poll_retried_ms);
}

void release_name_service(struct release *release, char *variable, char *name)
{
    if (release->service == NULL) {
        release->service = variable[0] != '\0' ? variable : name;
    }
}

struct tool release_tool(const struct release *release, const char *name)
{
    return (struct tool){.memory = release->memory,
                         .failure = release->failure,
                         .name = name,
                         .timeout_ms = release_start_timeout_ms(release),
                         .timeout_name = "--start-timeout"};
}

void release_print(const struct release *release, const char *format, ...)
{
    va_list arguments;
    if (release->invocation->settings->json) {
        return;
    }

    va_start(arguments, format);
    char *text = output_make_text(format, arguments);
    va_end(arguments);

    output_format("%s\n", text);
    free(text);
    (void)fflush(stdout);
}

/* ---- asking the tracker ---- */

qvt_status release_list_silos(struct release *release)
{
    static Quark__Version__V1__SiloStatus living[] = {STATUS(JOINING), STATUS(ACTIVE), STATUS(SHUTTING_DOWN)};
    struct session *session = release->session;
    Quark__Version__V1__ListSilosRequest *request = ask_new_request(session, &rpc_list_silos);
    request->statuses = living;
    request->n_statuses = sizeof living / sizeof living[0];
    request->linearizable = true;

    const Quark__Version__V1__ListSilosResponse *list = ask_tracker(session, &rpc_list_silos, &request->base);
    if (list == NULL) {
        return session->error.status;
    }

    release->silos = list->silos;
    release->silo_count = 0;
    for (size_t i = 0; i < list->n_silos; i++) {
        if (strcmp(list->silos[i]->service, release->service) == 0) {
            release->silos[release->silo_count++] = list->silos[i];
        }
    }
    return QVT_OK;
}

/* The list of a large cluster is costly, so a release does without it while its rollout is open. */
qvt_status release_poll_once(struct release *release)
{
    const bool is_first = !release->waiter.has_polled;
    release->silo_count = 0;
    QVT_TRY(rollout_waiter_poll(&release->waiter, &release->observed));
    trial_take_token(release);

    const struct build_state own = release_find_build(release, release->build);
    release->has_had_silo |= own.record != NULL;
    if (!is_first && own.is_target) {
        return QVT_OK;
    }
    return release_list_silos(release);
}

bool release_may_retry(struct release *release)
{
    return rollout_waiter_may_retry(&release->waiter);
}

enum outcome release_fail_by_call(struct release *release)
{
    const qvt_error *error = &release->session->error;
    const enum outcome outcome = outcome_of_reported_error(rollout_waiter_report_failed_call(&release->waiter));

    if (session_is_unreachable(error->status)) {
        failure_advise(release->failure, "when `qvtctl status` gets an answer, run `%s` again", release->command);
        return failure_add(release->failure, outcome, "no tracker has answered in time: %s", error->message);
    }
    return failure_add(release->failure, outcome, "the tracker has refused a call with %s: %s",
                       qvt_status_name(error->status), error->message);
}

enum outcome release_poll(struct release *release)
{
    while (release_poll_once(release) != QVT_OK) {
        if (!release_may_retry(release)) {
            return release_fail_by_call(release);
        }
        rollout_waiter_sleep();
        release->poll_retried_ms = session_now_ms();
    }
    return OUTCOME_OK;
}

static bool is_build_needed(const qvt_error *refusal)
{
    return refusal->reason != NULL && strcmp(refusal->reason, "BUILD_NEEDED") == 0;
}

enum outcome release_write(struct release *release, const struct rpc *rpc, ProtobufCMessage *request)
{
    static char why[] = "qvtctl release";
    struct session *session = release->session;
    *(char **)request_field(&session->memory, request, "why").member = why;

    if (ask_tracker(session, rpc, request) != NULL || ask_found_silo_dead(&session->error) ||
        is_build_needed(&session->error)) {
        return OUTCOME_OK;
    }
    if (!release_may_retry(release)) {
        return release_fail_by_call(release);
    }
    return OUTCOME_OK;
}

/* The tracker answers with the types in the order of their names. */
static uint64_t build_key_of_silo(const silo_message *silo)
{
    struct build_key key = build_key_begin(qvt_slice_text(silo->service), qvt_slice_text(silo->build_id));
    for (size_t i = 0; i < silo->n_actor_type_versions; i++) {
        const Quark__Version__V1__AssemblyVersionInfo *info = silo->actor_type_versions[i]->value;
        build_key_add(&key, qvt_slice_text(silo->actor_type_versions[i]->key),
                      qvt_slice_text(info != NULL ? info->version : ""));
    }
    return key.value;
}

static void add_silos(struct build_state *state, const struct release *release, uint64_t key)
{
    for (size_t i = 0; i < release->silo_count; i++) {
        if (build_key_of_silo(release->silos[i]) == key) {
            *(silo_message **)request_append(&release->session->memory, (void **)&state->silos, &state->silo_count,
                                             sizeof(silo_message *)) = release->silos[i];
        }
    }
}

struct build_state release_find_build(const struct release *release, const char *name)
{
    const service_message *service = release->observed.service;
    struct build_state state = {.record = NULL};

    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const build_message *build = service->builds[i];
        if (build_is_called(qvt_slice_text(build->build_id), qvt_slice_text(build->version), qvt_slice_text(name))) {
            if (state.record == NULL) {
                state.record = build;
            }
            if (state.need == NULL) {
                state.need = build_find_need(build, release->observed.needs, release->observed.need_count);
            }
            state.is_current |= build == service_current(service);
            state.is_target |= service_has_target(service, build);
            state.slots += build->slots;
            state.eligible += build->silos;
            add_silos(&state, release, build->key);
        }
    }
    return state;
}

/* ---- a build that the tracker knows already ---- */

static enum outcome skip_steps(struct release *release, bool *has_skipped)
{
    Quark__Version__V1__ControlBuildRequest *request = ask_new_request(release->session, &rpc_control_build);
    request->service = release->service;
    request->build = release->build;
    request->action = QUARK__VERSION__V1__BUILD_ACTION__BUILD_ACTION_SKIP;

    release_print(release, "build %s is proven, so it takes no steps", release->build);
    const enum outcome outcome = release_write(release, &rpc_control_build, &request->base);
    *has_skipped = !release->waiter.is_unreachable;

    if (outcome == OUTCOME_FAILED && release->platform->stop == NULL) {
        report_notice("warning: the build will become current only when the later one is gone");
        *release->failure = (struct failure){.reason = ""};
        return OUTCOME_OK;
    }
    return outcome;
}

static ProtobufCMessage *new_start_request(const struct release *release)
{
    struct session *session = release->session;
    ProtobufCMessage *request = ask_new_request(session, &rpc_start_rollout);
    *(char **)request_field(&session->memory, request, "rollout.actor_types.actor_type").member = release->service;
    *(char **)request_field(&session->memory, request, "rollout.target_version").member = release->build;
    return request;
}

static bool release_cuts_off_callers(const struct release *release)
{
    const rollout_answer *answer = release->observed.answer;
    return answer != NULL && rollout_cuts_off_callers(answer->rollout);
}

static void rollout_request_recheck_callers(const struct release *release)
{
    if (release_cuts_off_callers(release)) {
        (void)ask_tracker(release->session, &rpc_start_rollout, new_start_request(release));
    }
}

static enum outcome release_fail_by_later_rollout(const struct release *release)
{
    failure_advise(release->failure, "to go back to build %s, run `qvtctl rollout rollback %s` first", release->build,
                   UTF8_WORD(qvt_slice_text(release->service)));
    return failure_add(release->failure, OUTCOME_REPLACED,
                       "the rollout of a later build is open, so this release stops nothing");
}

static enum outcome rollout_request_if_needed(struct release *release, const struct build_state *own, bool *has_skipped)
{
    const service_message *service = release->observed.service;
    if (own->record == NULL || own->silo_count == 0 || service->settling) {
        return OUTCOME_OK;
    }

    const bool can_stop = release->platform->stop != NULL;
    if (can_stop) {
        OUTCOME_TRY(drains_cancel_unmarked(release, own));
    }
    if (own->is_current || own->is_target || (own->eligible == 0 && !drains_are_revocable(release, own))) {
        return OUTCOME_OK;
    }

    if (own->record->standing == STANDING(PROVEN)) {
        if (*has_skipped) {
            return OUTCOME_OK;
        }
        return skip_steps(release, has_skipped);
    }

    if (!can_stop || own->record->left_at == NULL) {
        return OUTCOME_OK;
    }
    if (service->rollout != 0) {
        return release_fail_by_later_rollout(release);
    }
    return release_write(release, &rpc_start_rollout, new_start_request(release));
}

/* ---- a build that does not come up ---- */

static bool has_healthy_silo(const struct build_state *build)
{
    for (size_t i = 0; i < build->silo_count; i++) {
        if (build->silos[i]->status == STATUS(ACTIVE) && !build->silos[i]->suspect) {
            return true;
        }
    }
    return false;
}

qvt_status checks_ask_if_serving(struct release *release, const build_message *build, bool *serves)
{
    struct build_state state = {.record = build};
    add_silos(&state, release, build->key);
    *serves = false;
    if (build->slots == 0 || build->silos == 0 || !has_healthy_silo(&state)) {
        return QVT_OK;
    }

    QVT_TRY(checks_read(release, &state));
    *serves = release->checks == BUILD_PASSES;
    return QVT_OK;
}

static bool is_service_served(struct release *release)
{
    const service_message *service = release->observed.service;
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        bool serves;
        if (checks_ask_if_serving(release, service->builds[i], &serves) == QVT_OK && serves) {
            return true;
        }
    }
    return false;
}

/* Says why the release's own build must keep running. NULL: it may stop without a drain. This takes a new poll, because
 * a silo may have come while the log was printed. */
static const char *why_keep_own_build(struct release *release)
{
    if (release_poll_once(release) != QVT_OK) {
        return "no tracker answers";
    }
    if (release->has_had_silo) {
        return "the build has had a silo";
    }
    if (release->observed.service != NULL && release->observed.service->settling) {
        return "the tracker has lost its data, and may not know all silos yet";
    }
    if (!is_service_served(release)) {
        return "no other build serves";
    }
    return NULL;
}

static enum outcome stop_without_drain(struct release *release)
{
    if (release->platform->stop == NULL) {
        return release->platform->finish(release, false);
    }

    release_print(release, "stopping build %s", release->build);
    return release->platform->stop(release, release->build);
}

static enum outcome abandon_build(struct release *release)
{
    const char *why_keep = why_keep_own_build(release);
    if (why_keep != NULL) {
        failure_advise(release->failure, "fix the cause and run `%s` again, or stop the build yourself",
                       release->command);
        return failure_add(release->failure, OUTCOME_FAILED, "nothing was stopped, because %s", why_keep);
    }

    if (stop_without_drain(release) != OUTCOME_OK) {
        return OUTCOME_FAILED;
    }

    const char *repair = release->platform->start != NULL ? "fix the cause" : "apply a fix";
    failure_advise(release->failure, "%s, and run `%s` again", repair, release->command);
    return failure_add(release->failure, OUTCOME_FAILED, "the build never had a silo, so it was stopped");
}

/* ---- following the rollout ---- */

bool release_rollout_waits_for(const struct release *release, Quark__Version__V1__RolloutWait wait)
{
    const rollout_answer *answer = release->observed.answer;
    return answer != NULL && answer->progress != NULL && answer->progress->wait == wait;
}

/* What the loop remembers from poll to poll. */
struct follower {
    int64_t had_silos_ms; /* when the build last had all silos that it needs, or else when the loop began */
    bool has_printed_missing_silos;
    bool has_skipped;       /* the tracker has answered the request to skip the steps */
    uint64_t timed_rollout; /* the number of the rollout that has got --drain-time, or 0 */
};

/* ---- reading the state ---- */

/* Polls, and asks how the release's build does in the checks of the proxies. An open rollout reports that by itself. */
static enum outcome poll_with_checks(struct release *release)
{
    for (;;) {
        OUTCOME_TRY(release_poll(release));
        const struct build_state own = release_find_build(release, release->build);
        if (!own.is_current) {
            const bool starts = release_rollout_waits_for(release, WAIT(START));
            release->checks = starts ? BUILD_STARTS : BUILD_PASSES;
            return OUTCOME_OK;
        }
        if (checks_read(release, &own) == QVT_OK) {
            return OUTCOME_OK;
        }

        if (!release_may_retry(release)) {
            return release_fail_by_call(release);
        }
        rollout_waiter_sleep();
    }
}

/* A build can be current before any of its silos serves. The service may not exist yet, so its name is never wrong. */
static enum rollout_result judge_release(const struct release *release, const struct build_state *own)
{
    const enum rollout_result result = rollout_judge(&release->observed);
    const bool serves = own->eligible > 0 && release->checks == BUILD_PASSES;
    if (result == RESULT_MISNAMED || (result == RESULT_CURRENT && !serves)) {
        return RESULT_PENDING;
    }
    return result;
}

/* Says which silos the tracker waits for. NULL: the build has the silos that it needs. */
static const char *describe_missing_silos(const struct release *release, const struct build_state *own)
{
    if (release_rollout_waits_for(release, WAIT(SILOS)) || release_rollout_waits_for(release, WAIT(START))) {
        return release->observed.answer->progress->waits_for;
    }

    if (release->checks == BUILD_STARTS) {
        return "a starting silo, which has not passed the proxy's check yet";
    }
    if (release->checks == BUILD_FAILS) {
        return "a silo that passes the proxy's check";
    }

    if (own->eligible > 0) {
        return NULL;
    }
    return own->record != NULL ? "a silo that passes its check" : "a silo that registers";
}

/* Whether the build has lacked silos for --start-timeout. Without that flag, the release also outlasts the start of a
 * silo. So it sees the rollback of a build that never passes its check. */
static bool is_start_overdue(const struct release *release, const struct follower *follower)
{
    int64_t timeout_ms = release_start_timeout_ms(release);
    if (release->start_timeout == NULL && release->checks == BUILD_STARTS) {
        timeout_ms += SILO_START_MAX_US / 1000;
    }
    return release_waited_ms(release, follower->had_silos_ms) >= timeout_ms;
}

/* ---- ending the loop ---- */

/* Prints the rollout. The wait ends with a pending result only if its time is over. */
static enum outcome end_with_result(struct release *release, enum rollout_result result)
{
    rollout_waiter_show_rollout(&release->waiter, &release->observed);

    switch (result) {
    case RESULT_CURRENT: return OUTCOME_OK;
    case RESULT_FROZEN: return release_fail_by_rollout(release, OUTCOME_FROZEN);
    case RESULT_ROLLED_BACK: return release_fail_by_rollout(release, OUTCOME_ROLLED_BACK);
    case RESULT_REPLACED: return release_fail_by_rollout(release, OUTCOME_REPLACED);
    case RESULT_PENDING:
    case RESULT_MISNAMED: break;
    }
    return release_fail_by_rollout(release, OUTCOME_TIMED_OUT);
}

static enum outcome end_without_silos(struct release *release, const char *missing_silos)
{
    const bool is_time_over = rollout_waiter_is_time_over(&release->waiter);
    (void)failure_add(release->failure, OUTCOME_FAILED,
                      "build %s of %s has not come up within %s: the tracker waits for %s", release->build,
                      release->service, is_time_over ? "--for" : "--start-timeout", missing_silos);
    release->platform->show_log(release);

    if (is_time_over) {
        return failure_add(release->failure, OUTCOME_TIMED_OUT, "nothing was stopped");
    }
    return abandon_build(release);
}

enum outcome release_fail_by_rollout(struct release *release, enum outcome outcome)
{
    char reason[ROLLOUT_FAILURE_TEXT_MAX];
    rollout_waiter_describe_failure(&release->waiter, &release->observed, reason);
    return failure_add(release->failure, outcome, "%s", reason);
}

/* ---- the work after each poll ---- */

static enum outcome ask_platform(struct release *release, const struct build_state *own)
{
    const struct platform *platform = release->platform;
    if (platform->is_replaced != NULL && platform->is_replaced(release)) {
        return failure_add(release->failure, OUTCOME_REPLACED, "a later release has replaced build %s", release->build);
    }
    if (platform->watch != NULL) {
        OUTCOME_TRY(platform->watch(release));
    }
    if (platform->restart_stopped != NULL && own->is_current) {
        return platform->restart_stopped(release);
    }
    return OUTCOME_OK;
}

/* Silos need a moment to start, so the release reports missing silos only after QUIET_MS. */
static void show_progress(struct release *release, struct follower *follower, const struct build_state *own,
                          const char *missing_silos)
{
    const bool are_overdue = missing_silos != NULL && release_waited_ms(release, follower->had_silos_ms) >= QUIET_MS;
    if (are_overdue && !follower->has_printed_missing_silos) {
        release_print(release, "the tracker waits for %s", missing_silos);
    }
    follower->has_printed_missing_silos = are_overdue;

    if (missing_silos == NULL && own->record != NULL && (own->is_target || own->record->standing != STANDING(PROVEN))) {
        rollout_waiter_show_progress(&release->waiter, &release->observed);
    }
    if (own->is_target && !release->force) {
        needed_announce(release);
    }
    trial_hint_at_flags(release);
}

/* The tracker keeps the time, so that the pins end in time even if this command is interrupted. A tracker of an earlier
 * release refuses the action as invalid, and does not wait for pinned users. */
static void send_drain_time(struct release *release, struct follower *follower, const struct build_state *own)
{
    struct session *session = release->session;
    if (release->drain_time == NULL || !own->is_target ||
        follower->timed_rollout == release->observed.service->rollout) {
        return;
    }

    Quark__Version__V1__ControlRolloutRequest *request = ask_new_request(session, &rpc_control_rollout);
    request->actor_type = release->service;
    request->version = release->build;
    request->action = QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_SET_DRAIN_TIME;
    request->drain_time = release->drain_time;
    (void)ask_tracker(session, &rpc_control_rollout, &request->base);

    if (session->error.status == QVT_PERMISSION_DENIED) {
        report_notice("warning: --drain-time does not limit the wait for pinned users: %s", session->error.message);
    }
    if (!session_is_unreachable(session->error.status)) {
        follower->timed_rollout = release->observed.service->rollout;
    }
}

static enum outcome follow_rollout(struct release *release)
{
    rollout_request_recheck_callers(release);

    struct follower follower = {.had_silos_ms = session_now_ms()};
    for (unsigned polls = 1;; polls++) {
        OUTCOME_TRY(poll_with_checks(release));
        const struct build_state own = release_find_build(release, release->build);
        const enum rollout_result result = judge_release(release, &own);
        const char *missing_silos = describe_missing_silos(release, &own);
        const bool is_time_over = rollout_waiter_is_time_over(&release->waiter);

        if (result != RESULT_PENDING || (is_time_over && missing_silos == NULL)) {
            return end_with_result(release, result);
        }
        if (polls % ASK_PLATFORM_EVERY_POLLS == 0) {
            OUTCOME_TRY(ask_platform(release, &own));
        }
        if (missing_silos != NULL && (is_time_over || is_start_overdue(release, &follower))) {
            return end_without_silos(release, missing_silos);
        }

        show_progress(release, &follower, &own, missing_silos);
        send_drain_time(release, &follower, &own);
        OUTCOME_TRY(rollout_request_if_needed(release, &own, &follower.has_skipped));
        OUTCOME_TRY(trial_advance(release));

        /* This comes last, because a trial may take minutes, which must not count as a wait for silos. */
        if (missing_silos == NULL) {
            follower.had_silos_ms = session_now_ms();
        }
        rollout_waiter_sleep();
    }
}

/* ---- the phases ---- */

/* Checks the flags, and lets the platform name the service and the build. */
static enum outcome prepare_release(struct release *release)
{
    OUTCOME_TRY(trial_prepare(release));
    OUTCOME_TRY(release->platform->prepare(release));

    qvt_error error;
    if (validate_service(qvt_slice_text(release->service), "SERVICE", &error) != QVT_OK ||
        validate_build_id(qvt_slice_text(release->build), "BUILD", &error) != QVT_OK) {
        return failure_add(release->failure, OUTCOME_BAD_USAGE, "%s (field %s)", error.message, error.field);
    }

    /* main.c has already warned if the argument is an odd name. */
    if (release->service != release->invocation->argument) {
        report_odd_service(release->service);
    }
    return OUTCOME_OK;
}

static enum outcome connect_to_tracker(struct release *release)
{
    struct session *session = command_alloc(release->memory, sizeof *session);
    const enum exit_code code = session_open(session, release->invocation->settings);
    if (code != EXIT_DONE) {
        return failure_add(release->failure, outcome_of_reported_error(code),
                           "the endpoints, the token or the files for TLS cannot be used");
    }
    release->session = session;

    Quark__Version__V1__GetRolloutRequest *request =
        (void *)request_new_message(release->memory, rpc_get_rollout.request);
    request->actor_type = release->service;
    request->version = release->build;
    rollout_waiter_init(&release->waiter, session, release->memory, request, release->time);
    return OUTCOME_OK;
}

/* Learns what runs, and refuses a trial that could not run. */
static enum outcome inspect_service(struct release *release)
{
    OUTCOME_TRY(release_poll(release));
    if (release->platform->settle != NULL) {
        OUTCOME_TRY(release->platform->settle(release));
    }
    OUTCOME_TRY(trial_check_setup(release));

    /* A build that starts after this moment belongs to a later release. */
    release->old_builds = teardown_new_for_other_builds(release);
    release_print(release, "releasing build %s of %s%s", release->build, release->service,
                  release->observed.is_current ? ", which is current already" : "");
    return OUTCOME_OK;
}

static enum outcome start_build(struct release *release)
{
    const struct platform *platform = release->platform;
    const struct rollout_observation *observed = &release->observed;
    if (platform->start == NULL || observed->is_rejected) {
        return OUTCOME_OK;
    }
    if (platform->before_start != NULL) {
        OUTCOME_TRY(platform->before_start(release));
    }

    const int64_t deadline_ms = session_now_ms() + release_start_timeout_ms(release);
    const enum outcome outcome = platform->start(release);
    if (outcome != OUTCOME_OK && session_now_ms() >= deadline_ms) {
        platform->show_log(release);
        return abandon_build(release);
    }
    OUTCOME_TRY(outcome);

    if (observed->is_current && observed->service != NULL && observed->service->rollout != 0) {
        return release_fail_by_later_rollout(release);
    }
    return OUTCOME_OK;
}

/* Stops the builds, and then lets the platform do the rest. is_current: the release's own build has become current. */
static enum outcome stop_and_finish(struct release *release, struct teardown *builds, bool is_current)
{
    const struct platform *platform = release->platform;
    enum outcome outcome = OUTCOME_OK;
    if (platform->stop != NULL) {
        outcome = teardown_run(builds);
    }
    if (outcome == OUTCOME_OK && platform->finish != NULL) {
        outcome = platform->finish(release, is_current);
    }

    teardown_warn_of_running_silos(builds);
    return outcome;
}

static enum outcome remove_old_builds(struct release *release)
{
    char success[SUCCESS_TEXT_MAX];
    trial_warn_if_overruled(release);
    success_describe(release, success);

    OUTCOME_TRY(stop_and_finish(release, release->old_builds, true));

    release_print(release, "build %s %s; `qvtctl services %s` shows what runs now", release->build, success,
                  UTF8_WORD(qvt_slice_text(release->service)));
    return OUTCOME_OK;
}

/* The outcome stays the same even if the build cannot be stopped. */
static enum outcome remove_rejected_build(struct release *release)
{
    /* The drain may take minutes, so the user gets the reason now too. */
    report_notice("%s", release->failure->reason);
    release->platform->show_log(release);

    if (stop_and_finish(release, teardown_new_for_own_build(release), false) == OUTCOME_OK) {
        failure_advise(
            release->failure,
            "release a fix with `qvtctl %s`, or give this build another try with `qvtctl rollout start %s %s`",
            release->invocation->command->words, UTF8_WORD(qvt_slice_text(release->service)),
            UTF8_WORD(qvt_slice_text(release->build)));
    }
    return OUTCOME_ROLLED_BACK;
}

/* If the rollout would cut callers off, the build is not to blame, and `rollout resume` would lose calls. */
static enum outcome explain_freeze(struct release *release)
{
    if (release_cuts_off_callers(release)) {
        failure_advise(release->failure, "remove that cause and run `%s` again, or run `qvtctl rollout rollback %s`",
                       release->command, UTF8_WORD(qvt_slice_text(release->service)));
    } else {
        release->platform->show_log(release);
    }
    return OUTCOME_FROZEN;
}

/* ---- the course of a release ---- */

/* The phases in their order. A phase runs only if the release has the outcome `runs_after` so far. */
static const struct phase {
    enum outcome runs_after;
    enum outcome (*run)(struct release *release);
} PHASES[] = {
    {OUTCOME_OK, prepare_release},
    {OUTCOME_OK, connect_to_tracker},
    {OUTCOME_OK, inspect_service},
    {OUTCOME_OK, start_build},
    {OUTCOME_OK, follow_rollout},
    {OUTCOME_OK, remove_old_builds},
    {OUTCOME_ROLLED_BACK, remove_rejected_build}, /* a rollback may also come while the old builds drain */
    {OUTCOME_FROZEN, explain_freeze},
};

static enum outcome run_phases(struct release *release)
{
    enum outcome outcome = OUTCOME_OK;
    for (size_t i = 0; i < sizeof PHASES / sizeof PHASES[0]; i++) {
        if (PHASES[i].runs_after == outcome) {
            outcome = PHASES[i].run(release);
        }
    }
    return outcome;
}

/* Advises the user after the outcomes that another run of the release would not change. */
static void advise_by_outcome(struct release *release, enum outcome outcome)
{
    const char *service = UTF8_WORD(qvt_slice_text(command_or_empty(release->service)));
    if (outcome == OUTCOME_BAD_USAGE) {
        failure_advise(release->failure, "see `qvtctl %s --help`", release->invocation->command->words);
    } else if (outcome == OUTCOME_REPLACED) {
        failure_advise(release->failure, "follow the other build with `qvtctl rollout status %s`", service);
    } else if (outcome == OUTCOME_FROZEN) {
        failure_advise(release->failure,
                       "run `qvtctl rollout resume %s` or `qvtctl rollout rollback %s`, and then `%s` again", service,
                       service, release->command);
    }
}

static void report_failure(struct release *release, enum outcome outcome)
{
    if (release->failure->advice[0] == '\0') {
        advise_by_outcome(release, outcome);
    }
    if (release->platform->explain != NULL) {
        release->platform->explain(release, outcome);
    }
    failure_report(release->failure, release->command);
}

static void describe_command(const struct invocation *invocation, char out[RELEASE_COMMAND_MAX])
{
    (void)utf8_format(out, RELEASE_COMMAND_MAX, "qvtctl %s", invocation->command->words);
    for (size_t i = 0; i < invocation->argument_count; i++) {
        (void)utf8_append(out, RELEASE_COMMAND_MAX, " %s", UTF8_WORD(qvt_slice_text(invocation->arguments[i])));
    }
    (void)utf8_append(out, RELEASE_COMMAND_MAX, " ...");
}

enum exit_code release_run(const struct invocation *invocation, const struct platform *platform)
{
    struct release *release = invocation->options;
    release->platform = platform;
    release->invocation = invocation;
    release->memory = invocation->memory;
    release->failure = command_alloc(release->memory, sizeof *release->failure);
    describe_command(invocation, release->command);
    failure_report_signals(release->command);

    const enum outcome outcome = run_phases(release);

    if (release->session != NULL) {
        session_close(release->session);
    }
    if (outcome != OUTCOME_OK) {
        report_failure(release, outcome);
    }
    return outcome_to_exit_code(outcome);
}
