/* The snapshot cache answers finds on any thread, without the network.
 *
 * The loop thread watches the actor types that finds have asked for. Such a watch is called a feed (feed.c). The feed
 * fills a cached cluster (cached_cluster.c), and the cache publishes snapshots of the cached cluster (cache.c). Finds
 * read the newest snapshot (lookup.h).
 *
 * The first find of a type goes to the tracker. The cache then starts a new feed for all types beside the one that it
 * shows. When the new feed has all records, it replaces the old one. The last snapshot stays while the tracker is
 * silent. Silos that the store has lost stay while they register again. The answers then say how old they are. */
#ifndef QVT_CLIENT_LIB_CACHE_CACHE_H
#define QVT_CLIENT_LIB_CACHE_CACHE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

#include <uv.h>

#include "qvt/find.h"
#include "qvt/watch.h"
#include "base/table.h"
#include "client/lib/cache/demand.h"
#include "client/lib/cache/found.h"
#include "client/lib/cache/cached_cluster.h"
#include "client/lib/cache/cached_query.h"
#include "client/lib/core/loop.h"

#define CACHE_TYPES_MAX 4096u /* a watch may name at most this many types */

/* A tracker says at least every 4 s that nothing happened. */
#define CACHE_SILENCE_MS 6000u

/* A query with the answers that it had when the snapshot was made. Readers must use these, because the loop thread
 * replaces those in the query. */
struct snapshot_query {
    uint64_t hash;
    struct cached_query *query;          /* NULL: the slot is empty */
    struct found_silos *silo_list;       /* the prepared answer */
    struct group_answers *group_answers; /* one for each group of actors; NULL: all actors get silo_list */
};

struct snapshot_type {
    uint64_t hash;
    struct type_table *table; /* NULL: the slot is empty */
};

/* What finds are answered from at one moment: the tables of the watched types, and the answers to earlier queries. It
 * is immutable, and readers load it inside reader_enter. It owns nothing that it points to. Both hash tables have a
 * power of two of slots, and at least one empty slot. */
struct snapshot {
    qvt_answer answer;
    struct retired_object retired_object;
    struct snapshot_query *queries;
    struct snapshot_type *types;
    size_t query_slots;
    size_t type_slots;
};

/* One watch, and the cached cluster that it fills. The watch's on_closed frees it. */
struct feed {
    struct cache *cache;
    qvt_watch *watch;
    struct cached_cluster *cached;
    qvt_position position; /* the cached cluster has all changes up to here */
    size_t type_count;
    bool is_broken; /* a record was lost because memory ran out; the next walk clears this */
};

struct cache {
    qvt_client *client;
    _Atomic(struct snapshot *) snapshot; /* NULL: nothing is known yet */
    _Atomic(uint32_t) posted_queries;    /* how many queries wait for the loop thread */
    _Atomic(uint64_t) incarnation;       /* the incarnation of the client's silo; 0: the silo was never registered */
    /* Only the loop thread uses the members below. */
    struct cached_cluster *cached; /* the source of the snapshot */
    struct feed *shown;            /* fills the cached cluster; NULL: none */
    struct feed *next;             /* replaces `shown` when its walk ends; NULL: none */
    struct table wanted;           /* the names of the types to watch */
    struct list queries;           /* struct cached_query */
    /* The same queries, by find_hash_query. So queries that may share an answer have the same hash. */
    struct table query_index;
    struct client_demand demand;
    struct retire_list replaced; /* objects that the current snapshot may show, but the next one will not */
    struct retire_list retired;  /* objects that are freed when no reader can see them any more */
    struct job publishing;
    uv_timer_t pace; /* ends the rest after publishing */
    uv_timer_t tick;
    int64_t heard_us; /* when the tracker last sent a message, by the monotonic clock */
    int64_t loss_us;  /* when the cache last got the records of another store */
    /* Until this time, the cached cluster keeps the records that the new store lacks. 0: they are no longer kept. */
    int64_t lost_until_us;
    int64_t reported_us; /* when the cache last reported its demand */
    int64_t report_us;   /* the time between two reports of demand; constant */
    uint64_t tick_ms;    /* the time between two ticks while the answers are current; constant */
    bool is_on;          /* the client uses the cache; constant */
    bool watches_anyway; /* picks need a snapshot, even if the cache is off */
    bool is_refused;     /* the tracker has refused the watch */
    bool is_publishing;  /* the job is posted, or the cache rests after publishing */
    bool is_due;         /* something has changed since the last snapshot */
    bool is_interrupted; /* since heard_us, the tracker is silent or cannot reach its store */
    bool ticks_fast;     /* the answers are getting older, so the timer ticks more often */
};

