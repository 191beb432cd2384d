/* How a suspicion begins and ends, and when harm holds a step. */
#include "rules/guard/verdict.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define MS_US INT64_C(1000)

static const struct comparison_calls GOOD = {.ok = 1000};
static const struct comparison_calls FAILING = {.ok = 600, .failed = 400};

/* Buckets of latencies. They begin at 8 ms, 64 ms and 256 ms. */
enum { QUICK = 4, SLOW = 7, STALLED = 9 };

static const struct comparison_past GOOD_PAST = {.baseline = {.ok = 100000, .buckets[QUICK] = 100000}};

/* A step of 50 %, with one silo of each build. */
struct step {
    int64_t interval_ms; /* between two reports of a silo */
    bool asks_control;
    struct verdict_counts counts;
    struct verdict_memory memory;
    struct comparison suspicion;
    int64_t suspected_us;
};

static struct step begin_step(int64_t interval_ms)
{
    return (struct step){.interval_ms = interval_ms, .suspected_us = INT64_MAX};
}

/* Counts a report of each silo. Both reports cover one interval, which ends at ended_ms. */
static void report_at(struct step *step, int64_t ended_ms, struct comparison_sides calls)
{
    struct verdict_report report = {.began_us = (ended_ms - step->interval_ms) * MS_US,
                                    .ended_us = ended_ms * MS_US,
                                    .interval_us = step->interval_ms * MS_US};
    for (report.side = SIDE_CURRENT; report.side < SIDE_COUNT; report.side++) {
        report.calls = report.side == SIDE_TARGET ? calls.target : calls.current;
        verdict_count(&step->counts, &report, (struct verdict_cold){0, 0}, step->suspected_us);
    }
}

/* Makes a verdict, and begins the suspicion if the verdict raises one. */
static struct verdict judge_at(struct step *step, int64_t now_ms)
{
    const struct verdict_input input = {.counts = &step->counts,
                                        .past = &GOOD_PAST,
                                        .suspicion = step->suspicion,
                                        .types = 1,
                                        .now_us = now_ms * MS_US,
                                        .asks_control = step->asks_control,
                                        .has_silos = true,
                                        .basis_points = 5000};
    const struct verdict verdict = verdict_make(&step->memory, &input);

    if (verdict.move == SUSPICION_RAISED) {
        step->suspicion = verdict.reason;
        step->suspected_us = input.now_us;
        verdict_begin_suspicion(&step->memory, input.now_us);
    }
    return verdict;
}

/* ---- suspicions ---- */

/* Returns a step whose target has been suspected of failures since 5 s. */
static struct step suspected_at_5_s(int64_t interval_ms)
{
    struct step step = begin_step(interval_ms);
    report_at(&step, 5000, (struct comparison_sides){.target = FAILING, .current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 5000).move, SUSPICION_RAISED);
    return step;
}

static void fresh_failures_confirm_a_suspicion(void)
{
    struct step step = suspected_at_5_s(5000);

    report_at(&step, 15000, (struct comparison_sides){.target = FAILING, .current = GOOD});
    const struct verdict verdict = judge_at(&step, 15000);

    EXPECT_EQUAL(verdict.move, SUSPICION_CONFIRMED);
    EXPECT_EQUAL(verdict.reason.verdict, COMPARISON_FAILS_MORE);
    EXPECT_EQUAL(verdict.reason.target_failed, FAILING.failed);
}

static void good_fresh_calls_clear_a_suspicion_after_three_reports(void)
{
    struct step step = suspected_at_5_s(5000);

    report_at(&step, 15000, (struct comparison_sides){.target = GOOD, .current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 15000).move, SUSPICION_UNCHANGED);

    report_at(&step, 20000, (struct comparison_sides){.target = GOOD, .current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 20000).move, SUSPICION_CLEARED);
}

static void end_of_a_short_trouble_does_not_confirm_a_suspicion(void)
{
    /* This report began 1.9 s after the suspicion, so its failures may be the end of the same trouble. */
    struct step step = suspected_at_5_s(5000);
    report_at(&step, 11900, (struct comparison_sides){.target = FAILING, .current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 11900).move, SUSPICION_UNCHANGED);

    /* This report began 2.1 s after the suspicion. */
    step = suspected_at_5_s(5000);
    report_at(&step, 12100, (struct comparison_sides){.target = FAILING, .current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 12100).move, SUSPICION_CONFIRMED);
}

/* In both cases, the second report began 0.1 s after the suspicion. */
static void frequent_reports_confirm_a_suspicion_without_grace(void)
{
    struct step step = suspected_at_5_s(2000);
    report_at(&step, 7100, (struct comparison_sides){.target = FAILING, .current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 7100).move, SUSPICION_CONFIRMED);

    step = suspected_at_5_s(3000);
    report_at(&step, 8100, (struct comparison_sides){.target = FAILING, .current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 8100).move, SUSPICION_UNCHANGED);
}

