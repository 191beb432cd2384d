#include "rules/guard/vote_stop.h"

/* The current build counts as failing if an endpoint fails for this many users, and for more than
 * 1/CURRENT_FAILING_PART (4 %) of its users. A finding then waits, so that a fix is not rolled back to a worse build.
 * With lower numbers, a few broken users would delay every finding.
 * Test: a_few_broken_users_of_the_current_build_delay_no_finding. */
enum { CURRENT_FAILING_USERS_MIN = 3, CURRENT_FAILING_PART = 25 };

static bool is_current_failing(const struct vote_tally *tally)
{
    for (size_t i = 0; i < tally->count; i++) {
        const struct tally_side *current = &tally->rows[i].sides[SIDE_CURRENT];
        const uint32_t failed = current->of_kind[VOTE_KIND_FAILED];
        if (failed >= CURRENT_FAILING_USERS_MIN && CURRENT_FAILING_PART * failed > current->votes) {
            return true;
        }
    }
    return false;
}

enum suspicion_move vote_stop_judge(const struct vote_stop_input *input)
{
    const struct tally_finding *finding = &input->tally->finding;
    if (!tally_stops(finding, input->is_time_over)) {
        return SUSPICION_UNCHANGED;
    }

    /* A proxy reports both builds at once, so its finding needs no wait. But silos report at different moments. And if
     * the current build fails too, only the next heartbeats show whether it is the worse one. */
    if (!finding->is_method && !is_current_failing(input->tally)) {
        return SUSPICION_CONFIRMED;
    }
    if (input->found_for_us < input->settle_us) {
        return SUSPICION_RAISED;
    }
    return input->is_fallback_worse ? SUSPICION_UNCHANGED : SUSPICION_CONFIRMED;
}
