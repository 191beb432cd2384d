/* Recovers when a shared store has lost data that the mirror still has. docs/internals/adr/recovery.md says why.
 *
 * A history is the series of changes under one store id. Each loss begins a new history. A decision is a write that no
 * silo repeats when it registers again, such as a rollback, a cordon or a drain.
 *
 * 1. head_check.c or a load notices the loss. After a fail-over, the replica only gives the history a new store id.
 *    If the store is empty, replica_refill writes one change with the records that are not silos. Another replica may
 *    be faster, and begin the new history with a write or with a refill from its own mirror.
 * 2. The replica loads the new history. replica_keep_lost_records keeps what that history lacks
 *    (server/mirror/recovery/decisions.h).
 * 3. replica_put_back submits COMMAND_PUT_BACK, which writes these decisions again.
 * 4. The silos register again by themselves.
 *
 * Until step 3 has ended, the old mirror answers finds and lists (view.c), and rollouts and drains take no step. A
 * command or a refill that fails is tried again after a pause.
 *
 * Nothing is put back into a cluster that an operator has reset or deleted. The first change of a history tells the
 * cases apart:
 *
 *   CLUSTER_CREATED at revision 1       `qvtctl store reset`
 *   CLUSTER_CREATED at a later one      a refill
 *   any other event at revision 1       a write into an empty store
 *
 * The store keeps that change until all replicas had the time to see it. A replica that comes back later than that
 * puts no policies and settings back. */
#include "server/replica/recovery/recovery.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "server/mirror/audit.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/recovery/lost_store.h"
#include "server/replica/commit.h"
#include "server/replica/head_check.h"
#include "server/replica/replica_state.h"
#include "server/replica/recovery/view.h"

/* ---- holding steps back ---- */

/* A shared store may have lost a decision that only another tracker knows. That tracker needs a moment to notice the
 * loss and to put the decision back. Until then no rollout goes on, and no queued drain begins. */

/* A tracker connects again within 2 s, and checks the head within another second. */
#define STEPS_HELD_US INT64_C(3500000)

void replica_hold_steps(struct replica *replica)
{
    replica->steps_held_us = replica_now_us(replica) + STEPS_HELD_US;
}

/* A tracker that never saw the lost writes notices only that it had to connect again. Connections that come up just
 * after the first load do not count. */
static bool has_just_reconnected(const struct replica *replica)
{
    int64_t connected_us = store_connected_us(replica->log);
    bool is_first = connected_us <= replica->loaded_us + REPLICA_SILENCE_US;
    return !is_first && replica_now_us(replica) < connected_us + STEPS_HELD_US;
}

bool replica_may_step(const struct replica *replica)
{
    if (replica->phase != REPLICA_READY) {
        return false;
    }
    if (!store_is_shared(replica->store)) {
        return true;
    }

    return !replica_is_degraded(replica) && !decisions_are_waiting(&replica->put_back.decisions) &&
           replica->steps_held_us <= replica_now_us(replica) && !has_just_reconnected(replica);
}

bool replica_is_recovering(const struct replica *replica)
{
    return replica->put_back.store_id_before[0] != '\0' && !replica_may_step(replica);
}

static bool begins_a_drain(const struct drain_steps *steps)
{
    for (size_t i = 0; i < steps->count; i++) {
        if (steps->steps[i].to == DRAIN_PHASE_ANNOUNCED) {
            return true;
        }
    }
    return false;
}

static bool takes_a_step(const struct command *command)
{
    return command->kind == COMMAND_MOVE_ROLLOUT || command->kind == COMMAND_CHANGE_CURRENT ||
           command->kind == COMMAND_CHANGE_SHARES || command->kind == COMMAND_FOLLOW_BUILDS ||
           (command->kind == COMMAND_DRAIN_STEPS && begins_a_drain(&command->drain_steps));
}

qvt_status replica_check_step(const struct replica *replica, const struct command *command, qvt_error *error)
{
    if (!takes_a_step(command) || replica_may_step(replica)) {
        return QVT_OK;
    }

    replica_refusal(error, "STORE_UNAVAILABLE", "the store may have lost a decision, so steps wait for a moment");
    return QVT_UNAVAILABLE;
}

/* ---- how the history began ---- */

/* The `why` of a refill. The second text says that no operator has reset or deleted the cluster since it began in an
 * empty store. Other replicas compare it, so it must not change. */
