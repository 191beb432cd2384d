/* The numbers of calls, rollouts, current versions and builds, for /metrics. */
#ifndef QVT_SERVER_API_METRICS_H
#define QVT_SERVER_API_METRICS_H

#include "base/histogram.h"
#include "quark/version/v1/version_tracker.methods.h"
#include "qvt/status.h"
#include "rules/guard/comparison.h"
#include "rules/guard/side.h"
#include "rules/rollouts/rollout_plan.h"
#include "server/control/drains/versions.h"
#include "server/control/guard/traffic.h"

enum call_protocol { CALL_GRPC, CALL_HTTP, CALL_PROTOCOLS };

enum {
    CALL_METHODS = QUARK_VERSION_V1_VERSION_TRACKER_METHOD_COUNT,
    CALL_OTHER = CALL_METHODS, /* a method of another service */
    CALL_UNKNOWN,              /* a method that the tracker does not serve */
    CALL_ROWS,
    CALL_CODES = 17 /* the number of gRPC status codes */
};

/* The calls that have ended, by protocol, method and code, and how long they took. Start from all zero. */
struct call_metrics {
    uint64_t ended[CALL_PROTOCOLS][CALL_ROWS][CALL_CODES];
    struct histogram took_us[CALL_PROTOCOLS][CALL_METHODS]; /* timed calls, in histogram_times_us */
    uint64_t refused[CALL_PROTOCOLS];                       /* calls that did not reach their method */
};

/* As labels: "RegisterSilo", "other", "unknown"; "grpc", "http". Static. */
const char *call_metrics_method(unsigned row);
const char *call_metrics_protocol(enum call_protocol protocol);

enum { CALL_ID_TEXT_MAX = 32 };

/* Writes the name of a call for log lines, such as "grpc-17". It is unique in a process. */
void call_id_text(char out[CALL_ID_TEXT_MAX], const char *protocol, uint64_t id);

/* ---- callers ---- */

struct api;

/* Counts the troubles of callers in the cluster with this index (see api_cluster_at). NO_MEMORY. */
QVT_MUST_CHECK qvt_status caller_metrics_read(struct caller_troubles *out, const struct api *api, size_t index);

/* ---- links between silos ---- */

/* A silo that cannot send the actors of a type to another one. */
struct blocked_link_metrics {
    const char *cluster;
    const char *actor_type;
    const char *from_silo_id;
    const char *to_silo_id;
    uint32_t peer_port;
};

/* Calls the function for each such link in all clusters. */
void blocked_link_metrics_each(const struct api *api,
                               void (*visit)(void *data, const struct blocked_link_metrics *link), void *data);

/* The calls that silos reported in the cluster with this index, and the cluster's name. Both are borrowed until the
 * API's next turn. */
const struct traffic *traffic_metrics_read(const struct api *api, size_t index, const char **cluster);

/* ---- rollouts and current versions ---- */

struct rollout_side_metrics {
    const char *build; /* NULL: the rollout has no service */
    const char *version;
    uint64_t calls; /* in all steps */
    uint64_t failed;
    uint64_t crashes;
};

/* The last rollout of one actor type in one service. */
struct rollout_type_metrics {
    const char *cluster;
    const char *service; /* NULL: none */
    const char *actor_type;
    uint64_t number;
    enum proto_rollout_state state;
    int64_t changed_us;    /* wall clock */
    uint32_t basis_points; /* the share of the actors that belongs to the target */
    unsigned findings;     /* 1 << verdict for each finding that has stopped the rollout in this step */
    char finding[400];     /* from finding_describe_stop */
    bool is_question;
    bool is_suspected;
    bool is_stalled;
    bool waits_for_approval;
    struct rollout_side_metrics sides[SIDE_COUNT];
};

/* The current version of one actor type. */
struct current_version_metrics {
    const char *cluster;
    const char *actor_type;
    const char *version;
    uint32_t silos_missing; /* 0 unless the version is short of silos (rules/rollouts/shares.h) */
    uint32_t overflow_basis_points;
};

/* One build of a service. */
struct build_metrics {
    const char *cluster;
    const char *service;
    const char *name;
    const char *standing;
    char key[sizeof "18446744073709551615"];
    uint32_t silos;
    uint32_t basis_points;
};

/* shares_unproven of a service or an actor type. */
struct unproven_metrics {
    const char *cluster;
    const char *name;
    const char *label; /* the metric label whose value is `name`; static */
    uint32_t basis_points;
};

struct rollout_metrics {
    struct rollout_type_metrics *types;
    size_t type_count;
    struct current_version_metrics *currents;
    size_t current_count;
    struct build_metrics *builds;
    size_t build_count;
    struct unproven_metrics *unproven;
    size_t unproven_count;
};

/* Reads all clusters. Texts are borrowed until the API's next turn. End `out` with rollout_metrics_deinit, even
 * after a failure. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_metrics_read(struct rollout_metrics *out, const struct api *api);
void rollout_metrics_deinit(struct rollout_metrics *metrics);

#endif
