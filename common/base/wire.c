/* Reads and writes encoded protobuf fields.
 *
 * A reader cuts one field off the front of a slice, and borrows its bytes. If the bytes are not a field, it leaves
 * the slice as it was. A writer reserves room for the longest form of its field, and then appends it. Its only
 * failure is NO_MEMORY. */
#include "base/wire.h"

#include "base/check.h"
#include "base/wire_write.h"
#include "google/protobuf/duration.fields.h"
#include "google/protobuf/timestamp.fields.h"

#define WIRE_NUMBER_MAX ((1u << 29) - 1u)

enum { SHORT_VARINT_MAX = 5 }; /* bytes of a tag or a length */

/* Each reader returns where it stopped, or NULL if the bytes end too early. */
static const uint8_t *read_varint(const uint8_t *at, const uint8_t *end, uint64_t *value)
{
    uint64_t result = 0;
    for (unsigned shift = 0; shift < 64 && at < end; shift += 7) {
        uint8_t byte = *at++;
        result |= (uint64_t)(byte & 0x7Fu) << shift;
        if ((byte & 0x80u) == 0) {
            *value = result;
            return at;
        }
    }
    return NULL;
}

/* Nearly all tags and lengths are one byte. */
static inline const uint8_t *read_short_varint(const uint8_t *at, const uint8_t *end, uint64_t *value)
{
    if (at < end && *at < 0x80u) {
        *value = *at;
        return at + 1;
    }

    if (end - at > SHORT_VARINT_MAX) {
        end = at + SHORT_VARINT_MAX;
    }
    return read_varint(at, end, value);
}

static const uint8_t *read_fixed(const uint8_t *at, const uint8_t *end, size_t len, uint64_t *value)
{
    if ((size_t)(end - at) < len) {
        return NULL;
    }

    *value = 0;
    for (size_t i = 0; i < len; i++) {
        *value |= (uint64_t)at[i] << (8 * i);
    }
    return at + len;
}

static inline const uint8_t *read_bytes(const uint8_t *at, const uint8_t *end, qvt_slice *bytes)
{
    uint64_t len;
    at = read_short_varint(at, end, &len);
    if (at == NULL || len > (size_t)(end - at)) {
        return NULL;
    }

    *bytes = qvt_slice_make(at, (size_t)len);
    return at + len;
}

static inline const uint8_t *read_content(const uint8_t *at, const uint8_t *end, struct wire_field *field)
{
    switch (field->type) {
    case WIRE_VARINT: return read_varint(at, end, &field->value);
    case WIRE_FIXED64: return read_fixed(at, end, 8, &field->value);
    case WIRE_BYTES: return read_bytes(at, end, &field->bytes);
    case WIRE_FIXED32: return read_fixed(at, end, 4, &field->value);
    case WIRE_GROUP:
    case WIRE_GROUP_END: break;
    }
    return NULL;
}

static inline const uint8_t *read_tag(const uint8_t *at, const uint8_t *end, struct wire_field *field)
{
    uint64_t tag;
    at = read_short_varint(at, end, &tag);
    if (at == NULL || tag >> 3 == 0 || tag >> 3 > WIRE_NUMBER_MAX) {
        return NULL;
    }

    field->number = (uint32_t)(tag >> 3);
    field->type = (enum wire_type)(tag & 7u);
    field->value = 0;
    field->bytes = qvt_slice_make(NULL, 0);
    return at;
}

/* Returns the bytes before `at`, and leaves the others in *rest. */
static qvt_slice cut_at(qvt_slice *rest, const uint8_t *at)
{
    qvt_slice front = qvt_slice_make(rest->data, (size_t)(at - rest->data));
    *rest = qvt_slice_make(at, rest->len - front.len);
    return front;
}

