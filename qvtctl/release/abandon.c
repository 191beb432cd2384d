#include "qvtctl/release/abandon.h"

#include "qvtctl/release/checks.h"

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

enum outcome abandon_build(struct release *release)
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

/* A start that has failed may still have left a silo, so this takes a new poll. Without an answer, it returns false. */
static bool has_begun_no_rollout(struct release *release)
{
    /* A release starts nothing before its first poll. But without `start`, another tool has deployed the build. */
    if (!release->waiter.has_polled) {
        return release->platform->start != NULL;
    }
    if (session_is_unreachable(release->session->error.status) || release_poll_once(release) != QVT_OK) {
        return false;
    }

    const struct build_state own = release_find_build(release, release->build);
    return own.eligible == 0 && !own.is_target && !own.is_current;
}

void abandon_explain_rollback(struct release *release, enum outcome outcome)
{
    const bool has_result = outcome == OUTCOME_OK || outcome == OUTCOME_ROLLED_BACK || outcome == OUTCOME_REPLACED;
    if (!has_result && has_begun_no_rollout(release)) {
        (void)failure_add(release->failure, outcome,
                          "this release has begun no rollout, so there is nothing to roll back");
    }
}
