/* When the build that would get the target's actors counts as failing clearly more. */
#include "rules/guard/fallback.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static struct fallback_type failing(uint64_t fallback_percent, uint64_t target_percent, double weight)
{
    return (struct fallback_type){.fallback = {.ok = 1000 - 10 * fallback_percent, .failed = 10 * fallback_percent},
                                  .target = {.ok = 1000 - 10 * target_percent, .failed = 10 * target_percent},
                                  .weight = weight};
}

static bool fails_more(struct fallback_type one, struct fallback_type other)
{
    struct fallback_sum sum = {.types = 2};
    fallback_add(&sum, &one);
    fallback_add(&sum, &other);
    return fallback_fails_more(&sum);
}

static const struct fallback_type UNCALLED = {.weight = 1};

static void small_difference_is_no_outage(void)
{
    CU_ASSERT_TRUE(fails_more(failing(5, 0, 1), UNCALLED));
    CU_ASSERT_FALSE(fails_more(failing(3, 0, 1), UNCALLED));
    CU_ASSERT_TRUE(fails_more(failing(100, 70, 1), UNCALLED));
    CU_ASSERT_FALSE(fails_more(failing(100, 90, 1), UNCALLED));
}

static void types_count_by_how_busy_they_are(void)
{
    CU_ASSERT_TRUE(fails_more(failing(100, 0, 1), failing(0, 0, 100)));
    CU_ASSERT_TRUE(fails_more(failing(100, 0, 1), failing(0, 20, 1)));
    CU_ASSERT_FALSE(fails_more(failing(100, 0, 1), failing(0, 20, 10)));
}

static void target_needs_calls_that_show_the_difference(void)
{
    struct fallback_type type = failing(30, 0, 1);
    for (type.target.ok = 0; type.target.ok <= 5; type.target.ok++) {
        CU_ASSERT_FALSE(fails_more(type, UNCALLED));
    }
}

static void past_outage_of_both_builds_does_not_count(void)
{
    struct fallback_type type = failing(100, 20, 1);
    type.target_then.failed = 100;
    CU_ASSERT_FALSE(fails_more(type, UNCALLED));
}

SUITE_MAIN("rules/fallback", SUITE_CASE(small_difference_is_no_outage), SUITE_CASE(types_count_by_how_busy_they_are),
           SUITE_CASE(target_needs_calls_that_show_the_difference),
           SUITE_CASE(past_outage_of_both_builds_does_not_count))
