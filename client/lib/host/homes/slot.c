/* Each slot of a host follows its record at the tracker, and moves between silos. state.h has the phases.
 *
 * slot_apply_record gets a new record. It ends the move under way, and then keeps or drops the slot's actors. In a move, the
 * holder first waits for an answer of the target (targets.c). Then it saves the actors, sends their packets in chunks,
 * and asks the tracker for the release. The target keeps the packets aside, and opens them when the record names it as
 * the holder.
 *
 * The holder repeats a chunk that fails, and its request to the tracker, with growing pauses. It gives the move up for
 * each of the contract's MoveFailures. The slot then stays. */
#include <inttypes.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/minmax.h"
#include "client/lib/host/homes/state.h"

/* --- following the record --- */

void slot_each_actor(struct slot *slot, void (*visit)(struct actor *actor))
{
    struct list *next;
    for (struct list *node = slot->actors.next; node != &slot->actors; node = next) {
        next = node->next;
        visit(LIST_ENTRY(node, struct actor, in_slot));
    }
}

static bool is_moving(enum slot_phase phase)
{
    return phase == SLOT_COMING || phase > SLOT_HELD;
}

static void slot_enter(struct slot *slot, enum slot_phase phase)
{
    qvt_homes_report *report = &slot->type->host->counts.report;
    const uint32_t gained = (uint32_t)((phase >= SLOT_HELD) - (slot->phase >= SLOT_HELD));
    slot->type->held += gained;
    report->slots += gained;
    report->moving_slots += (uint32_t)(is_moving(phase) - is_moving(slot->phase));

    slot->phase = phase;
    slot->move.pause_ms = 0;
    slot->move.since_us = host_now_us(slot->type->host);
}

/* The move that the record shows. */
static qvt_move show_move(const struct slot *slot, qvt_move_step step)
{
    return (qvt_move){step, slot->type->functions->actor_type, slot_index(slot), slot->record.target_term,
                      slot->move.actors};
}

/* Calls on_move. Releases the lock meanwhile. */
static void notify_move(struct slot *slot, qvt_move_step step)
{
    struct host *host = slot->type->host;
    const qvt_move move = show_move(slot, step);
    if (host->options.on_move != NULL && !host->is_ended) {
        pthread_mutex_unlock(&host->lock);
        host->options.on_move(host->options.data, &move);
        pthread_mutex_lock(&host->lock);
    }
}

static enum slot_phase phase_by(const struct home_slot *record, uint64_t incarnation)
{
    if (incarnation != 0 && record->holder == incarnation) {
        return record->target == 0 ? SLOT_HELD : SLOT_ASKING;
    }
    return incarnation != 0 && record->target == incarnation ? SLOT_COMING : SLOT_ELSEWHERE;
}

static void keep_messages(struct actor *actor)
{
    for (struct list *node = actor->mailbox.next; node != &actor->mailbox; node = node->next) {
        struct letter *letter = LIST_ENTRY(node, struct letter, node);
        letter->is_packed = letter->has_travelled = false;
    }
}

static void mark_mail_as_travelled(struct actor *actor)
{
    for (struct list *node = actor->mailbox.next; node != &actor->mailbox; node = node->next) {
        struct letter *letter = LIST_ENTRY(node, struct letter, node);
        letter->has_travelled = letter->is_packed;
    }
}

static void count_actor(struct actor *actor)
{
    actor->slot->move.actors++;
}

static void notify_begun(struct slot *slot)
{
    slot_each_actor(slot, count_actor);
    notify_move(slot, QVT_MOVE_BEGUN);
}

/* Ends the move under way and notifies the application, while the slot's actors still wait. Packets count only under
 * the term that they were sent for. Under any other term, somebody may have run the actors since. */
