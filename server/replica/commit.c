#include <stdlib.h>

#include "server/mirror/key_list.h"
#include "server/record/silo_view.h"
#include "server/record/table.h"
#include "server/replica/replica_state.h"

/* ---- answering commands ---- */

const qvt_error replica_no_memory = {.status = QVT_NO_MEMORY, .message = "out of memory"};

void replica_refusal(qvt_error *error, const char *reason, const char *why)
{
    (void)qvt_error_set(error, QVT_UNAVAILABLE, reason, "%s", why);
    error->retry_delay_ms = RETRY_DELAY_MS;
}

size_t list_count(const struct list *list, size_t most)
{
    size_t count = 0;
    for (struct list *node = list->next; node != list && count < most; node = node->next) {
        count++;
    }
    return count;
}

/* Calls back and frees; error NULL: OK with the proposal's record. */
static void answer_pending(struct replica *replica, struct pending *pending, const qvt_error *error)
{
    struct replica_outcome outcome = {
        .status = error == NULL ? QVT_OK : error->status,
        .error = error,
        .position = *registry_head(replica->registry),
        .image = NULL,
    };
    if (error == NULL) {
        outcome.position = pending->proposal.position;
        outcome.image = pending->proposal.image;
        outcome.changed = pending->proposal.change != NULL;
    }
    if (error == NULL && pending->command.kind == COMMAND_REGISTER_SILO) {
        replica_note_origin(replica, pending->command.register_silo);
    }
    pending->on_outcome(pending->data, &outcome);
    proposal_deinit(&pending->proposal);
    free(pending->refusal);
    free(pending);
}

/* Calls back and frees; error NULL: OK with the proposal's record. */
static struct pending *take_first_pending(struct list *list)
{
    struct pending *pending = LIST_ENTRY(list->next, struct pending, link);
    list_remove(&pending->link);
    return pending;
}

/* Registering again without a change is a sign of life as well. */
static void renew_unchanged(struct replica *replica, const struct pending *pending)
{
    struct registry_silo room;
    bool unchanged = pending->refusal == NULL && pending->proposal.change == NULL && pending->proposal.image != NULL;
    if (pending->command.kind != COMMAND_REGISTER_SILO || !unchanged) {
        return;
    }
    const struct registry_silo *asked = silo_view_of(pending->proposal.image, &room);
    const struct registry_silo *silo = asked == NULL ? NULL : registry_silo(replica->registry, asked->id);
    if (silo != NULL && silo->incarnation == asked->incarnation && silo->status != PLACEMENT_DEAD) {
        replica_hear_again(replica, silo);
    }
}

/* In front of the queue, in their order; what was proposed is dropped. */
static void requeue(struct replica *replica, struct list *commands)
{
    while (!list_is_empty(commands)) {
        struct pending *pending = LIST_ENTRY(commands->prev, struct pending, link);
        list_remove(&pending->link);
        proposal_deinit(&pending->proposal);
        free(pending->refusal);
        pending->refusal = NULL;
        list_push_front(&replica->queue, &pending->link);
    }
}

/* All that fly back in front of the queue. */
static void requeue_proposed(struct replica *replica)
{
    requeue(replica, &replica->proposed);
}

/* Answers all that fly. With `error` set, what depends on the failed append gets it; refusals and no-ops that did not
 * depend keep their own answer, or are proposed again where the head they speak of was not checked. */
static void answer_proposed(struct replica *replica, const qvt_error *error)
{
    struct list done;
    struct list again;
    bool unchecked = error != NULL && store_is_shared(replica->store);
    list_init(&done);
    list_init(&again);
    while (!list_is_empty(&replica->proposed)) {
        struct pending *pending = take_first_pending(&replica->proposed);
        bool failed = error != NULL && (pending->depends || pending->proposal.change != NULL);
        list_push_back(unchecked && !failed ? &again : &done, &pending->link);
    }
    requeue(replica, &again);
    while (!list_is_empty(&done)) {
        struct pending *pending = take_first_pending(&done);
        bool failed = error != NULL && (pending->depends || pending->proposal.change != NULL);
        if (!failed) {
            renew_unchanged(replica, pending);
        }
        answer_pending(replica, pending, failed ? error : pending->refusal);
    }
}

