#include "qvtctl/release/trial/current.h"

#include "base/entropy.h"
#include "base/hex.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/checks.h"

enum { RANDOM_BYTES = 8 };

/* Each try has another token, so that no cache repeats an earlier answer. */
static struct trial_verdict visit_as_visitor(const struct release *release, struct tries *tries)
{
    uint8_t bytes[RANDOM_BYTES];
    char token[2 * RANDOM_BYTES + 1] = "";
    entropy_fill(entropy_system(), bytes, sizeof bytes);
    (void)hex_write(token, bytes, sizeof bytes);

    const struct fetch_tester tester = {.token = token, .asks = ASK_AS_VISITOR, .end_ms = release->waiter.end_ms};
    return tries_visit_pages(tries, release, &tester, false);
}

/* Returns false if the time of --for ends first. */
static bool wait_for_next_try(const struct release *release, const struct tries *tries)
{
    while (!rollout_waiter_is_time_over(&release->waiter)) {
        if (session_now_ms() >= tries->next_ms) {
            return true;
        }
        rollout_waiter_sleep();
    }
    return false;
}

/* Returns the verdict of the last whole try.
 *
 * A proxy calls a silo "starting" only if another server passes. So the release has not waited for the only silo of a
 * first build, and the tries go on while that silo may warm up. */
static struct trial_verdict try_until_final(struct release *release, struct tries *tries)
{
    const int64_t start_deadline_ms = session_now_ms() + release_start_timeout_ms(release);
    struct trial_verdict last = trial_verdict_make(TRIAL_UNDECIDED, "the time of --for is over");
    struct check_faults faults = {.status = 0};

    while (wait_for_next_try(release, tries)) {
        checks_watch_faults(release, &faults);
        const struct trial_verdict verdict = visit_as_visitor(release, tries);
        if (verdict.result != TRIAL_UNDECIDED) {
            last = verdict;
        }

        const bool awaits_start = faults.may_warm_up && session_now_ms() < start_deadline_ms;
        if (last.result == TRIAL_PASSED || (tries_are_over(tries) && !awaits_start)) {
            break;
        }
    }
    return last;
}

static enum outcome fail_by_server_error(struct release *release, const char *error, bool is_lasting)
{
    release->platform->show_log(release);
    (void)failure_add(release->failure, OUTCOME_FAILED, "build %s is current, but %s", release->build, error);
    if (!is_lasting) {
        return failure_add(release->failure, OUTCOME_TIMED_OUT, "the time of --for is over, and nothing was stopped");
    }

    failure_advise(release->failure, "release a fix, or remove the cause and run `%s` again", release->command);
    return failure_add(release->failure, OUTCOME_FAILED, "nothing was stopped");
}

enum outcome current_load_pages(struct release *release, struct tried_url *urls, bool *have_loaded)
{
    *have_loaded = false;
    if (!tries_have_curl(release)) {
        report_notice("warning: --try needs curl in $PATH, so it has loaded no page");
        return OUTCOME_OK;
    }

    struct tries tries = {.urls = urls};
    const struct trial_verdict verdict = try_until_final(release, &tries);
    if (verdict.result == TRIAL_FAILED) {
        return fail_by_server_error(release, verdict.text, tries_are_over(&tries));
    }

    *have_loaded = verdict.result == TRIAL_PASSED;
    if (!*have_loaded) {
        report_notice("warning: --try cannot confirm that the site works: %s", verdict.text);
    }
    return OUTCOME_OK;
}