static void end_move(struct slot *slot, const struct home_slot *record, bool is_held)
{
    struct host *host = slot->type->host;
    const bool is_done = record->term == slot->record.target_term;
    if (slot_runs_actors(slot)) {
        /* The move ends before any actor has stopped. The application still gets QVT_MOVE_BEGUN before each end. */
        slot_enter(slot, SLOT_GIVING_UP);
        notify_begun(slot);
    }

    if (slot->phase == SLOT_COMING) {
        if (is_held && is_done) {
            notify_move(slot, QVT_MOVE_ARRIVED);
            if (slot->move.packets.len == slot->move.total && !host->is_closing) {
                packets_open(slot);
                host->counts.report.actors_arrived += slot->move.actors;
            }
        }
    } else if (is_held) {
        if (slot->phase != SLOT_RELEASING) {
            slot_each_actor(slot, keep_messages);
        }
        host->counts.report.moves_stayed++;
        notify_move(slot, QVT_MOVE_STAYED);
    } else {
        if (is_done && slot->phase == SLOT_RELEASING) {
            host->counts.report.actors_left += slot->move.actors;
        }
        notify_move(slot, QVT_MOVE_LEFT);
    }

    if (slot->move.target != NULL) {
        slot->move.target->moves--;
    }
    host->arriving_bytes -= slot->move.total;
    buf_deinit(&slot->move.packets);
    deadlines_remove(&host->moves, &slot->due);
    slot->move = (struct move){.total = 0};
    slot->has_failed_save = false;
}

void slot_apply_record(struct slot *slot, const struct home_slot *record)
{
    const enum slot_phase next = phase_by(record, slot->type->host->incarnation);
    const bool is_held = next >= SLOT_HELD;
    /* Once the silo has asked for the release, the target may have run the actors. */
    const bool keeps_actors = is_held && slot->phase != SLOT_RELEASING;
    if (!keeps_actors || slot->phase < SLOT_HELD) {
        slot->waking = is_held ? WAKING_DUE : WAKING_DONE; /* unless packets_open finds all actors */
    }

    if (is_moving(slot->phase)) {
        end_move(slot, record, is_held);
    }

    if (is_held && slot->phase < SLOT_HELD) {
        /* The record may have skipped the term of the move that has brought the slot. */
        const uint64_t term = slot->phase == SLOT_COMING ? slot->record.target_term : record->term;
        slot->arrival = (struct slot_arrival){term, record->previous_holder, record->is_handed_over};
    }

    slot->record = *record;
    slot_enter(slot, next);
    slot_each_actor(slot, keeps_actors ? actor_settle : actor_drop);

    if (slot->waking == WAKING_DUE) {
        waking_ask(slot);
    }
    if (next == SLOT_ASKING) {
        move_hurry(slot);
    }
}

/* --- the steps of a move --- */

/* Chunks grow while the target takes them quickly. So a slow link shows its progress often enough. */
#define CHUNK_FIRST_BYTES (64u << 10)
#define CHUNK_MOST_BYTES (1u << 20)
#define CHUNK_QUICK_US 1000000
#define RETRY_BYTES 4096u /* a chunk after a failure is small, because it may well fail too */

/* The first pause after a failed chunk is short, because mostly the target just has not seen the move yet. */
#define CHUNK_PAUSE_FIRST_MS 2u
#define END_PAUSE_FIRST_MS 250u
#define GIVE_PAUSE_US 20000 /* between two calls of give_slot */

static void step_at(struct slot *slot, int64_t due_us)
{
    struct host *host = slot->type->host;
    host_set_due(host, &host->moves, &slot->due, due_us);
}

void move_hurry(struct slot *slot)
{
    step_at(slot, host_now_us(slot->type->host));
}

static void step_after_pause(struct slot *slot, uint32_t first_ms)
{
    slot->move.pause_ms = backoff_next_ms(slot->move.pause_ms, first_ms, HOST_PAUSE_MAX_MS);
    step_at(slot, host_now_us(slot->type->host) + (int64_t)slot->move.pause_ms * 1000);
}

static struct move_name name_of(const struct slot *slot)
{
    return (struct move_name){slot->type->functions->actor_type, slot_index(slot), slot->record.target_term};
}

