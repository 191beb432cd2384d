#include "tests/unit/server/record/old_reader.h"

static void read_varint(struct mirror_silo *out, const struct wire_field *field)
{
    switch (field->number) {
    case SILO_INFO_FIELD_INCARNATION: out->incarnation = field->value; break;
    case SILO_INFO_FIELD_PORT: out->port = (uint32_t)field->value; break;
    case SILO_INFO_FIELD_STATUS: out->status = (enum proto_silo_status)field->value; break;
    case SILO_INFO_FIELD_SCHEDULING: out->scheduling = (enum proto_scheduling)field->value; break;
    case SILO_INFO_FIELD_SUSPECT: out->suspect = field->value != 0; break;
    case SILO_INFO_FIELD_UNHEALTHY: out->unhealthy = field->value != 0; break;
    case SILO_INFO_FIELD_MOD_REVISION: out->mod_revision = field->value; break;
    case SILO_INFO_FIELD_WAS_READY: out->was_ready = field->value != 0; break;
    case SILO_INFO_FIELD_KEEPS_CLAIM: out->keeps_claim = field->value != 0; break;
    case SILO_INFO_FIELD_PEER_PORT: out->peer_port = (uint32_t)field->value; break;
    case SILO_INFO_FIELD_LEASE_OVER: out->is_lease_over = field->value != 0; break;
    case SILO_INFO_FIELD_SCHEDULING_AFTER_DRAIN: out->operator_scheduling = (enum proto_scheduling)field->value; break;
    default: break;
    }
}

static qvt_slice extend(qvt_slice entries, qvt_slice entry)
{
    const uint8_t *begin = entries.len == 0 ? entry.data : entries.data;
    return qvt_slice_make(begin, (size_t)(entry.data - begin) + entry.len);
}

static void read_bytes(struct mirror_silo *out, const struct wire_field *field)
{
    switch (field->number) {
    case SILO_INFO_FIELD_INSTANCE_ID: out->instance_id = field->bytes; break;
    case SILO_INFO_FIELD_ADDRESS: out->address = field->bytes; break;
    case SILO_INFO_FIELD_LEASE_TTL: out->lease_ttl_ms = (uint32_t)(wire_read_time_us(field->bytes) / 1000); break;
    case SILO_INFO_FIELD_ZONE_ID: out->zone_id = field->bytes; break;
    case SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS:
        out->type_count++;
        out->versions = extend(out->versions, field->raw);
        break;
    case SILO_INFO_FIELD_REGISTERED_AT: out->registered_at_us = wire_read_time_us(field->bytes); break;
    case SILO_INFO_FIELD_STARTED_AT: out->started_at_us = wire_read_time_us(field->bytes); break;
    case SILO_INFO_FIELD_SERVICE: out->has_service = field->bytes.len > 0; break;
    case SILO_INFO_FIELD_CLAIM: out->has_claim = true; break;
    case SILO_INFO_FIELD_ETAG: out->etag = field->bytes; break;
    case SILO_INFO_FIELD_DISPLACED_BY: out->displaced_by = field->bytes; break;
    case SILO_INFO_FIELD_TEAM: out->team = silo_view_team(field->bytes); break;
    case SILO_INFO_FIELD_CRASHED_AT: out->crashed_at_us = wire_read_time_us(field->bytes); break;
    case SILO_INFO_FIELD_DEAD_SINCE: out->dead_since_us = wire_read_time_us(field->bytes); break;
    default: break;
    }
}

static struct state_schema read_schema(qvt_slice message)
{
    struct state_schema told = {0, 0, 0};
    struct wire_field field;
    while (wire_next(&message, &field)) {
        switch (field.number) {
        case STATE_SCHEMA_FIELD_READS_MIN: told.reads_min = (uint32_t)field.value; break;
        case STATE_SCHEMA_FIELD_READS_MAX: told.reads_max = (uint32_t)field.value; break;
        case STATE_SCHEMA_FIELD_WRITES: told.writes = (uint32_t)field.value; break;
        default: break;
        }
    }
    return state_schema_make(told.reads_min, told.reads_max, told.writes);
}

