/* The votes of users with earlier pins, and the last step's wait for them. */
#include "rules/guard/earlier_votes.h"

#include <CUnit/CUnit.h>

#include "rules/rollouts/earlier_wait.h"
#include "tests/support/suite.h"

#define SECOND_US INT64_C(1000000)

enum group { NEWCOMERS, LOGGED_IN, WITHOUT_COOKIE };

static struct votes votes;
static struct vote_tally tally;
static struct earlier_tally earlier;

static void answer(enum group group, enum side side, uint16_t users, uint16_t status)
{
    for (uint16_t slot = 0; slot < users; slot++) {
        const struct vote vote = {.slot = slot,
                                  .status = status,
                                  .kind = vote_kind_of_status(status, false),
                                  .may_lack_login = group == WITHOUT_COOKIE};
        votes_add(&votes, &(struct votes_report){.endpoint = "POST /save",
                                                 .side = side,
                                                 .has_pins = true,
                                                 .is_of_earlier_users = group != NEWCOMERS,
                                                 .calls = 1,
                                                 .votes = &vote,
                                                 .count = 1});
    }
}

static void begin(uint16_t status)
{
    memset(&votes, 0, sizeof votes);
    answer(LOGGED_IN, SIDE_CURRENT, 40, status);
}

static const char *finding(enum earlier_phase phase)
{
    earlier_votes_tally(&tally, &earlier, &votes, &(struct tally_input){.step = 0}, phase);
    return tally.finding.text;
}

static void refused_newcomers_make_no_finding_and_leave_the_endpoint_unseen(void)
{
    begin(200);
    answer(NEWCOMERS, SIDE_TARGET, 60, 403);
    CU_ASSERT_STRING_EQUAL(finding(EARLIER_PINNED), "");
    CU_ASSERT(tally.rows[0].is_unseen_for_earlier_users && !tally.rows[0].is_unseen);
}

static void newcomers_with_the_same_answers_make_an_endpoint_seen(void)
{
    begin(302);
    answer(NEWCOMERS, SIDE_TARGET, VOTES_ENOUGH, 302);
    CU_ASSERT_STRING_EQUAL(finding(EARLIER_PINNED), "");
    CU_ASSERT_FALSE(tally.rows[0].is_unseen_for_earlier_users);
}

static void a_rare_endpoint_of_earlier_users_is_not_unseen(void)
{
    static const struct {
        uint64_t other_calls;
        bool is_unseen;
    } ROWS[] = {{3900, true}, {4000, false}};

    FOR_EACH_ROW(i, ROWS) {
        begin(200); /* 40 calls */
        votes_add(&votes, &(struct votes_report){.endpoint = ENDPOINT_OTHER_NAME,
                                                 .side = SIDE_CURRENT,
                                                 .is_of_earlier_users = true,
                                                 .calls = ROWS[i].other_calls});

        EXPECT_TEXT(finding(EARLIER_PINNED), "");
        EXPECT_EQUAL(tally.rows[0].is_unseen_for_earlier_users, ROWS[i].is_unseen);
    }
}

static void failures_count_at_once_and_among_all_answers(void)
{
    begin(302);
    answer(WITHOUT_COOKIE, SIDE_TARGET, 40, 302);
    answer(WITHOUT_COOKIE, SIDE_TARGET, 6, 500);
    CU_ASSERT_STRING_EQUAL(finding(EARLIER_LOGGING_IN), "");

    answer(WITHOUT_COOKIE, SIDE_TARGET, 40, 500);
    EXPECT_TEXT(finding(EARLIER_LOGGING_IN), "POST /save answered 500 for 40 of 40 users, against 0 of 40");
    EXPECT_EQUAL(earlier.moved_users, 41);
}

static void refusals_count_after_a_cookie_and_the_time_to_log_in(void)
{
    begin(200);
    answer(WITHOUT_COOKIE, SIDE_TARGET, 40, 403);
    answer(WITHOUT_COOKIE, SIDE_TARGET, 40, 403);
    CU_ASSERT_STRING_EQUAL(finding(EARLIER_SETTLED), "");
    CU_ASSERT(tally.rows[0].is_unseen_for_earlier_users);

    answer(LOGGED_IN, SIDE_TARGET, 40, 403);
    CU_ASSERT_STRING_EQUAL(finding(EARLIER_LOGGING_IN), "");
    EXPECT_TEXT(finding(EARLIER_SETTLED),
                "The service answered 403 for 40 of 40 users, against 0 of 40, most clearly at POST /save");
}

