/* Gives nanopb a stream whose state is a decode_source, so that each callback finds the arena of its message.
 *
 * Callbacks copy texts into the arena, and collect the elements of repeated fields in lists there. A callback that
 * fails sets the stream's error, and nanopb stops. decode_error then tells a full arena from a malformed message.
 * Nothing has to be freed but the arena. */
#include "client/lib/codec/decode.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"

static const char out_of_memory[] = "out of memory";

/* nanopb has checked that so many bytes are left. */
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

qvt_status decode_error(const pb_istream_t *stream, qvt_error *error)
{
    if (stream->errmsg == out_of_memory) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the tracker's answer");
    }
    return qvt_error_set(error, QVT_INTERNAL, NULL, "the tracker's answer is unparsable: %s", PB_GET_ERROR(stream));
}

qvt_status decode_message(qvt_slice wire, struct arena *arena, const pb_msgdesc_t *type, void *message,
                          qvt_error *error)
{
    struct decode_source source = {wire.data, arena};
    pb_istream_t stream = decode_stream(&source, wire.len);
    if (!pb_decode(&stream, type, message)) {
        return decode_error(&stream, error);
    }
    return QVT_OK;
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

/* nanopb hands a number to a callback in a stream of its own, which has no decode_source. */
bool decode_check_stream(pb_istream_t *stream)
{
    if (stream->callback != read_source) {
        PB_RETURN_ERROR(stream, "wrong wire type");
    }
    return true;
}

struct arena *decode_arena(const pb_istream_t *stream)
{
    const struct decode_source *source = stream->state;
    return source->arena;
}

void *decode_alloc(pb_istream_t *stream, size_t size)
{
    if (!decode_check_stream(stream)) {
        return NULL;
    }
    void *memory = arena_alloc(decode_arena(stream), size);
    if (memory == NULL) {
        (void)decode_out_of_memory(stream);
    }
    return memory;
}

bool decode_read_text(pb_istream_t *stream, const char **target)
{
    size_t len = stream->bytes_left;
    char *text = decode_alloc(stream, len + 1);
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

static bool read_text(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    (void)field;
    return decode_read_text(stream, *arg);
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
    (void)field;
    if (!decode_read_text(stream, &text)) {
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

int64_t decode_time_us(const google_protobuf_Timestamp *time)
{
    const int64_t most = INT64_MAX / 1000000 - 3; /* the nanos add less than 3 seconds */
    if (time->seconds > most || time->seconds < -most) {
        return 0;
    }
    return time->seconds * 1000000 + time->nanos / 1000;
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
