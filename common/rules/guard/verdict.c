/* Judges the calls of one actor type in one step of a rollout. docs/internals/guard.md shows where the calls come from,
 * and lists these rules beside the other rules of the guard.
 *
 * Each verdict compares the builds twice: over the last 30 s, and over the whole step. If the target is worse in
 * either, a suspicion begins. Calls that began after the suspicion then confirm it or clear it. It is also confirmed
 * if the target gets no more calls.
 *
 * In the step of 100 %, a suspicion gives the current build some actors back as a control. If the control has the
 * same trouble, the suspicion stays until the trouble is over, or until the target has failed alone for a minute. In
 * any step, it also stays while a current build with few calls fails as badly as the target.
 *
 * Two more things hold a step, and are no findings. A type is harmed while both builds fail far more than the
 * baseline. A target is silent if it has answered none of the many calls that its share should bring.
 *
 * Nothing here fails. With too few calls, no suspicion begins. */
#include "rules/guard/verdict.h"

#include <math.h>
#include <string.h>

#include "base/minmax.h"
#include "rules/guard/finding.h"
#include "rules/rollouts/rollout.h"

#define SECOND_US INT64_C(1000000)

/* ---- thresholds; a "world" is a scenario in verdict_worlds_test.c ---- */

/* The time between two of the VERDICT_SAMPLES. */
#define SAMPLE_EVERY_US (5 * SECOND_US)

/* The calls that raised a suspicion are evidence too. So fresh calls need only the log-likelihood ratio divided by
 * this. */
#define FRESH_EVIDENCE_DIVISOR 2

/* A suspicion is confirmed if the target has no call for this long, and for this many report intervals. Otherwise a
 * target that gets no more calls would pass. The intervals keep the gap between two reports from counting.
 * Test: suspicion_is_confirmed_if_the_target_gets_no_more_calls. */
#define QUIET_US (15 * SECOND_US)
#define QUIET_REPORTS 2

/* A failed call of the current build excuses the target for at most this long.
 * Test: one_failed_call_does_not_excuse_a_broken_target_for_good. */
#define EXCUSE_US (60 * SECOND_US)

/* After its last excuse, the target is blamed only if it still fails this much later, and has had a call in the last
 * STILL_CALLED_US. So the last reports of a shared outage do not confirm the suspicion. */
#define AFTER_EXCUSE_US (15 * SECOND_US)
#define STILL_CALLED_US (5 * SECOND_US)

/* If the current build has failed more than 1/SHARED_FAILURES_PART as often as the target, SHARED_QUIET_US replaces
 * QUIET_US. Otherwise a usual pause on a quiet site would confirm a suspicion that a shared outage has raised.
 * Test: the_step_waits_while_both_versions_fail. */
#define SHARED_FAILURES_PART 10
#define SHARED_QUIET_US (60 * SECOND_US)

/* If both builds are in trouble, the target is blamed only for this many times the current build's share of bad
 * calls. So an outage of a shared database rolls no good build back. Test: the_step_waits_while_both_versions_fail. */
#define FAR_WORSE_RATIO 3

/* After failures of both builds, the target must fail less than 1/RECOVERED_PART as often as suspected. So the
 * suspicion is not cleared in the middle of the outage. Test: the_step_waits_while_both_versions_fail. */
#define RECOVERED_PART 2

/* A suspicion or a harm is over after so many calls that this many would have been bad at the old rate. So a few good
 * calls do not end a trouble that hits only some calls. World: "both builds become 3 % bad". */
#define BAD_CALLS_MISSED 30

/* A suspicion that nothing confirms ends after this long, so that it does not hold a step with few calls for ever. If
 * reports are rare, a suspicion lasts EXPIRY_FACTOR times its shortest time. */
#define SUSPICION_US (120 * SECOND_US)
#define EXPIRY_FACTOR 2