static void a_stale_form_is_no_finding(void)
{
    begin(302);
    answer(LOGGED_IN, SIDE_TARGET, 40, 403);
    CU_ASSERT_STRING_EQUAL(finding(EARLIER_SETTLED), "");
}

static void an_outage_needs_five_failed_votes_and_a_quarter_of_all(void)
{
    static const struct {
        uint16_t failing_users, users;
        bool has_outage;
    } ROWS[] = {{4, 4, false}, {5, 5, true}, {9, 40, false}, {10, 40, true}};

    FOR_EACH_ROW(i, ROWS) {
        memset(&votes, 0, sizeof votes);
        answer(LOGGED_IN, SIDE_CURRENT, ROWS[i].users, 200);
        answer(LOGGED_IN, SIDE_CURRENT, ROWS[i].failing_users, 500);

        EXPECT_TEXT(finding(EARLIER_PINNED), "");
        EXPECT_EQUAL(earlier.has_outage, ROWS[i].has_outage);
    }
}

static void trackers_agree_on_the_newest_vote(void)
{
    static struct votes_endpoint older, newer;
    begin(200);
    struct votes_endpoint *own = &votes.endpoints[endpoint_table_find(&votes.table, "POST /save")];
    answer(LOGGED_IN, SIDE_TARGET, 40, 500);
    older = *own;
    answer(LOGGED_IN, SIDE_TARGET, 40, 200);
    newer = *own;

    *own = older;
    votes_merge(&votes, "POST /save", &newer);
    votes_merge(&votes, "POST /save", &older);
    CU_ASSERT_STRING_EQUAL(finding(EARLIER_SETTLED), "");
}

static const struct earlier_wait_input WAITING = {.recorded = EARLIER_USERS_AWAITED,
                                                  .voted_us = 300 * SECOND_US,
                                                  .waited_us = 60 * SECOND_US,
                                                  .limit_us = 90 * SECOND_US,
                                                  .has_unseen = true,
                                                  .has_proxies = true,
                                                  .holds_pins = true,
                                                  .is_used = true};

static void pins_end_at_the_limit_if_a_proxy_hears_it(void)
{
    struct earlier_wait_input input = WAITING;
    EXPECT_EQUAL(earlier_wait_decide(&input).state, EARLIER_USERS_AWAITED);

    input.waited_us = input.limit_us;
    EXPECT_EQUAL(earlier_wait_decide(&input).state, EARLIER_USERS_MOVED);
    CU_ASSERT(earlier_wait_decide(&input).holds_step);

    input.has_proxies = false;
    CU_ASSERT(earlier_wait_decide(&input).lacks_proxy);
}

static void the_wait_ends_with_the_old_silos_or_their_users(void)
{
    struct earlier_wait_input input = WAITING;
    input.holds_pins = false;
    EXPECT_EQUAL(earlier_wait_decide(&input).state, EARLIER_USERS_MOVED);

    input.is_used = false;
    CU_ASSERT_FALSE(earlier_wait_decide(&input).holds_step);
}

static void a_fix_does_not_wait_but_a_later_outage_completes_nothing(void)
{
    struct earlier_wait_input input = WAITING;
    begin(500);
    (void)finding(EARLIER_PINNED);
    input.is_fix = earlier.has_outage;
    CU_ASSERT(earlier_wait_decide(&input).holds_step);

    input.waited_us = 0;
    CU_ASSERT_FALSE(earlier_wait_decide(&input).holds_step);
}

SUITE_MAIN("rules/earlier_users", SUITE_CASE(refused_newcomers_make_no_finding_and_leave_the_endpoint_unseen),
           SUITE_CASE(newcomers_with_the_same_answers_make_an_endpoint_seen),
           SUITE_CASE(a_rare_endpoint_of_earlier_users_is_not_unseen),
           SUITE_CASE(failures_count_at_once_and_among_all_answers),
           SUITE_CASE(refusals_count_after_a_cookie_and_the_time_to_log_in), SUITE_CASE(a_stale_form_is_no_finding),
           SUITE_CASE(an_outage_needs_five_failed_votes_and_a_quarter_of_all),
           SUITE_CASE(trackers_agree_on_the_newest_vote), SUITE_CASE(pins_end_at_the_limit_if_a_proxy_hears_it),
           SUITE_CASE(the_wait_ends_with_the_old_silos_or_their_users),
           SUITE_CASE(a_fix_does_not_wait_but_a_later_outage_completes_nothing))
