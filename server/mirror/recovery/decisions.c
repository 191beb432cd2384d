/* Keeps the decisions that a store has lost, until propose/recovery/put_back.c has put them back.
 *
 * When a tracker loads a cluster again, decisions_compare compares the old mirror with the new one. It keeps the
 * policies, rollouts, schedulings and drains that the new one lacks. Each later change passes
 * decisions_on_change, which drops the decisions that the change overrules.
 *
 * If decisions_compare runs out of memory, the caller repeats it with the next mirror. The other functions report
 * no failure. Without memory, they may forget that a silo was ready, or that a drain waits for it. */
#include "server/mirror/recovery/decisions.h"

#include "base/array.h"
#include "base/check.h"
#include "server/mirror/audit.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/rollouts/lineup.h"
#include "server/mirror/rollouts/rollout.h"
#include "server/mirror/rollouts/service.h"
#include "server/mirror/state.h"
#include "server/record/silo_view.h"

/* ---- the lists ---- */

static qvt_slice lost_silo_id(const struct lost_silo *lost)
{
    return image_key(lost->silo != NULL ? lost->silo : lost->drain);
}

static bool has_id(const void *item, const void *silo_id)
{
    return qvt_slice_equal(lost_silo_id(item), *(const qvt_slice *)silo_id);
}

static struct lost_silo *decisions_find_silo(const struct decisions *decisions, qvt_slice silo_id)
{
    return table_find(&decisions->silos, table_hash(silo_id, 0), has_id, &silo_id);
}

/* Replaces a record of a lost silo. If image is NULL, the previous record stays. */
static void lost_silo_hold(struct image **held, struct image *image)
{
    if (image != NULL) {
        image_ref(image);
        image_unref(*held);
        *held = image;
    }
}

/* Adds the silo, or gives it these newer records. One of the two may be NULL. NULL: out of memory. */
static struct lost_silo *decisions_keep_silo(struct decisions *decisions, struct image *silo, struct image *drain)
{
    qvt_slice silo_id = image_key(silo != NULL ? silo : drain);
    struct lost_silo *lost = decisions_find_silo(decisions, silo_id);
    if (lost == NULL) {
        if (table_reserve(&decisions->silos, 1) != QVT_OK) {
            return NULL;
        }
        lost = calloc(1, sizeof *lost);
        if (lost == NULL) {
            return NULL;
        }
        table_add(&decisions->silos, table_hash(silo_id, 0), lost);
    }

    lost_silo_hold(&lost->silo, silo);
    lost_silo_hold(&lost->drain, drain);
    return lost;
}

static struct lost_rollout *decisions_find_rollout(const struct decisions *decisions, uint64_t identity)
{
    for (size_t i = 0; i < decisions->rollout_count; i++) {
        if (decisions->rollouts[i].identity == identity) {
            return &decisions->rollouts[i];
        }
    }
    return NULL;
}

static void drop_rollout(struct decisions *decisions, struct lost_rollout *lost)
{
    image_unref(lost->image);
    images_deinit(&lost->states);
    images_deinit(&lost->rejections);
    decisions->rollout_count--;
    memmove(lost, lost + 1, (size_t)(decisions->rollouts + decisions->rollout_count - lost) * sizeof *lost);
}

/* Adds the rollout as the newest one, without states. NULL: out of memory. */
static struct lost_rollout *decisions_keep_rollout(struct decisions *decisions, struct image *image)
{
    uint64_t identity = audit_rollout_identity(image_value(image));
    struct lost_rollout *rollouts = realloc(decisions->rollouts, (decisions->rollout_count + 1) * sizeof *rollouts);
    if (rollouts == NULL) {
        return NULL;
    }
    decisions->rollouts = rollouts;

    struct lost_rollout *older = decisions_find_rollout(decisions, identity);
    if (older != NULL) {
        drop_rollout(decisions, older);
    }