static const char REFILL_WHY[] = "the store was emptied: what a replica had of it, without silos";
static const char UNBROKEN_REFILL_WHY[] = "the store was emptied: what a replica had of it, without silos; "
                                          "nobody had reset or deleted the cluster";

static bool is_reset(const struct change *change)
{
    return change->event == CHANGE_EVENT_CLUSTER_CREATED && change->position.revision == 1;
}

static bool is_reset_or_deletion(const struct change *change)
{
    return change->event == CHANGE_EVENT_CLUSTER_DELETED || is_reset(change);
}

/* Whether no reset or deletion is known to have come before this first change of a history. */
static bool begins_unbroken(const struct change *first)
{
    if (first->position.revision == 1) {
        return !is_reset(first);
    }
    return qvt_slice_equal(first->why, qvt_slice_text(UNBROKEN_REFILL_WHY));
}

/* Whether this first change is a refill by a replica that had the same history as the mirror. */
static bool refills_mirror(const struct replica *replica, const struct change *first)
{
    return first->position.revision > 1 &&
           qvt_slice_equal(first->request_id, qvt_slice_text(mirror_head(replica->mirror)->store_id));
}

static size_t count_changes(const struct store_snapshot *snapshot)
{
    return snapshot->closed_count + snapshot->history_count;
}

/* The snapshot's changes, oldest first. A fail-over closes a history, and the next one goes on from it. */
static const struct change *change_at(const struct store_snapshot *snapshot, size_t index)
{
    if (index < snapshot->closed_count) {
        return snapshot->closed[index];
    }
    return snapshot->history[index - snapshot->closed_count];
}

/* The change that was written into an empty store. NULL: the store no longer has it. */
static const struct change *find_first_change(const struct store_snapshot *snapshot)
{
    if (count_changes(snapshot) == 0) {
        return NULL;
    }

    const struct change *oldest = change_at(snapshot, 0);
    return oldest->previous_token == 0 ? oldest : NULL;
}

const struct change *replica_first_change_after_loss(const struct replica *replica,
                                                     const struct store_snapshot *snapshot)
{
    const struct position *mine = mirror_head(replica->mirror);
    const struct change *first = find_first_change(snapshot);
    if (!store_is_shared(replica->store) || mine->revision == 0 || first == NULL || is_reset(first)) {
        return NULL;
    }

    /* A fail-over also changes the store id, but it keeps the first change. */
    bool is_other =
        strcmp(mine->store_id, snapshot->head.store_id) != 0 && first->position.token != replica->beginning.token;
    return is_other ? first : NULL;
}

/* Whether the change brings records from before the history's beginning. */
static bool shows_earlier_history(const struct replica *replica, const struct change *change)
{
    if (change->event != CHANGE_EVENT_DECISIONS_PUT_BACK) {
        return change->event == CHANGE_EVENT_CLUSTER_CREATED && !is_reset(change); /* a refill */
    }

    /* Audit entries keep their time when they are put back. */
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_AUDIT &&
            audit_view(change->puts[i]).time_us < replica->beginning.wall_us) {
            return true;
        }
    }
    return false;
}

void replica_update_beginning(struct replica *replica, const struct change *change)
{
    struct history_beginning *beginning = &replica->beginning;
    if (change->previous_token == 0) {
        int64_t since_us = store_wall_us(replica->store) - change->time_us;
        *beginning = (struct history_beginning){
            .token = change->position.token,
            .wall_us = change->time_us,
            .time_us = replica_now_us(replica) - longer_of(since_us, 0),
            .is_unbroken = begins_unbroken(change),
        };
    }

    if (is_reset_or_deletion(change)) {
        replica->found_empty = false;
        beginning->is_unbroken = false;
        beginning->follows_loss = false;
    }
    if (!beginning->follows_loss) {
        beginning->follows_loss = shows_earlier_history(replica, change);
    }
}

static bool began_within(const struct replica *replica, int64_t duration_us)
{
    return store_is_shared(replica->store) && replica->beginning.token != 0 &&
           replica_now_us(replica) - replica->beginning.time_us < duration_us;
}

/* How long the store keeps the first change of a history. This is longer than a replica needs to connect again and to
 * check the head. */
#define BEGINNING_KEPT_US INT64_C(10000000)

uint64_t replica_keep_from(const struct replica *replica)
{
    if (began_within(replica, BEGINNING_KEPT_US)) {
        return 0;
    }
    return mirror_history_first(replica->mirror);
}

