/* What the votes of a rollout show. */
#include "rules/guard/tally.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static struct votes votes;
static struct vote_tally tally;
static struct tally_input input;
static bool has_pins, is_warming;

/* The first `users` slots get this answer. */
static void answer(const char *endpoint, enum side side, unsigned users, uint16_t status, uint32_t time_ms)
{
    for (unsigned slot = 0; slot < users; slot++) {
        const struct vote vote = {(uint16_t)slot, status, time_ms, vote_kind_of_status(status, false),
                                  .is_warming = is_warming};
        votes_add(&votes, &(struct votes_report){.endpoint = endpoint,
                                                 .side = side,
                                                 .has_pins = has_pins,
                                                 .step = input.step,
                                                 .calls = 1,
                                                 .votes = &vote,
                                                 .count = 1});
    }
}

static void begin(void)
{
    memset(&votes, 0, sizeof votes);
    input = (struct tally_input){.step = 0};
    has_pins = false;
    answer("GET /", SIDE_CURRENT, 60, 200, 20);
    answer("POST /pay", SIDE_CURRENT, 60, 200, 20);
}

static const char *finding(void)
{
    tally_make(&tally, &votes, &input);
    return tally.finding.text;
}

static void five_users_make_a_finding_however_often_four_ask(void)
{
    begin();
    answer("GET /", SIDE_TARGET, 20, 200, 20);
    for (; input.step < 3; input.step++) {
        answer("POST /pay", SIDE_CURRENT, 60, 200, 20);
        answer("POST /pay", SIDE_TARGET, 4, 500, 20);
        CU_ASSERT_STRING_EQUAL(finding(), "");
    }
    EXPECT_TEXT(tally.most_failed.text, "POST /pay answered 500 for 4 of 4 users, against 0 of 60");
    input.step--;
    answer("POST /pay", SIDE_TARGET, 5, 500, 20);
    EXPECT_TEXT(finding(), "POST /pay answered 500 for 5 of 5 users, against 0 of 60");
    CU_ASSERT_FALSE(tally.finding.is_question);
    EXPECT_EQUAL(tally.finding.verdict, COMPARISON_FAILS_MORE);
    EXPECT_TEXT(tally.rows[0].endpoint.text, "POST /pay");
    EXPECT_EQUAL(tally.unseen, 1);
    CU_ASSERT(tally.rows[0].is_unseen);
}

static void one_refused_endpoint_is_a_question_until_it_is_accepted(void)
{
    Quark__Version__V1__EndpointFinding accepted = {.endpoint = (char[]){"GET /"},
                                                    .kind = QUARK__VERSION__V1__VOTE_KIND__VOTE_KIND_REFUSED};
    begin();
    answer("GET /", SIDE_TARGET, 60, 404, 20);
    answer("POST /pay", SIDE_TARGET, 3, 200, 20);
    EXPECT_TEXT(finding(), "GET / answered 404 for 60 of 60 users, against 0 of 60");
    CU_ASSERT(tally.finding.is_question);
    input.accepted = (Quark__Version__V1__EndpointFinding *[]){&accepted};
    input.accepted_count = 1;
    CU_ASSERT_STRING_EQUAL(finding(), "");
    answer("POST /pay", SIDE_TARGET, 20, 302, 20);
    EXPECT_TEXT(finding(), "POST /pay redirected with 302 for 17 of 20 users, against 0 of 60");
    input = (struct tally_input){.step = 0};
}

static void a_process_that_warms_up_may_take_100_ms_more_until_it_is_warm(void)
{
    begin();
    is_warming = true;
    answer("GET /", SIDE_TARGET, 20, 200, 110);
    CU_ASSERT_STRING_EQUAL(finding(), "");
    answer("POST /pay", SIDE_TARGET, 20, 200, 120);
    EXPECT_TEXT(finding(), "POST /pay took 40 ms or more for 20 of 20 users, against 0 of 60");

    begin();
    answer("GET /", SIDE_TARGET, 20, 200, 60);
    is_warming = false;
    answer("GET /", SIDE_TARGET, 10, 200, 60);
    EXPECT_TEXT(finding(), "GET / took 40 ms or more for 10 of 20 users, against 0 of 60");
}