void replica_refuse_all(struct replica *replica, const qvt_error *error)
{
    struct list all;
    list_init(&all);
    while (!list_is_empty(&replica->queue)) {
        list_push_back(&all, &take_first_pending(&replica->queue)->link);
    }
    while (!list_is_empty(&all)) {
        answer_pending(replica, take_first_pending(&all), error);
    }
}

void replica_refuse_closing(struct replica *replica)
{
    qvt_error error;
    replica_refusal(&error, "SHUTTING_DOWN", "the tracker is stopping");
    replica_refuse_all(replica, &error);
}

/* ---- what an append does to leases ---- */

/* What an append does to leases: which it grants, which end with it, and which must be over. */

/* Whoever registers gets a full lease with the commit; the incarnation before loses its own. last: the silo as the batch
 * leaves it, or NULL. */
static void add_registered(struct replica *replica, const struct registry_silo *silo, const struct registry_silo *last)
{
    const struct registry_silo *old = registry_silo(replica->registry, silo->id);
    if (old != NULL && old->status != PLACEMENT_DEAD && old->incarnation != silo->incarnation) {
        replica->ends[replica->append.end_count++] = old->incarnation;
    }
    /* A later change of the batch may have superseded or deleted the silo. */
    if (last != NULL && last->incarnation == silo->incarnation) {
        replica->grants[replica->append.grant_count++] = (struct store_lease){silo->incarnation, silo->lease_ttl_ms};
    }
}

static void add_put(struct replica *replica, const struct change *change, struct image *image)
{
    const struct registry_silo *silo = image_silo(image);
    if (silo == NULL) { /* a record of another kind */
        return;
    }
    if (silo->status == PLACEMENT_DEAD) {
        replica->ends[replica->append.end_count++] = silo->incarnation;
    }
    if (change->event == CHANGE_SILO_EXPIRED) {
        replica->lapsed[replica->append.lapsed_count++] = silo->incarnation;
    } else if (change->event == CHANGE_SILO_REGISTERED && image == change->puts[0] && silo->status != PLACEMENT_DEAD) {
        /* The other puts are silos that it displaced. */
        add_registered(replica, silo, batch_silo(replica->batch, silo->id));
    }
}

/* The silo may be alive, if its cluster is deleted. Where the store is not shared, replica_end_lease ends the lease. */
static void add_deleted(struct replica *replica, qvt_slice silo_id)
{
    const struct registry_silo *silo = registry_silo(replica->registry, silo_id);
    if (silo != NULL && silo->status != PLACEMENT_DEAD) {
        replica->ends[replica->append.end_count++] = silo->incarnation;
    }
}

/* A put or a deletion may end the lease of its own incarnation, and a registration that of the one before. */
static bool allocate_leases(struct replica *replica, size_t changes, size_t records)
{
    replica->grants = malloc((changes + 1) * sizeof *replica->grants);
    replica->lapsed = malloc((records + 1) * sizeof *replica->lapsed);
    replica->ends = malloc((records + changes + 1) * sizeof *replica->ends);
    return replica->grants != NULL && replica->lapsed != NULL && replica->ends != NULL;
}

/* Makes replica->append from the batch. NO_MEMORY. */
static qvt_status prepare_append(struct replica *replica)
{
    size_t count;
    size_t records = 0;
    struct change *const *changes = batch_changes(replica->batch, &count);
    for (size_t i = 0; i < count; i++) {
        records += changes[i]->put_count + changes[i]->delete_count;
    }
    if (!allocate_leases(replica, count, records)) {
        return QVT_NO_MEMORY;
    }
    replica->expected = *registry_head(replica->registry);
    replica->append = (struct store_append){
        .expected = &replica->expected,
        .changes = changes,
        .change_count = count,
        .grants = replica->grants,
        .ends = replica->ends,
        .lapsed = replica->lapsed,
        .keep_from = replica_keep_from(replica),
    };
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < changes[i]->put_count; k++) {
            add_put(replica, changes[i], changes[i]->puts[k]);
        }
        for (size_t k = 0; store_is_shared(replica->store) && k < changes[i]->delete_count; k++) {
            if (changes[i]->deletes[k].kind == RECORD_SILO) {
                add_deleted(replica, changes[i]->deletes[k].key);
            }
        }
    }
    return QVT_OK;
}

/* Frees the batch and its append. */
static void end_batch(struct replica *replica)
{
    batch_free(replica->batch);
    free(replica->grants);
    free(replica->lapsed);
    free(replica->ends);
    replica->batch = NULL;
    replica->grants = NULL;
    replica->lapsed = replica->ends = NULL;
}

