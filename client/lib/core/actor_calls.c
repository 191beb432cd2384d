#include "client/lib/core/actor_calls.h"

#include <string.h>

#include "base/text_hash.h"
#include "rules/rollouts/rollout.h"

/* The worst actor is excused only after this many actors have had a good call. So a broken singleton counts fully, and
 * so does a build that fails for all. Test: failures_count_fully_until_five_actors_were_served. */
enum { SERVED_ACTORS_MIN = 5 };

static uint64_t hash_of(const char *text)
{
    return text_mix(text_hash(text, strlen(text)), 0);
}

static uint64_t bit_of(const char *text)
{
    return UINT64_C(1) << hash_of(text) % 64;
}

/* Returns whether the bit was clear. Most calls only read, so the cache line stays shared. */
static bool set_bit(_Atomic(uint64_t) *bits, uint64_t bit)
{
    return (atomic_load_explicit(bits, memory_order_relaxed) & bit) == 0 && (atomic_fetch_or(bits, bit) & bit) == 0;
}

/* ---- first answers ---- */

void actor_answers_begin(struct actor_answers *answers, const struct call_counts *counts)
{
    atomic_store_explicit(&answers->methods, 0, memory_order_relaxed);
    atomic_store_explicit(&answers->rollout, call_counts_rollout(counts), memory_order_relaxed);
}

bool actor_answers_add(struct actor_answers *answers, const struct call_counts *counts, const char *method)
{
    const uint32_t rollout = call_counts_rollout(counts);
    if (rollout == 0 || atomic_load_explicit(&answers->rollout, memory_order_relaxed) != rollout) {
        return false;
    }
    return set_bit(&answers->methods, bit_of(method == NULL ? "" : method));
}

/* ---- the actor that fails most ---- */

static bool leads_all_others(const struct actor_outcomes *outcomes, size_t cell)
{
    const uint32_t own = atomic_load_explicit(&outcomes->failures[cell], memory_order_relaxed);
    for (size_t other = 0; other < CALL_FAILURE_CELLS; other++) {
        if (other != cell && atomic_load_explicit(&outcomes->failures[other], memory_order_relaxed) >= own) {
            return false;
        }
    }
    return true;
}

/* Records a failure, and returns whether it counts. Threads that race may count a few failures more. */
static bool admit_failure(struct actor_outcomes *outcomes, const char *actor_id)
{
    const size_t cell = hash_of(actor_id) % CALL_FAILURE_CELLS;
    const int served = __builtin_popcountll(atomic_load_explicit(&outcomes->served, memory_order_relaxed));
    if (served >= SERVED_ACTORS_MIN && leads_all_others(outcomes, cell)) {
        atomic_fetch_add_explicit(&outcomes->left_out, 1, memory_order_relaxed);
        return false;
    }

    atomic_fetch_add_explicit(&outcomes->failures[cell], 1, memory_order_relaxed);
    return true;
}

/* ---- calls ---- */

struct counted_call actor_call_judge(struct call_type *type, const struct actor_call *call)
{
    /* A call that hung always counts, because a report may have counted it already. */
    struct counted_call counted = {.latency_us = call->latency_us};
    if (call_counts_rollout(type->owner) == 0 || call_is_overdue(type->owner, call->latency_us)) {
        return counted;
    }

    if (call->failed) {
        counted.is_left_out = !admit_failure(&type->outcomes, call->actor_id);
    } else {
        (void)set_bit(&type->outcomes.served, bit_of(call->actor_id));
    }

    /* The tracker removes the latencies of failed calls by keeping only as many as there were good calls. That fails if
     * some good calls have no latency, so failed calls have none either. */
    if (call->failed || call->is_first_answer) {
        counted.latency_us = CALL_LATENCY_UNKNOWN;
    }
    if (call->is_first_answer && !call->has_moved) {
        counted.first_time_ms = call_vote_time_ms(call->latency_us);
    }
    return counted;
}

void actor_call_count(struct call_type *type, const struct actor_call *call, struct counted_call counted)
{
    if (counted.is_left_out) {
        return;
    }

    call_type_add(type, counted.latency_us, call->failed);
    if (counted.first_time_ms > 0) {
        const uint32_t slot = rollout_slot(qvt_slice_text(call->actor_type), qvt_slice_text(call->actor_id));
        call_type_add_first_time(type, slot, counted.first_time_ms);
    }
}

void actor_call_add(struct call_type *type, const struct actor_call *call)
{
    actor_call_count(type, call, actor_call_judge(type, call));
}
