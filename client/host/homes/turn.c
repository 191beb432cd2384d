/* Turns: a thread of the application calls one of its functions for one actor. */
#include <stdlib.h>

#include "client/host/homes/state.h"

enum turn { TURN_NONE, TURN_RESTORE, TURN_HANDLE, TURN_SAVE, TURN_END };

static enum turn next_turn(const struct actor *actor)
{
    const struct slot *slot = actor->slot;
    if (actor->must_end) {
        return TURN_END;
    }
    if (slot->phase < SLOT_HELD || !host_type_may_run(slot->type)) {
        return TURN_NONE;
    }
    if (actor_host(actor)->is_closing) {
        return actor->is_running ? TURN_SAVE : TURN_NONE;
    }
    if (slot->phase != SLOT_HELD) {
        const bool is_stopping = slot->phase == SLOT_STOPPING && !slot->has_failed_save;
        return is_stopping && actor->is_running && !actor->is_saved ? TURN_SAVE : TURN_NONE;
    }
    if (!actor->is_running) {
        return actor_has_belongings(actor) ? TURN_RESTORE : TURN_NONE;
    }
    return actor->must_retire ? TURN_SAVE : list_is_empty(&actor->mailbox) ? TURN_NONE : TURN_HANDLE;
}

/* A silo that closes does not save an actor twice, because the first etag may be in a packet. */
void actor_settle(struct actor *actor)
{
    struct host *host = actor_host(actor);
    if (actor->is_busy) {
        return;
    }
    if (host->is_closing && (!actor->is_running || actor->is_saved || !host_type_may_run(actor->slot->type))) {
        host->counts.report.actors_saved += actor->is_saved;
        actor_clear(actor);
    } else if (actor->is_saved && actor->slot->phase == SLOT_HELD) {
        actor->is_saved = false;
        actor_set_state(actor, NULL);
    }
    if (next_turn(actor) == TURN_NONE) {
        actor_free_if_idle(actor);
    } else if (list_is_empty(&actor->in_ready)) {
        list_push_back(&host->ready, &actor->in_ready);
        pthread_cond_signal(&host->has_work);
    }
}

/* Counts the turn as a call, unless host_survey has counted it. Without the lock. */
static void count_call(struct host *host, struct actor *actor, uint64_t latency_us, bool failed)
{
    if (!atomic_exchange_explicit(&actor->is_counted, true, memory_order_relaxed)) {
        host->driver.note_call(host->driver.data, actor->shown.actor_type, latency_us, failed);
    }
}

static void count_failure(struct host *host, struct actor *actor, qvt_status status)
{
    if (status != QVT_OK) {
        count_call(host, actor, CALL_LATENCY_UNKNOWN, true);
    }
}

/* --- The four turns. Each releases the lock while the application runs. If must_end is set meanwhile, the actor's
 * belongings are for its next object, and the turn leaves them alone. --- */

static void restore(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    qvt_homed_state *state = actor->state;
    actor->state = NULL;
    actor->must_retire = false;
    pthread_mutex_unlock(&host->lock);
    actor->shown.object = NULL;
    qvt_status status = type->restore(&actor->shown, state);
    if (status != QVT_OK && state != NULL) {
        actor->shown.object = NULL;
        status = type->restore(&actor->shown, NULL);
    }
    free(state);
    count_failure(host, actor, status);
    pthread_mutex_lock(&host->lock);
    if (status == QVT_OK) {
        actor->is_running = true;
        host->counts.report.actors++;
    } else if (!actor->must_end) {
        actor_clear(actor);
    }
}

static void handle(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    struct letter *letter = actor_take(actor);
    qvt_homed_message message = {qvt_slice_make(letter->bytes, letter->len), letter->context, NULL};
    actor->letter = letter;
    if (letter->kind == LETTER_TIMER) {
        message = (qvt_homed_message){qvt_slice_make("", 0), NULL, letter->bytes};
        timer_repeat(letter, actor->began_us);
    }
    list_remove(&actor->in_slot);
    list_push_back(&actor->slot->actors, &actor->in_slot);
    pthread_mutex_unlock(&host->lock);
    const qvt_status status = type->handle(&actor->shown, &message);
    const int64_t took_us = host_now_us(host) - actor->began_us;
    count_call(host, actor, (uint64_t)took_us, status != QVT_OK);
    pthread_mutex_lock(&host->lock);
    actor->letter = NULL;
    if (list_is_empty(&letter->in_timers)) {
        free(letter);
    }
    if (status == QVT_ABORTED && !actor->must_end) {
        actor_outdate(actor);
    }
}

