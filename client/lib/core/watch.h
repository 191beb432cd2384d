/* The watches of a client: each a stream that is opened again, after the last position, whenever it ends. Loop thread.
 *
 *   PAUSED --pause over--> OPEN --ended, unparsable--> PAUSED
 *                          OPEN --silence, new connection--> OPEN
 *                          OPEN --refused for good--> REFUSED
 *   any --close--> gone */
#ifndef QVT_CLIENT_LIB_CORE_WATCH_H
#define QVT_CLIENT_LIB_CORE_WATCH_H

#include <stdbool.h>

#include <uv.h>

#include "qvt/watch.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"
#include "client/lib/core/loop.h"
#include "client/lib/core/link.h"
#include "client/lib/codec/watch_message.h"

/* Gets what a record or a change says of an actor type, before the callback for that record or change. */
typedef void watch_on_state(void *data, const struct told_state *state);

/* Invariants: in client->watches until it is closed; the timer runs while PAUSED, and while OPEN until the
 * client is to leave a tracker that is silent or cut from its store. */
struct qvt_watch {
    struct list node;
    qvt_client *client;
    qvt_watch_options options; /* its arrays point to the caller's memory: do not read them */
    watch_on_state *on_state;  /* NULL: an application's watch */
    struct buf filter;         /* the first request without the position */
    struct stream stream;
    struct arena arena; /* for the message that is being delivered */
    uv_timer_t timer;
    bool is_heard;         /* the stream brought a message */
    uint32_t age_ms;       /* of the last message; 0 unless the tracker is cut from its store */
    qvt_position position; /* a new stream resumes after it; without store_id, it gets all records */
    char store_id[QVT_STORE_ID_MAX + 1];
    qvt_position acknowledged; /* on this stream */
    struct job acknowledging;
    bool is_acknowledging; /* the job waits */
    uint32_t pause_ms;     /* before the last attempt; 0: it went well */
    struct job starting;
    struct job closing;
    bool is_closing; /* by the application */
    bool is_refused; /* on_closed was called */
    qvt_error end;
};

/* Tells the tracker that the position is applied. Sends at most one acknowledgement in a turn of the loop. */
void watch_stream_acknowledge(struct qvt_watch *watch, const qvt_position *position);

/* Forgets the position, and opens the stream again after a pause. The tracker then sends all records. A callback may
 * call this. */
void watch_stream_walk_again(struct qvt_watch *watch);

/* The client makes a new connection: open watches go along. */
void watch_restart_all(qvt_client *client);

/* As qvt_client_watch, for a watch that finds are answered from. */
QVT_MUST_CHECK qvt_status watch_open_for_finds(qvt_watch **out, qvt_client *client, const qvt_watch_options *options,
                                               watch_on_state *on_state);

/* The client is being freed. */
void watch_close_all(qvt_client *client);

#endif
