/* What a new record of a slot means for the slot's actors. */
#include "client/host/homes/state.h"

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

void slot_enter(struct slot *slot, enum slot_phase phase)
{
    qvt_homes_report *report = &slot->type->host->counts.report;
    const uint32_t gained = (uint32_t)((phase >= SLOT_HELD) - (slot->phase >= SLOT_HELD));
    slot->type->held += gained;
    report->slots += gained;
    report->moving_slots += (uint32_t)(is_moving(phase) - is_moving(slot->phase));
    slot->phase = phase;
    slot->move.pause_ms = 0;
}

void slot_tell(struct slot *slot, qvt_move_step step)
{
    struct host *host = slot->type->host;
    const qvt_move move = {step, slot->type->functions->actor_type, slot_index(slot), slot->record.target_term,
                           slot->move.actors};
    if (host->options.on_move != NULL && !host->is_ended) {
        pthread_mutex_unlock(&host->lock);
        host->options.on_move(host->options.data, &move);
        pthread_mutex_lock(&host->lock);
    }
}

static enum slot_phase phase_by(const struct home_slot *record, uint64_t incarnation)
{
    if (incarnation != 0 && record->holder == incarnation) {
        return record->target == 0 ? SLOT_HELD : SLOT_STOPPING;
    }
    return incarnation != 0 && record->target == incarnation ? SLOT_COMING : SLOT_ELSEWHERE;
}

static void keep_messages(struct actor *actor)
{
    for (struct list *node = actor->mailbox.next; node != &actor->mailbox; node = node->next) {
        LIST_ENTRY(node, struct letter, node)->has_travelled = false;
    }
}

static void count_actor(struct actor *actor)
{
    actor->slot->move.actors++;
}

/* Tells of the end of the move under way, while the slot's actors still wait. Packets count only under the term that they
 * were sent for: under any other, somebody may have run the actors since. */
static void end_move(struct slot *slot, const struct home_slot *record, bool is_held)
{
    struct host *host = slot->type->host;
    const bool is_done = record->term == slot->record.target_term;
    if (slot->phase == SLOT_COMING) {
        if (is_held && is_done) {
            slot_tell(slot, QVT_MOVE_ARRIVED);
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
        slot_tell(slot, QVT_MOVE_STAYED);
    } else {
        if (is_done && slot->phase == SLOT_RELEASING) {
            host->counts.report.actors_left += slot->move.actors;
        }
        slot_tell(slot, QVT_MOVE_LEFT);
    }
    host->arriving_bytes -= slot->move.total;
    buf_deinit(&slot->move.packets);
    deadlines_remove(&host->moves, &slot->due);
    slot->move = (struct move){.total = 0};
    slot->has_failed_save = false;
}

void slot_follow(struct slot *slot, const struct home_slot *record)
{
    const enum slot_phase next = phase_by(record, slot->type->host->incarnation);
    const bool is_held = next >= SLOT_HELD;
    /* Once the silo has asked for the release, the target may have run the actors. */
    const bool keeps_actors = is_held && slot->phase != SLOT_RELEASING;
    if (is_moving(slot->phase)) {
        end_move(slot, record, is_held);
    }
    slot->record = *record;
    slot_enter(slot, is_held ? SLOT_HELD : next);
    slot_each_actor(slot, keeps_actors ? actor_settle : actor_drop);
    if (next == SLOT_STOPPING) {
        slot_enter(slot, SLOT_STOPPING);
        slot_each_actor(slot, count_actor);
        slot_tell(slot, QVT_MOVE_BEGUN);
        slot_each_actor(slot, actor_settle);
        move_hurry(slot);
    }
}
