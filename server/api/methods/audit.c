/* Reads of the audit log: ListAuditEntries with its filters, and the timeline of a rollout. */
#include "server/api/methods/audit.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "rules/homes/home.h"
#include "rules/validate.h"
#include "server/mirror/audit.h"
#include "server/record/message_time.h"
#include "server/api/handlers.h"
#include "server/api/page.h"

/* ---- the list ---- */

struct filter {
    qvt_slice actor_type; /* empty: any */
    qvt_slice silo_id;    /* empty: any */
    int64_t since_us;
    int64_t until_us;
    struct table rollouts; /* the identities of the rollouts that have the actor type */
    struct table matches;  /* each audit_summary.names that stands for a list with the actor type */
    struct table misses;   /* each audit_summary.names that stands for a list without it */
};

/* time NULL: *out_us stays as it is. */
static qvt_status read_time(const Google__Protobuf__Timestamp *time, const char *field, int64_t *out_us,
                            qvt_error *error)
{
    const int64_t first_s = -62135596800, last_s = 253402300799;
    if (time == NULL) {
        return QVT_OK;
    }
    if (time->seconds < first_s || time->seconds > last_s || time->nanos < 0 || time->nanos > 999999999) {
        return qvt_error_field(error, field, "%" PRId64 " s %" PRId32 " ns is not a time of the years 1 to 9999",
                               time->seconds, time->nanos);
    }

    *out_us = timestamp_us(time);
    return QVT_OK;
}

static qvt_status read_filter(struct filter *filter, const list_audit_entries_request *request, qvt_error *error)
{
    *filter = (struct filter){.actor_type = qvt_slice_text(request->actor_type),
                              .silo_id = qvt_slice_text(request->silo_id),
                              .since_us = INT64_MIN,
                              .until_us = INT64_MAX};

    if (filter->actor_type.len > 0) {
        QVT_TRY(validate_actor_type(filter->actor_type, "actor_type", error));
    }
    if (filter->silo_id.len > 0) {
        QVT_TRY(validate_silo_id(filter->silo_id, "silo_id", error));
    }
    if (filter->actor_type.len > 0 && filter->silo_id.len > 0) {
        return qvt_error_field(error, "silo_id",
                               "an entry is about a silo or about actor types: filter by only one of them");
    }

    QVT_TRY(read_time(request->since, "since", &filter->since_us, error));
    QVT_TRY(read_time(request->until, "until", &filter->until_us, error));
    if (filter->since_us > filter->until_us) {
        return qvt_error_field(error, "until", "must not be before `since`");
    }
    return QVT_OK;
}

/* Without filters this is 0. Do not change it, because a page token may come from a tracker of another release. */
static uint64_t hash_filter(const struct filter *filter)
{
    uint64_t times =
        ((uint64_t)filter->since_us - (uint64_t)INT64_MIN) * 31 + ((uint64_t)INT64_MAX - (uint64_t)filter->until_us);
    bool is_empty = filter->actor_type.len == 0 && filter->silo_id.len == 0 && times == 0;
    if (is_empty) {
        return 0;
    }
    return table_hash(filter->silo_id, table_hash(filter->actor_type, times));
}

/* The tables of a filter are sets of hashes. Their items mean nothing. */
static bool is_any(const void *item, const void *key)
{
    (void)item;
    (void)key;
    return true;
}

static bool set_has(const struct table *set, uint64_t hash)
{
    return table_find(set, hash, is_any, NULL) != NULL;
}

static qvt_status set_add(struct table *set, uint64_t hash)
{
    QVT_TRY(table_reserve(set, 1));
    if (!set_has(set, hash)) {
        table_add(set, hash, set);
    }
    return QVT_OK;
}

/* Whether the encoded Rollout lists this type, or belongs to a service with this name. */
static bool has_name(qvt_slice rollout, qvt_slice name)
{
    qvt_slice rest = rollout, actor_type;
    while (audit_next_rollout_type(&rest, &actor_type)) {
        if (qvt_slice_equal(actor_type, name)) {
            return true;
        }
    }
    return qvt_slice_equal(audit_rollout_service(rollout), name);
}

/* The releases of a program mostly have the same types, so each list of types is read only once. */
static qvt_status index_entry(struct filter *filter, const struct audit_cursor *at)
{
    const uint64_t names = at->summary.names;
    if (!set_has(&filter->matches, names) && !set_has(&filter->misses, names)) {
        const bool is_match = has_name(audit_view(at->entry).after, filter->actor_type);
        QVT_TRY(set_add(is_match ? &filter->matches : &filter->misses, names));
    }

    if (!set_has(&filter->matches, names)) {
        return QVT_OK;
    }
    return set_add(&filter->rollouts, at->summary.rollout);
}

/* Fills the filter's tables. The entry of a step may list only some types of its rollout. The entry of the start has
 * them all, and so has the rollout's record. NO_MEMORY. */
static qvt_status index_rollouts(struct filter *filter, const struct mirror *mirror)
{
    const qvt_slice start = qvt_slice_make(NULL, 0);
    const struct image *image = mirror_first_of_kind(mirror, RECORD_KIND_ROLLOUT);
    for (; image != NULL; image = mirror_next_of_kind(mirror, image)) {
        if (has_name(image_value(image), filter->actor_type)) {
            QVT_TRY(set_add(&filter->rollouts, audit_rollout_identity(image_value(image))));
        }
    }

    for (struct audit_cursor at = audit_cursor_after(mirror, start); at.entry != NULL; audit_cursor_advance(&at)) {
        if (at.summary.rollout != 0) {
            QVT_TRY(index_entry(filter, &at));
        }
    }
    return QVT_OK;
}

