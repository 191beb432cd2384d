/* Private to server/service: the service, its clusters, and how they are reached. */
#ifndef QVT_SERVER_SERVICE_SERVICE_IMPL_H
#define QVT_SERVER_SERVICE_SERVICE_IMPL_H

#include "base/buf.h"
#include "base/list.h"
#include "server/record/table.h"
#include "server/propose/validate.h"
#include "server/replica/replica.h"
#include "server/service/find/answer_cache.h"
#include "server/service/change_log.h"
#include "server/service/encode.h"
#include "server/service/service.h"
#include "base/deadlines.h"
#include "server/upgrade/upgrade.h"

/* Something that fails. The log tells of it once, after a while. */
struct outage {
    int64_t since_us; /* 0: it works */
    bool told;
};

/* A cluster with a replica. Invariant: in service->clusters, sorted by name. */
struct cluster {
    struct service *service;
    struct replica *replica;
    struct upgrade *upgrade;
    char name[CLUSTER_NAME_MAX + 1];
    char store_id[STORE_ID_LEN + 1]; /* of the mirror that was loaded last */
    uint64_t generation; /* counts up when a read may be answered differently, so also when answers get an age */
    bool listed;         /* opened because the store has it */
    bool known_empty;    /* the store did not have it at the last listing: until it is loaded, it reads as empty */
    bool woken;          /* it needs a turn */
    struct list touched; /* in service->touched: what is due may have changed */
    struct list in_turn; /* in service->turning */
    struct deadline due; /* in service->due, as it was after its last turn */
    bool degraded;       /* the log says that the store is out of reach */
    int64_t renewed_us;  /* the log says that the leases began anew then */
    struct outage load_outage;
    int64_t asked_us; /* when somebody last asked for the cluster, which may not exist; 0: never */
    size_t reading;   /* reads that wait until the mirror is current */
    size_t submitted; /* writes whose outcome is not known */

    struct list waiting;     /* struct write.in_cluster: writes that wait until the new cluster is loaded */
    int64_t waiting_till_us; /* then they fail */

    struct change_log changes;
    struct table logged;    /* struct image: the records that rollout_log_note compares changes with */
    uint64_t silos_expired; /* since this tracker started */

    struct list watchers; /* struct watcher.in_cluster */
    int64_t left_us;      /* when one that answers finds last left, store_monotonic_us; INT64_MIN: never */
    bool has_news;        /* changes that were not offered to the watchers */
    uint64_t round;       /* counts how often news were offered to all */
};

/* The text form of a position. All zero: that of a cluster that nobody created, which has none. */
struct position_text {
    uint64_t revision;
    uint64_t token;
    unsigned len;
    char text[POSITION_TEXT_MAX];
};

struct service {
    struct service_options options;
    struct registry *empty; /* clusters that nobody created are read from it */
    char tracker[17];       /* the name of this process among the trackers on the store: 16 random hex digits */
    struct cluster **clusters;
    size_t cluster_count;
    struct list touched;  /* struct cluster.touched: they have a turn with the next one of the service */
    struct list turning;  /* struct cluster.in_turn: they have a turn now */
    struct deadlines due; /* of all clusters */
    uint64_t visits;      /* how many turns clusters had */
    struct service_metrics metrics;

    bool listing;  /* the store is being asked for its clusters */
    bool listed;   /* it has told them */
    bool ready;    /* they are loaded */
    bool draining; /* no new watches */
    bool turn_wanted;
    qvt_error fault;  /* why a cluster could not be loaded; OK: there is no fault */
    int64_t list_us;  /* when to ask again, because other replicas create clusters too; INT64_MAX: never */
    int64_t heard_us; /* when the store last told its clusters */
    struct outage list_outage;
    bool store_fails;   /* the log says that the store refuses writes */
    bool foreign_noted; /* the log says that the store has names that are no cluster's */

    uint64_t finds_placed; /* finds that were answered, but not from the cache */
    uint64_t finds_seen;   /* all that were answered until the last look */
    int64_t found_us;      /* when a look found more of them than the one before; INT64_MIN: never */

    struct answer_cache cache;
    int64_t finds_counted_us;           /* when the finds that the cache answered were last counted */
    struct position_text position_text; /* of the last answer */
    struct buf scratch;                 /* the answer or message that is being made */
    struct encode_shares shares;        /* its shared parts */
    struct buf page_token;              /* of the list that is being made, decoded */
    struct buf candidates;              /* of the find that is being answered */
    uint32_t silos_a_turn;              /* a read looks at so many silos before others are served */
    struct list slow_reads;             /* struct slow_read: reads that need more turns */
    struct list late_reads;             /* those that begin when one of the others has ended */
    size_t slow_read_count;             /* in slow_reads */

