/* Reads an encoded SiloInfo into the compact form that rules and indexes use. */
#ifndef QVT_SERVER_RECORD_SILO_VIEW_H
#define QVT_SERVER_RECORD_SILO_VIEW_H

#include "server/mirror/registry.h"
#include "base/wire.h"

/* Field numbers of SiloInfo, AssemblyVersionInfo, StateSchema and map entries (proto/quark/version/v1/silo.proto). */
enum {
    SILO_SILO_ID = 1,
    SILO_INSTANCE_ID = 2,
    SILO_INCARNATION = 3,
    SILO_ADDRESS = 4,
    SILO_PORT = 5,
    SILO_STATUS = 6,
    SILO_SCHEDULING = 7,
    SILO_SUSPECT = 8,
    SILO_UNHEALTHY = 9,
    SILO_LEASE_TTL = 10,
    SILO_REGION_ID = 11,
    SILO_ZONE_ID = 12,
    SILO_SHARD_GROUP_ID = 13,
    SILO_LABELS = 14,
    SILO_VERSIONS = 15,
    SILO_BUILD_ID = 16,
    SILO_DEPLOY_EPOCH = 17,
    SILO_REGISTERED_AT = 18,
    SILO_MOD_REVISION = 19,
    SILO_ETAG = 20,
    SILO_DEAD_SINCE = 21,
    SILO_AFTER_DRAIN = 22,
    SILO_DISPLACED_BY = 23,
    SILO_WAS_READY = 24,
    SILO_PEER_PORT = 25,
    SILO_PEER_CERTIFICATE = 26,
    SILO_LEASE_OVER = 27,
    ENTRY_KEY = 1,
    ENTRY_VALUE = 2,
    VERSION_TEXT = 1,
    VERSION_ASSEMBLY_NAME = 2,
    VERSION_BUILD_ID = 3,
    VERSION_FINGERPRINT = 4,
    VERSION_STATE_SCHEMA = 5,
    VERSION_TYPED = 6,
    VERSION_HOMED = 7,
    SCHEMA_READS_MIN = 1,
    SCHEMA_READS_MAX = 2,
    SCHEMA_WRITES = 3
};

/* One entry of actor_type_versions. */
struct silo_view_version {
    qvt_slice actor_type;
    qvt_slice text;  /* the version as the silo wrote it */
    qvt_slice plain; /* the same without 'v' and leading zeros, which every program can read */
    uint64_t fingerprint;
    struct state_schema schema;
    bool has_fingerprint;
    bool has_schema;
    uint8_t homed; /* enum homed (homes.h) */
};

/* What the silo's record says: as image_silo has it, or else read into *room. NULL: it is no SiloInfo. */
const struct registry_silo *silo_view_of(struct image *image, struct registry_silo *room);

/* Reads the image (borrowed) into the view, also if image_silo has one. DATA_LOSS: it is no SiloInfo. */
QVT_MUST_CHECK qvt_status silo_view_parse(struct registry_silo *out, struct image *image);

/* Notes a field of the record; its bytes are borrowed. */
void silo_view_note(struct registry_silo *out, const struct wire_field *field);

/* Completes a view that was made while these bytes were written, which the image has a copy of: its texts move there. */
void silo_view_settle(struct registry_silo *silo, struct image *image, const uint8_t *bytes);

/* registry_silo.place of a silo at this address and port. */
uint64_t silo_view_place(qvt_slice address, uint32_t port);

/* Reads the next version entry of an encoded SiloInfo or of registry_silo.versions; false: no more. silo_versions.h reads
 * only if it must. */
bool silo_view_next_version(qvt_slice *rest, struct silo_view_version *out);

/* Key and value of an encoded map entry. */
void silo_view_entry(qvt_slice entry, qvt_slice *key, qvt_slice *value);

#endif
