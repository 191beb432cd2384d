/* The health score, and when it marks a silo unhealthy. */
#include "rules/health.h"

#include <math.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void the_score_weighs_processor_memory_and_latency(void)
{
    EXPECT_NEAR(health_make(0, 0, 0).score, 100, 1e-9);
    EXPECT_NEAR(health_make(50, 0, 0).score, 85, 1e-9);
    EXPECT_NEAR(health_make(0, 50, 0).score, 85, 1e-9);
    EXPECT_NEAR(health_make(0, 0, 500).score, 80, 1e-9);
    EXPECT_NEAR(health_make(1e9, 1e9, 1e9).score, 0, 1e-9);
    EXPECT_NEAR(health_make(-1, NAN, -1).score, 100, 1e-9);
}

static void a_bad_score_marks_a_silo_unhealthy_at_once_and_good_scores_in_a_row_clear_it(void)
{
    const struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;
    const struct health good = health_make(0, 0, 0);
    const struct health bad = health_make(100, 100, 1000);
    const struct health unknown = {.known = false};
    uint32_t fit = 0;

    EXPECT_EQUAL(health_judge(&good, &limits, true, &fit), HEALTH_UNCHANGED);
    EXPECT_EQUAL(health_judge(&bad, &limits, true, &fit), HEALTH_UNHEALTHY);
    EXPECT_EQUAL(health_judge(&good, &limits, true, &fit), HEALTH_UNCHANGED);
    EXPECT_EQUAL(health_judge(&unknown, &limits, true, &fit), HEALTH_UNCHANGED);
    EXPECT_EQUAL(health_judge(&good, &limits, false, &fit), HEALTH_UNCHANGED); /* late: the row begins anew */
    EXPECT_EQUAL(health_judge(&good, &limits, true, &fit), HEALTH_UNCHANGED);
    EXPECT_EQUAL(health_judge(&good, &limits, true, &fit), HEALTH_RECOVERED);
}

SUITE_MAIN("rules/health", SUITE_CASE(the_score_weighs_processor_memory_and_latency),
           SUITE_CASE(a_bad_score_marks_a_silo_unhealthy_at_once_and_good_scores_in_a_row_clear_it))
