/* Fields of a request by name, as the contract calls them. */
#ifndef QVT_QVTCTL_CLI_REQUEST_H
#define QVT_QVTCTL_CLI_REQUEST_H

#include <stdbool.h>

#include <protobuf-c/protobuf-c.h>

#include "base/arena.h"
#include "google/protobuf/duration.pb-c.h"

/* Where a value goes, as protobuf-c stores values of the type. */
struct request_field {
    ProtobufCType type;
    const void *descriptor; /* describes the type, if that is an enum or a message */
    void *member;
    size_t index; /* the element's index, if the field is repeated; the other elements come before `member` */
    bool is_repeated;
};

/* Returns the field with that path, such as "silo.port". It creates the messages on the way, and adds an element to
 * a repeated field. The field then counts as set, and is added to the request's update_mask if there is one. */
struct request_field request_field(struct arena *memory, ProtobufCMessage *message, const char *path);

/* Returns the text or message in the field with that name. Works for answers too. NULL: there is no such field, or no
 * message in it. */
const void *request_read_pointer(const ProtobufCMessage *message, const char *name);

char *request_copy_text(struct arena *memory, const char *text);

/* A new element of `size` bytes at the end of an array that grew only by this function. */
void *request_append(struct arena *memory, void **items, size_t *count, size_t size);

/* An empty message. */
ProtobufCMessage *request_new_message(struct arena *memory, const ProtobufCMessageDescriptor *type);

Google__Protobuf__Duration *request_new_duration(struct arena *memory, uint64_t ms);

#endif
