#include "tests/unit/rules/rollouts/workload.h"

#include "base/check.h"

enum { START_TICKS = 2 };

/* The pods of one build, which a Deployment keeps in one ReplicaSet. */
struct replica_set {
    int all;
    int ready;
};

static int min(int a, int b)
{
    return a < b ? a : b;
}

static void add_pod(struct workload *workload, unsigned build)
{
    QVT_ASSERT(workload->count < WORKLOAD_PODS);
    workload->pods[workload->count++] = (struct workload_pod){.build = build, .starts_at = workload->now + START_TICKS};
}

void workload_evict(struct workload *workload, struct workload_pod *pod, unsigned ticks)
{
    *pod = (struct workload_pod){.build = workload->is_stateful ? workload->template : pod->build,
                                 .starts_at = workload->now + ticks};
}

/* ---- Deployments ---- */

/* A ReplicaSet first deletes pods that are not ready, and of these the youngest. */
static void delete_pod(struct workload *workload, unsigned build)
{
    struct workload_pod *worst = workload->pods;
    for (struct workload_pod *pod = workload->pods; pod < workload->pods + workload->count; pod++) {
        bool is_worse = pod->is_ready != worst->is_ready ? !pod->is_ready : pod->starts_at >= worst->starts_at;
        worst = worst->build != build || (pod->build == build && is_worse) ? pod : worst;
    }
    QVT_ASSERT(worst->build == build);
    *worst = workload->pods[--workload->count];
}

static void resize_set(struct workload *workload, struct replica_set *sets, unsigned build, int wanted)
{
    for (; sets[build].all < wanted; sets[build].all++) {
        add_pod(workload, build);
    }
    for (; sets[build].all > wanted; sets[build].all--) {
        delete_pod(workload, build);
    }
}

/* Returns how many pods are ready. */
static int count_sets(const struct workload *workload, struct replica_set *sets)
{
    int ready = 0;
    for (const struct workload_pod *pod = workload->pods; pod < workload->pods + workload->count; pod++) {
        sets[pod->build].all++;
        sets[pod->build].ready += pod->is_ready;
        ready += pod->is_ready;
    }
    return ready;
}

static int most_pods(const struct workload *workload)
{
    const unsigned surge = (workload->replicas * workload->surge_percent + 99) / 100;
    return (int)(workload->replicas + (surge > 0 ? surge : 1));
}

/* Deletes up to `most` pods of earlier builds, the oldest build first. */
static void shrink_old_sets(struct workload *workload, struct replica_set *sets, int most, bool spares_ready)
{
    for (unsigned build = 0; build < WORKLOAD_BUILDS && most > 0; build++) {
        const int deleted =
            build == workload->template ? 0 : min(most, sets[build].all - (spares_ready ? sets[build].ready : 0));
        resize_set(workload, sets, build, sets[build].all - deleted);
        most -= deleted;
    }
}

/* A new pod that is not ready takes up one of the extra pods, so it holds the release up. */
static void roll_deployment(struct workload *workload)
{
    struct replica_set sets[WORKLOAD_BUILDS] = {{0, 0}};
    const struct replica_set *newest = &sets[workload->template];
    const int replicas = (int)workload->replicas, ready = count_sets(workload, sets);
    const int room = most_pods(workload) - (int)workload->count;
    resize_set(workload, sets, workload->template, min(replicas, newest->all + (room > 0 ? room : 0)));
    const int spare = (int)workload->count - replicas - (newest->all - newest->ready);
    if (spare > 0) {
        shrink_old_sets(workload, sets, spare, true);
        shrink_old_sets(workload, sets, ready - replicas, false);
    }
}

/* The ReplicaSets keep their proportions. The largest one makes up for the rounding. */
static void scale_deployment(struct workload *workload)
{
    struct replica_set sets[WORKLOAD_BUILDS] = {{0, 0}};
    const int before = (int)workload->count;
    unsigned largest = 0;
    (void)count_sets(workload, sets);
    for (unsigned build = 0; build < WORKLOAD_BUILDS; build++) {
        largest = sets[build].all > sets[largest].all ? build : largest;
    }
    const int total = sets[largest].all < before ? most_pods(workload) : (int)workload->replicas;
    int left = total;
    for (unsigned build = 0; build < WORKLOAD_BUILDS; build++) {
        if (build != largest) {
            resize_set(workload, sets, build, (2 * sets[build].all * total + before) / (2 * before));
            left -= sets[build].all;
        }
    }
    resize_set(workload, sets, largest, left > 0 ? left : 0);
}

/* ---- StatefulSets ---- */

/* It replaces one pod at a time, from the highest ordinal down, and waits for each new one to be ready. */
static void roll_stateful_set(struct workload *workload)
{
    while (workload->count < workload->replicas) {
        add_pod(workload, workload->template);
    }
    for (unsigned ordinal = workload->count; ordinal-- > 0;) {
        struct workload_pod *pod = &workload->pods[ordinal];
        if (pod->build != workload->template) {
            workload_evict(workload, pod, START_TICKS);
        }
        if (!pod->is_ready) {
            return;
        }
    }
}

/* ---- both ---- */

void workload_tick(struct workload *workload)
{
    workload->now++;
    (workload->is_stateful ? roll_stateful_set : roll_deployment)(workload);
}

void workload_scale(struct workload *workload, unsigned replicas)
{
    workload->replicas = replicas;
    if (!workload->is_stateful) {
        scale_deployment(workload);
    } else if (workload->count > replicas) {
        workload->count = replicas;
    }
}
