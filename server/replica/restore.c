/* The store was emptied. A replica that knows the cluster makes it anew: one change brings back every record that is no
 * silo, and the silos register again.
 *
 * Somebody who knew nothing of the cluster may be faster: another replica that had just started, and took a write. Then
 * this replica loads the new history like any other, keeps the policies of the old one aside, and puts them back by a
 * command. What the new history says of a record is newer and stays. put_back.c brings back the marks and drains of
 * silos in both cases, and in the second case also the rollouts and the audit log.
 *
 * `qvtctl store reset` empties a cluster on purpose: its history begins with CLUSTER_CREATED at revision 1, which
 * nobody else writes there, and nothing is put back. A replica that knew the cluster begins above its own revision. The
 * beginning stays in the store until all replicas had the time to see it, however many silos register meanwhile. For
 * one that comes back after it was trimmed nothing is put back. */
#include <stdlib.h>

#include "base/check.h"
#include "server/mirror/drain_view.h"
#include "server/mirror/rollout_record.h"
#include "server/replica/replica_state.h"

/* ---- what the store lost and this replica still knows ---- */

const struct change *replica_find_anew(const struct replica *replica, const struct store_snapshot *snapshot)
{
    const struct position *mine = registry_head(replica->registry);
    if (!replica->loaded || !store_is_shared(replica->store) || mine->revision == 0 || snapshot->history_count == 0 ||
        strcmp(mine->store_id, snapshot->head.store_id) == 0) {
        return NULL;
    }
    const struct change *first = snapshot->history[0];
    bool knew = first->event == CHANGE_CLUSTER_CREATED;
    return knew == (first->position.revision > 1) ? first : NULL;
}

/* Longer than a replica needs to connect again and to look at the head. */
#define BEGINNING_KEPT_US INT64_C(10000000)

void replica_note_beginning(struct replica *replica, const struct change *change)
{
    if (change->event == CHANGE_CLUSTER_DELETED || replica_is_reset(change)) {
        replica->found_empty = false;
    }
    if (change->position.revision == 1 || change->event == CHANGE_CLUSTER_CREATED) {
        int64_t since_us = store_wall_us(replica->store) - change->time_us;
        replica->began_us = replica_now_us(replica) - (since_us < 0 ? 0 : since_us);
    }
}

uint64_t replica_keep_from(const struct replica *replica)
{
    bool is_young = replica->began_us != 0 && replica_now_us(replica) - replica->began_us < BEGINNING_KEPT_US;
    return store_is_shared(replica->store) && is_young ? 0 : registry_history_first(replica->registry);
}

bool replica_is_reset(const struct change *change)
{
    return change->event == CHANGE_CLUSTER_CREATED && change->position.revision == 1;
}

/* Whether the record is part of the change that makes the store anew. Pauses of expiry and drains that hold need their silos. */
static bool is_refilled(const struct registry *registry, const struct image *image)
{
    uint32_t kind = image_kind(image);
    return kind != RECORD_SILO && !registry_is_pause(image) &&
           !(kind == RECORD_DRAIN && registry_drain_holds(registry, image_key(image)));
}

/* Whether the record comes back by COMMAND_RESTORE, if somebody else has made the store anew. */
static bool is_restored(const struct registry *registry, const struct image *image)
{
    uint32_t kind = image_kind(image);
    if (kind == RECORD_ACTOR_TYPE) {
        return registry_last_rollout(registry, image_key(image)) == NULL;
    }
    return kind != RECORD_ROLLOUT && kind != RECORD_DRAIN && kind != RECORD_AUDIT && is_refilled(registry, image);
}

/* Adds the wanted records that changed at this revision or later. */
static qvt_status collect(const struct registry *registry, struct images *out,
                          bool (*is_wanted)(const struct registry *, const struct image *), uint64_t from)
{
    struct image *image = registry_record_after(registry, 0, qvt_slice_make(NULL, 0));
    for (; image != NULL; image = registry_record_after(registry, image_kind(image), image_key(image))) {
        if (image_origin(image).revision >= from && is_wanted(registry, image)) {
            QVT_TRY(images_put(out, image));
        }
    }
    return QVT_OK;
}

/* The mirror is loaded again while records wait to be put back. What it missed until now is newer than they are. */
static void settle_missed(struct replica *replica, const struct store_snapshot *snapshot)
{
    const struct position *mine = registry_head(replica->registry);
    bool is_mine = strcmp(mine->store_id, snapshot->head.store_id) == 0;
    for (size_t i = 0; i < snapshot->history_count; i++) {
        if (!is_mine || snapshot->history[i]->position.revision > mine->revision) {
            replica_settle_lost(replica, snapshot->history[i]);
        }
    }
}

/* Notes whether nobody knew the cluster when its history began. */
static void note_empty(struct replica *replica, const struct store_snapshot *snapshot)
{
    const struct change *oldest = snapshot->history_count == 0 ? NULL : snapshot->history[0];
    bool began_empty =
        snapshot->head.revision == 0 || (oldest != NULL && oldest->position.revision == 1 && !replica_is_reset(oldest));
    replica->found_empty = began_empty && (!replica->loaded || replica->found_empty);
}

void replica_note_origin(struct replica *replica, const Quark__Version__V1__RegisterSiloRequest *request)
{
    const char *held = request->held == NULL ? "" : request->held->store_id;
    if (!replica->found_empty || held[0] == '\0' || strcmp(held, registry_head(replica->registry)->store_id) == 0 ||
        strcmp(held, replica->put_back.store_id_before) == 0) {
        return;
    }
    replica->found_empty = false;
    if (replica->observer.on_other_history != NULL) {
        replica->observer.on_other_history(replica->observer.data, request->silo->silo_id, held);
    }
}

