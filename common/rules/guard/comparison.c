/* Decides whether the target build of a rollout has more failed or slow calls than the current build.
 *
 * Speed is judged at three marks of the current build's calls. A call is slow if it takes longer than their 99th
 * percentile, or twice as long as their 90th percentile, or twice as long as their median. The target is worse if its
 * odds of a bad call are clearly larger, chance does not explain that, and the whole type has more bad calls than
 * usual. The control is the set of calls that the target is compared with: normally the current build's calls in the
 * same time. If these are too few, its past calls are added, and the difference must be larger.
 *
 * With too little evidence, the target is not worse. An outage that is over is left out of the baseline.
 * docs/internals/adr/guard-statistics.md explains the method, and docs/internals/guard.md shows who uses it. */
#include "rules/guard/comparison.h"

#include <math.h>

/* ---- thresholds ---- */

/* The tests named here are in comparison_test.c. A "world" is a scenario in verdict_worlds_test.c. */

/* The target's odds of a bad call must be this many times the control's. Otherwise a million calls would turn any tiny
 * difference into a finding.
 * Test: target_fails_more_at_1_5_times_the_odds_with_enough_evidence. */
#define RATIO_MIN 1.5

/* The past had another load, so a comparison with past calls needs this larger ratio.
 * Test: without_calls_of_the_current_version_the_baseline_is_the_control. */
#define RATIO_TO_PAST_MIN 3

/* This is added to the bad and to the good calls, so that the odds are never 0 or infinite. */
#define ODDS_CORRECTION 0.5

/* The current build is a control if it has at least 1/CONTROL_PART of the target's calls. Otherwise a build with
 * hardly any calls would let every target pass.
 * Test: current_version_is_a_control_with_a_tenth_of_the_targets_calls. */
#define CONTROL_PART 10

/* Calls count as harmed only if their share of failures has risen by more than this. So a rise that users hardly feel
 * holds no step. Test: harm_needs_half_a_percentage_point_more_failures. */
#define HARM_MIN 0.005

/* Fewer calls of the current build prove nothing about speed, because they may all be of one quick kind.
 * Test: control_with_fewer_than_20_latencies_needs_the_past_to_agree. */
#define TIMED_MIN 20

/* The tail above a percentile may be this many standard deviations too large. Otherwise chance would decide on which
 * side of the 99th percentile a slow tail of exactly 1 % falls.
 * Test: tail_of_about_one_percent_lies_above_the_99th_percentile. */
#define TAIL_DEVIATIONS 3

/* A target with this many bad calls, and this share of them, is hopeless. It is stopped for failures even if there is
 * nothing to compare it with. Test: without_any_control_only_a_hopeless_target_is_worse. */
#define HOPELESS_BAD_MIN 20
#define HOPELESS_SHARE_MIN 0.9

/* If the current build has this share of bad calls, or its baseline this share of failed ones, even a hopeless target
 * hardly adds to their sum. Such a target is worse if it has this ratio of odds.
 * World: "all bad, and 70 % of the current build".
 * Test: no_outage_in_the_baseline_excuses_a_hopeless_target. */
#define OUTAGE_SHARE_MIN 0.2
#define RATIO_IN_OUTAGE_MIN 50

/* The next four thresholds say when the bad calls of the whole type have grown. They keep a good target from being
 * blamed for actors that were broken before they moved to it. The target's "excess" is the number of its bad calls
 * beyond the current build's rate. Test: actors_that_failed_before_they_moved_are_not_the_targets_fault. */

/* The excess must be this part of the type's usual bad calls. A smaller excess cannot be told from a drift of
 * their rate. Test: excess_below_a_quarter_of_the_usual_failures_is_not_worse. */
#define EXCESS_TO_USUAL_MIN 0.25

/* The type's bad calls must have grown by this part of the excess. A broken actor that moves makes an excess, but no
 * growth. */
#define GROWTH_TO_EXCESS_MIN 0.5

/* The growth needs the test's log-likelihood ratio divided by this, so that growth by chance does not count.
 * Test: growth_of_failures_needs_a_third_of_the_evidence. */
#define GROWTH_EVIDENCE_DIVISOR 3

/* A missing or short baseline can prove no growth. The excess must then be this part of the current build's bad
 * calls, so that a few of many broken actors do not count. World: "equal, no baseline". */
