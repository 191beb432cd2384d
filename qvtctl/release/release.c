/* The parts that all phases and platforms share: the settings, the output, the calls to the tracker, and the questions
 * about the last poll.
 *
 * A call that finds no tracker is tried again until the time of --for is over. Any other failed call ends the
 * release. */
#include "qvtctl/release/release.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/output/output.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/own_advice.h"
#include "qvtctl/cli/silo_build.h"
#include "qvtctl/release/needed.h"
#include "qvtctl/release/trial/trial.h"
#include "quark/version/v1/silo.fields.h"
#include "quark/version/v1/upgrade.fields.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "rules/guard/finding.h"

enum { START_TIMEOUT_MS = 5 * 60000 };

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

    const bool has_two_parts = release->begun_line[0] != '\0' && text[0] != '\0';
    output_format("%s%s%s\n", release->begun_line, has_two_parts ? "; " : "", text);
    release->begun_line[0] = '\0';
    free(text);
    (void)fflush(stdout);
}

void release_begin_line(const struct release *release, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)utf8_vformat(release->begun_line, RELEASE_LINE_MAX, format, arguments);
    va_end(arguments);
}

void release_end_line(const struct release *release)
{
    if (release->begun_line[0] != '\0') {
        release_print(release, "%s", "");
    }
}

bool release_warn_of_late_start(const struct release *release, struct start_watch *watch)
{
    if (!watch->has_no_silo || !watch->is_late || watch->has_warned) {
        return false;
    }

    report_notice(
        "warning: build %s has no silo yet; %s; it may only be slow, so the release waits until --start-timeout",
        release->build, watch->cause);
    watch->has_warned = true;
    return true;
}

/* ---- asking the tracker ---- */

qvt_status release_list_silos(struct release *release)
{
    static Quark__Version__V1__SiloStatus living[] = {(int)SILO_STATUS_JOINING, (int)SILO_STATUS_ACTIVE,
                                                      (int)SILO_STATUS_SHUTTING_DOWN};
    struct session *session = release->session;
    list_silos_request *request = ask_new_request(session, &rpc_list_silos);
    request->statuses = living;
    request->n_statuses = sizeof living / sizeof living[0];
    request->linearizable = true;

    const list_silos_response *list = ask_tracker(session, &rpc_list_silos, &request->base);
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
    needed_take_back(release);

    const struct build_state own = release_find_build(release, release->build);
    release->has_had_silo |= own.record != NULL;
    release->is_repeated &= release->observed.is_current;
    if (!is_first && own.is_target) {
        return QVT_OK;
    }
    return release_list_silos(release);
}

bool release_only_scales(const struct release *release)
{
    return release->waiter.is_brief && release->is_repeated && release->changes_size;
}

bool release_may_retry(struct release *release)
{
    release_end_line(release);
    return rollout_waiter_may_retry(&release->waiter);
}

enum outcome release_fail_by_call(struct release *release)
{
    const qvt_error *error = &release->session->error;

    /* The last line says all about an outage. Other errors have details, and advice on the settings. */
    enum outcome outcome = OUTCOME_TIMED_OUT;
    if (!session_is_unreachable(error->status) || !release->waiter.has_polled) {
        outcome = outcome_of_reported_error(report_error(error));
    }

