/* When a target that answers no call is silent. */
#include <CUnit/CUnit.h>

#include "rules/guard/verdict.h"
#include "tests/support/suite.h"

/* The target has 10 %, so 1800 calls of the current version make it silent. */
static bool is_silent(struct verdict_memory *memory, uint64_t target_calls, uint64_t current_calls, bool has_silos)
{
    const struct verdict_counts counts = {.step = {.target.ok = target_calls, .current.ok = current_calls}};
    const struct comparison_past past = {.baseline.ok = 0};
    const struct verdict_question question = {
        .counts = &counts, .past = &past, .types = 1, .has_silos = has_silos, .basis_points = 1000};
    return verdict_make(memory, &question).is_silent;
}

static void only_calls_count_that_come_while_the_target_has_silos(void)
{
    struct verdict_memory memory = {.clearings = 0};
    CU_ASSERT_FALSE(is_silent(&memory, 0, 5000, false));
    CU_ASSERT_FALSE(is_silent(&memory, 0, 6000, true));
    CU_ASSERT_TRUE(is_silent(&memory, 0, 7000, true));
    CU_ASSERT_FALSE(is_silent(&memory, 1, 7000, true));
}

static void target_stays_silent_when_its_silos_leave_and_come_back(void)
{
    struct verdict_memory memory = {.clearings = 0};
    CU_ASSERT_TRUE(is_silent(&memory, 0, 2000, true));
    (void)is_silent(&memory, 0, 2100, false);
    CU_ASSERT_TRUE(is_silent(&memory, 0, 2200, true));
}

static void target_stays_silent_when_the_counts_are_lost(void)
{
    const struct comparison_sides silent = {.current.ok = 2000}, answered = {.target.ok = 1, .current.ok = 2000};
    struct verdict_memory memory = {.clearings = 0};
    CU_ASSERT_TRUE(is_silent(&memory, 0, 2000, true));
    CU_ASSERT_TRUE(is_silent(&memory, 0, 100, true));
    memory = (struct verdict_memory){.clearings = 0};
    verdict_recall_silence(&memory, &silent);
    CU_ASSERT_TRUE(is_silent(&memory, 0, 100, true));
    memory = (struct verdict_memory){.clearings = 0};
    verdict_recall_silence(&memory, &answered);
    CU_ASSERT_FALSE(is_silent(&memory, 0, 100, true));
}

static void baseline_says_what_to_expect_if_the_current_version_has_no_silo(void)
{
    const struct verdict_counts counts = {.interval_us = 0};
    const struct comparison_past past = {.baseline.ok = 1000};
    struct verdict_memory memory = {.clearings = 0};
    struct verdict_question question = {.counts = &counts,
                                        .past = &past,
                                        .types = 1,
                                        .has_silos = true,
                                        .basis_points = 100,
                                        .baseline_us = 10000000,
                                        .step_us = 2000000};
    CU_ASSERT_FALSE(verdict_make(&memory, &question).is_silent);
    question.is_alone = true;
    CU_ASSERT_TRUE(verdict_make(&memory, &question).is_silent);
}

SUITE_MAIN("rules/verdict_silence", SUITE_CASE(only_calls_count_that_come_while_the_target_has_silos),
           SUITE_CASE(target_stays_silent_when_its_silos_leave_and_come_back),
           SUITE_CASE(target_stays_silent_when_the_counts_are_lost),
           SUITE_CASE(baseline_says_what_to_expect_if_the_current_version_has_no_silo))