qvt_status replica_note_lost(struct replica *replica, const struct store_snapshot *snapshot,
                             const struct registry *next)
{
    const struct change *first = replica_find_anew(replica, snapshot);
    /* Who knew the same cluster has put back what it had, up to its last revision. */
    bool was_emptied = first != NULL &&
                       (first->position.revision == 1 ||
                        qvt_slice_equal(first->request_id, qvt_slice_text(registry_head(replica->registry)->store_id)));
    QVT_TRY(replica_keep_decisions(replica, snapshot, next, was_emptied));
    note_empty(replica, snapshot);
    if (snapshot->history_count > 0) {
        replica_note_beginning(replica, snapshot->history[0]);
    }
    if (snapshot->history_count > 0 && replica_is_reset(snapshot->history[0])) {
        images_deinit(&replica->lost);
    }
    if (first == NULL) {
        settle_missed(replica, snapshot);
        return QVT_OK;
    }
    if (was_emptied) {
        QVT_TRY(collect(replica->registry, &replica->lost, is_restored, first->position.revision));
    }
    for (size_t i = first->position.revision == 1 ? 0 : 1; i < snapshot->history_count; i++) {
        replica_settle_lost(replica, snapshot->history[i]);
    }
    return QVT_OK;
}

void replica_settle_lost(struct replica *replica, const struct change *change)
{
    struct images *images = &replica->lost;
    if (change->event == CHANGE_CLUSTER_DELETED) {
        images_deinit(images);
    }
    for (size_t i = 0; images->table.count > 0 && i < change->put_count; i++) {
        images_remove(images, image_kind(change->puts[i]), image_key(change->puts[i]));
    }
    for (size_t i = 0; images->table.count > 0 && i < change->delete_count; i++) {
        images_remove(images, change->deletes[i].kind, change->deletes[i].key);
    }
}

/* Without a record to answer with there was nothing left to put back. */
static void on_restored(void *data, const struct replica_outcome *outcome)
{
    struct replica *replica = data;
    replica->restoring = false;
    if (outcome->status != QVT_OK) {
        replica->restore_us = replica_now_us(replica) + RECHECK_US;
    } else if (outcome->image == NULL) {
        images_deinit(&replica->lost);
    }
    replica_wake(replica);
}

void replica_restore(struct replica *replica)
{
    if (replica_next_restore_us(replica) <= replica_now_us(replica)) {
        const struct command command = {.kind = COMMAND_RESTORE, .lost = &replica->lost};
        replica->restoring = true;
        replica_submit(replica, &command, on_restored, replica);
    }
}

int64_t replica_next_restore_us(const struct replica *replica)
{
    return replica->lost.table.count == 0 || replica->restoring ? INT64_MAX : replica->restore_us;
}

/* ---- making the store anew ---- */

/* Whoever was first, the store has a history now. If it does not take one, it is asked again after a pause. */
static void on_refilled(void *data, enum store_append_outcome outcome, struct change *const *missed, size_t count,
                        const qvt_error *error)
{
    struct replica *replica = data;
    (void)missed;
    (void)count;
    replica_enter(replica);
    change_unref(replica->refill);
    replica->asked--;
    replica->repairing = false;
    if (outcome == STORE_FAILED && replica->phase == REPLICA_LOADING) {
        replica_fail_load(replica, error->status, error);
    } else {
        replica_reload(replica);
    }
    replica_leave(replica);
}

/* Revisions go on above ours, for the records that are kept name them. The lost store_id tells others whose they are. */
static qvt_status make_change(struct replica *replica, const struct images *kept, struct change **out)
{
    const struct position *lost = registry_head(replica->registry);
    struct image **puts = malloc((kept->table.count + 1) * sizeof(struct image *));
    if (puts == NULL) {
        return QVT_NO_MEMORY;
    }
    images_list(kept, puts);
    struct change draft = {
        .position = {.revision = lost->revision + 1, .token = entropy_u64(replica->entropy)},
        .event = CHANGE_CLUSTER_CREATED,
        .time_us = store_wall_us(replica->store),
        .who = qvt_slice_text("qvtd"),
        .why = qvt_slice_text("the store was emptied: what a replica had of it, without silos"),
        .request_id = qvt_slice_text(lost->store_id),
        .puts = puts,
        .put_count = kept->table.count,
    };
    position_make_store_id(draft.position.store_id, replica->entropy);
    qvt_status status = change_new(out, &draft);
    free(puts);
    return status;
}

static qvt_status prepare_refill(struct replica *replica)
{
    struct images kept = {.table = {NULL, 0, 0}};
    qvt_status status = collect(replica->registry, &kept, is_refilled, 0);
    if (status == QVT_OK) {
        status = make_change(replica, &kept, &replica->refill);
    }
    images_deinit(&kept);
    return status;
}

void replica_refill(struct replica *replica)
{
    static const struct position none = {.revision = 0};
    if (replica->repairing || replica->batch != NULL || prepare_refill(replica) != QVT_OK) {
        return;
    }
    replica->append = (struct store_append){.expected = &none, .changes = &replica->refill, .change_count = 1};
    replica_begin_repair(replica);
    store_append(replica->log, &replica->append, on_refilled, replica);
}
