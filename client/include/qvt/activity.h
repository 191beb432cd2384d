/* Counts how busy each actor of this process is. When a silo is emptied, the least busy actors leave first.
 *
 * Takes no locks. Any thread may call any function. An actor is a handle, and each event takes a few instructions on
 * its own cache line. To switch the counting off, pass NULL instead of a qvt_activity: every function accepts it and
 * does nothing. */
#ifndef QVT_ACTIVITY_H
#define QVT_ACTIVITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_activity qvt_activity;
typedef struct qvt_actor qvt_actor;

typedef struct qvt_activity_options {
    uint32_t size;            /* sizeof this struct */
    uint32_t expected_actors; /* more actors are possible, but slower; default 16384 */
} qvt_activity_options;

/* clang-format off */
#define QVT_ACTIVITY_OPTIONS_INIT                           \
    {                                                       \
        /* size */            sizeof(qvt_activity_options), \
        /* expected_actors */ 16384                         \
    }
/* clang-format on */

/* Makes an object without actors, which the caller frees. options may be NULL. INVALID_ARGUMENT for the size,
 * NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_activity_new(qvt_activity **out, const qvt_activity_options *options);

/* Frees the object. Release every handle first, and let every call end. NULL is fine. */
QVT_API void qvt_activity_free(qvt_activity *activity);

/* Returns a handle on the actor of this type and id, which the caller releases. Keep the handle until everything that
 * began at the actor has ended. If activity is NULL, *out is NULL, and the status is OK.
 *   INVALID_ARGUMENT for a NULL text, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_activity_actor(qvt_actor **out, qvt_activity *activity, const char *actor_type,
                                                     const char *actor_id);
QVT_API void qvt_actor_release(qvt_actor *actor);

/* Says that the actor is no longer active here. Lists and totals leave it out at once, and qvt_activity_actor makes a
 * new entry for its type and id. Handles on the old entry stay valid until they are released. The last release frees
 * it. */
QVT_API void qvt_actor_end(qvt_actor *actor);

/* Keeps a pointer of the application with the actor, for example to the object that runs it. The library never
 * dereferences it. All handles on the actor share it, and lists show it. It is NULL at first, and again after the actor
 * has ended or qvt_activity_clean has forgotten it. Takes no lock. */
QVT_API void qvt_actor_set_data(qvt_actor *actor, void *data);
QVT_API void *qvt_actor_data(const qvt_actor *actor);

/* Events of an actor: a message begins and ends to wait, a call begins and ends, a stream opens and closes. Counters
 * never go below 0. A call that has not ended after qvt_silo_options.hang_ms counts once as failed in a rollout. If
 * calls of one actor overlap, that time begins again whenever one of them ends. Takes no lock and makes no system
 * call. */
QVT_API void qvt_actor_enqueued(qvt_actor *actor);
QVT_API void qvt_actor_dequeued(qvt_actor *actor);
QVT_API void qvt_actor_call_began(qvt_actor *actor);
QVT_API void qvt_actor_call_ended(qvt_actor *actor);
QVT_API void qvt_actor_stream_opened(qvt_actor *actor);
QVT_API void qvt_actor_stream_closed(qvt_actor *actor);

/* Counts a call that has ended, as qvt_client_note_call does. Call it after qvt_actor_call_ended. If the call was
 * counted while it hung, it is not counted again. Heartbeats also report about how many different actors were called.
 * qvt_mailbox counts the messages that it hands out by itself. Takes no lock and makes no system call.
 *
 * In the rollout of a service, an actor's first answer is timed only against other first answers. If one actor keeps
 * failing while others work, its repeated failures do not count. */
QVT_API void qvt_actor_note_call(qvt_actor *actor, uint64_t latency_us, bool failed);

/* One actor at one moment. Made by the library; later versions may append members. */
typedef struct qvt_actor_activity {
    const char *actor_type;
    const char *actor_id;
    uint32_t queue_depth;
    uint32_t calls_in_flight;
    uint32_t streams;
    uint64_t idle_ms; /* the time since the last event */
    double score;     /* 0 idle to 1 busy */
    bool is_hot;      /* score > 0.5, or a call in flight, or a message waiting */
    void *data;       /* the pointer from qvt_actor_set_data */
} qvt_actor_activity;

/* The score: min(queue/10, 0.4) + min(calls/5, 0.3) + (streams > 0 ? 0.2 : 0) + 0.1·max(0, 1 − idle/60 s), at most 1.
 * Pure. */
QVT_API double qvt_activity_score(uint32_t queue_depth, uint32_t calls_in_flight, uint32_t streams, uint64_t idle_ms);

/* A list of actors. It never changes, and stays valid after its qvt_activity is freed. */
typedef struct qvt_activity_list qvt_activity_list;

/* Lists all actors in the order in which they should leave: by score, then queue, then calls, the lowest first. The
 * actors are read one after the other, so they do not show a single moment. *out is freed by the caller. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_activity_list_new(qvt_activity_list **out, qvt_activity *activity);
QVT_API size_t qvt_activity_list_count(const qvt_activity_list *list);
QVT_API const qvt_actor_activity *qvt_activity_list_actor(const qvt_activity_list *list, size_t index);
QVT_API void qvt_activity_list_free(qvt_activity_list *list); /* NULL is fine */

/* The sums over all actors. Its layout is final. */
typedef struct qvt_activity_totals {
    uint32_t actors;
    uint32_t hot_actors;
    uint32_t queue_depth;
    uint32_t calls_in_flight;
    uint32_t streams;
} qvt_activity_totals;

/* Writes the sums at this moment. */
QVT_API void qvt_activity_read_totals(qvt_activity *activity, qvt_activity_totals *out);

/* Forgets actors that have no handle, whose counters are 0, and that had no event for idle_ms. Returns how many. */
QVT_API size_t qvt_activity_clean(qvt_activity *activity, uint64_t idle_ms);

#ifdef __cplusplus
}
#endif

#endif
