/* The methods about actor types: ListVersions, GetActorTypeState and SetStateFloor.
 *
 * ListVersions sorts the types that silos have or callers asked for, and asks server/control/drains/versions.c for the
 * versions of each, with their silos and callers. A page may end within a type. The list fails for a bad actor type or
 * page token, and without memory. */
#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/api/find/demand.h"
#include "server/api/handlers.h"
#include "server/api/methods/drains/stop_check.h"
#include "server/api/page.h"
#include "server/api/write.h"
#include "server/control/drains/versions.h"

/* A list under way. The key of an entry is "TYPE\0VERSION", "TYPE\0?RANGE" without a version, and "TYPE\0!" for a rest.
 * There are two buffers for keys, because the page still points to the last key while the next one is made. */
struct version_listing {
    struct page page;
    struct versions versions;
    bool unserved_only;
    struct buf keys[2];
    unsigned turn;
};

static void encode_callers(struct encoder *encoder, uint32_t field, const struct caller_list *callers)
{
    for (size_t i = 0; i < callers->count; i++) {
        stop_encode_caller(encoder, field, &callers->list[i]);
    }
}

static void encode_version(struct encoder *encoder, qvt_slice actor_type, const struct version *version,
                           int64_t wall_us)
{
    size_t offset = encode_begin(encoder);
    encode_bytes(encoder, ACTOR_TYPE_VERSION_FIELD_ACTOR_TYPE, actor_type);
    encode_bytes(encoder, ACTOR_TYPE_VERSION_FIELD_VERSION, version->text);
    encode_uint(encoder, ACTOR_TYPE_VERSION_FIELD_STATE, version->state);
    encode_uint(encoder, ACTOR_TYPE_VERSION_FIELD_SILOS, version->silos);
    encode_uint(encoder, ACTOR_TYPE_VERSION_FIELD_ELIGIBLE_SILOS, version->eligible);
    encode_uint(encoder, ACTOR_TYPE_VERSION_FIELD_FINDS, version->finds);
    encode_callers(encoder, ACTOR_TYPE_VERSION_FIELD_CALLERS, &version->asked_by);

    encode_bytes(encoder, ACTOR_TYPE_VERSION_FIELD_RANGE, version->range);
    if (version->unserved != EMPTY_REASON_UNSPECIFIED) {
        encode_uint(encoder, ACTOR_TYPE_VERSION_FIELD_UNSERVED, version->unserved);
        encode_time_us(encoder, ACTOR_TYPE_VERSION_FIELD_UNSERVED_AGO, longer_of(wall_us - version->unserved_us, 0));
    }
    encode_uint(encoder, ACTOR_TYPE_VERSION_FIELD_REST, version->is_rest);
    encode_callers(encoder, ACTOR_TYPE_VERSION_FIELD_CALLED_BY, &version->called_by);
    encode_end(encoder, ANSWER_BODY, offset);
}

/* ---- pages ---- */

static qvt_slice type_of(qvt_slice key)
{
    if (key.len == 0) {
        return key;
    }
    const uint8_t *end = memchr(key.data, '\0', key.len);
    return end == NULL ? key : qvt_slice_make(key.data, (size_t)(end - key.data));
}

/* Reads the last entry of the page before; false: that page did not end within this type. */
static bool read_key(qvt_slice key, qvt_slice actor_type, struct version *out)
{
    if (!qvt_slice_equal(type_of(key), actor_type) || key.len <= actor_type.len + 1) {
        return false;
    }

    const uint8_t *text = (const uint8_t *)key.data + actor_type.len + 1;
    size_t len = key.len - actor_type.len - 1;
    if (text[0] == '?' || text[0] == '!') {
        *out = (struct version){.range = qvt_slice_make(text + 1, len - 1), .is_rest = text[0] == '!'};
        return true;
    }
    *out = (struct version){.text = qvt_slice_make(text, len)};
    return semver_read(&out->semver, out->text);
}

static qvt_status make_key(struct version_listing *listing, qvt_slice actor_type, const struct version *version,
                           qvt_slice *out)
{
    struct buf *key = &listing->keys[listing->turn++ % 2];
    buf_clear(key);
    QVT_TRY(buf_append_slice(key, actor_type));
    QVT_TRY(buf_append_byte(key, '\0'));
    if (version->text.len == 0) {
        QVT_TRY(buf_append_byte(key, version->is_rest ? '!' : '?'));
    }
    QVT_TRY(buf_append_slice(key, version->text.len > 0 ? version->text : version->range));

    *out = buf_slice(key);
    return QVT_OK;
}

/* Adds the type's versions to the page. Sets *is_full if the page has ended. */
static qvt_status list_type(struct version_listing *listing, qvt_slice actor_type, qvt_slice after, bool *is_full)
{
    struct encoder *encoder = listing->page.encoder;
    struct version last;
    bool has_last = read_key(after, actor_type, &last);
    QVT_TRY(versions_read(&listing->versions, actor_type));

    for (size_t i = 0; i < listing->versions.count && !*is_full; i++) {
        const struct version *version = &listing->versions.list[i];
        qvt_slice key;
        if ((has_last && versions_compare(version, &last) <= 0) ||
            (listing->unserved_only && version->unserved == EMPTY_REASON_UNSPECIFIED)) {
            continue;
        }

        QVT_TRY(make_key(listing, actor_type, version, &key));
        size_t offset = encode_begin(encoder);
        encode_version(encoder, actor_type, version, listing->versions.wall_us);
        *is_full = !page_keep_entry(&listing->page, offset, key);
    }
    return QVT_OK;
}

