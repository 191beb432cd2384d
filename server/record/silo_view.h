/* The parsed form of a silo's record, which rules and indexes use. Each image of a silo owns one: see image_silo. */
#ifndef QVT_SERVER_RECORD_SILO_VIEW_H
#define QVT_SERVER_RECORD_SILO_VIEW_H

#include "base/wire.h"
#include "rules/incarnation.h"
#include "rules/placement.h"
#include "server/record/image.h"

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

/* The values of the contract's Homed. */
enum homed { HOMED_NOT, HOMED_STOP, HOMED_CONTINUE };

/* What a silo's record says. Slices borrow from `image`. */
struct registry_silo {
    struct image *image; /* value: SiloInfo, ready to be copied into an answer */
    qvt_slice id;
    qvt_slice instance_id;
    qvt_slice address;
    qvt_slice zone_id;
    qvt_slice etag;
    qvt_slice displaced_by; /* another silo, by the rules of rules/address.h; empty: none */
    qvt_slice versions; /* encoded, from the first to the last entry; empty: none. Equal bytes mean equal versions */
    uint64_t incarnation;
    uint64_t mod_revision;
    uint64_t place; /* a hash of address and port, however they were written; 0: none */
    int64_t registered_at_us;
    int64_t dead_since_us; /* wall clock, while DEAD */
    uint32_t port;
    uint32_t peer_port; /* 0: none, so the silo has no homed types */
    uint32_t lease_ttl_ms;
    enum placement_status status;
    enum placement_scheduling scheduling;
    enum placement_scheduling mark; /* what operators set for the id, also while it drains: STAGED, CORDONED, or 0 */
    enum homed homed; /* HOMED_STOP if any of its types stops without a lease; HOMED_NOT if none has homes */
    bool suspect;
    bool unhealthy;
    bool was_ready;      /* a readiness check succeeded for this id with these versions */
    bool is_lease_over;  /* it is DEAD, and other silos may get its slots at once */
    uint32_t type_count; /* actor types */
};

/* NULL is fine. */
static inline bool silo_lives(const struct registry_silo *silo)
{
    return silo != NULL && silo->status != PLACEMENT_DEAD;
}

/* One entry of actor_type_versions. */
struct silo_view_version {
    qvt_slice actor_type;
    qvt_slice text;  /* the version as the silo wrote it */
    qvt_slice plain; /* the same without 'v' and leading zeros, which every program can read */
    uint64_t fingerprint;
    struct state_schema schema;
    bool has_fingerprint;
    bool has_schema;
    uint8_t homed; /* enum homed */
};

/* Reads the image, which the view then borrows from. DATA_LOSS: its value is no SiloInfo. */
QVT_MUST_CHECK qvt_status silo_view_parse(struct registry_silo *out, struct image *image);

static inline const struct registry_silo *silo_view_of(struct image *image, struct registry_silo *room)
{
    (void)room;
    return image_silo(image);
}

/* registry_silo.place of a silo at this address and port. */
uint64_t silo_view_place(qvt_slice address, uint32_t port);

/* Cuts the next version off *rest, which begins as registry_silo.versions or as a whole SiloInfo. False: no more. The versions are
 * not kept parsed, because that would take more memory than the record itself. */
bool silo_view_next_version(qvt_slice *rest, struct silo_view_version *out);

/* The same, but faster, because it reads only the name of the actor type. */
bool silo_view_next_type(qvt_slice *rest, qvt_slice *actor_type);

/* Whether both silos have the same actor types at the same versions. */
bool silo_view_same_versions(const struct registry_silo *a, const struct registry_silo *b);

/* Key and value of an encoded map entry. */
void silo_view_entry(qvt_slice entry, qvt_slice *key, qvt_slice *value);

#endif