/* Each cleared suspicion doubles the shortest time of the next suspicion, up to this many times. So a build that
 * fails in bursts is found too. World: "all bad for 3 s in each 30 s". */
#define DOUBLINGS_MAX 8

/* A suspicion is not cleared before this many report intervals. By then, each silo has sent two reports with fresh
 * calls. */
enum { REPORTS_TO_CLEAR = 3 };

/* A finding waits for this many report intervals if the control's fresh calls are still to come. So the target is not
 * compared with the past while the control would show the same trouble. */
enum { REPORTS_FOR_CONTROL = 3 };

/* A control with few calls gets this many report intervals to show the suspected trouble. After that, the past takes
 * its place. */
enum { REPORTS_FOR_QUIET_CONTROL = 6 };

/* If the current build is in trouble too, a decision waits for this many report intervals. Silos report at different
 * moments, so a shared outage may at first seem to hit the target harder. World: "equal, all bad for a minute". */
enum { REPORTS_IN_TROUBLE = 6 };

/* Harm that is not seen again ends after this long, so that it does not hold a step with few calls for ever.
 * Test: harm_expires_after_two_minutes_without_calls. */
#define HARM_US (120 * SECOND_US)

/* A target is silent only if this many calls were expected for it. So a pause of a few callers holds no step.
 * Test: silence_counts_only_calls_that_came_while_the_target_had_silos. */
#define SILENT_CALLS_MIN 200

/* A target is silent only if this many busy actors are expected in its share. With fewer, the share may have none of
 * them by chance. Test: target_is_not_silent_with_fewer_than_eight_expected_actors. */
#define SILENT_ACTORS_MIN 8

/* Failed calls end the target's silence only if they are enough for a finding. Fewer may be the calls that hang in all
 * threads of the target, and such a target would pass. Test: fewer_than_five_failed_calls_do_not_end_silence. */
#define ANSWERED_FAILURES_MIN COMPARISON_BAD_MIN

/* ---- memory ---- */

void verdict_begin_step(struct verdict_memory *memory, const struct comparison_sides *carried, int64_t now_us)
{
    *memory = (struct verdict_memory){.carried = *carried, .sampled_us = now_us, .clearings = memory->clearings};
}

void verdict_begin_suspicion(struct verdict_memory *memory, int64_t now_us)
{
    memory->suspected_us = memory->target_called_us = now_us;
    memory->target_calls = 0;
    memory->is_trouble_shared = memory->has_failed_alike = false;
}

/* Only the calls after `until` are judged from now on. */
static void forget_calls(struct verdict_memory *memory, const struct comparison_sides *until)
{
    memset(&memory->carried, 0, sizeof memory->carried);
    memory->cleared = *until;
    for (size_t i = 0; i < VERDICT_SAMPLES; i++) {
        memory->samples[i] = *until;
    }
}

/* The step's calls as they were 5 to 10 s ago. */
static const struct comparison_sides *step_moments_ago(const struct verdict_memory *memory)
{
    return &memory->samples[VERDICT_SAMPLES - 2];
}

void verdict_clear_suspicion(struct verdict_memory *memory, const struct verdict_counts *counts)
{
    struct comparison_sides stale;
    if (memory->is_trouble_shared || memory->has_failed_alike) {
        /* The fresh calls of a shared trouble would raise the same suspicion again. */
        stale = *step_moments_ago(memory);
    } else {
        stale = comparison_sides_since(&counts->step, &counts->fresh);
    }

    forget_calls(memory, &stale);
    memory->clearings++;
}

static void update_samples(struct verdict_memory *memory, const struct verdict_input *input)
{
    const struct comparison_sides *step = &input->counts->step;
    struct comparison_sides *newest = &memory->samples[VERDICT_SAMPLES - 1];

    /* Sums shrink when the store forgets the counts of a tracker that has ended. */
    if (comparison_count(&step->target) < comparison_count(&newest->target) ||
        comparison_count(&step->current) < comparison_count(&newest->current)) {
        forget_calls(memory, step);
        memory->harmed = *step;
    }

    if (input->now_us - memory->sampled_us >= SAMPLE_EVERY_US) {
        memmove(memory->samples, memory->samples + 1, (VERDICT_SAMPLES - 1) * sizeof memory->samples[0]);
        *newest = *step;
        memory->sampled_us = input->now_us;
    }
}

