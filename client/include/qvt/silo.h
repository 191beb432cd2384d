/* Registers this process as a silo, and keeps its versions and its lease. Each client has one silo. */
#ifndef QVT_SILO_H
#define QVT_SILO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/activity.h"
#include "qvt/client.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QVT_VERSION_MAX 128

/* The version at which a silo serves an actor type. NULL members are left out. Its layout is final. */
typedef struct qvt_actor_version {
    const char *actor_type; /* UTF-8, not empty; the tracker takes 4096 bytes or what --max-actor-type-bytes says */
    const char *version;    /* SemVer 2.0.0, or 1, 2 or 4 numeric parts; at most QVT_VERSION_MAX bytes. NULL or "" in a
                             * silo with a service: "0" */
    const char *assembly_name;
    const char *build_id;
    bool has_contract_fingerprint;
    uint64_t contract_fingerprint; /* a hash of the actor's interface */
    bool has_state_schema;
    uint32_t reads_min; /* the oldest schema of saved states that it reads */
    uint32_t reads_max; /* the newest schema that it reads */
    uint32_t writes;    /* the schema that it writes */
} qvt_actor_version;

/* Its layout is final. */
typedef struct qvt_label {
    const char *name;
    const char *value;
} qvt_label;

/* The phase of a silo's life. */
typedef enum qvt_phase {
    QVT_PHASE_ACTIVE,
    QVT_PHASE_JOINING,       /* registered, but finds do not offer it yet */
    QVT_PHASE_DRAINING,      /* finds no longer offer it, and it is being emptied */
    QVT_PHASE_SHUTTING_DOWN, /* empty, about to leave */
    QVT_PHASE_ENDED          /* not registered */
} qvt_phase;

typedef struct qvt_silo_options {
    uint32_t size;                     /* sizeof this struct */
    const char *silo_id;               /* 1 to 128 bytes of printable UTF-8, except "." and ".." */
    const char *address;               /* where callers reach the silo */
    uint32_t port;                     /* 1 to 65535 */
    const qvt_actor_version *versions; /* if there are none, qvt_silo_start takes the declared actor types */
    size_t version_count;
    const qvt_label *labels;
    size_t label_count;
    uint32_t lease_ttl_ms; /* the lease time that the silo wants, 2 s to 10 min; 0: 15 s */
    const char *region_id;
    const char *zone_id;
    const char *shard_group_id;
    const char *build_id; /* such as a commit. With a service, the library appends "+" and $QVT_BUILD, if that is set */
    uint64_t deploy_epoch;
    qvt_phase phase;     /* ACTIVE or JOINING */
    uint64_t hang_ms;    /* a call that still runs after this time counts as failed in a rollout; 0: 30 s */
    const char *service; /* the silos that are deployed together and replace each other. Each new build of a service
                          * gets a rollout. NULL or "": $QVT_SERVICE, or else none */
} qvt_silo_options;

/* clang-format off */
#define QVT_SILO_OPTIONS_INIT                          \
    {                                                  \
        /* size */           sizeof(qvt_silo_options), \
        /* silo_id */        NULL,                     \
        /* address */        NULL,                     \
        /* port */           0,                        \
        /* versions */       NULL,                     \
        /* version_count */  0,                        \
        /* labels */         NULL,                     \
        /* label_count */    0,                        \
        /* lease_ttl_ms */   0,                        \
        /* region_id */      NULL,                     \
        /* zone_id */        NULL,                     \
        /* shard_group_id */ NULL,                     \
        /* build_id */       NULL,                     \
        /* deploy_epoch */   0,                        \
        /* phase */          QVT_PHASE_ACTIVE,         \
        /* hang_ms */        0,                        \
        /* service */        NULL                      \
    }
/* clang-format on */

/* Registers the silo with its versions. Options are copied. From then on, the library renews the lease every third of
 * the lease time. If the tracker forgets the silo, the library registers it again. Call this again with the same
 * silo_id to replace what is registered. call may be NULL.
 *   INVALID_ARGUMENT, ALREADY_EXISTS for another silo_id on this client, ABORTED with reason SUPERSEDED, UNAVAILABLE,
 *   DEADLINE_EXCEEDED: the silo may be registered or not, and it is safe to call this again. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_register(qvt_client *client, const qvt_silo_options *silo,
                                                      const qvt_call_options *call);

/* Replaces the versions of the registered silo. They are copied. call may be NULL.
 *   INVALID_ARGUMENT for no version or a bad one, FAILED_PRECONDITION if no silo is registered,
 *   ABORTED with reason SUPERSEDED,
 *   NOT_FOUND if the tracker has just forgotten the silo; the library is registering it again. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_set_versions(qvt_client *client, const qvt_actor_version *versions,
                                                          size_t version_count, const qvt_call_options *call);

/* Moves the registered silo forward to ACTIVE, DRAINING or SHUTTING_DOWN. call may be NULL.
 *   INVALID_ARGUMENT for another phase; other errors as qvt_client_set_versions. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_enter_phase(qvt_client *client, qvt_phase phase,
                                                         const qvt_call_options *call);

/* Reports the last calls, takes the silo out of the cluster, and stops renewing its lease. If a process ends without
 * this or qvt_client_free, a rollout counts it as a crash. OK if no silo is registered. After an error, the silo is
 * still registered. call may be NULL. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_unregister(qvt_client *client, const qvt_call_options *call);

/* How registering, setting versions or unregistering ended. */
typedef void qvt_silo_done(void *data, const qvt_error *error);

