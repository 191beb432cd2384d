#include <stdlib.h>

#include "server/mirror/key_list.h"
#include "server/record/silo_view.h"
#include "server/record/table.h"
#include "server/replica/replica_state.h"

bool replica_follow(struct replica *replica, struct change *change)
{
    int64_t now_us = replica_now_us(replica);
    replica_note_beginning(replica, change);
    replica_note_before(replica, change);
    qvt_status status = replica_is_emptied_by(replica, change) ? replica_empty(replica, change, now_us)
                                                               : registry_apply(replica->registry, change, now_us);
    if (status == QVT_OK) {
        replica->deleted_us = 0; /* of a deletion before this change */
        replica_note_after(replica, change);
        replica_settle_lost(replica, change);
        replica_follow_decisions(replica, change);
        replica_show_in_view(replica, change);
        if (replica->observer.on_change != NULL) {
            replica->observer.on_change(replica->observer.data, change);
        }
    } else {
        replica_reload(replica);
    }
    return status == QVT_OK;
}

/* ---- proposing ---- */

/* A refusal that cannot even be stored is answered at once. */
static void propose(struct replica *replica, struct flight *flight)
{
    qvt_error error;
    size_t before;
    (void)batch_changes(replica->batch, &before);
    flight->depends = before > 0;
    if (replica_check_step(replica, &flight->command, &error) != QVT_OK ||
        batch_propose(replica->batch, &flight->command, store_wall_us(replica->store), replica->entropy,
                      &flight->proposal, &error) != QVT_OK) {
        flight->refusal = malloc(sizeof *flight->refusal);
        if (flight->refusal == NULL) {
            flight_answer(replica, flight, &replica_no_memory);
            return;
        }
        *flight->refusal = error;
    }
    list_push_back(&replica->flying, &flight->link);
}

static bool has_room(const struct replica *replica)
{
    size_t count;
    (void)batch_changes(replica->batch, &count);
    return count < REPLICA_BATCH_CHANGES && batch_size_bytes(replica->batch) < REPLICA_BATCH_BYTES;
}

static enum command_kind kind_of(struct list *flight)
{
    return LIST_ENTRY(flight, struct flight, link)->command.kind;
}

static bool has_registration(const struct replica *replica)
{
    for (struct list *node = replica->flying.next; node != &replica->flying; node = node->next) {
        if (kind_of(node) == COMMAND_REGISTER_SILO) {
            return true;
        }
    }
    return false;
}

/* An expiry waits if the batch has a registration, which may be of the same silo: that renews the lease when it is
 * answered. The deletion of the cluster is alone in its batch. An operator's move and the end of a hold read the mirror,
 * so they come first. Lost decisions are put back alone. */
static bool needs_next_batch(const struct replica *replica)
{
    const struct list *flying = &replica->flying;
    enum command_kind next = kind_of(replica->queue.next);
    if (list_is_empty(flying)) {
        return false;
    }
    if (next == COMMAND_PUT_BACK || kind_of(flying->next) == COMMAND_PUT_BACK) {
        return true;
    }
    return next == COMMAND_MOVE_ACTOR || next == COMMAND_END_HOLD || next == COMMAND_DELETE_CLUSTER ||
           kind_of(flying->next) == COMMAND_DELETE_CLUSTER || (next == COMMAND_EXPIRE && has_registration(replica));
}

/* ---- the append's outcomes ---- */

static void note_company(struct replica *replica)
{
    if (!store_is_shared(replica->store)) {
        int64_t now_us = replica_now_us(replica);
        gather_append_ended(&replica->gather, list_count(&replica->flying, REPLICA_BATCH_CHANGES),
                            list_count(&replica->queue, REPLICA_BATCH_CHANGES), REPLICA_BATCH_CHANGES,
                            now_us - replica->append_us, now_us);
    }
}

/* error: committed all the same, but those who asked must not rely on it. */
static void on_appended(struct replica *replica, const qvt_error *error)
{
    size_t count;
    struct change *const *changes = batch_changes(replica->batch, &count);
    note_company(replica);
    for (size_t i = 0; i < count; i++) {
        if (!replica_follow(replica, changes[i])) {
            break;
        }
    }
    replica_end_batch(replica);
    replica_settle(replica, error);
}

static void on_conflict(struct replica *replica, struct change *const *missed, size_t count)
{
    bool follows = count > 0;
    for (size_t i = 0; follows && i < count; i++) {
        bool new = missed[i]->position.revision > registry_head(replica->registry)->revision;
        follows = !new || replica_follow(replica, missed[i]);
    }
    replica_end_batch(replica);
    replica_requeue(replica);
    if (!follows) {
        replica_reload(replica);
    }
}

/* Silos of an expiry renewed in time: that command did nothing, the others are proposed again. */
static void on_unmet(struct replica *replica)
{
    struct list expiries;
    list_init(&expiries);
    replica_end_batch(replica);
    for (struct list *node = replica->flying.next; node != &replica->flying;) {
        struct flight *flight = LIST_ENTRY(node, struct flight, link);
        node = node->next;
        if (flight->command.kind == COMMAND_EXPIRE) {
            list_remove(&flight->link);
            list_push_back(&expiries, &flight->link);
        }
    }
    replica_requeue(replica);
    while (!list_is_empty(&expiries)) {
        struct flight *flight = flight_take_first(&expiries);
        proposal_deinit(&flight->proposal);
        flight->proposal.position = *registry_head(replica->registry);
        flight_answer(replica, flight, NULL);
    }
}