    rollouts[decisions->rollout_count] = (struct lost_rollout){.image = image_ref(image), .identity = identity};
    return &rollouts[decisions->rollout_count++];
}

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
    size_t cursor = 0;
    struct lost_silo *lost;
    while ((lost = table_next(&decisions->silos, &cursor)) != NULL) {
        image_unref(lost->silo);
        image_unref(lost->drain);
        free(lost);
    }

    while (decisions->rollout_count > 0) {
        drop_rollout(decisions, &decisions->rollouts[decisions->rollout_count - 1]);
    }
    for (size_t i = 0; i < decisions->entry_count; i++) {
        image_unref(decisions->entries[i]);
    }

    images_deinit(&decisions->records);
    table_deinit(&decisions->silos);
    free(decisions->rollouts);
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
    return decisions->records.table.count > 0 || decisions->rollout_count > 0 || decisions->silos.count > 0 ||
           decisions->entry_count > 0;
}

/* ---- what overrules a lost decision ---- */

/* Applies an entry about another rollout, and returns whether nothing is left to put back. A later rollout overrules a
 * lost rollback only where it tries the same target again. If that target was rejected, an operator must have started
 * or resumed the later rollout. */
static bool overrule_by_another(struct lost_rollout *lost, const struct audit_view *entry)
{
    const bool is_by_hand = !audit_rollout_is_automatic(entry->after) || audit_effect_on_rollout(entry) == AUDIT_LIFTS;
    bool follows = false, tries_again = false;
    for (struct audit_targets target = audit_targets_of(entry->after); audit_targets_next(&target);) {
        const uint64_t lost_key = rollout_find_transition(image_message(lost->image), target.owner).target;
        follows = follows || lost_key != 0;
        tries_again = tries_again || lost_key == target.key;
        images_remove(&lost->states, target.owner.kind->record_kind, target.owner.name);
        if (lost_key == target.key && is_by_hand) {
            images_remove(&lost->rejections, target.owner.kind->record_kind, target.owner.name);
        }
    }

    lost->is_followed = lost->is_followed || follows;
    if (rollout_state_of(lost->image) != ROLLOUT_STATE_ROLLED_BACK) {
        return follows;
    }
    return tries_again && lost->states.table.count == 0 && lost->rejections.table.count == 0;
}

/* Applies an entry that is not older than the rollout's last one. Returns whether nothing is left to put back. */
static bool overrule_rollout(struct lost_rollout *lost, const struct audit_view *entry)
{
    if (entry->event == CHANGE_EVENT_STATE_FLOOR_SET) {
        lost->keeps_floor = lost->keeps_floor || rollout_has_owner(image_message(lost->image), owner_type(entry->key));
    }
    if (entry->kind == RECORD_KIND_SERVICE &&
        rollout_has_owner(image_message(lost->image), owner_service(entry->key))) {
        /* The record that the tracker knows would undo the rejection. */
        lost->is_followed = lost->is_followed || entry->event == CHANGE_EVENT_BUILD_REJECTED;
        return entry->event == CHANGE_EVENT_SERVICE_DELETED;
    }

    /* An approval or a skip overrides nothing, so a freeze that the store had lost still comes back. */
    if (entry->kind != RECORD_KIND_ROLLOUT || audit_is_about_waiting(entry)) {
        return false;
    }

    enum audit_effect effect = audit_effect_on_rollout(entry);
    if (audit_rollout_identity(entry->after) != lost->identity) {
        if (effect == AUDIT_LEAVES) {
            return false;
        }
        return overrule_by_another(lost, entry);
    }

    bool is_rolled_back = rollout_state_of(lost->image) == ROLLOUT_STATE_ROLLED_BACK;
    return effect == AUDIT_LIFTS || (effect == AUDIT_DECIDES && !is_rolled_back);
}

/* Forgets what this entry of the store's audit log overrules. The tracker did not know the entry when it kept its
 * decisions. */