/* Notes when each build last had calls that matter to a suspicion. */
static void update_last_calls(struct verdict_memory *memory, const struct verdict_input *input)
{
    if (comparison_count(&input->counts->doubted.target) > memory->target_calls) {
        memory->target_calls = comparison_count(&input->counts->doubted.target);
        memory->target_called_us = input->now_us;
    }

    const struct comparison_calls *current = &input->counts->step.current;
    const struct comparison_calls added = comparison_calls_since(current, &memory->current);
    if (comparison_count(&added) > 0) {
        memory->current_newest = added;
    }
    if (added.failed > 0) {
        memory->current_failed_us = input->now_us;
    }
    memory->current = *current;
}

/* ---- raising a suspicion ---- */

/* Each type of the rollout is one more chance of a false alarm, so more types need more evidence. */
static struct comparison_test make_test(const struct verdict_input *input, enum comparison_verdict kind)
{
    return (struct comparison_test){
        .kind = kind, .evidence_min = COMPARISON_EVIDENCE + log((double)input->types), .tolerance = input->tolerance};
}

/* Returns the past of a window. The window has the newest calls of the step. */
static struct comparison_past find_past_before(const struct verdict_input *input, const struct comparison_sides *window)
{
    struct comparison_past past = *input->past;
    past.earlier_in_step = comparison_sides_since(&input->counts->step, window).current;
    return past;
}

/* Whether the target's calls in the window are worse. If so, *out has the numbers. */
static bool is_worse_in_window(const struct verdict_input *input, const struct comparison_sides *window,
                               const struct comparison_test *test, struct comparison *out)
{
    const struct comparison_past past = find_past_before(input, window);
    return comparison_is_worse(window, &past, test, out);
}

static struct comparison_sides calls_of_last_30_s(const struct verdict_memory *memory,
                                                  const struct verdict_input *input)
{
    return comparison_sides_since(&input->counts->step, &memory->samples[0]);
}

static bool is_accepted(const struct verdict_input *input, enum comparison_verdict kind)
{
    return (input->accepted & 1u << kind) != 0;
}

static bool may_have_bad_calls(const struct comparison_calls *calls)
{
    return calls->failed > 0 || comparison_count_timed(calls) > 0;
}

static bool raises_suspicion(const struct verdict_memory *memory, const struct verdict_input *input,
                             enum comparison_verdict kind, struct comparison *out)
{
    /* This saves time in a large build, where most types have no calls. */
    if (!may_have_bad_calls(&input->counts->step.target) && !may_have_bad_calls(&memory->carried.target)) {
        return false;
    }

    const struct comparison_sides last = calls_of_last_30_s(memory, input);
    struct comparison_sides whole = comparison_sides_since(&input->counts->step, &memory->cleared);
    comparison_join_sides(&whole, &memory->carried);
    const struct comparison_test test = make_test(input, kind);
    return !is_accepted(input, kind) &&
           (is_worse_in_window(input, &last, &test, out) || is_worse_in_window(input, &whole, &test, out));
}

/* ---- trouble that both builds share ---- */

static struct comparison_test make_confirming_test(const struct verdict_input *input)
{
    struct comparison_test test = make_test(input, input->suspicion.verdict);
    test.evidence_min /= FRESH_EVIDENCE_DIVISOR;
    return test;
}

/* Whether the current build has had far more bad calls since the suspicion than before. A long trouble is in the
 * earlier calls of the step too, so the test is repeated without the step's calls. */
