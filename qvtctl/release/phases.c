/* A release prepares, connects, inspects the service, starts the build, and follows its rollout. If the build becomes
 * current, the release removes the old builds. If the build is rolled back, the release removes that build. PHASES
 * lists this course.
 *
 * Each phase returns an outcome. A phase that fails adds its reason to the release's failure, and the later phases of
 * the normal course do not run. release_run prints that failure as the last line, and turns the last outcome into the
 * exit code. */
#include "qvtctl/release/phases.h"

#include "base/utf8.h"
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/harm.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/own_advice.h"
#include "qvtctl/release/abandon.h"
#include "qvtctl/release/drains.h"
#include "qvtctl/release/first_check.h"
#include "qvtctl/release/follow.h"
#include "qvtctl/release/lost_pins.h"
#include "qvtctl/release/success.h"
#include "qvtctl/release/teardown.h"
#include "qvtctl/release/trial/trial.h"
#include "rules/rollouts/build_name.h"
#include "rules/validate.h"

/* ---- the phases ---- */

/* Checks the flags, and lets the platform name the service and the build. */
static enum outcome prepare_release(struct release *release)
{
    OUTCOME_TRY(trial_prepare(release));
    OUTCOME_TRY(release->platform->prepare(release));

    qvt_error error;
    if (validate_service(qvt_slice_text(release->service), "SERVICE", &error) != QVT_OK ||
        validate_build_id(build_name_without_key(qvt_slice_text(release->build)), "BUILD", &error) != QVT_OK) {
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
    return OUTCOME_OK;
}

static void begin_wait(struct release *release)
{
    struct session *session = release->session;
    get_rollout_request *request = (void *)request_new_message(release->memory, rpc_get_rollout.request);
    request->actor_type = release->service;
    request->version = release->build;
    rollout_waiter_init(&release->waiter, session, release->memory, request, release->time);
    release->waiter.is_brief = !session->settings->json && table_columns() != TABLE_WIDE && !table_has_names_only();
}

/* Tries again for as long as the first poll would. */
static enum outcome find_harms(struct release *release, struct harm_check *check)
{
    for (;;) {
        *check = (struct harm_check){.session = release->session, .yes = release->yes};
        harm_find_of_release(check, release->service);
        if (!harm_needs_answer(check)) {
            return OUTCOME_OK;
        }

        release->session->error = check->error;
        if (!release_may_retry(release)) {
            return release_fail_by_call(release);
        }
        rollout_waiter_sleep();
    }
}

/* A mistyped name would make a second service, whose first build gets calls without a rollout. */
static enum outcome confirm_service(struct release *release)
{
    struct harm_check check;
    begin_wait(release);
    OUTCOME_TRY(find_harms(release, &check));
    if (harm_confirm(&check) != EXIT_DONE) {
        failure_advise(release->failure, "look up the name of the service with %s", OWN_ADVICE("services"));
        return failure_add(release->failure, OUTCOME_FAILED, "the release was not confirmed");
    }

    char remedy[FAILURE_TEXT_MAX];
    (void)utf8_format(remedy, sizeof remedy, "; to undo the release, drain and stop its silos, as %s then advises",
                      OWN_ADVICE("status"));
    harm_warn_with_remedy(&check, remedy);

    /* The time of --for does not include the question. */
    if (check.count > 0) {
        begin_wait(release);
    }
    return OUTCOME_OK;
}

/* BUILD may have the digits of a key, as `qvtctl services` shows them. But a platform knows a build only by its id. So
 * the release can follow such a build, and cannot deploy it in the place of another build with that id. */
static enum outcome take_id_of_build(struct release *release)
{
    const qvt_slice name = qvt_slice_text(release->build);
    const struct build_state own = release_find_build(release, release->build);
    if (own.record == NULL ||
        build_has_plain_name(qvt_slice_text(own.record->build_id), qvt_slice_text(own.record->version), name)) {
        return OUTCOME_OK;
    }

    if (own.record->name[0] != '\0' && !own.is_current && !own.is_target) {
        failure_advise(release->failure, "deploy the build yourself, and run %s",
                       OWN_ADVICE("rollout start", .arguments = {qvt_slice_text(release->service), name}));
        return failure_add(release->failure, OUTCOME_FAILED,
                           "a release starts and stops builds by their ids, and another build has the id of %s",
                           release->build);
    }

    release->build = request_copy_text(release->memory, release->build);
    release->build[build_name_without_key(name).len] = '\0';
    return OUTCOME_OK;
}

/* Learns what runs, and refuses a trial that could not run. */
static enum outcome inspect_service(struct release *release)
{
    OUTCOME_TRY(release_poll(release));
    OUTCOME_TRY(take_id_of_build(release));
    if (release->platform->settle != NULL) {
        OUTCOME_TRY(release->platform->settle(release));
    }
    OUTCOME_TRY(trial_check_setup(release));

    /* A build that starts after this moment belongs to a later release. */
    release->old_builds = teardown_new_for_other_builds(release);
    release->is_repeated = release->observed.is_current && !teardown_is_due_after_rollout(release);
    lost_pins_begin(release);