static void apply_new_entry(struct decisions *decisions, struct image *image)
{
    const struct audit_view entry = audit_view(image);
    const struct image *record = images_find(&decisions->records, entry.kind, entry.key);
    bool is_deletion = entry.before.len > 0 && entry.after.len == 0;
    if (record != NULL && is_deletion && entry.time_us >= image_origin(record).time_us) {
        images_remove(&decisions->records, entry.kind, entry.key);
    }

    for (size_t i = decisions->rollout_count; i-- > 0;) {
        struct lost_rollout *lost = &decisions->rollouts[i];
        if (entry.time_us >= lost->trail.last_us && overrule_rollout(lost, &entry)) {
            drop_rollout(decisions, lost);
        }
    }

    struct lost_silo *lost = decisions_find_silo(decisions, entry.key);
    if (lost != NULL && entry.time_us >= lost->scheduling_trail.last_us &&
        audit_effect_on_scheduling(&entry) != AUDIT_LEAVES) {
        lost->has_scheduling = false;
    }
    if (lost != NULL && entry.time_us >= lost->drain_trail.last_us && audit_effect_on_drain(&entry) != AUDIT_LEAVES) {
        lost->has_drain = false;
    }
}

/* What operators set for the silo of this record. image may be NULL. */
static enum proto_scheduling operator_scheduling_of(struct image *image)
{
    if (image == NULL) {
        return SCHEDULING_UNSPECIFIED;
    }
    const struct mirror_silo *silo = image_silo(image);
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

void decisions_drop_rewritten(struct decisions *decisions, const struct change *change)
{
    drop_rewritten_records(&decisions->records, change);

    for (size_t i = 0; decisions->silos.count > 0 && i < change->put_count; i++) {
        struct image *image = change->puts[i];
        if (image_kind(image) != RECORD_KIND_SILO) {
            continue;
        }

        struct lost_silo *lost = decisions_find_silo(decisions, image_key(image));
        if (lost != NULL && lost->has_scheduling && change->time_us >= image_origin(lost->silo).time_us &&
            operator_scheduling_of(image) != SCHEDULING_UNSPECIFIED &&
            operator_scheduling_of(image) == operator_scheduling_of(lost->silo)) {
            lost->has_scheduling = false;
        }
    }
}

/* ---- what waits for a registration ---- */

/* Records that the silo is to be ready again, if it was ready with the same versions before the loss. If memory runs
 * out, the silo has to pass the readiness check again. */
static void keep_awaited_readiness(struct decisions *decisions, const struct mirror_silo *now)
{
    struct image *known = images_find(&decisions->awaited, RECORD_KIND_SILO, now->id);
    if (known == NULL) {
        return;
    }
    const struct mirror_silo *before = image_silo(known);
    if (before == NULL || now->was_ready || !silo_view_same_versions(before, now)) {
        return;
    }

    struct lost_silo *lost = decisions_keep_silo(decisions, known, NULL);
    if (lost != NULL) {
        lost->has_ready = true;
    }
}

/* Call it with a record that the store has. If the silo is alive, nothing waits for its registration any more. */
static void end_wait_for_silo(struct decisions *decisions, struct image *image)
{
    const struct mirror_silo *now = image_silo(image);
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
            apply_new_entry(decisions, change->puts[i]);
        } else if (image_kind(change->puts[i]) == RECORD_KIND_SILO) {
            end_wait_for_silo(decisions, change->puts[i]);
        }
    }
    decisions_drop_rewritten(decisions, change);
}

/* ---- the decisions that one mirror has and the next one lacks ---- */

struct loss_search {
    struct decisions *decisions;
    const struct mirror *before;
    const struct mirror *after;
    struct table old_entries; /* as audit_index_new */
    struct table new_entries;
    uint64_t first_number; /* the number of the first new entry; those before it were too old, or too many */
    bool was_emptied;
    uint64_t refill_revision; /* as in struct store_loss */
    bool is_other_history;
    struct decisions all; /* everything that `before` has, lost or not */
};

static bool is_missing(const struct loss_search *loss, const struct audit_view *entry)
{
    return entry->number >= loss->first_number && audit_index_find(&loss->new_entries, entry) == NULL;
}