/* Makes an empty cache. Call it before the loop thread runs. */
void cache_init(struct cache *cache, qvt_client *client, bool is_on);

/* Adds a type to watch; cache_start then watches it. NO_MEMORY. On the loop thread, or before that runs. */
QVT_MUST_CHECK qvt_status cache_want(struct cache *cache, const char *actor_type);

/* Watches the type, even if the cache is off. Loop thread. */
void cache_watch_anyway(struct cache *cache, const char *actor_type);

/* The table_name_of for cache.wanted. */
const char *cache_wanted_name(const void *item);

/* Starts a new feed if a wanted type is not watched yet. Loop thread. */
void cache_start(struct cache *cache);

/* Closes the timers; the watches are closed by watch_close_all. Loop thread. */
void cache_close(struct cache *cache);

/* Frees what the cache holds. Call it after the loop has ended. Results stay valid. */
void cache_deinit(struct cache *cache);

/* Answers a find from the snapshot: OK, INVALID_ARGUMENT or NO_MEMORY in *error. False: only the tracker can answer it.
 * Either way the type is watched and the find prepared from now on. */
bool cache_find(struct cache *cache, const qvt_find_request *request, qvt_find_result **out, qvt_error *error);

/* The table of the request's type, with one more reference. Sets *answer to the snapshot's position and age. NULL: the
 * snapshot lacks the type, or is not at the request's min_position. */
struct type_table *cache_borrow_table(struct cache *cache, const qvt_find_request *request, qvt_answer *answer);

/* As cache_borrow_table, but also NULL if only the tracker may answer the request. If the snapshot lacks the type, this
 * posts the query, so that the type is watched from now on. */
struct type_table *cache_table_for(struct cache *cache, const qvt_find_request *request, enum query_kind kind,
                                   qvt_answer *answer);

/* Posts the find to the loop thread, which watches its type and prepares it. It counts as demand only if it was
 * answered here, because the tracker counts the finds that it answers. Does nothing if memory is out or too many finds
 * are waiting; a later find is then posted instead. */
void cache_post_query(struct cache *cache, const qvt_find_request *request, enum query_kind kind, bool is_answered);

/* A silo from the snapshot, with one reference. Sets *answer to the snapshot's position and age. NULL: the snapshot
 * does not have the silo. */
struct cached_silo *cache_silo(struct cache *cache, const char *silo_id, qvt_answer *answer);

/* ---- snapshots, loop thread ---- */

/* Publishes a new snapshot soon. Call it when the cached cluster or its age has changed. */
void cache_publish(struct cache *cache);

/* Takes over this cached cluster, and makes snapshots of it from now on. Frees the previous one; its tables stay while
 * a snapshot shows them. */
void cache_show(struct cache *cache, struct cached_cluster *cached);

/* Tells the tracker that no older snapshot than the one at this position is in use. */
void cache_acknowledge(struct cache *cache, const qvt_position *position);

/* Withdraws the snapshot, so that finds go to the tracker. */
void cache_unpublish(struct cache *cache);

/* ---- queries, loop thread ---- */

/* Takes over a query, and watches its actor type. If the query is new, the cache prepares its answer. Otherwise
 * the cache adds the query's count to the equal query that it has. */
void cache_add_query(struct cached_query *query);

/* Tells the tracker how often each query was asked, and forgets those that nobody asks any more. */
void cache_report(struct cache *cache);

/* The client is being freed: ends the finds that wait for a moving actor with CANCELLED. Loop thread. */
void repeated_finds_end_all(qvt_client *client);

#endif
