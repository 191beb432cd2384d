/* The size of a type, and the overflow of its current version. */
#include "rules/shares.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void size_changes_only_to_stay_within_its_bounds(void)
{
    CU_ASSERT_EQUAL(shares_size(20, 10, 21), 20);
    CU_ASSERT_EQUAL(shares_size(20, 30, 31), 30);
    CU_ASSERT_EQUAL(shares_size(20, 5, 11), 11);
}

static void current_version_overflows_below_three_quarters_of_the_size(void)
{
    CU_ASSERT_EQUAL(shares_overflow(8, 6, 2), 0);
    CU_ASSERT_EQUAL(shares_overflow(8, 5, 3), 3750);
    CU_ASSERT_EQUAL(shares_overflow(8, 5, 9), 3750);
    CU_ASSERT_EQUAL(shares_overflow(8, 3, 1), 2500);
    CU_ASSERT_EQUAL(shares_overflow(8, 3, 0), 0);
    CU_ASSERT_EQUAL(shares_overflow(8, 0, 8), 0);
}

SUITE_MAIN("rules/shares", SUITE_CASE(size_changes_only_to_stay_within_its_bounds),
           SUITE_CASE(current_version_overflows_below_three_quarters_of_the_size))
