/* How crashes are counted, and when they stop a rollout. */
#include "rules/crashes.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void expiries_within_one_lease_time_are_one_crash(void)
{
    struct crashes crashes = {.count = 0};
    crashes_add(&crashes, 4, 15, 100);
    crashes_add(&crashes, 3, 15, 114);
    CU_ASSERT(crashes.count == 1 && crashes.processes == 2 && crashes.silos == 4);
    crashes_add(&crashes, 3, 0, 114); /* another process took the id */
    crashes_add(&crashes, 3, 15, 115);
    CU_ASSERT_EQUAL(crashes.count, 3);
}

static void three_crashes_stop_unless_the_current_version_crashes_as_often(void)
{
    const struct crashes none = {.count = 0}, two = {2, 9, 2, 0, 0}, three = {3, 3, 2, 0, 0};
    CU_ASSERT_FALSE(crashes_are_too_many(&two, &none));
    CU_ASSERT_TRUE(crashes_are_too_many(&three, &none));
    CU_ASSERT_TRUE(crashes_are_too_many(&three, &(struct crashes){3, 26, 18, 0, 0}));
    CU_ASSERT_FALSE(crashes_are_too_many(&three, &(struct crashes){3, 27, 18, 0, 0}));
    CU_ASSERT_FALSE(crashes_are_too_many(&(struct crashes){3, 3, 2, .accepted = 3}, &none));
    CU_ASSERT_TRUE(crashes_are_too_many(&(struct crashes){4, 4, 2, .accepted = 3}, &none));
}

SUITE_MAIN("rules/crashes", SUITE_CASE(expiries_within_one_lease_time_are_one_crash),
           SUITE_CASE(three_crashes_stop_unless_the_current_version_crashes_as_often))