static bool is_current_troubled(const struct verdict_input *input)
{
    const struct comparison_test test = make_confirming_test(input);
    const struct comparison_past past = find_past_before(input, &input->counts->doubted);
    return comparison_is_troubled(&input->counts->doubted.current, &past, &test) ||
           comparison_is_troubled(&input->counts->doubted.current, input->past, &test);
}

/* Whether the target's share of bad calls is at least FAR_WORSE_RATIO times that of the current build. */
static bool is_far_worse(const struct comparison *found)
{
    const struct finding_kind *kind = finding_kind_of((int)found->verdict);
    double target_bad = (double)finding_bad_calls(kind, found->target_failed, found->target_slow);
    double current_bad = (double)finding_bad_calls(kind, found->current_failed, found->current_slow);
    return target_bad * (double)found->current_calls >= FAR_WORSE_RATIO * current_bad * (double)found->target_calls;
}

/* Whether the current build has got actors back as a control, and has had the suspected trouble too. */
static bool is_control_troubled(const struct verdict_memory *memory, const struct verdict_input *input)
{
    return input->asks_control && memory->is_trouble_shared;
}

/* Whether the current build is too quiet to be a control, but fails so often that the target is not far worse. */
static bool does_current_fail_alike(const struct verdict_memory *memory, const struct verdict_input *input)
{
    const struct comparison_sides *doubted = &input->counts->doubted;
    const struct comparison_calls *calls =
        comparison_count(&doubted->current) > 0 ? &doubted->current : &memory->current_newest;
    return input->suspicion.verdict == COMPARISON_FAILS_MORE && !comparison_has_control(doubted) &&
           input->now_us - memory->current_failed_us < EXCUSE_US &&
           FAR_WORSE_RATIO * comparison_share_failed(calls) > comparison_share_failed(&doubted->target);
}

/* Whether the current build has a share but few calls, so that it may show the suspected failures late. */
static bool is_current_quiet(const struct verdict_input *input)
{
    const struct comparison_sides *step = &input->counts->step;
    return input->suspicion.verdict == COMPARISON_FAILS_MORE && input->basis_points < ROLLOUT_BASIS_POINTS_ALL &&
           !input->is_alone && !comparison_has_control(step) &&
           comparison_count(&step->current) + comparison_count(&input->past->steps.current) > 0;
}

/* Whether the target has had calls in the last moments, and they failed clearly less often than suspected. */
static bool has_stopped_failing(const struct verdict_memory *memory, const struct verdict_input *input)
{
    const struct comparison_calls last = comparison_sides_since(&input->counts->step, step_moments_ago(memory)).target;
    const double suspected = (double)input->suspicion.target_failed / (double)input->suspicion.target_calls;
    return comparison_count(&last) > 0 && comparison_share_failed(&last) < suspected / RECOVERED_PART;
}

/* Whether both builds may have shared the failures, and the target has not recovered from them. */
static bool still_fails_after_excuse(const struct verdict_memory *memory, const struct verdict_input *input)
{
    return memory->has_failed_alike && !has_stopped_failing(memory, input);
}

static void update_shared_trouble(struct verdict_memory *memory, const struct verdict_input *input)
{
    memory->is_trouble_shared = memory->is_trouble_shared || is_current_troubled(input);
    if (does_current_fail_alike(memory, input)) {
        memory->has_failed_alike = true;
        memory->excused_us = input->now_us;
    }
}

/* ---- confirming a suspicion ---- */

/* Whether the target seems slower than the past, and the current build has got actors back to check that. */
static bool does_control_check_slowness(const struct verdict_input *input)
{
    return input->asks_control && input->suspicion.verdict == COMPARISON_SLOWER;
}

/* For how long calls could confirm or clear the suspicion. */
static int64_t suspicion_age_us(const struct verdict_memory *memory, const struct verdict_input *input)
{
    int64_t age_us = input->now_us - memory->suspected_us;
    if (does_control_check_slowness(input)) {
        age_us -= input->cold_us; /* the control's caches are cold at first */
    }
    return age_us;
}

