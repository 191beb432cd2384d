/* The records that a tracker keeps, such as silos and policies, and the changes that made them. */
#ifndef QVT_RECORD_H
#define QVT_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/answer.h"
#include "qvt/find.h"
#include "qvt/silo.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The library makes all structs in this file. Later versions may append members. Texts are NULL only where a comment
 * says so. */

typedef enum qvt_silo_status {
    QVT_SILO_STATUS_UNKNOWN,
    QVT_SILO_STATUS_JOINING,
    QVT_SILO_STATUS_ACTIVE,
    QVT_SILO_STATUS_SHUTTING_DOWN,
    QVT_SILO_STATUS_DEAD
} qvt_silo_status;

typedef enum qvt_scheduling {
    QVT_SCHEDULING_UNKNOWN,
    QVT_SCHEDULING_SCHEDULABLE,
    QVT_SCHEDULING_STAGED,   /* only callers that ask for exactly its version get the silo */
    QVT_SCHEDULING_CORDONED, /* the silo keeps its actors and gets no new ones */
    QVT_SCHEDULING_DRAINING  /* the silo is being emptied */
} qvt_scheduling;

/* A silo, as it is on record. */
typedef struct qvt_silo_info {
    const char *silo_id;
    uint64_t incarnation;
    const char *address;
    uint32_t port;
    qvt_silo_status status;
    qvt_scheduling scheduling;
    bool suspect;   /* the silo missed heartbeats */
    bool unhealthy; /* the silo reported bad health */
    uint32_t lease_ttl_ms;
    const char *region_id;
    const char *zone_id;
    const char *shard_group_id; /* NULL: none */
    const qvt_label *labels;
    size_t label_count;
    const qvt_actor_version *versions; /* sorted by the bytes of the actor type */
    size_t version_count;
    const char *build_id;
    uint64_t deploy_epoch;
    int64_t registered_at_us; /* since 1970 */
    uint64_t mod_revision;    /* the revision of the record's last change */
    const char *etag;
    uint32_t peer_port;           /* where other silos send it actors; 0: it has no types with homes */
    const char *peer_certificate; /* other silos recognise the silo by this certificate */
    const char *service;          /* "": it names none */
    const char *displaced_by;     /* the silo that registered at this address after the last heartbeat; "": none */
    bool refuses_slot_states;     /* it has types with homes, and no take_slot (qvt/homes.h) */
} qvt_silo_info;

/* A policy: which versions serve which callers, for one actor type or for the whole cluster. */
typedef struct qvt_policy {
    const char *actor_type; /* "": the cluster's default */
    qvt_compatibility mode; /* POLICY: not set; the cluster's default counts */
    qvt_selector selector;  /* POLICY: not set; the cluster's default counts */
    const char *range;
    bool has_ramp;
    const char *ramp_target_version;
    uint32_t ramp_basis_points; /* 0 to 10000 */
    uint32_t min_ready;
    uint64_t mod_revision;
    const char *etag;
    bool has_no_older;   /* false: not set; the cluster's default counts */
    bool no_older;       /* never offer a version that is older than the one that the request names */
    const char *service; /* not "": the policy is that of a service, and actor_type has the same name */
    double max_load;     /* the maxLoad of rollouts. 0: not set; the cluster's default counts */
} qvt_policy;

/* A setting of the cluster that the tracker keeps for itself. */
typedef struct qvt_setting {
    const char *name;
    uint64_t number;
    const char *text;
    uint64_t mod_revision;
    const char *etag;
} qvt_setting;

typedef enum qvt_record_kind {
    QVT_RECORD_UNKNOWN, /* a later tracker made it */
    QVT_RECORD_SILO,
    QVT_RECORD_POLICY,
    QVT_RECORD_SETTING,
    QVT_RECORD_ROLLOUT,
    QVT_RECORD_DRAIN,
    QVT_RECORD_FLOOR,
    QVT_RECORD_VERDICT,
    QVT_RECORD_DAMPER,
    QVT_RECORD_ACTOR_TYPE,
    QVT_RECORD_AUDIT,
    QVT_RECORD_HOMES,
    QVT_RECORD_SERVICE
} qvt_record_kind;

