#include "server/replica/append_delay.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { MOST = 100, SLOW_US = APPEND_DELAY_SLOW_US, NOW_US = 5000 };

static void count_commands(struct append_delay *delay, unsigned count)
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
    count_commands(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
}

static void append_waits_for_the_callers_that_were_just_answered(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, 30, 20, MOST, SLOW_US, NOW_US);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));

    count_commands(&delay, 29);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US + APPEND_DELAY_MAX_US - 1));
    EXPECT_EQUAL(delay.until_us, NOW_US + APPEND_DELAY_MAX_US);

    count_commands(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US + 10));
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US + 20));
}

static void append_waits_for_no_more_callers_than_fit_into_a_batch(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, MOST, 40, MOST, SLOW_US, NOW_US);
    count_commands(&delay, MOST - 41);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));
    count_commands(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
}

static void append_after_a_quick_append_does_not_wait(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, 30, 20, MOST, APPEND_DELAY_SLOW_US - 1, NOW_US);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US));
}

static void next_appends_do_not_wait_after_a_wait_that_got_no_command(void)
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

static void next_append_waits_again_after_a_wait_that_got_some_commands(void)
{
    struct append_delay delay = {0};
    append_delay_begin(&delay, 2, 1, MOST, SLOW_US, NOW_US);
    count_commands(&delay, 1);
    CU_ASSERT_FALSE(append_delay_lasts(&delay, NOW_US + APPEND_DELAY_MAX_US));
    append_delay_begin(&delay, 2, 1, MOST, SLOW_US, NOW_US);
    CU_ASSERT_TRUE(append_delay_lasts(&delay, NOW_US));
}

SUITE_MAIN("server/replica/append_delay", SUITE_CASE(lone_caller_never_waits),
           SUITE_CASE(append_waits_for_the_callers_that_were_just_answered),
           SUITE_CASE(append_waits_for_no_more_callers_than_fit_into_a_batch),
           SUITE_CASE(append_after_a_quick_append_does_not_wait),
           SUITE_CASE(next_appends_do_not_wait_after_a_wait_that_got_no_command),
           SUITE_CASE(next_append_waits_again_after_a_wait_that_got_some_commands))
