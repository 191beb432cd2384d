/* Puts a change into the registry, as a whole or not at all.
 *
 * The change must follow the head. The first phase prepares each put and allocates all that the change needs. The
 * second phase cannot fail: it replaces and deletes the records, tells the listener, and adds the change to the
 * history.
 *
 * If the first phase fails, it is undone. The status is NO_MEMORY, or DATA_LOSS if a record is damaged or is in the
 * change twice. */
#include <stdlib.h>

#include "base/check.h"
#include "quark/version/v1/policy.pb-c.h"
#include "server/mirror/state.h"

/* A put that is prepared and not yet committed. Only preparing can fail, and all puts are prepared before the first
 * one is committed. */
struct pending_put {
    struct record *record;
    struct image *image; /* borrowed from the change */
    struct silo *silo;
    struct policy *policy;
    struct type_state *type_state;
    struct registry_service *service;
    bool is_new;
};

/* Makes what the mirror keeps beside a record of this kind. puts: how many puts the change has. */
static qvt_status prepare_view(struct registry *registry, struct pending_put *put, size_t puts)
{
    if (image_is_damaged(put->image)) {
        return QVT_DATA_LOSS;
    }
    switch (image_kind(put->image)) {
    case RECORD_KIND_SILO: return silo_prepare(registry, put->image, put->record->silo, &put->silo);
    case RECORD_KIND_POLICY: return policy_new(&put->policy, put->image);
    case RECORD_KIND_ACTOR_TYPE: return type_state_new(&put->type_state, put->image);
    case RECORD_KIND_SERVICE: return service_view_new(&put->service, registry, put->image, puts);
    default: return QVT_OK;
    }
}

static qvt_status prepare_put(struct registry *registry, struct image *image, struct pending_put *put, size_t puts)
{
    *put = (struct pending_put){.image = image};
    put->record = records_find(registry, image_kind(image), image_key(image));
    if (put->record == NULL) {
        QVT_TRY(records_new(registry, image_kind(image), image_key(image), image, &put->record));
        put->is_new = true;
    } else if (put->record->pending) {
        return QVT_DATA_LOSS;
    }
    qvt_status status = prepare_view(registry, put, puts);
    if (status == QVT_OK) {
        put->record->pending = true;
    } else if (put->is_new) {
        records_discard(registry, put->record);
    }
    return status;
}

static void abandon_put(struct registry *registry, struct pending_put *put)
{
    if (put->silo != NULL) {
        silo_abandon(registry, put->silo);
    }
    free(put->policy);
    free(put->type_state);
    free(put->service);
    put->record->pending = false;
    if (put->is_new) {
        records_discard(registry, put->record);
    }
}

static void note_setting(struct registry *registry, const struct image *image, qvt_slice name)
{
    if (qvt_slice_equal(name, qvt_slice_text(SETTING_EXPIRY_PAUSED))) {
        registry->counts.expiry_paused = image != NULL;
        registry->counts.expiry_paused_since_us = image == NULL ? 0 : (int64_t)setting_number(image);
    } else if (image != NULL && qvt_slice_equal(name, qvt_slice_text(SETTING_INCARNATION_FLOOR))) {
        uint64_t floor = setting_number(image);
        registry->last_incarnation = floor > registry->last_incarnation ? floor : registry->last_incarnation;
    }
}

static uint32_t is_strict(const struct policy *policy)
{
    return policy->view.other_contents > QUARK__VERSION__V1__OTHER_CONTENTS__OTHER_CONTENTS_WARN ? 1 : 0;
}

static void commit_policy(struct registry *registry, struct pending_put *put)
{
    if (put->record->policy == NULL) {
        registry->counts.policies++;
    } else {
        registry->strict_policies -= is_strict(put->record->policy);
    }
    registry->strict_policies += is_strict(put->policy);
    free(put->record->policy);
    put->record->policy = put->policy;
    put->policy->record = put->record;
}

static void commit_type_state(struct registry *registry, struct pending_put *put)
{
    if (put->record->type_state == NULL) {
        registry->type_states++;
    }
    free(put->record->type_state);
    put->record->type_state = put->type_state;
}

