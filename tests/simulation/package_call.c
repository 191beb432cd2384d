#include "tests/simulation/package_call.h"

#include "tests/simulation/world.h"

/* What the manual promises. */
enum { PROMISED_REPEATS = 3, PROMISED_FREE_REPEATS = 10, PROMISED_CALLS_PER_REPEAT = 5, PROMISED_PAUSES_MS = 5000 };

static int64_t now_ms(const struct world *world)
{
    return world->timeline.now_us / 1000;
}

/* ---- the judge ---- */

/* Rules: only a safe call follows a lost attempt, at most three times, and within the budget of all calls. */
static void check_repeat(struct package_call *call, struct world *world)
{
    call->repeats++;
    if (!call->is_safe) {
        world_report_broken_rule(world, "a call that is not safe runs twice");
    } else if (call->lost_attempts > PROMISED_REPEATS) {
        world_report_broken_rule(world, "a call is repeated %u times", call->lost_attempts);
    } else if (call->repeats > PROMISED_FREE_REPEATS + call->calls / PROMISED_CALLS_PER_REPEAT) {
        world_report_broken_rule(world, "%llu calls cause %llu repeats", (unsigned long long)call->calls,
                                 (unsigned long long)call->repeats);
    }
}

/* If the routes change during a call, it may meet further silos. It need not try more than a route and its spares. */
enum { PROMISED_SILOS = 16 };

/* Rules: a call tries each silo of its pick before it first pauses or gives up, and its pauses end within 5 s. */
static void check_step(struct package_call *call, struct world *world, enum attempts_step step, bool has_silo)
{
    if (step != ATTEMPTS_CALL && has_silo && call->paused_ms == 0 && call->all_attempts < PROMISED_SILOS) {
        world_report_broken_rule(world, "a call leaves out a silo that it has never tried");
    }
    if (call->paused_ms > PROMISED_PAUSES_MS) {
        world_report_broken_rule(world, "a call has paused for %u ms", (unsigned)call->paused_ms);
    }

    call->all_attempts += step == ATTEMPTS_CALL;
    if (step == ATTEMPTS_CALL && call->is_repeat_due) {
        call->is_repeat_due = false;
        check_repeat(call, world);
    }
}

/* ---- the call ---- */

void package_call_begin(struct package_call *call, const struct world *world)
{
    if (call->is_open) {
        return;
    }

    call->calls++;
    call->is_open = true;
    call->is_safe = call->calls % 2 == 0;
    call->is_repeat_due = false;
    call->all_attempts = call->lost_attempts = call->paused_ms = 0;
    call->attempts = attempts_begin(&call->history, 0, now_ms(world));
}

bool package_call_has_tried(const struct package_call *call, uint64_t incarnation)
{
    for (uint32_t i = 0; call->is_open && i < call->attempts.tried_count; i++) {
        if (call->attempts.tried[i] == incarnation) {
            return true;
        }
    }
    return false;
}

enum attempts_step package_call_decide(struct package_call *call, struct world *world, uint64_t incarnation,
                                       uint32_t *pause_ms)
{
    const struct attempts_pick pick = {.incarnation = incarnation};
    const enum attempts_step step = attempts_decide(&call->attempts, &call->history, pick, now_ms(world), pause_ms);
    check_step(call, world, step, incarnation != 0);

    if (step == ATTEMPTS_PAUSE) {
        call->paused_ms += *pause_ms;
    }
    call->is_open = step != ATTEMPTS_GIVE_UP;
    return step;
}

void package_call_fail(struct package_call *call, enum attempt_outcome outcome)
{
    if (outcome == ATTEMPT_LOST) {
        call->lost_attempts++;
        call->is_repeat_due = true;
    }

    const struct attempts_call traits = {.is_safe = call->is_safe, .can_resend = true};
    call->is_open = attempts_record(&call->attempts, &call->history, traits, outcome) == NULL;
}
