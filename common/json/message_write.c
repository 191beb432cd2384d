#include "json/message.h"

#include <stdlib.h>
#include <string.h>

#include "json/value.h"

static bool is_written(const struct json_writer *writer, const ProtobufCFieldDescriptor *field, const void *value,
                       const void *quantifier)
{
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return *(const size_t *)quantifier > 0 || writer->emit_empty;
    }
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        return *(const uint32_t *)quantifier == field->id;
    }
    if (field->label == PROTOBUF_C_LABEL_REQUIRED) {
        return true;
    }
    if (field->label == PROTOBUF_C_LABEL_NONE || field->type == PROTOBUF_C_TYPE_MESSAGE) {
        return !json_value_is_default(field->type, value);
    }
    /* An absent string of proto2 points to its default. */
    const char *const *text = value;
    return field->type == PROTOBUF_C_TYPE_STRING ? *text != NULL && *text != field->default_value
                                                 : *(const protobuf_c_boolean *)quantifier != 0;
}

/* An absent message among a map's values is an empty one. */
static void write_empty(struct json_writer *writer, const struct json_message_type *type)
{
    ProtobufCMessage *empty = malloc(type->descriptor->sizeof_message);
    if (empty == NULL) {
        json_writer_fail(writer, QVT_NO_MEMORY);
        return;
    }
    protobuf_c_message_init(type->descriptor, empty);
    json_message_write(writer, type, empty);
    free(empty);
}

static void write_element(struct json_writer *writer, const ProtobufCFieldDescriptor *field,
                          const struct json_message_type *type, const void *value)
{
    if (field->type != PROTOBUF_C_TYPE_MESSAGE) {
        json_value_write(writer, field, value);
    } else if (*(const ProtobufCMessage *const *)value != NULL) {
        json_message_write(writer, type, *(const ProtobufCMessage *const *)value);
    } else {
        write_empty(writer, type);
    }
}

static void write_key(struct json_writer *writer, ProtobufCType type, const void *key)
{
    switch (type) {
    case PROTOBUF_C_TYPE_STRING: json_writer_key_string(writer, *(const char *const *)key); break;
    case PROTOBUF_C_TYPE_BOOL:
        json_writer_name(writer, *(const protobuf_c_boolean *)key ? "\"true\"" : "\"false\"");
        break;
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32: json_writer_key_uint(writer, *(const uint32_t *)key); break;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64: json_writer_key_uint(writer, *(const uint64_t *)key); break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64: json_writer_key_int(writer, *(const int64_t *)key); break;
    default: json_writer_key_int(writer, *(const int32_t *)key); break;
    }
}

static void write_map(struct json_writer *writer, const struct json_message_type *type,
                      const ProtobufCMessage *const *entries, size_t count)
{
    json_writer_begin_object(writer);
    for (size_t i = 0; i < count; i++) {
        const ProtobufCFieldDescriptor *fields = entries[i]->descriptor->fields;
        write_key(writer, fields[0].type, (const char *)entries[i] + fields[0].offset);
        write_element(writer, &fields[1], type, (const char *)entries[i] + fields[1].offset);
    }
    json_writer_end_object(writer);
}

static void write_list(struct json_writer *writer, const ProtobufCFieldDescriptor *field,
                       const struct json_message_type *type, const void *items, size_t count)
{
    size_t size = message_value_size(field->type);
    json_writer_begin_array(writer);
    for (size_t i = 0; i < count; i++) {
        write_element(writer, field, type, (const char *)items + i * size);
    }
    json_writer_end_array(writer);
}

void json_message_write_field(struct json_writer *writer, const struct json_message_type *type,
                              const ProtobufCMessage *message, unsigned index)
{
    const ProtobufCFieldDescriptor *field = &type->descriptor->fields[index];
    const void *value = (const char *)message + field->offset;
    const void *quantifier = (const char *)message + field->quantifier_offset;
    const struct json_message_type *value_type = type->fields[index].type;
    if (!is_written(writer, field, value, quantifier)) {
        return;
    }
    json_writer_member(writer, type->fields[index].member);
    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        write_element(writer, field, value_type, value);
    } else if (json_type_is_map(type, index)) {
        write_map(writer, value_type, *(const ProtobufCMessage *const *const *)value, *(const size_t *)quantifier);
    } else {
        write_list(writer, field, value_type, *(const void *const *)value, *(const size_t *)quantifier);
    }
}

void json_message_write_fields(struct json_writer *writer, const struct json_message_type *type,
                               const ProtobufCMessage *message)
{
    for (unsigned i = 0; i < type->descriptor->n_fields; i++) {
        json_message_write_field(writer, type, message, i);
    }
}

void json_message_write(struct json_writer *writer, const struct json_message_type *type,
                        const ProtobufCMessage *message)
{
    if (type->write_own != NULL) {
        type->write_own(writer, message);
        return;
    }
    json_writer_begin_object(writer);
    json_message_write_fields(writer, type, message);
    json_writer_end_object(writer);
}
