/* The google.protobuf types that have a JSON form of their own: Any, FieldMask, Timestamp, Duration and the
 * wrappers.
 *
 * Each type has a function that writes it and one that reads it, which json/message.c calls. A value without a JSON
 * form is INVALID_ARGUMENT in both directions, for example an Any of an unknown type. */
#include "json/well_known.h"

#include <string.h>

#include "base/amount.h"
#include "base/check.h"
#include "json/message.h"
#include "json/time_text.h"
#include "json/value.h"

/* ---- Any ---- */

/* An Any is written as `@type` and the fields of the message that it holds. If that message has a JSON form of its
 * own, the form is in `value`. Empty has only `@type`. Some programs add an empty `value` to it, which is accepted. */

/* The type behind "type.googleapis.com/quark.version.v1.SiloInfo". */
static const struct json_message_type *type_of(const json_type_list *types, const char *url)
{
    const char *slash = strrchr(url, '/');
    const char *name = slash == NULL ? url : slash + 1;
    return json_type_find(types, name, strlen(name));
}

static void write_any_content(struct json_writer *writer, const struct json_message_type *type, const char *url,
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
        ProtobufCMessage *held = NULL;
        if (type != NULL) {
            held = protobuf_c_message_unpack(type->descriptor, NULL, any->value.len, any->value.data);
        }
        if (held == NULL) {
            json_writer_fail(writer, QVT_INVALID_ARGUMENT);
            return;
        }

        write_any_content(writer, type, any->type_url, held);
        protobuf_c_message_free_unpacked(held, NULL);
    }
    json_writer_end_object(writer);
}

