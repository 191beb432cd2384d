/* Reads and writes encoded protobuf messages field by field, so that records are read, changed and joined as bytes.
 * rpc/codec/reader.h checks messages that come from strangers before they are decoded. */
#ifndef QVT_BASE_WIRE_H
#define QVT_BASE_WIRE_H

#include <stdbool.h>

#include "base/buf.h"

enum wire_type { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };

struct wire_field {
    uint32_t number;
    enum wire_type type;
    uint64_t value;  /* VARINT, FIXED64, FIXED32 */
    qvt_slice bytes; /* BYTES: the content, borrowed */
    qvt_slice raw;   /* the whole field with its tag, borrowed */
};

/* Cuts the next field off the front of *rest. False at the end, and if the bytes are not a field (rest->len > 0). Groups are
 * not read. Of a number over 64 bits, the lower 64 count, as in Google's readers. */
static inline bool wire_next(qvt_slice *rest, struct wire_field *field);

bool wire_next_any(qvt_slice *rest, struct wire_field *field);

/* Sets fields[n] to the last field with the number n, for each n below count. Fields that the message lacks are all zero.
 * False: the message is malformed. */
bool wire_read_fields(qvt_slice message, struct wire_field *fields, size_t count);

/* seconds (1) and nanos (2) of an encoded Timestamp or Duration, in microseconds; 0 if they are out of range. */
int64_t wire_read_time_us(qvt_slice message);

/* Each appends one field with a number from 1 to 2^29-1. NO_MEMORY: a part of the field may have been written. */
QVT_MUST_CHECK qvt_status wire_put_varint(struct buf *out, uint32_t number, uint64_t value);
QVT_MUST_CHECK qvt_status wire_put_fixed64(struct buf *out, uint32_t number, uint64_t value);
QVT_MUST_CHECK qvt_status wire_put_bytes(struct buf *out, uint32_t number, qvt_slice bytes);
QVT_MUST_CHECK qvt_status wire_put_time_us(struct buf *out, uint32_t number, int64_t time_us);

/* As above, but nothing for the default value (proto3). */
QVT_MUST_CHECK qvt_status wire_put_uint(struct buf *out, uint32_t number, uint64_t value);
QVT_MUST_CHECK qvt_status wire_put_text(struct buf *out, uint32_t number, qvt_slice text);

/* Tag and length of a BYTES field whose `len` bytes follow. */
QVT_MUST_CHECK qvt_status wire_put_head(struct buf *out, uint32_t number, size_t len);

/* The same for a message whose length is not known yet: open it, append its fields, and close it with the mark. */
QVT_MUST_CHECK qvt_status wire_open(struct buf *out, uint32_t number, size_t *mark);
QVT_MUST_CHECK qvt_status wire_close(struct buf *out, size_t mark);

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

#endif