/* ---- applying a change ---- */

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
static void propose(struct replica *replica, struct pending *pending)
{
    qvt_error error;
    size_t before;
    (void)batch_changes(replica->batch, &before);
    pending->depends = before > 0;
    if (replica_check_step(replica, &pending->command, &error) != QVT_OK ||
        batch_propose(replica->batch, &pending->command, store_wall_us(replica->store), replica->entropy,
                      &pending->proposal, &error) != QVT_OK) {
        pending->refusal = malloc(sizeof *pending->refusal);
        if (pending->refusal == NULL) {
            answer_pending(replica, pending, &replica_no_memory);
            return;
        }
        *pending->refusal = error;
    }
    list_push_back(&replica->proposed, &pending->link);
}

static bool has_room(const struct replica *replica)
{
    size_t count;
    (void)batch_changes(replica->batch, &count);
    return count < REPLICA_BATCH_CHANGES && batch_size_bytes(replica->batch) < REPLICA_BATCH_BYTES;
}

static enum command_kind kind_of(struct list *pending)
{
    return LIST_ENTRY(pending, struct pending, link)->command.kind;
}

static bool has_registration(const struct replica *replica)
{
    for (struct list *node = replica->proposed.next; node != &replica->proposed; node = node->next) {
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
    const struct list *proposed = &replica->proposed;
    enum command_kind next = kind_of(replica->queue.next);
    if (list_is_empty(proposed)) {
        return false;
    }
    if (next == COMMAND_PUT_BACK || kind_of(proposed->next) == COMMAND_PUT_BACK) {
        return true;
    }
    return next == COMMAND_MOVE_ACTOR || next == COMMAND_END_HOLD || next == COMMAND_DELETE_CLUSTER ||
           kind_of(proposed->next) == COMMAND_DELETE_CLUSTER || (next == COMMAND_EXPIRE && has_registration(replica));
}

/* ---- the append's outcomes ---- */

static void begin_append_delay(struct replica *replica)
{
    if (!store_is_shared(replica->store)) {
        int64_t now_us = replica_now_us(replica);
        append_delay_begin(&replica->append_delay, list_count(&replica->proposed, REPLICA_BATCH_CHANGES),
                           list_count(&replica->queue, REPLICA_BATCH_CHANGES), REPLICA_BATCH_CHANGES,
                           now_us - replica->append_us, now_us);
    }
}

/* error: committed all the same, but those who asked must not rely on it. */
static void on_appended(struct replica *replica, const qvt_error *error)
{
    size_t count;
    struct change *const *changes = batch_changes(replica->batch, &count);
    begin_append_delay(replica);
    for (size_t i = 0; i < count; i++) {
        if (!replica_follow(replica, changes[i])) {
            break;
        }
    }
    end_batch(replica);
    answer_proposed(replica, error);
}

static void on_conflict(struct replica *replica, struct change *const *missed, size_t count)
{
    bool follows = count > 0;
    for (size_t i = 0; follows && i < count; i++) {
        bool new = missed[i]->position.revision > registry_head(replica->registry)->revision;
        follows = !new || replica_follow(replica, missed[i]);
    }
    end_batch(replica);
    requeue_proposed(replica);
    if (!follows) {
        replica_reload(replica);
    }
}

/* Silos of an expiry renewed in time: that command did nothing, the others are proposed again. */
static void on_unmet(struct replica *replica)
{
    struct list expiries;
    list_init(&expiries);
    end_batch(replica);
    for (struct list *node = replica->proposed.next; node != &replica->proposed;) {
        struct pending *pending = LIST_ENTRY(node, struct pending, link);
        node = node->next;
        if (pending->command.kind == COMMAND_EXPIRE) {
            list_remove(&pending->link);
            list_push_back(&expiries, &pending->link);
        }
    }
    requeue_proposed(replica);
    while (!list_is_empty(&expiries)) {
        struct pending *pending = take_first_pending(&expiries);
        proposal_deinit(&pending->proposal);
        pending->proposal.position = *registry_head(replica->registry);
        answer_pending(replica, pending, NULL);
    }
}

static void on_uncertain(struct replica *replica)
{
    qvt_error error;
    (void)qvt_error_set(&error, QVT_UNAVAILABLE, "UNCERTAIN",
                        "whether the write was committed cannot be known; repeating it with its request_id is safe");
    end_batch(replica);
    answer_proposed(replica, &error);
    replica_reload(replica);
}

/* The last thing that the answer to an append or a check does. */
static void finish_callback(struct replica *replica)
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
        end_batch(replica);
        answer_proposed(replica, error);
        break;
    case STORE_UNCERTAIN: on_uncertain(replica); break;
    }
    replica_sync_settle(replica);
    finish_callback(replica);
}

