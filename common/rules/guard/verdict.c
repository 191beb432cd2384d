/* Judges the calls of one actor type in one step of a rollout.
 *
 * Each verdict compares the versions twice: over the last 30 s, and over the whole step. If the target is worse in
 * either, a suspicion begins. Calls that began after the suspicion then confirm it or clear it. It is also confirmed
 * if the target gets no more calls.
 *
 * In the step of 100 %, a suspicion gives the current version some actors back as a control. If the control has the
 * same trouble, the suspicion stays until the trouble is over. In any step, it also stays while a current version with
 * few calls fails as badly as the target.
 *
 * Two more things hold a step, and are no findings. A type is harmed while both versions fail far more than the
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
 * target that gets no more calls would pass. The intervals keep the gap between two reports from counting. */
#define QUIET_US (15 * SECOND_US)
#define QUIET_REPORTS 2

/* A failed call of the current version excuses the target for at most this long.
 * Test: one_failed_call_does_not_excuse_a_broken_target_for_good. */
#define EXCUSE_US (60 * SECOND_US)

/* If the current version has failed more than 1/SHARED_FAILURES_PART as often as the target, EXCUSE_US replaces
 * QUIET_US. Otherwise a usual pause on a quiet site would confirm a suspicion that a shared outage has raised.
 * Test: the_step_waits_while_both_versions_fail. */
#define SHARED_FAILURES_PART 10

/* If both versions are in trouble, the target is blamed only for this many times the current version's share of bad
 * calls. So an outage of a shared database rolls no good build back. Test: the_step_waits_while_both_versions_fail. */
#define FAR_WORSE_RATIO 3

/* After failures of both versions, the target must fail less than 1/RECOVERED_PART as often as suspected. So the
 * suspicion is not cleared in the middle of the outage. Test: the_step_waits_while_both_versions_fail. */
#define RECOVERED_PART 2

/* A suspicion or a harm is over after so many calls that this many would have been bad at the old rate. So a few good
 * calls do not end a trouble that hits only some calls. World: "both versions become 3 % bad". */
#define BAD_CALLS_MISSED 30

/* A suspicion or a harm that nothing confirms ends after this long, so that it does not hold a step with few calls for
 * ever. If reports are rare, a suspicion lasts EXPIRY_FACTOR times its shortest time. */
#define SUSPICION_US (120 * SECOND_US)
#define EXPIRY_FACTOR 2

/* Each cleared suspicion doubles the shortest time of the next one, up to this many times. So a version that fails in
 * bursts is found too. World: "all bad for 3 s in each 30 s". */
#define DOUBLINGS_MAX 8

/* A target is silent only if this many busy actors are expected in its share. With fewer, the share may have none of
 * them by chance. */
#define SILENT_ACTORS_MIN 8

/* A suspicion is not cleared before this many report intervals. By then, each silo has sent two reports with fresh
 * calls. */
enum { REPORTS_TO_CLEAR = 3 };

/* If the current version is in trouble too, a decision waits for this many report intervals. Silos report at different
 * moments, so a shared outage may at first seem to hit the target harder. World: "equal, all bad for a minute". */
enum { REPORTS_IN_TROUBLE = 6 };

/* ---- memory ---- */

void verdict_begin_step(struct verdict_memory *memory, const struct comparison_sides *carried, int64_t now_us)
{
    *memory = (struct verdict_memory){.carried = *carried, .sampled_us = now_us, .clearings = memory->clearings};
}

