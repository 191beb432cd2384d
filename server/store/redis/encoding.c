#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/wire.h"
#include "quark/tracker/v1/store.fields.h"
#include "quark/version/v1/change.fields.h"
#include "rules/validate.h"
#include "server/store/redis/base.h"

#define HEAD_MAX 80u

static const char *const KIND_NAMES[] = {
    [RECORD_KIND_SILO] = "silo",       [RECORD_KIND_POLICY] = "policy", [RECORD_KIND_SETTING] = "setting",
    [RECORD_KIND_ROLLOUT] = "rollout", [RECORD_KIND_DRAIN] = "drain",   [RECORD_KIND_FLOOR] = "floor",
    [RECORD_KIND_VERDICT] = "verdict", [RECORD_KIND_DAMPER] = "damper", [RECORD_KIND_ACTOR_TYPE] = "actor-type",
    [RECORD_KIND_AUDIT] = "audit",     [RECORD_KIND_HOMES] = "homes",   [RECORD_KIND_SERVICE] = "service",
};

void redis_command_name(struct redis_command *command, const struct redis_log *log, const char *what)
{
    char name[CLUSTER_NAME_MAX + STORE_ID_LEN + 32];
    int len = snprintf(name, sizeof name, "{qvt:%s}:%s", log->name, what);
    QVT_ASSERT(len < (int)sizeof name);
    redis_command_text(command, name);
}

void redis_command_head(struct redis_command *command, const struct position *head)
{
    char text[HEAD_MAX] = "";
    if (head->revision > 0) {
        (void)snprintf(text, sizeof text, "%s %" PRIu64 " %016" PRIx64, head->store_id, head->revision, head->token);
    }
    redis_command_text(command, text);
}

qvt_status redis_head_parse(struct position *out, qvt_slice text)
{
    char copy[HEAD_MAX];
    *out = (struct position){.revision = 0};
    if (text.len == 0) {
        return QVT_OK;
    }
    if (text.len >= sizeof copy || text.len < STORE_ID_LEN + 4 || text.data[STORE_ID_LEN] != ' ') {
        return QVT_DATA_LOSS;
    }

    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';

    char *end = NULL;
    memcpy(out->store_id, copy, STORE_ID_LEN);
    out->revision = strtoull(copy + STORE_ID_LEN + 1, &end, 10);
    if (*end != ' ' || out->revision == 0) {
        return QVT_DATA_LOSS;
    }

    out->token = strtoull(end + 1, &end, 16);
    return *end == '\0' ? QVT_OK : QVT_DATA_LOSS;
}

qvt_status redis_field_format(struct buf *out, uint32_t kind, qvt_slice key)
{
    if (kind > 0 && kind < sizeof KIND_NAMES / sizeof KIND_NAMES[0]) {
        QVT_TRY(buf_append_text(out, KIND_NAMES[kind]));
    } else {
        QVT_TRY(buf_printf(out, "%" PRIu32, kind));
    }
    QVT_TRY(buf_append_byte(out, '/'));
    return buf_append_slice(out, key);
}

qvt_status redis_record_encode(struct buf *out, const struct image *image)
{
    struct image_origin origin = image_origin(image);
    QVT_TRY(change_encode_record(image, out));
    QVT_TRY(wire_put_fixed64(out, REDIS_RECORD_ORIGIN_FIELD_REVISION, origin.revision));
    return wire_put_fixed64(out, REDIS_RECORD_ORIGIN_FIELD_TIME_US, (uint64_t)origin.time_us);
}

qvt_status redis_record_decode(struct image **out, qvt_slice bytes)
{
    struct image_origin origin = {0, 0};
    struct wire_field field;
    qvt_slice rest = bytes;
    while (wire_next(&rest, &field)) {
        if (field.number == REDIS_RECORD_ORIGIN_FIELD_REVISION) {
            origin.revision = field.value;
        } else if (field.number == REDIS_RECORD_ORIGIN_FIELD_TIME_US) {
            origin.time_us = (int64_t)field.value;
        }
    }
    return change_decode_record(out, bytes, origin);
}

qvt_status redis_entry_read(const redisReply *entry, uint64_t *revision, qvt_slice *encoded)
{
    bool known = entry->type == REDIS_REPLY_ARRAY && entry->elements == 2 &&
                 entry->element[0]->type == REDIS_REPLY_STRING && entry->element[1]->type == REDIS_REPLY_ARRAY &&
                 entry->element[1]->elements == 2;
    if (!known) {
        return QVT_DATA_LOSS;
    }

    *revision = strtoull(entry->element[0]->str, NULL, 10);
    *encoded = redis_reply_slice(entry->element[1]->element[1]);
    return QVT_OK;
}

uint64_t redis_change_token(qvt_slice encoded)
{
    struct wire_field field;
    while (wire_next(&encoded, &field)) {
        if (field.number == CHANGE_FIELD_POSITION && field.type == WIRE_BYTES) {
            qvt_slice position = field.bytes;
            while (wire_next(&position, &field)) {
                if (field.number == POSITION_FIELD_TOKEN) {
                    return field.value;
                }
            }
            return 0;
        }
    }
    return 0;
}

qvt_status redis_changes_read(struct changes *changes, const redisReply *entries)
{
    uint64_t revision;
    qvt_slice encoded;
    for (size_t i = 0; i < entries->elements; i++) {
        QVT_TRY(redis_entry_read(entries->element[i], &revision, &encoded));
        QVT_TRY(changes_decode(changes, encoded));
    }
    return QVT_OK;
}
