/* The homed actors of a host: their mailboxes, their timers and their turns.
 *
 * host_post puts a message into an actor's mailbox, and a timer enters it when it fires. After each change,
 * actor_settle queues the actor if it has something to do. Threads of the application take actors from that queue in
 * host_serve. In one turn, such a thread calls one function of the actor without the lock: restore, handle, save or
 * end. The turns of moves have queues of their own, so that the actors that stay need not wait for them.
 *
 * A message goes back to the application if its slot is elsewhere, the host closes, the type may not run without a
 * lease, or restore fails. If handle answers ABORTED, the actor ends without a save. If a save fails while the slot is
 * moving, the move is given up, unless an operator lets the actor start from storage. */
#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/text_hash.h"
#include "base/thread.h"
#include "base/utf8.h"
#include "client/lib/host/homes/state.h"
#include "rules/validate.h"

/* --- timers --- */

/* Frees the timer too, unless the actor is handling it. */
static void timer_remove(struct letter *timer)
{
    struct host *host = actor_host(timer->actor);
    deadlines_remove(&host->timers, &timer->due);
    list_remove(&timer->node);
    list_remove(&timer->in_timers);
    table_remove_named(&timer->actor->timer_names, timer->bytes, timer);
    if (timer->actor->timer_names.count == 0) {
        table_deinit(&timer->actor->timer_names);
    }

    host->timer_count--;
    if (timer->actor->letter != timer) {
        free(timer);
    }
}

static const char *timer_name(const void *item)
{
    return ((const struct letter *)item)->bytes;
}

static struct letter *find_timer(const struct actor *actor, const char *name)
{
    return table_find_named(&actor->timer_names, timer_name, name);
}

static struct letter *add_timer(struct actor *actor, const char *name)
{
    struct host *host = actor_host(actor);
    if (deadlines_reserve(&host->timers, host->timer_count + 1) != QVT_OK) {
        return NULL;
    }

    struct letter *timer = letter_new(LETTER_TIMER, qvt_slice_text(name));
    if (timer == NULL || table_add_named(&actor->timer_names, timer->bytes, timer) != QVT_OK) {
        free(timer);
        return NULL;
    }

    timer->actor = actor;
    list_push_back(&actor->timers, &timer->in_timers);
    host->timer_count++;
    return timer;
}

struct letter *timer_set(struct actor *actor, const char *name, int64_t due_us, uint32_t period_ms)
{
    struct host *host = actor_host(actor);
    struct letter *timer = find_timer(actor, name);
    if (timer == NULL) {
        timer = add_timer(actor, name);
    }

    if (timer != NULL) {
        list_remove(&timer->node);
        timer->period_ms = period_ms;
        host_set_due(host, &host->timers, &timer->due, due_us);
    }
    return timer;
}

void timer_fire(struct letter *timer, struct list *position)
{
    deadlines_remove(&actor_host(timer->actor)->timers, &timer->due);
    list_insert_before(position, &timer->node);
}

/* The next period counts from when the timer was due, not from now. Periods that the actor has missed are left out. */
static void timer_repeat(struct letter *timer, int64_t now_us)
{
    struct host *host = actor_host(timer->actor);
    const int64_t period_us = (int64_t)timer->period_ms * 1000;
    if (period_us == 0) {
        timer_remove(timer);
    } else {
        host_set_due(host, &host->timers, &timer->due, now_us + period_us - (now_us - timer->due.due_us) % period_us);
    }
}

qvt_status qvt_homed_set_timer(qvt_homed_actor *shown, const char *name, uint32_t delay_ms, uint32_t period_ms)
{
    struct actor *actor = LIST_ENTRY(shown, struct actor, shown);
    struct host *host = actor_host(actor);
    const qvt_slice text = qvt_slice_text(name);
    if (text.len == 0 || !utf8_is_valid(text)) {
        return QVT_INVALID_ARGUMENT;
    }

    qvt_status status = QVT_OK;
    pthread_mutex_lock(&host->lock);
    const int64_t due_us = host_now_us(host) + (int64_t)delay_ms * 1000;
    if (!actor->must_end && timer_set(actor, name, due_us, period_ms) == NULL) {
        status = QVT_NO_MEMORY;
    }
    pthread_mutex_unlock(&host->lock);
    return status;
}

