/* A deployment as Kubernetes runs it. It replaces pods within maxSurge and maxUnavailable, asks the trackers whether a pod is
 * ready, and restarts processes that have ended. An autoscaler may change the number of its pods. */
#ifndef QVT_TESTS_SIMULATION_DEPLOYMENT_H
#define QVT_TESTS_SIMULATION_DEPLOYMENT_H

#include "tests/simulation/silo.h"

#define DEPLOYMENT_PODS 64u

/* The MINOR of the versions in a release. Only some stories have a fix. */
enum { OLD_MINOR, NEW_MINOR, FIX_MINOR, MINORS };

struct pod {
    struct silo silo;
    bool exists;
    bool is_deleted; /* its process is leaving */
    bool is_ready;
    bool has_been_ready;
    bool was_purged;    /* a tracker has deleted the record that said it was ready, for need_judge.c */
    int64_t refused_us; /* when it sent the last readiness check that was refused */
    unsigned refusals;  /* of the readiness check, in a row */
    int64_t starts_us;  /* its next process; INT64_MAX: one runs */
    int64_t probes_us;  /* its next readiness check */
    struct call *probe; /* NULL: none is under way */
    int64_t crashes_us; /* its process, for release.c; INT64_MAX: it does not */
    double calls_due;   /* the fraction of a call that it has not got yet */
    double failures_due;
};

struct deployment {
    struct world *world;
    struct pod pods[DEPLOYMENT_PODS];
    unsigned minor;      /* of the image: set it to replace the pods */
    const char *service; /* that its silos name, as in struct ask */
    unsigned types;      /* that they offer, as in struct ask */
    unsigned replicas;
    unsigned replicas_max;
    unsigned max_surge;
    unsigned max_unavailable;
    unsigned created;
    uint32_t ttl_ms;
    bool
        keeps_other_images; /* its pods are plain processes, and only deployment_stop_image ends those of another image */
    bool is_harmed;         /* faults hit its pods */
    int64_t scaled_us;      /* when the autoscaler last acted */
    int64_t scales_us;      /* when the autoscaler acts next; INT64_MAX: there is none */
};

/* Its silos offer one type and name no service. */
void deployment_init(struct deployment *deployment, struct world *world, unsigned replicas_max);

/* Does what is due. Call it several times a second. */
void deployment_turn(struct deployment *deployment);

/* Deletes all pods of the image. */
void deployment_stop_image(struct deployment *deployment, unsigned minor);

/* How many pods of the version, or of all versions, have a process that is not leaving. */
unsigned deployment_running(const struct deployment *deployment, unsigned minor);
unsigned deployment_running_all(const struct deployment *deployment);
bool pod_runs(const struct pod *pod);

/* A fault hits any such pod. Returns its silo. NULL: there is none, or the story has no such faults. */
struct silo *deployment_pick_victim(struct deployment *deployment);

/* The pod answers this part of the calls of one turn. Failures are spread evenly, so chance never makes a good version look bad. */
void pod_serve(struct pod *pod, double share, double failure_rate, bool is_slow);

/* The pod answers so many calls, quickly and without a failure. */
void pod_answer_calls(struct pod *pod, uint64_t calls);

/* The pod gets this part of the calls of one turn, and does not answer them. Returns how many they are. */
uint64_t pod_take_calls(struct pod *pod, double share);

/* Whether it has pods of another image that are not deleted. */
bool deployment_has_other_images(const struct deployment *deployment);

/* Whether it has just the pods that it should have, all ready. */
bool deployment_is_done(const struct deployment *deployment);

#endif
