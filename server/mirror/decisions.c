#include "server/mirror/decisions.h"

#include "base/array.h"
#include "server/mirror/audit.h"
#include "server/mirror/decisions_state.h"
#include "server/mirror/drain.h"
#include "server/mirror/rollout.h"
#include "server/record/silo_view.h"

/* ---- the lists ---- */

qvt_slice lost_silo_id(const struct lost_silo *lost)
{
    return image_key(lost->silo != NULL ? lost->silo : lost->drain);
}

static bool has_id(const void *item, const void *silo_id)
{
    return qvt_slice_equal(lost_silo_id(item), *(const qvt_slice *)silo_id);
}

struct lost_silo *decisions_find_silo(const struct decisions *decisions, qvt_slice silo_id)
{
    return table_find(&decisions->silos, table_hash(silo_id, 0), has_id, &silo_id);
}

void lost_silo_hold(struct image **held, struct image *image)
{
    if (image != NULL) {
        image_ref(image);
        image_unref(*held);
        *held = image;
    }
}

struct lost_silo *decisions_keep_silo(struct decisions *decisions, struct image *silo, struct image *drain)
{
    qvt_slice silo_id = image_key(silo != NULL ? silo : drain);
    struct lost_silo *lost = decisions_find_silo(decisions, silo_id);
    if (lost == NULL) {
        if (table_reserve(&decisions->silos, 1) != QVT_OK || (lost = calloc(1, sizeof *lost)) == NULL) {
            return NULL;
        }
        table_add(&decisions->silos, table_hash(silo_id, 0), lost);
    }
    lost_silo_hold(&lost->silo, silo);
    lost_silo_hold(&lost->drain, drain);
    return lost;
}

struct lost_rollout *decisions_find_rollout(const struct decisions *decisions, uint64_t identity)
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
    decisions->rollout_count--;
    memmove(lost, lost + 1, (size_t)(decisions->rollouts + decisions->rollout_count - lost) * sizeof *lost);
}

struct lost_rollout *decisions_keep_rollout(struct decisions *decisions, struct image *image)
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

qvt_status decisions_keep_entry(struct decisions *decisions, struct image *entry)
{
    struct image **entries = array_grow(decisions->entries, decisions->entry_count, sizeof(struct image *));
    if (entries == NULL) {
        return QVT_NO_MEMORY;
    }
    decisions->entries = entries;
    entries[decisions->entry_count++] = image_ref(entry);
    return QVT_OK;
}

void decisions_settle(struct decisions *decisions)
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
    table_deinit(&decisions->silos);
    free(decisions->rollouts);
    free(decisions->entries);
    *decisions = (struct decisions){.awaited = decisions->awaited};
}

void decisions_deinit(struct decisions *decisions)
{
    decisions_settle(decisions);
    images_deinit(&decisions->awaited);
}

bool decisions_are_waiting(const struct decisions *decisions)
{
    return decisions->rollout_count > 0 || decisions->silos.count > 0 || decisions->entry_count > 0;
}

/* ---- what overrules a lost decision ---- */

/* A later start takes only its own actor types from a rollback. Returns whether nothing is left to put back. */
static bool yield_types(struct lost_rollout *lost, const struct audit_view *entry)
{
    qvt_slice rest = entry->after;
    qvt_slice actor_type;
    bool shares_a_type = false;
    while (audit_next_rollout_type(&rest, &actor_type)) {
        shares_a_type = shares_a_type || rollout_has_type(lost->image, actor_type);
        images_remove(&lost->states, RECORD_ACTOR_TYPE, actor_type);
    }
    lost->is_followed = lost->is_followed || shares_a_type;
    return shares_a_type && (rollout_state_of(lost->image) != ROLLOUT_ROLLED_BACK || lost->states.table.count == 0);
}

/* Notes an entry that is not older than the rollout's last one. Returns whether nothing is left to put back. */
static bool yield_rollout(struct lost_rollout *lost, const struct audit_view *entry)
{
    if (entry->event == CHANGE_STATE_FLOOR_SET) {
        lost->keeps_floor = lost->keeps_floor || rollout_has_type(lost->image, entry->key);
    }
    if (entry->kind != RECORD_ROLLOUT) {
        return false;
    }
    enum audit_effect effect = audit_effect_on_rollout(entry);
    if (audit_rollout_identity(entry->after) != lost->identity) {
        return effect != AUDIT_LEAVES && yield_types(lost, entry);
    }
    bool is_rolled_back = rollout_state_of(lost->image) == ROLLOUT_ROLLED_BACK;
    return effect == AUDIT_LIFTS || (effect == AUDIT_DECIDES && !is_rolled_back);
}