/* NULL: the slot is not in this phase of this move. */
static struct slot *find_move(const struct host *host, const struct move_name *move, enum slot_phase phase)
{
    struct host_type *type = host_type_find(host, move->actor_type);
    if (type == NULL || move->slot >= HOME_SLOTS) {
        return NULL;
    }

    struct slot *slot = &type->slots[move->slot];
    return slot->phase == phase && slot->record.target_term == move->term ? slot : NULL;
}

/* --- the holder --- */

static void give_up(struct slot *slot, enum proto_move_failure failure)
{
    slot->move.failure = failure;
    if (move_failure_is_of_link(failure)) {
        target_rest(slot->type->host, slot->move.target);
    }
    slot_enter(slot, slot_runs_actors(slot) ? SLOT_DECLINING : SLOT_GIVING_UP);
}

/* Gives the move up if until_us has come. Otherwise schedules its next step for that moment. */
static void wait_until(struct slot *slot, int64_t until_us, enum proto_move_failure failure)
{
    if (until_us <= host_now_us(slot->type->host)) {
        give_up(slot, failure);
    } else {
        step_at(slot, until_us);
    }
}

static int64_t call_timeout_us(const struct host *host)
{
    return (int64_t)host->options.call_timeout_ms * 1000;
}

/* A slot without actors and without a state of its own has nothing to send, so it moves without an answer. */
static void ask_target(struct slot *slot)
{
    struct host *host = slot->type->host;
    const bool may_send_state = host->options.take_slot != NULL && !slot->record.target_refuses_states;
    const bool may_send = !list_is_empty(&slot->actors) || may_send_state;
    if (slot->move.target == NULL) {
        slot->move.target = target_get(host, slot->record.target);
        if (slot->move.target == NULL) {
            give_up(slot, MOVE_FAILURE_NO_MEMORY);
            return;
        }
        slot->move.target->moves++;
        if (may_send) {
            target_ask(host, slot->move.target);
        }
    }

    if (may_send && slot->move.target->is_asked) {
        wait_until(slot, slot->move.target->asked_us + host_ping_timeout_us(host), MOVE_FAILURE_UNREACHABLE);
    } else {
        slot_enter(slot, SLOT_STOPPING);
        notify_begun(slot);
        slot_each_actor(slot, actor_settle);
    }
}

/* The actors are saved from the front, so the search from the back ends soon. */
static bool has_stopped(const struct slot *slot)
{
    for (struct list *node = slot->actors.prev; node != &slot->actors; node = node->prev) {
        const struct actor *actor = LIST_ENTRY(node, struct actor, in_slot);
        if (actor->is_busy || (actor->is_running && !actor->is_saved)) {
            return false;
        }
    }
    return true;
}

/* Since when the oldest call of the slot has been running, or no thread has worked for any move. */
static int64_t held_up_since_us(const struct slot *slot)
{
    const struct host *host = slot->type->host;
    int64_t since_us = later_of(slot->move.since_us, host->moved_us);
    for (struct list *node = host->busy.next; node != &host->busy; node = node->next) {
        const struct actor *actor = LIST_ENTRY(node, struct actor, in_ready);
        if (actor->slot == slot) {
            since_us = earlier_of(since_us, actor->began_us);
        }
    }
    return since_us;
}

/* Releases the lock meanwhile. */
static void note_dropped_state(struct slot *slot)
{
    struct host *host = slot->type->host;
    const struct move_name name = name_of(slot);
    pthread_mutex_unlock(&host->lock);
    host->driver.note_dropped_state(host->driver.data, &name);
    pthread_mutex_lock(&host->lock);
}

