/* Compares a user's answers from the target with the same user's answers from the current build.
 *
 * A few users make no finding, because the cause may be their own. But if the current build has served them well, only
 * a person can tell, so the rollout asks. A user without a history has no regression. */
#include "rules/guard/regression.h"

#include "base/minmax.h"
#include "base/text_hash.h"

/* ---- thresholds; their tests are in voter_test.c ---- */

/* The current build has served a user well after this many good answers in a row. So one lucky answer proves
 * nothing. */
enum { GOOD_ANSWERS_MIN = 3 };

/* An answer is far slower if it takes SLOWER_TIMES the user's longest time, and SLOWER_BY_MS more. So a process that
 * warms up raises no question. */
enum { SLOWER_TIMES = 2, SLOWER_BY_MS = COMPARISON_WARMING_MS };

/* The target must give the user this many more bad answers than good ones. So a user who reloads a page twice raises
 * no question. Test: a_regression_needs_five_bad_answers. */
enum { BAD_ANSWERS_MIN = 5 };

/* The target's answers must be bad for this long. So a short trouble raises no question, and an outage of both builds
 * has time to show at the current build. */
enum { LASTING_S = 15 };

/* If the current build's newest answer has failed, it counts as failing for this long. On a quiet site, an outage of
 * both builds may show there only once a minute. */
enum { FAILING_S = 60 };

static uint32_t key_of(const struct regression_call *call)
{
    return (uint32_t)text_mix(text_mix(call->user, 1), call->endpoint);
}

static bool is_bad_answer(const struct regression_history *history, const struct vote *vote)
{
    const uint64_t longest_ms = history->longest_ms;
    const bool is_slow = vote->time_ms >= max_u64(SLOWER_TIMES * longest_ms, longest_ms + SLOWER_BY_MS);
    return vote->kind == VOTE_KIND_FAILED || (longest_ms > 0 && is_slow);
}

void regressions_add_current(struct regressions *regressions, const struct regression_call *call)
{
    const uint32_t key = key_of(call);
    struct regression_history *history = &regressions->histories[key % REGRESSION_HISTORIES];
    if (history->key != key) {
        *history = (struct regression_history){.key = key};
    }
    history->bad = 0;
    regressions->fails_until_s = call->vote.kind == VOTE_KIND_FAILED ? call->now_s + FAILING_S : 0;

    if (is_bad_answer(history, &call->vote)) {
        history->good = 0;
        if (history->was_served) {
            regressions->troubled_s[call->endpoint % REGRESSION_ENDPOINTS] = call->now_s;
        }
    } else if (vote_is_served(call->vote.kind)) {
        history->was_served = true;
        history->good = (uint8_t)min_u32(history->good + 1u, GOOD_ANSWERS_MIN);
        history->longest_ms = max_u32(history->longest_ms, call->vote.time_ms);
    }
}

bool regressions_add_target(struct regressions *regressions, const struct regression_call *call)
{
    const uint32_t key = key_of(call);
    struct regression_history *history = &regressions->histories[key % REGRESSION_HISTORIES];
    if (history->key != key || history->good < GOOD_ANSWERS_MIN) {
        return false;
    }

    if (!is_bad_answer(history, &call->vote)) {
        if (history->bad > 0) {
            history->bad--;
        }
        return false;
    }

    /* If the current build has had the trouble too, the count begins again. */
    const uint32_t troubled_s =
        max_u32(regressions->troubled_s[call->endpoint % REGRESSION_ENDPOINTS], regressions->fails_until_s);
    if (history->bad == 0 || troubled_s >= history->bad_since_s) {
        history->bad = 0;
        history->bad_since_s = call->now_s;
    }
    history->bad = (uint8_t)min_u32(history->bad + 1u, BAD_ANSWERS_MIN);
    return history->bad == BAD_ANSWERS_MIN && call->now_s - history->bad_since_s >= LASTING_S;
}