static void on_uncertain(struct replica *replica)
{
    qvt_error error;
    (void)qvt_error_set(&error, QVT_UNAVAILABLE, "UNCERTAIN",
                        "whether the write was committed cannot be known; repeating it with its request_id is safe");
    replica_end_batch(replica);
    replica_settle(replica, &error);
    replica_reload(replica);
}

/* The last thing that the answer to an append or a check does. */
static void go_on(struct replica *replica)
{
    if (replica->phase == REPLICA_CLOSING) {
        /* What a conflict put back into the queue is not flushed any more. */
        replica_refuse_closing(replica);
    } else {
        replica_wake(replica); /* the outcomes may change what is due */
    }
    replica_leave(replica);
}

static void on_append(void *data, enum store_append_outcome outcome, struct change *const *missed, size_t missed_count,
                      const qvt_error *error)
{
    struct replica *replica = data;
    replica_enter(replica);
    replica->asked--;
    if (outcome != STORE_FAILED && outcome != STORE_UNCERTAIN) {
        replica_answered(replica);
    }
    switch (outcome) {
    case STORE_APPENDED: on_appended(replica, error); break;
    case STORE_CONFLICT: on_conflict(replica, missed, missed_count); break;
    case STORE_UNMET: on_unmet(replica); break;
    case STORE_FAILED:
        replica_end_batch(replica);
        replica_settle(replica, error);
        break;
    case STORE_UNCERTAIN: on_uncertain(replica); break;
    }
    replica_sync_settle(replica);
    go_on(replica);
}

static void fail_all(struct replica *replica)
{
    replica_end_batch(replica);
    replica_settle(replica, &replica_no_memory);
    replica_refuse_all(replica, &replica_no_memory);
}

/* ---- refusals and no-ops: answers about the head ---- */

static void on_head(void *data, qvt_status status, const struct position *head)
{
    struct replica *replica = data;
    replica_enter(replica);
    replica->asked--;
    replica->checking = false;
    if (status != QVT_OK) {
        qvt_error error;
        replica_refusal(&error, "STORE_UNAVAILABLE", "the store does not answer");
        replica_requeue(replica);
        replica_refuse_all(replica, &error);
    } else if (position_equal(head, &replica->expected)) {
        replica_answered(replica);
        if (replica->lacked_upgrades == store_lacks_upgrades(replica->log)) {
            replica_settle(replica, NULL);
        } else {
            replica_requeue(replica);
        }
    } else {
        replica_answered(replica);
        replica_requeue(replica);
        if (replica->phase == REPLICA_READY) {
            replica_judge_head(replica, &replica->expected, head);
        }
    }
    go_on(replica);
}

static void answer_unchanged(struct replica *replica)
{
    replica_end_batch(replica);
    if (!store_is_shared(replica->store)) {
        replica_settle(replica, NULL);
        replica_wake_for_queue(replica);
        return;
    }
    replica->expected = *registry_head(replica->registry);
    replica->checking = true;
    replica->asked++;
    store_head(replica->log, on_head, replica);
}

bool replica_is_behind(struct replica *replica)
{
    if (replica->behind.revision <= registry_head(replica->registry)->revision) {
        replica->behind.revision = 0;
        return false;
    }
    if (replica->behind_us <= replica_now_us(replica)) {
        replica->behind.revision = 0;
        replica_reload(replica);
    }
    return true;
}

/* For company, or for another replica's turn: what would be decided in that has to be decided again. */
static bool must_wait(struct replica *replica)
{
    int64_t now_us = replica_now_us(replica);
    if (store_turn_us(replica->log) > now_us) {
        replica->flush_us = store_turn_us(replica->log);
    } else if (gather_waits(&replica->gather, now_us)) {
        replica->flush_us = replica->gather.until_us;
    }
    return replica->flush_us != INT64_MAX;
}

/* Only a forced deletion can meet many silos. The writes behind it wait, so that the keys stay as they are. */
static bool prepares_deletion(struct replica *replica)
{
    enum { KEYS_A_TURN = 4000 };
    const struct command *next = &LIST_ENTRY(replica->queue.next, struct flight, link)->command;
    const bool prepares = next->kind == COMMAND_DELETE_CLUSTER && next->delete_cluster->force &&
                          registry_list_some_keys(replica->registry, KEYS_A_TURN);
    if (prepares) {
        replica->flush_us = replica_now_us(replica);
        replica_wake(replica);
    }
    return prepares;
}

void replica_flush(struct replica *replica)
{
    replica->flush_us = INT64_MAX;
    if (replica->batch != NULL || replica->checking || list_is_empty(&replica->queue) || replica_is_behind(replica) ||
        must_wait(replica) || prepares_deletion(replica)) {
        return;
    }
    if (batch_new(&replica->batch, replica->registry) != QVT_OK) {
        fail_all(replica);
        return;
    }
    replica->lacked_upgrades = store_lacks_upgrades(replica->log);
    if (replica->lacked_upgrades) {
        batch_leave_out_upgrades(replica->batch);
    }
    while (!list_is_empty(&replica->queue) && has_room(replica) && !needs_next_batch(replica)) {
        propose(replica, flight_take_first(&replica->queue));
    }
    size_t count;
    (void)batch_changes(replica->batch, &count);
    if (count == 0) {
        answer_unchanged(replica);
    } else if (replica_prepare_append(replica) == QVT_OK) {
        replica->append_us = replica_now_us(replica);
        replica->asked++;
        store_append(replica->log, &replica->append, on_append, replica);
    } else {
        fail_all(replica);
    }
}