/* As give_slot, but it drops a state that cannot move if the record allows that. Releases the lock meanwhile. */
static qvt_status ask_for_state(struct slot *slot, qvt_slice *state)
{
    struct host *host = slot->type->host;
    const qvt_move move = show_move(slot, QVT_MOVE_BEGUN);
    if (host->options.give_slot == NULL) {
        return QVT_OK;
    }

    pthread_mutex_unlock(&host->lock);
    const qvt_status status = host->options.give_slot(host->options.data, &move, state);
    pthread_mutex_lock(&host->lock);
    if (status == QVT_UNAVAILABLE) {
        return status;
    }

    const bool cannot_move = status != QVT_OK || (slot->record.target_refuses_states && state->len > 0);
    if (cannot_move && !home_slot_may_drop_state(&slot->record)) {
        return status;
    }

    if (cannot_move) {
        note_dropped_state(slot);
    }
    if (cannot_move || slot->record.target_refuses_states) {
        *state = (qvt_slice){NULL, 0};
    }
    return QVT_OK;
}

static void stop_actors(struct slot *slot)
{
    qvt_slice state = {NULL, 0};
    if (!has_stopped(slot)) {
        wait_until(slot, held_up_since_us(slot) + call_timeout_us(slot->type->host), MOVE_FAILURE_CALL_TOO_LONG);
        return;
    }

    const qvt_status status = ask_for_state(slot, &state);
    if (status == QVT_UNAVAILABLE) {
        step_at(slot, host_now_us(slot->type->host) + GIVE_PAUSE_US);
    } else if (status != QVT_OK) {
        give_up(slot, status == QVT_DEADLINE_EXCEEDED ? MOVE_FAILURE_CALL_TOO_LONG : MOVE_FAILURE_SAVE_FAILED);
    } else if (slot->record.target_refuses_states && state.len > 0) {
        give_up(slot, MOVE_FAILURE_STATE_REFUSED);
    } else if (packets_write(slot, state) != QVT_OK) {
        give_up(slot, MOVE_FAILURE_NO_MEMORY);
    } else {
        slot->move.actors = packets_count(buf_slice(&slot->move.packets));
        slot->move.chunk_bytes = CHUNK_FIRST_BYTES;
        slot_enter(slot, SLOT_SENDING);
        notify_move(slot, QVT_MOVE_PACKED);
    }
}

/* The target can use the packets as soon as it has their last byte, even if its answer gets lost. So messages count as
 * travelled when that byte is sent. It is sent alone, when the target has confirmed all the others. */
static void send_chunk(struct slot *slot)
{
    struct host *host = slot->type->host;
    struct move *move = &slot->move;
    size_t left = move->packets.len - move->taken;
    if (move->has_messages && left > 1) {
        left--;
    } else if (move->has_messages) {
        slot_each_actor(slot, mark_mail_as_travelled);
    }

    const qvt_slice data = qvt_slice_make(move->packets.data + move->taken, min_size(left, move->chunk_bytes));
    const struct chunk chunk = {name_of(slot), host->incarnation, move->packets.len, move->taken, data};
    move->is_sending = true;
    move->sent_us = host_now_us(host);

    pthread_mutex_unlock(&host->lock);
    host->driver.send(host->driver.data, slot->record.target, &chunk);
    pthread_mutex_lock(&host->lock);
}

/* A chunk of any slot counts as progress, because the slots share the link and the target's max_arriving_bytes. */
static void send_packets(struct slot *slot)
{
    const struct move *move = &slot->move;
    if (move->taken == move->packets.len) {
        if (move->taken > 0) {
            move->target->rest_us = 0;
        }
        slot_enter(slot, SLOT_RELEASING);
        notify_move(slot, QVT_MOVE_SENT);
        return;
    }

    const int64_t patience_us = later_of(call_timeout_us(slot->type->host), host_ping_timeout_us(slot->type->host));
    wait_until(slot, later_of(move->since_us, move->target->taken_us) + patience_us, MOVE_FAILURE_NO_PROGRESS);
    if (slot->phase == SLOT_SENDING && !move->is_sending) {
        send_chunk(slot);
    }
}

static bool asks_for_end(const struct slot *slot)
{
    return slot->phase == SLOT_DECLINING || slot->phase >= SLOT_RELEASING;
}