static void read_version(struct silo_view_version *out, qvt_slice info)
{
    struct wire_field field;
    while (info.len > 0 && wire_next(&info, &field)) {
        switch (field.number) {
        case ASSEMBLY_VERSION_INFO_FIELD_VERSION: out->text = out->plain = field.bytes; break;
        case ASSEMBLY_VERSION_INFO_FIELD_CONTRACT_FINGERPRINT:
            out->fingerprint = field.value;
            out->has_fingerprint = true;
            break;
        case ASSEMBLY_VERSION_INFO_FIELD_STATE_SCHEMA:
            out->schema = read_schema(field.bytes);
            out->has_schema = true;
            break;
        case ASSEMBLY_VERSION_INFO_FIELD_HOMED: out->homed = (uint8_t)field.value; break;
        case ASSEMBLY_VERSION_INFO_FIELD_TYPED_VERSION: out->text = field.bytes; break;
        default: break;
        }
    }
}

static void read_entry(qvt_slice entry, qvt_slice *key, qvt_slice *value)
{
    struct wire_field field;
    *key = *value = qvt_slice_make(NULL, 0);
    while (wire_next(&entry, &field)) {
        if (field.number == MAP_ENTRY_FIELD_KEY) {
            *key = field.bytes;
        } else if (field.number == MAP_ENTRY_FIELD_VALUE) {
            *value = field.bytes;
        }
    }
}

static bool find_entry(qvt_slice *rest, qvt_slice *actor_type, qvt_slice *info)
{
    struct wire_field field;
    while (wire_next(rest, &field)) {
        if (field.number == SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS && field.type == WIRE_BYTES) {
            read_entry(field.bytes, actor_type, info);
            return true;
        }
    }
    return false;
}

bool old_reader_next_version(qvt_slice *rest, struct silo_view_version *out)
{
    qvt_slice info;
    *out = (struct silo_view_version){.has_fingerprint = false};
    if (!find_entry(rest, &out->actor_type, &info)) {
        return false;
    }
    read_version(out, info);
    return true;
}

static enum proto_homed find_homed(qvt_slice versions)
{
    enum proto_homed homed = HOMED_NOT;
    struct silo_view_version version;
    while (homed != HOMED_STOP && old_reader_next_version(&versions, &version)) {
        homed = version.homed == HOMED_NOT ? homed : (enum proto_homed)version.homed;
    }
    return homed;
}

/* Sets the members that follow from the record's fields. */
static void complete(struct mirror_silo *silo)
{
    silo->address_hash = silo_address_hash(silo->address, silo->port);
    silo->operator_scheduling = incarnation_operator_scheduling(silo->scheduling, silo->operator_scheduling);
    silo->started_at_us = silo->started_at_us != 0 ? silo->started_at_us : silo->registered_at_us;
    silo->homed = silo->peer_port == 0 ? HOMED_NOT : find_homed(silo->versions);
    if (silo->status == SILO_STATUS_DEAD && silo->dead_since_us == 0) {
        silo->dead_since_us = image_origin(silo->image).time_us;
    }
}

qvt_status old_reader_parse(struct mirror_silo *out, struct image *image)
{
    *out = (struct mirror_silo){.image = image, .id = image_key(image)};
    qvt_slice rest = image_value(image);
    struct wire_field field;
    while (wire_next(&rest, &field)) {
        if (field.type == WIRE_VARINT) {
            read_varint(out, &field);
        } else if (field.type == WIRE_BYTES) {
            read_bytes(out, &field);
        }
    }
    complete(out);
    bool known = out->status >= SILO_STATUS_JOINING && out->status <= SILO_STATUS_DEAD;
    return rest.len == 0 && known ? QVT_OK : QVT_DATA_LOSS;
}