void verdict_begin_suspicion(struct verdict_memory *memory, int64_t now_us)
{
    memory->suspected_us = memory->called_us = now_us;
    memory->called = 0;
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
static const struct comparison_sides *moments_ago(const struct verdict_memory *memory)
{
    return &memory->samples[VERDICT_SAMPLES - 2];
}

void verdict_clear_suspicion(struct verdict_memory *memory, const struct verdict_counts *counts)
{
    struct comparison_sides stale;
    if (memory->is_trouble_shared || memory->has_failed_alike) {
        /* The fresh calls of a shared trouble would raise the same suspicion again. */
        stale = *moments_ago(memory);
    } else {
        stale = comparison_since(&counts->step, &counts->fresh);
    }

    forget_calls(memory, &stale);
    memory->clearings++;
}

static void update_memory(struct verdict_memory *memory, const struct verdict_question *question)
{
    const struct comparison_sides *step = &question->counts->step;
    struct comparison_sides *newest = &memory->samples[VERDICT_SAMPLES - 1];

    /* Sums shrink when the store forgets the counts of a tracker that has ended. */
    if (comparison_count(&step->target) < comparison_count(&newest->target) ||
        comparison_count(&step->current) < comparison_count(&newest->current)) {
        forget_calls(memory, step);
        memory->harmed = *step;
    }

    if (question->now_us - memory->sampled_us >= SAMPLE_EVERY_US) {
        memmove(memory->samples, memory->samples + 1, (VERDICT_SAMPLES - 1) * sizeof memory->samples[0]);
        *newest = *step;
        memory->sampled_us = question->now_us;
    }

    if (comparison_count(&question->counts->doubted.target) > memory->called) {
        memory->called = comparison_count(&question->counts->doubted.target);
        memory->called_us = question->now_us;
    }

    uint64_t seen = comparison_count_placed(&step->current);
    if (question->has_silos && seen > memory->seen) {
        memory->served += seen - memory->seen;
    }
    memory->seen = seen;

    const struct comparison_calls added = comparison_calls_since(&step->current, &memory->current);
    if (comparison_count(&added) > 0) {
        memory->newest = added;
    }
    if (added.failed > 0) {
        memory->failed_us = question->now_us;
    }
    memory->current = step->current;
}

/* ---- suspicions ---- */

/* Each type of the rollout is one more chance of a false alarm, so more types need more evidence. */
static struct comparison_test test_for(const struct verdict_question *question, enum comparison_verdict kind)
{
    return (struct comparison_test){
        .kind = kind, .needed = COMPARISON_EVIDENCE + log((double)question->types), .tolerance = question->tolerance};
}

static struct comparison_test test_of_suspicion(const struct verdict_question *question)
{
    struct comparison_test test = test_for(question, question->suspicion.verdict);
    test.needed /= FRESH_EVIDENCE_DIVISOR;
    return test;
}

/* window: the newest calls of the step. */
static struct comparison_past past_of(const struct verdict_question *question, const struct comparison_sides *window)
{
    struct comparison_past past = *question->past;
    past.lately = comparison_since(&question->counts->step, window).current;
    return past;
}

/* Whether the target's calls in the window are worse. If so, *out has the numbers. */
static bool speaks_against(const struct verdict_question *question, const struct comparison_sides *window,
                           const struct comparison_test *test, struct comparison *out)
{
    const struct comparison_past past = past_of(question, window);
    return comparison_is_worse(window, &past, test, out);
}

static struct comparison_sides last_30_s(const struct verdict_memory *memory, const struct verdict_question *question)
{
    return comparison_since(&question->counts->step, &memory->samples[0]);
}

static bool may_be_bad(const struct comparison_calls *calls)
{
    return calls->failed > 0 || comparison_count_timed(calls) > 0;
}

static bool suspects(const struct verdict_memory *memory, const struct verdict_question *question,
                     enum comparison_verdict kind, struct comparison *out)
{
    /* This saves time in a large build, where most types have no calls. */
    if (!may_be_bad(&question->counts->step.target) && !may_be_bad(&memory->carried.target)) {
        return false;
    }

    const struct comparison_sides last = last_30_s(memory, question);
    struct comparison_sides whole = comparison_since(&question->counts->step, &memory->cleared);
    comparison_join_sides(&whole, &memory->carried);
    const struct comparison_test test = test_for(question, kind);
    return (question->accepted & 1u << kind) == 0 &&
           (speaks_against(question, &last, &test, out) || speaks_against(question, &whole, &test, out));
}

/* Whether the current version has had far more bad calls since the suspicion than before. A long trouble is in the
 * earlier calls of the step too, so it is also compared without these. */
static bool is_current_troubled(const struct verdict_question *question)
{
    const struct comparison_test test = test_of_suspicion(question);
    const struct comparison_past past = past_of(question, &question->counts->doubted);
    return comparison_is_troubled(&question->counts->doubted.current, &past, &test) ||
           comparison_is_troubled(&question->counts->doubted.current, question->past, &test);
}

/* Whether the target's share of bad calls is at least FAR_WORSE_RATIO times that of the current version. */
static bool is_far_worse(const struct comparison *found)
{
    const struct finding_kind *kind = finding_kind_of((int)found->verdict);
    double target_bad = (double)finding_bad_calls(kind, found->target_failed, found->target_slow);
    double current_bad = (double)finding_bad_calls(kind, found->current_failed, found->current_slow);
    return target_bad * (double)found->current_calls >= FAR_WORSE_RATIO * current_bad * (double)found->target_calls;
}

/* Whether the current version has got actors back as a control, and has had the suspected trouble too. */
static bool is_control_troubled(const struct verdict_memory *memory, const struct verdict_question *question)
{
    return question->asks_control && memory->is_trouble_shared;
}

/* Whether the current version is too quiet to be a control, but fails so often that the target is not far worse. */
static bool fails_alike(const struct verdict_memory *memory, const struct verdict_question *question)
{
    const struct comparison_sides *doubted = &question->counts->doubted;
    const struct comparison_calls *calls =
        comparison_count(&doubted->current) > 0 ? &doubted->current : &memory->newest;
    return question->suspicion.verdict == COMPARISON_FAILS_MORE && !comparison_has_control(doubted) &&
           question->now_us - memory->failed_us < EXCUSE_US &&
           FAR_WORSE_RATIO * comparison_share_failed(calls) > comparison_share_failed(&doubted->target);
}

/* Whether the current version has a share but few calls, so that it may show the suspected failures late. */
static bool is_current_quiet(const struct verdict_question *question)
{
    const struct comparison_sides *step = &question->counts->step;
    return question->suspicion.verdict == COMPARISON_FAILS_MORE && question->basis_points < ROLLOUT_BASIS_POINTS_ALL &&
           !question->is_alone && !comparison_has_control(step) &&
           comparison_count(&step->current) + comparison_count(&question->past->steps.current) > 0;
}

/* Silos report at different moments. A trouble of both versions therefore seems to begin or end earlier for one of
 * them. */
static bool is_old_enough_to_confirm(const struct verdict_question *question, int64_t age_us)
{
    const struct verdict_counts *counts = question->counts;
    bool awaits_control =
        question->asks_control || (comparison_has_control(&counts->step) && !comparison_has_control(&counts->fresh));
    bool awaits_call = is_current_quiet(question) && comparison_count(&counts->fresh.current) == 0;

    int reports = 0;
    if (awaits_call || is_current_troubled(question)) {
        reports = REPORTS_IN_TROUBLE;
    } else if (awaits_control) {
        reports = REPORTS_TO_CLEAR;
    }

    if (reports > 0 && counts->interval_us == 0) {
        return false; /* the tracker has just started, and does not know yet how long the reports take */
    }
    return age_us >= reports * counts->interval_us;
}

/* With pins, all users of a new control have just logged in. So its calls alone would excuse a bad target. */
static bool is_control_young(const struct verdict_memory *memory, const struct verdict_question *question)
{
    return question->asks_control && !memory->is_trouble_shared && question->counts->has_pins;
}

/* The target's fresh calls must be worse than the current version's calls since the suspicion, and than its fresh
 * ones. */
static bool are_fresh_calls_worse(const struct verdict_memory *memory, const struct verdict_question *question,
                                  int64_t age_us, struct comparison *out)
{
    const struct verdict_counts *counts = question->counts;
    const struct comparison_sides wider = {counts->fresh.target, counts->doubted.current};
    struct comparison_test test = test_of_suspicion(question);

    /* A control may have too few calls to prove anything. If it shows no trouble in six reports, the past takes its
     * place. */
    bool is_control_new =
        (question->asks_control || is_current_quiet(question)) && age_us < REPORTS_IN_TROUBLE * counts->interval_us;
    test.takes_any_control = is_control_new || is_control_troubled(memory, question);
    test.adds_past = is_control_young(memory, question);

    /* A slow machine may run a larger part of the target than of the current version. That moves the target's median,
     * but the current version's 99th percentile rises with it. So only that mark counts if both versions have become
     * slower. */
    test.is_tail_only = memory->is_trouble_shared;

    return speaks_against(question, &wider, &test, out) && speaks_against(question, &counts->fresh, &test, out);
}

/* If the control has the trouble too, only a far worse target is to blame. */
static bool confirms(const struct verdict_memory *memory, const struct verdict_question *question, int64_t age_us,
                     struct comparison *out)
{
    return is_old_enough_to_confirm(question, age_us) && are_fresh_calls_worse(memory, question, age_us, out) &&
           (!is_control_troubled(memory, question) || is_far_worse(out));
}

/* Whether the target has had so many fresh calls that the suspected rate would have made BAD_CALLS_MISSED of them
 * bad. */
static bool has_enough_fresh_calls(const struct verdict_question *question)
{
    const struct comparison *suspicion = &question->suspicion;
    const struct comparison_calls *fresh = &question->counts->fresh.target;
    const struct finding_kind *kind = finding_kind_of((int)suspicion->verdict);
    double bad = (double)finding_bad_calls(kind, suspicion->target_failed, suspicion->target_slow);
    uint64_t calls = kind->basis == FINDING_BY_SLOW_CALLS ? comparison_count_timed(fresh) : comparison_count(fresh);
    return (double)calls * bad >= BAD_CALLS_MISSED * (double)suspicion->target_calls;
}

/* The end of a shared trouble may be in the fresh calls of the target alone. So only the newest calls count after
 * one. */
static bool is_still_worse(const struct verdict_memory *memory, const struct verdict_question *question)
{
    struct comparison_test test = test_of_suspicion(question);
    test.adds_past = is_control_young(memory, question);

    struct comparison_sides window = question->counts->fresh;
    if (memory->is_trouble_shared || memory->has_failed_alike) {
        window = comparison_since(&question->counts->step, moments_ago(memory));
    }

    struct comparison unused;
    return speaks_against(question, &window, &test, &unused);
}

/* Whether the target has had calls in the last moments, and they failed clearly less often than suspected. */
static bool has_stopped_failing(const struct verdict_memory *memory, const struct verdict_question *question)
{
    const struct comparison_calls last = comparison_since(&question->counts->step, moments_ago(memory)).target;
    const double suspected = (double)question->suspicion.target_failed / (double)question->suspicion.target_calls;
    return comparison_count(&last) > 0 && comparison_share_failed(&last) < suspected / RECOVERED_PART;
}

static bool clears(const struct verdict_memory *memory, const struct verdict_question *question, int64_t age_us)
{
    int64_t least_us =
        (memory->is_trouble_shared ? REPORTS_IN_TROUBLE : REPORTS_TO_CLEAR) * question->counts->interval_us;
    bool has_expired = age_us >= SUSPICION_US && age_us >= EXPIRY_FACTOR * least_us;
    bool is_old_enough = age_us >= least_us << min_u32(memory->clearings, DOUBLINGS_MAX);
    return has_expired || (is_old_enough && has_enough_fresh_calls(question) && !is_still_worse(memory, question));
}

/* Whether the target has had no call for so long that the suspicion counts as confirmed. */
static bool is_quiet_for_long(const struct verdict_memory *memory, const struct verdict_question *question,
                              int64_t quiet_us)
{
    const struct comparison_sides *step = &question->counts->step;
    const struct comparison_calls *current = step->target.failed > 0 ? &step->current : &memory->carried.current;
    const bool is_shared =
        question->suspicion.verdict == COMPARISON_FAILS_MORE &&
        SHARED_FAILURES_PART * comparison_share_failed(current) > comparison_share_failed(&step->target);
    return quiet_us >= (is_shared ? EXCUSE_US : QUIET_US) && quiet_us >= QUIET_REPORTS * question->counts->interval_us;
}

static enum verdict_move judge(struct verdict_memory *memory, const struct verdict_question *question,
                               struct comparison *reason)
{
    /* A suspicion of failures replaces one of slowness. */
    const enum comparison_verdict suspected = question->suspicion.verdict;
    if (suspected != COMPARISON_FAILS_MORE && suspects(memory, question, COMPARISON_FAILS_MORE, reason)) {
        return VERDICT_SUSPECTS;
    }
    if (suspected == COMPARISON_TOO_FEW) {
        return suspects(memory, question, COMPARISON_SLOWER, reason) ? VERDICT_SUSPECTS : VERDICT_STAYS;
    }

    int64_t age_us = question->now_us - memory->suspected_us;
    if (question->asks_control && suspected == COMPARISON_SLOWER) {
        age_us -= question->cold_us; /* the control's caches are cold at first */
    }
    int64_t quiet_us = question->now_us - memory->called_us;

    memory->is_trouble_shared = memory->is_trouble_shared || is_current_troubled(question);
    const bool is_excused = fails_alike(memory, question);
    memory->has_failed_alike |= is_excused;
    if (is_excused) {
        memory->excused_us = question->now_us;
    }

    /* Failures that both versions may have shared count against the target only if it still fails after its excuse. */
    const bool still_fails = memory->has_failed_alike && !has_stopped_failing(memory, question);
    const bool fails_alone =
        still_fails && quiet_us < SAMPLE_EVERY_US && question->now_us - memory->excused_us >= QUIET_US;
    if ((fails_alone || !memory->has_failed_alike) && confirms(memory, question, age_us, reason)) {
        return VERDICT_FINDS;
    }

    /* The control may have got the few actors that are called. */
    if (is_quiet_for_long(memory, question, quiet_us) && !is_excused && !is_control_troubled(memory, question)) {
        *reason = question->suspicion;
        return VERDICT_FINDS;
    }

    /* Without the suspicion, the control would end, and the harm would look like a fault of the target. */
    bool needs_control = question->asks_control && memory->harm > 0;
    return !needs_control && !still_fails && clears(memory, question, age_us) ? VERDICT_CLEARS : VERDICT_STAYS;
}

/* ---- harm to both versions ---- */

/* Without a baseline, the earlier steps tell what is usual. */
static bool is_harmed(const struct verdict_question *question, const struct comparison_calls *calls)
{
    const struct comparison_past *past = question->past;
    const struct comparison_test test = test_for(question, COMPARISON_FAILS_MORE);
    return comparison_is_harmed(calls, comparison_count(&past->baseline) > 0 ? &past->baseline : &past->steps.current,
                                &test);
}

/* The share of the calls that fail in both versions; 0 unless both are harmed. If only the target is, a suspicion deals
 * with it. */
static double find_harm(const struct verdict_question *question, const struct comparison_sides *window)
{
    if (!is_harmed(question, &window->target) || !is_harmed(question, &window->current)) {
        return 0;
    }
    return fmin(comparison_share_failed(&window->target), comparison_share_failed(&window->current));
}

static bool has_recovered(const struct verdict_memory *memory, const struct verdict_question *question,
                          const struct comparison_calls *calls)
{
    return (double)comparison_count(calls) * memory->harm >= BAD_CALLS_MISSED && !is_harmed(question, calls);
}

/* Looks only at the calls since the harm was last seen, so that the step goes on soon after an outage. */
static void update_harm(struct verdict_memory *memory, const struct verdict_question *question)
{
    const struct comparison_sides since = comparison_since(&question->counts->step, &memory->harmed);
    const struct comparison_sides last = last_30_s(memory, question);
    double harm = find_harm(question, &since);
    if (comparison_count(&last.target) < comparison_count(&since.target)) {
        harm = fmax(harm, find_harm(question, &last));
    }

    if (harm > 0) {
        memory->harm = harm;
        memory->harmed = question->counts->step;
        memory->harmed_us = question->now_us;
    } else if (has_recovered(memory, question, &since.target) || has_recovered(memory, question, &since.current) ||
               question->now_us - memory->harmed_us >= SUSPICION_US) {
        memory->harm = 0;
    }
}

/* ---- silence ---- */

/* A few failed calls are no answers: they may be the calls that hang in all threads of the target. */
static bool has_answered(const struct comparison_calls *target)
{
    return target->ok > 0 || target->failed >= COMPARISON_BAD_MIN;
}

void verdict_recall_silence(struct verdict_memory *memory, const struct comparison_sides *recorded)
{
    memory->served = has_answered(&recorded->target) ? 0 : comparison_count_placed(&recorded->current);
}

static bool misses_share(const struct comparison_calls *target, double current_calls, double share)
{
    return !has_answered(target) && current_calls * share >= COMPARISON_CALLS_MIN * (1 - share);
}

static bool misses_baseline(const struct verdict_question *question)
{
    double baseline = (double)comparison_count(&question->past->baseline);
    return !has_answered(&question->counts->step.target) && !has_answered(&question->past->steps.target) &&
           baseline > 0 && baseline * (double)question->step_us >= COMPARISON_CALLS_MIN * (double)question->baseline_us;
}

static bool is_silent(const struct verdict_memory *memory, const struct verdict_question *question)
{
    const struct comparison_sides *step = &question->counts->step;
    double share = (double)question->basis_points / ROLLOUT_BASIS_POINTS_ALL;
    double actors = question->actors == 0 ? VERDICT_MANY_ACTORS : question->actors;
    bool is_last_step = question->basis_points == ROLLOUT_BASIS_POINTS_ALL;

    /* With pins, the baseline does not say whether newcomers will come. */
    bool expects_baseline = !question->counts->has_pins || memory->served >= COMPARISON_CALLS_MIN;
    if ((is_last_step || question->is_alone) && expects_baseline && actors >= SILENT_ACTORS_MIN &&
        misses_baseline(question)) {
        return true;
    }

    if (is_last_step || actors * share < SILENT_ACTORS_MIN) {
        return false;
    }

    const struct comparison_sides last = last_30_s(memory, question);
    double served = (double)memory->served;
    return misses_share(&step->target, served, share) ||
           misses_share(&last.target, fmin(served, (double)comparison_count_placed(&last.current)), share);
}

/* ---- the verdict ---- */

struct verdict verdict_make(struct verdict_memory *memory, const struct verdict_question *question)
{
    const struct comparison_sides *step = &question->counts->step;
    struct comparison_calls current = step->current;
    if (question->basis_points == ROLLOUT_BASIS_POINTS_ALL) {
        comparison_join(&current, &question->past->baseline);
        comparison_join(&current, &question->past->steps.current);
    }

    update_memory(memory, question);
    update_harm(memory, question);

    struct verdict verdict = {.step = comparison_make(&step->target, &current),
                              .is_silent = is_silent(memory, question),
                              .has_pins = question->counts->has_pins || step->current.left_out > 0,
                              .is_harmed = memory->harm > 0 && (question->accepted & 1u << COMPARISON_FAILS_MORE) == 0};
    verdict.move = judge(memory, question, &verdict.reason);
    return verdict;
}

void verdict_spare_target(struct verdict *verdict, bool is_suspected, bool has_lasted)
{
    verdict->move = verdict->move == VERDICT_CLEARS || (is_suspected && has_lasted) ? VERDICT_CLEARS : VERDICT_STAYS;
    verdict->is_harmed = verdict->is_harmed && !has_lasted;
}
