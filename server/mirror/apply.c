/* Applies a committed change to the mirror. It applies all of the change or nothing.
 * Begin to read at mirror_apply.
 *
 * The change must follow the head. The first phase, prepare_change, decodes each put and allocates all that the change
 * needs. The second phase, install_change, cannot fail: it notifies the listener, and replaces and deletes the records.
 * Then advance_head adds the change to the history.
 *
 * Each record enters a table by its kind and key. silo_install (mirror/silo.c) also puts a silo into its version set:
 * the silos that have the same versions and the same build. Each actor type lists the sets that contain it. So the index
 * is: actor type -> version sets -> silos. For a find, mirror_candidates (mirror/find.c) walks that index.
 *
 * If the first phase fails, it is undone. The status is NO_MEMORY, or DATA_LOSS if a record is damaged or is in the
 * change twice. */
#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "quark/version/v1/policy.aliases.h"
#include "server/mirror/state.h"

/* ---- one record ---- */

/* A put that is prepared and not yet committed. Only preparing can fail, and all puts are prepared before the first
 * one is committed. */
struct pending_put {
    struct record *record;
    struct image *image; /* borrowed from the change */

    /* The decoded value. At most one of these four is set, depending on the record's kind. */
    struct silo_entry *silo;
    struct policy *policy;
    struct type_state *type_state;
    struct mirror_service *service;

    bool is_new; /* the mirror had no record with this kind and key */
};

/* Decodes the value, if the mirror keeps records of this kind decoded. `puts` is the number of puts in the change. */
static qvt_status decode_put(struct mirror *mirror, struct pending_put *put, size_t puts)
{
    if (image_is_damaged(put->image)) {
        return QVT_DATA_LOSS;
    }

    switch (image_kind(put->image)) {
    case RECORD_KIND_SILO: return silo_prepare(mirror, put->image, put->record->silo, &put->silo);
    case RECORD_KIND_POLICY: return policy_new(&put->policy, put->image);
    case RECORD_KIND_ACTOR_TYPE: return type_state_new(&put->type_state, put->image);
    case RECORD_KIND_SERVICE: return service_view_new(&put->service, mirror, put->image, puts);
    default: return QVT_OK;
    }
}

static qvt_status prepare_put(struct mirror *mirror, struct image *image, struct pending_put *put, size_t puts)
{
    *put = (struct pending_put){.image = image};
    put->record = records_find(mirror, image_kind(image), image_key(image));
    if (put->record == NULL) {
        QVT_TRY(records_new(mirror, image_kind(image), image_key(image), image, &put->record));
        put->is_new = true;
    } else if (put->record->pending) {
        return QVT_DATA_LOSS; /* the change puts the record twice */
    }

    qvt_status status = decode_put(mirror, put, puts);
    if (status == QVT_OK) {
        put->record->pending = true;
    } else if (put->is_new) {
        records_discard(mirror, put->record);
    }
    return status;
}

/* Undoes prepare_put. */
static void abandon_put(struct mirror *mirror, struct pending_put *put)
{
    if (put->silo != NULL) {
        silo_abandon(mirror, put->silo);
    }
    free(put->policy);
    free(put->type_state);
    free(put->service);

    put->record->pending = false;
    if (put->is_new) {
        records_discard(mirror, put->record);
    }
}

/* image is NULL if the setting is deleted. */
static void apply_setting(struct mirror *mirror, const struct image *image, qvt_slice name)
{
    if (qvt_slice_equal(name, qvt_slice_text(SETTING_EXPIRY_PAUSED))) {
        mirror->counts.expiry_paused = image != NULL;
        mirror->counts.expiry_paused_since_us = 0;
        if (image != NULL) {
            mirror->counts.expiry_paused_since_us = (int64_t)setting_number(image);
        }
    } else if (image != NULL && qvt_slice_equal(name, qvt_slice_text(SETTING_INCARNATION_FLOOR))) {
        mirror->last_incarnation = max_u64(mirror->last_incarnation, setting_number(image));
    }
}

/* Whether the policy cordons or refuses silos that offer a known version with other contents. */
static bool is_strict(const struct policy *policy)
{
    return policy->view.other_contents > QUARK__VERSION__V1__OTHER_CONTENTS__OTHER_CONTENTS_WARN;
}

static void install_policy(struct mirror *mirror, struct pending_put *put)
{
    if (put->record->policy == NULL) {
        mirror->counts.policies++;
    } else if (is_strict(put->record->policy)) {
        mirror->strict_policies--;
    }
    if (is_strict(put->policy)) {
        mirror->strict_policies++;
    }

    free(put->record->policy);
    put->record->policy = put->policy;
    put->policy->record = put->record;
}

static void install_type_state(struct mirror *mirror, struct pending_put *put)
{
    if (put->record->type_state == NULL) {
        mirror->type_states++;
    }
    free(put->record->type_state);
    put->record->type_state = put->type_state;
}

