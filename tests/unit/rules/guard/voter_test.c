/* What a proxy makes of requests: the names of endpoints, and the calls that count in the sums. */
#include <CUnit/CUnit.h>
#include <stdio.h>

#include "rules/guard/voter.h"
#include "tests/support/suite.h"

static const struct endpoint_name HOME_PAGE = {"GET /"};

static struct voter voter;
static struct voter_process processes[SIDE_COUNT];
static uint32_t now_s;

/* A user below 0 has no id. Users whose numbers differ by VOTES_SLOTS share a slot. */
static enum voter_use answer(const char *path, int user, unsigned status, uint32_t ms, enum side side)
{
    struct endpoint_name endpoint;
    endpoint_fold(&endpoint, qvt_slice_text("GET"), qvt_slice_text(path));

    const struct vote vote = {(uint16_t)((unsigned)user % VOTES_SLOTS), (uint16_t)status, ms,
                              .kind = vote_kind_of_status(status, false)};
    const struct voter_request request = {
        &endpoint, vote, .has_id = user >= 0, .side = side, .id_hash = (uint32_t)user, .process = &processes[side]};
    return voter_count_request(&voter, &request);
}

static enum voter_use ask(const char *path, unsigned slot, unsigned status, enum side side)
{
    return answer(path, (int)slot, status, 5, side);
}

static void pass_second(void)
{
    voter_update(&voter, 1, 5000, ++now_s);
}

/* Each of the users asks for the start page once. */
static void serve(unsigned first, unsigned users, unsigned status, enum side side)
{
    for (unsigned slot = first; slot < first + users; slot++) {
        ask("/", slot, status, side);
    }
    pass_second();
}

static void begin_rollout(unsigned users)
{
    memset(&voter, 0, sizeof voter);
    memset(processes, 0, sizeof processes);
    now_s = 0;
    serve(0, users, 200, SIDE_CURRENT);
}

/* The target serves the first users, and the current build as many from slot 500 on. */
static void begin_canary(unsigned users)
{
    begin_rollout(3);
    serve(500, users, 200, SIDE_CURRENT);
    serve(0, users, 200, SIDE_TARGET);
}

/* ---- names ---- */

static const char *path_of(unsigned number)
{
    static char path[] = "/aaaaa";
    for (size_t i = 1; path[i] != '\0'; i++, number /= 26) {
        path[i] = (char)('a' + number % 26);
    }
    return path;
}

static void a_million_paths_of_single_users_get_no_place(void)
{
    begin_rollout(3);
    for (unsigned i = 0; i < 1000000; i++) {
        ask(path_of(i), i % VOTES_SLOTS, 200, SIDE_CURRENT);
    }
    for (unsigned i = 0; i < 100; i++) {
        ask("/secret", i % 2, 200, SIDE_CURRENT);
    }

    EXPECT_TEXT(endpoint_table_name(&voter.table, 0), "GET /");
    CU_ASSERT_STRING_EQUAL(endpoint_table_name(&voter.table, 1), "");
    EXPECT_EQUAL(voter.batches[ENDPOINT_OTHER][SIDE_CURRENT].count, VOTES_REPORTED_MAX);
}

static void a_busy_name_takes_the_place_of_a_rare_one(void)
{
    begin_rollout(20);
    for (unsigned i = 0; i < 600; i++) {
        ask(path_of(i / 3), i, 500, SIDE_CURRENT);
    }
    for (unsigned slot = 0; slot < 20; slot++) {
        ask("/late", slot, 200, SIDE_CURRENT);
    }

    const size_t index = endpoint_table_find(&voter.table, "GET /late");
    EXPECT_COMPARE(index, !=, ENDPOINT_OTHER);
    EXPECT_EQUAL(voter.batches[index][SIDE_CURRENT].votes[0].kind, VOTE_KIND_GOOD);
    EXPECT_EQUAL(endpoint_table_find(&voter.table, "GET /"), 0);
}

/* ---- sums ---- */

/* The first users send 100 requests to the target, five in each second. */
static unsigned count_uses(enum voter_use use, const char *path, int users, unsigned status, uint32_t ms)
{
    unsigned count = 0;
    for (int i = 0; i < 100; i++) {
        count += answer(path, i % users, status, ms, SIDE_TARGET) == use;
        if (i % 5 == 4) {
            pass_second();
        }
    }
    return count;
}

static void repeated_failures_need_a_second_user_unless_the_target_serves_nobody_else(void)
{
    begin_canary(2);
    EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 500, 5), 99);

    begin_canary(20);
    EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", 2, 500, 5), 3);

    begin_canary(1);
    EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 500, 5), 0);
}