void decisions_yield(struct decisions *decisions, struct image *image)
{
    const struct audit_view entry = audit_view(image);
    for (size_t i = decisions->rollout_count; i-- > 0;) {
        struct lost_rollout *lost = &decisions->rollouts[i];
        if (entry.time_us >= lost->trail.last_us && yield_rollout(lost, &entry)) {
            drop_rollout(decisions, lost);
        }
    }
    struct lost_silo *lost = decisions_find_silo(decisions, entry.key);
    if (lost != NULL && entry.time_us >= lost->mark_trail.last_us && audit_effect_on_mark(&entry) != AUDIT_LEAVES) {
        lost->has_mark = false;
    }
    if (lost != NULL && entry.time_us >= lost->drain_trail.last_us && audit_effect_on_drain(&entry) != AUDIT_LEAVES) {
        lost->has_drain = false;
    }
}

enum placement_scheduling decisions_mark_of(struct image *image)
{
    const struct registry_silo *silo = image == NULL ? NULL : image_silo(image);
    return silo == NULL ? PLACEMENT_SCHEDULING_UNSPECIFIED : silo->mark;
}

void decisions_recall(struct decisions *decisions, const struct change *change)
{
    for (size_t i = 0; decisions->silos.count > 0 && i < change->put_count; i++) {
        struct image *image = change->puts[i];
        struct lost_silo *lost =
            image_kind(image) == RECORD_SILO ? decisions_find_silo(decisions, image_key(image)) : NULL;
        if (lost != NULL && lost->has_mark && change->time_us >= image_origin(lost->silo).time_us &&
            decisions_mark_of(image) != PLACEMENT_SCHEDULING_UNSPECIFIED &&
            decisions_mark_of(image) == decisions_mark_of(lost->silo)) {
            lost->has_mark = false;
        }
    }
}

/* ---- what waits for a registration ---- */

/* Without memory, the silo has to pass the readiness check again. */
static void meet_ready(struct decisions *decisions, const struct registry_silo *now)
{
    struct image *known = images_find(&decisions->awaited, RECORD_SILO, now->id);
    const struct registry_silo *before = known == NULL ? NULL : image_silo(known);
    bool is_due = before != NULL && !now->was_ready && qvt_slice_equal(before->versions, now->versions);
    struct lost_silo *lost = is_due ? decisions_keep_silo(decisions, known, NULL) : NULL;
    if (lost != NULL) {
        lost->has_ready = true;
    }
}

/* A registration takes over the drain that waits for it. An older tracker does not know that, so the drain is put back again. */
static void meet_drain(struct decisions *decisions, const struct registry_silo *now)
{
    struct image *known = images_find(&decisions->awaited, RECORD_DRAIN, now->id);
    bool is_due = drain_view(known).awaited_until_us > image_origin(now->image).time_us && !registry_silo_drains(now);
    struct lost_silo *lost = is_due ? decisions_keep_silo(decisions, NULL, known) : NULL;
    if (lost != NULL) {
        lost->has_drain = lost->was_emptied = true;
        lost->drain_trail.last_us = image_origin(known).time_us;
    }
}

void decisions_meet_silo(struct decisions *decisions, struct image *image)
{
    const struct registry_silo *now = image_silo(image);
    if (now != NULL && now->status != PLACEMENT_DEAD) {
        meet_ready(decisions, now);
        meet_drain(decisions, now);
        images_remove(&decisions->awaited, RECORD_SILO, now->id);
        images_remove(&decisions->awaited, RECORD_DRAIN, now->id);
    }
}

static void await_drains(struct decisions *decisions, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        struct image *image = change->puts[i];
        if (image_kind(image) == RECORD_DRAIN && drain_view(image).awaited_until_us != 0 &&
            images_put(&decisions->awaited, image) != QVT_OK) {
            return;
        }
    }
}

void decisions_follow(struct decisions *decisions, const struct change *change)
{
    if (change->event == CHANGE_CLUSTER_DELETED) {
        decisions_deinit(decisions);
    }
    if (change->event == CHANGE_DECISIONS_PUT_BACK) {
        await_drains(decisions, change);
    }
    if (!decisions_are_waiting(decisions) && decisions->awaited.table.count == 0) {
        return;
    }
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_AUDIT) {
            decisions_yield(decisions, change->puts[i]);
        } else if (image_kind(change->puts[i]) == RECORD_SILO) {
            decisions_meet_silo(decisions, change->puts[i]);
        }
    }
    decisions_recall(decisions, change);
}
