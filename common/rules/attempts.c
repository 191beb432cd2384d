#include "rules/attempts.h"

#include "base/backoff.h"
#include "base/minmax.h"

/* PUT and DELETE are not safe, because a late first attempt could undo a later call. */
bool attempts_is_safe(qvt_slice method, bool has_key)
{
    return has_key || qvt_slice_equal(method, qvt_slice_text("GET")) ||
           qvt_slice_equal(method, qvt_slice_text("HEAD")) || qvt_slice_equal(method, qvt_slice_text("OPTIONS"));
}

/* The patience is a tenth shorter than the limit, so that the caller learns in time that the call has not run. */
struct attempts attempts_begin(struct attempts_history *history, uint32_t timeout_ms, int64_t now_ms)
{
    const uint32_t limit_ms = timeout_ms == 0 ? ATTEMPTS_PATIENCE_MS : min_u32(timeout_ms, ATTEMPTS_PATIENCE_MS);
    if (history->debt > 0) {
        history->debt--;
    }
    return (struct attempts){.began_ms = now_ms, .patience_ms = limit_ms - limit_ms / 10};
}

/* A silo refuses calls only until its callers have new routes. If it still refuses after the longest pause, it counts
 * as silent. Otherwise nobody would notice a build that refuses all calls. */
uint64_t attempts_find_silent(const struct attempts *attempts, enum attempt_outcome outcome)
{
    const bool is_excused = outcome == ATTEMPT_REFUSED && attempts->pause_ms < ATTEMPTS_PAUSE_LONGEST_MS;
    if (attempts->tried_count == 0 || is_excused) {
        return 0;
    }
    return attempts->tried[attempts->tried_count - 1];
}

static const char *admit_repeat(struct attempts *attempts, struct attempts_history *history)
{
    if (attempts->repeats >= ATTEMPTS_REPEATS_MAX) {
        return "the call has been repeated too often";
    }
    if (history->debt + ATTEMPTS_CALLS_PER_REPEAT > ATTEMPTS_FREE_REPEATS * ATTEMPTS_CALLS_PER_REPEAT) {
        return "too many calls have been repeated";
    }

    attempts->repeats++;
    history->debt += ATTEMPTS_CALLS_PER_REPEAT;
    return NULL;
}

const char *attempts_record(struct attempts *attempts, struct attempts_history *history, struct attempts_call call,
                            enum attempt_outcome outcome)
{
    if (outcome == ATTEMPT_TIMED_OUT) {
        return "the silo has not answered in time";
    }
    if (outcome == ATTEMPT_LOST && !call.is_safe) {
        return "the silo may have begun the call";
    }
    if (!call.can_resend) {
        return "the silo has not taken the call, and its streamed body cannot be sent again";
    }
    return outcome == ATTEMPT_LOST ? admit_repeat(attempts, history) : NULL;
}

static bool has_outage(const struct attempts_history *history, int64_t now_ms)
{
    return now_ms < history->outage_until_ms;
}

/* In an outage, the patience counts from the outage's start. So only the first calls wait, and the later ones do not
 * hold up all workers of the program. With homes, an outage is that of a single actor, so each call waits. */
static int64_t end_of_patience_ms(const struct attempts *attempts, const struct attempts_history *history,
                                  struct attempts_pick pick, int64_t now_ms)
{
    int64_t since_ms = attempts->began_ms;
    if (!pick.has_home && has_outage(history, now_ms)) {
        since_ms = earlier_of(since_ms, history->outage_since_ms);
    }
    return since_ms + attempts->patience_ms;
}

/* Only a call that has paused in vain begins an outage. A call whose one attempt took long does not. */
static void record_outage(struct attempts_history *history, const struct attempts *attempts, int64_t now_ms)
{
    if (has_outage(history, now_ms)) {
        history->outage_until_ms = now_ms + ATTEMPTS_PATIENCE_MS;
    } else if (attempts->pause_ms > 0) {
        history->outage_since_ms = attempts->began_ms;
        history->outage_until_ms = now_ms + ATTEMPTS_PATIENCE_MS;
    }
}

/* A silo can take a second to show that it cannot be reached. The first round still tries all its silos, because the
 * last one may be the only one that works. */
static bool may_try(const struct attempts *attempts, struct attempts_pick pick, int64_t now_ms)
{
    const bool is_late =
        attempts->pause_ms > 0 && attempts->tried_count > 0 && now_ms > attempts->began_ms + attempts->patience_ms;
    return pick.incarnation != 0 && attempts->tried_count < ATTEMPTS_TRIED_MAX && !is_late;
}

enum attempts_step attempts_decide(struct attempts *attempts, struct attempts_history *history,
                                   struct attempts_pick pick, int64_t now_ms, uint32_t *pause_ms)
{
    if (pick.is_moving && now_ms < attempts->began_ms + min_u32(ATTEMPTS_MOVE_MS, attempts->patience_ms)) {
        *pause_ms = ATTEMPTS_PAUSE_FIRST_MS;
        return ATTEMPTS_PAUSE;
    }
    if (may_try(attempts, pick, now_ms)) {
        attempts->tried[attempts->tried_count++] = pick.incarnation;
        return ATTEMPTS_CALL;
    }

    const int64_t left_ms = end_of_patience_ms(attempts, history, pick, now_ms) - now_ms;
    if (left_ms <= 0) {
        record_outage(history, attempts, now_ms);
        return ATTEMPTS_GIVE_UP;
    }

    attempts->tried_count = 0;
    attempts->pause_ms = backoff_next_ms(attempts->pause_ms, ATTEMPTS_PAUSE_FIRST_MS, ATTEMPTS_PAUSE_LONGEST_MS);
    *pause_ms = (uint32_t)shorter_of(attempts->pause_ms, left_ms);
    return ATTEMPTS_PAUSE;
}