    struct list ticking; /* struct watcher.in_service */
    struct list filters; /* struct watch_filter */

    struct list cluster_lists; /* calls of ListClusters that wait for the store */
    uint64_t listings;         /* how often the store was asked for its clusters */

    quark_version_v1_version_tracker_handlers grpc_handlers;
    quark_version_v1_version_tracker_service grpc;
    size_t closing; /* replicas that are being closed, a listing, and service_close itself */
    void (*on_closed)(void *data);
    void *on_closed_data;
};

/* The cluster with this name, or NULL: nobody created it. Touches it, because whoever looks for a cluster may change it. */
struct cluster *cluster_find(const struct service *service, const char *name);

/* The cluster that a request names ("": "default"), or NULL as cluster_find. *name is borrowed from the request.
 * INVALID_ARGUMENT; UNAVAILABLE: the store's clusters are not known yet. */
QVT_MUST_CHECK qvt_status cluster_look_up(const struct service *service, const char *requested, const char **name,
                                          struct cluster **out, qvt_error *error);

enum cluster_use {
    CLUSTER_LOAD, /* the store has it */
    CLUSTER_WATCH,
    CLUSTER_WRITE
};

/* The cluster, made when missing: it exists for others once a change is committed. CLUSTER_LOAD has no limit, because
 * the cluster exists. RESOURCE_EXHAUSTED: for CLUSTER_WATCH, too many are open that nobody created; for CLUSTER_WRITE,
 * too many exist. A store that others share may have the cluster without our knowledge, so there it is opened all the
 * same, and cluster_check_write decides. */
QVT_MUST_CHECK qvt_status cluster_open(struct service *service, const char *name, enum cluster_use use,
                                       struct cluster **out, qvt_error *error);

/* Whether a write may go to the cluster, which is loaded or loading. RESOURCE_EXHAUSTED: the write would create one
 * more cluster than the limit allows. */
QVT_MUST_CHECK qvt_status cluster_check_write(const struct cluster *cluster, qvt_error *error);

/* Whether a write that may create the cluster is on its way. */
bool cluster_is_being_created(const struct cluster *cluster);

/* What is due in the cluster may have changed: it has a turn with the next one of the service. */
void cluster_touch(struct cluster *cluster);

/* The cluster needs a turn, and the service too. */
void cluster_wake(struct cluster *cluster);

/* Lists in service->turning the clusters that were touched or are due. */
void clusters_begin_turn(struct service *service, int64_t now_us);

/* Notes what is due next in those clusters. Closes the ones that nobody created and nobody waits for. Do not call this from
 * a callback of a replica. */
void clusters_end_turn(struct service *service, int64_t now_us);

/* When a cluster needs its next turn; INT64_MAX: never. */
int64_t clusters_deadline_us(const struct service *service);

/* The cluster's mirror is at the change. Warns of silos that are in each other's way, and counts them. */
void conflicts_note(struct cluster *cluster, const struct change *change);

/* Logs that drains begin and end with the change. */
void drain_log_note(const struct cluster *cluster, const struct change *change);

/* Logs the suspicions, crashes and overflows that are new with the change. NULL: the mirror was loaded anew. */
void rollout_log_note(struct cluster *cluster, const struct change *change);

/* Frees what rollout_log_note keeps. */
void rollout_log_forget(struct cluster *cluster);

/* The functions of a drains_gate, whose data is the cluster. */
void drain_check_stop(void *data, struct open_drain *open);
void drain_ask_others(void *data, exchange_on_heard on_heard, void *on_heard_data);

/* Removes the cluster from the service and closes its replica. When that is done, service_closed_one is called. */
void cluster_close(struct cluster *cluster);

/* Counts down service->closing. The last call after service_close frees the service. */
void service_closed_one(struct service *service);

/* handle_clusters.c: whether a call waits until the store is asked for its clusters again. */
bool cluster_lists_want_listing(const struct service *service);

/* Answers the calls for which the store has said enough. error: fails all of them. */
void cluster_lists_settle(struct service *service, const qvt_error *error);

/* Logs that the store begins to refuse writes, such as when the disk is full, and that it takes them again. */
void service_note_store(struct service *service);

/* When a find was last answered, store_monotonic_us; maybe a bit later than it was. INT64_MIN: never. Looked at in every turn. */
int64_t service_found_us(struct service *service);

/* How old the list of clusters is; 0 while the store answers. */
uint32_t service_list_age_ms(const struct service *service);

/* Asks the driver for a turn. */
void service_wake(struct service *service);

#endif
