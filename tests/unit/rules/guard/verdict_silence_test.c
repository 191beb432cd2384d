/* When a target that answers no call is silent. */
#include <CUnit/CUnit.h>

#include "rules/guard/verdict.h"
#include "tests/support/suite.h"

/* A step in which the target has 10 %. So 1800 calls of the current build make the target silent. */
struct step {
    uint64_t target_ok;
    uint64_t target_failed;
    uint64_t current_ok;
    bool lacks_silos; /* the target has no silo now */
    uint32_t actors;
};

static bool is_silent(struct verdict_memory *memory, struct step step)
{
    const struct verdict_counts counts = {
        .step = {.target = {.ok = step.target_ok, .failed = step.target_failed}, .current.ok = step.current_ok}};
    const struct comparison_past past = {.baseline.ok = 0};
    const struct verdict_input input = {.counts = &counts,
                                        .past = &past,
                                        .types = 1,
                                        .has_silos = !step.lacks_silos,
                                        .basis_points = 1000,
                                        .actors = step.actors};
    return verdict_make(memory, &input).is_silent;
}

static void silence_counts_only_calls_that_came_while_the_target_had_silos(void)
{
    struct verdict_memory memory = {.clearings = 0};

    CU_ASSERT_FALSE(is_silent(&memory, (struct step){.current_ok = 5000, .lacks_silos = true}));
    CU_ASSERT_FALSE(is_silent(&memory, (struct step){.current_ok = 6000}));
    CU_ASSERT_TRUE(is_silent(&memory, (struct step){.current_ok = 7000}));
    CU_ASSERT_FALSE(is_silent(&memory, (struct step){.current_ok = 7000, .target_ok = 1}));
}

static void fewer_than_five_failed_calls_do_not_end_silence(void)
{
    struct verdict_memory memory = {.clearings = 0};

    CU_ASSERT_TRUE(is_silent(&memory, (struct step){.current_ok = 2000, .target_failed = 4}));
    CU_ASSERT_FALSE(is_silent(&memory, (struct step){.current_ok = 2000, .target_failed = 5}));
}

/* Ten busy actors may all belong to the current build's 90 %, however many calls they get. */
static void target_is_not_silent_with_fewer_than_eight_expected_actors(void)
{
    struct verdict_memory memory = {.clearings = 0};

    CU_ASSERT_FALSE(is_silent(&memory, (struct step){.current_ok = 100000, .actors = 10}));
    CU_ASSERT_FALSE(is_silent(&memory, (struct step){.current_ok = 100000, .actors = 79}));
    CU_ASSERT_TRUE(is_silent(&memory, (struct step){.current_ok = 100000, .actors = 81}));
}

static void target_stays_silent_when_its_silos_leave_and_come_back(void)
{
    struct verdict_memory memory = {.clearings = 0};
    CU_ASSERT_TRUE(is_silent(&memory, (struct step){.current_ok = 2000}));

    (void)is_silent(&memory, (struct step){.current_ok = 2100, .lacks_silos = true});

    CU_ASSERT_TRUE(is_silent(&memory, (struct step){.current_ok = 2200}));
}

static void target_stays_silent_when_the_counts_are_lost(void)
{
    const struct step after_loss = {.current_ok = 100};

    /* The counts of another tracker are lost. */
    struct verdict_memory memory = {.clearings = 0};
    CU_ASSERT_TRUE(is_silent(&memory, (struct step){.current_ok = 2000}));
    CU_ASSERT_TRUE(is_silent(&memory, after_loss));

    /* This tracker restarts, and the record shows a silent target. */
    memory = (struct verdict_memory){.clearings = 0};
    verdict_recall_silence(&memory, &(struct comparison_sides){.current.ok = 2000});
    CU_ASSERT_TRUE(is_silent(&memory, after_loss));

    /* This tracker restarts, and the record shows an answer. */
    memory = (struct verdict_memory){.clearings = 0};
    verdict_recall_silence(&memory, &(struct comparison_sides){.target.ok = 1, .current.ok = 2000});
    CU_ASSERT_FALSE(is_silent(&memory, after_loss));
}

static void baseline_gives_the_expected_calls_if_the_current_version_has_no_silo(void)
{
    const struct verdict_counts counts = {.interval_us = 0};
    const struct comparison_past past = {.baseline.ok = 1000};
    struct verdict_memory memory = {.clearings = 0};
    struct verdict_input input = {.counts = &counts,
                                  .past = &past,
                                  .types = 1,
                                  .has_silos = true,
                                  .basis_points = 100,
                                  .baseline_us = 10000000,
                                  .step_us = 2000000};

    CU_ASSERT_FALSE(verdict_make(&memory, &input).is_silent);

    input.is_alone = true;
    CU_ASSERT_TRUE(verdict_make(&memory, &input).is_silent);

    /* The limit on actors holds here too. */
    input.actors = 7;
    CU_ASSERT_FALSE(verdict_make(&memory, &input).is_silent);
    input.actors = 8;
    CU_ASSERT_TRUE(verdict_make(&memory, &input).is_silent);
}

SUITE_MAIN("rules/verdict_silence", SUITE_CASE(silence_counts_only_calls_that_came_while_the_target_had_silos),
           SUITE_CASE(fewer_than_five_failed_calls_do_not_end_silence),
           SUITE_CASE(target_is_not_silent_with_fewer_than_eight_expected_actors),
           SUITE_CASE(target_stays_silent_when_its_silos_leave_and_come_back),
           SUITE_CASE(target_stays_silent_when_the_counts_are_lost),
           SUITE_CASE(baseline_gives_the_expected_calls_if_the_current_version_has_no_silo))