static void extend_trail(const struct loss_search *loss, struct decision_trail *trail, const struct audit_view *entry,
                         enum audit_effect effect)
{
    bool lacks_it = is_missing(loss, entry);
    trail->lacks_entry = trail->lacks_entry || lacks_it;
    if (entry->time_us < trail->last_us) {
        /* A rollback that was put back is older than the steps that the store took without it. */
        trail->lacks_origin = trail->lacks_origin || (lacks_it && entry->event == CHANGE_EVENT_ROLLOUT_ROLLED_BACK);
        return;
    }

    trail->last_us = entry->time_us;
    if (effect == AUDIT_DECIDES) {
        const struct image *stored = audit_index_find(&loss->new_entries, entry);
        bool is_copy = stored != NULL && image_origin(stored).time_us != entry->time_us;
        trail->lacks_origin = lacks_it || is_copy || loss->was_emptied;
    }
}

static bool is_lost(const struct decision_trail *trail)
{
    return trail->lacks_entry && trail->lacks_origin;
}

/* Adds the silo to loss->all. Sets *out to NULL if `before` has no record of the silo. */
static qvt_status list_silo(struct loss_search *loss, qvt_slice silo_id, struct lost_silo **out)
{
    const struct mirror_silo *silo = mirror_silo(loss->before, silo_id);
    struct image *drain = mirror_drain(loss->before, silo_id).image;
    if (silo == NULL && drain == NULL) {
        *out = NULL;
        return QVT_OK;
    }

    *out = decisions_keep_silo(&loss->all, silo == NULL ? NULL : silo->image, drain);
    return *out == NULL ? QVT_NO_MEMORY : QVT_OK;
}

static qvt_status list_entry(struct loss_search *loss, const struct audit_view *entry)
{
    if (entry->kind == RECORD_KIND_ROLLOUT) {
        struct lost_rollout *rollout = decisions_find_rollout(&loss->all, audit_rollout_identity(entry->after));
        if (rollout != NULL) {
            extend_trail(loss, &rollout->trail, entry, audit_effect_on_rollout(entry));
        }
    }

    enum audit_effect on_scheduling = audit_effect_on_scheduling(entry);
    enum audit_effect on_drain = audit_effect_on_drain(entry);
    struct lost_silo *silo = NULL;
    if (on_scheduling != AUDIT_LEAVES || on_drain != AUDIT_LEAVES) {
        QVT_TRY(list_silo(loss, entry->key, &silo));
    }

    if (silo != NULL && on_scheduling != AUDIT_LEAVES) {
        extend_trail(loss, &silo->scheduling_trail, entry, on_scheduling);
    }
    if (silo != NULL && on_drain != AUDIT_LEAVES) {
        extend_trail(loss, &silo->drain_trail, entry, on_drain);
    }
    return QVT_OK;
}

static qvt_status list_lost_decisions(struct loss_search *loss)
{
    const struct mirror *before = loss->before;
    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_ROLLOUT); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        if (decisions_keep_rollout(&loss->all, image) == NULL) {
            return QVT_NO_MEMORY;
        }
    }

    struct lost_silo *listed;
    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_SILO); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        if (operator_scheduling_of(image) != SCHEDULING_UNSPECIFIED) {
            QVT_TRY(list_silo(loss, image_key(image), &listed));
        }
    }
    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_DRAIN); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        QVT_TRY(list_silo(loss, image_key(image), &listed));
    }

    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_AUDIT); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        const struct audit_view entry = audit_view(image);
        QVT_TRY(list_entry(loss, &entry));
    }
    return QVT_OK;
}

static bool has_rollout(const struct mirror *mirror, uint64_t identity)
{
    const struct image *image = mirror_first_of_kind(mirror, RECORD_KIND_ROLLOUT);
    while (image != NULL && audit_rollout_identity(image_value(image)) != identity) {
        image = mirror_next_of_kind(mirror, image);
    }
    return image != NULL;
}

/* The record of the target's service or actor type, if it rejects the target. */
static struct image *find_rejection(const struct mirror *mirror, const struct audit_targets *target)
{
    struct image *record = mirror_owner_record(mirror, target->owner);
    return record != NULL && target->owner.kind->rejects(record, target->key) ? record : NULL;
}