static void suspicion_is_confirmed_if_the_target_gets_no_more_calls(void)
{
    struct step step = suspected_at_5_s(5000);

    report_at(&step, 15000, (struct comparison_sides){.current = GOOD});
    EXPECT_EQUAL(judge_at(&step, 19000).move, SUSPICION_UNCHANGED);

    const struct verdict verdict = judge_at(&step, 20000);
    EXPECT_EQUAL(verdict.move, SUSPICION_CONFIRMED);
    EXPECT_EQUAL(verdict.reason.verdict, COMPARISON_FAILS_MORE);
}

/* ---- the control ---- */

static const struct comparison_calls FEW_FAILING = {.ok = 20, .failed = 14};

/* Both builds fail at 15 s, while the current build is a control. After that, each report has the given calls. Returns
 * when the suspicion is confirmed, or 0 if that does not happen within 110 s. */
static int64_t confirmed_after_control_failed_ms(struct comparison_sides later)
{
    struct step step = suspected_at_5_s(5000);
    step.asks_control = true;
    report_at(&step, 15000, (struct comparison_sides){.target = FAILING, .current = FEW_FAILING});
    EXPECT_EQUAL(judge_at(&step, 15000).move, SUSPICION_UNCHANGED);

    for (int64_t now_ms = 20000; now_ms <= 110000; now_ms += 5000) {
        report_at(&step, now_ms, later);
        if (judge_at(&step, now_ms).move == SUSPICION_CONFIRMED) {
            return now_ms;
        }
    }
    return 0;
}

static void failures_of_a_control_excuse_the_target_for_a_minute(void)
{
    const struct comparison_sides control_is_idle = {.target = FAILING};
    const struct comparison_sides control_recovers = {.target = FAILING, .current = {.ok = 1}};

    EXPECT_EQUAL(confirmed_after_control_failed_ms(control_is_idle), 75000);
    EXPECT_EQUAL(confirmed_after_control_failed_ms(control_recovers), 75000);
}

static void target_is_not_blamed_for_an_outage_that_the_control_shares(void)
{
    const struct comparison_sides outage_lasts = {.target = FAILING, .current = {.ok = 1, .failed = 1}};
    const struct comparison_sides outage_is_over = {.target = GOOD};
    const struct comparison_sides nobody_calls = {.target = {.ok = 0}};

    EXPECT_EQUAL(confirmed_after_control_failed_ms(outage_lasts), 0);
    EXPECT_EQUAL(confirmed_after_control_failed_ms(outage_is_over), 0);
    EXPECT_EQUAL(confirmed_after_control_failed_ms(nobody_calls), 0);
}

/* Returns slow calls, of which some have stalled too. */
static struct comparison_calls slow_calls(uint64_t count, uint64_t stalled)
{
    return (struct comparison_calls){.ok = count, .buckets = {[SLOW] = count - stalled, [STALLED] = stalled}};
}

/* The target has all actors, and is slower than the past. Then it gets a control, and both report the fresh calls. */
static enum suspicion_move check_slowness_with_control(struct comparison_calls target, struct comparison_calls control)
{
    struct step step = begin_step(5000);
    report_at(&step, 5000, (struct comparison_sides){.target = slow_calls(100, 0)});
    EXPECT_EQUAL(judge_at(&step, 5000).move, SUSPICION_RAISED);
    EXPECT_EQUAL(step.suspicion.verdict, COMPARISON_SLOWER);

    step.asks_control = true;
    report_at(&step, 40000, (struct comparison_sides){.target = target, .current = control});
    return judge_at(&step, 40000).move;
}

static void short_stall_on_a_busy_machine_does_not_confirm_slowness(void)
{
    EXPECT_EQUAL(check_slowness_with_control(slow_calls(234, 10), slow_calls(273, 1)), SUSPICION_UNCHANGED);
    EXPECT_EQUAL(check_slowness_with_control(slow_calls(259, 16), slow_calls(240, 3)), SUSPICION_UNCHANGED);
}

static void target_that_is_clearly_slower_than_the_control_is_found(void)
{
    const struct comparison_calls quick = {.ok = 30, .buckets[QUICK] = 30};

    EXPECT_EQUAL(check_slowness_with_control(slow_calls(30, 0), quick), SUSPICION_CONFIRMED);
    EXPECT_EQUAL(check_slowness_with_control(slow_calls(234, 30), slow_calls(273, 1)), SUSPICION_CONFIRMED);
}

/* ---- harm ---- */