static void commit_put(struct registry *registry, struct pending_put *put)
{
    struct record *record = put->record;
    record->pending = false;
    if (put->silo != NULL) {
        silo_commit(registry, record, put->silo);
    } else if (put->policy != NULL) {
        commit_policy(registry, put);
    } else if (put->type_state != NULL) {
        commit_type_state(registry, put);
    } else if (put->service != NULL) {
        service_view_commit(registry, record, put->service);
    } else if (image_kind(put->image) == RECORD_KIND_SETTING) {
        note_setting(registry, put->image, image_key(put->image));
    } else if (image_kind(put->image) == RECORD_KIND_DRAIN) {
        registry->has_drains = true;
    } else if (image_kind(put->image) == RECORD_KIND_AUDIT) {
        record->audit = audit_summarize(put->image);
    } else if (image_kind(put->image) == RECORD_KIND_HOMES && put->is_new) {
        registry->home_blocks++;
    }
    if (put->is_new) {
        records_link(registry, record);
        if (record->silo != NULL) {
            silo_linked(registry, record->silo);
        }
        return;
    }
    records_replace(registry, record, put->image);
}

static void commit_delete(struct registry *registry, struct record *record)
{
    if (record->silo != NULL) {
        silo_remove(registry, record->silo);
    } else if (record->policy != NULL) {
        registry->counts.policies--;
        registry->strict_policies -= is_strict(record->policy);
        free(record->policy);
    } else if (record->type_state != NULL) {
        registry->type_states--;
        free(record->type_state);
    } else if (record->service != NULL) {
        service_view_commit(registry, record, NULL);
    } else if (record->kind == RECORD_KIND_SETTING) {
        note_setting(registry, NULL, image_key(record->image));
    } else if (record->kind == RECORD_KIND_HOMES) {
        registry->home_blocks--;
    }
    records_delete(registry, record);
}

struct step {
    struct pending_put *puts;
    size_t put_count;
    struct list tombstones;    /* one for each deletion, but only while a walk is open */
    struct pending_put few[2]; /* `puts` points here if the change has no more, which saves a malloc */
};

static void step_deinit(struct step *step)
{
    while (!list_is_empty(&step->tombstones)) {
        struct tombstone *tombstone = LIST_ENTRY(step->tombstones.next, struct tombstone, order.link);
        list_remove(&tombstone->order.link);
        free(tombstone);
    }
    if (step->puts != step->few) {
        free(step->puts);
    }
}

static qvt_status prepare_deletes(struct registry *registry, const struct change *change, struct step *step)
{
    for (size_t i = 0; i < change->delete_count; i++) {
        const struct change_key *gone = &change->deletes[i];
        const struct record *record = records_find(registry, gone->kind, gone->key);
        if (record != NULL && record->pending) {
            return QVT_DATA_LOSS;
        }
        if (!list_is_empty(&registry->walks) && gone->kind != RECORD_KIND_AUDIT) {
            struct tombstone *tombstone = NULL;
            QVT_TRY(tombstone_new(&tombstone, gone->kind, gone->key, change->position.revision));
            list_push_back(&step->tombstones, &tombstone->order.link);
        }
    }
    return QVT_OK;
}

/* The first phase: allocates all that the change needs. */
static qvt_status prepare_change(struct registry *registry, const struct change *change, struct step *step)
{
    step->put_count = 0;
    list_init(&step->tombstones);
    bool few = change->put_count <= sizeof step->few / sizeof step->few[0];
    step->puts = few ? step->few : calloc(change->put_count, sizeof *step->puts);
    if (step->puts == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < change->put_count; i++) {
        QVT_TRY(prepare_put(registry, change->puts[i], &step->puts[i], change->put_count));
        step->put_count++;
    }
    QVT_TRY(prepare_deletes(registry, change, step));
    QVT_TRY(table_reserve_apart(&registry->incarnations, change->put_count, TABLE_OF_INCARNATIONS));
    QVT_TRY(table_reserve_apart(&registry->addresses, change->put_count, TABLE_OF_ADDRESSES));
    QVT_TRY(requests_reserve(&registry->requests));
    return history_reserve(&registry->history, 1);
}

