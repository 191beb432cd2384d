/* Every 100 ms, the judge checks the owners of all slots, and posts numbered messages on each silo. For each message,
 * the actor makes a conditional write to a simulated database. The actor's only state in memory is the last etag that
 * it saw. So an etag mismatch shows that another copy of the actor has run, or that a move has lost state.
 *
 * The judge also checks each change of the slots in the store. */
#include "tests/simulation/homes_judge.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "client/lib/host/homes/state.h"
#include "tests/simulation/world.h"

#define BROKEN(judge, ...) world_report_broken_rule((judge)->world, __VA_ARGS__)

enum { SEND_EVERY_US = 100000, ACTORS_A_ROUND = 8, TIMER_MS = 1000, RECENT_US = 2500000, LOAD_REST_US = 60000000 };

static int64_t now_us(const struct homes_judge *judge)
{
    return judge->world->timeline.now_us;
}

/* Returns true if an unnoticed loss of data excuses two owners of a slot. The excuse then lasts for the whole story,
 * so call this only after finding a violation. */
static bool excuse_by_unnoticed_loss(struct homes_judge *judge)
{
    judge->acted_on_unnoticed_loss |= judge->world->is_loss_unnoticed;
    return judge->acted_on_unnoticed_loss;
}

static bool must_have_one_owner(struct homes_judge *judge)
{
    return judge->type.without_lease == QVT_WITHOUT_LEASE_STOP && !excuse_by_unnoticed_loss(judge);
}

/* ---- the actors ---- */

static struct homes_judge *judge_of(const qvt_homed_actor *actor)
{
    return &((struct homed_silo *)actor->data)->world->homes;
}

static struct stored_actor *stored_state_of(const qvt_homed_actor *actor)
{
    return &judge_of(actor)->actors[strtoul(actor->actor_id, NULL, 10)];
}

static qvt_status restore_actor(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    actor->object = malloc(sizeof(uint64_t));
    QVT_ASSERT(actor->object != NULL);
    memcpy(actor->object, state != NULL ? (const void *)state->bytes.data : &stored_state_of(actor)->etag,
           sizeof(uint64_t));
    judge_of(actor)->arrivals += state != NULL;
    return state != NULL ? QVT_OK : qvt_homed_set_timer(actor, "tick", TIMER_MS, TIMER_MS);
}

/* Writes to the simulated database. Rules: the actor's state includes every acknowledged write, and a new owner has a
 * higher term than the previous one. */
static qvt_status write_to_database(const qvt_homed_actor *actor)
{
    const struct homed_silo *silo = actor->data;
    struct homes_judge *judge = judge_of(actor);
    struct stored_actor *stored = stored_state_of(actor);
    uint64_t *etag = actor->object;

    if (*etag != stored->etag) {
        if (must_have_one_owner(judge)) {
            BROKEN(judge, "actor %s runs on %s without an acknowledged effect", actor->actor_id, silo->self.key);
        }
        return QVT_ABORTED;
    }

    if (actor->term < stored->term + (silo->process != stored->process) && must_have_one_owner(judge)) {
        BROKEN(judge, "actor %s runs on %s under the term %" PRIu64 ", after %" PRIu64, actor->actor_id, silo->self.key,
               actor->term, stored->term);
    }

    *etag = ++stored->etag;
    stored->term = actor->term;
    stored->process = silo->process;
    return QVT_OK;
}

/* Rule: the host hands each message's context back to the application only once. */
static void mark_answered_once(struct homes_judge *judge, struct sent_message *sent)
{
    if (sent->is_answered) {
        BROKEN(judge, "message %td is answered twice", sent - judge->messages);
    }
    sent->is_answered = true;
}

/* Rules: no message is handled twice. An actor handles the messages from one process in the order in which they were
 * posted. */
