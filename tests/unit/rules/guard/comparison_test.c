/* When a new build counts as worse than the current one. */
#include "rules/guard/comparison.h"

#include <stdbool.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static const struct comparison_calls NO_CALLS = {.ok = 0};
static const struct comparison_tolerance NO_TOLERANCE = {.latency_ms = 0};

/* Slow calls take 100 ms, and the other calls take 3 ms. */
static struct comparison_calls failed_and_slow_of(uint64_t failed, uint64_t slow, uint64_t all)
{
    struct comparison_calls calls = {.ok = all - failed, .failed = failed};
    calls.buckets[comparison_bucket_of(100)] = slow;
    calls.buckets[comparison_bucket_of(3)] = all - slow;
    return calls;
}

static struct comparison_calls failed_of(uint64_t failed, uint64_t all)
{
    return failed_and_slow_of(failed, 0, all);
}

static struct comparison_calls slow_of(uint64_t slow, uint64_t all)
{
    return failed_and_slow_of(0, slow, all);
}

static struct comparison_calls good(uint64_t all)
{
    return failed_and_slow_of(0, 0, all);
}

/* Judges failures first and then speed, as a verdict does. */
static struct comparison compare(struct comparison_sides sides, struct comparison_calls baseline,
                                 struct comparison_tolerance tolerance)
{
    const struct comparison_past past = {.baseline = baseline};
    const struct comparison_test fails = {COMPARISON_FAILS_MORE, 9, .tolerance = tolerance};
    const struct comparison_test slower = {COMPARISON_SLOWER, 9, .tolerance = tolerance};

    struct comparison found;
    if (comparison_is_worse(&sides, &past, &fails, &found) || comparison_is_worse(&sides, &past, &slower, &found)) {
        return found;
    }
    return comparison_make(&sides.target, &sides.current);
}

static enum comparison_verdict judge_with_baseline(struct comparison_calls target, struct comparison_calls current,
                                                   struct comparison_calls baseline)
{
    return compare((struct comparison_sides){target, current}, baseline, NO_TOLERANCE).verdict;
}

static enum comparison_verdict judge(struct comparison_calls target, struct comparison_calls current)
{
    return judge_with_baseline(target, current, NO_CALLS);
}

/* ---- failed calls ---- */

