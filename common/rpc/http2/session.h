/* One HTTP/2 connection, server or client side: bytes in, bytes out, events. No I/O, no clock (RFC 9113). */
#ifndef QVT_RPC_HTTP2_SESSION_H
#define QVT_RPC_HTTP2_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "qvt/slice.h"
#include "qvt/status.h"
#include "rpc/http2/output.h"
#include "rpc/http2/queue.h"
#include "rpc/wire/mapping.h"

struct http2_pool;
struct http2_session;

enum { HTTP2_HEADERS_MAX = 256 };

enum http2_role { HTTP2_SERVER, HTTP2_CLIENT };

struct http2_header {
    qvt_slice name;
    qvt_slice value;
    bool kept; /* name and value stay in place until the stream's on_close, so they need not be copied */
};

/* A stream, embedded in its owner's struct, which must stay in place until on_close. Start with http2_stream_init.
 * Invariants: session is set only while the stream is open; otherwise the queue is empty. */
struct http2_stream {
    struct http2_session *session;
    struct list open;         /* in the session */
    int32_t id;               /* -1 before the stream is opened */
    uint32_t header_bytes;    /* the size of the block being received, as RFC 9113 §6.5.2 counts it */
    struct http2_queue queue; /* callers may read the queue, but change it only through this header */
    uint32_t reset_code;
    uint32_t close_code;    /* for on_close, once the stream is over */
    bool headers_too_large; /* max_header_bytes was passed: later fields were not delivered */
    bool remote_ended;      /* END_STREAM was received */
    bool headers_sent;      /* http2_stream_respond or _open was called */
    bool end_wanted;        /* http2_stream_end was called */
    bool local_ended;       /* END_STREAM is on its way or sent */
    bool data_started;      /* nghttp2 has a data source for the stream */
    bool data_deferred;     /* nghttp2 asked the source when it had no data */
    bool reset_after_end;   /* see http2_stream_reset_when_sent */
    bool reset_sent;
    bool reset_received;
    bool refused; /* the request never left */
};

/* Frames that cost much and carry nothing. */
enum http2_noise {
    HTTP2_NOISE_EMPTY_DATA,    /* without END_STREAM */
    HTTP2_NOISE_WINDOW_UPDATE, /* beyond two for each DATA frame sent, and for each response without DATA */
    HTTP2_NOISE_PING, /* beyond one for each DATA frame sent and each response without DATA; also acknowledgements */
    HTTP2_NOISE_SETTINGS, /* and acknowledgements */
    HTTP2_NOISE_RESET,    /* RST_STREAM frames received, and RST_STREAM frames sent for the peer's mistakes */
    HTTP2_NOISE_PRIORITY, /* and GOAWAY; frames of unknown types cost nothing and answer nothing */
    HTTP2_NOISE_COUNT
};

/* What the session tells its owner, inside http2_session_receive or _send. data is what http2_session_new was given. A
 * callback may call everything in this header but http2_session_receive, _send and _free. */