static qvt_status keep_rejections(const struct loss_search *loss, struct lost_rollout *lost)
{
    const rollout_message *rollout = image_message(lost->image);
    if (rollout_state_of(lost->image) != ROLLOUT_STATE_ROLLED_BACK || rollout->undone) {
        return QVT_OK;
    }

    for (struct audit_targets target = audit_targets_of(image_value(lost->image)); audit_targets_next(&target);) {
        struct image *owner = find_rejection(loss->before, &target);
        if (owner != NULL) {
            QVT_TRY(images_put(&lost->rejections, owner));
        }
    }
    return QVT_OK;
}

/* Keeps the rollout if the store has lost a decision about it. If the start of a rollout is put back, the end of the
 * rollout before it is put back too. */
static qvt_status keep_rollout_if_lost(const struct loss_search *loss, struct lost_rollout *known)
{
    const Quark__Version__V1__Rollout *rollout = image_message(known->image);
    for (size_t i = 0; i < rollout_owner_count(rollout); i++) {
        const struct owner owner = rollout_owner(rollout, i);
        if (mirror_last_rollout(loss->before, owner) == known->image) {
            QVT_TRY(images_put(&known->states, mirror_owner_record(loss->before, owner)));
        }
    }

    bool has_successor = known->states.table.count < rollout_owner_count(rollout);
    bool is_gone = loss->was_emptied && !has_rollout(loss->after, known->identity);
    if (!is_lost(&known->trail) && !(has_successor && known->trail.lacks_entry) && !is_gone) {
        return QVT_OK;
    }

    struct lost_rollout *lost = decisions_keep_rollout(loss->decisions, known->image);
    if (lost == NULL) {
        return QVT_NO_MEMORY;
    }
    lost->trail = known->trail;
    lost->states = known->states;
    known->states = (struct images){.table = {NULL, 0, 0}};
    return keep_rejections(loss, lost);
}

/* Whether the entry is the only trace of a lost rejection. A rejection that came back behind a later rollout has no
 * record of its own rollout. */
static bool is_bare_rejection(const struct loss_search *loss, const struct audit_view *entry)
{
    if (entry->event != CHANGE_EVENT_ROLLOUT_ROLLED_BACK || !is_missing(loss, entry)) {
        return false;
    }

    const uint64_t identity = audit_rollout_identity(entry->after);
    bool is_gone = false;
    for (struct audit_targets target = audit_targets_of(entry->after); !is_gone && audit_targets_next(&target);) {
        is_gone = find_rejection(loss->before, &target) != NULL && find_rejection(loss->after, &target) == NULL;
    }
    return is_gone && decisions_find_rollout(&loss->all, identity) == NULL && !has_rollout(loss->after, identity);
}

/* Keeps a rollback of which only the rejection comes back. `value` is the encoded rollout. */
static qvt_status keep_bare_rejection(const struct loss_search *loss, const struct image *entry, qvt_slice value)
{
    struct image *rollout;
    QVT_TRY(image_new(&rollout, RECORD_KIND_ROLLOUT, RECORD_FIELD_ROLLOUT, audit_view(entry).key, value,
                      image_origin(entry)));
    struct lost_rollout *lost = decisions_keep_rollout(loss->decisions, rollout);
    image_unref(rollout);
    if (lost == NULL) {
        return QVT_NO_MEMORY;
    }

    lost->trail.last_us = audit_view(entry).time_us;
    lost->is_followed = true;
    return keep_rejections(loss, lost);
}

/* An operator may reject a build that has no rollout. Such a rejection is kept as the rollback of a rollout to that
 * build. */
static qvt_status keep_rejected_build(const struct loss_search *loss, const struct image *entry,
                                      const service_message *service, build_message *build)
{
    rollout_message rollout;
    quark__version__v1__rollout__init(&rollout);
    rollout.state = QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_ROLLED_BACK;
    rollout.service = service->name;
    rollout.started_at = build->left_at;
    rollout.target_version = build->build_id;
    rollout.target_build = build;
    rollout.from_build = service_current_build(service);
    rollout.absolute = build->absolute;

    uint8_t *bytes = malloc(protobuf_c_message_get_packed_size(&rollout.base));
    if (bytes == NULL) {
        return QVT_NO_MEMORY;
    }
    const size_t len = protobuf_c_message_pack(&rollout.base, bytes);
    const qvt_status status = keep_bare_rejection(loss, entry, qvt_slice_make(bytes, len));
    free(bytes);
    return status;
}