/* Names a record: a silo by its id, a policy by its actor type, a setting by its name. */
typedef struct qvt_record_key {
    qvt_record_kind kind;
    const char *key;
} qvt_record_key;

/* A record. Only the member that belongs to its kind is set; the others are NULL. If this library does not know the
 * kind, all are NULL. */
typedef struct qvt_record {
    qvt_record_kind kind;
    const char *key;
    const qvt_silo_info *silo;
    const qvt_policy *policy;
    const qvt_setting *setting;
} qvt_record;

typedef enum qvt_change_event {
    QVT_CHANGE_UNKNOWN, /* a later tracker made it */
    QVT_CHANGE_CLUSTER_CREATED,
    QVT_CHANGE_SILO_REGISTERED,
    QVT_CHANGE_SILO_UPDATED,
    QVT_CHANGE_SILO_VERSIONS_REGISTERED,
    QVT_CHANGE_SILO_LEFT,
    QVT_CHANGE_SILO_EXPIRED,
    QVT_CHANGE_SILO_SUSPECT,
    QVT_CHANGE_SILO_HEALTH,
    QVT_CHANGE_SILO_PURGED,
    QVT_CHANGE_EXPIRY_PAUSED,
    QVT_CHANGE_EXPIRY_RESUMED,
    QVT_CHANGE_POLICY_SET,
    QVT_CHANGE_POLICY_DELETED,
    QVT_CHANGE_SNAPSHOT_RESTORED,
    QVT_CHANGE_CLUSTER_DELETED,
    QVT_CHANGE_ROLLOUT_STARTED,
    QVT_CHANGE_ROLLOUT_STEPPED,
    QVT_CHANGE_ROLLOUT_PAUSED,
    QVT_CHANGE_ROLLOUT_RESUMED,
    QVT_CHANGE_ROLLOUT_FROZEN,
    QVT_CHANGE_ROLLOUT_COMPLETED,
    QVT_CHANGE_ROLLOUT_ROLLED_BACK,
    QVT_CHANGE_CURRENT_VERSION_CHANGED,
    QVT_CHANGE_DRAIN_CHANGED,
    QVT_CHANGE_STATE_FLOOR_SET,
    QVT_CHANGE_SILO_READY,
    QVT_CHANGE_HOMES_CHANGED,
    QVT_CHANGE_MOVE_ORDERED,
    QVT_CHANGE_MOVE_OVERDUE,
    QVT_CHANGE_HOLD_ENDED,
    QVT_CHANGE_MOVE_GIVEN_UP,
    QVT_CHANGE_ROLLOUT_NOTED,
    QVT_CHANGE_SHARES_CHANGED,
    QVT_CHANGE_DECISIONS_PUT_BACK,
    QVT_CHANGE_ROLLOUT_APPROVED,
    QVT_CHANGE_POLICIES_APPLIED,
    QVT_CHANGE_ROLLOUT_REPLACED,
    QVT_CHANGE_ROLLOUT_EXTENDED,
    QVT_CHANGE_CURRENT_VERSIONS_NOTED,
    QVT_CHANGE_BUILD_REJECTED,
    QVT_CHANGE_SKIP_ORDERED,
    QVT_CHANGE_SKIP_WITHDRAWN,
    QVT_CHANGE_SERVICE_DELETED
} qvt_change_event;

/* One committed step of a cluster. */
typedef struct qvt_change {
    qvt_position position;
    uint64_t previous_token; /* the token of the change before it */
    qvt_change_event event;
    int64_t time_us; /* since 1970, by the clock of the tracker's store */
    const char *who;
    const char *why;
    const char *request_id;
    const qvt_record *puts; /* the records that it creates or replaces, if they match the filter */
    size_t put_count;
    const qvt_record_key *deletes; /* the records that it deletes, or that no longer match the filter */
    size_t delete_count;
    bool ack_wanted; /* the tracker waits until watches acknowledge it */
} qvt_change;

#ifdef __cplusplus
}
#endif

#endif
