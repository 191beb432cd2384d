#include "qvtctl/cli/request.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "qvtctl/cli/command.h"

ProtobufCMessage *request_new_message(struct arena *memory, const ProtobufCMessageDescriptor *type)
{
    ProtobufCMessage *message = command_alloc(memory, type->sizeof_message);
    protobuf_c_message_init(type, message);
    return message;
}

const void *request_read_pointer(const ProtobufCMessage *message, const char *name)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);
    return field != NULL ? *(const void *const *)((const char *)message + field->offset) : NULL;
}

char *request_copy_text(struct arena *memory, const char *text)
{
    return memcpy(command_alloc(memory, strlen(text) + 1), text, strlen(text) + 1);
}

void *request_append(struct arena *memory, void **items, size_t *count, size_t size)
{
    /* There is room for the next power of two. */
    if ((*count & (*count - 1)) == 0) {
        void *grown = command_alloc(memory, (*count + 1) * 2 * size);
        if (*count > 0) {
            memcpy(grown, *items, *count * size);
        }
        *items = grown;
    }
    return (char *)*items + (*count)++ * size;
}

struct request_field request_field(struct arena *memory, ProtobufCMessage *message, const char *path)
{
    const char *dot = strchr(path, '.');
    char name[32];
    snprintf(name, sizeof name, "%.*s", (int)strcspn(path, "."), path);
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);
    QVT_ASSERT(field != NULL);

    void *member = (char *)message + field->offset;
    void *quantifier = (char *)message + field->quantifier_offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        member = request_append(memory, member, quantifier,
                                field->type == PROTOBUF_C_TYPE_ENUM ? sizeof(int) : sizeof(void *));
    } else if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        *(uint32_t *)quantifier = field->id;
    }

    if (dot == NULL) {
        bool is_repeated = field->label == PROTOBUF_C_LABEL_REPEATED;
        return (struct request_field){field->type, field->descriptor, member,
                                      is_repeated ? *(size_t *)quantifier - 1 : 0, is_repeated};
    }

    if (strcmp(name, "update_mask") != 0 &&
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, "update_mask") != NULL) {
        *(const char **)request_field(memory, message, "update_mask.paths").member = dot + 1;
    }

    ProtobufCMessage **child = member;
    if (*child == NULL) {
        *child = request_new_message(memory, field->descriptor);
    }
    return request_field(memory, *child, dot + 1);
}

Google__Protobuf__Duration *request_new_duration(struct arena *memory, uint64_t ms)
{
    Google__Protobuf__Duration *duration =
        (Google__Protobuf__Duration *)request_new_message(memory, &google__protobuf__duration__descriptor);
    duration->seconds = (int64_t)(ms / 1000);
    duration->nanos = (int32_t)(ms % 1000) * 1000000;
    return duration;
}