void qvt_homed_cancel_timer(qvt_homed_actor *shown, const char *name)
{
    struct actor *actor = LIST_ENTRY(shown, struct actor, shown);
    struct host *host = actor_host(actor);

    pthread_mutex_lock(&host->lock);
    struct letter *timer = NULL;
    if (!actor->must_end && name != NULL) {
        timer = find_timer(actor, name);
    }
    if (timer != NULL) {
        timer_remove(timer);
    }
    pthread_mutex_unlock(&host->lock);
}

/* --- the table of actors --- */

static const char *actor_name(const void *item)
{
    return ((const struct actor *)item)->id;
}

static struct actor *find_actor(const struct host_type *type, const char *actor_id)
{
    return table_find_named(&type->actors, actor_name, actor_id);
}

struct actor *actor_get(struct slot *slot, const char *actor_id)
{
    struct host_type *type = slot->type;
    struct actor *actor = find_actor(type, actor_id);
    if (actor != NULL) {
        return actor;
    }

    const size_t id_size = strlen(actor_id) + 1;
    actor = calloc(1, sizeof *actor + id_size);
    if (actor == NULL || table_add_named(&type->actors, memcpy(actor->id, actor_id, id_size), actor) != QVT_OK) {
        free(actor);
        return NULL;
    }

    actor->shown = (qvt_homed_actor){type->functions->actor_type, actor->id, 0, type->host->options.data, NULL};
    actor->id_hash = text_hash(actor_id, id_size - 1);
    actor->slot = slot;
    list_init(&actor->in_ready);
    list_init(&actor->mailbox);
    list_init(&actor->timers);
    list_push_back(&slot->actors, &actor->in_slot);
    return actor;
}

/* Frees the actor if it does not run and nothing waits for it. */
static void actor_free_if_idle(struct actor *actor)
{
    if (!actor->is_running && !actor->is_busy && actor->returning == 0 && !actor_has_belongings(actor)) {
        table_remove_named(&actor->slot->type->actors, actor->id, actor);
        list_remove(&actor->in_slot);
        list_remove(&actor->in_ready);
        free(actor);
    }
}

/* Ends the actor's object without saving it, and removes its timers. Its messages stay. */
static void actor_outdate(struct actor *actor)
{
    actor->must_end = actor->is_running || actor->is_busy;
    actor->is_saved = false;
    actor_set_state(actor, NULL);
    while (!list_is_empty(&actor->timers)) {
        timer_remove(LIST_ENTRY(actor->timers.next, struct letter, in_timers));
    }
}

static void queue_return(struct actor *actor, struct letter *letter)
{
    struct host *host = actor_host(actor);
    letter->actor = actor;
    actor->returning++;
    list_push_back(&host->returns, &letter->node);
    pthread_cond_signal(&host->has_work);
}

/* As actor_outdate, but returns the actor's messages to the application. Messages that only pass through this silo are
 * freed instead. */
static void actor_clear(struct actor *actor)
{
    struct host *host = actor_host(actor);
    struct list *next;
    host->counts.report.actors_unsaved += actor->is_running && !actor->is_saved && !actor->must_end;
    actor_outdate(actor);

    for (struct list *node = actor->mailbox.next; node != &actor->mailbox; node = next) {
        struct letter *letter = LIST_ENTRY(node, struct letter, node);
        next = node->next;
        if (letter->kind == LETTER_POSTED || !letter->has_travelled) {
            queue_return(actor, letter);
        } else {
            free(letter);
        }
    }

    list_init(&actor->mailbox);
    host->counts.waiting -= actor->waiting;
    actor->waiting = 0;
}

