/* A value that is to be read into a field: parsed JSON, or the plain text of a path, a query or a map's key. */
#ifndef QVT_JSON_VALUE_H
#define QVT_JSON_VALUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/message.h"
#include "json/reader.h"
#include "json/writer.h"

enum json_kind {
    JSON_PLAIN, /* text that is no JSON: it may stand for a value of any type */
    JSON_STRING,
    JSON_NUMBER,
    JSON_TRUE,
    JSON_FALSE,
    JSON_NULL,
    JSON_ARRAY,
    JSON_OBJECT
};

/* Keep it small: for a text with many small values, these 32 bytes are most of the memory. */
struct json_value {
    struct json_value *next; /* the next element or member; NULL: this is the last one */
    char *name;              /* the name, if the value is a member of an object; else NULL */
    union {
        char *text;               /* plain text, the content of a string, or a number as it was written */
        struct json_value *first; /* element or member; NULL: there is none */
    };
    uint32_t count; /* the number of elements or members */
    uint8_t kind;   /* enum json_kind */
    bool is_kept;   /* the text lives as long as the message, so it is not copied */
};

struct json_value json_value_of_text(const char *text);

/* The member with this name, or NULL. */
const struct json_value *json_value_member(const struct json_value *object, const char *name);

/* Whether it is a string or plain text. */
static inline bool json_value_is_text(const struct json_value *value)
{
    return value->kind <= JSON_STRING;
}

/* Read and write a value of a field that is not a message. The pointer is to its member in the protobuf-c struct. */
QVT_MUST_CHECK qvt_status json_value_read(struct json_reader *reader, const struct json_value *from,
                                          const ProtobufCFieldDescriptor *field, void *out);
void json_value_write(struct json_writer *writer, const ProtobufCFieldDescriptor *field, const void *value);

enum { JSON_SHOWN_MAX = 96 };

/* The value as an error message shows it, cut when it is long. Returns out, or static text. */
const char *json_value_show(const struct json_value *from, char out[JSON_SHOWN_MAX]);

/* "must be RULE, not …", with the value. */
QVT_MUST_CHECK qvt_status json_value_refuse(struct json_reader *reader, const struct json_value *from,
                                            const char *rule);

/* Whether the member of a message has the default value of proto3. Numbers are compared by their bits, because minus
 * zero is not zero. */
static inline bool json_value_is_default(ProtobufCType type, const void *value)
{
    const char *const *text = value;
    switch (type) {
    case PROTOBUF_C_TYPE_MESSAGE: return *text == NULL;
    case PROTOBUF_C_TYPE_STRING: return *text == NULL || **text == '\0';
    case PROTOBUF_C_TYPE_BYTES: return ((const ProtobufCBinaryData *)value)->len == 0;
    default:
        if (message_value_size(type) == sizeof(uint64_t)) {
            return *(const uint64_t *)value == 0;
        }
        return *(const uint32_t *)value == 0;
    }
}

/* ---- numbers from text, exact or not at all ---- */

/* Whether the text is a number as JSON writes it, and nothing else. */
bool number_is_json(const char *text);

#endif
