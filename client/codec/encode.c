#include "client/codec/encode.h"

#include <stdio.h>
#include <string.h>

#include "client/codec/silo_copy.h"
#include "nanopb/quark/version/v1/silo.pb.h"

static bool append(pb_ostream_t *stream, const pb_byte_t *bytes, size_t count)
{
    return buf_append(stream->state, bytes, count) == QVT_OK;
}

qvt_status encode_message(struct buf *out, const pb_msgdesc_t *type, const void *message)
{
    pb_ostream_t stream = {append, out, SIZE_MAX, 0, NULL};
    return pb_encode(&stream, type, message) ? QVT_OK : QVT_NO_MEMORY;
}

qvt_status encode_field(struct buf *out, uint32_t tag, const pb_msgdesc_t *type, const void *message)
{
    pb_ostream_t stream = {append, out, SIZE_MAX, 0, NULL};
    bool is_encoded = pb_encode_tag(&stream, PB_WT_STRING, tag) && pb_encode_submessage(&stream, type, message);
    return is_encoded ? QVT_OK : QVT_NO_MEMORY;
}

static pb_callback_t callback(bool (*function)(pb_ostream_t *, const pb_field_t *, void *const *), const void *data)
{
    pb_callback_t result;
    memset(&result, 0, sizeof result);
    result.funcs.encode = function;
    /* nanopb's arg is not const; the callbacks only read. */
    result.arg = (void *)(uintptr_t)data;
    return result;
}

static bool write_text(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const char *text = *arg;
    return text == NULL ||
           (pb_encode_tag_for_field(stream, field) && pb_encode_string(stream, (const pb_byte_t *)text, strlen(text)));
}

pb_callback_t encode_text(const char *text)
{
    return callback(write_text, text != NULL && text[0] != '\0' ? text : NULL);
}

pb_callback_t encode_optional_text(const char *text)
{
    return callback(write_text, text);
}

quark_version_v1_Position encode_position(const qvt_position *position)
{
    quark_version_v1_Position result = quark_version_v1_Position_init_zero;
    result.store_id = encode_text(position->store_id);
    result.revision = position->revision;
    result.token = position->token;
    return result;
}

static bool write_bytes(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const qvt_slice *bytes = *arg;
    return bytes->len == 0 ||
           (pb_encode_tag_for_field(stream, field) && pb_encode_string(stream, bytes->data, bytes->len));
}

pb_callback_t encode_bytes(const qvt_slice *bytes)
{
    return callback(write_bytes, bytes);
}

static bool write_message(pb_ostream_t *stream, const pb_field_t *field, const pb_msgdesc_t *type, const void *message)
{
    return pb_encode_tag_for_field(stream, field) && pb_encode_submessage(stream, type, message);
}

static bool write_elements(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct encode_elements *elements = *arg;
    for (size_t i = 0; i < elements->count; i++) {
        const char *message = (const char *)elements->messages + i * elements->size;
        if (!write_message(stream, field, elements->type, message)) {
            return false;
        }
    }
    return true;
}

pb_callback_t encode_elements(const struct encode_elements *elements)
{
    return callback(write_elements, elements);
}

const char *encode_plain_version(const char *version, char room[SEMVER_TEXT_MAX + 1])
{
    struct semver parsed;
    struct semver_texts texts;
    const char *why;
    qvt_slice text = qvt_slice_text(version);
    if (semver_parse(&parsed, text, &why) != QVT_OK) {
        return version; /* the tracker says what is wrong with it */
    }
    semver_texts(&texts, text, qvt_slice_make(NULL, 0));
    if (texts.plain.data == text.data && texts.plain.len == text.len) {
        return version;
    }
    snprintf(room, SEMVER_TEXT_MAX + 1, "%.*s", (int)texts.plain.len, (const char *)texts.plain.data);
    return room;
}

/* The room must last until the message is encoded. */
static void fill_version(quark_version_v1_AssemblyVersionInfo *info, const qvt_actor_version *version,
                         char room[SEMVER_TEXT_MAX + 1])
{
    const char *plain = encode_plain_version(version->version, room);
    info->version = encode_text(plain);
    info->typed_version = encode_text(plain == version->version ? NULL : version->version);
    info->assembly_name = encode_text(version->assembly_name);
    info->build_id = encode_text(version->build_id);
    info->has_contract_fingerprint = version->has_contract_fingerprint;
    info->contract_fingerprint = version->contract_fingerprint;
    info->has_state_schema = version->has_state_schema;
    info->state_schema.reads_min = version->reads_min;
    info->state_schema.reads_max = version->reads_max;
    info->state_schema.writes = version->writes;
}

/* The entries of all maps to AssemblyVersionInfo look the same on the wire, so that one descriptor serves them. */
static bool write_versions(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct encode_versions *versions = *arg;
    for (size_t i = 0; i < versions->count; i++) {
        quark_version_v1_SiloInfo_ActorTypeVersionsEntry entry =
            quark_version_v1_SiloInfo_ActorTypeVersionsEntry_init_zero;
        char room[SEMVER_TEXT_MAX + 1];
        entry.key = encode_text(versions->items[i].actor_type);
        entry.has_value = true;
        fill_version(&entry.value, &versions->items[i], room);
        const qvt_homed_type *homed = homed_type_find(versions->homes, versions->items[i].actor_type);
        if (homed != NULL) {
            entry.value.homed = (quark_version_v1_Homed)homed->without_lease;
        }
        if (!write_message(stream, field, quark_version_v1_SiloInfo_ActorTypeVersionsEntry_fields, &entry)) {
            return false;
        }
    }
    return true;
}

pb_callback_t encode_version_map(const struct encode_versions *versions)
{
    return callback(write_versions, versions);
}

static bool write_labels(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct encode_labels *labels = *arg;
    for (size_t i = 0; i < labels->count; i++) {
        quark_version_v1_SiloInfo_LabelsEntry entry = quark_version_v1_SiloInfo_LabelsEntry_init_zero;
        entry.key = encode_text(labels->items[i].name);
        entry.value = encode_text(labels->items[i].value);
        if (!write_message(stream, field, quark_version_v1_SiloInfo_LabelsEntry_fields, &entry)) {
            return false;
        }
    }
    return true;
}

pb_callback_t encode_label_map(const struct encode_labels *labels)
{
    return callback(write_labels, labels);
}