void actor_drop(struct actor *actor)
{
    actor_clear(actor);
    actor_settle(actor);
}

/* --- letters --- */

struct letter *letter_new(enum letter_kind kind, qvt_slice bytes)
{
    struct letter *letter = malloc(sizeof *letter + bytes.len + 1);
    if (letter == NULL) {
        return NULL;
    }
    *letter = (struct letter){.kind = kind, .due.index = DEADLINE_NONE, .len = bytes.len};
    list_init(&letter->node);
    list_init(&letter->in_timers);
    copy_with_nul(letter->bytes, bytes);
    return letter;
}

void actor_queue(struct actor *actor, struct list *position, struct letter *letter)
{
    letter->actor = actor;
    list_insert_before(position, &letter->node);
    actor->waiting++;
    actor_host(actor)->counts.waiting++;
}

/* Takes the oldest letter out of the mailbox, which is not empty. */
static struct letter *actor_pop_letter(struct actor *actor)
{
    struct letter *letter = LIST_ENTRY(actor->mailbox.next, struct letter, node);
    list_remove(&letter->node);
    if (letter->kind != LETTER_TIMER) {
        actor->waiting--;
        actor_host(actor)->counts.waiting--;
    }
    return letter;
}

/* Passes the letter's message to the driver, and frees the letter. Releases the lock meanwhile. */
static void give_back(const struct slot *slot, const char *actor_id, struct letter *letter)
{
    struct host *host = slot->type->host;
    const bool is_own = slot->record.holder == host->incarnation || slot->record.holder == host->given_up;
    const uint64_t holder = is_own ? 0 : slot->record.holder;
    const qvt_returned_message message = {
        .actor_type = slot->type->functions->actor_type,
        .actor_id = actor_id,
        .bytes = qvt_slice_make(letter->bytes, letter->len),
        .context = letter->context,
        .has_travelled = letter->has_travelled,
    };

    pthread_mutex_unlock(&host->lock);
    host->driver.give_back(host->driver.data, &message, holder);
    free(letter);
    pthread_mutex_lock(&host->lock);
}

/* Passes the first of host.returns to the driver. Releases the lock meanwhile. */
static void actor_return_next(struct host *host)
{
    struct letter *letter = LIST_ENTRY(host->returns.next, struct letter, node);
    struct actor *actor = letter->actor;
    list_remove(&letter->node);
    host->is_returning = true;
    give_back(actor->slot, actor->id, letter);
    host->is_returning = false;
    actor->returning--;
    actor_free_if_idle(actor);
}

/* The letter must not overtake earlier ones that are still being returned. */
static qvt_status refuse_letter(struct slot *slot, const char *actor_id, struct letter *letter)
{
    struct actor *actor = find_actor(slot->type, actor_id);
    if (slot->waking == WAKING_UNDER_WAY) {
        waking_ask(slot);
    }

    if (actor == NULL || actor->returning == 0) {
        give_back(slot, actor_id, letter);
    } else if (actor->returning < slot->type->host->options.max_waiting) {
        queue_return(actor, letter);
    } else {
        free(letter);
        return QVT_RESOURCE_EXHAUSTED;
    }
    return QVT_OK;
}

static qvt_status accept_letter(struct slot *slot, const char *actor_id, struct letter *letter)
{
    struct actor *actor = actor_get(slot, actor_id);
    if (actor == NULL || actor->waiting >= slot->type->host->options.max_waiting) {
        free(letter);
        return actor == NULL ? QVT_NO_MEMORY : QVT_RESOURCE_EXHAUSTED;
    }
    actor_queue(actor, &actor->mailbox, letter);
    actor_settle(actor);
    return QVT_OK;
}

