/* Judges the calls of one actor type in one step of a rollout.
 *
 * Each verdict compares the versions twice: over the last 30 s, and over the whole step. If the target is worse in
 * either, a suspicion begins. Calls that began after the suspicion then confirm it or clear it. It is also confirmed
 * if the target gets no more calls.
 *
 * Apart from that, a target is silent if it has answered none of the many calls that its share should bring. Nothing
 * here fails. With too few calls, no suspicion begins. */
#include "rules/verdict.h"

#include <math.h>
#include <string.h>

#include "rules/rollout.h"

#define SECOND_US INT64_C(1000000)
#define COLD_US (30 * SECOND_US)
#define GRACE_US (2 * SECOND_US)
#define SAMPLE_EVERY_US (5 * SECOND_US)
#define QUIET_US (15 * SECOND_US)      /* without a call for so long, a suspicion stands */
#define SUSPICION_US (120 * SECOND_US) /* unconfirmed for so long, it is cleared */

#define BAD_CALLS_MISSED 30 /* so many bad calls that do not come clear a suspicion */
#define SILENT_ACTORS_MIN 8

/* Within so many intervals, each silo has sent two reports with fresh calls. */
enum { REPORTS_TO_CLEAR = 3, REPORTS_IN_TROUBLE = 6 };

/* ---- counting ---- */

static void add_calls(struct comparison_sides *sides, bool is_target, const struct comparison_calls *calls)
{
    comparison_join(is_target ? &sides->target : &sides->current, calls);
}

/* A short trouble may last a little beyond the suspicion. Silos that report often decide sooner, and get no grace. */
static int64_t grace_us(int64_t interval_us)
{
    return interval_us <= GRACE_US ? 0 : interval_us < 2 * GRACE_US ? interval_us - GRACE_US : GRACE_US;
}

void verdict_count(struct verdict_counts *counts, const struct verdict_report *report, int64_t warm_us,
                   int64_t suspected_us)
{
    const struct comparison_calls untimed = {.ok = report->calls.ok, .failed = report->calls.failed};
    const struct comparison_calls *calls = report->began_us < warm_us ? &untimed : &report->calls;
    add_calls(&counts->step, report->is_target, calls);
    if (suspected_us != INT64_MAX) {
        add_calls(&counts->doubted, report->is_target, calls);
    }
    if (report->began_us - grace_us(report->interval_us) > suspected_us) {
        add_calls(&counts->fresh, report->is_target, calls);
    }
    if (report->interval_us > counts->interval_us) {
        counts->interval_us = report->interval_us;
    }
}