/* ---- the types ---- */

static int compare_types(const void *a, const void *b)
{
    return qvt_slice_compare(*(const qvt_slice *)a, *(const qvt_slice *)b);
}

static bool is_wanted(qvt_slice type, qvt_slice first, qvt_slice only)
{
    return qvt_slice_compare(type, first) >= 0 && (only.len == 0 || qvt_slice_equal(type, only));
}

/* Returns the actor types from `first` on, sorted. If `only` is not empty, returns at most that type. */
static qvt_status sort_types(const struct versions *versions, qvt_slice first, qvt_slice only, qvt_slice **out,
                             size_t *count)
{
    const struct mirror *mirror = versions->mirror;
    const struct demand_type *asked;
    qvt_slice type;
    *count = 0;
    *out = malloc((mirror_counts(mirror)->actor_types + versions->demand->types.count + 1) * sizeof(**out));
    if (*out == NULL) {
        return QVT_NO_MEMORY;
    }

    for (size_t cursor = 0; mirror_next_type(mirror, &cursor, &type);) {
        if (is_wanted(type, first, only)) {
            (*out)[(*count)++] = type;
        }
    }
    for (size_t cursor = 0; (asked = demand_next(versions->demand, &cursor)) != NULL;) {
        if (is_wanted(asked->name, first, only) && mirror_candidate_count(mirror, asked->name) == 0) {
            (*out)[(*count)++] = asked->name;
        }
    }

    qsort(*out, *count, sizeof(**out), compare_types);
    return QVT_OK;
}

static qvt_status list_types(struct version_listing *listing, qvt_slice only)
{
    qvt_slice *types = NULL;
    size_t count = 0;
    bool is_full = false;
    qvt_slice after = listing->page.after;
    qvt_status status = sort_types(&listing->versions, type_of(after), only, &types, &count);
    for (size_t i = 0; i < count && status == QVT_OK && !is_full; i++) {
        status = list_type(listing, types[i], after, &is_full);
    }
    free(types);
    return status;
}

/* ---- ListVersions ---- */

static qvt_status answer_list(struct read *read, struct version_listing *listing, qvt_slice only, qvt_error *error)
{
    struct demand *demand = finds_demand(read->cluster);
    listing->versions = (struct versions){.mirror = read->mirror, .demand = demand, .wall_us = demand_now_us(demand)};
    qvt_status status = list_types(listing, only);
    versions_deinit(&listing->versions);
    buf_deinit(&listing->keys[0]);
    buf_deinit(&listing->keys[1]);
    if (status != QVT_OK) {
        return qvt_error_set(error, status, NULL, "out of memory for the list");
    }

    encode_time_us(&read->encoder, LIST_VERSIONS_RESPONSE_FIELD_COUNTED_SINCE, demand_since_us(demand));
    return QVT_OK;
}

static qvt_status list_versions(struct read *read, const void *message, qvt_error *error)
{
    const list_versions_request *request = message;
    struct version_listing listing = {.unserved_only = request->unserved_only};
    qvt_slice only = qvt_slice_text(request->actor_type);
    uint64_t fingerprint =
        page_fingerprint(read, PAGE_VERSIONS) ^ table_hash(only, PAGE_VERSIONS + (listing.unserved_only ? 1 : 0));
    if (only.len > 0) {
        QVT_TRY(validate_actor_type(only, "actor_type", error));
    }
    QVT_TRY(page_begin(&listing.page, read, request->page_size, request->page_token, fingerprint, error));

    if (read->cluster == NULL) {
        return QVT_OK;
    }
    return answer_list(read, &listing, only, error);
}

API_HANDLER(handle_list_versions, ListVersions)
{
    read_serve(self, unary, &READ_PLAN(request, list_versions));
}

/* ---- the state of a type ---- */

static qvt_status get_state(struct read *read, const void *message, qvt_error *error)
{
    const get_actor_type_state_request *request = message;
    qvt_slice actor_type = qvt_slice_text(request->actor_type);
    QVT_TRY(validate_actor_type(actor_type, "actor_type", error));

    const struct mirror_type_state *state = mirror_type_state(read->mirror, actor_type);
    if (state != NULL) {
        encode_message(&read->encoder, ANSWER_BODY, image_value(state->image));
    }
    return QVT_OK;
}

API_HANDLER(handle_get_actor_type_state, GetActorTypeState)
{
    read_serve(self, unary, &READ_PLAN(request, get_state));
}

API_HANDLER(handle_set_state_floor, SetStateFloor)
{
    const struct command command = {.kind = COMMAND_SET_STATE_FLOOR, .set_state_floor = request};
    write_serve(self, unary, &WRITE_PLAN(request, .command = command));
}
