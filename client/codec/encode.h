/* Messages to the wire: nanopb's encoder into a buf, and the fields it leaves to callbacks. */
#ifndef QVT_CLIENT_CODEC_ENCODE_H
#define QVT_CLIENT_CODEC_ENCODE_H

#include <pb_encode.h>

#include "qvt/answer.h"
#include "qvt/homes.h"
#include "qvt/silo.h"
#include "qvt/slice.h"
#include "base/buf.h"
#include "nanopb/quark/version/v1/change.pb.h"
#include "rules/semver.h"

/* Appends the encoded message. NO_MEMORY leaves the buffer with a part of it. */
QVT_MUST_CHECK qvt_status encode_message(struct buf *out, const pb_msgdesc_t *type, const void *message);

/* Appends the message as a field with this tag. With it the buffer holds a message that has the field, or one more
 * element of it. NO_MEMORY, as above. */
QVT_MUST_CHECK qvt_status encode_field(struct buf *out, uint32_t tag, const pb_msgdesc_t *type, const void *message);

/* A string field; NULL and "" are left out. Borrowed until the message is encoded, as all below. */
pb_callback_t encode_text(const char *text);

/* Removes 'v' and leading zeros, because older trackers refuse them. Returns the text itself if nothing has to be removed,
 * or if it is not a version. NULL is fine. */
const char *encode_plain_version(const char *version, char room[SEMVER_TEXT_MAX + 1]);

/* A string field with presence: only NULL is left out. */
pb_callback_t encode_optional_text(const char *text);

/* A Position; its store_id as encode_text. */
quark_version_v1_Position encode_position(const qvt_position *position);

/* A bytes field; empty is left out. */
pb_callback_t encode_bytes(const qvt_slice *bytes);

/* A repeated field of messages, which lie in an array. */
struct encode_elements {
    const pb_msgdesc_t *type;
    const void *messages;
    size_t size; /* of one in the array */
    size_t count;
};
pb_callback_t encode_elements(const struct encode_elements *elements);

struct encode_versions {
    const qvt_actor_version *items;
    size_t count;
    const qvt_homes_options *homes; /* says which of them have homes; may be NULL */
};

/* A map field actor type → AssemblyVersionInfo. */
pb_callback_t encode_version_map(const struct encode_versions *versions);

struct encode_labels {
    const qvt_label *items;
    size_t count;
};

/* A map field of strings. */
pb_callback_t encode_label_map(const struct encode_labels *labels);

#endif