/* Keeps the rejection that the audit entry shows, if no record of a rollout brings it back. */
static qvt_status keep_rejection_if_lost(const struct loss_search *loss, struct image *image)
{
    const struct audit_view entry = audit_view(image);
    const struct mirror_service *service = NULL;
    if (entry.event == CHANGE_EVENT_BUILD_REJECTED && is_missing(loss, &entry)) {
        service = mirror_service(loss->before, entry.key);
    }

    for (size_t i = 0; service != NULL && i < service->message->n_builds; i++) {
        build_message *build = service->message->builds[i];
        if ((int)build->standing == STANDING_REJECTED && timestamp_us(build->left_at) >= entry.time_us) {
            QVT_TRY(keep_rejected_build(loss, image, service->message, build));
        }
    }

    if (is_bare_rejection(loss, &entry)) {
        return keep_bare_rejection(loss, image, entry.after);
    }
    return QVT_OK;
}

/* Keeps the silo's scheduling and its drain if the store has lost them. A refill has no silos, so the store may have
 * the audit entry of a cordon or a drain, and still lack the record. */
static qvt_status keep_silo_if_lost(const struct loss_search *loss, struct lost_silo *known)
{
    const struct mirror_silo *stored = mirror_silo(loss->after, lost_silo_id(known));
    enum proto_scheduling by_operator = operator_scheduling_of(known->silo);
    bool lacks_scheduling =
        by_operator != SCHEDULING_UNSPECIFIED && (stored == NULL || stored->operator_scheduling != by_operator);
    bool lacks_drain = mirror_drain_holds(loss->before, lost_silo_id(known)) && !mirror_silo_drains(stored);

    known->has_scheduling =
        known->silo != NULL && (is_lost(&known->scheduling_trail) || (loss->is_other_history && lacks_scheduling));
    known->has_drain =
        known->drain != NULL && (is_lost(&known->drain_trail) || (loss->is_other_history && lacks_drain));
    if (!known->has_scheduling && !known->has_drain) {
        return QVT_OK;
    }

    struct lost_silo *lost = decisions_keep_silo(loss->decisions, known->has_scheduling ? known->silo : NULL,
                                                 known->has_drain ? known->drain : NULL);
    if (lost == NULL) {
        return QVT_NO_MEMORY;
    }

    if (!lost->has_scheduling) {
        lost_silo_hold(&lost->silo, known->silo);
    }
    if (known->has_scheduling) {
        lost->scheduling_trail = known->scheduling_trail;
        lost->has_scheduling = true;
    }
    if (known->has_drain) {
        lost->drain_trail = known->drain_trail;
        lost->has_drain = true;
    }
    return QVT_OK;
}

/* Whether the entry is about something that comes back. */
static bool is_about_kept_decision(const struct loss_search *loss, const struct audit_view *entry)
{
    if (entry->event == CHANGE_EVENT_BUILD_REJECTED) {
        return true;
    }
    if (entry->kind == RECORD_KIND_ROLLOUT) {
        return decisions_find_rollout(loss->decisions, audit_rollout_identity(entry->after)) != NULL;
    }

    const struct lost_silo *silo = decisions_find_silo(&loss->all, entry->key);
    return silo != NULL && ((silo->has_scheduling && audit_effect_on_scheduling(entry) != AUDIT_LEAVES) ||
                            (silo->has_drain && audit_effect_on_drain(entry) != AUDIT_LEAVES));
}

