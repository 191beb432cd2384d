/* Messages as JSON, by proto3's JSON mapping. */
#ifndef QVT_JSON_MESSAGE_H
#define QVT_JSON_MESSAGE_H

#include "json/reader.h"
#include "json/type.h"
#include "json/writer.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The message and all that it points to must have passed the checks of a decoder. */
void json_message_write(struct json_writer *writer, const struct json_message_type *type,
                        const ProtobufCMessage *message);

/* The members of the object only: Any writes `@type` in front of them. The type has no JSON form of its own. */
void json_message_write_fields(struct json_writer *writer, const struct json_message_type *type,
                               const ProtobufCMessage *message);

/* One member of the object, if the field has a value that is written. index: in the order of the descriptor's
 * fields. */
void json_message_write_field(struct json_writer *writer, const struct json_message_type *type,
                              const ProtobufCMessage *message, unsigned index);

/* Reads the value into a message of descriptor->sizeof_message bytes, which need not be initialised. */
QVT_MUST_CHECK qvt_status json_message_read(struct json_reader *reader, const struct json_message_type *type,
                                            const struct json_value *value, ProtobufCMessage *message);

/* If the field with this index is false or 0, and the message has the FieldMask `zero_keys`, this adds the field to it.
 * Call it when all fields are read. RESOURCE_EXHAUSTED. */
QVT_MUST_CHECK qvt_status json_message_record_zero(struct json_reader *reader, ProtobufCMessage *message, size_t index);

/* Reads the body of an HTTP request. field: as `body` in json/route.h; NULL is as "*". */
QVT_MUST_CHECK qvt_status json_message_read_body(struct json_reader *reader, const struct json_message_type *type,
                                                 const char *field, const struct json_value *body,
                                                 ProtobufCMessage *request);

/* Sets one field from plain text, as a path or a query has it: path is "silo.port", in either spelling. A repeated
 * field grows. Another field is refused if it is set a second time, unless reader->given was set to NULL in between. */
QVT_MUST_CHECK qvt_status json_message_set(struct json_reader *reader, const struct json_message_type *type,
                                           ProtobufCMessage *message, const char *path, const char *text);

/* ---- a walk over the members of an object that are a message's fields ---- */

struct json_members {
    const struct json_message_type *type;
    const struct json_value *object;
    const struct json_value *next;
    const struct json_value *value; /* the member at hand, never null */
    size_t index;                   /* the index of that member's field */
    bool entered;
    qvt_status status; /* the caller's result for the member; what is not OK ends the walk */
};

/* Begins a message; an OK is paired with json_members_end. */
QVT_MUST_CHECK qvt_status json_members_begin(struct json_members *members, struct json_reader *reader,
                                             const struct json_value *value, const struct json_message_type *type);
/* The next member that is a field and not null; false at the end or after a failure. */
bool json_members_next(struct json_members *members, struct json_reader *reader);
QVT_MUST_CHECK qvt_status json_members_end(struct json_members *members, struct json_reader *reader);

#ifdef __cplusplus
}
#endif

#endif