struct http2_events {
    /* Server: a request begins. Returns the stream for it; NULL refuses it (REFUSED_STREAM). */
    struct http2_stream *(*on_request)(void *data);
    /* One header or trailer field, also a pseudo header; borrowed. NO_MEMORY resets the stream (INTERNAL_ERROR). */
    qvt_status (*on_header)(struct http2_stream *stream, qvt_slice name, qvt_slice value);
    /* A header block is whole: a request, a response (also 1xx), or trailers. If `end` is set, on_end follows. */
    void (*on_headers)(struct http2_stream *stream, bool end);
    /* Data; borrowed. http2_stream_consume gives the stream's window back. */
    void (*on_data)(struct http2_stream *stream, qvt_slice bytes);
    /* The peer will send no more on this stream. */
    void (*on_end)(struct http2_stream *stream);
    /* The queue has become empty. (may be NULL) */
    void (*on_drain)(struct http2_stream *stream);
    /* Message bytes have left a queue. (may be NULL) */
    void (*on_sent)(void *data);
    /* Runs after http2_stream_end, once the queue is empty. Call http2_stream_trailers in it. Without trailers,
     * END_STREAM goes with the last DATA. (may be NULL) */
    void (*on_trailers)(struct http2_stream *stream);
    /* The stream is over, and its memory is the owner's again. If a stream ends while frames are sent, this runs at
     * the end of http2_session_send. `code` is HTTP2_NO_ERROR, or the code of the reset by either side. Streams
     * above the last id of a GOAWAY get REFUSED_STREAM. */
    void (*on_close)(struct http2_stream *stream, uint32_t code);
    /* The peer's first SETTINGS has come: the connection works. (may be NULL) */
    void (*on_settings)(void *data);
    /* GOAWAY received: no new streams; debug is borrowed. (may be NULL) */
    void (*on_goaway)(void *data, int32_t last_id, uint32_t code, qvt_slice debug);
    /* Our PING was answered. of_stop: it was the PING of http2_session_announce_stop. (may be NULL) */
    void (*on_ping_ack)(void *data, bool of_stop);
    /* A PING came. The session answers it. (may be NULL) */
    void (*on_ping)(void *data);
    /* More frames of this kind have been counted than noise_limits allows. True: all counts start again from zero.
     * False: http2_session_calm was called. (may be NULL without limits) */
    bool (*on_noise)(void *data, enum http2_noise kind);
    /* A header list is far larger than max_header_bytes, and than its bytes on the wire. Call http2_session_calm. (may be NULL) */
    void (*on_bomb)(void *data);
    /* The received bytes end inside a header block that began in them. (may be NULL) */
    void (*on_unfinished_headers)(void *data);
    /* Server: a stream over the limit was refused. (may be NULL) */
    void (*on_refused)(void *data);
    /* There is something to send: call http2_session_send soon. Other functions than receive and send call this too. */
    void (*on_output)(void *data);
};

struct http2_options {
    uint32_t max_concurrent_streams; /* streams that the peer may open; clients ignore this */
    uint32_t max_header_bytes;       /* a received header list; the session announces a higher limit */
    uint32_t stream_window;          /* bytes of one stream that may be unconsumed; 65535 is HTTP/2's default */
    uint32_t connection_window;      /* at least 65535 */
    struct http2_pool *pool;         /* where nghttp2's memory comes from; outlives the session */
    uint32_t noise_limits[HTTP2_NOISE_COUNT]; /* 0: none */
};

/* Makes a session. events must outlive it, options is copied. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_session_new(struct http2_session **out, enum http2_role role,
                                            const struct http2_options *options, const struct http2_events *events,
                                            void *data);

/* Frees the session; open streams get on_close with HTTP2_CANCEL first. NULL is fine. */
void http2_session_free(struct http2_session *session);

/* Handles bytes that arrived. After an error, send what is queued (perhaps a GOAWAY) and close. INVALID_ARGUMENT for
 * what is not HTTP/2, UNAVAILABLE for a peer that floods, NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_session_receive(struct http2_session *session, qvt_slice bytes);

/* Adds frames to the output until nothing is left to send or the batch is full (then http2_session_wants_send stays
 * true). NO_MEMORY: the connection is broken. */
QVT_MUST_CHECK qvt_status http2_session_send(struct http2_session *session, struct http2_output *output);

bool http2_session_wants_send(const struct http2_session *session);

/* Nothing left to read and nothing to send (after GOAWAY, or a connection error): close the transport. */
bool http2_session_is_done(const struct http2_session *session);

/* Whether a header block has begun to come and is not whole. */
bool http2_session_in_headers(const struct http2_session *session);

/* Whether the peer's preface and first SETTINGS have come. */
bool http2_session_is_ready(const struct http2_session *session);

/* Message bytes queued on all streams, and those sent so far. */
size_t http2_session_queued(const struct http2_session *session);
uint64_t http2_session_sent(const struct http2_session *session);

/* About how much memory waits to be sent, including the answers to each PING and SETTINGS of the peer. */
size_t http2_session_backlog(const struct http2_session *session);

