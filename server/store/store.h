/* Where the logs of clusters live. There is one interface, several implementations, and one conformance suite.
 *
 * Every call that takes a callback answers exactly once: before it returns (memory), or later on the loop (SQLite,
 * Redis). A callback may close its log, because the store does not touch the log afterwards. Everything runs on the
 * loop's thread. */
#ifndef QVT_SERVER_STORE_STORE_H
#define QVT_SERVER_STORE_STORE_H

#include "base/histogram.h"
#include "qvt/error.h"
#include "server/record/change.h"
#include "rules/position.h"

struct store;
struct store_log;

/* ---- the store ---- */

/* Frees the store after its pending work; on_closed may run at once. No log may be open. */
void store_close(struct store *store, void (*on_closed)(void *data), void *data);

/* Names of the clusters that exist; borrowed during the call. Until a list has succeeded, FAILED_PRECONDITION means that
 * the store lacks something that its options need. */
typedef void (*store_on_list)(void *data, qvt_status status, const char *const *names, size_t count,
                              const qvt_error *error);
void store_list(struct store *store, store_on_list on_list, void *data);

/* Whether other processes may write the same clusters. A replica then checks store_head before it refuses a write. */
bool store_is_shared(const struct store *store);

/* The store's clock: wall (incarnations, shown times) and monotonic (leases), in microseconds. */
int64_t store_wall_us(const struct store *store);
int64_t store_monotonic_us(const struct store *store);

/* ---- a cluster's log ---- */

/* Called with changes that another replica appended, in order, gapless, from the position of the load on. */
typedef void (*store_on_changes)(void *data, struct change *const *changes, size_t count);

/* Opens the log of a cluster, which need not exist. `name` is copied; on_changes may be NULL. NO_MEMORY. */
QVT_MUST_CHECK qvt_status store_open_log(struct store *store, const char *name, store_on_changes on_changes, void *data,
                                         struct store_log **out);

/* No call may be pending. NULL is fine. */
void store_close_log(struct store_log *log);

/* Borrowed during the callback; take references to what is kept. */
struct store_snapshot {
    struct position head; /* revision 0: the cluster does not exist */
    struct image *const *records;
    size_t record_count;
    struct change *const *history; /* oldest first, ends at head, without gap */
    size_t history_count;
    struct change *const *closed; /* of histories that ended when the store had lost changes; for their request ids */
    size_t closed_count;
};

typedef void (*store_on_load)(void *data, qvt_status status, const struct store_snapshot *snapshot,
                              const qvt_error *error);
/* Reads everything. DATA_LOSS: unreadable; UNAVAILABLE. Every silo that is not DEAD has a full lease afterwards (stores
 * that keep leases in memory). */
void store_load(struct store_log *log, store_on_load on_load, void *data);

/* A lease to grant or to renew. A grant creates it. A renewal only extends one that exists. */
struct store_lease {
    uint64_t incarnation;
    uint32_t ttl_ms;
};

/* Until when it is another replica's turn to append, by the monotonic clock. A past time means that it is not. An
 * append before that time most likely ends in a conflict. The other replica's changes end its turn. */
int64_t store_turn_us(const struct store_log *log);

/* Borrowed until the answer. */
struct store_append {
    const struct position *expected; /* the head it builds on */
    struct change *const *changes;
    size_t change_count;
    const struct store_lease *grants; /* leases of new incarnations, full from now */
    size_t grant_count;
    const uint64_t *ends; /* incarnations whose leases end with the commit, after the grants */
    size_t end_count;
    const uint64_t *lapsed; /* condition: each of these leases is over or does not exist */
    size_t lapsed_count;
    uint64_t keep_from; /* history below this revision may be dropped */
};

enum store_append_outcome {
    STORE_APPENDED, /* with an error: committed, but less safely than asked; callers get the error */
    STORE_CONFLICT, /* the head has moved; the missed changes come along, else reload */
    STORE_UNMET,    /* a lease of the condition runs again */
    STORE_FAILED,   /* nothing was applied: see error (RESOURCE_EXHAUSTED, UNAVAILABLE, NO_MEMORY) */
    STORE_UNCERTAIN /* applied or not, cannot be known: reload */
};

typedef void (*store_on_append)(void *data, enum store_append_outcome outcome, struct change *const *missed,
                                size_t missed_count, const qvt_error *error);
/* Atomic; at most one in flight per log. */
void store_append(struct store_log *log, const struct store_append *append, store_on_append on_append, void *data);

typedef void (*store_on_head)(void *data, qvt_status status, const struct position *head);
/* Only for shared stores: nobody else writes the logs of the others. */
void store_head(struct store_log *log, store_on_head on_head, void *data);