/* A slot that is coming accepts messages too, because their senders may have seen the release first. */
qvt_status host_post(struct host *host, const char *actor_type, const char *actor_id, qvt_slice bytes, void *context)
{
    const qvt_slice id = qvt_slice_text(actor_id);
    struct host_type *type = host_type_find(host, actor_type);
    if (type == NULL) {
        return QVT_NOT_FOUND;
    }
    if (id.len == 0 || validate_actor_id(id, "actor_id", NULL) != QVT_OK) {
        return QVT_INVALID_ARGUMENT;
    }

    struct slot *slot = &type->slots[rollout_slot(qvt_slice_text(actor_type), id)];
    struct letter *letter = letter_new(LETTER_POSTED, bytes);
    if (letter == NULL) {
        return QVT_NO_MEMORY;
    }
    letter->context = context;

    qvt_status status;
    pthread_mutex_lock(&host->lock);
    if (slot->phase == SLOT_ELSEWHERE || host->is_closing || !host_type_may_run(type)) {
        const int cancel_state = thread_disable_cancel(); /* on_returned may have a cancellation point */
        status = refuse_letter(slot, actor_id, letter);
        thread_restore_cancel(cancel_state);
    } else {
        status = accept_letter(slot, actor_id, letter);
    }
    pthread_mutex_unlock(&host->lock);
    return status;
}

/* --- turns --- */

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
    if (!slot_runs_actors(slot)) {
        const bool is_stopping = slot->phase == SLOT_STOPPING && !slot->has_failed_save;
        return is_stopping && actor->is_running && !actor->is_saved ? TURN_SAVE : TURN_NONE;
    }

    if (!actor->is_running) {
        return actor_has_belongings(actor) ? TURN_RESTORE : TURN_NONE;
    }
    if (actor->must_retire) {
        return TURN_SAVE;
    }
    return list_is_empty(&actor->mailbox) ? TURN_NONE : TURN_HANDLE;
}

/* In a silo that closes, no actor stays, so the saves get all threads. */
static enum queue queue_for(const struct actor *actor, enum turn turn)
{
    if (actor_host(actor)->is_closing) {
        return QUEUE_CALLS;
    }
    if (turn == TURN_RESTORE && actor->has_arrived) {
        /* Callers wait for an actor that has messages, so it starts before the other arrivals. */
        return list_is_empty(&actor->mailbox) ? QUEUE_ARRIVALS : QUEUE_MOVES;
    }
    return slot_runs_actors(actor->slot) ? QUEUE_CALLS : QUEUE_MOVES;
}

static void await_turn(struct actor *actor, enum queue queue)
{
    struct host *host = actor_host(actor);
    if (list_is_empty(&actor->in_ready) || actor->queue != queue) {
        actor->queue = queue;
        list_remove(&actor->in_ready);
        list_push_back(&host->ready[queue], &actor->in_ready);
        pthread_cond_signal(&host->has_work);
    }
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
    } else if (actor->is_saved && slot_runs_actors(actor->slot)) {
        actor->is_saved = false;
        actor_set_state(actor, NULL);
    }

    const enum turn turn = next_turn(actor);
    if (turn == TURN_NONE) {
        actor_free_if_idle(actor);
    } else {
        await_turn(actor, queue_for(actor, turn));
    }
}

/* Counts the turn as a call, unless host_survey has counted it. call is NULL outside handle. Without the lock. */
static void count_call(struct host *host, struct actor *actor, const struct host_call *call, uint64_t latency_us,
                       bool failed)
{
    if (atomic_exchange_explicit(&actor->is_counted, true, memory_order_relaxed)) {
        return;
    }

    struct host_outcome outcome = {
        .call = {.actor_type = actor->shown.actor_type,
                 .actor_id = actor->id,
                 .latency_us = latency_us,
                 .failed = failed,
                 .has_moved = actor->has_moved},
        .answers = &actor->answers,
        .is_first_call = call != NULL && !actor->was_called,
    };
    if (call != NULL && call->note_method != NULL) {
        outcome.call.method = call->method;
        call->note_method(host->driver.data, &outcome);
    } else {
        host->driver.note_call(host->driver.data, &outcome);
    }
}