static void harm_to_both_versions_holds_the_step_until_one_recovers(void)
{
    struct step step = begin_step(5000);

    report_at(&step, 5000, (struct comparison_sides){.target = FAILING, .current = FAILING});
    const struct verdict verdict = judge_at(&step, 5000);
    EXPECT_EQUAL(verdict.is_harmed, true);
    EXPECT_EQUAL(verdict.move, SUSPICION_UNCHANGED);

    report_at(&step, 10000, (struct comparison_sides){.target = GOOD, .current = FAILING});
    EXPECT_EQUAL(judge_at(&step, 10000).is_harmed, false);
}

static void harm_expires_after_two_minutes_without_calls(void)
{
    struct step step = begin_step(5000);
    report_at(&step, 5000, (struct comparison_sides){.target = FAILING, .current = FAILING});

    EXPECT_EQUAL(judge_at(&step, 5000).is_harmed, true);
    EXPECT_EQUAL(judge_at(&step, 124000).is_harmed, true);
    EXPECT_EQUAL(judge_at(&step, 125000).is_harmed, false);
}

/* The left-out silos have a fifth of all calls. They fail half of them, and are slow. */
static void the_past_loses_as_large_a_part_as_the_step(void)
{
    const struct comparison_calls left_out = {.ok = 100, .failed = 100, .buckets[9] = 200};
    const struct verdict_counts part = {.step.current = left_out, .fresh.current = {.failed = 10}};
    struct verdict_counts counts = {.step.target = {.ok = 400, .buckets[2] = 400},
                                    .step.current = {.ok = 500, .failed = 100, .buckets = {[2] = 400, [9] = 200}},
                                    .fresh.current = {.ok = 40, .failed = 10}};
    struct comparison_past past = {.baseline = {.ok = 2700, .failed = 300, .buckets = {[2] = 2400, [9] = 600}},
                                   .steps.target = {.ok = 100},
                                   .steps.current = {.ok = 1700, .failed = 200}};
    verdict_leave_out(&counts, &past, &part);

    EXPECT_EQUAL(counts.step.target.ok, 400);
    EXPECT_EQUAL(counts.step.current.ok, 400);
    EXPECT_EQUAL(counts.step.current.failed + counts.fresh.current.failed + counts.step.current.buckets[9], 0);

    EXPECT_EQUAL(past.baseline.ok, 2400);
    EXPECT_EQUAL(past.baseline.buckets[2], 2400);
    EXPECT_EQUAL(past.steps.current.ok, 1500);
    EXPECT_EQUAL(past.baseline.failed + past.steps.current.failed + past.baseline.buckets[9], 0);
}

/* The left-out silos have had all bad calls of the baseline, but the estimate explains only nine tenths of them. */
static void the_error_of_the_estimate_excuses_no_target(void)
{
    const struct verdict_counts part = {.step.current = {.failed = 600, .buckets[9] = 600}};
    const struct verdict_counts all = {.step.target = {.ok = 200, .buckets[2] = 200},
                                       .step.current = {.ok = 200, .failed = 600, .buckets = {[2] = 200, [9] = 600}}};
    struct verdict_counts counts = all;
    struct comparison_past past = {.baseline = {.ok = 1000, .failed = 2000, .buckets = {[2] = 1000, [9] = 2000}}};
    verdict_leave_out(&counts, &past, &part);
    EXPECT_EQUAL(past.baseline.failed + past.baseline.buckets[9], 0);
    EXPECT_EQUAL(past.baseline.buckets[2], 1000);

    /* No error explains so many failures, so some actors of the other silos have failed before they moved. */
    counts = all;
    past.baseline = (struct comparison_calls){.ok = 300, .failed = 2700};
    verdict_leave_out(&counts, &past, &part);
    EXPECT_EQUAL(past.baseline.failed, 2700 - 1800 - 1800 / 4);
}

SUITE_MAIN("rules/verdict", SUITE_CASE(the_error_of_the_estimate_excuses_no_target),
           SUITE_CASE(the_past_loses_as_large_a_part_as_the_step), SUITE_CASE(fresh_failures_confirm_a_suspicion),
           SUITE_CASE(good_fresh_calls_clear_a_suspicion_after_three_reports),
           SUITE_CASE(end_of_a_short_trouble_does_not_confirm_a_suspicion),
           SUITE_CASE(frequent_reports_confirm_a_suspicion_without_grace),
           SUITE_CASE(suspicion_is_confirmed_if_the_target_gets_no_more_calls),
           SUITE_CASE(failures_of_a_control_excuse_the_target_for_a_minute),
           SUITE_CASE(target_is_not_blamed_for_an_outage_that_the_control_shares),
           SUITE_CASE(short_stall_on_a_busy_machine_does_not_confirm_slowness),
           SUITE_CASE(target_that_is_clearly_slower_than_the_control_is_found),
           SUITE_CASE(harm_to_both_versions_holds_the_step_until_one_recovers),
           SUITE_CASE(harm_expires_after_two_minutes_without_calls))
