#include "server/replica/append_delay.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { MOST = 100, SLOW_US = APPEND_DELAY_SLOW_US, NOW_US = 5000 };

static void come(struct append_delay *delay, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        append_delay_count_command(delay);
    }
}

static void lone_caller_never_waits(void)
{
    struct append_delay delay = {0};
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
    append_delay_begin(&delay, 1, 0, MOST, SLOW_US, NOW_US);
    come(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
}

static void those_who_were_answered_are_waited_for(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, 30, 20, MOST, SLOW_US, NOW_US);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));

    come(&delay, 29);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US + APPEND_DELAY_MAX_US - 1));
    EXPECT_EQUAL(delay.until_us, NOW_US + APPEND_DELAY_MAX_US);

    come(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US + 10));
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US + 20));
}

static void no_more_are_waited_for_than_fit(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, MOST, 40, MOST, SLOW_US, NOW_US);
    come(&delay, MOST - 41);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));
    come(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
}

static void quick_append_is_not_waited_for(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, 30, 20, MOST, APPEND_DELAY_SLOW_US - 1, NOW_US);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
}

static void wait_for_which_nobody_came_costs_the_next_appends_theirs(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, 2, 1, MOST, SLOW_US, NOW_US);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US + APPEND_DELAY_MAX_US));

    for (unsigned i = 0; i < APPEND_DELAY_SKIPS; i++) {
        append_delay_begin(&delay, 2, 1, MOST, SLOW_US, NOW_US);
        CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
    }

    append_delay_begin(&delay, 2, 1, MOST, SLOW_US, NOW_US);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));
}

static void wait_for_which_some_came_is_tried_again(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, 2, 1, MOST, SLOW_US, NOW_US);
    come(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US + APPEND_DELAY_MAX_US));
    append_delay_begin(&delay, 2, 1, MOST, SLOW_US, NOW_US);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));
}

SUITE_MAIN("server/replica/append_delay", SUITE_CASE(lone_caller_never_waits),
           SUITE_CASE(those_who_were_answered_are_waited_for), SUITE_CASE(no_more_are_waited_for_than_fit),
           SUITE_CASE(quick_append_is_not_waited_for),
           SUITE_CASE(wait_for_which_nobody_came_costs_the_next_appends_theirs),
           SUITE_CASE(wait_for_which_some_came_is_tried_again))