/* The callback forms of these functions. Arguments are copied. The library carries the calls out in their order.
 * INVALID_ARGUMENT, NO_MEMORY, CANCELLED. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_register_async(qvt_client *client, const qvt_silo_options *silo,
                                                            const qvt_call_options *call, qvt_silo_done *on_done,
                                                            void *data);
QVT_API QVT_MUST_CHECK qvt_status qvt_client_set_versions_async(qvt_client *client, const qvt_actor_version *versions,
                                                                size_t version_count, const qvt_call_options *call,
                                                                qvt_silo_done *on_done, void *data);
QVT_API QVT_MUST_CHECK qvt_status qvt_client_unregister_async(qvt_client *client, const qvt_call_options *call,
                                                              qvt_silo_done *on_done, void *data);
QVT_API QVT_MUST_CHECK qvt_status qvt_client_enter_phase_async(qvt_client *client, qvt_phase phase,
                                                               const qvt_call_options *call, qvt_silo_done *on_done,
                                                               void *data);

/* How well the silo is, as it measures itself. Its layout is final. */
typedef struct qvt_health {
    double cpu_percent;    /* 0 to 100 */
    double memory_percent; /* 0 to 100 */
    double latency_ms;     /* at least 0 */
} qvt_health;

/* Sets the health that every heartbeat reports from now on. Copied. NULL: no health, as at first. */
QVT_API void qvt_client_set_health(qvt_client *client, const qvt_health *health);

/* Sets the activity whose totals every heartbeat reports from now on. NULL: none, as at first. After this returns, the
 * client no longer uses the activity that was set before, and you may free it. */
QVT_API void qvt_client_set_activity(qvt_client *client, qvt_activity *activity);

/* Sets whether heartbeats say that the silo drains and has no actors left. False at first. Any thread. */
QVT_API void qvt_client_set_empty(qvt_client *client, bool is_empty);

/* Counts a call that this silo has answered: how long it took, and whether it failed. Heartbeats report the counts, and
 * a rollout stops by itself if the new version fails more often or answers more slowly. If an actor cannot be activated
 * or saved, count that as a failed call too. A call that took hang_ms or longer counts as failed. To count a call that
 * never ends, use qvt_actor_call_began.
 *
 * Types that the silo does not serve are not reported. Messages of a qvt_mailbox, homed actors and deactivations are
 * counted already. Takes no lock and makes no system call, except for the first call of a type, which allocates memory.
 * Any thread. */
QVT_API void qvt_client_note_call(qvt_client *client, const char *actor_type, uint64_t latency_us, bool failed);

/* Counts a call in place of qvt_client_note_call or qvt_actor_note_call, and names its method. The rollout of a service
 * then judges each method by itself. With a mailbox, call qvt_actor_call_ended and then this function, in place of
 * qvt_mailbox_done or qvt_mailbox_failed. The rules of qvt_actor_note_call apply, but first answers are known only for
 * actors in the client's activity.
 *
 * method is 1 to 120 bytes of printable UTF-8, such as "Checkout". With any other method, or if method or actor_id is
 * NULL, the call counts without a name. Until the first heartbeat is answered, and while the service has an open
 * rollout, this function takes a lock and may allocate memory. Any thread. */
QVT_API void qvt_client_note_method(qvt_client *client, const char *actor_type, const char *actor_id,
                                    const char *method, uint64_t latency_us, bool failed);

/* Counts many calls at once whose latency is not known, as qvt_client_note_call counts one. Any thread. */
QVT_API void qvt_client_note_calls(qvt_client *client, const char *actor_type, uint64_t succeeded, uint64_t failed);

/* Sends the next heartbeat now, unless one is under way. Its answer says whether the silo drains. Does not wait. Any
 * thread. */
QVT_API void qvt_client_heartbeat(qvt_client *client);

/* Writes the version at which this process serves an actor type, as registered. Does not use the network. Writes at
 * most size bytes with the NUL; QVT_VERSION_MAX + 1 are always enough.
 *   NOT_FOUND if the silo is not registered or has no such type, INVALID_ARGUMENT if the version does not fit,
 *   FAILED_PRECONDITION in a process that was forked after the client was made. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_local_version(char *out, size_t size, const qvt_client *client,
                                                           const char *actor_type);

/* What the library knows of the silo's registration. */
typedef struct qvt_registration {
    uint32_t size; /* sizeof this struct, set by the caller */
    qvt_silo_state state;
    uint64_t incarnation;        /* 0: never registered */
    uint32_t lease_ttl_ms;       /* the lease time that the tracker gave */
    uint32_t lease_remaining_ms; /* the rest of the lease when the tracker last confirmed it */
    uint32_t registrations;      /* how often the tracker accepted the silo, including the library's own repeats */
    uint32_t renewals;           /* how often the tracker renewed the lease */
    bool is_lease_held;          /* changes with qvt_client_options.on_lease_lost and on_lease_held */
} qvt_registration;

/* clang-format off */
#define QVT_REGISTRATION_INIT                              \
    {                                                      \
        /* size */               sizeof(qvt_registration), \
        /* state */              QVT_SILO_UNREGISTERED,    \
        /* incarnation */        0,                        \
        /* lease_ttl_ms */       0,                        \
        /* lease_remaining_ms */ 0,                        \
        /* registrations */      0,                        \
        /* renewals */           0,                        \
        /* is_lease_held */      false                     \
    }
/* clang-format on */

/* Writes what the library knows of the registration. Does not use the network. INVALID_ARGUMENT for a wrong size,
 * FAILED_PRECONDITION in a process that was forked after the client was made. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_read_registration(const qvt_client *client, qvt_registration *out);

#ifdef __cplusplus
}
#endif

#endif