static void ask_for_end(struct slot *slot)
{
    struct host *host = slot->type->host;
    const struct move_name name = name_of(slot);
    buf_deinit(&slot->move.packets);
    step_after_pause(slot, END_PAUSE_FIRST_MS);

    pthread_mutex_unlock(&host->lock);
    host->driver.end_move(host->driver.data, &name, slot->move.failure);
    pthread_mutex_lock(&host->lock);
}

/* A silo that closes leaves its moves to the tracker, which ends them when the silo unregisters. */
void move_step(struct slot *slot)
{
    if (slot->type->host->is_closing) {
        return;
    }

    if (!asks_for_end(slot) && (slot->record.is_cancelled || slot->has_failed_save)) {
        give_up(slot, slot->has_failed_save ? MOVE_FAILURE_SAVE_FAILED : MOVE_FAILURE_CANCELLED);
    }

    /* Each step may enter the next phase, whose step then runs at once. */
    if (slot->phase == SLOT_ASKING) {
        ask_target(slot);
    }
    if (slot->phase == SLOT_STOPPING) {
        stop_actors(slot);
    }
    if (slot->phase == SLOT_SENDING) {
        send_packets(slot);
    }
    if (asks_for_end(slot)) {
        ask_for_end(slot);
    }
}

static void repeat_chunk(struct slot *slot)
{
    slot->move.is_sending = false;
    slot->move.chunk_bytes = RETRY_BYTES;
    step_after_pause(slot, CHUNK_PAUSE_FIRST_MS);
}

static void record_progress(struct slot *slot, uint64_t received)
{
    struct move *move = &slot->move;
    move->target->taken_us = host_now_us(slot->type->host);
    if (move->chunk_bytes < CHUNK_MOST_BYTES && move->target->taken_us < move->sent_us + CHUNK_QUICK_US) {
        move->chunk_bytes *= 2;
    }

    move->is_sending = false;
    move->taken = received;
    move->pause_ms = 0;
    move_hurry(slot);
}

void host_chunk_taken(struct host *host, const struct move_name *move, uint64_t received)
{
    pthread_mutex_lock(&host->lock);
    struct slot *slot = find_move(host, move, SLOT_SENDING);
    if (slot != NULL && received > slot->move.taken && received <= slot->move.packets.len) {
        record_progress(slot, received);
    } else if (slot != NULL) {
        slot->move.taken = 0;
        repeat_chunk(slot);
    }
    pthread_mutex_unlock(&host->lock);
}

uint32_t host_chunk_failed(struct host *host, const struct move_name *move)
{
    pthread_mutex_lock(&host->lock);
    struct slot *slot = find_move(host, move, SLOT_SENDING);
    if (slot != NULL) {
        repeat_chunk(slot);
    }
    pthread_mutex_unlock(&host->lock);
    return slot == NULL ? 0 : slot->move.pause_ms;
}

void host_chunk_refused(struct host *host, const struct move_name *move)
{
    pthread_mutex_lock(&host->lock);
    struct slot *slot = find_move(host, move, SLOT_SENDING);
    if (slot != NULL) {
        give_up(slot, MOVE_FAILURE_TARGET_ENDING);
        move_hurry(slot);
    }
    pthread_mutex_unlock(&host->lock);
}

void host_list_kept(struct host *host, const char *actor_type, uint8_t kept[HOME_SLOTS])
{
    pthread_mutex_lock(&host->lock);
    const struct slot *slots = host_type_find(host, actor_type)->slots;
    for (size_t i = 0; i < HOME_SLOTS; i++) {
        kept[i] = slots[i].phase == SLOT_HELD || slots[i].phase == SLOT_DECLINING || slots[i].phase == SLOT_GIVING_UP;
    }
    pthread_mutex_unlock(&host->lock);
}

/* --- the target --- */

