/* A step in which the target has 100 calls in each report, and the current build at most one. */
#include "rules/guard/verdict.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define REPORT_US INT64_C(5000000)

/* Each letter is a report: 'o' has good calls, 'x' has failed calls, and a space has no calls. '-' has no calls,
 * because a freeze withholds the target's share. The end of `current` counts as spaces. */
struct script {
    const char *target;
    const char *current;
    enum suspicion_move move; /* the move that ends the first suspicion, or STAYS */
};

static void count_report(struct verdict_counts *counts, enum side side, int letter, int64_t began_us,
                         int64_t suspected_us)
{
    const uint64_t calls = side == SIDE_TARGET ? 100 : 1;
    const struct verdict_report report = {
        .calls = {.ok = letter == 'o' ? calls : 0, .failed = letter == 'x' ? calls : 0},
        .side = side,
        .began_us = began_us,
        .interval_us = REPORT_US};
    verdict_count(counts, &report, (struct verdict_cold){0, 0}, suspected_us);
}

static enum suspicion_move play(const struct script *script)
{
    const struct comparison_past past = {.baseline = {.ok = 10000}};
    struct verdict_counts counts = {.interval_us = 0};
    struct verdict_memory memory = {.clearings = 0};
    struct verdict_input input = {.counts = &counts, .past = &past, .types = 1, .basis_points = 5000};
    int64_t suspected_us = INT64_MAX;

    for (size_t i = 0; script->target[i] != '\0'; i++) {
        const int current = i < strlen(script->current) ? script->current[i] : ' ';
        count_report(&counts, SIDE_CURRENT, current, input.now_us, suspected_us);
        count_report(&counts, SIDE_TARGET, script->target[i], input.now_us, suspected_us);
        input.now_us += REPORT_US;
        input.is_withheld = script->target[i] == '-';

        const struct verdict verdict = verdict_make(&memory, &input);
        if (verdict.move == SUSPICION_RAISED) {
            suspected_us = input.now_us;
            input.suspicion = verdict.reason;
            verdict_begin_suspicion(&memory, suspected_us);
        } else if (verdict.move != SUSPICION_UNCHANGED) {
            return verdict.move;
        }
    }
    return SUSPICION_UNCHANGED;
}

static void the_step_waits_while_both_versions_fail(void)
{
    static const struct script SCRIPTS[] = {
        {"ooxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "o     x         x         x", SUSPICION_UNCHANGED},
        {"ooxxxxxxxxoooo", "ooxxxxxxxxoooo", SUSPICION_CLEARED},
        {"ooxxxxxxxxoooo", "o x", SUSPICION_CLEARED},
        {"ooxx      oooo", "ooxxooooooooo", SUSPICION_CLEARED},
        {"ooxxxxxxxxoooo", "o x       o", SUSPICION_CLEARED},
    };

    FOR_EACH_ROW(i, SCRIPTS) {
        EXPECT_EQUAL(play(&SCRIPTS[i]), SCRIPTS[i].move);
    }
}

static void one_failed_call_does_not_excuse_a_broken_target_for_good(void)
{
    static const struct script SCRIPTS[] = {
        {"ooxxx", "ooooo", SUSPICION_CONFIRMED},
        {"ooxxxxxxx", "oooxooooo", SUSPICION_CONFIRMED},
        {"ooxxxxxxxxxxxxxxxx", "ooox", SUSPICION_CONFIRMED},
        {"ooxx            ", "ooox", SUSPICION_CONFIRMED},
    };

    FOR_EACH_ROW(i, SCRIPTS) {
        EXPECT_EQUAL(play(&SCRIPTS[i]), SCRIPTS[i].move);
    }
}

static void a_target_without_a_share_is_not_stopped_for_having_no_calls(void)
{
    static const struct script SCRIPTS[] = {
        {"oox            ", "oooooooooooooooo", SUSPICION_CONFIRMED},
        {"oox------------ ooo", "ooooooooooooooooooo", SUSPICION_CLEARED},
        {"oox------------ xxx", "ooooooooooooooooooo", SUSPICION_CONFIRMED},
    };

    FOR_EACH_ROW(i, SCRIPTS) {
        EXPECT_EQUAL(play(&SCRIPTS[i]), SCRIPTS[i].move);
    }
}

SUITE_MAIN("rules/verdict_quiet", SUITE_CASE(the_step_waits_while_both_versions_fail),
           SUITE_CASE(a_target_without_a_share_is_not_stopped_for_having_no_calls),
           SUITE_CASE(one_failed_call_does_not_excuse_a_broken_target_for_good))
