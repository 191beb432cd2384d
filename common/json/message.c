/* Converts between protobuf-c messages and JSON, by proto3's mapping.
 *
 * Both directions walk the message's descriptor beside its generated table. Writing leaves out fields with default
 * values. Reading takes each name in either spelling and skips null. json_message_set then adds the fields that a
 * URL has.
 *
 * Reading stops at the first unknown field, field that is given twice, or wrong value, and the error has its path. A
 * failure to write stays in the writer's status. */
#include "json/message.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "google/protobuf/field_mask.pb-c.h"
#include "json/value.h"

/* ---- writing ---- */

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
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return *text != NULL && *text != field->default_value;
    }
    return *(const protobuf_c_boolean *)quantifier != 0;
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

/* ---- the members of an object ---- */

static qvt_status refuse_non_object(struct json_reader *reader, const struct json_value *value,
                                    const struct json_message_type *type)
{
    char shown[JSON_SHOWN_MAX], known[QVT_ERROR_MESSAGE_MAX];
    json_type_list_fields(type, known, sizeof known);
    return json_reader_refuse(reader, "must be an object, not %s%s%s", json_value_show(value, shown),
                              known[0] != '\0' ? "; its fields are " : "", known);
}

qvt_status json_members_begin(struct json_members *members, struct json_reader *reader, const struct json_value *value,
                              const struct json_message_type *type)
{
    *members = (struct json_members){.type = type, .object = value};
    if (value->kind != JSON_OBJECT) {
        return refuse_non_object(reader, value, type);
    }
    if (reader->depth == JSON_DEPTH_MAX) {
        return json_reader_refuse(reader, "more than %d messages in each other", JSON_DEPTH_MAX);
    }

    reader->depth++;
    members->next = value->first;
    return QVT_OK;
}

/* Refuses a name that the type does not have. The error names the nearest field, or else all fields. */
static qvt_status refuse_unknown_field(struct json_reader *reader, const struct json_message_type *type,
                                       const char *name)
{
    json_reader_enter_field(reader, name);
    if (type->descriptor->n_fields == 0) {
        return json_reader_refuse(reader, "unknown field; this message has no fields");
    }

    const char *nearest = json_type_nearest_field(type, name);
    if (nearest != NULL) {
        return json_reader_refuse(reader, "unknown field; did you mean \"%s\"?", nearest);
    }

    char known[QVT_ERROR_MESSAGE_MAX];
    json_type_list_fields(type, known, sizeof known);
    return json_reader_refuse(reader, "unknown field; the fields here are %s", known);
}

/* Enters the field with this key. Returns false if the member is skipped or refused. A refusal sets members->status. */
static bool enter_member(struct json_members *members, struct json_reader *reader, const char *key)
{
    const ProtobufCMessageDescriptor *descriptor = members->type->descriptor;
    /* Members mostly come in the order of the fields. */
    size_t index = json_type_find_field(members->type, key, strlen(key), members->index);
    if (index == descriptor->n_fields) {
        if (!reader->ignore_unknown) {
            members->status = refuse_unknown_field(reader, members->type, key);
            json_reader_leave(reader);
        }
        return false;
    }

    const char *proto = descriptor->fields[index].name, *json = members->type->fields[index].name;
    const char *other = strcmp(key, json) == 0 ? proto : json;
    members->index = index;
    json_reader_enter_field(reader, proto);
    if (strcmp(other, key) != 0 && json_value_member(members->object, other) != NULL) {
        members->status = json_reader_refuse(reader, "given twice, as \"%s\" and as \"%s\"", proto, json);
    } else if (members->value->kind != JSON_NULL) {
        return true;
    }
    json_reader_leave(reader);
    return false;
}

bool json_members_next(struct json_members *members, struct json_reader *reader)
{
    if (members->entered) {
        json_reader_leave(reader);
        members->entered = false;
    }

    while (members->status == QVT_OK && members->next != NULL) {
        members->value = members->next;
        members->next = members->value->next;
        if (enter_member(members, reader, members->value->name)) {
            members->entered = true;
            return true;
        }
    }
    return false;
}

qvt_status json_members_end(struct json_members *members, struct json_reader *reader)
{
    if (members->entered) {
        json_reader_leave(reader);
    }
    reader->depth--;
    return members->status;
}

/* ---- reading ---- */

enum { ROOM_MIN = 4 };

/* The capacity of an array with `count` elements. It has spare room, because query parameters may add to a list of
 * the body. */
static size_t room_for(size_t count)
{
    size_t room = ROOM_MIN;
    while (room < count) {
        room *= 2;
    }
    return room;
}

