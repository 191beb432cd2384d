/* What the descriptor of a field says about its encoding and its member in the struct. */
#ifndef QVT_RPC_CODEC_FIELD_H
#define QVT_RPC_CODEC_FIELD_H

#include <protobuf-c/protobuf-c.h>

#include "base/wire.h"

struct field_form {
    uint8_t wire_type; /* enum wire_type */
    uint8_t size;      /* the size of one element in the struct, or in the array of a repeated field */
};

static inline const struct field_form *field_form(const ProtobufCFieldDescriptor *field)
{
    static const struct field_form forms[] = {
        [PROTOBUF_C_TYPE_INT32] = {WIRE_VARINT, 4},
        [PROTOBUF_C_TYPE_SINT32] = {WIRE_VARINT, 4},
        [PROTOBUF_C_TYPE_SFIXED32] = {WIRE_FIXED32, 4},
        [PROTOBUF_C_TYPE_INT64] = {WIRE_VARINT, 8},
        [PROTOBUF_C_TYPE_SINT64] = {WIRE_VARINT, 8},
        [PROTOBUF_C_TYPE_SFIXED64] = {WIRE_FIXED64, 8},
        [PROTOBUF_C_TYPE_UINT32] = {WIRE_VARINT, 4},
        [PROTOBUF_C_TYPE_FIXED32] = {WIRE_FIXED32, 4},
        [PROTOBUF_C_TYPE_UINT64] = {WIRE_VARINT, 8},
        [PROTOBUF_C_TYPE_FIXED64] = {WIRE_FIXED64, 8},
        [PROTOBUF_C_TYPE_FLOAT] = {WIRE_FIXED32, 4},
        [PROTOBUF_C_TYPE_DOUBLE] = {WIRE_FIXED64, 8},
        [PROTOBUF_C_TYPE_BOOL] = {WIRE_VARINT, sizeof(protobuf_c_boolean)},
        [PROTOBUF_C_TYPE_ENUM] = {WIRE_VARINT, 4},
        [PROTOBUF_C_TYPE_STRING] = {WIRE_BYTES, sizeof(char *)},
        [PROTOBUF_C_TYPE_BYTES] = {WIRE_BYTES, sizeof(ProtobufCBinaryData)},
        [PROTOBUF_C_TYPE_MESSAGE] = {WIRE_BYTES, sizeof(ProtobufCMessage *)},
    };
    return &forms[field->type];
}

/* The field with this number, or NULL if the type has none. `last` is the field of the previous member, or NULL for
 * the first member. Members mostly come in the order of the descriptor, so `last` and the field after it are tried
 * first. */
static inline const ProtobufCFieldDescriptor *field_find(const ProtobufCMessageDescriptor *type,
                                                         const ProtobufCFieldDescriptor *last, uint32_t number)
{
    if (last != NULL && last->id == number) {
        return last;
    }
    const ProtobufCFieldDescriptor *next = last == NULL ? type->fields : last + 1;
    if (type->n_fields > 0 && next < type->fields + type->n_fields && next->id == number) {
        return next;
    }
    return protobuf_c_message_descriptor_get_field(type, number);
}

/* Whether the member holds any number of values, one after the other. */
static inline bool field_is_packed(const ProtobufCFieldDescriptor *field, const struct wire_field *member)
{
    return field->label == PROTOBUF_C_LABEL_REPEATED && member->type == WIRE_BYTES &&
           field_form(field)->wire_type != WIRE_BYTES;
}

/* False: the bytes are no values of the field's type. */
static inline bool field_count_packed(const ProtobufCFieldDescriptor *field, qvt_slice payload, size_t *count)
{
    uint64_t value;
    *count = 0;
    while (wire_next_number(&payload, (enum wire_type)field_form(field)->wire_type, &value)) {
        *count += 1;
    }
    return payload.len == 0;
}

#endif