bool wire_next_any(qvt_slice *rest, struct wire_field *field)
{
    if (rest->len == 0) {
        return false;
    }

    const uint8_t *end = rest->data + rest->len;
    const uint8_t *at = read_tag(rest->data, end, field);
    if (at == NULL) {
        return false;
    }

    at = read_content(at, end, field);
    if (at == NULL) {
        return false;
    }

    field->raw = cut_at(rest, at);
    return true;
}

enum wire_result wire_next_group(qvt_slice *rest, struct wire_field *field)
{
    if (rest->len == 0) {
        return WIRE_BROKEN;
    }

    const uint8_t *end = rest->data + rest->len;
    const uint8_t *at = read_tag(rest->data, end, field);
    if (at == NULL || field->type != WIRE_GROUP) {
        return WIRE_BROKEN;
    }

    /* Groups nest. Each must end with the number that it began with. */
    uint32_t open[WIRE_DEPTH_MAX] = {field->number};
    for (unsigned depth = 1; depth > 0;) {
        struct wire_field inner;
        at = read_tag(at, end, &inner);
        if (at == NULL) {
            return WIRE_BROKEN;
        }

        if (inner.type == WIRE_GROUP) {
            if (depth == WIRE_DEPTH_MAX) {
                return WIRE_TOO_DEEP;
            }
            open[depth++] = inner.number;
        } else if (inner.type == WIRE_GROUP_END) {
            depth--;
            if (open[depth] != inner.number) {
                return WIRE_BROKEN;
            }
        } else {
            at = read_content(at, end, &inner);
            if (at == NULL) {
                return WIRE_BROKEN;
            }
        }
    }

    field->raw = cut_at(rest, at);
    return WIRE_OK;
}

bool wire_next_number(qvt_slice *rest, enum wire_type type, uint64_t *value)
{
    if (rest->len == 0) {
        return false;
    }

    struct wire_field field = {.type = type};
    const uint8_t *at = read_content(rest->data, rest->data + rest->len, &field);
    if (at == NULL) {
        return false;
    }

    *value = field.value;
    (void)cut_at(rest, at);
    return true;
}

bool wire_read_fields(qvt_slice message, struct wire_field *fields, size_t count)
{
    struct wire_field field;
    memset(fields, 0, count * sizeof *fields);

    while (wire_next(&message, &field)) {
        if (field.number < count) {
            fields[field.number] = field;
        }
    }
    return message.len == 0;
}

_Static_assert((int)DURATION_FIELD_SECONDS == TIMESTAMP_FIELD_SECONDS &&
                   (int)DURATION_FIELD_NANOS == TIMESTAMP_FIELD_NANOS,
               "one function serves both messages");

int64_t wire_read_time_us(qvt_slice message)
{
    struct wire_field field;
    int64_t seconds = 0;
    int64_t nanos = 0;

    while (wire_next(&message, &field)) {
        if (field.number == TIMESTAMP_FIELD_SECONDS && field.type == WIRE_VARINT) {
            seconds = (int64_t)field.value;
        } else if (field.number == TIMESTAMP_FIELD_NANOS && field.type == WIRE_VARINT) {
            nanos = (int32_t)field.value;
        }
    }

    const int64_t most = INT64_MAX / 1000000 - 3; /* the nanos add less than 3 seconds */
    if (seconds > most || seconds < -most) {
        return 0;
    }
    return seconds * 1000000 + nanos / 1000;
}

/* Reserves room for the head of a field and `most` more bytes, and writes the tag. Returns where the value goes, or
 * NULL if memory is short. */
static inline uint8_t *begin_field(struct buf *out, uint32_t number, enum wire_type type, size_t most)
{
    QVT_ASSERT(number >= 1 && number <= WIRE_NUMBER_MAX);

    /* The room is nearly always there, so this check saves a call. */
    bool has_room = out->cap - out->len >= WIRE_HEAD_MAX + most;
    if (!has_room && buf_reserve(out, WIRE_HEAD_MAX + most) != QVT_OK) {
        return NULL;
    }
    return wire_write_tag(out->data + out->len, number, type);
}