static void requests_without_an_id_always_count(void)
{
    begin_canary(20);
    for (int i = 0; i < 20; i++) {
        EXPECT_EQUAL(answer("/", -1, 500, 5, SIDE_TARGET), VOTER_UNTIMED);
        EXPECT_EQUAL(answer("/", -1, 200, 2000, SIDE_TARGET), VOTER_TIMED);
    }
}

static void slow_calls_need_five_users(void)
{
    begin_canary(20);
    EXPECT_EQUAL(count_uses(VOTER_TIMED, "/", 4, 200, 2000), 0);

    begin_canary(20);
    EXPECT_EQUAL(count_uses(VOTER_TIMED, "/", 5, 200, 2000), 95);
}

static void a_trouble_that_the_current_build_has_too_needs_clearly_more_users_or_half_of_them(void)
{
    static const struct {
        unsigned current_users;
        int target_users;
        unsigned excused;
    } CASES[] = {{2, 5, 95}, {2, 20, 0}, {100, 49, 51}, {100, 50, 0}};

    FOR_EACH_ROW(i, CASES) {
        begin_canary(100);
        serve(500, CASES[i].current_users, 500, SIDE_CURRENT);
        EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", CASES[i].target_users, 500, 5), CASES[i].excused);
    }
}

static void users_who_have_left_hide_no_late_fault(void)
{
    begin_canary(20);
    serve(500, 2, 500, SIDE_CURRENT);
    now_s += 100;
    pass_second();
    EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", 3, 500, 5), 2);
}

static void a_slot_does_not_collect_the_failures_of_its_visitors(void)
{
    begin_canary(20);
    EXPECT_EQUAL(answer("/", 0, 500, 5, SIDE_TARGET), VOTER_UNTIMED);
    EXPECT_EQUAL(answer("/", VOTES_SLOTS, 500, 5, SIDE_TARGET), VOTER_EXCUSED);

    now_s += 15;
    pass_second();
    EXPECT_EQUAL(answer("/", 2 * VOTES_SLOTS, 500, 5, SIDE_TARGET), VOTER_UNTIMED);
}

static void one_user_adds_few_failures_if_everybody_has_some(void)
{
    begin_canary(20);
    for (int i = 0; i < 20; i++) {
        serve(0, 20, i == 0 ? 500 : 200, SIDE_TARGET);
    }
    EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 500, 5), 97);
}

static void a_user_may_add_three_times_the_failures_of_the_others(void)
{
    begin_canary(20);
    for (int call = 0; call < 200; call++) {
        serve(0, 20, call < 4 ? 500 : 200, SIDE_TARGET);
    }

    /* The others have 4 failures each, and this user gets up to 13. */
    EXPECT_EQUAL(count_uses(VOTER_UNTIMED, "/", 1, 500, 5), 9);
}

/* The others fail one call in ten. */
static void a_busy_user_is_an_outlier_only_with_three_times_the_share_of_failures(void)
{
    static const struct {
        int calls_per_failure;
        bool is_outlier;
    } ROWS[] = {{4, false}, {3, true}};

    FOR_EACH_ROW(i, ROWS) {
        begin_canary(20);
        for (int call = 1; call < 10; call++) {
            serve(0, 20, call == 1 ? 500 : 200, SIDE_TARGET);
        }

        bool was_excused = false;
        for (int call = 1; call <= 200; call++) {
            const unsigned status = call % ROWS[i].calls_per_failure == 0 ? 500 : 200;
            was_excused |= ask("/", 0, status, SIDE_TARGET) == VOTER_EXCUSED;
        }
        EXPECT_EQUAL(was_excused, ROWS[i].is_outlier);
    }
}

static void a_user_may_add_three_times_the_calls_of_the_others(void)
{
    begin_rollout(50);
    for (int call = 0; call < 10; call++) {
        serve(0, 50, 200, SIDE_TARGET);
    }

    /* The others have 10 calls each, and this user gets up to 3 * 10 + 20. */
    EXPECT_EQUAL(count_uses(VOTER_TIMED, "/", 1, 200, 5), 40);
}

static void one_of_many_users_cannot_hide_an_outage_with_good_calls(void)
{
    begin_rollout(50);
    EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 200, 5), 79);

    begin_rollout(49);
    EXPECT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 200, 5), 0);
}