#define EXCESS_TO_CURRENT_MIN 0.25

/* ---- shares of bad calls ---- */

/* The bad calls among all calls. For speed, only calls with a latency count. */
struct share {
    double bad;
    double all;
};

/* Says which calls are bad. */
struct criterion {
    enum comparison_verdict kind;
    size_t first_slow; /* the first bucket of slow calls */
};

static const struct criterion FAILURES = {.kind = COMPARISON_FAILS_MORE};

/* A latency of the current build that speed is judged at. */
struct mark {
    double above;       /* this share of the calls may take longer */
    unsigned doublings; /* a call is slow if it takes so many doublings longer */
};

/* The 99th percentile alone would miss a target that is slower only below a slow tail. The doubling at the other marks
 * keeps a shift into the next bucket from counting.
 * Test: a_version_is_slower_if_more_calls_take_twice_the_median_or_the_90th_percentile. */
static const struct mark MARKS[] = {
    {.above = 0.01, .doublings = 0}, /* the 99th percentile */
    {.above = 0.1, .doublings = 1},  /* the 90th percentile */
    {.above = 0.5, .doublings = 1},  /* the median */
};

/* Failures have no marks, so they are judged once. */
static size_t count_marks(const struct comparison_test *test)
{
    return test->kind == COMPARISON_SLOWER && !test->is_tail_only ? sizeof MARKS / sizeof MARKS[0] : 1;
}

/* Returns the first bucket of slow calls, or 0 if no latency is known. */
static size_t find_first_slow(const struct comparison_calls *calls, struct mark mark)
{
    double timed = (double)comparison_count_timed(calls), above = timed * mark.above;
    double most = above < 1 ? 0 : fmin(above + TAIL_DEVIATIONS * sqrt(above), timed - 1);

    size_t first = COMPARISON_BUCKETS;
    uint64_t slow = 0;
    while (first > 0 && (double)(slow + calls->buckets[first - 1]) <= most) {
        slow += calls->buckets[--first];
    }
    return first == 0 ? 0 : first + mark.doublings;
}

/* In a test of speed, this mark of the control's calls decides which calls are slow. */
static struct criterion make_criterion(const struct comparison_calls *control, const struct comparison_test *test,
                                       size_t mark)
{
    if (test->kind != COMPARISON_SLOWER) {
        return (struct criterion){test->kind, 0};
    }

    size_t first = find_first_slow(control, MARKS[mark]);
    while (first > 0 && first < COMPARISON_BUCKETS && comparison_bucket_start_ms(first) < test->tolerance.latency_ms) {
        first++;
    }
    return (struct criterion){test->kind, first};
}

static struct share share_of(const struct comparison_calls *calls, struct criterion criterion)
{
    if (criterion.kind == COMPARISON_SLOWER) {
        return (struct share){(double)comparison_count_from(calls, criterion.first_slow),
                              (double)comparison_count_timed(calls)};
    }
    return (struct share){(double)calls->failed, (double)comparison_count(calls)};
}

static struct share join_shares(struct share a, struct share b)
{
    return (struct share){a.bad + b.bad, a.all + b.all};
}

double comparison_evidence_term(double observed, double expected)
{
    return observed > 0 ? observed * log(observed / expected) : 0;
}

/* The log-likelihood ratio of "each side has its own rate" against "both have the same rate". It is 0 unless the first
 * share is the larger one. */
static double evidence_of(struct share a, struct share b)
{
    if (a.bad * b.all <= b.bad * a.all) {
        return 0;
    }

    double pooled = (a.bad + b.bad) / (a.all + b.all);
    return comparison_evidence_term(a.bad, a.all * pooled) +
           comparison_evidence_term(a.all - a.bad, a.all * (1 - pooled)) +
           comparison_evidence_term(b.bad, b.all * pooled) +
           comparison_evidence_term(b.all - b.bad, b.all * (1 - pooled));
}

double comparison_evidence(double bad, double all, double other_bad, double other_all)
{
    return evidence_of((struct share){bad, all}, (struct share){other_bad, other_all});
}

static double rate_of(struct share share)
{
    return share.all == 0 ? 0 : share.bad / share.all;
}

static double odds_of(struct share share)
{
    return (share.bad + ODDS_CORRECTION) / (share.all - share.bad + ODDS_CORRECTION);
}