/* Silos report at different moments. A trouble of both builds therefore seems to begin or end earlier for one of
 * them. */
static bool is_old_enough_to_confirm(const struct verdict_input *input, int64_t age_us)
{
    const struct verdict_counts *counts = input->counts;
    bool awaits_control =
        input->asks_control || (comparison_has_control(&counts->step) && !comparison_has_control(&counts->fresh));
    bool awaits_call = is_current_quiet(input) && comparison_count(&counts->fresh.current) == 0;

    int reports = 0;
    if (is_current_troubled(input)) {
        reports = REPORTS_IN_TROUBLE;
    } else if (awaits_call) {
        reports = REPORTS_FOR_QUIET_CONTROL;
    } else if (awaits_control) {
        reports = REPORTS_FOR_CONTROL;
    }

    if (reports > 0 && counts->interval_us == 0) {
        return false; /* the tracker has just started, and does not know yet how long the reports take */
    }
    return age_us >= reports * counts->interval_us;
}

/* With pins, all users of a new control have just logged in. So its calls alone would excuse a bad target. */
static bool is_control_young(const struct verdict_memory *memory, const struct verdict_input *input)
{
    return input->asks_control && !memory->is_trouble_shared && input->counts->has_pins;
}

/* The target's fresh calls must be worse than the current build's calls since the suspicion, and than its fresh
 * calls. */
static bool are_fresh_calls_worse(const struct verdict_memory *memory, const struct verdict_input *input,
                                  int64_t age_us, struct comparison *out)
{
    const struct verdict_counts *counts = input->counts;
    const struct comparison_sides wider = {counts->fresh.target, counts->doubted.current};

    /* On a busy machine, every build is slower than the past. So the calls that raised such a suspicion are no
     * evidence, and the fresh calls need all of it. Test: short_stall_on_a_busy_machine_does_not_confirm_slowness. */
    struct comparison_test test = make_confirming_test(input);
    if (does_control_check_slowness(input)) {
        test = make_test(input, COMPARISON_SLOWER);
    }

    bool is_control_new =
        (input->asks_control || is_current_quiet(input)) && age_us < REPORTS_FOR_QUIET_CONTROL * counts->interval_us;
    test.takes_any_control = is_control_new || is_control_troubled(memory, input);
    test.adds_past = is_control_young(memory, input);

    /* A slow machine may run a larger part of the target than of the current build. That moves the target's median,
     * but the current build's 99th percentile rises with it. So only that mark counts if both builds have become
     * slower. */
    test.is_tail_only = memory->is_trouble_shared;

    return is_worse_in_window(input, &wider, &test, out) && is_worse_in_window(input, &counts->fresh, &test, out);
}

static bool is_failing_now(const struct verdict_memory *memory, const struct verdict_input *input)
{
    return input->now_us - memory->target_called_us < STILL_CALLED_US && !has_stopped_failing(memory, input);
}

/* Whether the target has gone on failing since the current build last failed alike. */
static bool fails_alone(const struct verdict_memory *memory, const struct verdict_input *input)
{
    return is_failing_now(memory, input) && input->now_us - memory->excused_us >= AFTER_EXCUSE_US;
}

/* If the fresh calls confirm the suspicion, *out has their numbers. */
static bool is_confirmed_by_fresh_calls(const struct verdict_memory *memory, const struct verdict_input *input,
                                        struct comparison *out)
{
    if (memory->has_failed_alike && !fails_alone(memory, input)) {
        return false;
    }

    const int64_t age_us = suspicion_age_us(memory, input);
    if (!is_old_enough_to_confirm(input, age_us) || !are_fresh_calls_worse(memory, input, age_us, out)) {
        return false;
    }