static void only_endpoints_that_both_builds_serve_are_timed(void)
{
    begin_canary(50);
    ask("/new", 1, 404, SIDE_CURRENT);
    EXPECT_EQUAL(count_uses(VOTER_TIMED, "/new", 50, 200, 5), 1);
    EXPECT_EQUAL(count_uses(VOTER_TIMED, "/", 50, 200, 5), 100);

    begin_rollout(0); /* a proxy that starts at 100 % does not know the current build */
    serve(0, 50, 200, SIDE_TARGET);
    EXPECT_EQUAL(count_uses(VOTER_TIMED, "/", 50, 200, 5), 100);
}

static void a_process_warms_up_for_each_endpoint_and_for_1000_calls_and_longer_after_pins_end(void)
{
    begin_rollout(3);
    EXPECT_EQUAL(answer("/", -1, 200, 400, SIDE_TARGET), VOTER_UNTIMED);
    for (int i = 1; i < 1000; i++) {
        CU_ASSERT(voter_is_warming(&voter, &processes[SIDE_TARGET]));
        EXPECT_EQUAL(answer("/", -1, 200, 5, SIDE_TARGET), VOTER_TIMED);
    }

    CU_ASSERT(!voter_is_warming(&voter, &processes[SIDE_TARGET]));
    EXPECT_EQUAL(answer("/rare", -1, 200, 400, SIDE_TARGET), VOTER_UNTIMED);
    EXPECT_EQUAL(answer("/rare", -1, 200, 400, SIDE_TARGET), VOTER_TIMED);

    voter_update(&voter, 1, 10000, ++now_s);
    CU_ASSERT(!voter_is_warming(&voter, &processes[SIDE_TARGET]));

    voter_count_request(&voter, &(struct voter_request){&HOME_PAGE, .is_of_earlier_user = true, .side = SIDE_TARGET,
                                                        .process = &processes[SIDE_TARGET]});
    pass_second(); /* a control has half of the users */
    CU_ASSERT(voter_is_warming(&voter, &processes[SIDE_TARGET]));
}

static void failures_of_both_builds_count_and_get_a_name_if_the_endpoint_has_worked(void)
{
    begin_canary(20);
    answer("/calendar/1", -1, 500, 5, SIDE_CURRENT);
    for (int i = 1; i <= 10; i++) {
        EXPECT_EQUAL(answer("/calendar/2", -i, 500, 5, i % 2 == 1 ? SIDE_TARGET : SIDE_CURRENT), VOTER_EXCUSED);
        EXPECT_EQUAL(answer("/new", -i, 500, 5, SIDE_TARGET), VOTER_UNTIMED);
        EXPECT_EQUAL(answer("/", -i, 500, 5, i % 2 == 1 ? SIDE_TARGET : SIDE_CURRENT), VOTER_UNTIMED);
    }
    EXPECT_TEXT(voter.failing.text, "GET /");

    begin_rollout(0); /* a proxy that starts in an outage does not know what has worked */
    answer("/", -1, 500, 5, SIDE_CURRENT);
    EXPECT_EQUAL(answer("/", -2, 500, 5, SIDE_TARGET), VOTER_UNTIMED);
}

/* ---- regressions ---- */

static bool has_reported_regression(void)
{
    return voter.batches[0][SIDE_TARGET].regression.kind != VOTE_KIND_UNSPECIFIED;
}

/* User 0 gets this answer from the target for 20 s. The current build has answered `earlier_user` three times. */
static bool has_regression(int earlier_user, uint32_t earlier_ms, unsigned status, uint32_t ms)
{
    begin_canary(20);
    for (int i = 0; i < 3; i++) {
        answer("/", earlier_user, 200, earlier_ms, SIDE_CURRENT);
    }

    count_uses(VOTER_TIMED, "/", 1, status, ms);
    return has_reported_regression();
}

static void a_regression_needs_a_user_whom_the_current_build_has_served_well(void)
{
    CU_ASSERT(has_regression(0, 5, 500, 0));
    CU_ASSERT(has_regression(0, 5, 200, 300));
    CU_ASSERT(!has_regression(0, 5, 200, 90));
    CU_ASSERT(!has_regression(0, 200, 200, 350));
    CU_ASSERT(!has_regression(VOTES_SLOTS, 5, 500, 0));
}

static void failures_are_a_regression_for_up_to_four_users(void)
{
    for (unsigned users = 4; users <= 5; users++) {
        CU_ASSERT(!has_regression(0, 5, 200, 5));
        for (int i = 0; i < 10; i++) {
            serve(0, users, 500, SIDE_TARGET);
            serve(10, 1, 200, SIDE_TARGET);
        }
        EXPECT_EQUAL(has_reported_regression(), users == 4);
    }
}

