/* Which of the requests that callers leave count as unanswered. */
#include "qvtctl/proxy/lasting_hangs.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/suite.h"

static const struct caller_wait CURRENT = {.is_on_current = true};
static const struct caller_wait TARGET = {.is_on_target = true};

static struct lasting_hangs hangs;
static uint32_t now_s;
static uint16_t next_user;

static void reset_hangs(void)
{
    memset(&hangs, 0, sizeof hangs);
    now_s = 600;
}

/* Each request has another user. Returns whether the request counts as unanswered. */
static bool leave(struct caller_wait silo, const char *path, enum hang_verdict verdict)
{
    struct endpoint_name endpoint;
    snprintf(endpoint.text, sizeof endpoint.text, "GET %s", path);
    silo.endpoint = &endpoint;
    return lasting_hangs_add(&hangs, &silo, verdict, next_user++, now_s);
}

static void hang_twice(const char *path)
{
    leave(CURRENT, path, HANG_FOUND);
    leave(CURRENT, path, HANG_FOUND);
}

static void counting_begins_with_two_hangs_on_the_current_build(void)
{
    reset_hangs();
    CU_ASSERT_FALSE(leave(CURRENT, "/cart", HANG_FOUND));
    CU_ASSERT_FALSE(leave(CURRENT, "/cart", HANG_USUAL_WAIT));
    CU_ASSERT_FALSE(leave(TARGET, "/cart", HANG_FOUND));
    CU_ASSERT_FALSE(leave(CURRENT, "/cart", HANG_USUAL_WAIT));

    CU_ASSERT_FALSE(leave(CURRENT, "/cart", HANG_FOUND));
    CU_ASSERT_TRUE(leave(CURRENT, "/cart", HANG_USUAL_WAIT));
    CU_ASSERT_FALSE(leave(CURRENT, "/poll", HANG_USUAL_WAIT));
}

static void a_single_hang_is_forgotten_after_a_minute(void)
{
    reset_hangs();
    for (int i = 0; i < 3; i++) {
        leave(CURRENT, "/poll", HANG_FOUND);
        now_s += 30;
        CU_ASSERT_FALSE(leave(CURRENT, "/poll", HANG_USUAL_WAIT));
        now_s += 30;
    }
}

static void hangs_and_excused_requests_do_not_count(void)
{
    reset_hangs();
    hang_twice("/cart");
    CU_ASSERT_FALSE(leave(CURRENT, "/cart", HANG_FOUND));
    CU_ASSERT_FALSE(leave(CURRENT, "/cart", HANG_NONE));
    CU_ASSERT_PTR_NULL(lasting_hangs_find_worst(&hangs, now_s));
}

static void counting_ends_a_minute_after_the_last_left_request(void)
{
    reset_hangs();
    hang_twice("/cart");
    for (int i = 0; i < 10; i++) {
        now_s += 59;
        CU_ASSERT_TRUE(leave(CURRENT, "/cart", HANG_USUAL_WAIT));
    }

    now_s += 60;
    CU_ASSERT_FALSE(leave(CURRENT, "/cart", HANG_USUAL_WAIT));
}

static void leave_after_hangs(const char *path, int count)
{
    hang_twice(path);
    for (int i = 0; i < count; i++) {
        leave(CURRENT, path, HANG_USUAL_WAIT);
    }
}

static void the_endpoint_with_the_most_recent_requests_is_named(void)
{
    reset_hangs();
    leave_after_hangs("/cart", 100);
    leave_after_hangs("/pay", 50);
    CU_ASSERT_STRING_EQUAL(lasting_hangs_find_worst(&hangs, now_s), "GET /cart");

    now_s += 120;
    CU_ASSERT_PTR_NULL(lasting_hangs_find_worst(&hangs, now_s));

    leave_after_hangs("/pay", 10);
    CU_ASSERT_STRING_EQUAL(lasting_hangs_find_worst(&hangs, now_s), "GET /pay");
}

static void the_path_of_a_single_user_is_not_named(void)
{
    reset_hangs();
    leave_after_hangs("/invitations/secret", 1);
    CU_ASSERT_STRING_EQUAL(lasting_hangs_find_worst(&hangs, now_s), ENDPOINT_OTHER_NAME);
}

SUITE_MAIN("proxy/lasting_hangs", SUITE_CASE(counting_begins_with_two_hangs_on_the_current_build),
           SUITE_CASE(a_single_hang_is_forgotten_after_a_minute), SUITE_CASE(hangs_and_excused_requests_do_not_count),
           SUITE_CASE(counting_ends_a_minute_after_the_last_left_request),
           SUITE_CASE(the_endpoint_with_the_most_recent_requests_is_named),
           SUITE_CASE(the_path_of_a_single_user_is_not_named))
