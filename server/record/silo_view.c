/* Parses the record of a silo.
 *
 * An image calls silo_view_parse once, when it is made. That notes where the versions are, and leaves them encoded.
 * Whoever needs them reads them one after the other.
 *
 * Unknown fields are skipped. A value that is malformed, or has no known status, gives DATA_LOSS. */
#include "server/record/silo_view.h"

#include "rules/address.h"
#include "rules/rollouts/build_key.h"
#include "server/record/table.h"

static void read_varint(struct registry_silo *out, const struct wire_field *field)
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

uint8_t silo_view_team(qvt_slice name)
{
    return name.len == 0 ? 0 : (uint8_t)(1 + table_hash(name, 0) % (SILO_TEAMS - 1));
}

static void read_bytes(struct registry_silo *out, const struct wire_field *field)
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

uint64_t silo_address_hash(qvt_slice address, uint32_t port)
{
    char text[ADDRESS_TEXT_MAX];
    size_t len = port == 0 ? 0 : address_normalize(address, text);
    return len == 0 ? 0 : table_hash(qvt_slice_make(text, len), port);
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

/* If *rest begins with this field, and the field is short, cuts it off. Nearly all entries of versions consist
 * of such fields in the usual order. number: below 16. */
static inline bool take_short(qvt_slice *rest, unsigned number, qvt_slice *bytes)
{
    const uint8_t *at = rest->data;
    if (rest->len < 2 || at[0] != (number << 3 | WIRE_BYTES) || at[1] >= 0x80u || at[1] > rest->len - 2) {
        return false;
    }
    *bytes = qvt_slice_make(at + 2, at[1]);
    *rest = qvt_slice_make(at + 2 + bytes->len, rest->len - 2 - bytes->len);
    return true;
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

void silo_view_entry(qvt_slice entry, qvt_slice *key, qvt_slice *value)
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
            silo_view_entry(field.bytes, actor_type, info);
            return true;
        }
    }
    return false;
}

static inline bool next_entry(qvt_slice *rest, qvt_slice *actor_type, qvt_slice *info)
{
    qvt_slice after = *rest, entry;
    if (take_short(&after, SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS, &entry) &&
        take_short(&entry, MAP_ENTRY_FIELD_KEY, actor_type) && take_short(&entry, MAP_ENTRY_FIELD_VALUE, info) &&
        entry.len == 0) {
        *rest = after;
        return true;
    }
    return find_entry(rest, actor_type, info);
}

bool silo_view_next_type(qvt_slice *rest, qvt_slice *actor_type)
{
    qvt_slice info;
    return next_entry(rest, actor_type, &info);
}

bool silo_view_next_version(qvt_slice *rest, struct silo_view_version *out)
{
    qvt_slice info;
    *out = (struct silo_view_version){.has_fingerprint = false};
    if (!next_entry(rest, &out->actor_type, &info)) {
        return false;
    }
    if (take_short(&info, ASSEMBLY_VERSION_INFO_FIELD_VERSION, &out->text)) {
        out->plain = out->text;
    }
    read_version(out, info);
    return true;
}

bool silo_view_same_versions(const struct registry_silo *a, const struct registry_silo *b)
{
    qvt_slice left = a->versions, right = b->versions;
    struct silo_view_version one, other;
    bool are_same = a->type_count == b->type_count && silo_builds_equal(silo_view_build(a), silo_view_build(b));
    if (qvt_slice_equal(left, right)) {
        return are_same;
    }
    while (are_same && silo_view_next_version(&left, &one)) {
        are_same = silo_view_next_version(&right, &other) && qvt_slice_equal(one.actor_type, other.actor_type) &&
                   qvt_slice_equal(one.plain, other.plain);
    }
    return are_same;
}

static enum proto_homed find_homed(qvt_slice versions)
{
    enum proto_homed homed = HOMED_NOT;
    struct silo_view_version version;
    while (homed != HOMED_STOP && silo_view_next_version(&versions, &version)) {
        homed = version.homed == HOMED_NOT ? homed : (enum proto_homed)version.homed;
    }
    return homed;
}

