/* Messages from the wire, straight into an arena: nanopb's decoder and the fields it leaves to callbacks. The answers'
 * types do not nest in themselves and nanopb skips unknown fields without descending, so depth is bounded by the contract. */
#ifndef QVT_CLIENT_CODEC_DECODE_H
#define QVT_CLIENT_CODEC_DECODE_H

#include <pb_decode.h>

#include "qvt/answer.h"
#include "qvt/error.h"
#include "qvt/silo.h"
#include "qvt/slice.h"
#include "base/arena.h"
#include "nanopb/google/protobuf/duration.pb.h"
#include "nanopb/quark/version/v1/change.pb.h"

/* What a decoded answer may cost: an honest message of 4 MiB fits many times over, a hostile one does not. */
#define DECODE_MEMORY_MAX ((size_t)64 << 20)

/* Decodes into the message, whose callbacks are set and use the arena. INTERNAL: the bytes are no such message, or a string
 * is not UTF-8 or holds NUL. NO_MEMORY. */
QVT_MUST_CHECK qvt_status decode_message(qvt_slice wire, struct arena *arena, const pb_msgdesc_t *type, void *message,
                                         qvt_error *error);

/* A stream for the functions below; decode_message makes one itself. */
struct decode_source {
    const uint8_t *next;
    struct arena *arena;
};
pb_istream_t decode_stream(struct decode_source *source, size_t len);

/* A string field. The text is in the arena; without the field the target stays as it is. */
pb_callback_t decode_text(const char **target);

/* A repeated field: the function decodes each element from a stream that ends with it. */
pb_callback_t decode_each(bool (*element)(pb_istream_t *stream, const pb_field_t *field, void **arg), void *data);

/* For such a function: memory in the arena. NULL: out of memory, which the stream says. */
void *decode_alloc(pb_istream_t *stream, size_t size);

/* For such a function: says that memory is out, and is false. */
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

/* Appends a copy of the item. False: out of memory, which the stream says. */
bool decode_push(pb_istream_t *stream, struct decode_list *list, const void *item, size_t size);

/* A repeated string field, as a list of qvt_slice. */
pb_callback_t decode_texts(struct decode_list *texts);

/* The items as an array in the arena: *out is NULL for none. NO_MEMORY. */
QVT_MUST_CHECK qvt_status decode_list_flatten(const struct decode_list *list, struct arena *arena, size_t size,
                                              void **out);

/* A map field actor type → AssemblyVersionInfo, for decode_versions_finish. */
pb_callback_t decode_version_map(struct decode_list *versions);

/* The map as an array in the arena, in byte order of the actor types; of equal ones the last counts. NO_MEMORY. */
QVT_MUST_CHECK qvt_status decode_versions_finish(const struct decode_list *versions, struct arena *arena,
                                                 const qvt_actor_version **out, size_t *count);

/* What was decoded of a position. */
void decode_position(const quark_version_v1_Position *position, const char *store_id, qvt_position *out);

/* What every answer has; age is NULL when it has none. */
void decode_answer(const quark_version_v1_Position *position, const char *store_id,
                   const google_protobuf_Duration *cache_ttl, const google_protobuf_Duration *age, qvt_answer *out);

/* The enums of the library have the values of the contract. One that it does not know, after the last, is 0. */
static inline int decode_enum(int value, int last)
{
    return value > 0 && value <= last ? value : 0;
}

/* Milliseconds, rounded down, 0 to UINT32_MAX. */
uint32_t decode_duration_ms(const google_protobuf_Duration *duration);

#endif