/* `fields` is the object without its @type. */
static qvt_status read_any_content(struct json_reader *reader, const struct json_message_type *type,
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

static qvt_status read_any_of_type(struct json_reader *reader, const struct json_message_type *type,
                                   const struct json_value *value, ProtobufCBinaryData *out)
{
    ProtobufCMessage *held = json_reader_alloc(reader, 1, type->descriptor->sizeof_message);
    if (held == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    /* The caller has checked that there is a @type. It is removed, because it is no field of the held message. */
    struct json_value fields = *value;
    struct json_value **link = &fields.first;
    while (strcmp((*link)->name, "@type") != 0) {
        link = &(*link)->next;
    }
    *link = (*link)->next;
    fields.count--;
    QVT_TRY(read_any_content(reader, type, &fields, held));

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
    qvt_status status = read_any_of_type(reader, type, from, &any->value);
    reader->depth--;
    return status;
}

const struct json_message_type google_protobuf_any_json_type = {&google__protobuf__any__descriptor, NULL, false,
                                                                write_any, read_any};

/* ---- FieldMask: paths in lowerCamelCase, joined by commas ---- */

static const char mask_rule[] = "field names joined by commas";

static bool is_lower(char c)
{
    return c >= 'a' && c <= 'z';
}

static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

static bool is_path_character(char c)
{
    return is_lower(c) || is_upper(c) || (c >= '0' && c <= '9') || c == '_' || c == '.';
}

static qvt_status write_path(struct buf *out, const char *path)
{
    for (const char *at = path; *at != '\0'; at++) {
        bool folds = *at == '_';
        if (!is_path_character(*at) || is_upper(*at) || (folds && !is_lower(at[1]))) {
            return QVT_INVALID_ARGUMENT;
        }

        if (folds) {
            at++;
        }
        QVT_TRY(buf_append_byte(out, (uint8_t)(folds ? *at - 'a' + 'A' : *at)));
    }
    return QVT_OK;
}

/* INVALID_ARGUMENT for a path that would change if it were converted to camel case and back. */
static qvt_status write_paths(struct buf *out, const Google__Protobuf__FieldMask *mask)
{
    for (size_t i = 0; i < mask->n_paths; i++) {
        if (i > 0) {
            QVT_TRY(buf_append_byte(out, ','));
        }
        QVT_TRY(write_path(out, mask->paths[i]));
    }
    return buf_append_byte(out, '\0');
}

static void write_mask(struct json_writer *writer, const ProtobufCMessage *message)
{
    struct buf text = BUF_INIT;
    qvt_status status = write_paths(&text, (const Google__Protobuf__FieldMask *)message);
    if (status == QVT_OK) {
        json_writer_string(writer, (const char *)text.data);
    } else {
        json_writer_fail(writer, status);
    }
    buf_deinit(&text);
}

static qvt_status read_path(struct json_reader *reader, const char *text, size_t len, char **out)
{
    char *path = json_reader_alloc(reader, 2 * len + 1, 1);
    if (path == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    *out = path;
    for (size_t i = 0; i < len; i++) {
        if (!is_path_character(text[i])) {
            const struct json_value from = json_value_of_text(text);
            return json_value_refuse(reader, &from, mask_rule);
        }
        if (is_upper(text[i])) {
            *path++ = '_';
        }
        *path++ = (char)(is_upper(text[i]) ? text[i] - 'A' + 'a' : text[i]);
    }

    if (len == 0) {
        return json_reader_refuse(reader, "must be field names joined by commas: one is empty");
    }
    return QVT_OK;
}

/* Paths may be in either spelling. */
static qvt_status read_mask(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    Google__Protobuf__FieldMask *mask = (Google__Protobuf__FieldMask *)message;
    if (!json_value_is_text(from)) {
        return json_reader_refuse(reader, "must be a string of %s", mask_rule);
    }

    size_t count = *from->text == '\0' ? 0 : 1;
    for (const char *at = from->text; *at != '\0'; at++) {
        if (*at == ',') {
            count++;
        }
    }
    if (count == 0) {
        return QVT_OK;
    }

    mask->paths = json_reader_alloc(reader, count, sizeof(*mask->paths));
    if (mask->paths == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    for (const char *text = from->text; mask->n_paths < count; mask->n_paths++) {
        size_t len = strcspn(text, ",");
        QVT_TRY(read_path(reader, text, len, &mask->paths[mask->n_paths]));
        text += len + 1;
    }
    return QVT_OK;
}

const struct json_message_type google_protobuf_field_mask_json_type = {&google__protobuf__field_mask__descriptor, NULL,
                                                                       false, write_mask, read_mask};

/* ---- times and wrappers ---- */

static void write_time(struct json_writer *writer, bool is_good, const char *text)
{
    if (is_good) {
        json_writer_string(writer, text);
    } else {
        json_writer_fail(writer, QVT_INVALID_ARGUMENT);
    }
}

static void write_timestamp(struct json_writer *writer, const ProtobufCMessage *message)
{
    const Google__Protobuf__Timestamp *time = (const Google__Protobuf__Timestamp *)message;
    char text[TIME_TEXT_MAX];
    write_time(writer, time_text_write_timestamp(time->seconds, time->nanos, text), text);
}

static qvt_status read_timestamp(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    Google__Protobuf__Timestamp *time = (Google__Protobuf__Timestamp *)message;
    if (json_value_is_text(from) && time_text_read_timestamp(from->text, &time->seconds, &time->nanos)) {
        return QVT_OK;
    }
    return json_value_refuse(reader, from, "a time such as \"2006-01-02T15:04:05.123Z\", from year 1 to 9999");
}

static void write_duration(struct json_writer *writer, const ProtobufCMessage *message)
{
    const Google__Protobuf__Duration *time = (const Google__Protobuf__Duration *)message;
    char text[TIME_TEXT_MAX];
    write_time(writer, time_text_write_duration(time->seconds, time->nanos, text), text);
}

/* Writes a duration that people would understand, such as "10m" or 600, in the only form that proto3's JSON has. */
static bool guess_duration(const struct json_value *from, char out[TIME_TEXT_MAX])
{
    uint64_t ms;
    return (json_value_is_text(from) || from->kind == JSON_NUMBER) && amount_read_duration(from->text, &ms) &&
           time_text_write_duration((int64_t)(ms / 1000), (int32_t)(ms % 1000) * 1000000, out);
}

static qvt_status read_duration(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    Google__Protobuf__Duration *time = (Google__Protobuf__Duration *)message;
    if (json_value_is_text(from) && time_text_read_duration(from->text, &time->seconds, &time->nanos)) {
        return QVT_OK;
    }

    char meant[TIME_TEXT_MAX], shown[JSON_SHOWN_MAX];
    if (guess_duration(from, meant)) {
        return json_reader_refuse(reader, "must be a duration in seconds: write \"%s\", not %s", meant,
                                  json_value_show(from, shown));
    }
    return json_value_refuse(reader, from, "a duration in seconds, such as \"1.5s\", and at most 315576000000 s");
}

/* A wrapper is the value of its only field. */
static void write_wrapper(struct json_writer *writer, const ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[0];
    json_value_write(writer, field, (const char *)message + field->offset);
}

static qvt_status read_wrapper(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[0];
    return json_value_read(reader, from, field, (char *)message + field->offset);
}

/* lower: protobuf-c's spelling, which differs from ours where capitals follow each other. */
#define TYPE(name, lower, write, read)                                                                                 \
    const struct json_message_type google_protobuf_##name##_json_type = {&google__protobuf__##lower##__descriptor,     \
                                                                         NULL, false, write, read};

TYPE(bool_value, bool_value, write_wrapper, read_wrapper)
TYPE(bytes_value, bytes_value, write_wrapper, read_wrapper)
TYPE(double_value, double_value, write_wrapper, read_wrapper)
TYPE(duration, duration, write_duration, read_duration)
TYPE(empty, empty, NULL, NULL)
TYPE(float_value, float_value, write_wrapper, read_wrapper)
TYPE(int32_value, int32_value, write_wrapper, read_wrapper)
TYPE(int64_value, int64_value, write_wrapper, read_wrapper)
TYPE(string_value, string_value, write_wrapper, read_wrapper)
TYPE(timestamp, timestamp, write_timestamp, read_timestamp)
TYPE(u_int32_value, uint32_value, write_wrapper, read_wrapper)
TYPE(u_int64_value, uint64_value, write_wrapper, read_wrapper)

const struct json_message_type *const google_protobuf_json_types[] = {
    &google_protobuf_any_json_type,
    &google_protobuf_bool_value_json_type,
    &google_protobuf_bytes_value_json_type,
    &google_protobuf_double_value_json_type,
    &google_protobuf_duration_json_type,
    &google_protobuf_empty_json_type,
    &google_protobuf_field_mask_json_type,
    &google_protobuf_float_value_json_type,
    &google_protobuf_int32_value_json_type,
    &google_protobuf_int64_value_json_type,
    &google_protobuf_string_value_json_type,
    &google_protobuf_timestamp_json_type,
    &google_protobuf_u_int32_value_json_type,
    &google_protobuf_u_int64_value_json_type,
    NULL,
};
