/* Applies a committed change to the mirror, which is a struct registry. It applies all of the change or nothing.
 * Begin to read at registry_apply.
 *
 * The change must follow the head. The first phase, prepare_change, decodes each put and allocates all that the change
 * needs. The second phase, install_change, cannot fail: it notifies the listener, and replaces and deletes the records.
 * Then advance_head adds the change to the history.
 *
 * Each record enters a table by its kind and key. silo_install (mirror/silo.c) also puts a silo into its version set:
 * the silos that have the same versions and the same build. Each actor type lists the sets that contain it. So the index
 * is: actor type -> version sets -> silos. For a find, registry_candidates (mirror/find.c) walks that index.
 *
 * If the first phase fails, it is undone. The status is NO_MEMORY, or DATA_LOSS if a record is damaged or is in the
 * change twice. */
#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "quark/version/v1/policy.pb-c.h"
#include "server/mirror/state.h"

/* ---- one record ---- */

/* A put that is prepared and not yet committed. Only preparing can fail, and all puts are prepared before the first
 * one is committed. */
struct pending_put {
    struct record *record;
    struct image *image; /* borrowed from the change */

    /* The decoded value. At most one of these four is set, depending on the record's kind. */
    struct silo *silo;
    struct policy *policy;
    struct type_state *type_state;
    struct registry_service *service;

    bool is_new; /* the registry had no record with this kind and key */
};

/* Decodes the value, if the mirror keeps records of this kind decoded. `puts` is the number of puts in the change. */
static qvt_status decode_put(struct registry *registry, struct pending_put *put, size_t puts)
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
        return QVT_DATA_LOSS; /* the change puts the record twice */
    }

    qvt_status status = decode_put(registry, put, puts);
    if (status == QVT_OK) {
        put->record->pending = true;
    } else if (put->is_new) {
        records_discard(registry, put->record);
    }
    return status;
}

/* Undoes prepare_put. */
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

/* image is NULL if the setting is deleted. */
static void apply_setting(struct registry *registry, const struct image *image, qvt_slice name)
{
    if (qvt_slice_equal(name, qvt_slice_text(SETTING_EXPIRY_PAUSED))) {
        registry->counts.expiry_paused = image != NULL;
        registry->counts.expiry_paused_since_us = 0;
        if (image != NULL) {
            registry->counts.expiry_paused_since_us = (int64_t)setting_number(image);
        }
    } else if (image != NULL && qvt_slice_equal(name, qvt_slice_text(SETTING_INCARNATION_FLOOR))) {
        registry->last_incarnation = max_u64(registry->last_incarnation, setting_number(image));
    }
}

/* Whether the policy cordons or refuses silos that offer a known version with other contents. */
static bool is_strict(const struct policy *policy)
{
    return policy->view.other_contents > QUARK__VERSION__V1__OTHER_CONTENTS__OTHER_CONTENTS_WARN;
}

static void install_policy(struct registry *registry, struct pending_put *put)
{
    if (put->record->policy == NULL) {
        registry->counts.policies++;
    } else if (is_strict(put->record->policy)) {
        registry->strict_policies--;
    }
    if (is_strict(put->policy)) {
        registry->strict_policies++;
    }

    free(put->record->policy);
    put->record->policy = put->policy;
    put->policy->record = put->record;
}

static void install_type_state(struct registry *registry, struct pending_put *put)
{
    if (put->record->type_state == NULL) {
        registry->type_states++;
    }
    free(put->record->type_state);
    put->record->type_state = put->type_state;
}

static void install_put(struct registry *registry, struct pending_put *put)
{
    struct record *record = put->record;
    record->pending = false;

    /* Each kind has its own indexes and counts. */
    if (put->silo != NULL) {
        silo_install(registry, record, put->silo);
    } else if (put->policy != NULL) {
        install_policy(registry, put);
    } else if (put->type_state != NULL) {
        install_type_state(registry, put);
    } else if (put->service != NULL) {
        service_view_install(registry, record, put->service);
    } else if (image_kind(put->image) == RECORD_KIND_SETTING) {
        apply_setting(registry, put->image, image_key(put->image));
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
    } else {
        records_replace(registry, record, put->image);
    }
}

static void install_delete(struct registry *registry, struct record *record)
{
    if (record->silo != NULL) {
        silo_remove(registry, record->silo);
    } else if (record->policy != NULL) {
        registry->counts.policies--;
        if (is_strict(record->policy)) {
            registry->strict_policies--;
        }
        free(record->policy);
    } else if (record->type_state != NULL) {
        registry->type_states--;
        free(record->type_state);
    } else if (record->service != NULL) {
        service_view_install(registry, record, NULL);
    } else if (record->kind == RECORD_KIND_SETTING) {
        apply_setting(registry, NULL, image_key(record->image));
    } else if (record->kind == RECORD_KIND_HOMES) {
        registry->home_blocks--;
    }

    records_delete(registry, record);
}

/* ---- a whole change ---- */

/* What the first phase has allocated for the second one. */
struct prepared_change {
    struct pending_put *puts;
    size_t put_count;
    struct list tombstones;    /* one for each deletion, but only while a walk is open */
    struct pending_put few[2]; /* `puts` points here if the change has no more, which saves a malloc */
};

static void prepared_change_deinit(struct prepared_change *prepared)
{
    while (!list_is_empty(&prepared->tombstones)) {
        struct tombstone *tombstone = LIST_ENTRY(prepared->tombstones.next, struct tombstone, order.link);
        list_remove(&tombstone->order.link);
        free(tombstone);
    }
    if (prepared->puts != prepared->few) {
        free(prepared->puts);
    }
}