static bool is_clearly_larger(struct share a, struct share b, double ratio, double evidence_min)
{
    return a.bad >= COMPARISON_BAD_MIN && odds_of(a) >= ratio * odds_of(b) && evidence_of(a, b) >= evidence_min;
}

static bool is_hopeless(struct share target)
{
    return target.bad >= HOPELESS_BAD_MIN && target.bad >= HOPELESS_SHARE_MIN * target.all;
}

/* ---- the numbers that people see ---- */

static struct comparison count_bad_calls(const struct comparison_calls *target, const struct comparison_calls *current,
                                         size_t first_slow)
{
    bool has_few = comparison_count(target) < COMPARISON_CALLS_MIN || comparison_count(current) < COMPARISON_CALLS_MIN;
    return (struct comparison){
        .verdict = has_few ? COMPARISON_TOO_FEW : COMPARISON_NOT_WORSE,
        .target_calls = comparison_count(target),
        .target_failed = target->failed,
        .target_slow = first_slow == 0 ? 0 : comparison_count_from(target, first_slow),
        .current_calls = comparison_count(current),
        .current_failed = current->failed,
        .current_slow = comparison_count_from(current, first_slow),
        .slow_above_ms = comparison_bucket_start_ms(first_slow),
    };
}

/* The result counts slow calls at the first mark where the target has clearly more of them. If no mark shows that, it
 * uses the 99th percentile. */
struct comparison comparison_make(const struct comparison_calls *target, const struct comparison_calls *current)
{
    const struct comparison_test test = {.kind = COMPARISON_SLOWER};
    const bool may_be_slower = comparison_count_timed(target) >= COMPARISON_BAD_MIN;
    for (size_t mark = 0; may_be_slower && mark < count_marks(&test); mark++) {
        struct criterion criterion = make_criterion(current, &test, mark);
        if (is_clearly_larger(share_of(target, criterion), share_of(current, criterion), RATIO_MIN,
                              COMPARISON_EVIDENCE)) {
            return count_bad_calls(target, current, criterion.first_slow);
        }
    }
    return count_bad_calls(target, current, find_first_slow(current, MARKS[0]));
}

/* ---- the control ---- */

/* Newcomers log in, so their calls may be slower and fail more often. If the control has a smaller part of newcomers
 * than the judged calls, it loses its best calls until the parts are equal. This excuses no hopeless build. */
static struct comparison_calls match_newcomers(const struct comparison_calls *control,
                                               const struct comparison_calls *judged)
{
    if (control->pinned == 0 || is_hopeless(share_of(judged, FAILURES))) {
        return *control;
    }
    return comparison_drop_surplus_pinned(control, judged);
}

bool comparison_has_control(const struct comparison_sides *sides)
{
    const struct comparison_calls current = match_newcomers(&sides->current, &sides->target);
    return comparison_count(&current) * CONTROL_PART >= comparison_count(&sides->target);
}

/* The calls of the current build during the rollout, and those of the baseline. */
static struct comparison_calls join_past_calls(const struct comparison_past *past, bool with_baseline)
{
    struct comparison_calls calls = past->steps.current;
    comparison_join(&calls, &past->earlier_in_step);
    if (with_baseline) {
        comparison_join(&calls, &past->baseline);
    }
    return calls;
}

/* Whether the current build's calls in the same time are the whole control. If its caches are cold, its calls say
 * nothing about speed. */
static bool is_current_the_control(const struct comparison_sides *sides, const struct comparison_test *test)
{
    const struct comparison_calls current = match_newcomers(&sides->current, &sides->target);
    const bool is_cold = test->kind == COMPARISON_SLOWER &&
                         comparison_count_timed(&current) * CONTROL_PART < comparison_count_timed(&sides->target);
    return (comparison_has_control(sides) && !is_cold && !test->adds_past) ||
           (test->takes_any_control && comparison_count(&sides->current) > 0);
}

/* The calls that the target is compared with. */
static struct comparison_calls find_control(const struct comparison_sides *sides, const struct comparison_past *past,
                                            const struct comparison_test *test, bool with_baseline)
{
    struct comparison_calls control = sides->current;
    if (!is_current_the_control(sides, test)) {
        const struct comparison_calls before = join_past_calls(past, with_baseline);
        comparison_join(&control, &before);
    }
    return control;
}

/* ---- whether the target is worse ---- */