/* Marks a singular field as present. Refuses a second field of the same oneof. */
static qvt_status mark_present(struct json_reader *reader, const struct json_message_type *type, size_t index,
                               ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = &type->descriptor->fields[index];
    uint32_t *quantifier = (void *)((char *)message + field->quantifier_offset);

    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        if (*quantifier != 0 && *quantifier != field->id) {
            return json_reader_refuse(reader, "another field of the oneof \"%s\" is set already",
                                      type->fields[index].oneof);
        }
        *quantifier = field->id;
    } else if (field->label == PROTOBUF_C_LABEL_OPTIONAL && field->quantifier_offset != 0) {
        *quantifier = 1;
    }
    return QVT_OK;
}

/* `type` is used only if the field is a message. */
static qvt_status read_element(struct json_reader *reader, const ProtobufCFieldDescriptor *field,
                               const struct json_message_type *type, const struct json_value *value, void *out)
{
    if (field->type != PROTOBUF_C_TYPE_MESSAGE) {
        return json_value_read(reader, value, field, out);
    }

    ProtobufCMessage *made = json_reader_alloc_raw(reader, type->descriptor->sizeof_message);
    if (made == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    *(ProtobufCMessage **)out = made;
    return json_message_read(reader, type, value, made);
}

static qvt_status read_list(struct json_reader *reader, const ProtobufCFieldDescriptor *field,
                            const struct json_message_type *type, const struct json_value *value, void **items,
                            size_t *filled)
{
    QVT_TRY(json_reader_expect_array(reader, value));
    size_t count = value->count, size = message_value_size(field->type);
    if (count == 0) {
        return QVT_OK;
    }

    char *element = json_reader_alloc(reader, room_for(count), size);
    if (element == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    *items = element;

    for (const struct json_value *at = value->first; at != NULL; at = at->next, element += size) {
        json_reader_enter_index(reader, *filled);
        QVT_TRY(read_element(reader, field, type, at, element));
        json_reader_leave(reader);
        ++*filled;
    }
    return QVT_OK;
}

static qvt_status read_entry(struct json_reader *reader, const struct json_message_type *type,
                             const struct json_value *value, ProtobufCMessage *entry)
{
    const ProtobufCFieldDescriptor *fields = entry->descriptor->fields;
    const struct json_value name = {.text = value->name, .kind = JSON_PLAIN, .is_kept = true};
    QVT_TRY(json_value_read(reader, &name, &fields[0], (char *)entry + fields[0].offset));
    QVT_TRY(read_element(reader, &fields[1], type, value, (char *)entry + fields[1].offset));

    for (size_t i = 0; i < 2; i++) {
        if (fields[i].label == PROTOBUF_C_LABEL_OPTIONAL && fields[i].quantifier_offset != 0) {
            *(protobuf_c_boolean *)((char *)entry + fields[i].quantifier_offset) = 1;
        }
    }
    return QVT_OK;
}

static qvt_status read_map(struct json_reader *reader, const ProtobufCMessageDescriptor *entry_type,
                           const struct json_message_type *type, const struct json_value *value,
                           ProtobufCMessage ***entries, size_t *filled)
{
    QVT_TRY(json_reader_expect_object(reader, value));
    if (value->count == 0) {
        return QVT_OK;
    }

    *entries = json_reader_alloc(reader, value->count, sizeof(ProtobufCMessage *));
    if (*entries == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    for (const struct json_value *at = value->first; at != NULL; at = at->next) {
        ProtobufCMessage *entry = json_reader_alloc_raw(reader, entry_type->sizeof_message);
        if (entry == NULL) {
            return QVT_RESOURCE_EXHAUSTED;
        }
        protobuf_c_message_init(entry_type, entry);
        (*entries)[(*filled)++] = entry;

        json_reader_enter_key(reader, at->name);
        QVT_TRY(read_entry(reader, type, at, entry));
        json_reader_leave(reader);
    }
    return QVT_OK;
}

static qvt_status read_field(struct json_reader *reader, const struct json_message_type *type, size_t index,
                             const struct json_value *value, ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = &type->descriptor->fields[index];
    const struct json_message_type *value_type = type->fields[index].type;
    void *member = (char *)message + field->offset;
    void *count = (char *)message + field->quantifier_offset;

    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        QVT_TRY(mark_present(reader, type, index, message));
        return read_element(reader, field, value_type, value, member);
    }
    if (json_type_is_map(type, index)) {
        return read_map(reader, field->descriptor, value_type, value, member, count);
    }
    return read_list(reader, field, value_type, value, member, count);
}

static qvt_status check_required_fields(struct json_reader *reader, const struct json_message_type *type,
                                        const struct json_value *value)
{
    for (size_t i = 0; i < type->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->descriptor->fields[i];
        if (field->label == PROTOBUF_C_LABEL_REQUIRED) {
            const struct json_value *given = json_value_member(value, type->fields[i].name);
            if (given == NULL) {
                given = json_value_member(value, field->name);
            }
            if (given == NULL || given->kind == JSON_NULL) {
                json_reader_enter_field(reader, field->name);
                return json_reader_refuse(reader, "is required");
            }
        }
    }
    return QVT_OK;
}

/* The message's `zero_keys`, if the field with this index is false or 0. Else NULL. */
static const ProtobufCFieldDescriptor *zero_keys_for(const ProtobufCMessage *message, size_t index)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[index];
    const bool is_zero = (field->type == PROTOBUF_C_TYPE_BOOL || field->type == PROTOBUF_C_TYPE_DOUBLE) &&
                         json_value_is_default(field->type, (const char *)message + field->offset);
    if (!is_zero) {
        return NULL;
    }
    return protobuf_c_message_descriptor_get_field_by_name(message->descriptor, "zero_keys");
}

qvt_status json_message_record_zero(struct json_reader *reader, ProtobufCMessage *message, size_t index)
{
    const ProtobufCFieldDescriptor *field = zero_keys_for(message, index);
    if (field == NULL) {
        return QVT_OK;
    }

    Google__Protobuf__FieldMask **member = (void *)((char *)message + field->offset);
    const size_t count = *member != NULL ? (*member)->n_paths : 0;
    Google__Protobuf__FieldMask *mask = json_reader_alloc_raw(reader, sizeof *mask);
    const char **paths = json_reader_alloc(reader, count + 1, sizeof *paths);
    if (mask == NULL || paths == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    for (size_t i = 0; i < count; i++) {
        paths[i] = (*member)->paths[i];
    }
    paths[count] = message->descriptor->fields[index].name;

    protobuf_c_message_init(field->descriptor, mask);
    mask->paths = (void *)paths;
    mask->n_paths = count + 1;
    *member = mask;
    return QVT_OK;
}

qvt_status json_message_read(struct json_reader *reader, const struct json_message_type *type,
                             const struct json_value *value, ProtobufCMessage *message)
{
    struct json_members members;
    bool has_zero = false;
    protobuf_c_message_init(type->descriptor, message);
    if (type->read_own != NULL) {
        return type->read_own(reader, value, message);
    }

    QVT_TRY(json_members_begin(&members, reader, value, type));
    while (json_members_next(&members, reader)) {
        members.status = read_field(reader, type, members.index, members.value, message);
        has_zero |= reader->lists_zeros && zero_keys_for(message, members.index) != NULL;
    }
    QVT_TRY(json_members_end(&members, reader));

    for (const struct json_value *at = value->first; has_zero && at != NULL; at = at->next) {
        const size_t index = json_type_find_field(type, at->name, strlen(at->name), 0);
        if (at->kind != JSON_NULL && index < type->descriptor->n_fields) {
            QVT_TRY(json_message_record_zero(reader, message, index));
        }
    }

    if (type->has_required) {
        return check_required_fields(reader, type, value);
    }
    return QVT_OK;
}

qvt_status json_message_read_body(struct json_reader *reader, const struct json_message_type *type, const char *field,
                                  const struct json_value *body, ProtobufCMessage *request)
{
    if (field == NULL || strcmp(field, "*") == 0) {
        return json_message_read(reader, type, body, request);
    }

    size_t index = json_type_find_field(type, field, strlen(field), 0);
    QVT_ASSERT(index < type->descriptor->n_fields);

    protobuf_c_message_init(type->descriptor, request);
    json_reader_enter_field(reader, field);
    QVT_TRY(read_field(reader, type, index, body, request));
    json_reader_leave(reader);
    return QVT_OK;
}

/* Appends an element. If the array is full, it moves to larger memory. */
static qvt_status append_element(struct json_reader *reader, const ProtobufCFieldDescriptor *field,
                                 const struct json_value *from, char **items, size_t *count)
{
    size_t size = message_value_size(field->type);
    if (*count == 0 || *count == room_for(*count)) {
        char *larger = json_reader_alloc(reader, room_for(*count + 1), size);
        if (larger == NULL) {
            return QVT_RESOURCE_EXHAUSTED;
        }
        if (*count > 0) {
            memcpy(larger, *items, *count * size);
        }
        *items = larger;
    }

    QVT_TRY(json_value_read(reader, from, field, *items + *count * size));
    ++*count;
    return QVT_OK;
}

struct json_given {
    struct json_given *next;
    const void *member;
};

/* Refuses a field that is set a second time, because nobody can tell which value should count. */
static qvt_status refuse_second(struct json_reader *reader, const void *member)
{
    for (const struct json_given *given = reader->given; given != NULL; given = given->next) {
        if (given->member == member) {
            return json_reader_refuse(reader, "given twice");
        }
    }

    struct json_given *now = json_reader_alloc(reader, 1, sizeof(*now));
    if (now == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    *now = (struct json_given){reader->given, member};
    reader->given = now;
    return QVT_OK;
}

/* Whether the body has set the field. */
static bool is_set(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const void *member = (const char *)message + field->offset;
    const uint32_t *chosen = (const void *)((const char *)message + field->quantifier_offset);
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        return *chosen == field->id;
    }
    return field->label == PROTOBUF_C_LABEL_NONE && !json_value_is_default(field->type, member);
}

/* The text must say the same as the member. */
static qvt_status check_same_value(struct json_reader *reader, const struct json_value *from,
                                   const ProtobufCFieldDescriptor *field, const void *member)
{
    union {
        uint64_t number;
        const char *text;
    } value;
    bool is_same = false;
    if (field->type != PROTOBUF_C_TYPE_MESSAGE && field->type != PROTOBUF_C_TYPE_BYTES) {
        QVT_TRY(json_value_read(reader, from, field, &value));
        if (field->type == PROTOBUF_C_TYPE_STRING) {
            is_same = strcmp(value.text, *(const char *const *)member) == 0;
        } else {
            is_same = memcmp(&value, member, message_value_size(field->type)) == 0;
        }
    }

    if (!is_same) {
        return json_reader_refuse(reader, "given twice: in the URL and in the body");
    }
    return QVT_OK;
}

static qvt_status set_field(struct json_reader *reader, const struct json_message_type *type, ProtobufCMessage *message,
                            const char *path, const char *text)
{
    size_t len = strcspn(path, ".");
    const char *rest = path + len + (path[len] == '.' ? 1 : 0);
    size_t index = json_type_find_field(type, path, len, 0);
    if (index == type->descriptor->n_fields) {
        return refuse_unknown_field(reader, type, path);
    }

    const ProtobufCFieldDescriptor *field = &type->descriptor->fields[index];
    const struct json_message_type *inner = field->type == PROTOBUF_C_TYPE_MESSAGE ? type->fields[index].type : NULL;
    const struct json_value from = json_value_of_text(text);
    void *member = (char *)message + field->offset;

    json_reader_enter_field(reader, field->name);
    if (field->type == PROTOBUF_C_TYPE_MESSAGE &&
        (field->label == PROTOBUF_C_LABEL_REPEATED || (inner->read_own == NULL && *rest == '\0'))) {
        return json_reader_refuse(reader, "cannot be given as one text");
    }
    if (*rest != '\0' && (inner == NULL || inner->read_own != NULL)) {
        json_reader_enter_field(reader, rest);
        return json_reader_refuse(reader, "unknown field; \"%s\" takes one value, and has no fields",
                                  type->fields[index].name);
    }

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return append_element(reader, field, &from, member, (void *)((char *)message + field->quantifier_offset));
    }
    if (inner == NULL || inner->read_own != NULL) {
        QVT_TRY(refuse_second(reader, member));
        if (is_set(message, field)) {
            return check_same_value(reader, &from, field, member);
        }
    }

    QVT_TRY(mark_present(reader, type, index, message));
    if (inner == NULL) {
        return json_value_read(reader, &from, field, member);
    }

    ProtobufCMessage **child = member;
    if (*child == NULL) {
        *child = json_reader_alloc(reader, 1, inner->descriptor->sizeof_message);
        if (*child == NULL) {
            return QVT_RESOURCE_EXHAUSTED;
        }
        protobuf_c_message_init(inner->descriptor, *child);
    }

    if (inner->read_own != NULL) {
        return inner->read_own(reader, &from, *child);
    }
    return set_field(reader, inner, *child, rest, text);
}

qvt_status json_message_set(struct json_reader *reader, const struct json_message_type *type, ProtobufCMessage *message,
                            const char *path, const char *text)
{
    reader->step_count = 0;
    return set_field(reader, type, message, path, text);
}
