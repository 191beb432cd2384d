/* Builds the protobuf-c structs of a message that precheck.c has accepted.
 *
 * One recursive walk takes all structs, texts and arrays from one block, whose size the pre-check has counted.
 * Unknown fields are kept. The walk does not check the syntax again. It fails with INTERNAL if a required field is
 * missing, or if the block is too small. */
#include "rpc/codec/assemble.h"

#include <string.h>

#include "base/check.h"
#include "rpc/codec/field.h"
#include "rpc/codec/precheck.h"

struct assembly {
    struct assemble_block *block;
    qvt_error *error;
};

/* The message that is being built, and how far its encoding has been read. */
struct cursor {
    const ProtobufCMessageDescriptor *type;
    const ProtobufCFieldDescriptor *field; /* the field of the last known member */
    ProtobufCMessage *message;
    qvt_slice rest; /* the bytes after the current member */
};

static qvt_status assemble(struct assembly *assembly, const ProtobufCMessageDescriptor *type, qvt_slice wire,
                           ProtobufCMessage **out);

static void put_32(void *member, uint64_t value)
{
    uint32_t low = (uint32_t)value;
    memcpy(member, &low, sizeof(low));
}

static void put_64(void *member, uint64_t value)
{
    memcpy(member, &value, sizeof(value));
}

/* ZigZag: a sign in the lowest bit (protobuf encoding). */
static uint64_t zigzag_decode(uint64_t value)
{
    return (value >> 1) ^ (0 - (value & 1));
}

/* Writes the number to the member of a struct. The type is not STRING, BYTES or MESSAGE. */
static void put_scalar(void *member, const ProtobufCFieldDescriptor *field, uint64_t value)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_SINT32: put_32(member, zigzag_decode((uint32_t)value)); break;
    case PROTOBUF_C_TYPE_SINT64: put_64(member, zigzag_decode(value)); break;
    case PROTOBUF_C_TYPE_BOOL: put_32(member, value != 0); break;
    default:
        if (field_form(field)->size == sizeof value) {
            put_64(member, value);
        } else {
            put_32(member, value);
        }
        break;
    }
}

/* Takes memory from the block. NULL: the message needs more than the pre-check counted. */
static void *block_alloc(struct assembly *assembly, size_t size)
{
    struct assemble_block *block = assembly->block;
    size_t rounded = precheck_round(size);
    if (rounded > block->size - block->used) {
        (void)qvt_error_set(assembly->error, QVT_INTERNAL, NULL, "the message costs more than was counted");
        return NULL;
    }

    void *memory = block->memory + block->used;
    block->used += rounded;
    return memory;
}

static void *member_at(ProtobufCMessage *message, size_t offset)
{
    return (unsigned char *)message + offset;
}

static qvt_status put_text(struct assembly *assembly, void *member, qvt_slice bytes)
{
    char *text = block_alloc(assembly, bytes.len + 1);
    if (text == NULL) {
        return QVT_INTERNAL;
    }

    if (bytes.len > 0) {
        memcpy(text, bytes.data, bytes.len);
    }
    text[bytes.len] = '\0';
    memcpy(member, &text, sizeof(text));
    return QVT_OK;
}

static qvt_status put_bytes(struct assembly *assembly, void *member, qvt_slice bytes)
{
    ProtobufCBinaryData binary = {bytes.len, NULL};
    if (bytes.len > 0) {
        binary.data = block_alloc(assembly, bytes.len);
        if (binary.data == NULL) {
            return QVT_INTERNAL;
        }
        memcpy(binary.data, bytes.data, bytes.len);
    }
    memcpy(member, &binary, sizeof(binary));
    return QVT_OK;
}

