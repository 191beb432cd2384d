#include "rules/guard/comparison_calls.h"

#include <math.h>
#include <stdbool.h>

#include "base/minmax.h"

/* Larger counts in a report are capped, so that sums do not wrap around. */
#define REPORTED_MAX (UINT64_C(1) << 40)

uint64_t comparison_count_from(const struct comparison_calls *calls, size_t first_bucket)
{
    uint64_t count = 0;
    for (size_t i = first_bucket; i < COMPARISON_BUCKETS; i++) {
        count += calls->buckets[i];
    }
    return count;
}

uint64_t comparison_count_timed(const struct comparison_calls *calls)
{
    return comparison_count_from(calls, 0);
}

void comparison_join(struct comparison_calls *restrict sum, const struct comparison_calls *restrict calls)
{
    sum->ok += calls->ok;
    sum->failed += calls->failed;
    sum->pinned += calls->pinned;
    sum->pinned_timed += calls->pinned_timed;
    sum->left_out += calls->left_out;
    for (size_t i = 0; i < COMPARISON_BUCKETS; i++) {
        sum->buckets[i] += calls->buckets[i];
    }
}

void comparison_join_sides(struct comparison_sides *sum, const struct comparison_sides *sides)
{
    comparison_join(&sum->target, &sides->target);
    comparison_join(&sum->current, &sides->current);
}

static uint64_t subtract_or_zero(uint64_t now, uint64_t before)
{
    return now > before ? now - before : 0;
}

uint64_t comparison_count_placed(const struct comparison_calls *calls)
{
    return subtract_or_zero(comparison_count(calls), calls->pinned);
}

struct comparison_calls comparison_calls_since(const struct comparison_calls *sum,
                                               const struct comparison_calls *before)
{
    struct comparison_calls calls = {.ok = subtract_or_zero(sum->ok, before->ok),
                                     .failed = subtract_or_zero(sum->failed, before->failed)};
    calls.pinned = subtract_or_zero(sum->pinned, before->pinned);
    calls.pinned_timed = subtract_or_zero(sum->pinned_timed, before->pinned_timed);
    calls.left_out = subtract_or_zero(sum->left_out, before->left_out);
    for (size_t i = 0; i < COMPARISON_BUCKETS; i++) {
        calls.buckets[i] = subtract_or_zero(sum->buckets[i], before->buckets[i]);
    }
    return calls;
}

struct comparison_sides comparison_sides_since(const struct comparison_sides *sum,
                                               const struct comparison_sides *before)
{
    return (struct comparison_sides){comparison_calls_since(&sum->target, &before->target),
                                     comparison_calls_since(&sum->current, &before->current)};
}

enum dropped_latencies { DROP_QUICKEST, DROP_SLOWEST };

/* Returns the calls with at most `kept` latencies. */
static struct comparison_calls drop_latencies(const struct comparison_calls *calls, uint64_t kept,
                                              enum dropped_latencies which)
{
    struct comparison_calls out = *calls;
    uint64_t surplus = subtract_or_zero(comparison_count_timed(calls), kept);
    if (surplus > 0) {
        out.pinned_timed = (uint64_t)llround((double)calls->pinned_timed * (double)kept / (double)(kept + surplus));
    }

    for (size_t i = 0; surplus > 0 && i < COMPARISON_BUCKETS; i++) {
        const size_t bucket = which == DROP_SLOWEST ? COMPARISON_BUCKETS - 1 - i : i;
        out.buckets[bucket] = subtract_or_zero(calls->buckets[bucket], surplus);
        surplus = subtract_or_zero(surplus, calls->buckets[bucket]);
    }
    return out;
}

struct comparison_calls comparison_drop_failed_latencies(const struct comparison_calls *calls, enum side side)
{
    if (calls->failed == 0) {
        return *calls;
    }
    return drop_latencies(calls, calls->ok, side == SIDE_TARGET ? DROP_SLOWEST : DROP_QUICKEST);
}

struct comparison_calls comparison_allow_warming(const struct comparison_calls *calls)
{
    struct comparison_calls out = *calls;
    for (size_t i = 0; i < COMPARISON_BUCKETS; i++) {
        const uint64_t middle_ms = (comparison_bucket_start_ms(i) + comparison_bucket_start_ms(i + 1)) / 2;
        out.buckets[i] -= calls->buckets[i];
        out.buckets[comparison_bucket_of(subtract_or_zero(middle_ms, COMPARISON_WARMING_MS))] += calls->buckets[i];
    }
    return out;
}

/* If the buckets add up to more than the number of calls, each call is counted in all later buckets too. */
static bool is_cumulative(uint64_t calls, const uint64_t *buckets, size_t bucket_count)
{
    uint64_t counted = 0;
    for (size_t i = 0; i < bucket_count && counted <= calls; i++) {
        counted += buckets[i] <= calls ? buckets[i] : calls + 1;
    }
    return counted > calls;
}

static uint64_t cap_reported(uint64_t reported)
{
    return min_u64(reported, REPORTED_MAX);
}

void comparison_add(struct comparison_calls *calls, uint64_t ok, uint64_t failed, const uint64_t *buckets,
                    size_t bucket_count)
{
    bool cumulative = is_cumulative(cap_reported(ok) + cap_reported(failed), buckets, bucket_count);
    uint64_t before = 0;
    calls->ok += cap_reported(ok);
    calls->failed += cap_reported(failed);

    for (size_t i = 0; i < bucket_count; i++) {
        size_t bucket = min_size(i, COMPARISON_BUCKETS - 1);
        calls->buckets[bucket] += subtract_or_zero(cap_reported(buckets[i]), before);
        if (cumulative) {
            before = max_u64(buckets[i], before);
        }
    }
}

/* How many of `all` calls remain if each newcomer has at most as many pinned calls as in the judged calls. It counts
 * one newcomer more, so that some calls remain if there was none. */
static uint64_t count_calls_to_keep(uint64_t all, uint64_t pinned, uint64_t judged, uint64_t judged_pinned)
{
    const double placed = (double)subtract_or_zero(all, pinned),
                 judged_placed = (double)subtract_or_zero(judged, judged_pinned);
    if (judged_placed == 0) {
        return all;
    }

    const double most = placed + (placed + 1) * (double)judged_pinned / judged_placed;
    return most < (double)all ? (uint64_t)most : all;
}

struct comparison_calls comparison_drop_surplus_pinned(const struct comparison_calls *control,
                                                       const struct comparison_calls *judged)
{
    const uint64_t all =
        count_calls_to_keep(comparison_count(control), control->pinned, comparison_count(judged), judged->pinned);
    const uint64_t timed = count_calls_to_keep(comparison_count_timed(control), control->pinned_timed,
                                               comparison_count_timed(judged), judged->pinned_timed);

    struct comparison_calls out = drop_latencies(control, timed, DROP_QUICKEST);
    out.ok = subtract_or_zero(all, out.failed);
    out.failed = all - out.ok;
    return out;
}
