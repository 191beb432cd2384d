/* The numbers of rollouts and of current versions, for metrics. Texts are borrowed until the service's next turn. */
#ifndef QVT_SERVER_SERVICE_ROLLOUT_METRICS_H
#define QVT_SERVER_SERVICE_ROLLOUT_METRICS_H

#include "rules/comparison.h"
#include "server/service/service.h"

enum rollout_side { ROLLOUT_SIDE_TARGET, ROLLOUT_SIDE_CURRENT, ROLLOUT_SIDES };

struct rollout_side_metrics {
    const char *version;
    uint64_t calls; /* in all steps */
    uint64_t failed;
    uint64_t crashes;
};

/* The last rollout of one actor type. */
struct rollout_type_metrics {
    const char *cluster;
    const char *actor_type;
    uint64_t number;
    enum rollout_state state;
    int64_t changed_us;    /* wall clock */
    uint32_t basis_points; /* of the actors that belong to the target */
    unsigned findings;     /* 1 << verdict for each finding that has stopped the rollout in this step */
    bool is_suspected;
    bool is_stalled;
    struct rollout_side_metrics sides[ROLLOUT_SIDES];
};

/* The current version of one actor type. */
struct current_version_metrics {
    const char *cluster;
    const char *actor_type;
    const char *version;
    uint32_t silos_missing; /* 0 unless the version is short of silos (rules/shares.h) */
    uint32_t overflow_basis_points;
};

struct rollout_metrics {
    struct rollout_type_metrics *types;
    size_t type_count;
    struct current_version_metrics *currents;
    size_t current_count;
};

/* Reads all clusters. End `out` with rollout_metrics_deinit, also after a failure. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_metrics_read(struct rollout_metrics *out, const struct service *service);
void rollout_metrics_deinit(struct rollout_metrics *metrics);

#endif
