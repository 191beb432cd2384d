#include "rules/guard/verdict_counts.h"

#include <string.h>

#include "base/minmax.h"

#define SECOND_US INT64_C(1000000)

/* Caches count as cold for this long, so that a process that warms up is not found slower. World: "equal, a new silo
 * warms up for 25 s". */
#define COLD_US (30 * SECOND_US)

/* Caches count as cold for at most 1/COLD_STEP_PART of a step, so that short steps judge speed too. */
#define COLD_STEP_PART 4

/* Calls are fresh only if their report began up to this long after the suspicion. Otherwise the end of a short trouble
 * would confirm it. World: "equal, the target is bad for 2 s". */
#define GRACE_US (2 * SECOND_US)

static void add_calls(struct comparison_sides *sides, bool is_target, const struct comparison_calls *calls)
{
    comparison_join(is_target ? &sides->target : &sides->current, calls);
}

/* A short trouble may last a little beyond the suspicion. Silos that report often decide sooner, and get no grace. */
static int64_t grace_us(int64_t interval_us)
{
    if (interval_us <= GRACE_US) {
        return 0;
    }
    return shorter_of(interval_us - GRACE_US, GRACE_US);
}

void verdict_count(struct verdict_counts *counts, const struct verdict_report *report, struct verdict_cold cold,
                   int64_t suspected_us)
{
    const struct comparison_calls untimed = {.ok = report->calls.ok,
                                             .failed = report->calls.failed,
                                             .pinned = report->calls.pinned,
                                             .left_out = report->calls.left_out};
    const struct comparison_calls timed = comparison_drop_failed_latencies(&report->calls, report->is_target);
    int64_t cold_since_us = later_of(report->first_calls_us, cold.since_us);
    const struct comparison_calls *calls = report->began_us < cold_since_us + cold.time_us ? &untimed : &timed;

    add_calls(&counts->step, report->is_target, calls);
    if (suspected_us != INT64_MAX) {
        add_calls(&counts->doubted, report->is_target, calls);
    }
    if (report->began_us - grace_us(report->interval_us) > suspected_us) {
        add_calls(&counts->fresh, report->is_target, calls);
    }

    counts->interval_us = longer_of(report->interval_us, counts->interval_us);
    counts->has_pins |= report->is_target && report->has_pins;
}

int64_t verdict_cold_us(int64_t step_us)
{
    return shorter_of(step_us / COLD_STEP_PART, COLD_US);
}

void verdict_add_step(struct comparison_past *past, struct comparison_sides *carried,
                      const struct comparison_sides *step)
{
    comparison_join_sides(&past->steps, step);
    comparison_join_sides(carried, step);
    if (comparison_count(&carried->target) >= COMPARISON_CALLS_MIN) {
        memset(carried, 0, sizeof *carried);
    }
}
