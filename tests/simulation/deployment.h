/* A deployment as Kubernetes runs it. It replaces pods within maxSurge and maxUnavailable, asks the trackers whether a
 * pod is ready, and restarts processes that have ended. An autoscaler may change the number of its pods. */
#ifndef QVT_TESTS_SIMULATION_DEPLOYMENT_H
#define QVT_TESTS_SIMULATION_DEPLOYMENT_H

#include "tests/simulation/silo.h"

#define DEPLOYMENT_PODS 64u

/* The minor versions in a story of --releases. Only some stories deploy the fix. */
enum { OLD_MINOR, NEW_MINOR, FIX_MINOR, MINORS };

struct pod {
    struct silo silo;
    unsigned number; /* The number in the silo's id. */
    unsigned place;  /* With keeps_order, each image has one pod in each place from 0 to replicas - 1. */
    bool exists;
    bool is_deleted; /* The pod is terminating, and its silo unregisters. */
    bool is_ready;
    bool has_been_ready;
    bool was_admitted;   /* A tracker has stored that the pod is ready, even if the store has lost that since. */
    bool was_purged;     /* A tracker has deleted the record that said that the pod was ready. */
    int64_t refused_us;  /* When the last refused readiness check was sent. */
    unsigned refusals;   /* How many readiness checks in a row were refused. */
    int64_t starts_us;   /* When the next process starts, or INT64_MAX if no start is planned. */
    int64_t probes_us;   /* When the next readiness check is due. */
    struct call *probe;  /* The readiness check in flight, or NULL. */
    int64_t crashes_us;  /* When a flaw makes the process crash, or INT64_MAX. */
    double calls_due;    /* The fraction of a call that is carried over to the next turn. */
    double failures_due; /* The same for failed calls. */
};

struct deployment {
    struct world *world;
    struct pod pods[DEPLOYMENT_PODS];
    unsigned minor;      /* The version or build of the image. Changing it replaces the pods. */
    const char *service; /* The service under which the silos register, or NULL. */
    unsigned types;      /* The actor types of the silos, as a bit mask like call_args.types. */
    unsigned replicas;   /* How many pods the deployment wants. */
    unsigned replicas_max;
    unsigned max_surge;       /* How many pods an update may add beyond `replicas`. */
    unsigned max_unavailable; /* By how many ready pods an update may fall below `replicas`. */
    unsigned created;         /* The number in the silo id of the newest pod. */
    uint32_t ttl_ms;          /* The length of the silos' leases. */

    /* Models plain processes without Kubernetes: old images run until deployment_stop_image ends them. */
    bool keeps_other_images;

    /* The deployment replaces its pods in the order of their places. The number of replicas must not change. */
    bool keeps_order;

    bool is_harmed;    /* Faults may hit the pods. */
    int64_t scaled_us; /* When the autoscaler last acted. */
    int64_t scales_us; /* When the autoscaler acts next, or INT64_MAX if there is no autoscaler. */
};

/* Initializes a deployment with 4 to replicas_max replicas and random settings. Its silos offer type A and have no
 * service. deployment_turn creates the pods. */
void deployment_init(struct deployment *deployment, struct world *world, unsigned replicas_max);

/* Creates, deletes, restarts and probes pods as needed. Call it several times a second. */
void deployment_turn(struct deployment *deployment);

/* Deletes all pods of the image. */
void deployment_stop_image(struct deployment *deployment, unsigned minor);

/* These functions count the pods for which pod_is_running is true, of one version or of all versions. */
unsigned deployment_count_running(const struct deployment *deployment, unsigned minor);
unsigned deployment_count_all_running(const struct deployment *deployment);

/* Returns whether the pod has a process and is not terminating. */
bool pod_is_running(const struct pod *pod);

/* Returns whether the pod runs, has registered, and is not suspended. */
bool pod_takes_calls(const struct pod *pod);

/* Picks a random running pod for a fault, a cordon or a drain, and returns its silo. Tells the judges that the pod is
 * harmed, so they accept that trackers count a crash. Returns NULL if no pod runs, or if is_harmed is false. */
struct silo *deployment_pick_silo_and_note_harm(struct deployment *deployment);

/* Lets the pod serve `share` (0 to 1) of one turn's calls. Failures are spread evenly, so that chance never makes a
 * good version look bad. */
void pod_serve_calls(struct pod *pod, double share, double failure_rate, bool is_slow);

/* Adds this many fast, successful calls to the pod's next report. */
void pod_answer_calls(struct pod *pod, uint64_t calls);

/* Returns how many calls the pod gets for `share` (0 to 1) of one turn's calls. Does not add them to its report. */
uint64_t pod_take_calls(struct pod *pod, double share);

/* Returns whether any pod of another image remains. Terminating pods do not count. */
bool deployment_has_other_images(const struct deployment *deployment);

/* Returns whether all replicas are ready with the wanted image, and no pod of another image remains. */
bool deployment_is_done(const struct deployment *deployment);

#endif