/* A replica that has started since the loss has no view. It learns of the loss from the changes. */
bool replica_may_lack_silos(const struct replica *replica)
{
    return replica_age_ms(replica) > 0 ||
           (replica->beginning.follows_loss && began_within(replica, (int64_t)replica->limits.lease_default_ms * 1000));
}

/* The replica waits even if it misses no silo. Another tracker may have admitted one, and the store may have lost that
 * change before this replica read it. */
bool replica_may_lack_ready_silos(const struct replica *replica)
{
    const struct replica_put_back *put_back = &replica->put_back;
    const int64_t lease_us = (int64_t)replica->limits.lease_default_ms * 1000;
    const bool has_recent_loss =
        put_back->store_id_before[0] != '\0' && replica_now_us(replica) - put_back->lost_us < lease_us;
    const bool may_have_unnoticed_loss = store_is_shared(replica->store) && has_just_reconnected(replica);

    /* If all trackers have restarted too, only the audit log tells of the loss. */
    const bool has_noted_loss =
        began_within(replica, lease_us) && mirror_lost_store_us(replica->mirror, replica->beginning.wall_us) != 0;

    return has_recent_loss || may_have_unnoticed_loss || has_noted_loss || replica_may_lack_silos(replica) ||
           decisions_are_waiting(&put_back->decisions);
}

bool replica_has_lost_history(const struct replica *replica, const char *store_id)
{
    return strcmp(store_id, replica->put_back.store_id_before) == 0;
}

/* Records whether the history began in an empty store while this replica knew no earlier one. */
static void update_found_empty(struct replica *replica, const struct store_snapshot *snapshot)
{
    const struct change *first = find_first_change(snapshot);
    bool began_empty =
        snapshot->head.revision == 0 || (first != NULL && first->position.revision == 1 && !is_reset(first));
    bool knew_no_history = replica->loaded ? replica->found_empty : !replica->was_deleted;
    replica->found_empty = began_empty && knew_no_history;
}

int64_t replica_began_empty_us(const struct replica *replica)
{
    if (!replica->found_empty || replica->beginning.follows_loss || replica->put_back.store_id_before[0] != '\0') {
        return 0;
    }
    if (mirror_head(replica->mirror)->revision == 0) {
        return store_wall_us(replica->store);
    }
    return replica->beginning.wall_us;
}

/* A restart or a fail-over of the store ends every connection. A flush does not, but each replica notices it. */
int64_t replica_may_have_lost_us(const struct replica *replica)
{
    if (!store_is_shared(replica->store)) {
        return 0;
    }

    const int64_t since_us = later_of(store_connected_us(replica->log), replica->put_back.lost_us);
    return store_wall_us(replica->store) - (replica_now_us(replica) - since_us);
}

void replica_check_silo_history(struct replica *replica, const register_silo_request *request)
{
    const char *held = request->held == NULL ? "" : request->held->store_id;
    if (!replica->found_empty || held[0] == '\0' || strcmp(held, mirror_head(replica->mirror)->store_id) == 0 ||
        replica_has_lost_history(replica, held)) {
        return;
    }

    replica->found_empty = false;
    if (replica->observer.on_other_history != NULL) {
        replica->observer.on_other_history(replica->observer.data, request->silo->silo_id, held);
    }
}

/* ---- whether the store was emptied on purpose ---- */

struct span {
    int64_t oldest_us;
    int64_t newest_us;
};

/* When the oldest and the newest of the mirror's records were written. */
static struct span span_of(const struct mirror *mirror)
{
    struct span span = {INT64_MAX, INT64_MIN};
    const struct image *image = mirror_record_after(mirror, 0, qvt_slice_make(NULL, 0));
    for (; image != NULL; image = mirror_record_after(mirror, image_kind(image), image_key(image))) {
        int64_t time_us = image_origin(image).time_us;
        span.oldest_us = earlier_of(span.oldest_us, time_us);
        span.newest_us = later_of(span.newest_us, time_us);
    }
    return span;
}

static bool has_reset_or_deletion(const struct store_snapshot *snapshot, int64_t since_us)
{
    for (size_t i = 0; i < count_changes(snapshot); i++) {
        if (is_reset_or_deletion(change_at(snapshot, i)) && change_at(snapshot, i)->time_us >= since_us) {
            return true;
        }
    }
    return false;
}

/* Whether the snapshot would show a reset or a deletion, if there had been one. */
static bool would_show_reset(const struct replica *replica, const struct store_snapshot *snapshot,
                             const struct change *after_loss)
{
    if (after_loss == NULL) {
        return find_first_change(snapshot) != NULL;
    }
    return begins_unbroken(after_loss) || refills_mirror(replica, after_loss);
}