    release_print(release, "releasing build %s of %s%s", release->build, release->service,
                  release->observed.is_current ? ", which is current already" : "");
    drains_warn_of_operators(release);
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

    release_end_line(release);
    teardown_warn_of_running_silos(builds);
    return outcome;
}

/* `failures` may be empty. JSON has no last line, so a warning names the harm there. */
static void report_success(const struct release *release, const char *success, const char *failures)
{
    char pins[LOST_PINS_TEXT_MAX], harm[SUCCESS_TEXT_MAX + LOST_PINS_TEXT_MAX];
    lost_pins_describe(release, pins);
    (void)utf8_format(harm, sizeof harm, "%s%s%s", failures, failures[0] != '\0' && pins[0] != '\0' ? ", and " : "",
                      pins);

    const bool has_harm = harm[0] != '\0';
    if (has_harm && release->invocation->settings->json) {
        report_notice("warning: build %s is current, but %s", release->build, harm);
    }
    release_print(release, "build %s %s%s%s; %s shows what runs now", release->build, success, has_harm ? "; " : "",
                  harm, OWN_ADVICE("services", .arguments = {qvt_slice_text(release->service)}));
}

static enum outcome remove_old_builds(struct release *release)
{
    char success[SUCCESS_TEXT_MAX], failures[SUCCESS_TEXT_MAX];
    trial_warn_if_overruled(release);
    success_describe(release, success);
    success_describe_failures(release, failures);

    OUTCOME_TRY(stop_and_finish(release, release->old_builds, true));

    if (release_only_scales(release)) {
        success_describe_size(release, success);
        failures[0] = '\0';
    }
    report_success(release, success, failures);
    return OUTCOME_OK;
}

/* The outcome stays the same even if the build cannot be stopped. */
static enum outcome remove_rejected_build(struct release *release)
{
    release->platform->show_log(release);

    if (stop_and_finish(release, teardown_new_for_own_build(release), false) == OUTCOME_OK) {
        failure_advise(release->failure, "release a fix, or give this build calls again with %s",
                       OWN_ADVICE("rollout start",
                                  .arguments = {qvt_slice_text(release->service), qvt_slice_text(release->build)}));
    }
    return OUTCOME_ROLLED_BACK;
}

/* A stranded build is no standby: it would take an overflow, and fail these calls. */
static enum outcome remove_stranded_build(struct release *release)
{
    if (release->is_stranded) {
        release->keep = false;
        (void)stop_and_finish(release, teardown_new_for_own_build(release), false);
    }
    return OUTCOME_FAILED;
}

/* If the rollout would cut callers off, the build is not to blame, and `rollout resume` would lose calls. */
static enum outcome explain_freeze(struct release *release)
{
    if (release_cuts_off_callers(release)) {
        failure_advise(release->failure, "remove that cause and run `%s` again, or run %s", release->command,
                       release_advise_rollback(release, release_own_name(release)));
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
    {OUTCOME_OK, confirm_service},
    {OUTCOME_OK, inspect_service},
    {OUTCOME_OK, start_build},
    {OUTCOME_OK, follow_rollout},
    {OUTCOME_OK, trial_load_current_pages},
    {OUTCOME_OK, first_check_report},
    {OUTCOME_OK, remove_old_builds},
    {OUTCOME_ROLLED_BACK, remove_rejected_build}, /* a rollback may also come while the old builds drain */
    {OUTCOME_FAILED, remove_stranded_build},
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
    if (outcome == OUTCOME_BAD_USAGE) {
        failure_advise(release->failure, "see `qvtctl %s --help`", release->invocation->command->words);
    } else if (outcome == OUTCOME_REPLACED) {
        failure_advise(release->failure, "follow the other build with %s",
                       OWN_ADVICE("rollout status", .arguments = {qvt_slice_text(release->service)}));
    } else if (outcome == OUTCOME_FROZEN) {
        failure_advise(release->failure, "accept the finding with %s, or run %s; then run `%s` again",
                       OWN_ADVICE("rollout resume", ADVICE_ROLLOUT(release->service, release->build)),
                       release_advise_rollback(release, release_own_name(release)), release->command);
    }
}

static void report_failure(struct release *release, enum outcome outcome)
{
    char pins[LOST_PINS_TEXT_MAX];
    lost_pins_describe(release, pins);
    if (pins[0] != '\0') {
        (void)failure_add(release->failure, outcome, "%s", pins);
    }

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
    release->begun_line = command_alloc(release->memory, RELEASE_LINE_MAX);
    describe_command(invocation, release->command);
    failure_report_signals(release->command);

    const enum outcome outcome = run_phases(release);
    release_end_line(release);
    abandon_explain_rollback(release, outcome);

    /* The advice reads the last poll, which lives in the session. */
    if (outcome != OUTCOME_OK) {
        report_failure(release, outcome);
    }
    if (release->session != NULL) {
        session_close(release->session);
    }
    return outcome_to_exit_code(outcome);
}