static void a_regression_needs_five_bad_answers(void)
{
    begin_canary(20);
    for (int i = 0; i < 3; i++) {
        ask("/", 0, 200, SIDE_CURRENT);
    }

    for (int failures = 1; failures <= 5; failures++) {
        now_s += 10;
        serve(1, 19, 200, SIDE_TARGET);
        ask("/", 0, 500, SIDE_TARGET);
        EXPECT_EQUAL(has_reported_regression(), failures == 5);
    }
}

static void a_regression_must_last_while_the_current_build_works(void)
{
    CU_ASSERT(!has_regression(0, 5, 200, 5));
    for (int second = 0; second < 60; second++) {
        ask("/", 0, 500, SIDE_TARGET);
        serve(500, 1, second < 30 ? 500 : 200, SIDE_CURRENT);
        EXPECT_EQUAL(has_reported_regression(), second >= 45);
    }
}

/* ---- endpoints that have worked before ---- */

static bool has_worked_when_target_fails(const char *path)
{
    voter_clear_batches(&voter);
    ask(path, 0, 500, SIDE_TARGET);
    return voter.batches[ENDPOINT_OTHER][SIDE_TARGET].worked_before;
}

static void an_endpoint_has_worked_if_it_was_served_without_a_recent_failure(void)
{
    begin_rollout(3);
    ask("/good", 0, 200, SIDE_CURRENT);
    ask("/flaky", 0, 500, SIDE_CURRENT);
    ask("/flaky", 0, 200, SIDE_CURRENT);

    CU_ASSERT_TRUE(has_worked_when_target_fails("/good"));
    CU_ASSERT_FALSE(has_worked_when_target_fails("/new"));
    CU_ASSERT_FALSE(has_worked_when_target_fails("/flaky"));

    now_s += 3600;
    pass_second();
    CU_ASSERT_TRUE(has_worked_when_target_fails("/flaky"));
}

/* ---- pins ---- */

static void a_pinned_client_is_one_user_even_if_it_pauses_and_changes_its_id(void)
{
    begin_canary(20);
    struct voter_request request = {&HOME_PAGE,     {900, 500, .kind = VOTE_KIND_FAILED},
                                    .has_id = true, .side = SIDE_TARGET,
                                    .pin_time = 7,  .process = &processes[SIDE_TARGET]};
    EXPECT_EQUAL(voter_count_request(&voter, &request), VOTER_UNTIMED);

    now_s += 20;
    pass_second();
    request.id_hash++;
    EXPECT_EQUAL(voter_count_request(&voter, &request), VOTER_EXCUSED);
}

SUITE_MAIN("rules/voter", SUITE_CASE(a_million_paths_of_single_users_get_no_place),
           SUITE_CASE(a_busy_name_takes_the_place_of_a_rare_one),
           SUITE_CASE(repeated_failures_need_a_second_user_unless_the_target_serves_nobody_else),
           SUITE_CASE(requests_without_an_id_always_count), SUITE_CASE(slow_calls_need_five_users),
           SUITE_CASE(a_trouble_that_the_current_build_has_too_needs_clearly_more_users_or_half_of_them),
           SUITE_CASE(users_who_have_left_hide_no_late_fault),
           SUITE_CASE(a_slot_does_not_collect_the_failures_of_its_visitors),
           SUITE_CASE(one_user_adds_few_failures_if_everybody_has_some),
           SUITE_CASE(a_user_may_add_three_times_the_failures_of_the_others),
           SUITE_CASE(a_busy_user_is_an_outlier_only_with_three_times_the_share_of_failures),
           SUITE_CASE(a_user_may_add_three_times_the_calls_of_the_others),
           SUITE_CASE(one_of_many_users_cannot_hide_an_outage_with_good_calls),
           SUITE_CASE(only_endpoints_that_both_builds_serve_are_timed),
           SUITE_CASE(a_process_warms_up_for_each_endpoint_and_for_1000_calls_and_longer_after_pins_end),
           SUITE_CASE(failures_of_both_builds_count_and_get_a_name_if_the_endpoint_has_worked),
           SUITE_CASE(a_regression_needs_a_user_whom_the_current_build_has_served_well),
           SUITE_CASE(failures_are_a_regression_for_up_to_four_users), SUITE_CASE(a_regression_needs_five_bad_answers),
           SUITE_CASE(an_endpoint_has_worked_if_it_was_served_without_a_recent_failure),
           SUITE_CASE(a_pinned_client_is_one_user_even_if_it_pauses_and_changes_its_id),
           SUITE_CASE(a_regression_must_last_while_the_current_build_works))
