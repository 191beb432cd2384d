#include "server/record/silo_view.h"

#include "rules/address.h"
#include "server/record/table.h"

static void read_varint(struct registry_silo *out, const struct wire_field *field)
{
    switch (field->number) {
    case SILO_INCARNATION: out->incarnation = field->value; break;
    case SILO_PORT: out->port = (uint32_t)field->value; break;
    case SILO_STATUS: out->status = (enum placement_status)field->value; break;
    case SILO_SCHEDULING: out->scheduling = (enum placement_scheduling)field->value; break;
    case SILO_SUSPECT: out->suspect = field->value != 0; break;
    case SILO_UNHEALTHY: out->unhealthy = field->value != 0; break;
    case SILO_MOD_REVISION: out->mod_revision = field->value; break;
    case SILO_WAS_READY: out->was_ready = field->value != 0; break;
    case SILO_PEER_PORT: out->peer_port = (uint32_t)field->value; break;
    case SILO_LEASE_OVER: out->is_lease_over = field->value != 0; break;
    case SILO_AFTER_DRAIN: out->mark = (enum placement_scheduling)field->value; break;
    default: break;
    }
}

static qvt_slice extend(qvt_slice entries, qvt_slice entry)
{
    const uint8_t *begin = entries.len == 0 ? entry.data : entries.data;
    return qvt_slice_make(begin, (size_t)(entry.data - begin) + entry.len);
}

static void read_bytes(struct registry_silo *out, const struct wire_field *field)
{
    switch (field->number) {
    case SILO_INSTANCE_ID: out->instance_id = field->bytes; break;
    case SILO_ADDRESS: out->address = field->bytes; break;
    case SILO_LEASE_TTL: out->lease_ttl_ms = (uint32_t)(wire_read_time_us(field->bytes) / 1000); break;
    case SILO_ZONE_ID: out->zone_id = field->bytes; break;
    case SILO_VERSIONS:
        out->type_count++;
        out->versions = extend(out->versions, field->raw);
        break;
    case SILO_REGISTERED_AT: out->registered_at_us = wire_read_time_us(field->bytes); break;
    case SILO_ETAG: out->etag = field->bytes; break;
    case SILO_DISPLACED_BY: out->displaced_by = field->bytes; break;
    case SILO_DEAD_SINCE: out->dead_since_us = wire_read_time_us(field->bytes); break;
    default: break;
    }
}

uint64_t silo_view_place(qvt_slice address, uint32_t port)
{
    char text[ADDRESS_TEXT_MAX];
    size_t len = port == 0 ? 0 : address_normalize(address, text);
    return len == 0 ? 0 : table_hash(qvt_slice_make(text, len), port);
}

/* Sets the members that follow from the record's fields. */
static void complete(struct registry_silo *silo)
{
    silo->place = silo_view_place(silo->address, silo->port);
    silo->mark = incarnation_mark(silo->scheduling, silo->mark);
    if (silo->status == PLACEMENT_DEAD && silo->dead_since_us == 0) {
        silo->dead_since_us = image_origin(silo->image).time_us;
    }
}

static void move_text(qvt_slice *text, const uint8_t *from, const uint8_t *to)
{
    if (text->data != NULL) {
        text->data = to + (text->data - from);
    }
}

void silo_view_settle(struct registry_silo *silo, struct image *image, const uint8_t *bytes)
{
    const uint8_t *value = image_value(image).data;
    silo->image = image;
    silo->id = image_key(image);
    move_text(&silo->instance_id, bytes, value);
    move_text(&silo->address, bytes, value);
    move_text(&silo->zone_id, bytes, value);
    move_text(&silo->etag, bytes, value);
    move_text(&silo->displaced_by, bytes, value);
    move_text(&silo->versions, bytes, value);
    complete(silo);
}

void silo_view_note(struct registry_silo *out, const struct wire_field *field)
{
    if (field->type == WIRE_VARINT) {
        read_varint(out, field);
    } else if (field->type == WIRE_BYTES) {
        read_bytes(out, field);
    }
}

const struct registry_silo *silo_view_of(struct image *image, struct registry_silo *room)
{
    const struct registry_silo *silo = image_silo(image);
    return silo != NULL ? silo : silo_view_parse(room, image) == QVT_OK ? room : NULL;
}

qvt_status silo_view_parse(struct registry_silo *out, struct image *image)
{
    *out = (struct registry_silo){.image = image, .id = image_key(image)};
    qvt_slice rest = image_value(image);
    struct wire_field field;
    while (wire_next(&rest, &field)) {
        silo_view_note(out, &field);
    }
    complete(out);
    bool known = out->status >= PLACEMENT_JOINING && out->status <= PLACEMENT_DEAD;
    return rest.len == 0 && known ? QVT_OK : QVT_DATA_LOSS;
}

void silo_view_entry(qvt_slice entry, qvt_slice *key, qvt_slice *value)
{
    struct wire_field field;
    *key = *value = qvt_slice_make(NULL, 0);
    while (wire_next(&entry, &field)) {
        if (field.number == ENTRY_KEY) {
            *key = field.bytes;
        } else if (field.number == ENTRY_VALUE) {
            *value = field.bytes;
        }
    }
}

static struct state_schema read_schema(qvt_slice message)
{
    struct state_schema told = {0, 0, 0};
    struct wire_field field;
    while (wire_next(&message, &field)) {
        switch (field.number) {
        case SCHEMA_READS_MIN: told.reads_min = (uint32_t)field.value; break;
        case SCHEMA_READS_MAX: told.reads_max = (uint32_t)field.value; break;
        case SCHEMA_WRITES: told.writes = (uint32_t)field.value; break;
        default: break;
        }
    }
    return state_schema_make(told.reads_min, told.reads_max, told.writes);
}

static void read_version(struct silo_view_version *out, qvt_slice info)
{
    struct wire_field field;
    while (wire_next(&info, &field)) {
        switch (field.number) {
        case VERSION_TEXT: out->text = out->plain = field.bytes; break;
        case VERSION_FINGERPRINT:
            out->fingerprint = field.value;
            out->has_fingerprint = true;
            break;
        case VERSION_STATE_SCHEMA:
            out->schema = read_schema(field.bytes);
            out->has_schema = true;
            break;
        case VERSION_HOMED: out->homed = (uint8_t)field.value; break;
        case VERSION_TYPED: out->text = field.bytes; break;
        default: break;
        }
    }
}

bool silo_view_next_version(qvt_slice *rest, struct silo_view_version *out)
{
    struct wire_field field;
    while (wire_next(rest, &field)) {
        if (field.number != SILO_VERSIONS || field.type != WIRE_BYTES) {
            continue;
        }
        qvt_slice info;
        *out = (struct silo_view_version){.has_fingerprint = false};
        silo_view_entry(field.bytes, &out->actor_type, &info);
        read_version(out, info);
        return true;
    }
    return false;
}