static const struct placement_state *placement_of(const struct type_state *state)
{
    return state == NULL ? NULL : &state->view.placement;
}

/* Tells the parts that know labels that the record is about to change. `put` has no value if the record is deleted. */
static void note_for_labels(struct mirror *mirror, const struct record *record, const struct pending_put *put)
{
    switch (record->kind) {
    case RECORD_KIND_SILO:
        label_counts_clear(&mirror->label_counts);
        touched_labels_add_silo(mirror, record->silo, put->silo);
        break;
    case RECORD_KIND_DRAIN: label_counts_clear(&mirror->label_counts); break;
    case RECORD_KIND_SERVICE: touched_labels_add_service(mirror, record->service, put->service); break;
    case RECORD_KIND_ACTOR_TYPE:
        touched_labels_add_state(mirror, placement_of(record->type_state), placement_of(put->type_state));
        break;
    case RECORD_KIND_POLICY:
    case RECORD_KIND_HOMES: touched_labels_add_all(&mirror->touched_labels); break;
    default: break;
    }
}

static void install_put(struct mirror *mirror, struct pending_put *put)
{
    struct record *record = put->record;
    record->pending = false;
    note_for_labels(mirror, record, put);

    /* Each kind has its own indexes and counts. */
    if (put->silo != NULL) {
        silo_install(mirror, record, put->silo);
    } else if (put->policy != NULL) {
        install_policy(mirror, put);
    } else if (put->type_state != NULL) {
        install_type_state(mirror, put);
    } else if (put->service != NULL) {
        service_view_install(mirror, record, put->service);
    } else if (image_kind(put->image) == RECORD_KIND_SETTING) {
        apply_setting(mirror, put->image, image_key(put->image));
    } else if (image_kind(put->image) == RECORD_KIND_DRAIN) {
        mirror->has_drains = true;
    } else if (image_kind(put->image) == RECORD_KIND_AUDIT) {
        record->audit = audit_summarize(put->image);
    } else if (image_kind(put->image) == RECORD_KIND_HOMES && put->is_new) {
        mirror->home_blocks++;
    }

    if (put->is_new) {
        records_link(mirror, record);
        if (record->silo != NULL) {
            silo_linked(mirror, record->silo);
        }
    } else {
        records_replace(mirror, record, put->image);
    }
}

static void install_delete(struct mirror *mirror, struct record *record)
{
    note_for_labels(mirror, record, &(struct pending_put){.record = NULL});
    if (record->silo != NULL) {
        silo_remove(mirror, record->silo);
    } else if (record->policy != NULL) {
        mirror->counts.policies--;
        if (is_strict(record->policy)) {
            mirror->strict_policies--;
        }
        free(record->policy);
    } else if (record->type_state != NULL) {
        mirror->type_states--;
        free(record->type_state);
    } else if (record->service != NULL) {
        service_view_install(mirror, record, NULL);
    } else if (record->kind == RECORD_KIND_SETTING) {
        apply_setting(mirror, NULL, image_key(record->image));
    } else if (record->kind == RECORD_KIND_HOMES) {
        mirror->home_blocks--;
    }

    records_delete(mirror, record);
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

static qvt_status prepare_deletes(struct mirror *mirror, const struct change *change, struct prepared_change *prepared)
{
    for (size_t i = 0; i < change->delete_count; i++) {
        const struct change_key *gone = &change->deletes[i];
        const struct record *record = records_find(mirror, gone->kind, gone->key);
        if (record != NULL && record->pending) {
            return QVT_DATA_LOSS; /* the change both puts and deletes the record */
        }

        if (!list_is_empty(&mirror->walks) && gone->kind != RECORD_KIND_AUDIT) {
            struct tombstone *tombstone = NULL;
            QVT_TRY(tombstone_new(&tombstone, gone->kind, gone->key, change->position.revision));
            list_push_back(&prepared->tombstones, &tombstone->order.link);
        }
    }
    return QVT_OK;
}

/* The first phase: allocates all that the change needs. */
static qvt_status prepare_change(struct mirror *mirror, const struct change *change, struct prepared_change *prepared)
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
        QVT_TRY(prepare_put(mirror, change->puts[i], &prepared->puts[i], change->put_count));
        prepared->put_count++;
    }
    QVT_TRY(prepare_deletes(mirror, change, prepared));

    QVT_TRY(table_reserve_apart(&mirror->incarnations, change->put_count, TABLE_OF_INCARNATIONS));
    QVT_TRY(table_reserve_apart(&mirror->addresses, change->put_count, TABLE_OF_ADDRESSES));
    QVT_TRY(requests_reserve(&mirror->requests));
    return history_reserve(&mirror->history, 1);
}

