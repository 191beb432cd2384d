#include "rules/homes/holder_wait.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static bool goes_on(struct holder_wait *wait, size_t living, size_t leaving, uint64_t waited_ms)
{
    return holder_wait_goes_on(wait, (struct holder_counts){.living = living, .leaving = leaving}, waited_ms);
}

static void tracker_without_holders_ends_at_once(void)
{
    struct holder_wait wait = {0};
    CU_ASSERT_FALSE(goes_on(&wait, 0, 0, 0));
}

static void holders_that_stay_cost_one_second(void)
{
    struct holder_wait wait = {0};
    CU_ASSERT(goes_on(&wait, 3, 0, 0));
    CU_ASSERT(goes_on(&wait, 3, 0, 999));
    CU_ASSERT_FALSE(goes_on(&wait, 3, 0, 1000));
}

static void wait_ends_when_the_last_holder_has_left(void)
{
    struct holder_wait wait = {0};
    CU_ASSERT(goes_on(&wait, 1, 1, 4000));
    CU_ASSERT_FALSE(goes_on(&wait, 0, 0, 4100));
}

static void holder_that_hangs_costs_eight_seconds(void)
{
    struct holder_wait wait = {0};
    CU_ASSERT(goes_on(&wait, 1, 1, 7999));
    CU_ASSERT_FALSE(goes_on(&wait, 1, 1, 8000));
}

static void holder_that_has_left_gives_the_next_one_another_second(void)
{
    struct holder_wait wait = {0};
    CU_ASSERT(goes_on(&wait, 2, 0, 0));
    CU_ASSERT(goes_on(&wait, 1, 0, 800));
    CU_ASSERT(goes_on(&wait, 1, 0, 1799));
    CU_ASSERT_FALSE(goes_on(&wait, 1, 0, 1800));
}

SUITE_MAIN("rules/holder_wait", SUITE_CASE(tracker_without_holders_ends_at_once),
           SUITE_CASE(holders_that_stay_cost_one_second), SUITE_CASE(wait_ends_when_the_last_holder_has_left),
           SUITE_CASE(holder_that_hangs_costs_eight_seconds),
           SUITE_CASE(holder_that_has_left_gives_the_next_one_another_second))
