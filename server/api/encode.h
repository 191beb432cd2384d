/* Writes protobuf fields straight into a buffer, without a tree of messages. The encoder remembers its first
 * failure, so callers need not check each field. */
#ifndef QVT_SERVER_API_ENCODE_H
#define QVT_SERVER_API_ENCODE_H

#include "base/buf.h"
#include "server/record/image.h"

/* The value of an image that is sent without a copy. The image is borrowed. */
struct encode_share {
    size_t offset; /* in the encoded bytes, where it belongs */
    const struct image *image;
};

struct encode_shares {
    struct buf list; /* struct encode_share, by offset */
    size_t bytes;    /* of their values */
};

/* Start with {.out = &buf}. After a failure (NO_MEMORY) the bytes mean nothing: look at status once, at the end. */
struct encoder {
    struct buf *out;
    qvt_status status;
    struct encode_shares *shares; /* NULL: everything is copied */
};

/* Remembers the status of something that was written into `out` directly. */
void encode_note(struct encoder *encoder, qvt_status status);

/* Left out when 0 or empty. */
void encode_uint(struct encoder *encoder, uint32_t field, uint64_t value);
void encode_bytes(struct encoder *encoder, uint32_t field, qvt_slice value);

/* An encoded submessage, written even when empty. */
void encode_message(struct encoder *encoder, uint32_t field, qvt_slice message);

/* A submessage written in place: what is encoded between begin and end. Returns the offset for end. */
size_t encode_begin(const struct encoder *encoder);
void encode_end(struct encoder *encoder, uint32_t field, size_t offset);

/* A warning for people: a text field that is formatted as by printf. */
#define WARN(encoder, field, ...)                                                                                      \
    do {                                                                                                               \
        size_t offset_ = encode_begin(encoder);                                                                        \
        encode_note(encoder, buf_printf((encoder)->out, __VA_ARGS__));                                                 \
        encode_end(encoder, field, offset_);                                                                           \
    } while (0)

/* As encode_end, with the image's value in front of what is encoded since the offset. A long value is shared. */
void encode_end_with(struct encoder *encoder, uint32_t field, size_t offset, const struct image *image);

/* Takes back what is encoded since the offset. */
void encode_take_back(struct encoder *encoder, size_t offset);

/* google.protobuf.Duration or Timestamp, written even when zero. */
void encode_time_us(struct encoder *encoder, uint32_t field, int64_t us);

/* A double that is not negative, rounded to three decimals so that its JSON is short. 0 is left out. */
void encode_number(struct encoder *encoder, uint32_t field, double value);

#endif