static struct share share_of_both_sides(const struct comparison_sides *sides, struct criterion criterion)
{
    return join_shares(share_of(&sides->target, criterion), share_of(&sides->current, criterion));
}

/* Whether the baseline has an outage that is over. Such a baseline would excuse a bad build. The sign is that the
 * whole type has had fewer bad calls since: in the earlier steps, or in the first step itself. */
static bool is_baseline_spoiled(const struct comparison_sides *sides, const struct comparison_past *past,
                                const struct comparison_test *test, size_t mark)
{
    bool is_first = comparison_count(&past->steps.current) == 0;
    const struct comparison_sides *since = is_first ? sides : &past->steps;
    struct criterion criterion = make_criterion(&since->current, test, mark);
    return comparison_count(&since->current) > 0 &&
           is_clearly_larger(share_of(&past->baseline, criterion), share_of_both_sides(since, criterion),
                             is_first ? RATIO_MIN : RATIO_TO_PAST_MIN, test->evidence_min);
}

/* The share of bad calls that the whole type usually has. It has no calls if nothing is known that excuses the
 * target. */
static struct share find_usual_share(const struct comparison_past *past, bool is_spoiled, struct criterion criterion)
{
    if (past->baseline.pinned > comparison_count_placed(&past->baseline)) {
        return (struct share){0, 0}; /* pinned users do not move, so their bad calls excuse nothing */
    }
    if (is_spoiled) {
        return share_of_both_sides(&past->steps, criterion);
    }
    return share_of(&past->baseline, criterion);
}

/* Actors that had bad calls before they moved are not the target's fault. So the bad calls of the whole type must have
 * grown. */
static bool have_bad_calls_grown(struct share target, struct share current, struct share usual, double evidence_min)
{
    struct share whole = join_shares(target, current);
    double excess = target.bad - target.all * current.bad / current.all;
    bool outweighs_current = excess >= EXCESS_TO_CURRENT_MIN * current.bad;
    if (usual.all == 0) {
        return outweighs_current;
    }

    double expected = whole.all * usual.bad / usual.all;
    /* A short past can prove no growth, however many calls follow it. */
    bool is_certain = evidence_of(whole, usual) >= evidence_min / GROWTH_EVIDENCE_DIVISOR ||
                      (usual.all < whole.all && outweighs_current);
    return excess >= EXCESS_TO_USUAL_MIN * expected && whole.bad - expected >= GROWTH_TO_EXCESS_MIN * excess &&
           is_certain;
}

static bool is_worse_than_control(const struct comparison_sides *sides, struct share control, struct share usual,
                                  const struct comparison_test *test, struct criterion criterion)
{
    struct share target = share_of(&sides->target, criterion);
    if (test->kind == COMPARISON_FAILS_MORE && rate_of(target) - rate_of(control) <= test->tolerance.failures) {
        return false;
    }

    if (control.all == 0) {
        return test->kind == COMPARISON_FAILS_MORE && is_hopeless(target);
    }
    if (!is_current_the_control(sides, test)) {
        return is_clearly_larger(target, control, RATIO_TO_PAST_MIN, test->evidence_min);
    }

    const bool had_outage = test->kind == COMPARISON_FAILS_MORE && rate_of(usual) >= OUTAGE_SHARE_MIN;
    const bool has_outage = control.bad >= OUTAGE_SHARE_MIN * control.all;
    if (is_hopeless(target) && (has_outage || had_outage) &&
        is_clearly_larger(target, control, RATIO_IN_OUTAGE_MIN, test->evidence_min)) {
        return true;
    }
    return is_clearly_larger(target, control, RATIO_MIN, test->evidence_min) &&
           have_bad_calls_grown(target, control, usual, test->evidence_min);
}

/* A control with few latencies needs the past to agree with it. */
static bool is_slower_than_past(const struct comparison_sides *sides, const struct comparison_past *past,
                                const struct comparison_test *test, size_t mark)
{
    const struct comparison_calls before = join_past_calls(past, true);
    const struct comparison_calls matched = match_newcomers(&before, &sides->target);
    const struct criterion criterion = make_criterion(&matched, test, mark);
    return comparison_count_timed(&before) >= TIMED_MIN &&
           is_clearly_larger(share_of(&sides->target, criterion), share_of(&matched, criterion), RATIO_TO_PAST_MIN,
                             test->evidence_min);
}