/* For a shared store that lost changes this replica has seen: if the head is still `seen`, gives the cluster the
 * store_id (STORE_ID_LEN characters, NUL) at the same revision and token, and closes its history. Answers with the head
 * then in force, whoever made it. UNAVAILABLE. */
void store_reset(struct store_log *log, const struct position *seen, const char *store_id, store_on_head on_head,
                 void *data);

/* Forgets the log if its head is still `seen`: the store then has nothing of the cluster. Answers with the head then in
 * force. UNAVAILABLE. */
void store_forget(struct store_log *log, const struct position *seen, store_on_head on_head, void *data);

/* Frees up to `count` records that the deletion of the cluster has left in memory. True: none is left. */
bool store_free_some(struct store_log *log, size_t count);

/* Since when the store has lost nothing that it was given, as far as this process knows; store_monotonic_us. The answer
 * covers the time up to the call. A store that cannot tell answers with the present. */
typedef void (*store_on_began)(void *data, int64_t began_us);
void store_began(struct store_log *log, store_on_began on_began, void *data);

/* Waits until a fail-over cannot lose what the store has now. A store without replication answers at once. error NULL: that is
 * so. Else it is UNAVAILABLE with reason UNCERTAIN, or NO_MEMORY. */
typedef void (*store_on_replicated)(void *data, const qvt_error *error);
void store_wait_for_replication(struct store_log *log, store_on_replicated on_replicated, void *data);

/* The newest format of records that may be written. It is not RECORD_FORMAT_NEWEST if older trackers may share the store. Can change
 * with every answer of the store. */
enum record_format store_format(const struct store_log *log);

/* ---- leases: they never touch the log ---- */

/* remaining_ms: what is left of the lease after the renewal; 0: there is no such lease. A lease that is over and that
 * nobody dropped yet is renewed as well. */
typedef void (*store_on_renew)(void *data, qvt_status status, uint32_t remaining_ms);
void store_renew(struct store_log *log, const struct store_lease *lease, store_on_renew on_renew, void *data);

/* Within on_renew: whether the renewal was made in another history than the one with this id. */
bool store_renewed_elsewhere(const struct store_log *log, const char *store_id);

/* Ends leases of incarnations that are gone; unknown ones are ignored. */
void store_drop(struct store_log *log, const uint64_t *incarnations, size_t count);

/* Incarnations whose leases are over by the store's clock and not dropped, at most `max`, longest first. */
typedef void (*store_on_lapsed)(void *data, qvt_status status, const uint64_t *incarnations, size_t count);
void store_lapsed(struct store_log *log, size_t max, store_on_lapsed on_lapsed, void *data);

/* When store_lapsed may next have something new to say, store_monotonic_us; INT64_MAX: no lease runs. May be early. */
int64_t store_next_lapse_us(const struct store_log *log);

/* When the store last restarted all leases, because nobody could renew them for a while; store_monotonic_us. 0: no
 * restart is known. */
int64_t store_renewed_us(const struct store_log *log);

/* Only for shared stores: when the connection for leases was last made, store_monotonic_us. The store may be another
 * machine since then. */
int64_t store_connected_us(const struct store_log *log);

/* What is left of the lease of a silo in the records, as last confirmed; 0: none. */
uint32_t store_lease_remaining_ms(const struct store_log *log, uint64_t incarnation);

/* ---- published values: what replicas tell each other, such as the demand that each has counted ---- */

/* Publishes this replica's value under the key until ttl_ms has passed; replaces the one before. A shared store may
 * lose the value. The replica mends that by collecting and then publishing again. NO_MEMORY. */
QVT_MUST_CHECK qvt_status store_publish(struct store_log *log, const char *replica, const char *key, qvt_slice value,
                                        uint32_t ttl_ms);

struct store_value {
    const char *replica;
    qvt_slice value;
    bool is_repeated; /* this log has published or collected the same value before; a store may always say false */
};

/* Borrowed during the call. UNAVAILABLE, NO_MEMORY. */
typedef void (*store_on_collect)(void *data, qvt_status status, const struct store_value *values, size_t count);
/* What all replicas have published under the key and is still valid. */
void store_collect(struct store_log *log, const char *key, store_on_collect on_collect, void *data);

/* ---- numbers since start ---- */

struct store_metrics {
    uint64_t appends[STORE_UNCERTAIN + 1]; /* by outcome */
    struct histogram append_us;            /* of those that were appended */
    struct histogram append_changes;       /* likewise: histogram_sizes */
    int64_t failed_us;                     /* when an append last failed that could have written, store_monotonic_us */
    qvt_error failure;                     /* why the last append failed that could have written; OK: it was appended */
};

/* Borrowed, valid as long as the store. */
const struct store_metrics *store_metrics(const struct store *store);

/* Leases that run, or are over and not dropped. */
size_t store_lease_count(const struct store_log *log);

#endif
