/* When a new version counts as worse than the current one. */
#include "rules/guard/comparison.h"

#include <stdbool.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

/* So many calls, with these shares in thousandths: failed ones, and slow ones (100 ms, the others 3 ms). */
static struct comparison_calls calls_of(uint64_t count, uint64_t failed, uint64_t slow)
{
    struct comparison_calls calls = {.ok = count - count * failed / 1000, .failed = count * failed / 1000};
    calls.buckets[7] = count * slow / 1000;
    calls.buckets[2] = count - calls.buckets[7];
    return calls;
}

static struct comparison compare(struct comparison_sides sides, struct comparison_calls baseline,
                                 struct comparison_tolerance tolerance)
{
    const struct comparison_past past = {.baseline = baseline};
    const struct comparison_test fails = {COMPARISON_FAILS_MORE, 9, .tolerance = tolerance};
    const struct comparison_test slower = {COMPARISON_SLOWER, 9, .tolerance = tolerance};
    struct comparison found;
    return comparison_is_worse(&sides, &past, &fails, &found) || comparison_is_worse(&sides, &past, &slower, &found)
               ? found
               : comparison_make(&sides.target, &sides.current);
}

static const struct comparison_tolerance NOTHING = {.latency_ms = 0};

static enum comparison_verdict judge_after(struct comparison_calls target, struct comparison_calls current,
                                           struct comparison_calls baseline)
{
    return compare((struct comparison_sides){target, current}, baseline, NOTHING).verdict;
}

static enum comparison_verdict judge(struct comparison_calls target, struct comparison_calls current)
{
    return judge_after(target, current, calls_of(0, 0, 0));
}

