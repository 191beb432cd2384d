/* The messages of a watch, in both directions. */
#ifndef QVT_CLIENT_CODEC_WATCH_MESSAGE_H
#define QVT_CLIENT_CODEC_WATCH_MESSAGE_H

#include "qvt/watch.h"
#include "base/arena.h"
#include "base/buf.h"
#include "client/codec/rollout_state.h"

/* One message of the tracker; texts and arrays are in the arena it was decoded into. */
struct watch_message {
    bool has_position;
    qvt_position position; /* where the watch stands after it */
    enum watch_event {
        WATCH_UNKNOWN,
        WATCH_RESET,
        WATCH_RECORD,
        WATCH_REMOVED,
        WATCH_WALK_END,
        WATCH_CHANGE,
        WATCH_PROGRESS
    } event;
    uint32_t age_ms; /* PROGRESS; 0 unless the tracker is cut from its store */
    qvt_position reset;
    qvt_record record;
    qvt_record_key removed;
    qvt_change change;
    const struct told_state *states; /* what the record, or the change, says of actor types */
    size_t state_count;
};

/* INTERNAL: no such message, NO_MEMORY. */
QVT_MUST_CHECK qvt_status watch_message_decode(struct watch_message *out, qvt_slice wire, struct arena *arena,
                                               qvt_error *error);

/* All append a part of a WatchRequest; parts put together are one request. NO_MEMORY. */
QVT_MUST_CHECK qvt_status watch_encode_filter(struct buf *out, const char *cluster, const qvt_watch_options *options);
/* The watcher answers finds from what it gets, and therefore needs the states and homes of actor types too. */
QVT_MUST_CHECK qvt_status watch_encode_finds(struct buf *out);
QVT_MUST_CHECK qvt_status watch_encode_resume(struct buf *out, const qvt_position *position);
QVT_MUST_CHECK qvt_status watch_encode_acknowledged(struct buf *out, const qvt_position *position);
/* So many finds of a request; silo_id asked if the request does not name a caller. */
QVT_MUST_CHECK qvt_status watch_encode_count(struct buf *out, const qvt_find_request *request, const char *silo_id,
                                             uint64_t finds);

#endif