    /* If the control has the trouble too, only a far worse target is to blame. */
    return !is_control_troubled(memory, input) || is_far_worse(out);
}

/* Whether the target still fails long after the control's last failure. If so, *out has the numbers. Only the newest
 * calls count, because a control with few calls keeps a high share of failures among its fresh calls. */
static bool fails_longer_than_control(const struct verdict_memory *memory, const struct verdict_input *input,
                                      struct comparison *out)
{
    if (input->suspicion.verdict != COMPARISON_FAILS_MORE || !is_control_troubled(memory, input)) {
        return false;
    }
    if (input->now_us - memory->current_failed_us < EXCUSE_US || !is_failing_now(memory, input)) {
        return false;
    }

    const struct comparison_sides last = calls_of_last_30_s(memory, input);
    const struct comparison_test test = make_test(input, COMPARISON_FAILS_MORE);
    return is_worse_in_window(input, &last, &test, out);
}

/* Whether the target has had no call for so long that the suspicion counts as confirmed. */
static bool is_confirmed_by_quiet(const struct verdict_memory *memory, const struct verdict_input *input)
{
    /* A control may have got the few actors that are called. So quiet proves nothing if the trouble is shared. */
    if (does_current_fail_alike(memory, input) || is_control_troubled(memory, input)) {
        return false;
    }

    const struct comparison_sides *step = &input->counts->step;
    const struct comparison_calls *current = step->target.failed > 0 ? &step->current : &memory->carried.current;
    const bool is_shared =
        input->suspicion.verdict == COMPARISON_FAILS_MORE &&
        SHARED_FAILURES_PART * comparison_share_failed(current) > comparison_share_failed(&step->target);

    const int64_t quiet_us = input->now_us - later_of(memory->target_called_us, memory->withheld_us);
    return quiet_us >= (is_shared ? SHARED_QUIET_US : QUIET_US) &&
           quiet_us >= QUIET_REPORTS * input->counts->interval_us;
}

/* ---- clearing a suspicion ---- */

/* Whether the target has had so many fresh calls that the suspected rate would have made BAD_CALLS_MISSED of them
 * bad. */
static bool has_enough_fresh_calls(const struct verdict_input *input)
{
    const struct comparison *suspicion = &input->suspicion;
    const struct comparison_calls *fresh = &input->counts->fresh.target;
    const struct finding_kind *kind = finding_kind_of((int)suspicion->verdict);
    double bad = (double)finding_bad_calls(kind, suspicion->target_failed, suspicion->target_slow);
    uint64_t calls = kind->basis == FINDING_BY_SLOW_CALLS ? comparison_count_timed(fresh) : comparison_count(fresh);
    return (double)calls * bad >= BAD_CALLS_MISSED * (double)suspicion->target_calls;
}

/* The end of a shared trouble may be in the fresh calls of the target alone. So only the newest calls count after
 * such a trouble. */
static bool is_still_worse(const struct verdict_memory *memory, const struct verdict_input *input)
{
    struct comparison_test test = make_confirming_test(input);
    test.adds_past = is_control_young(memory, input);

    struct comparison_sides window = input->counts->fresh;
    if (memory->is_trouble_shared || memory->has_failed_alike) {
        window = comparison_sides_since(&input->counts->step, step_moments_ago(memory));
    }

    struct comparison unused;
    return is_worse_in_window(input, &window, &test, &unused);
}

static bool is_cleared(const struct verdict_memory *memory, const struct verdict_input *input)
{
    /* Without the suspicion, the control would end, and the harm would look like a fault of the target. */
    const bool needs_control = input->asks_control && memory->harm_share > 0;
    if (needs_control || still_fails_after_excuse(memory, input)) {
        return false;
    }

    const int64_t age_us = suspicion_age_us(memory, input);
    int64_t least_us = (memory->is_trouble_shared ? REPORTS_IN_TROUBLE : REPORTS_TO_CLEAR) * input->counts->interval_us;
    bool has_expired = age_us >= SUSPICION_US && age_us >= EXPIRY_FACTOR * least_us;
    bool is_old_enough = age_us >= least_us << min_u32(memory->clearings, DOUBLINGS_MAX);
    return has_expired || (is_old_enough && has_enough_fresh_calls(input) && !is_still_worse(memory, input));
}