/* Notifies the listener that a silo's record changes. `before` or `now` may be NULL. */
static void notify_listener(const struct mirror *mirror, const struct change *change, const struct silo_entry *before,
                            const struct silo_entry *now)
{
    if (mirror->on_silo != NULL && (before != NULL || now != NULL)) {
        mirror->on_silo(mirror->on_silo_data, change, before == NULL ? NULL : &before->view,
                        now == NULL ? NULL : &now->view);
    }
}

/* The second phase, which cannot fail. */
static void install_change(struct mirror *mirror, const struct change *change, struct prepared_change *prepared)
{
    touched_labels_begin(&mirror->touched_labels);
    for (size_t i = 0; i < change->put_count; i++) {
        notify_listener(mirror, change, prepared->puts[i].record->silo, prepared->puts[i].silo);
        install_put(mirror, &prepared->puts[i]);
    }

    /* Rollouts are indexed after all puts, because the same change may create the record of their service or type. */
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_ROLLOUT) {
            rollout_index_owners(mirror, change->puts[i]);
        }
    }

    for (size_t i = 0; i < change->delete_count; i++) {
        struct record *record = records_find(mirror, change->deletes[i].kind, change->deletes[i].key);
        if (record != NULL) {
            notify_listener(mirror, change, record->silo, NULL);
            install_delete(mirror, record);
        }
    }

    /* Open walks learn of the deletions from the tombstones. */
    while (!list_is_empty(&prepared->tombstones)) {
        struct tombstone *tombstone = LIST_ENTRY(prepared->tombstones.next, struct tombstone, order.link);
        list_remove(&tombstone->order.link);
        list_push_back(&mirror->order, &tombstone->order.link);
        list_push_back(&mirror->tombstones, &tombstone->in_mirror);
    }
}

static bool follows_head(const struct mirror *mirror, const struct change *change)
{
    const struct position *head = &mirror->head;
    return change->position.revision == head->revision + 1 && change->previous_token == head->token &&
           (head->revision == 0 || strcmp(change->position.store_id, head->store_id) == 0);
}

/* Adds the change to the history, and makes it the head. Its records must be committed, and room in the history
 * reserved. */
static void advance_head(struct mirror *mirror, struct change *change, int64_t now_us)
{
    history_push(&mirror->history, change, now_us);
    requests_add(&mirror->requests, change, now_us);
    mirror_trim(mirror, now_us);

    mirror->head = change->position;
    if (change_moves_offers(change)) {
        mirror->offers_revision = change->position.revision;
    }
}

bool mirror_is_emptied_by(const struct mirror *mirror, const struct change *change)
{
    return change_deletes_all(change) && change->delete_count == mirror->table.count && list_is_empty(&mirror->walks);
}

qvt_status mirror_replace_with_empty(struct mirror **out, struct mirror *mirror, struct change *change, int64_t now_us)
{
    if (!follows_head(mirror, change)) {
        return QVT_DATA_LOSS;
    }

    struct mirror *next;
    QVT_TRY(history_reserve(&mirror->history, 1));
    QVT_TRY(requests_reserve(&mirror->requests));
    QVT_TRY(mirror_new(&next, &mirror->limits));

    mirror_set_cluster(next, mirror->cluster);
    mirror_listen(next, mirror->on_silo, mirror->on_silo_data);
    mirror_inherit_incarnations(next, mirror);
    next->history = mirror->history;
    mirror->history = (struct history){.count = 0};
    requests_move(&next->requests, &mirror->requests);

    advance_head(next, change, now_us);
    *out = next;
    return QVT_OK;
}

qvt_status mirror_apply(struct mirror *mirror, struct change *change, int64_t now_us)
{
    if (!follows_head(mirror, change)) {
        return QVT_DATA_LOSS;
    }

    struct prepared_change prepared;
    qvt_status status = prepare_change(mirror, change, &prepared);
    if (status == QVT_OK) {
        install_change(mirror, change, &prepared);
        advance_head(mirror, change, now_us);
    } else {
        while (prepared.put_count > 0) {
            abandon_put(mirror, &prepared.puts[--prepared.put_count]);
        }
    }

    prepared_change_deinit(&prepared);
    return status;
}

/* ---- records outside a change ---- */

qvt_status mirror_load_record(struct mirror *mirror, struct image *image)
{
    if (records_find(mirror, image_kind(image), image_key(image)) != NULL) {
        return QVT_DATA_LOSS;
    }
    return mirror_put_record(mirror, image);
}

void mirror_drop_record(struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    struct record *record = records_find(mirror, kind, key);
    if (record != NULL) {
        install_delete(mirror, record);
    }
}

qvt_status mirror_put_record(struct mirror *mirror, struct image *image)
{
    struct pending_put put;
    QVT_TRY(table_reserve(&mirror->incarnations, 1));
    QVT_TRY(table_reserve(&mirror->addresses, 1));
    QVT_TRY(prepare_put(mirror, image, &put, 1));
    install_put(mirror, &put);
    return QVT_OK;
}
