/* A step in which the target has 100 calls in each report, and the current version at most one. */
#include "rules/guard/verdict.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define REPORT_US INT64_C(5000000)

/* Each letter is a report: 'o' has good calls, 'x' has failed ones, and a space has none. The end of `current` counts
 * as spaces. Returns the move that ends the first suspicion, or STAYS. */
static enum verdict_move play(const char *target, const char *current)
{
    const struct comparison_past past = {.baseline = {.ok = 10000}};
    struct verdict_counts counts = {.interval_us = 0};
    struct verdict_memory memory = {.clearings = 0};
    struct verdict_question question = {.counts = &counts, .past = &past, .types = 1, .basis_points = 5000};
    int64_t suspected_us = INT64_MAX;
    for (size_t i = 0; target[i] != '\0'; i++) {
        const int letters[2] = {i < strlen(current) ? current[i] : ' ', target[i]};
        for (size_t side = 0; side < 2; side++) {
            const uint64_t calls = side == 1 ? 100 : 1;
            const struct verdict_report report = {
                {.ok = letters[side] == 'o' ? calls : 0, .failed = letters[side] == 'x' ? calls : 0},
                side == 1,
                question.now_us,
                .interval_us = REPORT_US};
            verdict_count(&counts, &report, (struct verdict_cold){0, 0}, suspected_us);
        }
        question.now_us += REPORT_US;
        const struct verdict verdict = verdict_make(&memory, &question);
        if (verdict.move == VERDICT_SUSPECTS) {
            suspected_us = question.now_us;
            question.suspicion = verdict.reason;
            verdict_begin_suspicion(&memory, suspected_us);
        } else if (verdict.move != VERDICT_STAYS) {
            return verdict.move;
        }
    }
    return VERDICT_STAYS;
}

static void the_step_waits_while_both_versions_fail(void)
{
    EXPECT_EQUAL(play("ooxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "o     x         x         x"), VERDICT_STAYS);
    EXPECT_EQUAL(play("ooxxxxxxxxoooo", "ooxxxxxxxxoooo"), VERDICT_CLEARS);
    EXPECT_EQUAL(play("ooxxxxxxxxoooo", "o x"), VERDICT_CLEARS);
    EXPECT_EQUAL(play("ooxx      oooo", "ooxxooooooooo"), VERDICT_CLEARS);
    EXPECT_EQUAL(play("ooxxxxxxxxoooo", "o x       o"), VERDICT_CLEARS);
}

static void one_failed_call_does_not_excuse_a_broken_target_for_good(void)
{
    EXPECT_EQUAL(play("ooxxx", "ooooo"), VERDICT_FINDS);
    EXPECT_EQUAL(play("ooxxxxxxx", "oooxooooo"), VERDICT_FINDS);
    EXPECT_EQUAL(play("ooxxxxxxxxxxxxxxxx", "ooox"), VERDICT_FINDS);
    EXPECT_EQUAL(play("ooxx            ", "ooox"), VERDICT_FINDS);
}

SUITE_MAIN("rules/verdict_quiet", SUITE_CASE(the_step_waits_while_both_versions_fail),
           SUITE_CASE(one_failed_call_does_not_excuse_a_broken_target_for_good))
