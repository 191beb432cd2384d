#include "server/mirror/recovery/writes.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "server/mirror/state.h"

/* ---- the kinds of write ---- */

static bool sets_policy(const struct audit_view *entry)
{
    return entry->kind == RECORD_KIND_POLICY;
}

static bool lists_policies(const struct audit_view *entry)
{
    return entry->kind == RECORD_KIND_SETTING && entry->event == CHANGE_EVENT_POLICIES_APPLIED;
}

static bool sets_scheduling(const struct audit_view *entry)
{
    return audit_effect_on_scheduling(entry) != AUDIT_LEAVES;
}

static bool sets_drain(const struct audit_view *entry)
{
    return audit_effect_on_drain(entry) != AUDIT_LEAVES;
}

static bool replaces_service(const struct audit_view *entry)
{
    return entry->kind == RECORD_KIND_SERVICE &&
           (entry->event == CHANGE_EVENT_SNAPSHOT_RESTORED || entry->event == CHANGE_EVENT_SERVICE_DELETED);
}

static bool changes_service(const struct audit_view *entry)
{
    return entry->kind == RECORD_KIND_SERVICE;
}

static bool replaces_type(const struct audit_view *entry)
{
    return entry->kind == RECORD_KIND_ACTOR_TYPE && entry->event == CHANGE_EVENT_SNAPSHOT_RESTORED;
}

static bool changes_type_versions(const struct audit_view *entry)
{
    return entry->kind == RECORD_KIND_ACTOR_TYPE && entry->event != CHANGE_EVENT_STATE_FLOOR_SET;
}

static bool sets_floor(const struct audit_view *entry)
{
    return replaces_type(entry) || entry->event == CHANGE_EVENT_STATE_FLOOR_SET;
}

static bool sets_skip(const struct audit_view *entry)
{
    return entry->kind == RECORD_KIND_SERVICE && audit_is_about_skip(entry);
}

static bool ends_skip(const struct audit_view *entry)
{
    return sets_skip(entry) || entry->event == CHANGE_EVENT_SERVICE_DELETED;
}

static bool stops_or_starts_rollout(const struct audit_view *entry)
{
    return audit_effect_on_rollout(entry) != AUDIT_LEAVES && !audit_is_about_waiting(entry);
}

static bool never(const struct audit_view *entry)
{
    (void)entry;
    return false;
}

/* A write yields to a later write of its own kind. If it replaces a whole record, it also yields to each other decision
 * about that record. */
static const struct {
    uint32_t record_kind; /* the record that has the value */
    bool (*is_shown_by)(const struct audit_view *entry);
    bool (*yields_to)(const struct audit_view *entry);
} KINDS[WRITE_KINDS] = {
    [WRITE_POLICY] = {RECORD_KIND_POLICY, sets_policy, sets_policy},
    [WRITE_POLICY_LIST] = {RECORD_KIND_SETTING, lists_policies, lists_policies},
    [WRITE_SCHEDULING] = {RECORD_KIND_SILO, sets_scheduling, sets_scheduling},
    [WRITE_DRAIN] = {RECORD_KIND_DRAIN, sets_drain, sets_drain},
    [WRITE_READINESS] = {RECORD_KIND_SILO, never, never},
    [WRITE_SERVICE] = {RECORD_KIND_SERVICE, replaces_service, changes_service},
    [WRITE_TYPE] = {RECORD_KIND_ACTOR_TYPE, replaces_type, changes_type_versions},
    [WRITE_FLOOR] = {RECORD_KIND_ACTOR_TYPE, sets_floor, sets_floor},
    [WRITE_SKIP] = {RECORD_KIND_SERVICE, sets_skip, ends_skip},
    [WRITE_ROLLOUT] = {RECORD_KIND_ROLLOUT, stops_or_starts_rollout, stops_or_starts_rollout},
};

bool audit_shows_write(const struct audit_view *entry, enum write_kind kind)
{
    return KINDS[kind].is_shown_by(entry);
}

/* ---- the last write to each value ---- */

static bool is_same_value(const void *item, const void *name)
{
    const struct value_write *one = item, *other = name;
    return one->kind == other->kind && qvt_slice_equal(one->key, other->key);
}

static struct value_write *find_write(const struct writes *writes, enum write_kind kind, qvt_slice key)
{
    const struct value_write name = {.kind = kind, .key = key};
    return table_find(&writes->table, table_hash(key, kind), is_same_value, &name);
}

const struct value_write *writes_find(const struct writes *writes, enum write_kind kind, qvt_slice key)
{
    return find_write(writes, kind, key);
}

const struct value_write *writes_next(const struct writes *writes, enum write_kind kind, size_t *cursor)
{
    const struct value_write *write = table_next(&writes->table, cursor);
    while (write != NULL && write->kind != kind) {
        write = table_next(&writes->table, cursor);
    }
    return write;
}

static void free_write(struct value_write *write)
{
    image_unref(write->origin);
    image_unref(write->record);
    image_unref(write->silo);
    free(write);
}

void writes_remove(struct writes *writes, enum write_kind kind, qvt_slice key)
{
    struct value_write *write = find_write(writes, kind, key);
    if (write != NULL) {
        table_remove(&writes->table, table_hash(key, kind), write);
        free_write(write);
    }
}

