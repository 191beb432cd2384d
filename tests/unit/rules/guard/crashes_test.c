/* How crashes are counted, and when they stop a rollout. */
#include "rules/guard/crashes.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define MINUTE_US INT64_C(60000000)

static void expiries_within_one_lease_time_are_one_crash(void)
{
    struct crashes crashes = {.count = 0};
    crashes_add(&crashes, (struct crash){.silos = 4, .lease_us = 15, .ended_us = 85, .now_us = 100});
    crashes_add(&crashes, (struct crash){.silos = 3, .lease_us = 15, .ended_us = 99, .now_us = 114});
    EXPECT_EQUAL(crashes.count, 1);
    EXPECT_EQUAL(crashes.processes, 2);
    EXPECT_EQUAL(crashes.silos, 4);
    crashes_add(&crashes, (struct crash){.silos = 3, .now_us = 114}); /* another process took the id */
    crashes_add(&crashes, (struct crash){.silos = 3, .lease_us = 15, .ended_us = 100, .now_us = 115});
    EXPECT_EQUAL(crashes.count, 3);
}

static void a_crash_is_late_after_two_minutes_without_the_lease(void)
{
    struct crashes crashes = {.count = 0};
    crashes_add(&crashes,
                (struct crash){.lease_us = MINUTE_US, .ended_us = 2 * MINUTE_US - 1, .now_us = 3 * MINUTE_US - 1});
    EXPECT_EQUAL(crashes.late, 0);
    crashes_add(&crashes, (struct crash){.ended_us = 2 * MINUTE_US});
    EXPECT_EQUAL(crashes.late, 1);
}

/* So many silos have run for an hour. */
static struct crashes crashes_of(uint32_t silos, uint32_t early, uint32_t late)
{
    return (struct crashes){early + late, early + late, silos, .late = late, .run_us = 60 * MINUTE_US * silos};
}

static bool stops(struct crashes target, struct crashes current)
{
    return crashes_are_too_many(&target, &current);
}

static void a_crash_loop_stops_at_its_third_crash_unless_the_current_version_crashes_too(void)
{
    CU_ASSERT_FALSE(stops(crashes_of(5, 2, 0), crashes_of(5, 0, 0)));
    CU_ASSERT_TRUE(stops(crashes_of(5, 3, 0), crashes_of(5, 0, 0)));
    CU_ASSERT_FALSE(stops(crashes_of(5, 4, 0), crashes_of(5, 0, 1)));
    CU_ASSERT_TRUE(stops(crashes_of(5, 5, 0), crashes_of(5, 0, 1)));
    CU_ASSERT_FALSE(stops(crashes_of(18, 9, 0), crashes_of(2, 1, 0)));
}

static void later_crashes_stop_if_the_time_of_the_silos_does_not_explain_them(void)
{
    CU_ASSERT_FALSE(stops(crashes_of(5, 0, 6), crashes_of(5, 0, 0)));
    CU_ASSERT_TRUE(stops(crashes_of(5, 0, 7), crashes_of(5, 0, 0)));
    CU_ASSERT_FALSE(stops(crashes_of(1, 0, 2), crashes_of(99, 0, 0)));
    CU_ASSERT_TRUE(stops(crashes_of(1, 0, 3), crashes_of(99, 0, 5)));
    CU_ASSERT_TRUE(stops(crashes_of(5, 0, 3), crashes_of(0, 0, 0)));
}

static void accepted_crashes_stop_only_with_one_more(void)
{
    struct crashes target = crashes_of(2, 4, 0);
    target.accepted = 4;
    CU_ASSERT_FALSE(stops(target, crashes_of(2, 0, 0)));
    target.accepted = 3;
    CU_ASSERT_TRUE(stops(target, crashes_of(2, 0, 0)));
}

SUITE_MAIN("rules/crashes", SUITE_CASE(expiries_within_one_lease_time_are_one_crash),
           SUITE_CASE(a_crash_is_late_after_two_minutes_without_the_lease),
           SUITE_CASE(a_crash_loop_stops_at_its_third_crash_unless_the_current_version_crashes_too),
           SUITE_CASE(later_crashes_stop_if_the_time_of_the_silos_does_not_explain_them),
           SUITE_CASE(accepted_crashes_stop_only_with_one_more))