/* The first slot is accepted whatever its size, so that every move ends. */
static qvt_status make_room(struct slot *slot, uint64_t total, qvt_error *error)
{
    struct host *host = slot->type->host;
    const uint64_t most = host->options.max_arriving_bytes;
    if (host->arriving_bytes > 0 && (total > most || host->arriving_bytes > most - total)) {
        return qvt_error_set(error, QVT_RESOURCE_EXHAUSTED, NULL,
                             "%" PRIu64 " bytes of packets wait in the target (max_arriving_bytes)",
                             host->arriving_bytes);
    }

    host->arriving_bytes += total;
    slot->move.total = total;
    slot->move.came_us = host_now_us(host);
    return QVT_OK;
}

static qvt_status buffer_chunk(struct slot *slot, const struct chunk *chunk, qvt_error *error)
{
    struct move *move = &slot->move;
    if (chunk->data.len == 0 || chunk->offset > chunk->total || chunk->data.len > chunk->total - chunk->offset ||
        (move->total != 0 && move->total != chunk->total)) {
        return qvt_error_field(error, "data", "the chunk is empty, or does not fit the total of its slot");
    }
    if (chunk->offset != move->packets.len) {
        return QVT_OK; /* the answer says where to go on */
    }

    if (move->total == 0) {
        QVT_TRY(make_room(slot, chunk->total, error));
    }
    if (buf_append_slice(&move->packets, chunk->data) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "the target has no memory for the packets");
    }

    if (move->packets.len == move->total) {
        move->actors = packets_count(buf_slice(&move->packets));
        notify_move(slot, QVT_MOVE_RECEIVED);
    }
    return QVT_OK;
}

/* A holder usually learns from the record that this silo takes no states, and sends none. This covers the others. */
static qvt_status refuse_state(struct slot *slot, qvt_error *error)
{
    if (!home_slot_may_drop_state(&slot->record)) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL, "%s", move_failure_text(MOVE_FAILURE_STATE_REFUSED));
    }
    note_dropped_state(slot);
    return QVT_OK;
}

/* The holder releases the slot when it has this answer, so the answer waits for take_slot. Releases the lock
 * meanwhile. */
static qvt_status hand_state_over(struct slot *slot, qvt_error *error)
{
    struct host *host = slot->type->host;
    const qvt_move move = show_move(slot, QVT_MOVE_RECEIVED);
    qvt_slice state;
    if (slot->move.packets.len != slot->move.total || !packets_slot_state(buf_slice(&slot->move.packets), &state)) {
        return QVT_OK;
    }
    if (host->options.take_slot == NULL) {
        return state.len > 0 ? refuse_state(slot, error) : QVT_OK;
    }

    pthread_mutex_unlock(&host->lock);
    const qvt_status status = host->options.take_slot(host->options.data, &move, state);
    pthread_mutex_lock(&host->lock);

    if (status == QVT_UNAVAILABLE) {
        return qvt_error_set(error, status, NULL, "the target is still taking the state of the slot");
    }
    if (status != QVT_OK) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL, "the target cannot take the state of the slot");
    }
    return QVT_OK;
}

qvt_status host_receive(struct host *host, const struct chunk *chunk, uint64_t *received, qvt_error *error)
{
    qvt_status status;
    pthread_mutex_lock(&host->lock);
    struct slot *slot = find_move(host, &chunk->move, SLOT_COMING);

    if (slot == NULL || slot->record.holder != chunk->sender) {
        status = qvt_error_set(error, QVT_UNAVAILABLE, NULL, "the target does not see this move");
    } else if (host->refuses_packets || host->is_closing) {
        status = qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL, "the target is ending");
    } else if (!host_has_lease(host)) {
        status = qvt_error_set(error, QVT_UNAVAILABLE, NULL, "the target has no lease");
    } else {
        status = buffer_chunk(slot, chunk, error);
        if (status == QVT_OK) {
            status = hand_state_over(slot, error);
        }
        *received = slot->move.packets.len;
    }

    pthread_mutex_unlock(&host->lock);
    return status;
}