bool comparison_is_worse(const struct comparison_sides *sides, const struct comparison_past *past,
                         const struct comparison_test *test, struct comparison *out)
{
    const bool is_speed = test->kind == COMPARISON_SLOWER;
    const uint64_t bad_at_most = is_speed ? comparison_count_timed(&sides->target) : sides->target.failed;
    if (bad_at_most < COMPARISON_BAD_MIN) {
        return false;
    }

    for (size_t mark = 0; mark < count_marks(test); mark++) {
        bool is_spoiled = is_baseline_spoiled(sides, past, test, mark);
        const struct comparison_calls control = find_control(sides, past, test, !is_spoiled);
        const struct comparison_calls matched = match_newcomers(&control, &sides->target);
        const struct criterion criterion = make_criterion(&matched, test, mark);
        const struct share usual = find_usual_share(past, is_spoiled, criterion);

        if (!is_worse_than_control(sides, share_of(&matched, criterion), usual, test, criterion)) {
            continue;
        }
        if (is_speed && comparison_count_timed(&control) < TIMED_MIN && !is_slower_than_past(sides, past, test, mark)) {
            continue;
        }

        if (is_speed) {
            *out = count_bad_calls(&sides->target, &control, criterion.first_slow);
        } else {
            *out = comparison_make(&sides->target, &control);
        }
        out->verdict = test->kind;
        return true;
    }
    return false;
}

/* ---- other comparisons ---- */

bool comparison_is_troubled(const struct comparison_calls *current, const struct comparison_past *past,
                            const struct comparison_test *test)
{
    const struct comparison_calls earlier = join_past_calls(past, true), before = match_newcomers(&earlier, current);
    for (size_t mark = 0; mark < count_marks(test); mark++) {
        struct criterion criterion = make_criterion(&before, test, mark);
        if (is_clearly_larger(share_of(current, criterion), share_of(&before, criterion), RATIO_TO_PAST_MIN,
                              test->evidence_min)) {
            return true;
        }
    }
    return false;
}

bool comparison_is_harmed(const struct comparison_calls *calls, const struct comparison_calls *usual,
                          const struct comparison_test *test)
{
    const struct comparison_calls matched = match_newcomers(usual, calls);
    const struct share now = share_of(calls, FAILURES), before = share_of(&matched, FAILURES);
    return rate_of(now) - rate_of(before) > fmax(HARM_MIN, test->tolerance.failures) &&
           is_clearly_larger(now, before, RATIO_TO_PAST_MIN, test->evidence_min);
}

bool comparison_fails_more(const struct comparison_calls *calls, const struct comparison_calls *other,
                           double evidence_min)
{
    return is_clearly_larger(share_of(calls, FAILURES), share_of(other, FAILURES), RATIO_MIN, evidence_min);
}

double comparison_share_failed(const struct comparison_calls *calls)
{
    return rate_of(share_of(calls, FAILURES));
}

/* ---- baselines ---- */

/* Whether one part of a sum has far more bad calls than the other parts. */
static bool is_outage(const struct comparison_calls *part, const struct comparison_calls *sum)
{
    static const struct comparison_test FAILS = {.kind = COMPARISON_FAILS_MORE, .evidence_min = COMPARISON_EVIDENCE};
    static const struct comparison_test SLOW = {.kind = COMPARISON_SLOWER, .evidence_min = COMPARISON_EVIDENCE};
    const struct comparison_calls others = comparison_calls_since(sum, part);
    const struct comparison_past rest = {.baseline = comparison_drop_failed_latencies(&others, SIDE_CURRENT)};
    return comparison_is_troubled(part, &rest, &FAILS) || comparison_is_troubled(part, &rest, &SLOW);
}

struct comparison_calls comparison_sum_baseline(const struct comparison_calls *const *parts, size_t count)
{
    struct comparison_calls sum = {.ok = 0}, usual = {.ok = 0};
    for (size_t i = 0; i < count; i++) {
        comparison_join(&sum, parts[i]);
    }

    /* An outage that still goes on stays in the baseline. */
    if (count == 0 || is_outage(parts[count - 1], &sum)) {
        return sum;
    }

    for (size_t i = 0; i < count; i++) {
        if (!is_outage(parts[i], &sum)) {
            comparison_join(&usual, parts[i]);
        }
    }
    return usual;
}