/* Whether an operator has reset or deleted the cluster since the mirror got its records. */
static bool was_emptied_on_purpose(const struct replica *replica, const struct store_snapshot *snapshot,
                                   const struct mirror *next, const struct change *after_loss)
{
    const char *store_id = snapshot->head.store_id;
    bool is_known =
        strcmp(store_id, mirror_head(replica->mirror)->store_id) == 0 || replica_has_lost_history(replica, store_id);
    if (snapshot->head.revision == 0 || (!is_known && snapshot->history_count > 0 && is_reset(snapshot->history[0]))) {
        return true;
    }

    const struct span mine = span_of(replica->mirror);
    if (has_reset_or_deletion(snapshot, mine.oldest_us)) {
        return true;
    }
    if (would_show_reset(replica, snapshot, after_loss)) {
        return false;
    }

    /* The changes no longer show what happened. The replica assumes a reset if all of the store's records are newer
 * than the mirror's. */
    return mine.newest_us != INT64_MIN && span_of(next).oldest_us > mine.newest_us;
}

/* ---- keeping what the store has lost ---- */

/* A drain that was put back waits for its silo to register. Sets the time when the first such wait ends. */
static void time_awaited_drains(struct replica *replica, const struct mirror *mirror)
{
    int64_t until_us = mirror_awaited_until_us(mirror);
    if (until_us == 0) {
        replica->put_back.awaited_us = 0;
        return;
    }

    int64_t left_us = until_us - store_wall_us(replica->store);
    replica->put_back.awaited_us = replica_now_us(replica) + longer_of(left_us, 0) + 1;
}

/* Keeps the records of the mirror that `next` lacks. NO_MEMORY. */
static qvt_status keep_lost_records(struct replica *replica, const struct store_snapshot *snapshot,
                                    const struct mirror *next, const struct change *after_loss)
{
    struct replica_put_back *put_back = &replica->put_back;
    if (was_emptied_on_purpose(replica, snapshot, next, after_loss)) {
        decisions_deinit(&put_back->decisions);
        replica->beginning.is_unbroken = false;
        return QVT_OK;
    }

    struct store_loss loss = {.was_emptied = after_loss != NULL};
    if (after_loss != NULL && refills_mirror(replica, after_loss)) {
        loss.refill_revision = after_loss->position.revision;
    }
    QVT_TRY(decisions_compare(&put_back->decisions, replica->mirror, next, loss));
    for (size_t i = 0; i < count_changes(snapshot); i++) {
        decisions_drop_rewritten(&put_back->decisions, change_at(snapshot, i));
    }

    const struct position *mine = mirror_head(replica->mirror);
    if (strcmp(mine->store_id, snapshot->head.store_id) != 0) {
        memcpy(put_back->store_id_before, mine->store_id, sizeof put_back->store_id_before);
        put_back->lost_us = replica_now_us(replica);
        put_back->hides_mirror = decisions_are_waiting(&put_back->decisions);
    }
    return QVT_OK;
}

qvt_status replica_keep_lost_records(struct replica *replica, const struct store_snapshot *snapshot,
                                     const struct mirror *next, const struct change *after_loss)
{
    time_awaited_drains(replica, next);
    if (store_is_shared(replica->store) && mirror_head(replica->mirror)->revision > 0) {
        QVT_TRY(keep_lost_records(replica, snapshot, next, after_loss));
    }

    update_found_empty(replica, snapshot);
    for (size_t i = 0; i < count_changes(snapshot); i++) {
        replica_update_beginning(replica, change_at(snapshot, i));
    }
    return QVT_OK;
}

void replica_update_lost_decisions(struct replica *replica, const struct change *change)
{
    decisions_on_change(&replica->put_back.decisions, change);
    if (change->event == CHANGE_EVENT_DECISIONS_PUT_BACK) {
        time_awaited_drains(replica, replica->mirror);
    }
}

bool replica_is_putting_back(const struct replica *replica)
{
    return replica->put_back.hides_mirror;
}

/* ---- putting lost decisions back ---- */

