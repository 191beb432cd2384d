/* An HTTP/2 session around nghttp2: its start, its input and output, and its stop.
 *
 * A client makes its nghttp2 session at once. A server waits for the first bytes, so that a silent connection costs
 * little. receive.c handles what comes, and stream.c what streams send. A graceful stop sends two GOAWAYs with a
 * PING between them.
 *
 * If the peer floods, sends something that is not HTTP/2, or memory runs out, a function returns an error. The owner
 * then sends what is queued, and closes the connection. */
#include "rpc/http2/session.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "rpc/http2/pool.h"
#include "rpc/http2/session_private.h"

/* nghttp2 has these functions since 1.67 and 1.71. The symbols are weak, because the program may run with another
 * version of the library than it was built with. A symbol is NULL if the library lacks it. */
__attribute__((weak)) void nghttp2_option_set_glitch_rate_limit(nghttp2_option *option, uint64_t burst, uint64_t rate);
__attribute__((weak)) void nghttp2_option_set_max_outbound_queue_size(nghttp2_option *option, size_t frames);

enum { SERVER_QUEUED_FRAMES = 5000, SERVER_QUEUED_FRAMES_A_STREAM = 4 };

/* About the largest block of headers that nghttp2 takes from the wire. */
enum { HEADER_BYTES_MARGIN = 128 * 1024 };

enum { STOP_WHY_MAX = 64, SERVER_GLITCHES_AT_ONCE = 100000, SERVER_GLITCHES_A_SECOND = 10000 };

void http2_session_notify_output(struct http2_session *session)
{
    if (!session->output_notified && session->output == NULL) {
        session->output_notified = true;
        session->events->on_output(session->data);
    }
}

static int make_ng_with(struct http2_session *session, const nghttp2_session_callbacks *callbacks,
                        const nghttp2_option *option)
{
    struct http2_pool *pool = session->options.pool;
    bool is_server = session->role == HTTP2_SERVER;
    nghttp2_mem mem = {pool, http2_pool_malloc, http2_pool_free, http2_pool_calloc, http2_pool_realloc};

    pool->holds_secrets |= !is_server; /* a client's calls may carry a token */
    pool->sharing_frame = is_server;   /* a client's buffer holds its preface until that leaves */
    int result;
    if (is_server) {
        result = nghttp2_session_server_new3(&session->ng, callbacks, session, option, &mem);
    } else {
        result = nghttp2_session_client_new3(&session->ng, callbacks, session, option, &mem);
    }
    pool->sharing_frame = false;
    return result;
}

/* nghttp2 ends a connection after too many odd frames, which it calls glitches. Some versions count each frame for a
 * closed stream, and allow only 33 a second. But such frames are ordinary: a client gets them if answers come after
 * their deadline, and a server gets them if it ends calls before their requests are whole.
 *
 * A client has chosen its peer, and needs no limit. A server keeps one, besides its own limits for noise. */
static void raise_glitch_limit(nghttp2_option *option, enum http2_role role)
{
    if (nghttp2_option_set_glitch_rate_limit == NULL) {
        return;
    }

    if (role == HTTP2_SERVER) {
        nghttp2_option_set_glitch_rate_limit(option, SERVER_GLITCHES_AT_ONCE, SERVER_GLITCHES_A_SECOND);
    } else {
        nghttp2_option_set_glitch_rate_limit(option, UINT64_MAX, UINT64_MAX);
    }
}

/* nghttp2 ends a connection if more than 5,000 frames wait to be sent. But a client's calls beyond the server's limit of
 * streams wait there, so only the client's own program decides how many they are. A server may have a few frames
 * waiting for each stream that it allows. */
static void raise_queue_limit(nghttp2_option *option, const struct http2_session *session)
{
    if (nghttp2_option_set_max_outbound_queue_size == NULL) {
        return;
    }

    size_t frames = SIZE_MAX;
    if (session->role == HTTP2_SERVER) {
        frames = SERVER_QUEUED_FRAMES + SERVER_QUEUED_FRAMES_A_STREAM * (size_t)session->options.max_concurrent_streams;
    }
    nghttp2_option_set_max_outbound_queue_size(option, frames);
}

static int make_ng(struct http2_session *session)
{
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    int result = NGHTTP2_ERR_NOMEM;
    if (nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0) {
        http2_receive_callbacks(callbacks);
        http2_send_callbacks(callbacks);

        nghttp2_option_set_no_auto_window_update(option, 1);
        nghttp2_option_set_no_closed_streams(option, 1);
        /* Without this, nghttp2 resets a stream for a blank at the end of a header, which some peers send. */
        nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(option, 1);

        uint32_t resets = session->options.noise_limits[HTTP2_NOISE_RESET];
        if (resets > 0) {
            /* nghttp2's own limit is 33 a second: clients whose deadlines pass reach that. */
            nghttp2_option_set_stream_reset_rate_limit(option, UINT64_C(4) * resets, resets);
        }
        raise_glitch_limit(option, session->role);
        raise_queue_limit(option, session);

        result = make_ng_with(session, callbacks, option);
    }

    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return result;
}

