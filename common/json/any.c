/* Any: the fields of what it holds, with `@type` in front; a type with a JSON form of its own is `value`. Empty has no
 * fields, so that only `@type` is written. Some programs write an empty `value` for it, which is read too. */
#include <string.h>

#include "base/check.h"
#include "json/members.h"
#include "json/message.h"
#include "json/value.h"
#include "json/well_known.h"

/* The type behind "type.googleapis.com/quark.version.v1.SiloInfo". */
static const struct json_message_type *type_of(const json_type_list *types, const char *url)
{
    const char *slash = strrchr(url, '/');
    const char *name = slash == NULL ? url : slash + 1;
    return json_type_find(types, name, strlen(name));
}

static void write_held(struct json_writer *writer, const struct json_message_type *type, const char *url,
                       const ProtobufCMessage *message)
{
    json_writer_name(writer, "\"@type\"");
    json_writer_string(writer, url);
    if (type->write_own != NULL) {
        json_writer_name(writer, "\"value\"");
        json_message_write(writer, type, message);
    } else {
        json_message_write_fields(writer, type, message);
    }
}

static void write_any(struct json_writer *writer, const ProtobufCMessage *message)
{
    const Google__Protobuf__Any *any = (const Google__Protobuf__Any *)message;
    json_writer_begin_object(writer);
    if (any->type_url != NULL && *any->type_url != '\0') {
        const struct json_message_type *type = type_of(writer->types, any->type_url);
        ProtobufCMessage *held =
            type == NULL ? NULL : protobuf_c_message_unpack(type->descriptor, NULL, any->value.len, any->value.data);
        if (held == NULL) {
            json_writer_fail(writer, QVT_INVALID_ARGUMENT);
            return;
        }
        write_held(writer, type, any->type_url, held);
        protobuf_c_message_free_unpacked(held, NULL);
    }
    json_writer_end_object(writer);
}

/* `fields` is the object without its @type. */
static qvt_status read_held(struct json_reader *reader, const struct json_message_type *type,
                            const struct json_value *fields, ProtobufCMessage *held)
{
    /* An object with the member `value`, as the wrapper's descriptor has it. */
    static const struct json_field value = {.name = "value"};
    static const struct json_message_type object = {.descriptor = &google__protobuf__string_value__descriptor,
                                                    .fields = &value};
    struct json_members members;
    if (type->write_own == NULL && type != &google_protobuf_empty_json_type) {
        return json_message_read(reader, type, fields, held);
    }
    protobuf_c_message_init(type->descriptor, held);
    QVT_TRY(json_members_begin(&members, reader, fields, &object));
    while (json_members_next(&members, reader)) {
        members.status = json_message_read(reader, type, members.value, held);
    }
    return json_members_end(&members, reader);
}

static qvt_status read_typed(struct json_reader *reader, const struct json_message_type *type,
                             const struct json_value *value, ProtobufCBinaryData *out)
{
    ProtobufCMessage *held = json_reader_alloc(reader, 1, type->descriptor->sizeof_message);
    if (held == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    struct json_value fields = *value;
    struct json_value **link = &fields.first;
    while (strcmp((*link)->name, "@type") != 0) {
        link = &(*link)->next;
    }
    *link = (*link)->next;
    fields.count--;
    QVT_TRY(read_held(reader, type, &fields, held));
    out->len = protobuf_c_message_get_packed_size(held);
    out->data = json_reader_alloc(reader, out->len + 1, 1);
    if (out->data == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    (void)protobuf_c_message_pack(held, out->data);
    return QVT_OK;
}

static qvt_status read_any(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    Google__Protobuf__Any *any = (Google__Protobuf__Any *)message;
    char shown[JSON_SHOWN_MAX];
    if (from->kind == JSON_PLAIN) {
        return json_reader_refuse(reader, "cannot be given as one text");
    }
    QVT_TRY(json_reader_expect_object(reader, from));
    if (from->count == 0) {
        return QVT_OK;
    }
    if (reader->depth == JSON_DEPTH_MAX) {
        return json_reader_refuse(reader, "more than %d messages in each other", JSON_DEPTH_MAX);
    }
    const struct json_value *url = json_value_member(from, "@type");
    if (url == NULL || url->kind != JSON_STRING) {
        return json_reader_refuse(reader, "needs a string \"@type\"");
    }
    const struct json_message_type *type = type_of(reader->types, url->text);
    if (type == NULL) {
        return json_reader_refuse(reader, "@type names no known type: %s", json_value_show(url, shown));
    }
    QVT_TRY(json_value_read(reader, url, &google__protobuf__any__descriptor.fields[0], &any->type_url));
    reader->depth++;
    qvt_status status = read_typed(reader, type, from, &any->value);
    reader->depth--;
    return status;
}

const struct json_message_type google_protobuf_any_json_type = {&google__protobuf__any__descriptor, NULL, false,
                                                                write_any, read_any};