    if (session_is_unreachable(error->status)) {
        failure_advise(release->failure, "when %s gets an answer, run `%s` again", OWN_ADVICE("status"),
                       release->command);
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

static bool has_reason(const qvt_error *refusal, const char *reason)
{
    return refusal->reason != NULL && strcmp(refusal->reason, reason) == 0;
}

enum outcome release_write(struct release *release, const struct rpc *rpc, ProtobufCMessage *request)
{
    static char why[] = "qvtctl release";
    struct session *session = release->session;
    *(char **)request_field(&session->memory, request, "why").member = why;

    if (ask_tracker(session, rpc, request) != NULL || ask_found_silo_dead(&session->error) ||
        has_reason(&session->error, "BUILD_NEEDED")) {
        return OUTCOME_OK;
    }
    if (has_reason(&session->error, "FINDS_NO_VERSION")) {
        release->is_stranded = true;
        return failure_add(release->failure, OUTCOME_FAILED, "%s", session->error.message);
    }
    if (!release_may_retry(release)) {
        return release_fail_by_call(release);
    }
    return OUTCOME_OK;
}

/* ---- reading the last poll ---- */

static void add_silos(struct build_state *state, const struct release *release, uint64_t key)
{
    for (size_t i = 0; i < release->silo_count; i++) {
        if (silo_build_key(release->silos[i]) == key) {
            *(silo_info_message **)request_append(&release->session->memory, (void **)&state->silos, &state->silo_count,
                                                  sizeof(silo_info_message *)) = release->silos[i];
        }
    }
}

struct build_state release_find_build(const struct release *release, const char *name)
{
    const service_message *service = release->observed.service;
    struct build_state state = {.record = NULL};

    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const build_message *build = service->builds[i];
        if (build_has_name(build, name)) {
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

/* NULL: no open rollout has a target that the name fits. */
static const build_message *find_target(const struct release *release, const char *name)
{
    const service_message *service = release->observed.service;
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        if (service_has_target(service, service->builds[i]) && build_has_name(service->builds[i], name)) {
            return service->builds[i];
        }
    }
    return NULL;
}

const char *release_own_name(const struct release *release)
{
    const build_message *target = find_target(release, release->build);
    return target != NULL && target->name[0] != '\0' ? target->name : release->build;
}

const char *release_advise_rollback(const struct release *release, const char *name)
{
    const build_message *target = find_target(release, name);
    const bool is_proven = target != NULL && (int)target->standing == STANDING_PROVEN;

    char *text = command_alloc(release->memory, FAILURE_TEXT_MAX);
    (void)utf8_format(text, FAILURE_TEXT_MAX, "%s%s",
                      OWN_ADVICE("rollout rollback", ADVICE_ROLLOUT(release->service, name)),
                      is_proven ? " (a rollback rejects this proven build)" : "");
    return text;
}

struct build_state release_find_silos(const struct release *release, const build_message *build)
{
    struct build_state state = {.record = build};
    add_silos(&state, release, build->key);
    return state;
}

const char *release_describe_unstopped(struct release *release, const char *name, const char *running)
{
    const bool lacks_list = release_find_build(release, release->build).is_target;
    if (lacks_list && release_list_silos(release) != QVT_OK) {
        return "was not stopped";
    }

    if (release_find_build(release, name).silo_count == 0) {
        return "has no silo, and the release has skipped its stop";
    }
    return running;
}

bool release_rollout_waits_for(const struct release *release, enum proto_rollout_wait wait)
{
    const get_rollout_response *answer = release->observed.answer;
    return answer != NULL && answer->progress != NULL && (enum proto_rollout_wait)answer->progress->wait == wait;
}

bool release_waits_for_trial(const struct release *release)
{
    const bool is_ready = release_rollout_waits_for(release, ROLLOUT_WAIT_TIME) ||
                          release_rollout_waits_for(release, ROLLOUT_WAIT_APPROVAL);
    return release->trial != NULL && is_ready && rollout_is_at_zero(release->observed.answer->rollout);
}

bool release_cuts_off_callers(const struct release *release)
{
    const get_rollout_response *answer = release->observed.answer;
    return answer != NULL && rollout_cuts_off_callers(answer->rollout);
}

/* ---- failures that a poll shows ---- */

/* Whether only the rollout's wait says why it does not go on. A freeze because of saved states has no other reason. */
static bool is_explained_by_wait(const get_rollout_response *answer)
{
    if (answer == NULL || answer->progress == NULL) {
        return false;
    }

    const rollout_message *rollout = answer->rollout;
    return (int)rollout->state != ROLLOUT_STATE_FROZEN || (rollout->reason[0] == '\0' && rollout->decision == NULL);
}

static const char *describe_wait(const struct release *release)
{
    return release_waits_for_trial(release) ? "the trial" : release->observed.answer->progress->waits_for;
}

enum outcome release_fail_by_rollout(struct release *release, enum outcome outcome)
{
    if (release->waits_for_paused_rollout) {
        release->observed.why_not_begun = "another rollout is paused";
    }

    char reason[ROLLOUT_FAILURE_TEXT_MAX];
    rollout_waiter_describe_failure(&release->waiter, &release->observed, reason);

    if (is_explained_by_wait(release->observed.answer)) {
        return failure_add(release->failure, outcome, "%s; it waits for %s", reason, describe_wait(release));
    }
    return failure_add(release->failure, outcome, "%s", reason);
}

enum outcome release_fail_by_later_rollout(const struct release *release)
{
    const service_message *service = release->observed.service;
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        if (service->builds[i]->key == service->target) {
            failure_advise(release->failure, "to go back to build %s, run %s first", release->build,
                           release_advise_rollback(release, build_name(service->builds[i])));
        }
    }

    return failure_add(release->failure, OUTCOME_REPLACED,
                       "the rollout of a later build is open, so this release stops nothing");
}