static void on_put_back(void *data, const struct replica_outcome *outcome)
{
    struct replica *replica = data;
    struct replica_put_back *put_back = &replica->put_back;
    put_back->is_running = false;
    if (outcome->status != QVT_OK) {
        put_back->again_us = replica_now_us(replica) + RECHECK_US;
    } else if (put_back->is_whole) {
        decisions_keep_awaited(&put_back->decisions);
    }

    /* The mirror stays hidden only if the command succeeded, but its change had no room for all decisions. */
    if (put_back->hides_mirror && (outcome->status != QVT_OK || put_back->is_whole)) {
        put_back->hides_mirror = false;
        replica_renew_view(replica);
    }
    replica_wake(replica);
}

static void on_drains_ended(void *data, const struct replica_outcome *outcome)
{
    struct replica *replica = data;
    (void)outcome;
    replica->put_back.is_running = false;

    time_awaited_drains(replica, replica->mirror);
    if (replica->put_back.awaited_us != 0 && replica->put_back.awaited_us < replica_now_us(replica) + RECHECK_US) {
        replica->put_back.awaited_us = replica_now_us(replica) + RECHECK_US;
    }
    replica_wake(replica);
}

void replica_put_back(struct replica *replica)
{
    struct replica_put_back *put_back = &replica->put_back;
    int64_t now_us = replica_now_us(replica);

    /* The replica waits for silos to register again only as long as the longest lease lasts. */
    if (put_back->decisions.awaited.table.count > 0 &&
        now_us - put_back->lost_us >= (int64_t)replica->limits.lease_max_ms * 1000) {
        images_deinit(&put_back->decisions.awaited);
    }
    if (replica_next_put_back_us(replica) > now_us) {
        return;
    }

    put_back->is_running = true;
    if (decisions_are_waiting(&put_back->decisions) || put_back->hides_mirror) {
        const struct command command = {.kind = COMMAND_PUT_BACK,
                                        .put_back = {&put_back->decisions, &put_back->is_whole}};
        replica_submit(replica, &command, on_put_back, replica);
    } else {
        const struct command command = {.kind = COMMAND_END_AWAITED_DRAINS};
        replica_submit(replica, &command, on_drains_ended, replica);
    }
}

int64_t replica_next_put_back_us(const struct replica *replica)
{
    const struct replica_put_back *put_back = &replica->put_back;
    if (put_back->is_running) {
        return INT64_MAX;
    }
    if (decisions_are_waiting(&put_back->decisions) || put_back->hides_mirror) {
        return put_back->again_us;
    }
    return put_back->awaited_us == 0 ? INT64_MAX : put_back->awaited_us;
}

/* ---- refilling the store ---- */

/* Loads the new history, whichever replica began it. If the append failed, the replica tries again after a pause. */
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

/* Makes the change that puts the kept records. Its revision follows the mirror's, because these records name earlier
 * revisions. Its request id is the lost store id, and tells other replicas which history the records come from. */
static qvt_status make_refill(struct replica *replica, const struct images *kept, struct change **out)
{
    const struct position *lost = mirror_head(replica->mirror);
    struct image **puts = malloc((kept->table.count + 1) * sizeof(struct image *));
    if (puts == NULL) {
        return QVT_NO_MEMORY;
    }
    images_list(kept, puts);

    struct change draft = {
        .position = {.revision = lost->revision + 1, .token = entropy_u64(replica->entropy)},
        .event = CHANGE_EVENT_CLUSTER_CREATED,
        .time_us = store_wall_us(replica->store),
        .who = qvt_slice_text("qvtd"),
        .why = qvt_slice_text(replica->beginning.is_unbroken ? UNBROKEN_REFILL_WHY : REFILL_WHY),
        .request_id = qvt_slice_text(lost->store_id),
        .puts = puts,
        .put_count = kept->table.count,
    };
    position_make_store_id(draft.position.store_id, replica->entropy);

    qvt_status status = change_new(out, &draft);
    free(puts);
    return status;
}

static qvt_status list_records_for_refill(const struct mirror *mirror, struct images *out)
{
    struct image *image = mirror_record_after(mirror, 0, qvt_slice_make(NULL, 0));
    for (; image != NULL; image = mirror_record_after(mirror, image_kind(image), image_key(image))) {
        if (record_outlasts_silos(mirror, image)) {
            QVT_TRY(images_put(out, image));
        }
    }
    return QVT_OK;
}

static qvt_status prepare_refill(struct replica *replica)
{
    struct images kept = {.table = {NULL, 0, 0}};
    qvt_status status = list_records_for_refill(replica->mirror, &kept);
    if (status == QVT_OK) {
        status = make_refill(replica, &kept, &replica->refill);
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