static qvt_status prepare_deletes(struct registry *registry, const struct change *change,
                                  struct prepared_change *prepared)
{
    for (size_t i = 0; i < change->delete_count; i++) {
        const struct change_key *gone = &change->deletes[i];
        const struct record *record = records_find(registry, gone->kind, gone->key);
        if (record != NULL && record->pending) {
            return QVT_DATA_LOSS; /* the change both puts and deletes the record */
        }

        if (!list_is_empty(&registry->walks) && gone->kind != RECORD_KIND_AUDIT) {
            struct tombstone *tombstone = NULL;
            QVT_TRY(tombstone_new(&tombstone, gone->kind, gone->key, change->position.revision));
            list_push_back(&prepared->tombstones, &tombstone->order.link);
        }
    }
    return QVT_OK;
}

/* The first phase: allocates all that the change needs. */
static qvt_status prepare_change(struct registry *registry, const struct change *change,
                                 struct prepared_change *prepared)
{
    prepared->put_count = 0;
    list_init(&prepared->tombstones);
    prepared->puts = prepared->few;
    if (change->put_count > sizeof prepared->few / sizeof prepared->few[0]) {
        prepared->puts = calloc(change->put_count, sizeof *prepared->puts);
        if (prepared->puts == NULL) {
            return QVT_NO_MEMORY;
        }
    }

    for (size_t i = 0; i < change->put_count; i++) {
        QVT_TRY(prepare_put(registry, change->puts[i], &prepared->puts[i], change->put_count));
        prepared->put_count++;
    }
    QVT_TRY(prepare_deletes(registry, change, prepared));

    QVT_TRY(table_reserve_apart(&registry->incarnations, change->put_count, TABLE_OF_INCARNATIONS));
    QVT_TRY(table_reserve_apart(&registry->addresses, change->put_count, TABLE_OF_ADDRESSES));
    QVT_TRY(requests_reserve(&registry->requests));
    return history_reserve(&registry->history, 1);
}

/* Notifies the listener that a silo's record changes. `before` or `now` may be NULL. */
static void notify_listener(const struct registry *registry, const struct change *change, const struct silo *before,
                            const struct silo *now)
{
    if (registry->on_silo != NULL && (before != NULL || now != NULL)) {
        registry->on_silo(registry->on_silo_data, change, before == NULL ? NULL : &before->view,
                          now == NULL ? NULL : &now->view);
    }
}

/* The second phase, which cannot fail. */
static void install_change(struct registry *registry, const struct change *change, struct prepared_change *prepared)
{
    for (size_t i = 0; i < change->put_count; i++) {
        notify_listener(registry, change, prepared->puts[i].record->silo, prepared->puts[i].silo);
        install_put(registry, &prepared->puts[i]);
    }

    /* Rollouts are indexed after all puts, because the same change may create the record of their service or type. */
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_ROLLOUT) {
            rollout_index_owners(registry, change->puts[i]);
        }
    }

    for (size_t i = 0; i < change->delete_count; i++) {
        struct record *record = records_find(registry, change->deletes[i].kind, change->deletes[i].key);
        if (record != NULL) {
            notify_listener(registry, change, record->silo, NULL);
            install_delete(registry, record);
        }
    }

    /* Open walks learn of the deletions from the tombstones. */
    while (!list_is_empty(&prepared->tombstones)) {
        struct tombstone *tombstone = LIST_ENTRY(prepared->tombstones.next, struct tombstone, order.link);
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
    if (change_moves_offers(change)) {
        registry->offers_revision = change->position.revision;
    }
}

bool registry_is_emptied_by(const struct registry *registry, const struct change *change)
{
    return change_deletes_all(change) && change->delete_count == registry->table.count &&
           list_is_empty(&registry->walks);
}

qvt_status registry_replace_with_empty(struct registry **out, struct registry *registry, struct change *change,
                                       int64_t now_us)
{
    if (!follows_head(registry, change)) {
        return QVT_DATA_LOSS;
    }

    struct registry *next;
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

    struct prepared_change prepared;
    qvt_status status = prepare_change(registry, change, &prepared);
    if (status == QVT_OK) {
        install_change(registry, change, &prepared);
        advance_head(registry, change, now_us);
    } else {
        while (prepared.put_count > 0) {
            abandon_put(registry, &prepared.puts[--prepared.put_count]);
        }
    }

    prepared_change_deinit(&prepared);
    return status;
}

/* ---- records outside a change ---- */

qvt_status registry_load_record(struct registry *registry, struct image *image)
{
    if (records_find(registry, image_kind(image), image_key(image)) != NULL) {
        return QVT_DATA_LOSS;
    }
    return registry_put_record(registry, image);
}

void registry_drop_record(struct registry *registry, uint32_t kind, qvt_slice key)
{
    struct record *record = records_find(registry, kind, key);
    if (record != NULL) {
        install_delete(registry, record);
    }
}

qvt_status registry_put_record(struct registry *registry, struct image *image)
{
    struct pending_put put;
    QVT_TRY(table_reserve(&registry->incarnations, 1));
    QVT_TRY(table_reserve(&registry->addresses, 1));
    QVT_TRY(prepare_put(registry, image, &put, 1));
    install_put(registry, &put);
    return QVT_OK;
}