static inline qvt_status end_field(struct buf *out, const uint8_t *at)
{
    out->len = (size_t)(at - out->data);
    return QVT_OK;
}

qvt_status wire_put_varint(struct buf *out, uint32_t number, uint64_t value)
{
    uint8_t *at = begin_field(out, number, WIRE_VARINT, 0);
    if (at == NULL) {
        return QVT_NO_MEMORY;
    }
    return end_field(out, wire_write_varint(at, value));
}

qvt_status wire_put_fixed64(struct buf *out, uint32_t number, uint64_t value)
{
    uint8_t *at = begin_field(out, number, WIRE_FIXED64, 0);
    if (at == NULL) {
        return QVT_NO_MEMORY;
    }

    for (unsigned i = 0; i < 8; i++) {
        *at++ = (uint8_t)(value >> (8 * i));
    }
    return end_field(out, at);
}

qvt_status wire_put_head(struct buf *out, uint32_t number, size_t len)
{
    uint8_t *at = begin_field(out, number, WIRE_BYTES, 0);
    if (at == NULL) {
        return QVT_NO_MEMORY;
    }
    return end_field(out, wire_write_varint(at, len));
}

qvt_status wire_put_double(struct buf *out, uint32_t number, double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return wire_put_fixed64(out, number, bits);
}

qvt_status wire_put_bytes(struct buf *out, uint32_t number, qvt_slice bytes)
{
    uint8_t *at = begin_field(out, number, WIRE_BYTES, bytes.len);
    if (at == NULL) {
        return QVT_NO_MEMORY;
    }

    at = wire_write_varint(at, bytes.len);
    if (bytes.len > 0) {
        memcpy(at, bytes.data, bytes.len);
    }
    return end_field(out, at + bytes.len);
}

qvt_status wire_open(struct buf *out, uint32_t number, size_t *offset)
{
    QVT_TRY(wire_put_head(out, number, 0));
    *offset = out->len;
    return QVT_OK;
}

qvt_status wire_close(struct buf *out, size_t offset)
{
    if (out->len - offset >= 0x80u) { /* the length does not fit into the one byte that wire_open has written */
        QVT_TRY(buf_reserve(out, WIRE_VARINT_MAX));
    }
    return end_field(out, wire_end_message(out->data + offset, out->data + out->len));
}

/* A Timestamp or Duration has two numbers with tags of one byte. */
enum { TIME_MAX = 2 * (1 + WIRE_VARINT_MAX) };

static inline uint8_t *write_time_part(uint8_t *out, unsigned number, uint64_t value)
{
    if (value == 0) {
        return out;
    }
    *out++ = (uint8_t)(number << 3 | (unsigned)WIRE_VARINT);
    return wire_write_varint(out, value);
}

qvt_status wire_put_time_us(struct buf *out, uint32_t number, int64_t time_us)
{
    /* The nanos of a Timestamp are never negative. */
    int64_t seconds = time_us / 1000000;
    int64_t micros = time_us % 1000000;
    if (micros < 0) {
        seconds--;
        micros += 1000000;
    }

    uint8_t *at = begin_field(out, number, WIRE_BYTES, TIME_MAX);
    if (at == NULL) {
        return QVT_NO_MEMORY;
    }

    uint8_t *length = at++;
    at = write_time_part(at, TIMESTAMP_FIELD_SECONDS, (uint64_t)seconds);
    at = write_time_part(at, TIMESTAMP_FIELD_NANOS, (uint64_t)micros * 1000u);
    *length = (uint8_t)(at - length - 1);
    return end_field(out, at);
}

qvt_status wire_put_uint(struct buf *out, uint32_t number, uint64_t value)
{
    if (value == 0) {
        return QVT_OK;
    }
    return wire_put_varint(out, number, value);
}

qvt_status wire_put_text(struct buf *out, uint32_t number, qvt_slice text)
{
    if (text.len == 0) {
        return QVT_OK;
    }
    return wire_put_bytes(out, number, text);
}
