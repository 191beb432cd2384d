/* A model of how Kubernetes replaces the pods of one workload. Time runs in ticks, and builds are numbers. */
#ifndef QVT_TESTS_UNIT_RULES_ROLLOUTS_WORKLOAD_H
#define QVT_TESTS_UNIT_RULES_ROLLOUTS_WORKLOAD_H

#include <stdbool.h>

enum { WORKLOAD_BUILDS = 10, WORKLOAD_REPLICAS_MAX = 40, WORKLOAD_PODS = 4 * WORKLOAD_REPLICAS_MAX };

struct workload_pod {
    unsigned build;
    unsigned starts_at; /* its silo registers in this tick */
    bool is_ready;
    bool was_ready;
};

/* A Deployment with maxUnavailable 0, or a StatefulSet with podManagementPolicy Parallel. Set the first three members, and leave the
 * others zero. */
struct workload {
    unsigned replicas;
    unsigned surge_percent; /* a Deployment may always have one extra pod */
    bool is_stateful;
    unsigned template; /* the build that it deploys; a build with a higher number came later */
    unsigned now;
    unsigned count;
    struct workload_pod pods[WORKLOAD_PODS];
};

/* Moves the time on, and lets the controller act once. */
void workload_tick(struct workload *workload);

/* An autoscaler changes the number of pods. */
void workload_scale(struct workload *workload, unsigned replicas);

/* The pod is deleted. Its successor needs so many ticks to start. */
void workload_evict(struct workload *workload, struct workload_pod *pod, unsigned ticks);

static inline bool workload_runs(const struct workload *workload, const struct workload_pod *pod)
{
    return pod->starts_at <= workload->now;
}

#endif