static void a_finding_needs_five_bad_calls_and_a_comparison_200_calls(void)
{
    EXPECT_EQUAL(judge(calls_of(4, 1000, 0), calls_of(100000, 0, 0)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(calls_of(5, 1000, 0), calls_of(100000, 0, 0)), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge(calls_of(199, 0, 0), calls_of(200, 0, 0)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(calls_of(200, 0, 0), calls_of(199, 0, 0)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(calls_of(200, 0, 0), calls_of(200, 0, 0)), COMPARISON_NOT_WORSE);
}

static void actors_that_failed_before_they_moved_are_not_the_targets_fault(void)
{
    const struct comparison_calls target = calls_of(1000, 100, 0), current = calls_of(99000, 0, 0);
    EXPECT_EQUAL(judge_after(target, current, calls_of(1000000, 1, 0)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_after(target, current, calls_of(1000000, 0, 0)), COMPARISON_FAILS_MORE);
}

static void without_calls_of_the_current_version_the_baseline_is_the_control(void)
{
    const struct comparison_calls none = calls_of(0, 0, 0), baseline = calls_of(100000, 10, 0);
    EXPECT_EQUAL(judge_after(calls_of(100000, 25, 0), none, baseline), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge_after(calls_of(100000, 35, 0), none, baseline), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge(calls_of(1000, 800, 0), none), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(calls_of(1000, 900, 0), none), COMPARISON_FAILS_MORE);
}

static void a_control_with_cold_caches_does_not_excuse_slow_calls(void)
{
    const struct comparison_calls cold = {.ok = 1000}, baseline = calls_of(100000, 0, 0);
    EXPECT_EQUAL(judge_after(calls_of(1000, 0, 1000), cold, baseline), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge_after(calls_of(1000, 0, 0), cold, baseline), COMPARISON_NOT_WORSE);
}

static void a_version_is_worse_if_half_as_many_calls_again_fail_and_chance_does_not_explain_it(void)
{
    EXPECT_EQUAL(judge(calls_of(1000000, 14, 0), calls_of(1000000, 10, 0)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge(calls_of(1000000, 15, 0), calls_of(1000000, 10, 0)), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge(calls_of(1000, 15, 0), calls_of(1000, 10, 0)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge(calls_of(1000000, 10, 0), calls_of(1000000, 15, 0)), COMPARISON_NOT_WORSE);
}

static void a_version_is_slower_if_more_calls_lie_above_the_others_99th_percentile(void)
{
    EXPECT_EQUAL(judge(calls_of(10000, 0, 100), calls_of(10000, 0, 5)), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge(calls_of(10000, 0, 5), calls_of(10000, 0, 5)), COMPARISON_NOT_WORSE);
    struct comparison_calls target = calls_of(10000, 0, 100);
    struct comparison_calls current = calls_of(10000, 0, 5);
    struct comparison comparison = comparison_make(&target, &current);
    EXPECT_EQUAL(comparison.slow_above_ms, 4);
    EXPECT_EQUAL(comparison.target_slow, 1000);
    EXPECT_EQUAL(comparison.current_slow, 50);
}

/* The current version's median is 2 to 4 ms, its 90th percentile 8 to 16 ms, and its 99th 256 to 512 ms. */
static void a_version_is_slower_if_more_calls_take_twice_the_median_or_the_90th_percentile(void)
{
    const struct comparison_calls current = {.ok = 10000, .buckets = {[2] = 7000, [4] = 2500, [9] = 500}};
    const struct comparison_calls hardly = {.ok = 10000, .buckets = {[3] = 7000, [5] = 2500, [9] = 500}};
    const struct comparison_calls usual = {.ok = 10000, .buckets = {[4] = 9500, [9] = 500}};
    const struct comparison_calls upper = {.ok = 10000, .buckets = {[2] = 7000, [6] = 2500, [9] = 500}};
    EXPECT_EQUAL(judge(hardly, current), COMPARISON_NOT_WORSE);
    struct comparison found = compare((struct comparison_sides){usual, current}, current, NOTHING);
    EXPECT_EQUAL(found.verdict, COMPARISON_SLOWER);
    EXPECT_EQUAL(found.slow_above_ms, 8);
    EXPECT_EQUAL(found.target_slow, 10000);
    found = compare((struct comparison_sides){upper, current}, current, NOTHING);
    EXPECT_EQUAL(found.verdict, COMPARISON_SLOWER);
    EXPECT_EQUAL(found.slow_above_ms, 32);
    EXPECT_EQUAL(found.target_slow, 3000);
    EXPECT_EQUAL(comparison_make(&upper, &current).slow_above_ms, 32);
}

static void what_is_tolerated_stops_nothing(void)
{
    const struct comparison_calls good = calls_of(100000, 1, 0);
    const struct comparison_sides few = {calls_of(100000, 5, 0), good}, more = {calls_of(100000, 7, 0), good};
    const struct comparison_sides slow = {calls_of(100000, 1, 1000), good}; /* 64 to 128 ms */
    EXPECT_EQUAL(compare(few, good, NOTHING).verdict, COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(compare(few, good, (struct comparison_tolerance){0.005, 0}).verdict, COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(compare(more, good, (struct comparison_tolerance){0.005, 0}).verdict, COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(compare(slow, good, (struct comparison_tolerance){0, 64}).verdict, COMPARISON_SLOWER);
    EXPECT_EQUAL(compare(slow, good, (struct comparison_tolerance){0, 65}).verdict, COMPARISON_NOT_WORSE);
}

static void calls_without_latency_are_compared_by_their_failures(void)
{
    struct comparison_calls target = {.ok = 500, .failed = 500};
    struct comparison_calls current = {.ok = 1000};
    EXPECT_EQUAL(judge(target, current), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge(current, target), COMPARISON_NOT_WORSE);
}

static void reports_may_count_a_call_in_its_bucket_or_in_all_later_ones_too(void)
{
    static const uint64_t once[] = {1, 0, 5, 4};
    static const uint64_t often[] = {1, 1, 6, 10};
    struct comparison_calls a = {.ok = 0};
    struct comparison_calls b = {.ok = 0};
    comparison_add(&a, 8, 2, once, 4);
    comparison_add(&b, 8, 2, often, 4);
    EXPECT_EQUAL(a.failed, 2);
    EXPECT_EQUAL(a.buckets[2], 5);
    EXPECT_EQUAL(memcmp(&a, &b, sizeof a), 0);
}

static void huge_reports_do_not_wrap_a_sum_around(void)
{
    struct comparison_calls calls = {.failed = 7};
    comparison_add(&calls, UINT64_MAX, UINT64_MAX - 6, NULL, 0);
    EXPECT_COMPARE(calls.failed, >, 7);
    EXPECT_COMPARE(comparison_count(&calls), >, calls.failed);
}

static void an_outage_in_the_baseline_does_not_excuse_the_target_in_the_first_step(void)
{
    EXPECT_EQUAL(judge_after(calls_of(500, 1000, 0), calls_of(50000, 0, 0), calls_of(50000, 50, 0)),
                 COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge_after(calls_of(500, 0, 1000), calls_of(50000, 0, 0), calls_of(50000, 0, 50)), COMPARISON_SLOWER);
}

static void a_baseline_leaves_out_an_outage_only_if_it_is_over(void)
{
    const struct comparison_calls usual = calls_of(1000, 10, 0), failing = calls_of(1000, 200, 0),
                                  slow = calls_of(1000, 10, 100);
    const struct comparison_calls *over[] = {&usual, &failing, &usual, &usual}, *lasting[] = {&usual, &usual, &failing};
    const struct comparison_calls *slow_for_a_while[] = {&usual, &usual, &usual, &usual, &usual, &slow, &usual};
    EXPECT_EQUAL(comparison_sum_usual(over, 4).failed, 30);
    EXPECT_EQUAL(comparison_sum_usual(lasting, 3).failed, 220);
    EXPECT_EQUAL(comparison_sum_usual(slow_for_a_while, 7).buckets[7], 0);
}

static enum comparison_verdict judge_successes(struct comparison_calls target, struct comparison_calls current)
{
    return judge(comparison_drop_failed_latencies(&target, true), comparison_drop_failed_latencies(&current, false));
}

static void the_speed_of_failed_calls_does_not_count(void)
{
    EXPECT_EQUAL(judge_successes(calls_of(1000, 0, 1000), calls_of(1000, 1000, 0)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_successes(calls_of(1000, 0, 1000), calls_of(1000, 600, 400)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_successes(calls_of(1000, 300, 300), calls_of(1000, 300, 0)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_successes(calls_of(1000, 300, 700), calls_of(1000, 300, 0)), COMPARISON_SLOWER);
}

static void few_old_calls_prove_nothing_about_speed(void)
{
    const struct comparison_calls slow = calls_of(60, 0, 1000), few = calls_of(13, 0, 0);
    EXPECT_EQUAL(judge(slow, few), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(calls_of(1000, 0, 1000), few), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(slow, calls_of(20, 0, 0)), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge_after(slow, few, calls_of(1000, 0, 500)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge_after(slow, few, calls_of(1000, 0, 0)), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge_after(slow, calls_of(13, 0, 1000), calls_of(1000, 0, 0)), COMPARISON_TOO_FEW);
}

static void the_calls_of_a_process_that_warms_up_count_as_100_ms_shorter(void)
{
    const struct comparison_calls calls = {.ok = 15, .buckets = {[3] = 1, [7] = 2, [8] = 4, [9] = 8}};
    const struct comparison_calls expected = {.ok = 15, .buckets = {[0] = 3, [7] = 4, [9] = 8}};
    const struct comparison_calls allowed = comparison_allow_warming(&calls);
    CU_ASSERT(memcmp(&allowed, &expected, sizeof expected) == 0);
}

SUITE_MAIN("rules/comparison", SUITE_CASE(the_calls_of_a_process_that_warms_up_count_as_100_ms_shorter),
           SUITE_CASE(a_finding_needs_five_bad_calls_and_a_comparison_200_calls),
           SUITE_CASE(actors_that_failed_before_they_moved_are_not_the_targets_fault),
           SUITE_CASE(without_calls_of_the_current_version_the_baseline_is_the_control),
           SUITE_CASE(a_control_with_cold_caches_does_not_excuse_slow_calls),
           SUITE_CASE(a_version_is_worse_if_half_as_many_calls_again_fail_and_chance_does_not_explain_it),
           SUITE_CASE(a_version_is_slower_if_more_calls_lie_above_the_others_99th_percentile),
           SUITE_CASE(a_version_is_slower_if_more_calls_take_twice_the_median_or_the_90th_percentile),
           SUITE_CASE(the_speed_of_failed_calls_does_not_count), SUITE_CASE(what_is_tolerated_stops_nothing),
           SUITE_CASE(calls_without_latency_are_compared_by_their_failures),
           SUITE_CASE(reports_may_count_a_call_in_its_bucket_or_in_all_later_ones_too),
           SUITE_CASE(an_outage_in_the_baseline_does_not_excuse_the_target_in_the_first_step),
           SUITE_CASE(a_baseline_leaves_out_an_outage_only_if_it_is_over),
           SUITE_CASE(few_old_calls_prove_nothing_about_speed), SUITE_CASE(huge_reports_do_not_wrap_a_sum_around))
