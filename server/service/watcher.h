/* Private to the watch_… files: a watcher from the inside. */
#ifndef QVT_SERVER_SERVICE_WATCHER_H
#define QVT_SERVER_SERVICE_WATCHER_H

#include "server/service/service_impl.h"
#include "server/service/watch.h"
#include "server/service/watch/filter.h"
#include "server/service/watch/message.h"

struct watcher {
    struct list in_cluster;
    struct list in_service; /* ticking; alone until it is started */
    struct service *service;
    struct cluster *cluster;
    struct watch_filter *filter;
    struct watch_sink sink;
    struct registry_walk *walk; /* NULL: live or waiting */
    struct position seen;       /* where it stands; if not has_seen, it walks or will walk */
    uint64_t caller;
    uint64_t offered; /* the cluster's round in which it was last offered news */
    int64_t since_us; /* when it was sent something, or ticked */
    int64_t stuck_us; /* since when the peer takes nothing of the sink's queue */
    int64_t given;    /* bytes, to the sink */
    int64_t taken;    /* of them by the peer, at the last tick */
    size_t queued;    /* in the sink at the last tick */
    bool has_seen;
    bool is_blind; /* the client answers finds, and does not know the states or the homes of actor types */
    bool answers_finds;
    bool was_told_age;     /* its last progress message said that the store is out of reach */
    uint64_t told;         /* the last change that it was sent, or the end of the last walk */
    uint64_t acknowledged; /* the last change that it has applied */
};

static inline struct registry *watcher_registry(const struct watcher *watcher)
{
    return replica_registry(watcher->cluster->replica);
}

/* It has seen everything up to the position. */
static inline void watcher_note_seen(struct watcher *watcher, const struct position *position)
{
    watcher->seen = *position;
    watcher->has_seen = true;
}

/* Whether there is more to send than the position. */
bool watcher_has_more(const struct watcher *watcher);

/* Sends the next record of a walk or the next change. If the history no longer has that change, a walk begins. The status is
 * that of the sink. UNIMPLEMENTED: the client would give wrong answers with what it understands. */
QVT_MUST_CHECK qvt_status watcher_step(struct watcher *watcher);

/* Sends the position. If the store is out of reach, the message also has the age of the records. */
QVT_MUST_CHECK qvt_status watcher_send_progress(struct watcher *watcher);

#endif
