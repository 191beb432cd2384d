/* Keeps the decisions that a store has lost, until propose/recovery/put_back.c has put them back.
 *
 * When a tracker loads a cluster again, decisions_compare compares the old mirror with the new one. It keeps the
 * writes, rollouts, records and audit entries that the new one lacks. Each later change passes decisions_on_change,
 * which drops the decisions that the change overrules.
 *
 * If decisions_compare runs out of memory, the caller repeats it with the next mirror. The other functions report
 * no failure. Without memory, they may forget that a silo was ready. */
#include "server/mirror/recovery/decisions.h"

#include "base/array.h"
#include "base/check.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/state.h"
#include "server/record/silo_view.h"

/* ---- the lists ---- */

/* NO_MEMORY. */
static qvt_status decisions_keep_entry(struct decisions *decisions, struct image *entry)
{
    struct image **entries = array_grow(decisions->entries, decisions->entry_count, sizeof(struct image *));
    if (entries == NULL) {
        return QVT_NO_MEMORY;
    }
    decisions->entries = entries;
    entries[decisions->entry_count++] = image_ref(entry);
    return QVT_OK;
}

void decisions_keep_awaited(struct decisions *decisions)
{
    for (size_t i = 0; i < decisions->entry_count; i++) {
        image_unref(decisions->entries[i]);
    }

    writes_deinit(&decisions->writes);
    lost_rollouts_deinit(&decisions->rollouts);
    images_deinit(&decisions->records);
    free(decisions->entries);
    *decisions = (struct decisions){.awaited = decisions->awaited};
}

void decisions_deinit(struct decisions *decisions)
{
    decisions_keep_awaited(decisions);
    images_deinit(&decisions->awaited);
}

bool decisions_are_waiting(const struct decisions *decisions)
{
    return decisions->writes.table.count > 0 || decisions->rollouts.count > 0 || decisions->records.table.count > 0 ||
           decisions->entry_count > 0;
}

bool decisions_replace_record(const struct decisions *decisions, uint32_t kind, qvt_slice key)
{
    return images_find(&decisions->records, kind, key) != NULL ||
           (kind == RECORD_KIND_POLICY && writes_find(&decisions->writes, WRITE_POLICY, key) != NULL);
}

/* ---- what overrules a lost decision ---- */

/* Forgets what this entry of the store's audit log overrules. The tracker did not know the entry when it kept its
 * decisions. */
static void apply_new_entry(struct decisions *decisions, const struct audit_view *entry)
{
    writes_overrule(&decisions->writes, entry);
    lost_rollouts_overrule(&decisions->rollouts, entry);

    const struct image *record = images_find(&decisions->records, entry->kind, entry->key);
    const bool is_deletion = entry->after.len == 0;
    if (record != NULL && is_deletion && entry->time_us >= image_origin(record).time_us) {
        images_remove(&decisions->records, entry->kind, entry->key);
    }
}

/* What operators set for the silo of this record. image may be NULL. */
static enum proto_scheduling operator_scheduling_of(struct image *image)
{
    if (image == NULL) {
        return SCHEDULING_UNSPECIFIED;
    }
    const struct silo_view *silo = image_silo(image);
    return silo == NULL ? SCHEDULING_UNSPECIFIED : silo->operator_scheduling;
}

/* A refill does not count, because it only repeats what another tracker knew before the loss. */
static void drop_rewritten_records(struct images *records, const struct change *change)
{
    if (records->table.count == 0 || (change->event == CHANGE_EVENT_CLUSTER_CREATED && change->previous_token == 0)) {
        return;
    }

    for (size_t i = 0; i < change->put_count; i++) {
        images_remove(records, image_kind(change->puts[i]), image_key(change->puts[i]));
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        images_remove(records, change->deletes[i].kind, change->deletes[i].key);
    }
}

static void drop_rewritten_scheduling(struct writes *writes, const struct change *change, struct image *silo)
{
    const struct value_write *lost = writes_find(writes, WRITE_SCHEDULING, image_key(silo));
    const enum proto_scheduling by_operator = operator_scheduling_of(silo);
    if (lost != NULL && by_operator != SCHEDULING_UNSPECIFIED && by_operator == operator_scheduling_of(lost->silo) &&
        change->time_us >= image_origin(lost->silo).time_us) {
        writes_remove(writes, WRITE_SCHEDULING, image_key(silo));
    }
}

void decisions_drop_rewritten(struct decisions *decisions, const struct change *change)
{
    drop_rewritten_records(&decisions->records, change);

    for (size_t i = 0; decisions->writes.table.count > 0 && i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_SILO) {
            drop_rewritten_scheduling(&decisions->writes, change, change->puts[i]);
        }
    }
}

/* ---- what waits for a registration ---- */

/* Records that the silo is to be ready again, if it was ready with the same versions before the loss. If memory runs
 * out, the silo has to pass the readiness check again. */
