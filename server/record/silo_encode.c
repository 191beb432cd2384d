#include "server/record/silo_encode.h"

#include <string.h>

#include "base/check.h"
#include "base/wire_write.h"
#include "rules/semver.h"

/* Straight-line code instead of protobuf-c: it is the larger part of a registration. */

static uint8_t *write_schema(uint8_t *out, const Quark__Version__V1__StateSchema *schema)
{
    uint8_t *begin = wire_begin_message(out, VERSION_STATE_SCHEMA);
    out = wire_write_uint(begin, SCHEMA_READS_MIN, schema->reads_min);
    out = wire_write_uint(out, SCHEMA_READS_MAX, schema->reads_max);
    out = wire_write_uint(out, SCHEMA_WRITES, schema->writes);
    return wire_end_message(begin, out);
}

enum { VERSION_FIELDS_MAX = 16 }; /* of an entry and the messages in it */

static qvt_status put_version(struct buf *out, uint32_t number, const struct map_entry *entry)
{
    const Quark__Version__V1__AssemblyVersionInfo *version = entry->version;
    qvt_slice assembly_name = qvt_slice_text(version->assembly_name);
    qvt_slice build_id = qvt_slice_text(version->build_id);
    struct semver_texts texts;
    semver_texts(&texts, qvt_slice_text(version->version), qvt_slice_text(version->typed_version));
    size_t bytes = entry->key.len + texts.plain.len + assembly_name.len + build_id.len + texts.typed.len;
    QVT_TRY(buf_reserve(out, VERSION_FIELDS_MAX * WIRE_HEAD_MAX + bytes));

    uint8_t *begin = wire_begin_message(out->data + out->len, number);
    uint8_t *value = wire_begin_message(wire_write_text(begin, ENTRY_KEY, entry->key), ENTRY_VALUE);
    uint8_t *at = wire_write_text(value, VERSION_TEXT, texts.plain);
    at = wire_write_text(at, VERSION_ASSEMBLY_NAME, assembly_name);
    at = wire_write_text(at, VERSION_BUILD_ID, build_id);
    if (version->_contract_fingerprint_case ==
        QUARK__VERSION__V1__ASSEMBLY_VERSION_INFO___CONTRACT_FINGERPRINT_CONTRACT_FINGERPRINT) {
        at = wire_write_fixed64(at, VERSION_FINGERPRINT, version->contract_fingerprint);
    }
    at = version->state_schema == NULL ? at : write_schema(at, version->state_schema);
    at = wire_write_text(at, VERSION_TYPED, texts.typed);
    at = wire_write_uint(at, VERSION_HOMED, (uint64_t)version->homed);
    out->len = (size_t)(wire_end_message(begin, wire_end_message(value, at)) - out->data);
    return QVT_OK;
}

static qvt_status put_text(struct buf *out, uint32_t number, const struct map_entry *entry)
{
    size_t mark = 0;
    QVT_TRY(wire_open(out, number, &mark));
    QVT_TRY(wire_put_text(out, ENTRY_KEY, entry->key));
    QVT_TRY(wire_put_text(out, ENTRY_VALUE, entry->text));
    return wire_close(out, mark);
}

static qvt_status put_map(struct buf *out, uint32_t number, const struct map *map)
{
    for (size_t i = 0; i < map->count; i++) {
        const struct map_entry *entry = &map->entries[i];
        QVT_TRY(entry->version != NULL ? put_version(out, number, entry) : put_text(out, number, entry));
    }
    return QVT_OK;
}

/* Fields 1 to 10. */
static qvt_status put_identity(struct buf *out, const struct silo_image *silo)
{
    const struct incarnation *incarnation = &silo->incarnation;
    QVT_TRY(wire_put_text(out, SILO_SILO_ID, qvt_slice_text(silo->asked->silo_id)));
    QVT_TRY(wire_put_text(out, SILO_INSTANCE_ID, incarnation->instance_id));
    QVT_TRY(wire_put_uint(out, SILO_INCARNATION, incarnation->number));
    QVT_TRY(wire_put_text(out, SILO_ADDRESS, qvt_slice_text(silo->asked->address)));
    QVT_TRY(wire_put_uint(out, SILO_PORT, silo->asked->port));
    QVT_TRY(wire_put_uint(out, SILO_STATUS, (uint64_t)incarnation->status));
    QVT_TRY(wire_put_uint(out, SILO_SCHEDULING, (uint64_t)incarnation->scheduling));
    QVT_TRY(wire_put_uint(out, SILO_SUSPECT, incarnation->suspect));
    QVT_TRY(wire_put_uint(out, SILO_UNHEALTHY, incarnation->unhealthy));
    return wire_put_time_us(out, SILO_LEASE_TTL, (int64_t)silo->lease_ttl_ms * 1000);
}

/* Fields 11 to 17. */
static qvt_status put_deployment(struct buf *out, const struct silo_image *silo)
{
    const Quark__Version__V1__SiloInfo *asked = silo->asked;
    QVT_TRY(wire_put_text(out, SILO_REGION_ID, qvt_slice_text(asked->region_id)));
    QVT_TRY(wire_put_text(out, SILO_ZONE_ID, qvt_slice_text(asked->zone_id)));
    if (asked->_shard_group_id_case == QUARK__VERSION__V1__SILO_INFO___SHARD_GROUP_ID_SHARD_GROUP_ID) {
        QVT_TRY(wire_put_bytes(out, SILO_SHARD_GROUP_ID, qvt_slice_text(asked->shard_group_id)));
    }
    QVT_TRY(put_map(out, SILO_LABELS, &silo->labels));
    QVT_TRY(put_map(out, SILO_VERSIONS, &silo->versions));
    QVT_TRY(wire_put_text(out, SILO_BUILD_ID, qvt_slice_text(asked->build_id)));
    return wire_put_uint(out, SILO_DEPLOY_EPOCH, asked->deploy_epoch);
}

