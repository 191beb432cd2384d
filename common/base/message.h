/* How protobuf-c keeps messages in memory. Needs only its header, not its library. */
#ifndef QVT_BASE_MESSAGE_H
#define QVT_BASE_MESSAGE_H

#include <protobuf-c/protobuf-c.h>

#include "base/arena.h"

/* How many bytes a value of the type takes in a struct, or in the array of a repeated field. */
static inline size_t message_value_size(ProtobufCType type)
{
    switch (type) {
    case PROTOBUF_C_TYPE_BYTES: return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE: return sizeof(void *);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE: return sizeof(uint64_t);
    default: return sizeof(uint32_t);
    }
}

/* Lets protobuf_c_message_unpack take its memory from the arena. Such a message is not freed by itself. */
ProtobufCAllocator message_allocator(struct arena *arena);

/* How many bytes message_copy needs. NULL: 0. */
size_t message_copy_size(const ProtobufCMessage *message);

/* Copies the message with all that it points to, also its unknown fields. The memory is aligned to 8 bytes. Returns the
 * copy. */
ProtobufCMessage *message_copy(void *memory, const ProtobufCMessage *message);

/* The same, into the arena. NULL: out of memory. */
void *message_clone(struct arena *arena, const ProtobufCMessage *message);

#endif