static void note_failed_save(struct host *host, struct actor *actor, qvt_status status)
{
    host->counts.report.saves_failed++;
    host->counts.unsaved += host->is_closing;
    actor->must_retire = false;
    if (status == QVT_ABORTED || host->is_closing) {
        actor_clear(actor);
    } else if (actor->slot->phase == SLOT_STOPPING) {
        actor->slot->has_failed_save = true;
    }
}

static void save(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    pthread_mutex_unlock(&host->lock);
    const qvt_status status = type->save(&actor->shown);
    count_failure(host, actor, status);
    pthread_mutex_lock(&host->lock);
    if (actor->must_end) {
        return;
    }
    if (status != QVT_OK) {
        note_failed_save(host, actor, status);
    } else if (actor->must_retire) {
        host->counts.report.actors_saved++;
        actor_outdate(actor);
    } else {
        actor->is_saved = true;
        actor_set_state(actor, actor->packed);
        actor->packed = NULL;
    }
}

static void end(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    pthread_mutex_unlock(&host->lock);
    type->end(&actor->shown);
    pthread_mutex_lock(&host->lock);
    actor->is_running = false;
    host->counts.report.actors--;
}

static void take_turn(struct host *host, struct actor *actor, enum turn turn)
{
    static void (*const turns[])(struct host *, struct actor *, const qvt_homed_type *) = {
        [TURN_RESTORE] = restore, [TURN_HANDLE] = handle, [TURN_SAVE] = save, [TURN_END] = end};
    struct slot *slot = actor->slot;
    if (turn != TURN_END) {
        actor->shown.term = slot->record.term;
    }
    if (turn == TURN_RESTORE || turn == TURN_HANDLE) {
        census_mark(&slot->type->called, actor->node.hash);
    }
    actor->is_busy = true;
    atomic_store_explicit(&actor->is_counted, false, memory_order_relaxed);
    list_push_back(&host->busy, &actor->in_ready);
    actor->began_us = host_now_us(host);
    host->counts.busy++;
    turns[turn](host, actor, slot->type->functions);
    host->counts.busy--;
    list_remove(&actor->in_ready);
    actor->is_busy = false;
    actor->must_end = actor->must_end && actor->is_running;
    free(actor->packed);
    actor->packed = NULL;
    if (slot->phase == SLOT_STOPPING) {
        move_hurry(slot);
    }
}

/* The lease and the slot are looked at again, because the actor has waited in the queue. */
static void run_next_actor(struct host *host)
{
    struct actor *actor = LIST_ENTRY(host->ready.next, struct actor, in_ready);
    const enum turn turn = next_turn(actor);
    list_remove(&actor->in_ready);
    if (turn != TURN_NONE) {
        take_turn(host, actor, turn);
    }
    actor_settle(actor);
}

/* One thread at a time returns messages, so that they keep their order. */
static bool may_return(const struct host *host)
{
    return !host->is_returning && !list_is_empty(&host->returns);
}

bool host_work(struct host *host, bool waits)
{
    bool has_worked = true;
    pthread_mutex_lock(&host->lock);
    while (waits && !host->is_ended && !may_return(host) && list_is_empty(&host->ready)) {
        pthread_cond_wait(&host->has_work, &host->lock);
    }
    if (may_return(host)) {
        actor_return_next(host);
    } else if (!list_is_empty(&host->ready)) {
        run_next_actor(host);
    } else {
        has_worked = false;
    }
    pthread_mutex_unlock(&host->lock);
    return has_worked;
}

qvt_status qvt_homed_pack(qvt_homed_actor *shown, const qvt_homed_state *state)
{
    struct actor *actor = LIST_ENTRY(shown, struct actor, shown);
    free(actor->packed);
    actor->packed = packet_state_new(state->bytes, qvt_slice_text(state->etag), state->schema);
    return actor->packed == NULL ? QVT_NO_MEMORY : QVT_OK;
}

void qvt_homed_retire(qvt_homed_actor *shown)
{
    LIST_ENTRY(shown, struct actor, shown)->must_retire = true;
}