static void fail_all(struct replica *replica)
{
    end_batch(replica);
    answer_proposed(replica, &replica_no_memory);
    replica_refuse_all(replica, &replica_no_memory);
}

/* ---- refusals and no-ops: answers about the head ---- */

static void on_head(void *data, qvt_status status, const struct position *head)
{
    struct replica *replica = data;
    replica_enter(replica);
    replica->asked--;
    replica->confirming = false;
    if (status != QVT_OK) {
        qvt_error error;
        replica_refusal(&error, "STORE_UNAVAILABLE", "the store does not answer");
        requeue_proposed(replica);
        replica_refuse_all(replica, &error);
    } else if (position_equal(head, &replica->expected)) {
        replica_answered(replica);
        if (replica->lacked_upgrades == store_lacks_upgrades(replica->log)) {
            answer_proposed(replica, NULL);
        } else {
            requeue_proposed(replica);
        }
    } else {
        replica_answered(replica);
        requeue_proposed(replica);
        if (replica->phase == REPLICA_READY) {
            replica_judge_head(replica, &replica->expected, head);
        }
    }
    finish_callback(replica);
}

static void answer_unchanged(struct replica *replica)
{
    end_batch(replica);
    if (!store_is_shared(replica->store)) {
        answer_proposed(replica, NULL);
        replica_wake_for_queue(replica);
        return;
    }
    replica->expected = *registry_head(replica->registry);
    replica->confirming = true;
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
    } else if (append_delay_lasts(&replica->append_delay, now_us)) {
        replica->flush_us = replica->append_delay.until_us;
    }
    return replica->flush_us != INT64_MAX;
}

/* Only a forced deletion can meet many silos. The writes behind it wait, so that the keys stay as they are. */
static bool prepares_deletion(struct replica *replica)
{
    enum { KEYS_A_TURN = 4000 };
    const struct command *next = &LIST_ENTRY(replica->queue.next, struct pending, link)->command;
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
    if (replica->batch != NULL || replica->confirming || list_is_empty(&replica->queue) || replica_is_behind(replica) ||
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
        propose(replica, take_first_pending(&replica->queue));
    }
    size_t count;
    (void)batch_changes(replica->batch, &count);
    if (count == 0) {
        answer_unchanged(replica);
    } else if (prepare_append(replica) == QVT_OK) {
        replica->append_us = replica_now_us(replica);
        replica->asked++;
        store_append(replica->log, &replica->append, on_append, replica);
    } else {
        fail_all(replica);
    }
}

/* ---- the queue ---- */

/* While the mirror is loaded anew commands wait for it, but not for a store that is away. */
static bool may_wait(const struct replica *replica, qvt_error *error)
{
    if (replica->phase == REPLICA_READY || !replica_is_degraded(replica)) {
        return true;
    }
    replica_refusal(error, "STORE_UNAVAILABLE", "the store does not answer");
    return false;
}

void replica_submit(struct replica *replica, const struct command *command, replica_on_outcome on_outcome, void *data)
{
    qvt_error refusal;
    bool refused = replica_ready(replica, &refusal) != QVT_OK || !may_wait(replica, &refusal);
    struct pending *pending = refused ? NULL : malloc(sizeof *pending);
    if (pending == NULL) {
        const qvt_error *error = refused ? &refusal : &replica_no_memory;
        struct replica_outcome outcome = {
            .status = error->status, .error = error, .position = *registry_head(replica->registry)};
        on_outcome(data, &outcome);
        return;
    }
    *pending = (struct pending){.command = *command, .on_outcome = on_outcome, .data = data};
    if (command->kind == COMMAND_PLAN_HOMES || command->kind == COMMAND_PUT_BACK) {
        list_push_front(&replica->queue, &pending->link);
    } else {
        list_push_back(&replica->queue, &pending->link);
    }
    append_delay_count_command(&replica->append_delay);
    replica_wake(replica);
}
