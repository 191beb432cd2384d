#include "client/codec/decode.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "nanopb/quark/version/v1/silo.pb.h"

static const char out_of_memory[] = "out of memory";

/* A map entry and when it came. */
struct ranked_version {
    qvt_actor_version version;
    size_t rank;
};

/* nanopb checks the length before. */
static bool read_source(pb_istream_t *stream, pb_byte_t *out, size_t count)
{
    struct decode_source *source = stream->state;
    memcpy(out, source->next, count);
    source->next += count;
    return true;
}

pb_istream_t decode_stream(struct decode_source *source, size_t len)
{
    return (pb_istream_t){.callback = read_source, .state = source, .bytes_left = len};
}

qvt_status decode_message(qvt_slice wire, struct arena *arena, const pb_msgdesc_t *type, void *message,
                          qvt_error *error)
{
    struct decode_source source = {wire.data, arena};
    pb_istream_t stream = decode_stream(&source, wire.len);
    if (pb_decode(&stream, type, message)) {
        return QVT_OK;
    }
    if (stream.errmsg == out_of_memory) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the tracker's answer");
    }
    return qvt_error_set(error, QVT_INTERNAL, NULL, "the tracker's answer is unparsable: %s", PB_GET_ERROR(&stream));
}

pb_callback_t decode_each(bool (*element)(pb_istream_t *stream, const pb_field_t *field, void **arg), void *data)
{
    pb_callback_t result;
    memset(&result, 0, sizeof result);
    result.funcs.decode = element;
    result.arg = data;
    return result;
}

bool decode_out_of_memory(pb_istream_t *stream)
{
    PB_SET_ERROR(stream, out_of_memory);
    return false;
}

void *decode_alloc(pb_istream_t *stream, size_t size)
{
    const struct decode_source *source = stream->state;
    void *memory = arena_alloc(source->arena, size);
    if (memory == NULL) {
        (void)decode_out_of_memory(stream);
    }
    return memory;
}

static bool read_text(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    const char **target = *arg;
    size_t len = stream->bytes_left;
    char *text = decode_alloc(stream, len + 1);
    (void)field;
    if (text == NULL || !pb_read(stream, (pb_byte_t *)text, len)) {
        return false;
    }
    text[len] = '\0';
    if (memchr(text, '\0', len) != NULL || !utf8_is_valid(qvt_slice_make(text, len))) {
        PB_RETURN_ERROR(stream, "a string is not UTF-8 without NUL");
    }
    *target = text;
    return true;
}

pb_callback_t decode_text(const char **target)
{
    return decode_each(read_text, target);
}

bool decode_push(pb_istream_t *stream, struct decode_list *list, const void *item, size_t size)
{
    struct decode_node *node = decode_alloc(stream, sizeof *node + size);
    if (node == NULL) {
        return false;
    }
    node->next = NULL;
    memcpy(node->item, item, size);
    if (list->last != NULL) {
        list->last->next = node;
    } else {
        list->first = node;
    }
    list->last = node;
    list->count++;
    return true;
}

static bool read_each_text(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    const char *text = "";
    void *target = &text;
    if (!read_text(stream, field, &target)) {
        return false;
    }
    qvt_slice slice = qvt_slice_text(text);
    return decode_push(stream, *arg, &slice, sizeof slice);
}

pb_callback_t decode_texts(struct decode_list *texts)
{
    return decode_each(read_each_text, texts);
}

qvt_status decode_list_flatten(const struct decode_list *list, struct arena *arena, size_t size, void **out)
{
    *out = NULL;
    if (list->count == 0) {
        return QVT_OK;
    }
    unsigned char *array = arena_alloc(arena, list->count * size);
    if (array == NULL) {
        return QVT_NO_MEMORY;
    }
    *out = array;
    for (const struct decode_node *node = list->first; node != NULL; node = node->next) {
        memcpy(array, node->item, size);
        array += size;
    }
    return QVT_OK;
}

static bool read_version(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    struct decode_list *list = *arg;
    struct ranked_version item = {.version = {.actor_type = "", .version = ""}, .rank = list->count};
    qvt_actor_version *version = &item.version;
    quark_version_v1_SiloInfo_ActorTypeVersionsEntry entry = quark_version_v1_SiloInfo_ActorTypeVersionsEntry_init_zero;
    (void)field;
    entry.key = decode_text(&version->actor_type);
    entry.value.version = decode_text(&version->version);
    entry.value.typed_version =
        decode_text(&version->version); /* comes after version, and only if it is another text */
    entry.value.assembly_name = decode_text(&version->assembly_name);
    entry.value.build_id = decode_text(&version->build_id);
    if (!pb_decode(stream, quark_version_v1_SiloInfo_ActorTypeVersionsEntry_fields, &entry)) {
        return false;
    }
    version->has_contract_fingerprint = entry.value.has_contract_fingerprint;
    version->contract_fingerprint = entry.value.contract_fingerprint;
    version->has_state_schema = entry.value.has_state_schema;
    version->reads_min = entry.value.state_schema.reads_min;
    version->reads_max = entry.value.state_schema.reads_max;
    version->writes = entry.value.state_schema.writes;
    return decode_push(stream, list, &item, sizeof item);
}

pb_callback_t decode_version_map(struct decode_list *versions)
{
    return decode_each(read_version, versions);
}

static int compare_versions(const void *left, const void *right)
{
    const struct ranked_version *a = left, *b = right;
    int order = strcmp(a->version.actor_type, b->version.actor_type);
    return order != 0 ? order : a->rank < b->rank ? -1 : 1;
}

qvt_status decode_versions_finish(const struct decode_list *versions, struct arena *arena,
                                  const qvt_actor_version **out, size_t *count)
{
    void *array;
    *out = NULL;
    *count = 0;
    QVT_TRY(decode_list_flatten(versions, arena, sizeof(struct ranked_version), &array));
    if (array == NULL) {
        return QVT_OK;
    }
    struct ranked_version *ranked = array;
    qvt_actor_version *kept = arena_alloc(arena, versions->count * sizeof *kept);
    if (kept == NULL) {
        return QVT_NO_MEMORY;
    }
    qsort(ranked, versions->count, sizeof *ranked, compare_versions);
    for (size_t i = 0; i < versions->count; i++) {
        bool is_repeated = *count > 0 && strcmp(kept[*count - 1].actor_type, ranked[i].version.actor_type) == 0;
        *count -= is_repeated ? 1 : 0;
        kept[(*count)++] = ranked[i].version;
    }
    *out = kept;
    return QVT_OK;
}

void decode_position(const quark_version_v1_Position *position, const char *store_id, qvt_position *out)
{
    snprintf(out->store_id, sizeof out->store_id, "%s", store_id);
    out->revision = position->revision;
    out->token = position->token;
}

uint32_t decode_duration_ms(const google_protobuf_Duration *duration)
{
    if (duration->seconds < 0 || duration->nanos < 0) {
        return 0;
    }
    if (duration->seconds > UINT32_MAX / 1000 - 1) {
        return UINT32_MAX;
    }
    return (uint32_t)duration->seconds * 1000 + (uint32_t)duration->nanos / 1000000;
}

void decode_answer(const quark_version_v1_Position *position, const char *store_id,
                   const google_protobuf_Duration *cache_ttl, const google_protobuf_Duration *age, qvt_answer *out)
{
    decode_position(position, store_id, &out->position);
    out->cache_ttl_ms = decode_duration_ms(cache_ttl);
    out->is_aged = age != NULL;
    out->age_ms = age != NULL ? decode_duration_ms(age) : 0;
    out->is_stale = false;
}
