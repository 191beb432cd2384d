#include "rules/guard/crashes.h"

#include "rules/guard/comparison.h"

/* A process that crashes sooner may be in a crash loop. */
#define EARLY_US INT64_C(120000000)

/* Crashes are few, and the tracker looks at them less often than at calls. So a lower log-likelihood ratio rules out chance. */
#define EVIDENCE (COMPARISON_EVIDENCE / 2.0)

void crashes_add(struct crashes *crashes, struct crash crash)
{
    bool is_same_crash = crash.lease_us > 0 && crash.now_us < crashes->same_until_us;
    crashes->processes++;
    crashes->silos = crash.silos > crashes->silos ? crash.silos : crashes->silos;
    if (!is_same_crash) {
        crashes->count++;
        crashes->late += crash.lived_us - crash.lease_us >= EARLY_US;
        crashes->same_until_us = crash.lease_us > 0 ? crash.now_us + crash.lease_us : crashes->same_until_us;
    }
}

/* Healthy processes hardly ever crash right after their start. Crashes of the current version show that they might. */
static bool is_loop(const struct crashes *target, const struct crashes *current)
{
    return target->count >= CRASHES_TO_STOP + target->late + 2 * (uint64_t)current->count;
}

/* If both versions crashed equally often, each would have a part of all crashes that is as large as its part of the time.
 * If one of the times is missing, nothing excuses the target. */
static bool is_beyond_chance(const struct crashes *target, const struct crashes *current)
{
    if (target->run_us <= 0 || current->run_us <= 0) {
        return true;
    }
    double rate = ((double)target->count + current->count) / ((double)target->run_us + (double)current->run_us);
    double expected = rate * (double)target->run_us;
    double evidence = comparison_surprise(target->count, expected) +
                      comparison_surprise(current->count, rate * (double)current->run_us);
    return target->count > expected && evidence >= EVIDENCE;
}

bool crashes_are_too_many(const struct crashes *target, const struct crashes *current)
{
    bool is_excused = current->processes > 0 &&
                      (uint64_t)current->processes * target->silos >= (uint64_t)target->processes * current->silos;
    return target->count > target->accepted && !is_excused &&
           (is_loop(target, current) || (target->count >= CRASHES_TO_STOP && is_beyond_chance(target, current)));
}
