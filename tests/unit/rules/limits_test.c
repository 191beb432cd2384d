#include "rules/limits.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static const struct cluster_limits limits = {.dead_silos = 2, .dead_us = 100, .dead_cordoned = 3};

static void dead_silos_are_purged_when_they_are_too_many_or_too_old(void)
{
    CU_ASSERT_FALSE(limits_forget_dead(&limits, false, 2, 1000, 1099));
    CU_ASSERT_TRUE(limits_forget_dead(&limits, false, 2, 1000, 1100));
    CU_ASSERT_TRUE(limits_forget_dead(&limits, false, 3, 1000, 1000));
}

static void dead_cordoned_silos_are_purged_only_when_they_are_too_many(void)
{
    CU_ASSERT_FALSE(limits_forget_dead(&limits, true, 3, 1000, 1000000));
    CU_ASSERT_TRUE(limits_forget_dead(&limits, true, 4, 1000, 1000));
}

SUITE_MAIN("rules/limits", SUITE_CASE(dead_silos_are_purged_when_they_are_too_many_or_too_old),
           SUITE_CASE(dead_cordoned_silos_are_purged_only_when_they_are_too_many))