static qvt_status handle_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    struct homes_judge *judge = judge_of(actor);
    struct stored_actor *stored = stored_state_of(actor);
    uint32_t number;
    if (message->context != NULL) {
        mark_answered_once(judge, message->context);
    }

    QVT_TRY(write_to_database(actor));
    if (message->timer != NULL) {
        stored->ticked_us = now_us(judge);
        return QVT_OK;
    }

    memcpy(&number, message->bytes.data, sizeof number);
    struct sent_message *sent = &judge->messages[number];
    if ((sent->is_handled || number < stored->last_message[sent->process]) && must_have_one_owner(judge)) {
        BROKEN(judge, "actor %s handles message %" PRIu32 " %s", actor->actor_id, number,
               sent->is_handled ? "twice" : "out of order");
    }

    sent->is_handled = true;
    stored->last_message[sent->process] = number;
    stored->handled_us = now_us(judge);
    return QVT_OK;
}

/* Saves an actor before a move. During faults, 5 % of the saves fail, so that the silo must abandon the move. */
static qvt_status save_actor(qvt_homed_actor *actor)
{
    struct world *world = judge_of(actor)->world;
    if (!world->faults_are_over && dice_per_mille(&world->dice, 50)) {
        return QVT_UNAVAILABLE;
    }
    QVT_TRY(write_to_database(actor));
    return qvt_homed_pack(actor, &(qvt_homed_state){.bytes = qvt_slice_make(actor->object, sizeof(uint64_t))});
}

static void free_actor(qvt_homed_actor *actor)
{
    free(actor->object);
}

void homes_judge_note_returned_message(void *silo, const qvt_returned_message *message, uint64_t holder)
{
    struct sent_message *sent = message->context;
    (void)holder;
    if (sent == NULL) {
        return; /* The message moved here with its actor, and the original silo has already returned its context. */
    }
    mark_answered_once(&((struct homed_silo *)silo)->world->homes, sent);
    sent->has_travelled = message->has_travelled;
}

/* ---- slots ---- */

/* Rule: at most one silo with a valid lease runs the actors of a slot. Returns how many slots have such a silo. */
static uint32_t check_and_count_owned_slots(struct homes_judge *judge, bool is_end)
{
    const struct world *world = judge->world;
    const struct homed_silo *owners[HOME_SLOTS] = {NULL};
    uint32_t owned = 0;

    for (const struct homed_silo *silo = world->homed_silos; silo < world->homed_silos + world->silo_count; silo++) {
        if (silo->host == NULL || silo->is_leaving || !host_has_lease(silo->host)) {
            continue;
        }

        const struct slot *slots = silo->host->types[0].slots;
        for (uint32_t i = 0; i < HOME_SLOTS; i++) {
            if (!slot_runs_actors(&slots[i])) {
                continue;
            }
            if (owners[i] != NULL && (is_end || !excuse_by_unnoticed_loss(judge))) {
                BROKEN(judge, "%s and %s both hold slot %" PRIu32, owners[i]->self.key, silo->self.key, i);
            }
            owned += owners[i] == NULL;
            owners[i] = silo;
        }
    }
    return owned;
}

/* Rule: balancing by load or health does not move a pinned slot, or a slot that it has moved in the last minute. */
static void check_balancing_move(struct homes_judge *judge, const struct home_slot *before, const struct home_slot *now)
{
    const bool begins = before->target == 0 && now->target != 0 && now->term == before->term;
    if (!begins || now->counts_for == 0 || now->is_pinned || now->is_cancelled) {
        return;
    }
    judge->load_moves++;
    if (before->is_pinned || (before->counts_for != 0 && now->target_term - now->term < LOAD_REST_US)) {
        BROKEN(judge, "a slot that %s moves because of load", before->is_pinned ? "is pinned" : "has just moved");
    }
}

/* Rule: the terms of a slot only grow. The slot's holder or target changes only together with a higher term. */
static void check_slot_changes(struct homes_judge *judge, const struct change *change, const struct image *image)
{
    const struct image *old = store_model_find_record(&judge->world->store, RECORD_KIND_HOMES, image_key(image));
    struct home_slot before[HOME_BLOCK_SLOTS], now[HOME_BLOCK_SLOTS];
    bool is_read = home_block_read(old == NULL ? qvt_slice_make(NULL, 0) : image_value(old), before) &&
                   home_block_read(image_value(image), now);
    QVT_ASSERT(is_read);

    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
        /* A registration only restores moves that the store has lost. The judge checked those when they began. */
        if (change->event != CHANGE_EVENT_SILO_REGISTERED) {
            check_balancing_move(judge, &before[i], &now[i]);
        }
        bool has_other_silos = now[i].holder != before[i].holder || now[i].target != before[i].target;
        if (has_other_silos ? !home_slot_is_newer(&now[i], &before[i]) : home_slot_is_newer(&before[i], &now[i])) {
            BROKEN(judge, "slot %" PRIu32 " of block %s changes without a higher term", i,
                   (const char *)image_key(image).data);
        }
    }
}

