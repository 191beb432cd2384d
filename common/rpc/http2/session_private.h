/* The inside of a session, for the files of this folder. */
#ifndef QVT_RPC_HTTP2_SESSION_PRIVATE_H
#define QVT_RPC_HTTP2_SESSION_PRIVATE_H

#include <nghttp2/nghttp2.h>

#include "base/list.h"
#include "rpc/http2/frames.h"
#include "rpc/http2/repeat.h"
#include "rpc/http2/session.h"

/* The payload of the PING that follows the announcement of a stop. */
#define HTTP2_STOP_PING ((const uint8_t *)"qvt stop")

enum {
    HTTP2_FIELD_OVERHEAD = 32, /* what RFC 9113 §6.5.2 adds to a field's name and value */
    HTTP2_ENDED_KEPT = 16
};

struct http2_session {
    nghttp2_session *ng; /* servers: NULL until the first bytes come, so that silent connections cost little */
    struct http2_options options;
    const struct http2_events *events;
    void *data;
    struct list streams;            /* http2_stream.open */
    struct list over;               /* streams that ended within http2_session_send; on_close is due */
    struct http2_stream *receiving; /* the stream whose header block is being received, or NULL */
    struct http2_stream *recent;    /* the stream found or read last, or NULL; it is usually needed next */
    struct http2_output *output;    /* only within http2_session_send */
    struct http2_stream *emptied;   /* the stream whose last data are in the frame being sent, or NULL */
    size_t block_bytes;             /* how large the header block being received is on the wire, so far */
    size_t unconsumed;              /* bytes of DATA that the connection's window has not got back yet */
    size_t queued;
    uint64_t sent;                     /* message bytes */
    size_t resets_waiting;             /* streams with reset_after_end */
    uint32_t noise[HTTP2_NOISE_COUNT]; /* frames counted */
    int32_t last_id;                   /* the id of the last request received */
    int32_t skipped_low;               /* the range of ids that the client passed over last; 0: none */
    int32_t skipped_high;
    struct http2_frames frames;
    struct http2_repeat repeat; /* servers: the header block of the last request */
    uint32_t blocks_reported;   /* frames.blocks when on_unfinished_headers was last called */
    struct {
        int32_t id;
        bool by_reset;         /* false: by END_STREAM */
    } ended[HTTP2_ENDED_KEPT]; /* servers: the streams that the client ended last, as a ring */
    uint32_t ended_count;
    const char *stop_why;  /* debug data of a graceful stop's GOAWAYs, or "" */
    int32_t ended_highest; /* the highest id of a stream that the client ended */
    enum http2_role role;
    bool ready;
    bool repeating;         /* the block being received is the one of `repeat` */
    bool ping_after_goaway; /* nghttp2 would send a PING before a GOAWAY that was queued earlier */
    bool stop_due;          /* http2_session_stop was called, and its GOAWAY is not queued yet */
    bool answered;          /* HEADERS or DATA were sent, see http2_session_take_answered */
    bool calmed;            /* http2_session_calm was called */
    bool output_notified;   /* on_output was called and http2_session_send was not since */
};

/* The stream, or NULL if it is over or was refused. */
static inline struct http2_stream *http2_session_find(struct http2_session *session, int32_t id)
{
    if (session->recent == NULL || session->recent->id != id) {
        session->recent = nghttp2_session_get_stream_user_data(session->ng, id);
    }
    return session->recent;
}

/* Gives nghttp2 received bytes. 0, or a fatal error. */
int http2_session_feed(struct http2_session *session, qvt_slice bytes);

/* Set the callbacks of nghttp2 that receive.c and stream.c have. */
void http2_receive_callbacks(nghttp2_session_callbacks *callbacks);
void http2_send_callbacks(nghttp2_session_callbacks *callbacks);

/* Adds the stream to the session's list. */
void http2_stream_attach(struct http2_stream *stream, struct http2_session *session, int32_t id);

/* Removes the stream from the session and gives it back to its owner. */
void http2_stream_detach(struct http2_stream *stream, uint32_t code);

/* Calls on_close for the streams that ended within http2_session_send. */
void http2_session_detach_ended(struct http2_session *session);

/* Calls on_output, unless that was done since the last send. */
void http2_session_notify_output(struct http2_session *session);

/* NO_MEMORY for nghttp2's fatal errors. The others concern a stream that is over, which on_close reports. */
static inline qvt_status http2_session_check(int result)
{
    return result < 0 && nghttp2_is_fatal(result) ? QVT_NO_MEMORY : QVT_OK;
}

#endif