static qvt_status put_value(struct assembly *assembly, void *member, const ProtobufCFieldDescriptor *field,
                            const struct wire_field *encoded)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING: return put_text(assembly, member, encoded->bytes);
    case PROTOBUF_C_TYPE_BYTES: return put_bytes(assembly, member, encoded->bytes);
    case PROTOBUF_C_TYPE_MESSAGE: {
        ProtobufCMessage *inner;
        QVT_TRY(assemble(assembly, field->descriptor, encoded->bytes, &inner));
        memcpy(member, &inner, sizeof(inner));
        return QVT_OK;
    }
    default: put_scalar(member, field, encoded->value); return QVT_OK;
    }
}

static size_t count_values(const ProtobufCFieldDescriptor *field, const struct wire_field *member)
{
    size_t count = 1;
    if (field_is_packed(field, member)) {
        QVT_ASSERT(field_count_packed(field, member->bytes, &count));
    }
    return count;
}

/* The array of a repeated field, for the values of this member and of those behind it. */
static void *make_array(struct assembly *assembly, const struct cursor *cursor, const struct wire_field *member)
{
    size_t count = count_values(cursor->field, member);
    qvt_slice rest = cursor->rest;
    struct wire_field other;
    while (wire_next(&rest, &other)) {
        if (other.number == cursor->field->id) {
            count += count_values(cursor->field, &other);
        }
    }
    return block_alloc(assembly, count * field_form(cursor->field)->size);
}

/* Returns how many values the payload has. */
static size_t put_packed(unsigned char *at, const ProtobufCFieldDescriptor *field, qvt_slice payload)
{
    const struct field_form *form = field_form(field);
    size_t count = 0;
    uint64_t value;
    while (wire_next_number(&payload, (enum wire_type)form->wire_type, &value)) {
        put_scalar(at + count++ * form->size, field, value);
    }
    return count;
}

static qvt_status put_repeated_field(struct assembly *assembly, const struct cursor *cursor,
                                     const struct wire_field *member)
{
    const ProtobufCFieldDescriptor *field = cursor->field;
    unsigned char *array;
    void *array_member = member_at(cursor->message, field->offset);
    size_t *count = member_at(cursor->message, field->quantifier_offset);

    memcpy(&array, array_member, sizeof(array));
    if (array == NULL) {
        array = make_array(assembly, cursor, member);
        if (array == NULL) {
            return QVT_INTERNAL;
        }
        memcpy(array_member, &array, sizeof(array));
    }

    unsigned char *at = array + *count * field_form(field)->size;
    if (field_is_packed(field, member)) {
        *count += put_packed(at, field, member->bytes);
        return QVT_OK;
    }
    *count += 1;
    return put_value(assembly, at, field, member);
}

/* Clears the member of the oneof that came before. */
static void select_oneof_member(const struct cursor *cursor)
{
    uint32_t *chosen = member_at(cursor->message, cursor->field->quantifier_offset);
    const ProtobufCFieldDescriptor *before = NULL;
    if (*chosen != 0) {
        before = protobuf_c_message_descriptor_get_field(cursor->type, *chosen);
    }

    if (before != NULL) {
        memset(member_at(cursor->message, before->offset), 0, field_form(before)->size);
    }
    *chosen = cursor->field->id;
}

/* Inlined where members are looped over: most of them are plain texts. */
static inline qvt_status put_known_field(struct assembly *assembly, const struct cursor *cursor,
                                         const struct wire_field *member)
{
    const ProtobufCFieldDescriptor *field = cursor->field;
    if (field->type == PROTOBUF_C_TYPE_STRING && field->label == PROTOBUF_C_LABEL_NONE && field->flags == 0) {
        return put_text(assembly, member_at(cursor->message, field->offset), member->bytes);
    }
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return put_repeated_field(assembly, cursor, member);
    }

    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        select_oneof_member(cursor);
    } else if (field->label != PROTOBUF_C_LABEL_REQUIRED && field->quantifier_offset != 0) {
        *(protobuf_c_boolean *)member_at(cursor->message, field->quantifier_offset) = 1;
    }
    return put_value(assembly, member_at(cursor->message, field->offset), field, member);
}