/* Since 1.72, nghttp2 resets a stream whose headers exceed the announced limit. The margin lets the session's owner
 * refuse such a call first, with an error that names the cause. */
static uint32_t announced_header_bytes(const struct http2_options *options)
{
    return (uint32_t)min_u64((uint64_t)options->max_header_bytes + HEADER_BYTES_MARGIN, UINT32_MAX);
}

/* SETTINGS_NO_RFC7540_PRIORITIES is left out: with it, nghttp2 1.52 keeps a pointer to an item that it freed when the
 * queue for it could not grow. */
static int submit_settings(struct http2_session *session, const struct http2_options *options)
{
    nghttp2_settings_entry entries[] = {
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, options->stream_window},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, announced_header_bytes(options)},
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, options->max_concurrent_streams},
    };
    size_t count = sizeof(entries) / sizeof(entries[0]);
    if (session->role == HTTP2_CLIENT) {
        entries[2] = (nghttp2_settings_entry){NGHTTP2_SETTINGS_ENABLE_PUSH, 0};
    }

    int result = nghttp2_submit_settings(session->ng, NGHTTP2_FLAG_NONE, entries, count);
    if (result != 0) {
        return result;
    }
    return nghttp2_session_set_local_window_size(session->ng, NGHTTP2_FLAG_NONE, 0,
                                                 (int32_t)options->connection_window);
}

/* Makes the session of nghttp2, unless there is one. */
static qvt_status ensure_ng(struct http2_session *session)
{
    if (session->ng != NULL) {
        return QVT_OK;
    }
    if (make_ng(session) == 0 && submit_settings(session, &session->options) == 0) {
        return QVT_OK;
    }

    nghttp2_session_del(session->ng);
    session->ng = NULL;
    return QVT_NO_MEMORY;
}

qvt_status http2_session_new(struct http2_session **out, enum http2_role role, const struct http2_options *options,
                             const struct http2_events *events, void *data)
{
    QVT_ASSERT(options->stream_window <= INT32_MAX && options->connection_window <= INT32_MAX);
    struct http2_session *session = calloc(1, sizeof(*session));
    if (session == NULL) {
        return QVT_NO_MEMORY;
    }

    session->role = role;
    session->events = events;
    session->data = data;
    session->options = *options;
    session->stop_why = "";
    http2_frames_init(&session->frames, role == HTTP2_SERVER ? HTTP2_PREFACE_LEN : 0);
    list_init(&session->streams);
    list_init(&session->over);

    if (role == HTTP2_CLIENT && ensure_ng(session) != QVT_OK) {
        free(session);
        return QVT_NO_MEMORY;
    }

    *out = session;
    return QVT_OK;
}

void http2_session_free(struct http2_session *session)
{
    if (session == NULL) {
        return;
    }

    /* nghttp2 calls no callback when it frees its streams. */
    while (!list_is_empty(&session->streams)) {
        http2_stream_detach(LIST_ENTRY(session->streams.next, struct http2_stream, open), HTTP2_CANCEL);
    }
    nghttp2_session_del(session->ng);
    http2_repeat_deinit(&session->repeat);
    free(session);
}

static void report_unfinished_headers(struct http2_session *session)
{
    const struct http2_frames *frames = &session->frames;
    if (!http2_frames_in_block(frames)) {
        return;
    }

    session->options.pool->holds_secrets = true; /* the header that is not whole may be a token */
    if (frames->blocks == session->blocks_reported) {
        return;
    }
    session->blocks_reported = frames->blocks;
    if (session->events->on_unfinished_headers != NULL) {
        session->events->on_unfinished_headers(session->data);
    }
}

qvt_status http2_session_receive(struct http2_session *session, qvt_slice bytes)
{
    if (bytes.len == 0) {
        return QVT_OK;
    }

    QVT_TRY(ensure_ng(session));
    int result = http2_session_feed(session, bytes);
    if (nghttp2_session_want_write(session->ng)) {
        http2_session_notify_output(session);
    }

    if (result == 0) {
        report_unfinished_headers(session);
        return QVT_OK;
    }
    if (session->calmed) {
        return QVT_UNAVAILABLE;
    }
    switch (result) {
    case NGHTTP2_ERR_NOMEM:
    case NGHTTP2_ERR_CALLBACK_FAILURE: return QVT_NO_MEMORY;
    case NGHTTP2_ERR_FLOODED: return QVT_UNAVAILABLE;
    default: return QVT_INVALID_ARGUMENT;
    }
}

/* nghttp2 cannot add debug data to the GOAWAY that announces a stop. If the bytes are such a GOAWAY, this adds it to
 * the output with `why` as debug data, and returns true. */