static bool is_about_rollout_of_type(const struct audit_summary *entry, const struct filter *filter)
{
    if (entry->lacks_types) {
        return set_has(&filter->rollouts, entry->rollout);
    }
    return set_has(&filter->matches, entry->names);
}

static bool is_about_type(const struct audit_view *entry, qvt_slice actor_type)
{
    qvt_slice named;
    uint32_t block;
    if (entry->kind == RECORD_KIND_HOMES) {
        return home_key_read(entry->key, &named, &block) && qvt_slice_equal(named, actor_type);
    }
    return (entry->kind == RECORD_KIND_POLICY || entry->kind == RECORD_KIND_ACTOR_TYPE ||
            entry->kind == RECORD_KIND_SERVICE) &&
           qvt_slice_equal(entry->key, actor_type);
}

static bool is_about_silo(const struct audit_view *entry, qvt_slice silo_id)
{
    return (entry->kind == RECORD_KIND_SILO || entry->kind == RECORD_KIND_DRAIN) &&
           qvt_slice_equal(entry->key, silo_id);
}

static bool passes_filter(const struct filter *filter, const struct audit_cursor *at)
{
    const bool is_rollout = at->summary.rollout != 0, has_type = filter->actor_type.len > 0;
    if (is_rollout && (filter->silo_id.len > 0 || (has_type && !is_about_rollout_of_type(&at->summary, filter)))) {
        return false;
    }

    const struct audit_view entry = audit_view(at->entry);
    return entry.time_us >= filter->since_us && entry.time_us < filter->until_us &&
           (!has_type || is_rollout || is_about_type(&entry, filter->actor_type)) &&
           (filter->silo_id.len == 0 || is_about_silo(&entry, filter->silo_id));
}

static qvt_status fill_page(struct page *page, struct read *read, struct filter *filter)
{
    struct audit_cursor at = audit_cursor_after(read->mirror, page->after);
    if (at.entry != NULL && filter->actor_type.len > 0) {
        QVT_TRY(index_rollouts(filter, read->mirror));
    }

    for (; at.entry != NULL; audit_cursor_advance(&at)) {
        if (!passes_filter(filter, &at)) {
            continue;
        }
        size_t offset = encode_begin(&read->encoder);
        encode_message(&read->encoder, LIST_AUDIT_ENTRIES_RESPONSE_FIELD_ENTRIES, image_value(at.entry));
        if (!page_keep_entry(page, offset, image_key(at.entry))) {
            break;
        }
    }
    return QVT_OK;
}

static qvt_status list_entries(struct read *read, const void *message, qvt_error *error)
{
    const list_audit_entries_request *request = message;
    struct filter filter;
    struct page page;
    char after[24];
    QVT_TRY(read_filter(&filter, request, error));

    uint64_t fingerprint = page_fingerprint(read, PAGE_AUDIT_ENTRIES) ^ request->after ^ hash_filter(&filter);
    QVT_TRY(page_begin(&page, read, request->page_size, request->page_token, fingerprint, error));
    if (request->page_token[0] == '\0') {
        (void)snprintf(after, sizeof after, "%020" PRIu64, request->after);
        page.after = qvt_slice_text(after);
    }

    encode_record_status(&read->encoder, fill_page(&page, read, &filter));
    table_deinit(&filter.rollouts);
    table_deinit(&filter.matches);
    table_deinit(&filter.misses);
    return QVT_OK;
}

API_HANDLER(handle_list_audit_entries, ListAuditEntries)
{
    read_serve(self, unary, &READ_PLAN(request, list_entries));
}

/* ---- the timeline of a rollout ---- */

/* A rollout has at most 100 steps, but operators may pause and resume it without end. */
enum { TIMELINE_MAX = 500 };

static void encode_short_entry(struct encoder *encoder, uint32_t field, const struct image *image)
{
    size_t entry = encode_begin(encoder);
    ENCODE_EXCEPT(encoder, image_value(image), AUDIT_ENTRY_FIELD_BEFORE, AUDIT_ENTRY_FIELD_AFTER);
    size_t record = encode_begin(encoder);
    size_t rollout = encode_begin(encoder);
    ENCODE_EXCEPT(encoder, audit_view(image).after, ROLLOUT_FIELD_ACTOR_TYPES, ROLLOUT_FIELD_ACTOR_TYPES_LEFT_OUT,
                  ROLLOUT_FIELD_STEPS);
    encode_end(encoder, AUDITED_RECORD_FIELD_ROLLOUT, rollout);
    encode_end(encoder, AUDIT_ENTRY_FIELD_AFTER, record);
    encode_end(encoder, field, entry);
}

void audit_encode_timeline(struct read *read, uint32_t field, const struct image *rollout)
{
    uint64_t identity = audit_rollout_identity(image_value(rollout));
    const struct image *newest[TIMELINE_MAX];
    size_t count = 0;
    struct audit_cursor at = audit_cursor_after(read->mirror, qvt_slice_make(NULL, 0));
    for (; at.entry != NULL; audit_cursor_advance(&at)) {
        if (at.summary.rollout == identity) {
            newest[count++ % TIMELINE_MAX] = at.entry;
        }
    }

    for (size_t i = count > TIMELINE_MAX ? count - TIMELINE_MAX : 0; i < count; i++) {
        encode_short_entry(&read->encoder, field, newest[i % TIMELINE_MAX]);
    }
}