void homes_judge_check_change(struct homes_judge *judge, const struct change *change)
{
    judge->acted_on_unnoticed_loss |= judge->world->is_loss_unnoticed;
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_HOMES) {
            check_slot_changes(judge, change, change->puts[i]);
        }
    }
}

/* ---- sending messages ---- */

static void send_message(struct homes_judge *judge, struct homed_silo *silo, uint32_t actor)
{
    char actor_id[12];
    uint32_t number = judge->message_count++;
    QVT_ASSERT(number < HOMES_MESSAGES && silo->process < HOMES_PROCESSES);
    (void)snprintf(actor_id, sizeof actor_id, "%" PRIu32, actor);
    judge->messages[number].process = (uint8_t)silo->process;
    qvt_status status =
        host_post(silo->host, HOMED_TYPE, actor_id, qvt_slice_make(&number, sizeof number), &judge->messages[number]);
    QVT_ASSERT(status == QVT_OK);
    homed_silo_wake(silo);
}

static void check_owners_and_send_messages(struct event *event)
{
    struct homes_judge *judge = LIST_ENTRY(event, struct homes_judge, next);
    struct world *world = judge->world;
    uint32_t first = (uint32_t)(now_us(judge) / SEND_EVERY_US * ACTORS_A_ROUND % HOMES_ACTORS);
    (void)check_and_count_owned_slots(judge, false);

    for (unsigned i = 0; i < world->silo_count; i++) {
        for (uint32_t k = 0; k < ACTORS_A_ROUND && homed_silo_is_responsive(&world->homed_silos[i]); k++) {
            send_message(judge, &world->homed_silos[i], first + k);
        }
    }
    timeline_schedule(&world->timeline, event, now_us(judge) + SEND_EVERY_US);
}

void homes_judge_init(struct homes_judge *judge, struct world *world)
{
    qvt_without_lease without_lease =
        dice_per_mille(&world->dice, 850) ? QVT_WITHOUT_LEASE_STOP : QVT_WITHOUT_LEASE_CONTINUE;
    judge->world = world;
    judge->type = (qvt_homed_type){HOMED_TYPE, without_lease, restore_actor, handle_message, save_actor, free_actor};
    judge->next = (struct event){.index = EVENT_NONE, .run = check_owners_and_send_messages};
    timeline_schedule(&world->timeline, &judge->next, now_us(judge));
}

/* Rules: in the end every slot has one owner, every actor gets messages and its timer, and no move has lost a
 * message. */
void homes_judge_check_end(struct homes_judge *judge)
{
    uint32_t owned = check_and_count_owned_slots(judge, true);
    if (owned < HOME_SLOTS) {
        BROKEN(judge, "only %" PRIu32 " slots have an owner when nothing is wrong", owned);
    }

    for (uint32_t i = 0; i < HOMES_ACTORS; i++) {
        const struct stored_actor *stored = &judge->actors[i];
        if (stored->handled_us < now_us(judge) - RECENT_US || stored->ticked_us < now_us(judge) - RECENT_US) {
            BROKEN(judge, "actor %" PRIu32 " gets no messages or has lost its timer when nothing is wrong", i);
        }
    }

    for (uint32_t i = 0; i + ACTORS_A_ROUND * WORLD_WATCHES < judge->message_count; i++) {
        const struct sent_message *sent = &judge->messages[i];
        if (!sent->is_answered || (sent->has_travelled && !sent->is_handled && !judge->may_lose_messages)) {
            BROKEN(judge, "message %" PRIu32 " is lost", i);
        }
    }
}