/* Sets the members that follow from the record's fields. */
static void complete(struct registry_silo *silo)
{
    silo->address_hash = silo_address_hash(silo->address, silo->port);
    silo->operator_scheduling = incarnation_operator_scheduling(silo->scheduling, silo->operator_scheduling);
    silo->started_at_us = silo->started_at_us != 0 ? silo->started_at_us : silo->registered_at_us;
    silo->homed = silo->peer_port == 0 ? HOMED_NOT : find_homed(silo->versions);
    if (silo->status == SILO_STATUS_DEAD && silo->dead_since_us == 0) {
        silo->dead_since_us = image_origin(silo->image).time_us;
    }
}

qvt_status silo_view_parse(struct registry_silo *out, struct image *image)
{
    *out = (struct registry_silo){.image = image, .id = image_key(image)};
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

/* A record has its types in byte order. */
bool silo_view_share_type(const struct registry_silo *a, const struct registry_silo *b)
{
    qvt_slice rest_a = a->versions, rest_b = b->versions;
    qvt_slice type_a, type_b;
    bool has_more = silo_view_next_type(&rest_a, &type_a) && silo_view_next_type(&rest_b, &type_b);
    while (has_more) {
        int order = qvt_slice_compare(type_a, type_b);
        if (order == 0) {
            return true;
        }
        has_more = order < 0 ? silo_view_next_type(&rest_a, &type_a) : silo_view_next_type(&rest_b, &type_b);
    }
    return false;
}

static bool next_bytes(qvt_slice *rest, uint32_t number, qvt_slice *out)
{
    struct wire_field field;
    while (wire_next(rest, &field)) {
        if (field.number == number && field.type == WIRE_BYTES) {
            *out = field.bytes;
            return true;
        }
    }
    return false;
}

bool silo_view_next_predecessor(qvt_slice *rest, struct silo_predecessor *out)
{
    struct wire_field fields[PREDECESSOR_FIELD_ENDED + 1];
    qvt_slice message;
    if (!next_bytes(rest, SILO_INFO_FIELD_PREDECESSORS, &message) ||
        !wire_read_fields(message, fields, PREDECESSOR_FIELD_ENDED + 1)) {
        return false;
    }
    *out = (struct silo_predecessor){fields[PREDECESSOR_FIELD_INSTANCE_ID].bytes,
                                     fields[PREDECESSOR_FIELD_INCARNATION].value,
                                     fields[PREDECESSOR_FIELD_ENDED].value != 0};
    return true;
}

qvt_slice silo_view_team_name(const struct registry_silo *silo)
{
    qvt_slice rest = image_value(silo->image), name = {NULL, 0};
    (void)next_bytes(&rest, SILO_INFO_FIELD_TEAM, &name);
    return name;
}

bool silo_view_has_label(const struct registry_silo *silo, const char *name)
{
    qvt_slice rest = image_value(silo->image), entry, key, value;
    while (next_bytes(&rest, SILO_INFO_FIELD_LABELS, &entry)) {
        silo_view_entry(entry, &key, &value);
        if (qvt_slice_equal(key, qvt_slice_text(name))) {
            return true;
        }
    }
    return false;
}

struct silo_build silo_view_build(const struct registry_silo *silo)
{
    struct silo_build build = {{NULL, 0}, {NULL, 0}};
    if (silo->has_service) {
        qvt_slice rest = image_value(silo->image), again = rest;
        (void)next_bytes(&rest, SILO_INFO_FIELD_BUILD_ID, &build.build_id);
        (void)next_bytes(&again, SILO_INFO_FIELD_SERVICE, &build.service);
    }
    return build;
}

uint64_t silo_view_key(const struct registry_silo *silo, struct silo_build name)
{
    struct build_key key = build_key_begin(name.service, name.build_id);
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        build_key_add(&key, version.actor_type, version.plain);
    }
    return key.value;
}