int64_t verdict_cold_us(int64_t step_us)
{
    return step_us / 4 < COLD_US ? step_us / 4 : COLD_US;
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

/* ---- memory ---- */

void verdict_begin_step(struct verdict_memory *memory, const struct comparison_sides *carried, int64_t now_us)
{
    *memory = (struct verdict_memory){.carried = *carried, .sampled_us = now_us, .clearings = memory->clearings};
}

void verdict_begin_suspicion(struct verdict_memory *memory, int64_t now_us)
{
    memory->suspected_us = memory->called_us = now_us;
    memory->called = 0;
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

void verdict_clear_suspicion(struct verdict_memory *memory, const struct verdict_counts *counts)
{
    const struct comparison_sides stale = comparison_since(&counts->step, &counts->fresh);
    forget_calls(memory, &stale);
    memory->clearings++;
}

static void remember(struct verdict_memory *memory, const struct verdict_question *question)
{
    const struct comparison_sides *step = &question->counts->step;
    struct comparison_sides *newest = &memory->samples[VERDICT_SAMPLES - 1];
    /* Sums shrink when the store forgets the counts of a tracker that has ended. */
    if (comparison_count(&step->target) < comparison_count(&newest->target) ||
        comparison_count(&step->current) < comparison_count(&newest->current)) {
        forget_calls(memory, step);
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
    uint64_t seen = comparison_count(&step->current);
    memory->served += question->has_silos && seen > memory->seen ? seen - memory->seen : 0;
    memory->seen = seen;
}

/* ---- suspicions ---- */

static double evidence_needed(const struct verdict_question *question)
{
    return COMPARISON_EVIDENCE + log((double)question->types);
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
                           enum comparison_verdict kind, double needed, struct comparison *out)
{
    const struct comparison_past past = past_of(question, window);
    if (!comparison_is_worse(window, &past, kind, needed)) {
        return false;
    }
    const struct comparison_calls control = comparison_control(window, &past);
    *out = comparison_make(&window->target, &control);
    out->verdict = kind;
    return true;
}

static struct comparison_sides last_30_s(const struct verdict_memory *memory, const struct verdict_question *question)
{
    return comparison_since(&question->counts->step, &memory->samples[0]);
}

static bool suspects(const struct verdict_memory *memory, const struct verdict_question *question,
                     enum comparison_verdict kind, struct comparison *out)
{
    const struct comparison_sides last = last_30_s(memory, question);
    struct comparison_sides whole = comparison_since(&question->counts->step, &memory->cleared);
    comparison_join_sides(&whole, &memory->carried);
    return (question->accepted & 1u << kind) == 0 &&
           (speaks_against(question, &last, kind, evidence_needed(question), out) ||
            speaks_against(question, &whole, kind, evidence_needed(question), out));
}

/* Silos report at different moments. A trouble of both versions therefore seems to begin or end earlier for one of them. */
static bool confirms(const struct verdict_question *question, int64_t age_us, struct comparison *out)
{
    const struct verdict_counts *counts = question->counts;
    const struct comparison_sides wider = {counts->fresh.target, counts->doubted.current};
    const struct comparison_past past = past_of(question, &counts->doubted);
    const enum comparison_verdict kind = question->suspicion.verdict;
    const double needed = evidence_needed(question) / 2;
    bool awaits_control = comparison_has_control(&counts->step) && !comparison_has_control(&counts->fresh);
    int reports = comparison_is_troubled(&counts->doubted.current, &past, kind, needed) ? REPORTS_IN_TROUBLE
                  : awaits_control                                                      ? REPORTS_TO_CLEAR
                                                                                        : 0;
    return age_us >= reports * counts->interval_us && speaks_against(question, &wider, kind, needed, out) &&
           speaks_against(question, &counts->fresh, kind, needed, out);
}

/* Each cleared suspicion doubles the time for the next one, so that a version which fails in bursts is found too. */
static bool clears(const struct verdict_memory *memory, const struct verdict_question *question, int64_t age_us)
{
    const struct comparison *suspicion = &question->suspicion;
    const struct comparison_calls *fresh = &question->counts->fresh.target;
    bool is_speed = suspicion->verdict == COMPARISON_SLOWER;
    double bad = (double)(is_speed ? suspicion->target_slow : suspicion->target_failed);
    double calls = (double)(is_speed ? comparison_count_timed(fresh) : comparison_count(fresh));
    int64_t least_us = REPORTS_TO_CLEAR * question->counts->interval_us;
    if (age_us >= SUSPICION_US && age_us >= 2 * least_us) {
        return true;
    }
    struct comparison unused;
    return age_us >= least_us << (memory->clearings < 8 ? memory->clearings : 8) &&
           calls * bad >= BAD_CALLS_MISSED * (double)suspicion->target_calls &&
           !speaks_against(question, &question->counts->fresh, suspicion->verdict, evidence_needed(question) / 2,
                           &unused);
}

static enum verdict_move judge(const struct verdict_memory *memory, const struct verdict_question *question,
                               struct comparison *reason)
{
    const enum comparison_verdict suspected = question->suspicion.verdict;
    if (suspected != COMPARISON_FAILS_MORE && suspects(memory, question, COMPARISON_FAILS_MORE, reason)) {
        return VERDICT_SUSPECTS;
    }
    if (suspected == COMPARISON_TOO_FEW) {
        return suspects(memory, question, COMPARISON_SLOWER, reason) ? VERDICT_SUSPECTS : VERDICT_STAYS;
    }
    int64_t age_us = question->now_us - memory->suspected_us;
    int64_t quiet_us = question->now_us - memory->called_us;
    if (confirms(question, age_us, reason)) {
        return VERDICT_FINDS;
    }
    if (quiet_us >= QUIET_US && quiet_us >= 2 * question->counts->interval_us) {
        *reason = question->suspicion;
        return VERDICT_FINDS;
    }
    return clears(memory, question, age_us) ? VERDICT_CLEARS : VERDICT_STAYS;
}

/* ---- silence ---- */

/* A few failed calls are no answers: they may be the calls that hang in all threads of the target. */
static bool has_answered(const struct comparison_calls *target)
{
    return target->ok > 0 || target->failed >= COMPARISON_BAD_MIN;
}

void verdict_recall_silence(struct verdict_memory *memory, const struct comparison_sides *noted)
{
    memory->served = has_answered(&noted->target) ? 0 : comparison_count(&noted->current);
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
    if ((is_last_step || question->is_alone) && actors >= SILENT_ACTORS_MIN && misses_baseline(question)) {
        return true;
    }
    if (is_last_step || actors * share < SILENT_ACTORS_MIN) {
        return false;
    }
    const struct comparison_sides last = last_30_s(memory, question);
    double served = (double)memory->served;
    return misses_share(&step->target, served, share) ||
           misses_share(&last.target, fmin(served, (double)comparison_count(&last.current)), share);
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
    remember(memory, question);
    struct verdict verdict = {.step = comparison_make(&step->target, &current),
                              .is_silent = is_silent(memory, question)};
    verdict.move = judge(memory, question, &verdict.reason);
    return verdict;
}
