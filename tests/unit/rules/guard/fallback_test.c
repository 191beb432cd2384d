/* When the build that would get the target's actors counts as failing clearly more. */
#include "rules/guard/fallback.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

/* A type in which each build has 1,000 calls. */
static struct fallback_type percent_failed(uint64_t fallback_percent, uint64_t target_percent, double weight)
{
    return (struct fallback_type){.fallback = {.ok = 1000 - 10 * fallback_percent, .failed = 10 * fallback_percent},
                                  .target = {.ok = 1000 - 10 * target_percent, .failed = 10 * target_percent},
                                  .weight = weight};
}

/* Judges a rollout of two types. */
static bool fallback_is_worse(struct fallback_type one, struct fallback_type other)
{
    struct fallback_sum sum = {.types = 2};
    fallback_add_type(&sum, &one);
    fallback_add_type(&sum, &other);
    return fallback_fails_more(&sum);
}

static const struct fallback_type UNCALLED = {.weight = 1};

static void small_difference_does_not_spare_the_target(void)
{
    CU_ASSERT_TRUE(fallback_is_worse(percent_failed(5, 0, 1), UNCALLED));
    CU_ASSERT_FALSE(fallback_is_worse(percent_failed(3, 0, 1), UNCALLED));

    CU_ASSERT_TRUE(fallback_is_worse(percent_failed(100, 70, 1), UNCALLED));
    CU_ASSERT_FALSE(fallback_is_worse(percent_failed(100, 90, 1), UNCALLED));
}

static void types_are_weighted_by_their_calls(void)
{
    CU_ASSERT_TRUE(fallback_is_worse(percent_failed(100, 0, 1), percent_failed(0, 0, 100)));
    CU_ASSERT_TRUE(fallback_is_worse(percent_failed(100, 0, 1), percent_failed(0, 20, 1)));
    CU_ASSERT_FALSE(fallback_is_worse(percent_failed(100, 0, 1), percent_failed(0, 20, 10)));
}

static void target_needs_calls_that_show_the_difference(void)
{
    static const uint64_t GOOD_CALLS[] = {0, 1, 2, 3, 4, 5};
    struct fallback_type type = percent_failed(30, 0, 1);

    FOR_EACH_ROW(i, GOOD_CALLS) {
        type.target.ok = GOOD_CALLS[i];
        CU_ASSERT_FALSE(fallback_is_worse(type, UNCALLED));
    }
}

static void past_outage_of_both_builds_does_not_count(void)
{
    struct fallback_type type = percent_failed(100, 20, 1);
    type.target_then.failed = 100;

    CU_ASSERT_FALSE(fallback_is_worse(type, UNCALLED));
}

SUITE_MAIN("rules/fallback", SUITE_CASE(small_difference_does_not_spare_the_target),
           SUITE_CASE(types_are_weighted_by_their_calls), SUITE_CASE(target_needs_calls_that_show_the_difference),
           SUITE_CASE(past_outage_of_both_builds_does_not_count))
