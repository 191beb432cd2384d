/* Encodes the requests that a silo makes about itself, and decodes the parts of the answers that the library needs. */
#ifndef QVT_CLIENT_LIB_CODEC_SILO_MESSAGES_H
#define QVT_CLIENT_LIB_CODEC_SILO_MESSAGES_H

#include "qvt/answer.h"
#include "qvt/error.h"
#include "qvt/homes.h"
#include "qvt/slice.h"
#include "base/buf.h"
#include "client/lib/codec/silo_copy.h"
#include "rules/address.h"

#define INSTANCE_ID_BYTES 16
#define SILO_ID_BYTES (128 + 1)

/* The incarnation that a tracker gave, and the store that knows it. */
struct silo_grant {
    uint64_t incarnation; /* 0: none */
    uint32_t lease_ttl_ms;
    char store_id[QVT_STORE_ID_MAX + 1];
};

/* What a silo with homed types adds to its requests. All zero: it has none. */
struct silo_homes {
    const qvt_homes_options *options;
    uint32_t peer_port;
    const char *peer_certificate;
    bool has_lapsed; /* for a registration */
    bool has_ended;  /* for unregistering */
};

/* The silo that a request is about. */
struct silo_name {
    const char *cluster; /* "": default */
    const char *silo_id;
    uint64_t incarnation;
    struct silo_homes homes;
    bool has_crashed; /* for unregistering */
};

/* The process that has a silo id. */
struct id_owner {
    bool lives; /* not DEAD */
    uint8_t instance_id[INSTANCE_ID_BYTES];
    uint32_t lease_ttl_ms;
    char address[ADDRESS_WITH_PORT_SIZE]; /* "": not known */
};

/* Each silo_encode function appends one request. NO_MEMORY. */
QVT_MUST_CHECK qvt_status silo_encode_register(struct buf *out, const struct silo_name *name,
                                               const struct silo_copy *silo,
                                               const uint8_t instance_id[INSTANCE_ID_BYTES],
                                               const struct silo_grant *held);
QVT_MUST_CHECK qvt_status silo_encode_versions(struct buf *out, const struct silo_name *name,
                                               const struct version_set *versions);
QVT_MUST_CHECK qvt_status silo_encode_phase(struct buf *out, const struct silo_name *name, qvt_phase phase);

/* What a heartbeat says of the silo. */
struct silo_heartbeat {
    const qvt_health *health;            /* NULL: nothing */
    const qvt_activity_totals *activity; /* NULL: nothing */
    bool is_empty;
    uint64_t report; /* the number of the report of calls */
};
QVT_MUST_CHECK qvt_status silo_encode_heartbeat(struct buf *out, const struct silo_name *name,
                                                const struct silo_heartbeat *heartbeat);
QVT_MUST_CHECK qvt_status silo_encode_unregister(struct buf *out, const struct silo_name *name);
QVT_MUST_CHECK qvt_status silo_encode_get(struct buf *out, const char *cluster, const char *silo_id);

/* INTERNAL: the answer is malformed, or has no incarnation or no lease. NO_MEMORY. */
QVT_MUST_CHECK qvt_status silo_decode_register(qvt_slice answer, struct silo_grant *out, qvt_error *error);

struct silo_heartbeat_answer {
    uint32_t lease_remaining_ms;
    qvt_drain_phase drain_phase;
    uint32_t drain_left_ms;
    bool is_aged; /* the tracker cannot reach its store */
    bool wants_votes;
    char store_id[QVT_STORE_ID_MAX + 1];
};
QVT_MUST_CHECK qvt_status silo_decode_heartbeat(qvt_slice answer, struct silo_heartbeat_answer *out);

/* INTERNAL: the answer is malformed. NO_MEMORY. */
QVT_MUST_CHECK qvt_status silo_decode_get(qvt_slice answer, struct id_owner *out, qvt_error *error);

#endif