static void a_regression_is_a_question_unless_it_is_tolerated(void)
{
    begin();
    answer("POST /pay", SIDE_TARGET, 1, 200, 300);
    votes_add(&votes, &(struct votes_report){"POST /pay", .side = SIDE_TARGET,
                                             .regression = {.kind = VOTE_KIND_GOOD, .time_ms = 300}});
    EXPECT_TEXT(finding(), "POST /pay took at least twice the usual time again and again for a user whom "
                           "the current build served well there");
    CU_ASSERT(tally.finding.is_question);
    EXPECT_EQUAL(tally.finding.verdict, COMPARISON_SLOWER);

    input.tolerance.latency_ms = 500;
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void a_few_tokens_that_only_the_target_refuses_are_a_question(void)
{
    begin();
    answer("GET /refs", SIDE_CURRENT, 5, 200, 20);
    answer("GET /refs", SIDE_TARGET, 3, 403, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");

    answer("GET /refs", SIDE_TARGET, 4, 403, 20);
    EXPECT_TEXT(finding(), "GET /refs answered 403 for 4 of 4 users, against 0 of 5");
    CU_ASSERT(tally.finding.is_question);

    answer("GET /refs", SIDE_CURRENT, 1, 403, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void harm_to_all_endpoints_is_no_question(void)
{
    begin();
    answer("GET /", SIDE_TARGET, 9, 401, 20);
    answer("POST /pay", SIDE_TARGET, 3, 401, 20);
    EXPECT_TEXT(finding(), "The service answered 401 for 9 of 9 users, against 0 of 60, most clearly at GET /");
    CU_ASSERT_FALSE(tally.finding.is_question);
}

static void a_question_waits_a_little_for_the_other_endpoints(void)
{
    begin();
    answer("GET /", SIDE_TARGET, 9, 401, 20);
    EXPECT_COMPARE(finding()[0], !=, '\0');
    CU_ASSERT(!tally_stops(&tally.finding, false));
    CU_ASSERT(tally_stops(&tally.finding, true));
    answer("POST /pay", SIDE_TARGET, 1, 200, 20);
    EXPECT_COMPARE(finding()[0], !=, '\0');
    CU_ASSERT(tally.finding.is_question);
    CU_ASSERT(tally_stops(&tally.finding, false));
    begin();
    answer("GET /", SIDE_TARGET, 30, 401, 20);
    EXPECT_COMPARE(finding()[0], !=, '\0');
    CU_ASSERT(tally.finding.is_question);
    CU_ASSERT(tally_stops(&tally.finding, false));
}

static void an_outage_is_no_finding_although_the_current_build_voted_before_it(void)
{
    begin();
    answer("GET /", SIDE_TARGET, 30, 503, 20);
    answer("GET /", SIDE_CURRENT, 55, 503, 20);
    answer("POST /pay", SIDE_TARGET, 30, 200, 900);
    answer("POST /pay", SIDE_CURRENT, 55, 200, 900);
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void new_and_mended_endpoints_are_no_finding(void)
{
    begin();
    answer("GET /go", SIDE_TARGET, 60, 302, 800);
    answer("GET /report", SIDE_CURRENT, 60, 404, 1);
    answer("GET /report", SIDE_TARGET, 60, 200, 800);
    answer("GET /me", SIDE_CURRENT, 60, 500, 1);
    answer("GET /me", SIDE_TARGET, 60, 401, 1);
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void tolerate_holds_for_votes(void)
{
    static char name[] = "/pay", *names[] = {name};
    begin();
    answer("GET /", SIDE_TARGET, 10, 200, 100);
    EXPECT_TEXT(finding(), "GET / took 40 ms or more for 10 of 10 users, against 0 of 60");
    input.tolerance = (struct comparison_tolerance){.failures = 0.6, .latency_ms = 70};
    answer("POST /pay", SIDE_TARGET, 30, 500, 20);
    answer("POST /pay", SIDE_TARGET, 60, 200, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");
    input.tolerance.failures = 0.4;
    EXPECT_TEXT(finding(), "POST /pay answered 500 for 30 of 60 users, against 0 of 60");
    input.tolerated = (struct endpoint_list){names, 1};
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void with_pins_the_logins_of_a_later_step_are_no_finding(void)
{
    begin();
    has_pins = true;
    answer("GET /home", SIDE_CURRENT, 60, 302, 20);
    input.step++;
    answer("GET /home", SIDE_CURRENT, 60, 200, 20);
    answer("GET /home", SIDE_TARGET, 20, 302, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void a_post_that_no_longer_redirects_is_a_question(void)
{
    static char name[] = "POST /login", *names[] = {name};
    Quark__Version__V1__EndpointFinding accepted = {.endpoint = name,
                                                    .kind = QUARK__VERSION__V1__VOTE_KIND__VOTE_KIND_NOT_REDIRECTED};
    begin();
    answer(name, SIDE_CURRENT, 2, 200, 20); /* they mistype first */
    answer(name, SIDE_CURRENT, 5, 302, 20);
    answer(name, SIDE_TARGET, 3, 200, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");

    answer(name, SIDE_TARGET, 4, 200, 20);
    EXPECT_TEXT(finding(), "POST /login no longer redirected for 4 of 4 users, against 0 of 5");
    CU_ASSERT(tally.finding.is_question && tally_stops(&tally.finding, false));

    input = (struct tally_input){.accepted = (Quark__Version__V1__EndpointFinding *[]){&accepted}, .accepted_count = 1};
    CU_ASSERT_STRING_EQUAL(finding(), "");
    input = (struct tally_input){.tolerated = {names, 1}};
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void mistyped_passwords_and_lost_logins_are_no_finding(void)
{
    begin();
    answer("POST /login", SIDE_CURRENT, 60, 302, 20);
    answer("POST /login", SIDE_TARGET, 10, 200, 20);
    answer("POST /login", SIDE_TARGET, 7, 302, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");

    /* All users of the current build were logged out, and most have logged in again. */
    answer("POST /save", SIDE_CURRENT, 60, 302, 20);
    answer("POST /save", SIDE_CURRENT, 40, 200, 20);
    answer("POST /save", SIDE_TARGET, 60, 200, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void a_get_and_a_removed_post_need_not_redirect(void)
{
    begin();
    answer("GET /home", SIDE_CURRENT, 60, 302, 20);
    answer("GET /home", SIDE_TARGET, 60, 200, 20);
    answer("POST /poll", SIDE_CURRENT, 60, 302, 20);
    answer("POST /poll", SIDE_TARGET, 60, 410, 20);
    CU_ASSERT_STRING_EQUAL(finding(), "");
}

static void trackers_merge_votes_without_counting_twice(void)
{
    static struct votes_endpoint told;
    begin();
    answer("POST /pay", SIDE_TARGET, 7, 502, 20);
    told = votes.endpoints[endpoint_table_find(&votes.table, "POST /pay")];
    told.sides[SIDE_TARGET].slots[100].kind = VOTE_KIND_ARRAY_SIZE;
    begin();
    answer("POST /pay", SIDE_TARGET, 3, 502, 20);
    votes_merge(&votes, "POST /pay", &told);
    votes_merge(&votes, "POST /pay", &told);
    EXPECT_TEXT(finding(), "POST /pay answered 502 for 7 of 7 users, against 0 of 60");
}

static void a_told_endpoint_replaces_only_one_with_fewer_voters(void)
{
    static struct votes_endpoint told;
    begin();
    for (unsigned i = 2; i < ENDPOINT_PLACES; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "GET /%u", i);
        answer(name, SIDE_CURRENT, 60, 200, 20);
    }

    told = votes.endpoints[0];
    for (int i = 0; i < 5; i++) {
        votes_merge(&votes, "GET /same", &told);
    }
    EXPECT_EQUAL(endpoint_table_find(&votes.table, "GET /same"), ENDPOINT_OTHER);

    answer("GET /", SIDE_CURRENT, 200, 200, 20);
    told = votes.endpoints[0];
    votes_merge(&votes, "GET /more", &told);
    EXPECT_COMPARE(endpoint_table_find(&votes.table, "GET /more"), !=, ENDPOINT_OTHER);
}

SUITE_MAIN("rules/tally", SUITE_CASE(five_users_make_a_finding_however_often_four_ask),
           SUITE_CASE(one_refused_endpoint_is_a_question_until_it_is_accepted),
           SUITE_CASE(a_process_that_warms_up_may_take_100_ms_more_until_it_is_warm),
           SUITE_CASE(a_regression_is_a_question_unless_it_is_tolerated),
           SUITE_CASE(a_few_tokens_that_only_the_target_refuses_are_a_question),
           SUITE_CASE(harm_to_all_endpoints_is_no_question),
           SUITE_CASE(a_question_waits_a_little_for_the_other_endpoints),
           SUITE_CASE(an_outage_is_no_finding_although_the_current_build_voted_before_it),
           SUITE_CASE(new_and_mended_endpoints_are_no_finding), SUITE_CASE(tolerate_holds_for_votes),
           SUITE_CASE(with_pins_the_logins_of_a_later_step_are_no_finding),
           SUITE_CASE(a_post_that_no_longer_redirects_is_a_question),
           SUITE_CASE(mistyped_passwords_and_lost_logins_are_no_finding),
           SUITE_CASE(a_get_and_a_removed_post_need_not_redirect),
           SUITE_CASE(trackers_merge_votes_without_counting_twice),
           SUITE_CASE(a_told_endpoint_replaces_only_one_with_fewer_voters))