static void keep_awaited_readiness(struct decisions *decisions, const struct silo_view *now)
{
    struct image *known = images_find(&decisions->awaited, RECORD_KIND_SILO, now->id);
    if (known == NULL) {
        return;
    }
    const struct silo_view *before = image_silo(known);
    if (before == NULL || now->was_ready || !silo_view_same_versions(before, now)) {
        return;
    }

    const struct value_write readiness = {
        .kind = WRITE_READINESS, .origin = known, .key = image_key(known), .record = known, .silo = known};
    (void)!writes_add(&decisions->writes, &readiness);
}

/* Call it with a record that the store has. If the silo is alive, nothing waits for its registration any more. */
static void end_wait_for_silo(struct decisions *decisions, struct image *image)
{
    const struct silo_view *now = image_silo(image);
    if (now != NULL && now->status != SILO_STATUS_DEAD) {
        keep_awaited_readiness(decisions, now);
        images_remove(&decisions->awaited, RECORD_KIND_SILO, now->id);
    }
}

void decisions_on_change(struct decisions *decisions, const struct change *change)
{
    if (change->event == CHANGE_EVENT_CLUSTER_DELETED) {
        decisions_deinit(decisions);
    }
    if (!decisions_are_waiting(decisions) && decisions->awaited.table.count == 0) {
        return;
    }

    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_AUDIT) {
            const struct audit_view entry = audit_view(change->puts[i]);
            apply_new_entry(decisions, &entry);
        } else if (image_kind(change->puts[i]) == RECORD_KIND_SILO) {
            end_wait_for_silo(decisions, change->puts[i]);
        }
    }
    decisions_drop_rewritten(decisions, change);
}

/* ---- the writes that the store lacks ---- */

struct loss_search {
    struct decisions *decisions;
    struct loss_view loss;
    uint64_t refill_revision; /* as in struct store_loss */
    bool is_other_history;
    struct writes known; /* the last write to each value of the old mirror, lost or not */
};

static bool lacks_entry_of(const struct loss_view *loss, const struct value_write *write)
{
    if (image_kind(write->origin) != RECORD_KIND_AUDIT) {
        return false;
    }

    const struct audit_view entry = audit_view(write->origin);
    return loss_lacks_entry(loss, &entry);
}

/* Whether the store lacks the cordon or the drain of a silo. A refill has no silos, so the store may have the audit
 * entry and still lack the record. A silo that cordons or drains itself gets no entry at all. */
static bool lacks_value_of_silo(const struct loss_view *loss, const struct value_write *write)
{
    const struct silo_view *stored = mirror_silo(loss->after, write->key);
    if (write->kind == WRITE_SCHEDULING) {
        const enum proto_scheduling known = operator_scheduling_of(write->silo);
        return known != SCHEDULING_UNSPECIFIED && (stored == NULL || stored->operator_scheduling != known);
    }
    return write->kind == WRITE_DRAIN && mirror_drain_holds(loss->before, write->key) && !mirror_silo_drains(stored);
}

static qvt_status list_known_writes(struct loss_search *search)
{
    const struct mirror *before = search->loss.before;
    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_SILO); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        if (operator_scheduling_of(image) != SCHEDULING_UNSPECIFIED) {
            QVT_TRY(writes_add_record(&search->known, WRITE_SCHEDULING, before, image));
        }
    }
    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_DRAIN); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        QVT_TRY(writes_add_record(&search->known, WRITE_DRAIN, before, image));
    }
    return writes_read_log(&search->known, before, 0);
}

static qvt_status keep_lost_writes(struct loss_search *search)
{
    const struct value_write *write;
    size_t cursor = 0;
    QVT_TRY(list_known_writes(search));

    while ((write = table_next(&search->known.table, &cursor)) != NULL) {
        const bool is_lost = lacks_entry_of(&search->loss, write) ||
                             (search->is_other_history && lacks_value_of_silo(&search->loss, write));
        if (is_lost && write->kind != WRITE_ROLLOUT) {
            QVT_TRY(writes_add(&search->decisions->writes, write));
        }
    }
    return QVT_OK;
}

/* Whether the entry is about something that comes back. */
static bool is_about_kept_decision(const struct decisions *decisions, const struct audit_view *entry)
{
    for (enum write_kind kind = 0; kind < WRITE_KINDS; kind++) {
        if (audit_shows_write(entry, kind) && writes_find(&decisions->writes, kind, entry->key) != NULL) {
            return true;
        }
    }
    return lost_rollouts_explain(&decisions->rollouts, entry);
}

static qvt_status keep_lost_entries(const struct loss_search *search)
{
    const struct loss_view *loss = &search->loss;
    for (struct image *image = mirror_first_of_kind(loss->before, RECORD_KIND_AUDIT); image != NULL;
         image = mirror_next_of_kind(loss->before, image)) {
        const struct audit_view entry = audit_view(image);
        if (loss_lacks_entry(loss, &entry) &&
            (loss->was_emptied || is_about_kept_decision(search->decisions, &entry))) {
            QVT_TRY(decisions_keep_entry(search->decisions, image));
        }
    }
    return QVT_OK;
}

/* ---- the records without an audit entry ---- */

