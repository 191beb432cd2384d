#include "qvtctl/release/trial/tries.h"

#include "base/minmax.h"

enum {
    /* A build may fail while it warms up, and a proxy may not know the rollout yet. */
    RETRY_FOR_MS = 30000,
    /* The pause doubles from try to try, so that the trial does not run into a rate limit. */
    FIRST_PAUSE_MS = 1000,
    DOUBLINGS_MAX = 4
};

bool tries_have_curl(const struct release *release)
{
    const struct tool tool = release_tool(release, "curl");
    return tool_succeeds(&tool, WORDS("curl", "-q", "--version"));
}

static void plan_next_try(struct tries *tries)
{
    const int64_t now_ms = session_now_ms();
    tries->next_ms = now_ms + ((int64_t)FIRST_PAUSE_MS << min_u32(tries->count, DOUBLINGS_MAX));
    if (now_ms < tries->until_ms) {
        tries->next_ms = earlier_of(tries->next_ms, tries->until_ms);
    }
    tries->count++;
}

struct trial_verdict tries_visit_pages(struct tries *tries, const struct release *release,
                                       const struct fetch_tester *tester, bool has_old_build)
{
    const bool is_first = tries->count == 0;
    if (is_first) {
        tries->until_ms = session_now_ms() + RETRY_FOR_MS;
    }

    struct trial_verdict worst = {.result = TRIAL_PASSED};
    for (struct tried_url *url = tries->urls; url < tries->urls + release->urls.count; url++) {
        if (!is_first && url->verdict.result == TRIAL_PASSED) {
            continue;
        }

        visit_url(url, tester, has_old_build);
        if (rollout_waiter_is_time_over(&release->waiter)) {
            return (struct trial_verdict){.result = TRIAL_UNDECIDED};
        }

        const bool has_passed = url->verdict.result == TRIAL_PASSED;
        if (is_first && !has_passed && worst.result == TRIAL_PASSED) {
            release_print(release, "trial: %s; the build may be warming up, so qvtctl tries again for %d s",
                          url->verdict.text, RETRY_FOR_MS / 1000);
        } else if (is_first || has_passed) {
            release_print(release, "trial: %s", url->verdict.text);
        }

        if (url->verdict.result > worst.result) {
            worst = url->verdict;
        }
    }

    plan_next_try(tries);
    return worst;
}

bool tries_are_over(const struct tries *tries)
{
    return tries->count > 1 && session_now_ms() >= tries->until_ms;
}
