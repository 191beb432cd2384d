/* The snapshot cache: answers finds on any thread, without the network.
 *
 * The loop thread watches the actor types that were asked for, and publishes snapshots of what the watch tells:
 *
 *   finds ──► questions and types ──► feed, a watch of those types ──► mirror ──► snapshot
 *
 * The first find of a type goes to the tracker. Then a new feed with all types begins its walk beside the one that is shown,
 * and replaces it when the walk is over. The last snapshot stays, and says how old it is, while the tracker is silent and
 * while silos register with a new store. */
#ifndef QVT_CLIENT_CACHE_CACHE_H
#define QVT_CLIENT_CACHE_CACHE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

#include <uv.h>

#include "qvt/find.h"
#include "qvt/watch.h"
#include "client/cache/found.h"
#include "client/cache/mirror.h"
#include "client/cache/question.h"
#include "client/core/loop.h"

#define CACHE_TYPES_MAX 4096u /* as many names as a watch may have */

struct snapshot_question {
    uint64_t hash;
    struct question *question; /* NULL: the slot is empty */
    struct found *found;
    struct found *targeted; /* as in the question */
};

struct snapshot_type {
    uint64_t hash;
    struct type_table *table; /* NULL: the slot is empty */
};

/* Nothing in it is owned: what it refers to is retired after it was replaced. Slots: powers of two, one empty at least. */
struct snapshot {
    qvt_answer answer;
    struct retired retired;
    struct snapshot_question *questions;
    struct snapshot_type *types;
    size_t question_slots;
    size_t type_slots;
};

/* One watch and what it told. Freed by its on_closed. */
struct feed {
    struct cache *cache;
    qvt_watch *watch;
    struct mirror *mirror;
    qvt_position position; /* that the mirror shows */
    size_t type_count;
    bool is_walking; /* the mirror is not complete */
    bool is_broken;  /* something was lost for want of memory, until the next walk */
};

struct cache {
    qvt_client *client;
    _Atomic(struct snapshot *) snapshot; /* NULL: nothing is known yet */
    _Atomic(uint32_t) telling;           /* finds that the loop thread has not yet noted */
    _Atomic(uint64_t) incarnation;       /* of the client's silo; 0: it was never registered */
    /* Of the loop thread: */
    struct mirror *mirror; /* that the snapshot shows */
    struct feed *shown;    /* that fills it; NULL: none */
    struct feed *next;     /* that will; NULL: none */
    struct text_map wanted;
    struct list questions;
    size_t question_count;
    struct retire_list replaced; /* what the snapshot may show and the next one will not */
    struct retire_list retired;
    struct job publishing;
    uv_timer_t pace;
    uv_timer_t tick;
    int64_t heard_us; /* from the tracker, by the monotonic clock */
    int64_t stale_since_us;
    int64_t stale_until_us; /* what is shown is of a store that is gone; 0: it is not */
    int64_t reported_us;
    int64_t report_us;   /* between two reports of demand; constant */
    uint64_t tick_ms;    /* constant */
    bool is_on;          /* constant */
    bool is_refused;     /* the tracker has no watch for us */
    bool is_publishing;  /* the job waits, or rests after the last time */
    bool is_due;         /* something changed since */
    bool is_interrupted; /* nothing was heard since heard_us, or the tracker has not heard its store since */
    bool ticks_fast;
};

/* Before the loop's thread runs. */
void cache_init(struct cache *cache, qvt_client *client, bool is_on);

/* Types to watch from the start. NO_MEMORY. Before the thread runs; cache_start begins. */
QVT_MUST_CHECK qvt_status cache_want(struct cache *cache, const char *actor_type);

/* Watches what is wanted and not watched. Loop thread. */
void cache_start(struct cache *cache);

/* Closes the timers; the watches are closed by watch_close_all. Loop thread. */
void cache_close(struct cache *cache);

/* After the loop ended. Results stay valid. */
void cache_deinit(struct cache *cache);

/* Answers a find from the snapshot: OK, INVALID_ARGUMENT or NO_MEMORY in *error. False: only the tracker can answer it.
 * Either way the type is watched and the find prepared from now on. */
bool cache_find(struct cache *cache, const qvt_find_request *request, qvt_find_result **out, qvt_error *error);

/* The image and versions of a silo, with one reference, and what the answer speaks of; NULL: only the tracker knows. */
struct silo_image *cache_silo(struct cache *cache, const char *silo_id, qvt_answer *answer);

/* ---- cache_publish.c, loop thread ---- */

/* Publishes a new snapshot soon, because the mirror changed, or its age. */
void cache_publish(struct cache *cache);

/* Takes this mirror and shows it from now on. The one before is freed, but for what the snapshot shows. */
void cache_show(struct cache *cache, struct mirror *mirror);

/* Shows nothing any more, so that finds go to the tracker. */
void cache_unpublish(struct cache *cache);

/* ---- questions, loop thread ---- */

/* Takes a question that was asked: keeps it to prepare its answer, or counts it, and watches its actor type. */
void cache_note(struct question *question);

/* Reports how often each was asked to the tracker, and forgets those that nobody asks any more. */
void cache_report(struct cache *cache);

/* The client is being freed: ends the finds that wait for a moving actor with CANCELLED. Loop thread. */
void pursuit_end_all(qvt_client *client);

#endif
