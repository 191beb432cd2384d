/* Makes the filters of watches, and decides which records a watcher gets.
 *
 * watch_filter_get copies the names from a request, checks them and sorts them. If an equal filter exists, the
 * watcher shares that one. watch_filter_report then says for each record whether the watcher gets a put, a delete or
 * nothing. A filter without names matches all records. But the kinds of records that serve upgrades go only to
 * watchers that ask for them.
 *
 * Only watch_filter_get can fail: if a name is invalid, if other large filters already take ROOM_BYTES, or if memory
 * runs out. */
#include "server/api/watch/filter.h"

#include <stdlib.h>

#include "base/check.h"
#include "rules/homes/home.h"
#include "server/record/silo_view.h"
#include "server/record/table.h"

/* A small filter costs no more than its watch does anyway, and always fits. */
enum { SMALL_BYTES = 4 << 10, LARGE_BYTES = 256 << 10, ROOM_BYTES = 32 << 20 };

static uint32_t read_kinds(const struct watch_query *query)
{
    uint32_t kinds = 0;
    for (size_t i = 0; i < query->record_kind_count; i++) {
        uint32_t kind = (uint32_t)query->record_kinds[i];
        if (record_is_for_upgrades(kind) && kind < 32) {
            kinds |= UINT32_C(1) << kind;
        }
    }
    return kinds;
}

/* Allocates one block for the filter, its names and their bytes. */
static struct watch_filter *make_filter(const struct watch_query *query)
{
    size_t count = 0;
    size_t bytes = 0;
    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        for (size_t i = 0; i < query->counts[kind]; i++) {
            bytes += strlen(query->lists[kind][i]);
        }
        count += query->counts[kind];
    }

    struct watch_filter *filter = calloc(1, sizeof(*filter) + count * sizeof(qvt_slice) + bytes);
    if (filter == NULL) {
        return NULL;
    }

    qvt_slice *entry = (qvt_slice *)(void *)(filter + 1);
    uint8_t *text = (uint8_t *)(entry + count);
    filter->refs = 1;
    filter->bytes = count * sizeof(qvt_slice) + bytes;
    filter->kinds = read_kinds(query);

    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        filter->names[kind] = (struct watch_names){entry, query->counts[kind]};
        for (size_t i = 0; i < query->counts[kind]; i++) {
            qvt_slice given = qvt_slice_text(query->lists[kind][i]);
            memcpy(text, given.data, given.len);
            *entry++ = qvt_slice_make(text, given.len);
            text += given.len;
        }
    }
    return filter;
}

/* The names must be sorted. */
static uint64_t hash_filter(const struct watch_filter *filter)
{
    uint64_t hash = filter->kinds;
    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        for (size_t i = 0; i < filter->names[kind].count; i++) {
            hash = table_hash(filter->names[kind].entries[i], hash + kind);
        }
    }
    return hash;
}

static bool is_equal(const void *known, const void *wanted)
{
    const struct watch_filter *a = known, *b = wanted;
    if (a->kinds != b->kinds) {
        return false;
    }

    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        if (a->names[kind].count != b->names[kind].count) {
            return false;
        }
        for (size_t i = 0; i < a->names[kind].count; i++) {
            if (!qvt_slice_equal(a->names[kind].entries[i], b->names[kind].entries[i])) {
                return false;
            }
        }
    }
    return true;
}

static enum watch_filter_size size_of(const struct watch_filter *filter)
{
    if (filter->bytes <= SMALL_BYTES) {
        return WATCH_FILTER_SMALL;
    }
    return filter->bytes <= LARGE_BYTES ? WATCH_FILTER_MEDIUM : WATCH_FILTER_LARGE;
}

static bool has_room(const struct watch_filters *filters, const struct watch_filter *filter)
{
    return size_of(filter) == WATCH_FILTER_SMALL || filters->bytes[size_of(filter)] < ROOM_BYTES;
}

