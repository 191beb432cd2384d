#include "server/propose/silo_audit.h"

#include "base/check.h"
#include "base/wire.h"
#include "server/record/table.h"

/* Whether an entry keeps the field if it changes. The other fields are the tracker's own notes. */
static bool is_audited(uint32_t number)
{
    switch (number) {
    case SILO_INFO_FIELD_INCARNATION:
    case SILO_INFO_FIELD_ADDRESS:
    case SILO_INFO_FIELD_PORT:
    case SILO_INFO_FIELD_SUSPECT:
    case SILO_INFO_FIELD_LEASE_TTL:
    case SILO_INFO_FIELD_REGION_ID:
    case SILO_INFO_FIELD_ZONE_ID:
    case SILO_INFO_FIELD_SHARD_GROUP_ID:
    case SILO_INFO_FIELD_LABELS:
    case SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS:
    case SILO_INFO_FIELD_BUILD_ID:
    case SILO_INFO_FIELD_DEPLOY_EPOCH:
    case SILO_INFO_FIELD_SCHEDULING_AFTER_DRAIN:
    case SILO_INFO_FIELD_PEER_PORT:
    case SILO_INFO_FIELD_LEASE_OVER:
    case SILO_INFO_FIELD_SERVICE: return true;
    default: return false;
    }
}

/* Adds the hash of each encoded field to the table. Each label and each actor type is a field of its own. */
static qvt_status hash_fields(struct table *hashes, qvt_slice silo)
{
    struct wire_field field;
    while (wire_next(&silo, &field)) {
        QVT_TRY(table_reserve(hashes, 1));
        table_add(hashes, table_hash(field.raw, 0), hashes);
    }
    return QVT_OK;
}

/* The items of the table mean nothing. */
static bool is_any(const void *item, const void *key)
{
    (void)item;
    (void)key;
    return true;
}

static void encode_differences(struct encoder *encoder, qvt_slice silo, qvt_slice other)
{
    struct table hashes = {.slots = NULL};
    encode_record_status(encoder, hash_fields(&hashes, other));

    struct wire_field field;
    while (wire_next(&silo, &field)) {
        if (is_audited(field.number) && table_find(&hashes, table_hash(field.raw, 0), is_any, NULL) == NULL) {
            encode_raw(encoder, field.raw);
        }
    }
    table_deinit(&hashes);
}

void silo_audit_encode(struct encoder *encoder, struct image *image, const struct image *other, enum audit_scope scope)
{
    const struct silo_view *silo = image_silo(image);
    if (silo == NULL) {
        encode_record_status(encoder, QVT_DATA_LOSS);
        return;
    }

    encode_uint(encoder, SILO_INFO_FIELD_STATUS, (uint64_t)silo->status);
    /* After a loss of data, trackers treat the scheduling in an entry as the operators' last decision. */
    if (scope != AUDIT_DETAIL) {
        encode_uint(encoder, SILO_INFO_FIELD_SCHEDULING, (uint64_t)silo->scheduling);
    }
    if (other != NULL) {
        encode_differences(encoder, image_value(image), image_value(other));
    }
}