static qvt_status keep_lost_decisions(struct loss_search *loss)
{
    const struct mirror *before = loss->before;
    for (size_t i = 0; i < loss->all.rollout_count; i++) {
        QVT_TRY(keep_rollout_if_lost(loss, &loss->all.rollouts[i]));
    }
    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_AUDIT); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        QVT_TRY(keep_rejection_if_lost(loss, image));
    }

    size_t cursor = 0;
    struct lost_silo *silo;
    while ((silo = table_next(&loss->all.silos, &cursor)) != NULL) {
        QVT_TRY(keep_silo_if_lost(loss, silo));
    }

    for (struct image *image = mirror_first_of_kind(before, RECORD_KIND_AUDIT); image != NULL;
         image = mirror_next_of_kind(before, image)) {
        const struct audit_view entry = audit_view(image);
        if (is_missing(loss, &entry) && (loss->was_emptied || is_about_kept_decision(loss, &entry))) {
            QVT_TRY(decisions_keep_entry(loss->decisions, image));
        }
    }
    return QVT_OK;
}

static qvt_status await_ready_silos(const struct loss_search *loss)
{
    struct decisions *decisions = loss->decisions;
    const struct mirror_silo *silo = mirror_silo_after(loss->before, qvt_slice_make(NULL, 0));
    for (; loss->is_other_history && silo != NULL; silo = mirror_silo_next(silo)) {
        if (silo->was_ready && silo->status != SILO_STATUS_DEAD) {
            QVT_TRY(images_put(&decisions->awaited, silo->image));
        }
    }

    silo = mirror_silo_after(loss->after, qvt_slice_make(NULL, 0));
    for (; decisions->awaited.table.count > 0 && silo != NULL; silo = mirror_silo_next(silo)) {
        end_wait_for_silo(decisions, silo->image);
    }
    return QVT_OK;
}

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
static bool is_record_lost(const struct loss_search *loss, const struct image *image)
{
    if (loss->refill_revision > 0 && image_origin(image).revision >= loss->refill_revision) {
        return true;
    }

    bool may_be_lost = loss->refill_revision == 0;
    if (!loss->was_emptied) {
        may_be_lost = was_put_back(loss->before, image);
    }
    return may_be_lost && records_find(loss->after, image_kind(image), image_key(image)) == NULL;
}

static qvt_status keep_lost_records(const struct loss_search *loss)
{
    struct image *image = mirror_record_after(loss->before, 0, qvt_slice_make(NULL, 0));
    for (; image != NULL; image = mirror_record_after(loss->before, image_kind(image), image_key(image))) {
        if (loss->is_other_history && comes_back_alone(loss->before, image) && is_record_lost(loss, image)) {
            QVT_TRY(images_put(&loss->decisions->records, image));
        }
    }
    return QVT_OK;
}

static qvt_status search_losses(struct loss_search *loss)
{
    const struct mirror *after = loss->after;
    struct image *first = mirror_first_of_kind(after, RECORD_KIND_AUDIT);
    if (first != NULL) {
        loss->first_number = audit_view(first).number;
    }
    QVT_TRY(audit_index_new(&loss->old_entries, loss->before));
    QVT_TRY(audit_index_new(&loss->new_entries, after));

    QVT_TRY(list_lost_decisions(loss));
    QVT_TRY(keep_lost_decisions(loss));
    QVT_TRY(keep_lost_records(loss));

    /* Entries that only the store has may overrule what was just kept. */
    for (struct image *image = first; image != NULL; image = mirror_next_of_kind(after, image)) {
        const struct audit_view entry = audit_view(image);
        if (audit_index_find(&loss->old_entries, &entry) == NULL) {
            apply_new_entry(loss->decisions, image);
        }
    }
    return await_ready_silos(loss);
}

qvt_status decisions_compare(struct decisions *decisions, const struct mirror *before, const struct mirror *after,
                             struct store_loss loss)
{
    struct loss_search search = {
        .decisions = decisions,
        .before = before,
        .after = after,
        .was_emptied = loss.was_emptied,
        .refill_revision = loss.refill_revision,
        .is_other_history = strcmp(mirror_head(before)->store_id, mirror_head(after)->store_id) != 0,
    };
    qvt_status status = search_losses(&search);

    table_deinit(&search.old_entries);
    table_deinit(&search.new_entries);
    decisions_deinit(&search.all);
    return status;
}