void writes_deinit(struct writes *writes)
{
    struct value_write *write;
    size_t cursor = 0;
    while ((write = table_next(&writes->table, &cursor)) != NULL) {
        free_write(write);
    }

    table_deinit(&writes->table);
    *writes = (struct writes){.listed_us = 0};
}

static void hold_image(struct image *image)
{
    if (image != NULL) {
        image_ref(image);
    }
}

qvt_status writes_add(struct writes *writes, const struct value_write *write)
{
    const struct value_write *other = find_write(writes, write->kind, write->key);
    if (other != NULL && other->time_us > write->time_us) {
        return QVT_OK;
    }

    QVT_TRY(table_reserve(&writes->table, 1));
    struct value_write *copy = malloc(sizeof *copy);
    if (copy == NULL) {
        return QVT_NO_MEMORY;
    }
    *copy = *write;
    hold_image(copy->origin);
    hold_image(copy->record);
    hold_image(copy->silo);

    writes_remove(writes, copy->kind, copy->key);
    table_add(&writes->table, table_hash(copy->key, copy->kind), copy);
    return QVT_OK;
}

static struct image *find_record(const struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    const struct record *record = records_find(mirror, kind, key);
    return record == NULL ? NULL : record->image;
}

/* Adds the write together with the mirror's records. */
static qvt_status add_from_mirror(struct writes *writes, const struct mirror *mirror, struct value_write write)
{
    const uint32_t record_kind = KINDS[write.kind].record_kind;
    write.record = find_record(mirror, record_kind, write.key);
    if (record_kind == RECORD_KIND_SILO || record_kind == RECORD_KIND_DRAIN) {
        write.silo = find_record(mirror, RECORD_KIND_SILO, write.key);
    }
    return writes_add(writes, &write);
}

qvt_status writes_add_record(struct writes *writes, enum write_kind kind, const struct mirror *mirror,
                             struct image *record)
{
    return add_from_mirror(writes, mirror,
                           (struct value_write){.kind = kind, .origin = record, .key = image_key(record)});
}

static qvt_status read_entry(struct writes *writes, const struct mirror *mirror, struct image *image, int64_t since_us)
{
    const struct audit_view entry = audit_view(image);
    struct value_write write = {.origin = image, .key = entry.key, .time_us = entry.time_us, .event = entry.event};
    for (write.kind = 0; write.kind < WRITE_KINDS; write.kind++) {
        if (entry.time_us >= since_us && audit_shows_write(&entry, write.kind)) {
            QVT_TRY(add_from_mirror(writes, mirror, write));
        }
    }
    return QVT_OK;
}

qvt_status writes_read_log(struct writes *writes, const struct mirror *mirror, int64_t since_us)
{
    struct image *image = mirror_first_of_kind(mirror, RECORD_KIND_AUDIT);
    for (; image != NULL; image = mirror_next_of_kind(mirror, image)) {
        /* An entry is never later than its record, so most old entries need no decoding. */
        if (image_origin(image).time_us >= since_us) {
            QVT_TRY(read_entry(writes, mirror, image, since_us));
        }
    }
    return QVT_OK;
}

bool writes_cover(const struct writes *writes, const struct audit_view *entry)
{
    for (enum write_kind kind = 0; kind < WRITE_KINDS; kind++) {
        if (audit_shows_write(entry, kind) && find_write(writes, kind, entry->key) == NULL) {
            return false;
        }
    }
    return true;
}

/* ---- the latest entry wins ---- */

static void remove_if_earlier(struct writes *writes, enum write_kind kind, qvt_slice key, int64_t time_us)
{
    const struct value_write *write = find_write(writes, kind, key);
    if (write != NULL && write->time_us < time_us) {
        writes_remove(writes, kind, key);
    }
}

/* An entry about a rollout is also a decision about its service, or about its actor types. */
static void overrule_owners(struct writes *writes, const struct audit_view *entry)
{
    for (struct audit_targets target = audit_targets_of(entry->after); audit_targets_next(&target);) {
        const enum write_kind kind = target.owner.kind == &OWNER_SERVICE ? WRITE_SERVICE : WRITE_TYPE;
        remove_if_earlier(writes, kind, target.owner.name, entry->time_us);
    }
}

void writes_overrule(struct writes *writes, const struct audit_view *entry)
{
    for (enum write_kind kind = 0; kind < WRITE_KINDS; kind++) {
        if (KINDS[kind].yields_to(entry)) {
            remove_if_earlier(writes, kind, entry->key, entry->time_us);
        }
    }
    if (entry->kind == RECORD_KIND_ROLLOUT) {
        overrule_owners(writes, entry);
    }

    if (lists_policies(entry)) {
        writes->listed_us = later_of(writes->listed_us, entry->time_us);
    }
    if (entry->event == CHANGE_EVENT_ROLLOUT_COMPLETED) {
        writes->completed_us = later_of(writes->completed_us, entry->time_us);
    }
}

bool writes_have_later_list(const struct writes *writes, int64_t time_us)
{
    return writes->listed_us > time_us;
}