static bool add_announcement(struct http2_output *output, const uint8_t *bytes, size_t len, const char *why)
{
    static const uint8_t any_id[] = {0x7f, 0xff, 0xff, 0xff};
    enum { GOAWAY_LEN = HTTP2_FRAME_HEAD_LEN + 8 };
    if (len != GOAWAY_LEN || bytes[3] != NGHTTP2_GOAWAY ||
        memcmp(bytes + HTTP2_FRAME_HEAD_LEN, any_id, sizeof(any_id)) != 0) {
        return false;
    }

    uint8_t frame[GOAWAY_LEN];
    memcpy(frame, bytes, sizeof(frame));
    frame[2] = (uint8_t)(frame[2] + strlen(why));
    http2_output_add(output, frame, sizeof(frame));
    http2_output_add(output, why, strlen(why));
    return true;
}

static qvt_status fill_output(struct http2_session *session, struct http2_output *output)
{
    while (session->ng != NULL && http2_output_has_room(output)) {
        const uint8_t *bytes = NULL;
        ssize_t len = nghttp2_session_mem_send(session->ng, &bytes);
        if (len < 0) {
            return QVT_NO_MEMORY;
        }
        if (len == 0) {
            break;
        }

        if (session->stop_why[0] == '\0' || !add_announcement(output, bytes, (size_t)len, session->stop_why)) {
            http2_output_add(output, bytes, (size_t)len);
        }
    }
    return QVT_OK;
}

qvt_status http2_session_send(struct http2_session *session, struct http2_output *output)
{
    qvt_status status = QVT_OK;
    session->output = output;

    if (session->stop_due) {
        /* Not earlier: the GOAWAY must include calls that a client sent right behind its answer to the PING. */
        session->stop_due = false;
        status = http2_session_goaway(session, HTTP2_NO_ERROR, qvt_slice_text(session->stop_why));
    }
    if (status == QVT_OK) {
        status = fill_output(session, output);
    }

    session->output = NULL;
    session->output_notified = false;
    http2_session_detach_ended(session);
    return status;
}

bool http2_session_wants_send(const struct http2_session *session)
{
    return session->ng != NULL && (session->stop_due || nghttp2_session_want_write(session->ng) != 0);
}

bool http2_session_is_done(const struct http2_session *session)
{
    return session->ng != NULL && nghttp2_session_want_read(session->ng) == 0 &&
           nghttp2_session_want_write(session->ng) == 0;
}

bool http2_session_in_headers(const struct http2_session *session)
{
    return http2_frames_in_block(&session->frames);
}

bool http2_session_is_ready(const struct http2_session *session)
{
    return session->ready;
}

size_t http2_session_queued(const struct http2_session *session)
{
    return session->queued;
}

uint64_t http2_session_sent(const struct http2_session *session)
{
    return session->sent;
}

size_t http2_session_backlog(const struct http2_session *session)
{
    enum { FRAME_COST = 192 }; /* what nghttp2 keeps of a small frame */
    size_t frames = session->ng == NULL ? 0 : nghttp2_session_get_outbound_queue_size(session->ng);
    return session->queued + frames * FRAME_COST;
}

/* Notifies the owner after a frame of the connection itself was submitted. For such frames, each failure of nghttp2
 * means that there is no memory. */
static qvt_status notify_submitted(struct http2_session *session, int result)
{
    http2_session_notify_output(session);
    return result == 0 ? QVT_OK : QVT_NO_MEMORY;
}

qvt_status http2_session_ping(struct http2_session *session)
{
    QVT_TRY(ensure_ng(session));
    return notify_submitted(session, nghttp2_submit_ping(session->ng, NGHTTP2_FLAG_NONE, (const uint8_t *)"qvt live"));
}

qvt_status http2_session_announce_stop(struct http2_session *session, const char *why)
{
    QVT_TRY(ensure_ng(session));
    QVT_ASSERT(strlen(why) <= STOP_WHY_MAX);
    session->stop_why = why;
    session->ping_after_goaway = true;
    return notify_submitted(session, nghttp2_submit_shutdown_notice(session->ng));
}

qvt_status http2_session_stop(struct http2_session *session)
{
    QVT_TRY(ensure_ng(session));
    session->stop_due = true;
    http2_session_notify_output(session);
    return QVT_OK;
}

qvt_status http2_session_goaway(struct http2_session *session, uint32_t code, qvt_slice debug)
{
    QVT_TRY(ensure_ng(session));
    int32_t last_id = nghttp2_session_get_last_proc_stream_id(session->ng);
    return notify_submitted(
        session, nghttp2_submit_goaway(session->ng, NGHTTP2_FLAG_NONE, last_id, code, debug.data, debug.len));
}

void http2_session_calm(struct http2_session *session, const char *debug)
{
    session->calmed = true;
    /* Without memory for the GOAWAY, the connection is closed without it. */
    (void)!http2_session_goaway(session, HTTP2_ENHANCE_YOUR_CALM, qvt_slice_text(debug));
}