qvt_status watch_filter_get(struct watch_filter **out, struct watch_filters *filters, const struct watch_query *query,
                            qvt_error *error)
{
    struct watch_filter *filter = make_filter(query);
    if (filter == NULL || table_reserve(&filters->by_hash, 1) != QVT_OK) {
        free(filter);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for the watch");
    }

    qvt_status status = watch_names_check(filter->names, error);
    if (status != QVT_OK) {
        free(filter);
        return status;
    }
    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        watch_names_sort(&filter->names[kind]);
    }

    filter->hash = hash_filter(filter);
    struct watch_filter *known = table_find(&filters->by_hash, filter->hash, is_equal, filter);
    if (known != NULL) {
        free(filter);
        known->refs++;
        *out = known;
        return QVT_OK;
    }

    if (!has_room(filters, filter)) {
        free(filter);
        return qvt_error_set(error, QVT_RESOURCE_EXHAUSTED, "TOO_MANY_FILTERS",
                             "other watches with long lists of names take %d MiB already: name less, or use prefixes",
                             ROOM_BYTES >> 20);
    }

    table_add(&filters->by_hash, filter->hash, filter);
    filters->bytes[size_of(filter)] += filter->bytes;
    *out = filter;
    return QVT_OK;
}

void watch_filter_unref(struct watch_filters *filters, struct watch_filter *filter)
{
    if (--filter->refs > 0) {
        return;
    }

    for (size_t i = 0; i < WATCH_FILTER_FORMATS; i++) {
        qvt_blob_unref(filter->messages[i].message);
    }

    table_remove(&filters->by_hash, filter->hash, filter);
    filters->bytes[size_of(filter)] -= filter->bytes;
    free(filter);
}

void watch_filters_deinit(struct watch_filters *filters)
{
    QVT_ASSERT(filters->by_hash.count == 0);
    table_deinit(&filters->by_hash);
}

static bool is_by_type(const struct watch_filter *filter)
{
    return filter->names[WATCH_TYPES].count + filter->names[WATCH_TYPE_PREFIXES].count > 0;
}

static bool has_wanted_type(const struct watch_filter *filter, const struct image *image)
{
    qvt_slice versions = image_silo(image) != NULL ? image_silo(image)->versions : image_value(image);
    qvt_slice actor_type;
    while (silo_view_next_type(&versions, &actor_type)) {
        if (watch_names_type(filter->names, actor_type)) {
            return true;
        }
    }
    return false;
}

/* A filter by type also delivers those types' policies, floors and homes, all services, and what concerns the whole
 * cluster. */
static bool matches_other_record(const struct watch_filter *filter, uint32_t kind, qvt_slice key)
{
    if (kind == RECORD_KIND_DRAIN && watch_names_silo(filter->names, key)) {
        return true;
    }
    if (!is_by_type(filter)) {
        return false;
    }

    if (kind == RECORD_KIND_HOMES) {
        uint32_t block;
        return home_key_read(key, &key, &block) && watch_names_type(filter->names, key);
    }
    bool of_a_type = (kind == RECORD_KIND_POLICY || kind == RECORD_KIND_ACTOR_TYPE) && key.len > 0;
    return !of_a_type || watch_names_type(filter->names, key);
}

/* Watchers get no records of other kinds. */
static bool wants_kind(const struct watch_filter *filter, uint32_t kind)
{
    return !record_is_for_upgrades(kind) || (kind < 32 && (filter->kinds >> kind & 1) != 0);
}

bool watch_filter_matches_whole(const struct watch_filter *filter, const struct change *change)
{
    bool whole = watch_names_nothing(filter->names);
    for (size_t i = 0; whole && i < change->put_count; i++) {
        whole = wants_kind(filter, image_kind(change->puts[i]));
    }
    for (size_t i = 0; whole && i < change->delete_count; i++) {
        whole = wants_kind(filter, change->deletes[i].kind);
    }
    return whole;
}

bool watch_filter_matches_any_type(const struct watch_filter *filter, const qvt_slice *types, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (watch_names_type(filter->names, types[i])) {
            return true;
        }
    }
    return false;
}

enum watch_report watch_filter_report(const struct watch_filter *filter, uint32_t kind, qvt_slice key,
                                      const struct image *image, bool had_type)
{
    if (kind == RECORD_KIND_SILO) {
        bool has_type = image != NULL && is_by_type(filter) && has_wanted_type(filter, image);
        return watch_names_report(filter->names, &(struct watch_silo){key, image != NULL, has_type, had_type});
    }

    if (!wants_kind(filter, kind)) {
        return WATCH_REPORTS_NOTHING;
    }
    if (!watch_names_nothing(filter->names) && !matches_other_record(filter, kind, key)) {
        return WATCH_REPORTS_NOTHING;
    }
    return image != NULL ? WATCH_REPORTS_PUT : WATCH_REPORTS_DELETE;
}
