#include "rules/guard/crashes.h"

#include "base/minmax.h"
#include "rules/guard/comparison.h"

/* Only a process that crashes sooner after its start counts for a crash loop. So rare crashes in a long rollout do not
 * add up to a loop. Test: a_crash_is_late_after_two_minutes_without_the_lease. */
#define EARLY_CRASH_US INT64_C(120000000)

/* For each crash of the current build, a crash loop needs this many more. So a cause that hits both builds is not
 * blamed on the target. Test: a_crash_loop_stops_at_its_third_crash_unless_the_current_version_crashes_too. */
#define LOOP_CRASHES_PER_CURRENT_CRASH 2

/* Crashes are few, and the tracker looks at them less often than at calls. So a lower log-likelihood ratio rules out
 * chance. Test: later_crashes_stop_if_the_time_of_the_silos_does_not_explain_them. */
#define CRASH_EVIDENCE (COMPARISON_EVIDENCE / 2.0)

void crashes_add(struct crashes *crashes, struct crash crash)
{
    crashes->processes++;
    crashes->silos = max_u32(crash.silos, crashes->silos);

    /* If the process was down already when the last crash with a lease was counted, one machine may have ended both
     * processes. */
    if (crash.lease_us > 0 && crash.ended_us + crash.lease_us < crashes->same_until_us) {
        return;
    }

    crashes->count++;
    crashes->late += crash.ended_us - crash.started_us >= EARLY_CRASH_US;
    if (crash.lease_us > 0) {
        crashes->same_until_us = crash.now_us + crash.lease_us;
    }
}

/* Healthy processes hardly ever crash right after their start. Crashes of the current build show that they might. */
static bool is_crash_loop(const struct crashes *target, const struct crashes *current)
{
    return target->count >= CRASHES_TO_STOP + target->late + LOOP_CRASHES_PER_CURRENT_CRASH * (uint64_t)current->count;
}

/* If both builds crashed equally often, each would have a part of all crashes that is as large as its part of the
 * time. If one of the times is missing, nothing excuses the target. */
static bool is_beyond_chance(const struct crashes *target, const struct crashes *current)
{
    if (target->run_us <= 0 || current->run_us <= 0) {
        return true;
    }

    double rate = ((double)target->count + current->count) / ((double)target->run_us + (double)current->run_us);
    double expected = rate * (double)target->run_us;
    double evidence = comparison_evidence_term(target->count, expected) +
                      comparison_evidence_term(current->count, rate * (double)current->run_us);
    return target->count > expected && evidence >= CRASH_EVIDENCE;
}

/* Whether the current build has lost at least as many processes for each of its silos. */
static bool does_current_crash_as_often(const struct crashes *target, const struct crashes *current)
{
    return current->processes > 0 &&
           (uint64_t)current->processes * target->silos >= (uint64_t)target->processes * current->silos;
}

bool crashes_are_too_many(const struct crashes *target, const struct crashes *current)
{
    if (target->count <= target->accepted || does_current_crash_as_often(target, current)) {
        return false;
    }
    return is_crash_loop(target, current) || (target->count >= CRASHES_TO_STOP && is_beyond_chance(target, current));
}
