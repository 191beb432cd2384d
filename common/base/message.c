#include "base/message.h"

#include <string.h>

static void *allocate(void *arena, size_t size)
{
    return arena_alloc(arena, size);
}

static void free_nothing(void *arena, void *memory)
{
    (void)arena;
    (void)memory;
}

ProtobufCAllocator message_allocator(struct arena *arena)
{
    return (ProtobufCAllocator){.alloc = allocate, .free = free_nothing, .allocator_data = arena};
}

/* The same walk measures and copies. To measure, memory is NULL, and the walk reads the original and writes nothing. */
struct copy_space {
    uint8_t *memory;
    size_t used;
};

/* Copies the bytes that *pointer points to, and sets *pointer to the copy. Returns *pointer. */
static void *move(struct copy_space *space, void *pointer, size_t size)
{
    void *bytes;
    memcpy(&bytes, pointer, sizeof bytes);
    if (space->memory != NULL) {
        if (size == 0) {
            bytes = NULL;
        } else {
            bytes = memcpy(space->memory + space->used, bytes, size);
        }
        memcpy(pointer, &bytes, sizeof bytes);
    }

    space->used += (size + 7) & ~(size_t)7;
    return bytes;
}

static void move_message(struct copy_space *space, void *pointer);

static void move_value(struct copy_space *space, const ProtobufCFieldDescriptor *field, void *value)
{
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        move_message(space, value);
    } else if (field->type == PROTOBUF_C_TYPE_BYTES) {
        ProtobufCBinaryData *binary = value;
        (void)move(space, &binary->data, binary->len);
    } else if (field->type == PROTOBUF_C_TYPE_STRING) {
        const char *text = *(char **)value;
        if (text != NULL && text != field->default_value) {
            (void)move(space, value, strlen(text) + 1);
        }
    }
}

static void move_field(struct copy_space *space, const ProtobufCFieldDescriptor *field, uint8_t *message)
{
    const void *quantifier = message + field->quantifier_offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        const size_t count = *(const size_t *)quantifier, size = message_value_size(field->type);
        uint8_t *values = move(space, message + field->offset, count * size);
        for (size_t i = 0; i < count; i++) {
            move_value(space, field, values + i * size);
        }
    } else if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 || *(const uint32_t *)quantifier == field->id) {
        move_value(space, field, message + field->offset);
    }
}

static void move_message(struct copy_space *space, void *pointer)
{
    ProtobufCMessage *message;
    memcpy(&message, pointer, sizeof(void *));
    if (message == NULL) {
        return;
    }

    const ProtobufCMessageDescriptor *type = message->descriptor;
    message = move(space, pointer, type->sizeof_message);
    for (unsigned i = 0; i < type->n_fields; i++) {
        move_field(space, &type->fields[i], (uint8_t *)message);
    }

    ProtobufCMessageUnknownField *unknown =
        move(space, &message->unknown_fields, message->n_unknown_fields * sizeof *unknown);
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        (void)move(space, &unknown[i].data, unknown[i].len);
    }
}

size_t message_copy_size(const ProtobufCMessage *message)
{
    struct copy_space space = {NULL, 0};
    move_message(&space, &message);
    return space.used;
}

ProtobufCMessage *message_copy(void *memory, const ProtobufCMessage *message)
{
    struct copy_space space = {memory, 0};
    move_message(&space, &message);
    return memory;
}

void *message_clone(struct arena *arena, const ProtobufCMessage *message)
{
    void *memory = arena_alloc(arena, message_copy_size(message));
    if (memory == NULL) {
        return NULL;
    }
    return message_copy(memory, message);
}