/* Sends PING. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_session_ping(struct http2_session *session);

/* First step of a graceful stop: GOAWAY(2^31-1) asks for no new streams, but they are still served. When the PING
 * behind it is acknowledged, the peer has read it. why is the debug data of the GOAWAYs of both steps: static, at most
 * 64 bytes, or "". NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_session_announce_stop(struct http2_session *session, const char *why);

/* Second step: GOAWAY with the last stream that has come when the frame leaves; later streams are ignored. Open streams
 * go on; http2_session_is_done once they have ended. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_session_stop(struct http2_session *session);

/* GOAWAY with a code and the last stream that has come so far. A stream that comes before the frame leaves is begun and
 * then dropped. debug may be empty. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_session_goaway(struct http2_session *session, uint32_t code, qvt_slice debug);

/* Whether HEADERS or DATA were sent since the last time this was asked. */
bool http2_session_take_answered(struct http2_session *session);

/* Ends the connection of a misbehaving peer with GOAWAY(ENHANCE_YOUR_CALM) and this text. Call it only in on_noise,
 * on_bomb and on_ping. http2_session_receive then returns UNAVAILABLE. */
void http2_session_calm(struct http2_session *session, const char *debug);

/* --- streams ---
 * The functions that take headers send nothing and return RESOURCE_EXHAUSTED for more than 64 KiB or HTTP2_HEADERS_MAX
 * fields. */

/* A stream that is in no session. */
void http2_stream_init(struct http2_stream *stream);

/* After on_close, or when never opened: frees the queue. */
void http2_stream_deinit(struct http2_stream *stream);

/* After on_close: ready for another use; memory of the queue is kept up to keep_cap bytes. */
void http2_stream_recycle(struct http2_stream *stream, size_t keep_cap);

/* Client: opens a stream with the request's headers, pseudo headers first. Streams over the peer's maximum wait inside.
 * After an error there is no on_close: UNAVAILABLE when the connection takes no new streams (GOAWAY, ids used up),
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_stream_open(struct http2_stream *stream, struct http2_session *session,
                                            const struct http2_header *headers, size_t count);

/* Server: sends the response's headers, `:status` first. end: nothing follows (trailers-only). Once. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_stream_respond(struct http2_stream *stream, const struct http2_header *headers,
                                               size_t count, bool end);

/* Queue a length-prefixed message: copied parts, a shared blob, or parts of both kinds. After the headers, before the
 * end. RESOURCE_EXHAUSTED over 4 GiB, NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_stream_send(struct http2_stream *stream, const qvt_slice *parts, size_t part_count);
QVT_MUST_CHECK qvt_status http2_stream_send_blob(struct http2_stream *stream, qvt_blob *message);
QVT_MUST_CHECK qvt_status http2_stream_send_parts(struct http2_stream *stream, const qvt_blob_part *parts,
                                                  size_t part_count);

/* Queues plain bytes, for answers that are not gRPC. As above. */
QVT_MUST_CHECK qvt_status http2_stream_send_bytes(struct http2_stream *stream, qvt_slice bytes);

/* Ends our side once the queue is empty: with on_trailers, or with END_STREAM. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_stream_end(struct http2_stream *stream);

/* Sends trailers with END_STREAM. In on_trailers, or at any time after the queue was dropped with http2_stream_drop.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_stream_trailers(struct http2_stream *stream, const struct http2_header *headers,
                                                size_t count);

/* Drops what is queued and not sent. */
void http2_stream_drop(struct http2_stream *stream);

/* Sends RST_STREAM(code) as soon as our END_STREAM has been sent. */
void http2_stream_reset_when_sent(struct http2_stream *stream, uint32_t code);

/* Whether END_STREAM of ours has been sent, not only queued. */
bool http2_stream_is_sent(const struct http2_stream *stream);

/* Sends RST_STREAM(code) now; on_close follows when it is sent, never before this returns. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_stream_reset(struct http2_stream *stream, uint32_t code);

/* Gives `count` bytes of received data back to the stream's window. NO_MEMORY. */
QVT_MUST_CHECK qvt_status http2_stream_consume(struct http2_stream *stream, size_t count);

#endif