/* Allocates the array for this unknown member and all later ones. */
static qvt_status allocate_unknown_fields(struct assembly *assembly, const struct cursor *cursor)
{
    size_t count = 1;
    qvt_slice rest = cursor->rest;
    struct wire_field other;
    while (wire_next(&rest, &other)) {
        if (field_find(cursor->type, NULL, other.number) == NULL) {
            count++;
        }
    }

    cursor->message->unknown_fields = block_alloc(assembly, count * sizeof(*cursor->message->unknown_fields));
    return cursor->message->unknown_fields == NULL ? QVT_INTERNAL : QVT_OK;
}

/* protobuf-c keeps all bytes after the tag, including a length. */
static qvt_status put_unknown_field(struct assembly *assembly, const struct cursor *cursor,
                                    const struct wire_field *member)
{
    if (cursor->message->unknown_fields == NULL) {
        QVT_TRY(allocate_unknown_fields(assembly, cursor));
    }

    qvt_slice content = member->raw;
    uint64_t tag;
    QVT_ASSERT(wire_next_number(&content, WIRE_VARINT, &tag));

    ProtobufCMessageUnknownField *unknown = &cursor->message->unknown_fields[cursor->message->n_unknown_fields];
    *unknown = (ProtobufCMessageUnknownField){
        .tag = member->number,
        .wire_type = (ProtobufCWireType)member->type,
        .len = content.len,
        .data = block_alloc(assembly, content.len),
    };
    if (unknown->data == NULL) {
        return QVT_INTERNAL;
    }

    memcpy(unknown->data, content.data, unknown->len);
    cursor->message->n_unknown_fields++;
    return QVT_OK;
}

static bool has_field(qvt_slice wire, uint32_t number)
{
    struct wire_field member;
    while (wire_next(&wire, &member)) {
        if (member.number == number) {
            return true;
        }
    }
    return false;
}

/* proto2; a required field with a default need not be there, as in protobuf-c. */
static qvt_status check_required_fields(struct assembly *assembly, const ProtobufCMessageDescriptor *type,
                                        qvt_slice wire)
{
    const ProtobufCFieldDescriptor *field = type->fields;
    for (unsigned left = type->n_fields; left > 0; left--, field++) {
        if (field->label == PROTOBUF_C_LABEL_REQUIRED && field->default_value == NULL && !has_field(wire, field->id)) {
            return qvt_error_set(assembly->error, QVT_INTERNAL, NULL, "%s is not complete: its field %s is required",
                                 type->name, field->name);
        }
    }
    return QVT_OK;
}

/* Recursion is bounded by the depth that precheck_run allows. */
static qvt_status assemble(struct assembly *assembly, const ProtobufCMessageDescriptor *type, qvt_slice wire,
                           ProtobufCMessage **out)
{
    struct cursor cursor = {.type = type, .message = block_alloc(assembly, type->sizeof_message), .rest = wire};
    if (cursor.message == NULL) {
        return QVT_INTERNAL;
    }
    protobuf_c_message_init(type, cursor.message);

    while (cursor.rest.len > 0) {
        struct wire_field member;
        QVT_ASSERT(wire_next(&cursor.rest, &member));
        const ProtobufCFieldDescriptor *field = field_find(type, cursor.field, member.number);
        if (field == NULL) {
            QVT_TRY(put_unknown_field(assembly, &cursor, &member));
            continue;
        }
        cursor.field = field;
        QVT_TRY(put_known_field(assembly, &cursor, &member));
    }

    *out = cursor.message;
    return check_required_fields(assembly, type, wire);
}

qvt_status assemble_run(ProtobufCMessage **out, const ProtobufCMessageDescriptor *type, qvt_slice wire,
                        struct assemble_block *block, qvt_error *error)
{
    struct assembly assembly = {block, error};
    return assemble(&assembly, type, wire, out);
}