/* Tells the listener that a silo's record changes. `before` or `now` may be NULL. */
static void tell_silo(const struct registry *registry, const struct change *change, const struct silo *before,
                      const struct silo *now)
{
    if (registry->on_silo != NULL && (before != NULL || now != NULL)) {
        registry->on_silo(registry->on_silo_data, change, before == NULL ? NULL : &before->view,
                          now == NULL ? NULL : &now->view);
    }
}

static void commit_change(struct registry *registry, const struct change *change, struct step *step)
{
    for (size_t i = 0; i < change->put_count; i++) {
        tell_silo(registry, change, step->puts[i].record->silo, step->puts[i].silo);
        commit_put(registry, &step->puts[i]);
    }
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_ROLLOUT) {
            rollout_note_owners(registry, change->puts[i]);
        }
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        struct record *record = records_find(registry, change->deletes[i].kind, change->deletes[i].key);
        if (record != NULL) {
            tell_silo(registry, change, record->silo, NULL);
            commit_delete(registry, record);
        }
    }
    while (!list_is_empty(&step->tombstones)) {
        struct tombstone *tombstone = LIST_ENTRY(step->tombstones.next, struct tombstone, order.link);
        list_remove(&tombstone->order.link);
        list_push_back(&registry->order, &tombstone->order.link);
        list_push_back(&registry->tombstones, &tombstone->in_registry);
    }
}

static bool follows_head(const struct registry *registry, const struct change *change)
{
    const struct position *head = &registry->head;
    return change->position.revision == head->revision + 1 && change->previous_token == head->token &&
           (head->revision == 0 || strcmp(change->position.store_id, head->store_id) == 0);
}

/* Adds the change to the history, and makes it the head. Its records must be committed, and room in the history
 * reserved. */
static void advance_head(struct registry *registry, struct change *change, int64_t now_us)
{
    history_push(&registry->history, change, now_us);
    requests_add(&registry->requests, change, now_us);
    registry_trim(registry, now_us);
    registry->head = change->position;
    registry->offers_revision = change_moves_offers(change) ? change->position.revision : registry->offers_revision;
}

bool registry_is_emptied_by(const struct registry *registry, const struct change *change)
{
    return change_deletes_all(change) && change->delete_count == registry->table.count &&
           list_is_empty(&registry->walks);
}

qvt_status registry_replace_with_empty(struct registry **out, struct registry *registry, struct change *change,
                                       int64_t now_us)
{
    struct registry *next;
    if (!follows_head(registry, change)) {
        return QVT_DATA_LOSS;
    }
    QVT_TRY(history_reserve(&registry->history, 1));
    QVT_TRY(requests_reserve(&registry->requests));
    QVT_TRY(registry_new(&next, &registry->limits));
    registry_listen(next, registry->on_silo, registry->on_silo_data);
    registry_inherit_incarnations(next, registry);
    next->history = registry->history;
    registry->history = (struct history){.count = 0};
    requests_move(&next->requests, &registry->requests);
    advance_head(next, change, now_us);
    *out = next;
    return QVT_OK;
}

qvt_status registry_apply(struct registry *registry, struct change *change, int64_t now_us)
{
    if (!follows_head(registry, change)) {
        return QVT_DATA_LOSS;
    }
    struct step step;
    qvt_status status = prepare_change(registry, change, &step);
    if (status == QVT_OK) {
        commit_change(registry, change, &step);
        advance_head(registry, change, now_us);
    } else {
        while (step.put_count > 0) {
            abandon_put(registry, &step.puts[--step.put_count]);
        }
    }
    step_deinit(&step);
    return status;
}

qvt_status registry_load_record(struct registry *registry, struct image *image)
{
    bool is_twice = records_find(registry, image_kind(image), image_key(image)) != NULL;
    return is_twice ? QVT_DATA_LOSS : registry_put_record(registry, image);
}

void registry_drop_record(struct registry *registry, uint32_t kind, qvt_slice key)
{
    struct record *record = records_find(registry, kind, key);
    if (record != NULL) {
        commit_delete(registry, record);
    }
}

qvt_status registry_put_record(struct registry *registry, struct image *image)
{
    struct pending_put put;
    QVT_TRY(table_reserve(&registry->incarnations, 1));
    QVT_TRY(table_reserve(&registry->addresses, 1));
    QVT_TRY(prepare_put(registry, image, &put, 1));
    commit_put(registry, &put);
    return QVT_OK;
}
