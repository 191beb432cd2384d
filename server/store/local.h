/* What the stores that one process owns (memory, SQLite) have in common: their clusters, the logs that are open on
 * each, and its leases in memory. Private to this folder. */
#ifndef QVT_SERVER_STORE_LOCAL_H
#define QVT_SERVER_STORE_LOCAL_H

#include "server/store/changes.h"
#include "server/store/published.h"
#include "server/store/store_base.h"

/* First member of an implementation's own struct, which starts from zeros. */
struct local_cluster {
    struct table *clusters; /* the store's table, which has this cluster */
    struct list logs;       /* local_log.link */
    struct leases leases;
    struct published_values published_values;
    char *name;
};

struct local_log {
    struct store_log base;
    struct list link;
    struct local_cluster *cluster;
    bool loaded; /* only a loaded log is notified of what other logs append */
};

static inline struct local_log *local_log_of(struct store_log *log)
{
    return (struct local_log *)(void *)log;
}

/* Opens a log on the cluster of this name, which is made if it is not in the table. NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_open_log(struct store *store, struct table *clusters, size_t cluster_size,
                                         const char *name, struct store_log **out);

/* Returns whether it was the cluster's last log. */
bool local_close_log(struct store_log *log);

/* Frees the cluster, which has no logs, and takes it out of its table. */
void local_free_cluster(struct local_cluster *cluster);

/* The log was loaded: every silo among the records that is not DEAD and has no lease gets a full one. NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_load(struct store_log *log, const struct images *records);

/* Whether all leases in append->lapsed are over. */
bool local_is_met(const struct store_log *log, const struct store_append *append);

/* Answers an append with STORE_CONFLICT. The answer has the missed changes, or none if the expected head is not in
 * the history. */
void local_refuse(const struct history *history, const struct store_append *append, store_on_append on_append,
                  void *data);

/* The changes are in the store: grants and ends the append's leases, tells the cluster's other logs, and answers. */
void local_commit(struct store_log *log, const struct store_append *append, store_on_append on_append, void *data);

/* Answers an append for which there is no memory. */
void local_fail(store_on_append on_append, void *data);

extern const struct store_lease_ops local_lease_ops;

/* As store_publish and store_collect. */
QVT_MUST_CHECK qvt_status local_publish(struct store_log *log, const char *replica, const char *key, qvt_slice value,
                                        uint32_t ttl_ms);
void local_collect(struct store_log *log, const char *key, store_on_collect on_collect, void *data);

#endif