static void a_finding_needs_five_bad_calls_and_a_comparison_200_calls(void)
{
    EXPECT_EQUAL(judge(failed_of(4, 4), good(100000)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(failed_of(5, 5), good(100000)), COMPARISON_FAILS_MORE);

    EXPECT_EQUAL(judge(good(199), good(200)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(good(200), good(199)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(good(200), good(200)), COMPARISON_NOT_WORSE);
}

static void target_fails_more_at_1_5_times_the_odds_with_enough_evidence(void)
{
    EXPECT_EQUAL(judge(failed_of(14000, 1000000), failed_of(10000, 1000000)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge(failed_of(15000, 1000000), failed_of(10000, 1000000)), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge(failed_of(15, 1000), failed_of(10, 1000)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge(failed_of(10000, 1000000), failed_of(15000, 1000000)), COMPARISON_NOT_WORSE);
}

static void calls_without_latency_are_compared_by_their_failures(void)
{
    struct comparison_calls target = {.ok = 500, .failed = 500};
    struct comparison_calls current = {.ok = 1000};

    EXPECT_EQUAL(judge(target, current), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge(current, target), COMPARISON_NOT_WORSE);
}

/* ---- the control ---- */

static void without_calls_of_the_current_version_the_baseline_is_the_control(void)
{
    const struct comparison_calls baseline = failed_of(1000, 100000);

    EXPECT_EQUAL(judge_with_baseline(failed_of(2500, 100000), NO_CALLS, baseline), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge_with_baseline(failed_of(3500, 100000), NO_CALLS, baseline), COMPARISON_FAILS_MORE);
}

static void without_any_control_only_a_hopeless_target_is_worse(void)
{
    EXPECT_EQUAL(judge(failed_of(800, 1000), NO_CALLS), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(failed_of(900, 1000), NO_CALLS), COMPARISON_FAILS_MORE);

    EXPECT_EQUAL(judge(failed_of(19, 19), NO_CALLS), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(failed_of(20, 20), NO_CALLS), COMPARISON_FAILS_MORE);
}

static void current_version_is_a_control_with_a_tenth_of_the_targets_calls(void)
{
    const struct comparison_calls target = failed_of(100, 1000), baseline = good(100000);

    /* Three calls cannot show that the target is worse. The baseline can. */
    EXPECT_EQUAL(judge_with_baseline(target, good(3), baseline), COMPARISON_FAILS_MORE);

    /* Both builds fail a tenth of their calls. That excuses the target only if the current build is a control. */
    EXPECT_EQUAL(judge_with_baseline(target, failed_of(10, 99), baseline), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge_with_baseline(target, failed_of(10, 100), baseline), COMPARISON_TOO_FEW);
}

static void a_control_with_cold_caches_does_not_excuse_slow_calls(void)
{
    const struct comparison_calls cold = {.ok = 1000}, baseline = good(100000);

    EXPECT_EQUAL(judge_with_baseline(slow_of(1000, 1000), cold, baseline), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge_with_baseline(good(1000), cold, baseline), COMPARISON_NOT_WORSE);
}

static void control_with_fewer_than_20_latencies_needs_the_past_to_agree(void)
{
    const struct comparison_calls slow = slow_of(60, 60), few = good(13);

    EXPECT_EQUAL(judge(slow, few), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(slow_of(1000, 1000), few), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge(slow, good(20)), COMPARISON_SLOWER);

    EXPECT_EQUAL(judge_with_baseline(slow, few, slow_of(500, 1000)), COMPARISON_TOO_FEW);
    EXPECT_EQUAL(judge_with_baseline(slow, few, good(1000)), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge_with_baseline(slow, slow_of(13, 13), good(1000)), COMPARISON_TOO_FEW);
}

/* ---- growth against the baseline ---- */

static void actors_that_failed_before_they_moved_are_not_the_targets_fault(void)
{
    const struct comparison_calls target = failed_of(100, 1000), current = good(99000);

    EXPECT_EQUAL(judge_with_baseline(target, current, failed_of(1000, 1000000)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_with_baseline(target, current, good(1000000)), COMPARISON_FAILS_MORE);
}

/* Usually 1 % of a million calls fail. The rate of both builds has drifted to 1.05 %, so their failures have grown.
 * Broken actors that have moved to the target must not get the blame for that. */
static void excess_below_a_quarter_of_the_usual_failures_is_not_worse(void)
{
    const struct comparison_calls baseline = failed_of(100000, 10000000), current = failed_of(10395, 990000);

    /* At the current build's rate, 105 of the target's calls would fail. A quarter of the usual failures is 2,500. */
    EXPECT_EQUAL(judge_with_baseline(failed_of(105 + 400, 10000), current, baseline), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_with_baseline(failed_of(105 + 2400, 10000), current, baseline), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_with_baseline(failed_of(105 + 2600, 10000), current, baseline), COMPARISON_FAILS_MORE);
}

/* Usually 20 of 20,000 calls fail. In both cases, the target fails far more often than the current build. */
static void growth_of_failures_needs_a_third_of_the_evidence(void)
{
    const struct comparison_calls baseline = failed_of(100, 100000);

    /* Chance explains 26 failures instead of 20: the log-likelihood ratio is 0.7. */
    EXPECT_EQUAL(judge_with_baseline(failed_of(12, 1000), failed_of(14, 19000), baseline), COMPARISON_NOT_WORSE);

    /* For 36 failures, the ratio is 4. That is enough, although it is below 9. */
    EXPECT_EQUAL(judge_with_baseline(failed_of(14, 1000), failed_of(22, 19000), baseline), COMPARISON_FAILS_MORE);
}

/* The target has half of the calls, so the whole type fails hardly more often than in its baseline. */
static void no_outage_in_the_baseline_excuses_a_hopeless_target(void)
{
    for (uint64_t failed = 0; failed <= 1000; failed += 100) {
        EXPECT_EQUAL(judge_with_baseline(failed_of(150, 150), good(150), failed_of(failed, 1000)),
                     COMPARISON_FAILS_MORE);
    }
    EXPECT_EQUAL(judge_with_baseline(failed_of(900, 1500), good(1500), failed_of(300, 1000)), COMPARISON_NOT_WORSE);
}

static void an_outage_in_the_baseline_does_not_excuse_the_target_in_the_first_step(void)
{
    EXPECT_EQUAL(judge_with_baseline(failed_of(500, 500), good(50000), failed_of(2500, 50000)), COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(judge_with_baseline(slow_of(500, 500), good(50000), slow_of(2500, 50000)), COMPARISON_SLOWER);
}

static void a_baseline_leaves_out_an_outage_only_if_it_is_over(void)
{
    const struct comparison_calls usual = failed_of(10, 1000), failing = failed_of(200, 1000),
                                  slow = failed_and_slow_of(10, 100, 1000);
    const struct comparison_calls *over[] = {&usual, &failing, &usual, &usual}, *lasting[] = {&usual, &usual, &failing};
    const struct comparison_calls *slow_for_a_while[] = {&usual, &usual, &usual, &usual, &usual, &slow, &usual};

    EXPECT_EQUAL(comparison_sum_baseline(over, 4).failed, 30);
    EXPECT_EQUAL(comparison_sum_baseline(lasting, 3).failed, 220);
    EXPECT_EQUAL(comparison_sum_baseline(slow_for_a_while, 7).buckets[7], 0);
}

/* ---- slow calls ---- */

static void target_is_slower_if_more_calls_exceed_the_controls_99th_percentile(void)
{
    const struct comparison_calls target = slow_of(1000, 10000), current = slow_of(50, 10000);

    EXPECT_EQUAL(judge(target, current), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge(current, current), COMPARISON_NOT_WORSE);

    const struct comparison comparison = comparison_make(&target, &current);
    EXPECT_EQUAL(comparison.slow_above_ms, 4);
    EXPECT_EQUAL(comparison.target_slow, 1000);
    EXPECT_EQUAL(comparison.current_slow, 50);
}

/* Of 10,000 calls, those in the tail take 6 ms, and the other calls take 3 ms. Only the 99th percentile sees such a
 * tail, because the other marks ask for twice the time. */
static struct comparison_calls with_tail(uint64_t tail)
{
    struct comparison_calls calls = {.ok = 10000};
    calls.buckets[comparison_bucket_of(6)] = tail;
    calls.buckets[comparison_bucket_of(3)] = 10000 - tail;
    return calls;
}

static void tail_of_about_one_percent_lies_above_the_99th_percentile(void)
{
    const struct comparison_calls target = with_tail(500);

    /* By chance, a tail of 1 % may have 90 or 110 calls. The verdict must not depend on that. */
    EXPECT_EQUAL(judge(target, with_tail(90)), COMPARISON_SLOWER);
    EXPECT_EQUAL(judge(target, with_tail(110)), COMPARISON_SLOWER);

    /* With a tail of 1.5 %, the 99th percentile is in the tail. */
    EXPECT_EQUAL(judge(target, with_tail(150)), COMPARISON_NOT_WORSE);
}

/* The current build's median is 2 to 4 ms, its 90th percentile 8 to 16 ms, and its 99th 256 to 512 ms. */
static void a_version_is_slower_if_more_calls_take_twice_the_median_or_the_90th_percentile(void)
{
    const struct comparison_calls current = {.ok = 10000, .buckets = {[2] = 7000, [4] = 2500, [9] = 500}};

    const struct comparison_calls one_bucket_later = {.ok = 10000, .buckets = {[3] = 7000, [5] = 2500, [9] = 500}};
    EXPECT_EQUAL(judge(one_bucket_later, current), COMPARISON_NOT_WORSE);

    const struct comparison_calls slow_median = {.ok = 10000, .buckets = {[4] = 9500, [9] = 500}};
    struct comparison found = compare((struct comparison_sides){slow_median, current}, current, NO_TOLERANCE);
    EXPECT_EQUAL(found.verdict, COMPARISON_SLOWER);
    EXPECT_EQUAL(found.slow_above_ms, 8);
    EXPECT_EQUAL(found.target_slow, 10000);

    const struct comparison_calls slow_90th = {.ok = 10000, .buckets = {[2] = 7000, [6] = 2500, [9] = 500}};
    found = compare((struct comparison_sides){slow_90th, current}, current, NO_TOLERANCE);
    EXPECT_EQUAL(found.verdict, COMPARISON_SLOWER);
    EXPECT_EQUAL(found.slow_above_ms, 32);
    EXPECT_EQUAL(found.target_slow, 3000);
    EXPECT_EQUAL(comparison_make(&slow_90th, &current).slow_above_ms, 32);
}

static enum comparison_verdict judge_successes(struct comparison_calls target, struct comparison_calls current)
{
    return judge(comparison_drop_failed_latencies(&target, SIDE_TARGET),
                 comparison_drop_failed_latencies(&current, SIDE_CURRENT));
}

static void latencies_of_failed_calls_do_not_count(void)
{
    EXPECT_EQUAL(judge_successes(slow_of(1000, 1000), failed_of(1000, 1000)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_successes(slow_of(1000, 1000), failed_and_slow_of(600, 400, 1000)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_successes(failed_and_slow_of(300, 300, 1000), failed_of(300, 1000)), COMPARISON_NOT_WORSE);
    EXPECT_EQUAL(judge_successes(failed_and_slow_of(300, 700, 1000), failed_of(300, 1000)), COMPARISON_SLOWER);
}

/* ---- tolerance and harm ---- */

static void difference_within_the_tolerance_is_not_worse(void)
{
    const struct comparison_calls current = failed_of(100, 100000);
    const struct {
        struct comparison_calls target;
        struct comparison_tolerance tolerance;
        enum comparison_verdict verdict;
    } rows[] = {
        {failed_of(500, 100000), NO_TOLERANCE, COMPARISON_FAILS_MORE},
        {failed_of(500, 100000), {.failures = 0.005}, COMPARISON_NOT_WORSE},
        {failed_of(700, 100000), {.failures = 0.005}, COMPARISON_FAILS_MORE},

        /* The bucket of slow calls begins at 64 ms. */
        {failed_and_slow_of(100, 100000, 100000), {.latency_ms = 64}, COMPARISON_SLOWER},
        {failed_and_slow_of(100, 100000, 100000), {.latency_ms = 65}, COMPARISON_NOT_WORSE},
    };

    FOR_EACH_ROW(i, rows) {
        const struct comparison_sides sides = {.target = rows[i].target, .current = current};
        EXPECT_EQUAL(compare(sides, current, rows[i].tolerance).verdict, rows[i].verdict);
    }
}

/* With a million calls, chance explains none of these rises, and each rise is a multiple of the usual odds. */
static void harm_needs_half_a_percentage_point_more_failures(void)
{
    const struct comparison_test test = {.kind = COMPARISON_FAILS_MORE, .evidence_min = COMPARISON_EVIDENCE};
    const struct comparison_calls usual = failed_of(100, 1000000);
    const struct comparison_calls small_rise = failed_of(100 + 4900, 1000000),
                                  large_rise = failed_of(100 + 5100, 1000000);

    EXPECT_EQUAL(comparison_is_harmed(&small_rise, &usual, &test), false);
    EXPECT_EQUAL(comparison_is_harmed(&large_rise, &usual, &test), true);
}

/* ---- sums ---- */

static void plain_and_cumulative_histograms_give_the_same_sum(void)
{
    static const uint64_t PLAIN[] = {1, 0, 5, 4};
    static const uint64_t CUMULATIVE[] = {1, 1, 6, 10};
    struct comparison_calls from_plain = NO_CALLS, from_cumulative = NO_CALLS;

    comparison_add(&from_plain, 8, 2, PLAIN, 4);
    comparison_add(&from_cumulative, 8, 2, CUMULATIVE, 4);

    EXPECT_EQUAL(from_plain.failed, 2);
    EXPECT_EQUAL(from_plain.buckets[2], 5);
    EXPECT_EQUAL(memcmp(&from_plain, &from_cumulative, sizeof from_plain), 0);
}

static void huge_report_does_not_overflow_the_sum(void)
{
    struct comparison_calls calls = {.failed = 7};

    comparison_add(&calls, UINT64_MAX, UINT64_MAX - 6, NULL, 0);

    EXPECT_COMPARE(calls.failed, >, 7);
    EXPECT_COMPARE(comparison_count(&calls), >, calls.failed);
}

static void the_calls_of_a_process_that_warms_up_count_as_100_ms_shorter(void)
{
    const struct comparison_calls calls = {.ok = 15, .buckets = {[3] = 1, [7] = 2, [8] = 4, [9] = 8}};
    const struct comparison_calls expected = {.ok = 15, .buckets = {[0] = 3, [7] = 4, [9] = 8}};

    const struct comparison_calls allowed = comparison_allow_warming(&calls);

    EXPECT_EQUAL(memcmp(&allowed, &expected, sizeof expected), 0);
}

SUITE_MAIN("rules/comparison", SUITE_CASE(a_finding_needs_five_bad_calls_and_a_comparison_200_calls),
           SUITE_CASE(target_fails_more_at_1_5_times_the_odds_with_enough_evidence),
           SUITE_CASE(calls_without_latency_are_compared_by_their_failures),
           SUITE_CASE(without_calls_of_the_current_version_the_baseline_is_the_control),
           SUITE_CASE(without_any_control_only_a_hopeless_target_is_worse),
           SUITE_CASE(current_version_is_a_control_with_a_tenth_of_the_targets_calls),
           SUITE_CASE(a_control_with_cold_caches_does_not_excuse_slow_calls),
           SUITE_CASE(control_with_fewer_than_20_latencies_needs_the_past_to_agree),
           SUITE_CASE(actors_that_failed_before_they_moved_are_not_the_targets_fault),
           SUITE_CASE(excess_below_a_quarter_of_the_usual_failures_is_not_worse),
           SUITE_CASE(growth_of_failures_needs_a_third_of_the_evidence),
           SUITE_CASE(an_outage_in_the_baseline_does_not_excuse_the_target_in_the_first_step),
           SUITE_CASE(no_outage_in_the_baseline_excuses_a_hopeless_target),
           SUITE_CASE(a_baseline_leaves_out_an_outage_only_if_it_is_over),
           SUITE_CASE(target_is_slower_if_more_calls_exceed_the_controls_99th_percentile),
           SUITE_CASE(tail_of_about_one_percent_lies_above_the_99th_percentile),
           SUITE_CASE(a_version_is_slower_if_more_calls_take_twice_the_median_or_the_90th_percentile),
           SUITE_CASE(latencies_of_failed_calls_do_not_count), SUITE_CASE(difference_within_the_tolerance_is_not_worse),
           SUITE_CASE(harm_needs_half_a_percentage_point_more_failures),
           SUITE_CASE(plain_and_cumulative_histograms_give_the_same_sum),
           SUITE_CASE(huge_report_does_not_overflow_the_sum),
           SUITE_CASE(the_calls_of_a_process_that_warms_up_count_as_100_ms_shorter))
