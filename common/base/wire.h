/* Reads and writes encoded protobuf messages field by field, so that records are read, changed and joined as bytes. */
#ifndef QVT_BASE_WIRE_H
#define QVT_BASE_WIRE_H

#include <stdbool.h>
#include <string.h>

#include "base/buf.h"

enum wire_type {
    WIRE_VARINT = 0,
    WIRE_FIXED64 = 1,
    WIRE_BYTES = 2,
    WIRE_GROUP = 3,
    WIRE_GROUP_END = 4,
    WIRE_FIXED32 = 5
};

/* How many messages or groups may be nested in each other. The outermost one counts. */
enum { WIRE_DEPTH_MAX = 64 };

struct wire_field {
    uint32_t number;
    enum wire_type type;
    uint64_t value;  /* VARINT, FIXED64, FIXED32 */
    qvt_slice bytes; /* BYTES: the content, borrowed */
    qvt_slice raw;   /* the whole field with its tag, borrowed */
};

/* Cuts the next field off the front of *rest. False at the end, and if the bytes are not a field (rest->len > 0). Groups are
 * not read. As in Google's readers, a tag or a length has at most 5 bytes, and of a number over 64 bits the lower 64 count. */
static inline bool wire_next(qvt_slice *rest, struct wire_field *field);

bool wire_next_any(qvt_slice *rest, struct wire_field *field);

enum wire_result { WIRE_OK, WIRE_BROKEN, WIRE_TOO_DEEP };

/* As wire_next, for messages of other programs, which may have groups. A whole group is one field of the type WIRE_GROUP, with
 * only its number and `raw`. WIRE_BROKEN also at the end. */
static inline enum wire_result wire_next_or_group(qvt_slice *rest, struct wire_field *field);

enum wire_result wire_next_group(qvt_slice *rest, struct wire_field *field);

/* Cuts a number without a tag off the front of *rest, as packed lists have them. The type is VARINT, FIXED64 or FIXED32. False
 * at the end, and if the number is incomplete (rest->len > 0). */
bool wire_next_number(qvt_slice *rest, enum wire_type type, uint64_t *value);

/* Sets fields[n] to the last field with the number n, for each n below count. Fields that the message lacks are all zero.
 * False: the message is malformed. */
bool wire_read_fields(qvt_slice message, struct wire_field *fields, size_t count);

/* Reads an encoded Timestamp or Duration as microseconds. Returns 0 if it is out of range. */
int64_t wire_read_time_us(qvt_slice message);

/* The double whose bits are the value of a FIXED64 field. */
static inline double wire_double(uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

/* Each appends one field with a number from 1 to 2^29-1. NO_MEMORY: a part of the field may have been written.
 * They are for single fields and hot paths. Write other messages with base/encode.h. */
QVT_MUST_CHECK qvt_status wire_put_varint(struct buf *out, uint32_t number, uint64_t value);
QVT_MUST_CHECK qvt_status wire_put_fixed64(struct buf *out, uint32_t number, uint64_t value);
QVT_MUST_CHECK qvt_status wire_put_double(struct buf *out, uint32_t number, double value);
QVT_MUST_CHECK qvt_status wire_put_bytes(struct buf *out, uint32_t number, qvt_slice bytes);
QVT_MUST_CHECK qvt_status wire_put_time_us(struct buf *out, uint32_t number, int64_t time_us);

/* As above, but nothing for the default value (proto3). */
QVT_MUST_CHECK qvt_status wire_put_uint(struct buf *out, uint32_t number, uint64_t value);
QVT_MUST_CHECK qvt_status wire_put_text(struct buf *out, uint32_t number, qvt_slice text);

/* Tag and length of a BYTES field whose `len` bytes follow. */
QVT_MUST_CHECK qvt_status wire_put_head(struct buf *out, uint32_t number, size_t len);

/* The same for a message whose length is not known yet: open it, append its fields, and close it with the offset
 * that wire_open gave. */
QVT_MUST_CHECK qvt_status wire_open(struct buf *out, uint32_t number, size_t *offset);
QVT_MUST_CHECK qvt_status wire_close(struct buf *out, size_t offset);

/* Most fields have a tag of one byte and a length of one. */
static inline bool wire_next(qvt_slice *rest, struct wire_field *field)
{
    const uint8_t *at = rest->data;
    if (rest->len < 2 || at[0] < 8 || at[0] >= 0x80u || (at[0] & 7u) != WIRE_BYTES || at[1] >= 0x80u ||
        at[1] > rest->len - 2) {
        return wire_next_any(rest, field);
    }

    size_t len = (size_t)at[1] + 2;
    field->number = at[0] >> 3;
    field->type = WIRE_BYTES;
    field->value = 0;
    field->bytes = qvt_slice_make(at + 2, at[1]);
    field->raw = qvt_slice_make(at, len);
    *rest = qvt_slice_make(at + len, rest->len - len);
    return true;
}

static inline enum wire_result wire_next_or_group(qvt_slice *rest, struct wire_field *field)
{
    return wire_next(rest, field) ? WIRE_OK : wire_next_group(rest, field);
}

#endif