/* A call counts for at least this time, because the host also has to receive and answer it. */
#define CALL_LEAST_US 100

/* Adds a call to the load that load.c reports. */
static void add_to_load(struct actor *actor, int64_t took_us)
{
    struct slot_load *slot = &actor->slot->load;
    const int64_t busy_us = longer_of(took_us, CALL_LEAST_US);
    const int64_t age_us = actor->began_us - actor->busy_since_us;
    slot->busy_us += busy_us;
    slot->calls++;

    if (actor->busy_us == 0) {
        actor->busy_since_us = actor->began_us;
    } else if (age_us > 2 * LOAD_FADE_US) {
        actor->busy_us /= age_us / LOAD_FADE_US;
        actor->busy_since_us = actor->began_us - LOAD_FADE_US;
    }
    actor->busy_us += busy_us;
}

static void count_failure(struct host *host, struct actor *actor, qvt_status status)
{
    if (status != QVT_OK) {
        count_call(host, actor, NULL, CALL_LATENCY_UNKNOWN, true);
    }
}

/* --- The four turns. Each releases the lock while the application runs. If must_end is set meanwhile, the actor's
 * belongings are for its next object, and the turn leaves them alone. --- */

static void turn_restore(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    qvt_homed_state *state = actor->state;
    actor->state = NULL;
    actor->has_moved = actor->has_arrived;
    actor->has_arrived = false;
    actor->was_called = false;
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

static void turn_handle(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    struct letter *letter = actor_pop_letter(actor);
    char method[METHOD_NAME_MAX + 1];
    struct host_call call = {{qvt_slice_make(letter->bytes, letter->len), letter->context, NULL}, NULL, method};
    actor->letter = letter;
    if (letter->kind == LETTER_TIMER) {
        call.message = (qvt_homed_message){qvt_slice_make("", 0), NULL, letter->bytes};
        timer_repeat(letter, actor->began_us);
    }

    list_remove(&actor->in_slot);
    list_push_back(&actor->slot->actors, &actor->in_slot);

    pthread_mutex_unlock(&host->lock);
    const qvt_status status = type->handle(&actor->shown, &call.message);
    const int64_t took_us = host_now_us(host) - actor->began_us;
    count_call(host, actor, &call, (uint64_t)took_us, status != QVT_OK);
    pthread_mutex_lock(&host->lock);

    add_to_load(actor, took_us);
    actor->was_called = true;
    actor->letter = NULL;
    if (list_is_empty(&letter->in_timers)) {
        free(letter);
    }

    if (status == QVT_ABORTED && !actor->must_end) {
        actor_outdate(actor);
    }
}

static void on_save_failed(struct host *host, struct actor *actor, qvt_status status)
{
    host->counts.report.saves_failed++;
    actor->must_retire = false;
    if (status == QVT_ABORTED || host->is_closing) {
        actor_clear(actor);
    } else if (actor->slot->phase == SLOT_STOPPING && actor->slot->record.is_from_storage) {
        /* The actor's messages and timers travel, but its state does not. */
        host->counts.report.actors_unsaved++;
        actor->must_end = true;
    } else if (actor->slot->phase == SLOT_STOPPING) {
        actor->slot->has_failed_save = true;
    }
}

static void turn_save(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    pthread_mutex_unlock(&host->lock);
    const qvt_status status = type->save(&actor->shown);
    count_failure(host, actor, status);
    pthread_mutex_lock(&host->lock);

    if (actor->must_end) {
        return;
    }
    if (status != QVT_OK) {
        on_save_failed(host, actor, status);
    } else if (actor->must_retire) {
        host->counts.report.actors_saved++;
        actor_outdate(actor);
    } else {
        actor->is_saved = true;
        actor_set_state(actor, actor->packed);
        actor->packed = NULL;
    }
}

static void turn_end(struct host *host, struct actor *actor, const qvt_homed_type *type)
{
    pthread_mutex_unlock(&host->lock);
    type->end(&actor->shown);
    pthread_mutex_lock(&host->lock);
    actor->is_running = false;
    host->counts.report.actors--;
}

static void run_turn(struct host *host, struct actor *actor, enum turn turn)
{
    static void (*const turns[])(struct host *, struct actor *, const qvt_homed_type *) = {
        [TURN_RESTORE] = turn_restore, [TURN_HANDLE] = turn_handle, [TURN_SAVE] = turn_save, [TURN_END] = turn_end};
    struct slot *slot = actor->slot;

    if (turn != TURN_END) {
        actor->shown.term = slot->record.term;
    }
    if (turn == TURN_RESTORE || turn == TURN_HANDLE) {
        census_add(&slot->type->called, actor->id_hash);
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
static void run_next_actor(struct host *host, enum queue queue)
{
    struct actor *actor = LIST_ENTRY(host->ready[queue].next, struct actor, in_ready);
    const enum turn turn = next_turn(actor);
    list_remove(&actor->in_ready);
    if (turn != TURN_NONE) {
        run_turn(host, actor, turn);
    }
    actor_settle(actor);
}

static void run_next_mover(struct host *host)
{
    host->movers++;
    host->moved_us = host_now_us(host);
    run_next_actor(host, list_is_empty(&host->ready[QUEUE_MOVES]) ? QUEUE_ARRIVALS : QUEUE_MOVES);
    host->moved_us = host_now_us(host);
    host->movers--;
}

/* Moves always leave one thread to calls, and half of the threads while calls wait. They keep the other half even then,
 * because an overloaded silo needs its moves most. A single thread takes turns. */
static bool may_move(const struct host *host)
{
    const bool has_calls = !list_is_empty(&host->ready[QUEUE_CALLS]);
    if (list_is_empty(&host->ready[QUEUE_MOVES]) && list_is_empty(&host->ready[QUEUE_ARRIVALS])) {
        return false;
    }

    if (host->workers < 2) {
        return !has_calls || !host->has_moved_last;
    }
    return host->movers < (has_calls ? host->workers / 2 : host->workers - 1);
}

/* False: there is nothing to do. One thread at a time returns messages, so that they keep their order. */
static bool work_once(struct host *host)
{
    struct host_type *unwoken = waking_next(host);
    if (!host->is_returning && !list_is_empty(&host->returns)) {
        actor_return_next(host);
    } else if (unwoken != NULL) {
        waking_run(unwoken);
    } else if (may_move(host)) {
        host->has_moved_last = true;
        run_next_mover(host);
    } else if (!list_is_empty(&host->ready[QUEUE_CALLS])) {
        host->has_moved_last = false;
        run_next_actor(host, QUEUE_CALLS);
    } else {
        return false;
    }
    return true;
}

bool host_work(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    const bool has_worked = work_once(host);
    pthread_mutex_unlock(&host->lock);
    return has_worked;
}

/* The thread can be cancelled between two turns and while it waits, but not in a turn, whose actor would stay busy. */
static void work_until_end(struct host *host)
{
    for (;;) {
        const int cancel_state = thread_disable_cancel();
        const bool has_worked = work_once(host);
        thread_restore_cancel(cancel_state);

        if (has_worked) {
            pthread_testcancel();
        } else if (host->is_ended) {
            return;
        } else {
            pthread_cond_wait(&host->has_work, &host->lock);
        }
    }
}

/* A worker that is cancelled may leave work behind, so the others look for it. */
static void remove_worker(void *data)
{
    struct host *host = data;
    host->workers--;
    pthread_cond_broadcast(&host->has_work);
    pthread_mutex_unlock(&host->lock);
}

void host_serve(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    host->workers++;

    pthread_cleanup_push(remove_worker, host);
    work_until_end(host);
    pthread_cleanup_pop(true);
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