/* ---- harm to both builds ---- */

/* Without a baseline, the earlier steps tell what is usual. */
static bool is_harmed(const struct verdict_input *input, const struct comparison_calls *calls)
{
    const struct comparison_past *past = input->past;
    const struct comparison_test test = make_test(input, COMPARISON_FAILS_MORE);
    return comparison_is_harmed(calls, comparison_count(&past->baseline) > 0 ? &past->baseline : &past->steps.current,
                                &test);
}

/* The share of the calls that fail in both builds; 0 unless both are harmed. If only the target is harmed, a
 * suspicion deals with that. */
static double find_harm_share(const struct verdict_input *input, const struct comparison_sides *window)
{
    if (!is_harmed(input, &window->target) || !is_harmed(input, &window->current)) {
        return 0;
    }
    return fmin(comparison_share_failed(&window->target), comparison_share_failed(&window->current));
}

static bool has_recovered(const struct verdict_memory *memory, const struct verdict_input *input,
                          const struct comparison_calls *calls)
{
    return (double)comparison_count(calls) * memory->harm_share >= BAD_CALLS_MISSED && !is_harmed(input, calls);
}

/* Looks only at the calls since the harm was last seen, so that the step goes on soon after an outage. */
static void update_harm(struct verdict_memory *memory, const struct verdict_input *input)
{
    const struct comparison_sides since = comparison_sides_since(&input->counts->step, &memory->harmed);
    const struct comparison_sides last = calls_of_last_30_s(memory, input);
    double harm = find_harm_share(input, &since);
    if (comparison_count(&last.target) < comparison_count(&since.target)) {
        harm = fmax(harm, find_harm_share(input, &last));
    }

    if (harm > 0) {
        memory->harm_share = harm;
        memory->harmed = input->counts->step;
        memory->harmed_us = input->now_us;
    } else if (has_recovered(memory, input, &since.target) || has_recovered(memory, input, &since.current) ||
               input->now_us - memory->harmed_us >= HARM_US) {
        memory->harm_share = 0;
    }
}

/* ---- silence ---- */

static bool has_answered(const struct comparison_calls *target)
{
    return target->ok > 0 || target->failed >= ANSWERED_FAILURES_MIN;
}

void verdict_recall_silence(struct verdict_memory *memory, const struct comparison_sides *recorded)
{
    memory->placed_beside_target = has_answered(&recorded->target) ? 0 : comparison_count_placed(&recorded->current);
}

void verdict_assume_target_had_silos(struct verdict_memory *memory)
{
    memory->placed_beside_target = memory->placed;
}

static void update_placed_calls(struct verdict_memory *memory, const struct verdict_input *input)
{
    const uint64_t placed = comparison_count_placed(&input->counts->step.current);
    if (input->has_silos && !input->is_withheld && placed > memory->placed) {
        memory->placed_beside_target += placed - memory->placed;
    }
    memory->placed = placed;
}

/* Whether the target has not answered, although its share of the current build's calls is large. */
static bool misses_calls_of_share(const struct comparison_calls *target, double current_calls, double share)
{
    return !has_answered(target) && current_calls * share >= SILENT_CALLS_MIN * (1 - share);
}

/* Whether the target has not answered in the whole rollout, although the baseline promises many calls for the step. */
static bool misses_calls_of_baseline(const struct verdict_input *input)
{
    double baseline = (double)comparison_count(&input->past->baseline);
    return !has_answered(&input->counts->step.target) && !has_answered(&input->past->steps.target) && baseline > 0 &&
           baseline * (double)input->step_us >= SILENT_CALLS_MIN * (double)input->baseline_us;
}