bool record_outlasts_silos(const struct mirror *mirror, const struct image *image)
{
    uint32_t kind = image_kind(image);
    return kind != RECORD_KIND_SILO && !mirror_is_pause(image) &&
           !(kind == RECORD_KIND_DRAIN && mirror_drain_holds(mirror, image_key(image)));
}

/* Whether the record belongs in decisions->records. A state that has a rollout comes back with that rollout. The slots
 * of homes come back with the claims of their silos. */
static bool comes_back_alone(const struct mirror *mirror, const struct image *image)
{
    switch (image_kind(image)) {
    case RECORD_KIND_ACTOR_TYPE:
    case RECORD_KIND_SERVICE: return mirror_last_rollout(mirror, owner_of_record(image)) == NULL;
    case RECORD_KIND_ROLLOUT:
    case RECORD_KIND_DRAIN:
    case RECORD_KIND_AUDIT:
    case RECORD_KIND_HOMES: return false;
    default: return record_outlasts_silos(mirror, image) && !mirror_is_end_of_hold(image);
    }
}

static bool was_put_back(const struct mirror *mirror, const struct image *image)
{
    const struct change *change = mirror_change(mirror, image_origin(image).revision);
    return change != NULL &&
           (change->event == CHANGE_EVENT_DECISIONS_PUT_BACK || change->event == CHANGE_EVENT_CLUSTER_CREATED);
}

/* Whether the record was lost when the store was emptied. It may have been put back and lost again since. */
static bool is_record_lost(const struct loss_search *search, const struct image *image)
{
    if (search->refill_revision > 0 && image_origin(image).revision >= search->refill_revision) {
        return true;
    }

    bool may_be_lost = search->refill_revision == 0;
    if (!search->loss.was_emptied) {
        may_be_lost = was_put_back(search->loss.before, image);
    }
    return may_be_lost && records_find(search->loss.after, image_kind(image), image_key(image)) == NULL;
}

static qvt_status keep_lost_records(const struct loss_search *search)
{
    const struct mirror *before = search->loss.before;
    struct decisions *decisions = search->decisions;
    struct image *image = mirror_record_after(before, 0, qvt_slice_make(NULL, 0));
    for (; image != NULL; image = mirror_record_after(before, image_kind(image), image_key(image))) {
        const bool is_lost_write = image_kind(image) == RECORD_KIND_POLICY &&
                                   writes_find(&decisions->writes, WRITE_POLICY, image_key(image)) != NULL;
        if (!is_lost_write && comes_back_alone(before, image) && is_record_lost(search, image)) {
            QVT_TRY(images_put(&decisions->records, image));
        }
    }
    return QVT_OK;
}

/* ---- the comparison ---- */

static qvt_status await_ready_silos(const struct loss_search *search)
{
    struct decisions *decisions = search->decisions;
    const struct silo_view *silo = mirror_silo_after(search->loss.before, qvt_slice_make(NULL, 0));
    for (; search->is_other_history && silo != NULL; silo = mirror_silo_next(silo)) {
        if (silo->was_ready && silo->status != SILO_STATUS_DEAD) {
            QVT_TRY(images_put(&decisions->awaited, silo->image));
        }
    }

    silo = mirror_silo_after(search->loss.after, qvt_slice_make(NULL, 0));
    for (; decisions->awaited.table.count > 0 && silo != NULL; silo = mirror_silo_next(silo)) {
        end_wait_for_silo(decisions, silo->image);
    }
    return QVT_OK;
}

/* Entries that only the store has may overrule what was just kept. */
static void apply_new_entries(const struct loss_search *search)
{
    const struct mirror *after = search->loss.after;
    for (struct image *image = mirror_first_of_kind(after, RECORD_KIND_AUDIT); image != NULL;
         image = mirror_next_of_kind(after, image)) {
        const struct audit_view entry = audit_view(image);
        if (loss_is_new_entry(&search->loss, &entry)) {
            apply_new_entry(search->decisions, &entry);
        }
    }
}

static qvt_status search_losses(struct loss_search *search)
{
    QVT_TRY(keep_lost_writes(search));
    QVT_TRY(lost_rollouts_search(&search->decisions->rollouts, &search->loss));
    QVT_TRY(keep_lost_entries(search));
    if (search->is_other_history) {
        QVT_TRY(keep_lost_records(search));
    }

    apply_new_entries(search);
    return await_ready_silos(search);
}

qvt_status decisions_compare(struct decisions *decisions, const struct mirror *before, const struct mirror *after,
                             struct store_loss loss)
{
    struct loss_search search = {
        .decisions = decisions,
        .refill_revision = loss.refill_revision,
        .is_other_history = strcmp(mirror_head(before)->store_id, mirror_head(after)->store_id) != 0,
    };
    qvt_status status = loss_init(&search.loss, before, after, loss.was_emptied);
    if (status == QVT_OK) {
        status = search_losses(&search);
    }

    loss_deinit(&search.loss);
    writes_deinit(&search.known);
    return status;
}
