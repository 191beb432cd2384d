/* Writes protobuf fields straight into a buffer, without a tree of messages. The encoder remembers its first
 * failure, so callers need not check each field. */
#ifndef QVT_BASE_ENCODE_H
#define QVT_BASE_ENCODE_H

#include "base/buf.h"

/* Start with {.out = &buf}. After a failure (NO_MEMORY) the bytes mean nothing: look at status once, at the end. */
struct encoder {
    struct buf *out;
    qvt_status status;
    struct encode_shares *shares; /* for server/api/encode.h; NULL: everything is copied */
};

/* Remembers the status of something that was written into `out` directly. */
void encode_record_status(struct encoder *encoder, qvt_status status);

/* Left out when 0 or empty. */
void encode_uint(struct encoder *encoder, uint32_t field, uint64_t value);
void encode_bytes(struct encoder *encoder, uint32_t field, qvt_slice value);
void encode_text(struct encoder *encoder, uint32_t field, const char *text);

/* Written even when 0, as optional and repeated fields need it. */
void encode_varint(struct encoder *encoder, uint32_t field, uint64_t value);
void encode_fixed64(struct encoder *encoder, uint32_t field, uint64_t value);
void encode_double(struct encoder *encoder, uint32_t field, double value);

/* An encoded submessage, written even when empty. */
void encode_message(struct encoder *encoder, uint32_t field, qvt_slice message);

/* A submessage written in place: what is encoded between begin and end. Returns the offset for end. */
size_t encode_begin(const struct encoder *encoder);
void encode_end(struct encoder *encoder, uint32_t field, size_t offset);

/* Inserts the tag and the length of a field at the offset. Returns how many bytes it inserted. */
size_t encode_insert_head(struct encoder *encoder, uint32_t field, size_t offset, size_t field_len);

/* google.protobuf.Duration or Timestamp, written even when zero. */
void encode_time_us(struct encoder *encoder, uint32_t field, int64_t us);

/* Appends fields that are already encoded. */
void encode_raw(struct encoder *encoder, qvt_slice fields);

/* Appends the fields of an encoded message, except those with the numbers in left_out. A 0 ends that list. */
void encode_except(struct encoder *encoder, qvt_slice message, const uint32_t *left_out);
#define ENCODE_EXCEPT(encoder, message, ...) encode_except(encoder, message, (const uint32_t[]){__VA_ARGS__, 0})

#endif