static bool is_silent(const struct verdict_memory *memory, const struct verdict_input *input)
{
    const struct comparison_sides *step = &input->counts->step;
    double share = (double)input->basis_points / ROLLOUT_BASIS_POINTS_ALL;
    double actors = input->actors == 0 ? VERDICT_MANY_ACTORS : input->actors;
    bool is_last_step = input->basis_points == ROLLOUT_BASIS_POINTS_ALL;

    /* With pins, the baseline does not say whether newcomers will come. */
    bool expects_baseline = !input->counts->has_pins || memory->placed_beside_target >= SILENT_CALLS_MIN;
    if ((is_last_step || input->is_alone) && expects_baseline && actors >= SILENT_ACTORS_MIN &&
        misses_calls_of_baseline(input)) {
        return true;
    }

    if (is_last_step || actors * share < SILENT_ACTORS_MIN) {
        return false;
    }

    const struct comparison_sides last = calls_of_last_30_s(memory, input);
    double placed = (double)memory->placed_beside_target;
    return misses_calls_of_share(&step->target, placed, share) ||
           misses_calls_of_share(&last.target, fmin(placed, (double)comparison_count_placed(&last.current)), share);
}

/* ---- the verdict ---- */

/* For SUSPECTS and FINDS, *reason has the numbers. */
static enum suspicion_move choose_move(struct verdict_memory *memory, const struct verdict_input *input,
                                       struct comparison *reason)
{
    /* A suspicion of failures replaces a suspicion of slowness. */
    const enum comparison_verdict suspected = input->suspicion.verdict;
    if (suspected != COMPARISON_FAILS_MORE && raises_suspicion(memory, input, COMPARISON_FAILS_MORE, reason)) {
        return SUSPICION_RAISED;
    }
    if (suspected == COMPARISON_NO_FINDING) {
        return raises_suspicion(memory, input, COMPARISON_SLOWER, reason) ? SUSPICION_RAISED : SUSPICION_UNCHANGED;
    }

    update_shared_trouble(memory, input);
    if (is_confirmed_by_fresh_calls(memory, input, reason) || fails_longer_than_control(memory, input, reason)) {
        return SUSPICION_CONFIRMED;
    }
    if (is_confirmed_by_quiet(memory, input)) {
        *reason = input->suspicion;
        return SUSPICION_CONFIRMED;
    }
    return is_cleared(memory, input) ? SUSPICION_CLEARED : SUSPICION_UNCHANGED;
}

struct verdict verdict_make(struct verdict_memory *memory, const struct verdict_input *input)
{
    const struct comparison_sides *step = &input->counts->step;
    struct comparison_calls current = step->current;
    if (input->basis_points == ROLLOUT_BASIS_POINTS_ALL) {
        comparison_join(&current, &input->past->baseline);
        comparison_join(&current, &input->past->steps.current);
    }

    if (input->is_withheld) {
        memory->withheld_us = input->now_us;
    }
    update_samples(memory, input);
    update_last_calls(memory, input);
    update_placed_calls(memory, input);
    update_harm(memory, input);

    struct verdict verdict = {.step = comparison_make(&step->target, &current),
                              .is_silent = is_silent(memory, input),
                              .has_pins = input->counts->has_pins || step->current.left_out > 0,
                              .is_harmed = memory->harm_share > 0 && !is_accepted(input, COMPARISON_FAILS_MORE)};
    verdict.move = choose_move(memory, input, &verdict.reason);
    return verdict;
}

void verdict_spare_target(struct verdict *verdict, bool is_suspected, bool has_lasted)
{
    verdict->move =
        verdict->move == SUSPICION_CLEARED || (is_suspected && has_lasted) ? SUSPICION_CLEARED : SUSPICION_UNCHANGED;
    verdict->is_harmed = verdict->is_harmed && !has_lasted;
}
