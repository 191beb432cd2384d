#include "json/members.h"

#include <string.h>

#include "base/check.h"
#include "json/value.h"

qvt_status json_members_begin(struct json_members *members, struct json_reader *reader, const struct json_value *value,
                              const struct json_message_type *type)
{
    QVT_TRY(json_reader_expect_object(reader, value));
    if (reader->depth == JSON_DEPTH_MAX) {
        return json_reader_refuse(reader, "more than %d messages in each other", JSON_DEPTH_MAX);
    }
    reader->depth++;
    *members = (struct json_members){.type = type, .object = value, .next = value->first};
    return QVT_OK;
}

/* Enters the field of the key; false to skip it, with members->status set when it is refused. */
static bool take(struct json_members *members, struct json_reader *reader, const char *key)
{
    const ProtobufCMessageDescriptor *descriptor = members->type->descriptor;
    /* Members mostly come in the order of the fields. */
    size_t index = json_type_find_field(members->type, key, strlen(key), members->index);
    if (index == descriptor->n_fields) {
        if (!reader->ignore_unknown) {
            json_reader_enter_field(reader, key);
            members->status = json_reader_refuse(reader, "unknown field");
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
        if (take(members, reader, members->value->name)) {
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
