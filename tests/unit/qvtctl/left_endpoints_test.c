/* Which endpoints the proxy names after callers have left the target. */
#include "qvtctl/proxy/left_endpoints.h"

#include <CUnit/CUnit.h>
#include <stdio.h>

#include "tests/support/suite.h"

static const struct endpoint_name POLL = {"GET /poll"}, PAY = {"POST /pay"};

static struct left_endpoints left;
static struct voter voter;
static struct endpoint_set listed;

static void begin_rollout(void)
{
    voter_update(&voter, voter.rollout + 1, 5000, 1);
    left_endpoints_set_rollout(&left, voter.rollout);
}

static void leave(const struct endpoint_name *endpoint, uint16_t users, enum hang_verdict verdict)
{
    for (uint16_t slot = 0; slot < users; slot++) {
        left_endpoints_add(&left, endpoint, slot, verdict);
    }
}

static size_t list_unanswered(enum left_reader reader)
{
    listed = (struct endpoint_set){.count = 0};
    left_endpoints_list_unanswered(&left, &voter, reader, &listed);
    return listed.count;
}

static void an_endpoint_is_unanswered_until_the_target_serves_it(void)
{
    begin_rollout();
    leave(&PAY, 3, HANG_NONE);
    leave(&PAY, 3, HANG_USUAL_WAIT);
    leave(&PAY, 3, HANG_FOUND);
    leave(&POLL, 3, HANG_UNJUDGED);
    EXPECT_EQUAL(list_unanswered(LEFT_FOR_TRACKER), 1);
    EXPECT_TEXT(listed.names[0].text, POLL.text);

    struct voter_process process = {0};
    const struct voter_request answer = {&POLL, .vote.kind = VOTE_KIND_GOOD, .side = SIDE_TARGET, .process = &process};
    voter_count_request(&voter, &answer);
    EXPECT_EQUAL(list_unanswered(LEFT_FOR_LOG), 0);
}

static void the_tracker_gets_no_path_of_few_users(void)
{
    begin_rollout();
    leave(&POLL, 2, HANG_UNJUDGED);
    leave(&POLL, 2, HANG_UNJUDGED);
    EXPECT_EQUAL(list_unanswered(LEFT_FOR_TRACKER), 0);
    EXPECT_EQUAL(list_unanswered(LEFT_FOR_LOG), 1);
    EXPECT_TEXT(listed.names[0].text, POLL.text);

    leave(&POLL, 1, HANG_UNJUDGED);
    EXPECT_EQUAL(list_unanswered(LEFT_FOR_TRACKER), 1);
    EXPECT_TEXT(listed.names[0].text, ENDPOINT_OTHER_NAME);

    leave(&PAY, 2, HANG_FOUND);
    EXPECT_TEXT(left_endpoints_find_most_hung(&left), ENDPOINT_OTHER_NAME);
}

static void many_paths_neither_flood_the_list_nor_hide_the_most_hangs(void)
{
    begin_rollout();
    leave(&POLL, 10, HANG_FOUND);
    for (int i = 0; i < 1000; i++) {
        struct endpoint_name endpoint;
        snprintf(endpoint.text, sizeof endpoint.text, "GET /%d", i);
        leave(&endpoint, 1, HANG_UNJUDGED);
    }
    leave(&PAY, 20, HANG_FOUND);

    EXPECT_EQUAL(list_unanswered(LEFT_FOR_LOG), ENDPOINT_SET_MAX);
    EXPECT_TEXT(left_endpoints_find_most_hung(&left), PAY.text);
}

static void the_next_rollout_begins_without_endpoints(void)
{
    begin_rollout();
    leave(&POLL, 3, HANG_UNJUDGED);
    leave(&PAY, 3, HANG_FOUND);

    begin_rollout();
    EXPECT_EQUAL(list_unanswered(LEFT_FOR_LOG), 0);
    EXPECT_TEXT(left_endpoints_find_most_hung(&left), ENDPOINT_OTHER_NAME);
}

SUITE_MAIN("proxy/left_endpoints", SUITE_CASE(an_endpoint_is_unanswered_until_the_target_serves_it),
           SUITE_CASE(the_tracker_gets_no_path_of_few_users),
           SUITE_CASE(many_paths_neither_flood_the_list_nor_hide_the_most_hangs),
           SUITE_CASE(the_next_rollout_begins_without_endpoints))
