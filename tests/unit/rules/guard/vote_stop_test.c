/* When a finding of votes stops a step below 100 %. */
#include "rules/guard/vote_stop.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { SETTLE_US = 10000000 };

/* A proxy's finding. The current build fails for `failed` of the `users` of one endpoint. */
static struct vote_tally *make_tally(uint32_t failed, uint32_t users)
{
    static struct vote_tally tally;
    tally = (struct vote_tally){.finding = {.verdict = COMPARISON_FAILS_MORE}, .count = 1};
    tally.rows[0].sides[SIDE_CURRENT] = (struct tally_side){.votes = users, .of_kind = {[VOTE_KIND_FAILED] = failed}};
    return &tally;
}

static void a_finding_of_a_proxy_stops_at_once(void)
{
    const struct vote_stop_input input = {.tally = make_tally(0, 60), .settle_us = SETTLE_US};
    EXPECT_EQUAL(vote_stop_judge(&input), SUSPICION_CONFIRMED);
}

static void an_early_question_waits_until_the_time_of_the_step_is_over(void)
{
    struct vote_tally *tally = make_tally(0, 60);
    tally->finding.is_question = tally->finding.is_early = true;

    EXPECT_EQUAL(vote_stop_judge(&(struct vote_stop_input){.tally = tally}), SUSPICION_UNCHANGED);
    EXPECT_EQUAL(vote_stop_judge(&(struct vote_stop_input){.tally = tally, .is_time_over = true}), SUSPICION_CONFIRMED);
}

static void a_finding_about_a_method_holds_the_step_for_two_reports(void)
{
    struct vote_tally *tally = make_tally(0, 60);
    tally->finding.is_method = true;

    struct vote_stop_input input = {.tally = tally, .found_for_us = SETTLE_US - 1, .settle_us = SETTLE_US};
    EXPECT_EQUAL(vote_stop_judge(&input), SUSPICION_RAISED);

    input.found_for_us = SETTLE_US;
    EXPECT_EQUAL(vote_stop_judge(&input), SUSPICION_CONFIRMED);
}

static void a_fix_is_not_rolled_back_to_a_worse_build(void)
{
    struct vote_stop_input input = {.tally = make_tally(30, 60), .settle_us = SETTLE_US};
    EXPECT_EQUAL(vote_stop_judge(&input), SUSPICION_RAISED);

    input.found_for_us = SETTLE_US;
    input.is_fallback_worse = true;
    EXPECT_EQUAL(vote_stop_judge(&input), SUSPICION_UNCHANGED);
}

static void a_few_broken_users_of_the_current_build_delay_no_finding(void)
{
    static const struct {
        uint32_t failed, users;
        enum suspicion_move move;
    } ROWS[] = {{2, 10, SUSPICION_CONFIRMED},
                {3, 10, SUSPICION_RAISED},
                {4, 100, SUSPICION_CONFIRMED},
                {4, 99, SUSPICION_RAISED}};

    FOR_EACH_ROW(i, ROWS) {
        const struct vote_stop_input input = {.tally = make_tally(ROWS[i].failed, ROWS[i].users),
                                              .settle_us = SETTLE_US};
        EXPECT_EQUAL(vote_stop_judge(&input), ROWS[i].move);
    }
}

SUITE_MAIN("rules/vote_stop", SUITE_CASE(a_finding_of_a_proxy_stops_at_once),
           SUITE_CASE(an_early_question_waits_until_the_time_of_the_step_is_over),
           SUITE_CASE(a_finding_about_a_method_holds_the_step_for_two_reports),
           SUITE_CASE(a_fix_is_not_rolled_back_to_a_worse_build),
           SUITE_CASE(a_few_broken_users_of_the_current_build_delay_no_finding))
