/* Decodes messages with nanopb, and puts their texts and arrays into an arena. nanopb leaves these fields to callbacks,
 * which this file provides. The contract bounds the depth of a message, because no answer contains its own type and
 * nanopb does not look into unknown fields. */
#ifndef QVT_CLIENT_LIB_CODEC_DECODE_H
#define QVT_CLIENT_LIB_CODEC_DECODE_H

#include <pb_decode.h>

#include "qvt/answer.h"
#include "qvt/error.h"
#include "qvt/slice.h"
#include "base/arena.h"
#include "nanopb/google/protobuf/duration.pb.h"
#include "nanopb/google/protobuf/timestamp.pb.h"
#include "nanopb/quark/version/v1/change.pb.h"

/* The memory that a decoded answer may take. A normal message of 4 MiB needs far less; a hostile one is refused. */
#define DECODE_MEMORY_MAX ((size_t)64 << 20)

/* Decodes into the message, whose callbacks are set and use the arena. INTERNAL: the bytes are no such message, or a
 * string is not UTF-8 or holds NUL. NO_MEMORY. */
QVT_MUST_CHECK qvt_status decode_message(qvt_slice wire, struct arena *arena, const pb_msgdesc_t *type, void *message,
                                         qvt_error *error);

/* A stream for the functions below; decode_message makes one itself. */
struct decode_source {
    const uint8_t *next;
    struct arena *arena;
};
pb_istream_t decode_stream(struct decode_source *source, size_t len);

/* Why decoding from such a stream failed, as decode_message would say it. */
qvt_status decode_error(const pb_istream_t *stream, qvt_error *error);

/* A string field. The text is in the arena; without the field the target stays as it is. */
pb_callback_t decode_text(const char **target);

/* A repeated field: the function decodes each element from a stream that ends with it. */
pb_callback_t decode_each(bool (*element)(pb_istream_t *stream, const pb_field_t *field, void **arg), void *data);

/* For a callback: returns false if the field came as a number instead of bytes. The stream then has this error. */
bool decode_check_stream(pb_istream_t *stream);

/* For a callback: returns the arena of the message. The stream must have passed decode_check_stream. */
struct arena *decode_arena(const pb_istream_t *stream);

/* For a callback: copies the rest of the stream to the arena, as a text. False: the stream has the error. */
bool decode_read_text(pb_istream_t *stream, const char **target);

/* For a callback: allocates memory in the arena. NULL: the stream has the error. */
void *decode_alloc(pb_istream_t *stream, size_t size);

/* For a callback: sets the stream's error to "out of memory", and returns false. */
bool decode_out_of_memory(pb_istream_t *stream);

/* A list that grows while a repeated field is decoded. Starts zeroed. */
struct decode_node {
    struct decode_node *next;
    max_align_t item[];
};
struct decode_list {
    struct decode_node *first;
    struct decode_node *last;
    size_t count;
};

/* Appends a copy of the item. False: the stream has the error. */
bool decode_push(pb_istream_t *stream, struct decode_list *list, const void *item, size_t size);

/* A repeated string field, as a list of qvt_slice. */
pb_callback_t decode_texts(struct decode_list *texts);

/* The items as an array in the arena: *out is NULL for none. NO_MEMORY. */
QVT_MUST_CHECK qvt_status decode_list_flatten(const struct decode_list *list, struct arena *arena, size_t size,
                                              void **out);

/* Converts a decoded Position. store_id is the text that its callback has read. */
void decode_position(const quark_version_v1_Position *position, const char *store_id, qvt_position *out);

/* Converts the fields that every answer has. age is NULL if the answer has none. */
void decode_answer(const quark_version_v1_Position *position, const char *store_id,
                   const google_protobuf_Duration *cache_ttl, const google_protobuf_Duration *age, qvt_answer *out);

/* The enums of the library have the values of the contract (enum_checks.c). A value above the last known one becomes
 * 0. */
static inline int decode_enum(int value, int last)
{
    return value > 0 && value <= last ? value : 0;
}

/* Milliseconds, rounded down, 0 to UINT32_MAX. */
uint32_t decode_duration_ms(const google_protobuf_Duration *duration);

/* Microseconds since 1970; 0 if they do not fit. */
int64_t decode_time_us(const google_protobuf_Timestamp *time);

#endif