/* Only beside DRAINING does the record need the mark: any other scheduling is the mark itself, or means that there is
 * none. */
static qvt_status put_mark(struct buf *out, enum placement_scheduling scheduling, enum placement_scheduling mark)
{
    return scheduling == PLACEMENT_DRAINING ? wire_put_uint(out, SILO_AFTER_DRAIN, (uint64_t)mark) : QVT_OK;
}

qvt_status silo_image_encode(const struct silo_image *silo, struct buf *out)
{
    QVT_ASSERT(out->len == 0);
    QVT_TRY(put_identity(out, silo));
    QVT_TRY(put_deployment(out, silo));
    QVT_TRY(wire_put_time_us(out, SILO_REGISTERED_AT, silo->incarnation.registered_at_us));
    QVT_TRY(wire_put_uint(out, SILO_MOD_REVISION, silo->mod_revision));
    QVT_TRY(wire_put_text(out, SILO_ETAG, qvt_slice_text(silo->etag)));
    QVT_TRY(put_mark(out, silo->incarnation.scheduling, silo->incarnation.mark));
    QVT_TRY(wire_put_uint(out, SILO_WAS_READY, silo->was_ready));
    QVT_TRY(wire_put_uint(out, SILO_PEER_PORT, silo->asked->peer_port));
    QVT_TRY(wire_put_text(out, SILO_PEER_CERTIFICATE, qvt_slice_text(silo->asked->peer_certificate)));
    return QVT_OK;
}

static qvt_status put_patch(struct buf *out, const struct silo_patch *patch, uint64_t mod_revision, const char *etag)
{
    QVT_TRY(wire_put_text(out, SILO_ADDRESS, patch->address));
    QVT_TRY(wire_put_uint(out, SILO_PORT, patch->port));
    QVT_TRY(wire_put_uint(out, SILO_STATUS, (uint64_t)patch->status));
    QVT_TRY(wire_put_uint(out, SILO_SCHEDULING, (uint64_t)patch->scheduling));
    QVT_TRY(wire_put_uint(out, SILO_SUSPECT, patch->suspect));
    QVT_TRY(wire_put_uint(out, SILO_UNHEALTHY, patch->unhealthy));
    QVT_TRY(put_map(out, SILO_LABELS, &patch->labels));
    QVT_TRY(put_map(out, SILO_VERSIONS, &patch->versions));
    QVT_TRY(wire_put_uint(out, SILO_MOD_REVISION, mod_revision));
    QVT_TRY(wire_put_text(out, SILO_ETAG, qvt_slice_text(etag)));
    if (patch->dead_since_us != 0) {
        QVT_TRY(wire_put_time_us(out, SILO_DEAD_SINCE, patch->dead_since_us));
    }
    QVT_TRY(put_mark(out, patch->scheduling, patch->mark));
    QVT_TRY(wire_put_text(out, SILO_DISPLACED_BY, patch->displaced_by));
    QVT_TRY(wire_put_uint(out, SILO_WAS_READY, patch->was_ready));
    return wire_put_uint(out, SILO_LEASE_OVER, true);
}

static bool has_bit(uint32_t numbers, uint32_t number)
{
    return number < 32 && (numbers >> number & 1u) != 0;
}

static bool next_of(qvt_slice *rest, uint32_t numbers, struct wire_field *field)
{
    while (wire_next(rest, field)) {
        if (has_bit(numbers, field->number)) {
            return true;
        }
    }
    return false;
}

/* The caller has reserved room for the field. */
static void append_field(struct buf *out, const struct wire_field *field)
{
    memcpy(out->data + out->len, field->raw.data, field->raw.len);
    out->len += field->raw.len;
}

/* Appends the old fields whose numbers have no bit, and the new ones whose numbers have one. Both come in ascending
 * order, and so does the result. */
static qvt_status merge(struct buf *out, qvt_slice old, qvt_slice new, uint32_t numbers)
{
    struct wire_field kept;
    struct wire_field put;
    QVT_TRY(buf_reserve(out, old.len + new.len));
    bool has_new = next_of(&new, numbers, &put);
    for (bool has_old = true; has_old;) {
        has_old = wire_next(&old, &kept);
        for (; has_new && (!has_old || put.number <= kept.number); has_new = next_of(&new, numbers, &put)) {
            append_field(out, &put);
        }
        if (has_old && !has_bit(numbers, kept.number)) {
            append_field(out, &kept);
        }
    }
    return QVT_OK;
}

qvt_status silo_image_patch(const struct image *old, const struct silo_patch *patch, uint64_t mod_revision,
                            const char *etag, struct buf *out)
{
    struct buf fields = BUF_INIT;
    uint32_t numbers = patch->fields | 1u << SILO_MOD_REVISION | 1u << SILO_ETAG;
    numbers |= has_bit(numbers, SILO_STATUS) ? 1u << SILO_DEAD_SINCE : 0;
    numbers |= has_bit(numbers, SILO_SCHEDULING) ? 1u << SILO_AFTER_DRAIN : 0;
    qvt_status status = put_patch(&fields, patch, mod_revision, etag);
    if (status == QVT_OK) {
        status = merge(out, image_value(old), buf_slice(&fields), numbers);
    }
    buf_deinit(&fields);
    return status;
}
