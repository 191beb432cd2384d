/* What an HTTP/2 session receives.
 *
 * Received bytes go to nghttp2, whose callbacks become the session's events. The session looks at each frame's head
 * first, for two reasons: nghttp2 ignores some frames that RFC 9113 forbids, and a header block that repeats need
 * not be decoded again (repeat.h).
 *
 * A forbidden frame resets its stream or ends the connection. Frames that carry nothing are counted, and the owner
 * is asked when they are too many. Headers that are too large fail only their call. */
#include <string.h>

#include "base/minmax.h"
#include "rpc/http2/pool.h"
#include "rpc/http2/session_private.h"
#include "rpc/wire/metadata.h"

/* ---- the callbacks of nghttp2 ---- */

/* A header list may have this many times the limit, however few bytes it has on the wire. */
enum { HEADERS_BOMB = 4 };

/* Beyond that, it may be twice as large as its bytes on the wire, because Huffman coding saves less than half. So many
 * bytes of a block count. */
enum { HEADERS_EXPANSION = 2, BLOCK_BYTES_COUNTED = 256 * 1024 };

static int fail_connection(struct http2_session *session, uint32_t code)
{
    return nghttp2_session_terminate_session(session->ng, code) == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int reset_stream(struct http2_session *session, int32_t id, uint32_t code)
{
    return nghttp2_submit_rst_stream(session->ng, NGHTTP2_FLAG_NONE, id, code) == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

/* Ends the connection if this kind of frame has come too often. */
static int judge_noise(struct http2_session *session, enum http2_noise kind)
{
    uint32_t limit = session->options.noise_limits[kind];
    if (limit == 0 || session->noise[kind] <= limit) {
        return 0;
    }

    if (session->events->on_noise(session->data, kind)) {
        memset(session->noise, 0, sizeof(session->noise));
        return 0;
    }
    return NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int count_noise(struct http2_session *session, enum http2_noise kind)
{
    session->noise[kind]++;
    return judge_noise(session, kind);
}

/* DATA can also consist of padding only. */
static bool is_empty(const nghttp2_frame_hd *head)
{
    enum { PADDED_MIN = 256 };
    size_t least = (head->flags & NGHTTP2_FLAG_PADDED) != 0 ? PADDED_MIN : 0;
    return head->length <= least && (head->flags & NGHTTP2_FLAG_END_STREAM) == 0;
}

/* After the peer has ended a stream, only PRIORITY, WINDOW_UPDATE and RST_STREAM may follow (RFC 9113 §5.1). nghttp2
 * ignores all frames of streams that are over, because they may have been sent before our own reset arrived. */
static int judge_frame_on_ended_stream(struct http2_session *session, int32_t id)
{
    for (size_t i = 0; i < HTTP2_ENDED_KEPT && id <= session->ended_highest; i++) {
        if (session->ended[i].id != id) {
            continue;
        }
        if (session->ended[i].by_reset) {
            return reset_stream(session, id, NGHTTP2_STREAM_CLOSED);
        }
        return fail_connection(session, NGHTTP2_STREAM_CLOSED);
    }
    return 0;
}

/* A client must not open a stream whose id is below one that it has used (RFC 9113 §5.1.1). nghttp2 ignores such a
 * frame, because the stream may have been open before. */
static int judge_headers(struct http2_session *session, int32_t id)
{
    if (id >= session->skipped_low && id <= session->skipped_high) {
        return fail_connection(session, NGHTTP2_PROTOCOL_ERROR);
    }
    if (id <= session->last_id) {
        return judge_frame_on_ended_stream(session, id);
    }
    return 0;
}

/* Whether http2_judge_frame has to see this DATA before nghttp2 does. It need not if the stream begins in the same
 * bytes, because nghttp2 then does not ignore the DATA. last_id is the id of the last request that came before the
 * bytes. was_reset says that there is an RST_STREAM among the bytes. */
static bool http2_data_needs_judge(const nghttp2_frame_hd *head, int32_t last_id, bool was_reset)
{
    return head->stream_id <= last_id || was_reset || is_empty(head);
}

/* Checks a frame that has begun. nghttp2 does not report DATA that it ignores, so the session looks for DATA itself.
 * Returns 0, or NGHTTP2_ERR_CALLBACK_FAILURE if the connection has to end. */
static int http2_judge_frame(struct http2_session *session, const nghttp2_frame_hd *head)
{
    int result = 0;
    if (head->type == NGHTTP2_HEADERS) {
        result = judge_headers(session, head->stream_id);
    } else if (head->type == NGHTTP2_DATA && head->stream_id != 0) {
        result = judge_frame_on_ended_stream(session, head->stream_id);
    }
    if (result != 0) {
        return result;
    }

    switch (head->type) {
    case NGHTTP2_DATA:
        if (is_empty(head)) {
            return count_noise(session, HTTP2_NOISE_EMPTY_DATA);
        }
        return judge_noise(session, HTTP2_NOISE_RESET);
    case NGHTTP2_HEADERS: return judge_noise(session, HTTP2_NOISE_RESET);
    case NGHTTP2_RST_STREAM: return count_noise(session, HTTP2_NOISE_RESET);
    case NGHTTP2_SETTINGS: return count_noise(session, HTTP2_NOISE_SETTINGS);
    case NGHTTP2_PING: return count_noise(session, HTTP2_NOISE_PING);
    case NGHTTP2_WINDOW_UPDATE: return count_noise(session, HTTP2_NOISE_WINDOW_UPDATE);
    default: return count_noise(session, HTTP2_NOISE_PRIORITY);
    }
}

static int on_begin_frame(nghttp2_session *ng, const nghttp2_frame_hd *head, void *data)
{
    (void)ng;
    struct http2_session *session = data;
    if (head->type == NGHTTP2_DATA) {
        return 0;
    }

    if (head->type == NGHTTP2_HEADERS) {
        session->block_bytes = head->length;
    } else if (head->type == NGHTTP2_CONTINUATION) {
        session->block_bytes = min_size(session->block_bytes + head->length, BLOCK_BYTES_COUNTED);
    }
    return http2_judge_frame(session, head);
}

/* A header list that is too large fails only its call. But a few bytes that expand to a huge list are an attack
 * on the processor, and end the connection. */
static int judge_size(struct http2_session *session, const struct http2_stream *stream)
{
    const size_t tolerated =
        HEADERS_BOMB * (size_t)session->options.max_header_bytes + HEADERS_EXPANSION * session->block_bytes;
    const bool is_bomb = stream->header_bytes > tolerated;
    if (!is_bomb || session->events->on_bomb == NULL) {
        return 0;
    }
    session->events->on_bomb(session->data);
    return NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int deliver_field(struct http2_session *session, struct http2_stream *stream, qvt_slice name, qvt_slice value)
{
    stream->header_bytes += (uint32_t)(name.len + value.len + HTTP2_FIELD_OVERHEAD);
    if (stream->header_bytes > session->options.max_header_bytes) {
        stream->headers_too_large = true;
        return judge_size(session, stream);
    }

    value = metadata_trim(value);
    if (session->repeating) {
        http2_repeat_add(&session->repeat, name, value);
    }
    qvt_status status = session->events->on_header(stream, name, value);
    return status == QVT_OK ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static bool is_known_block(const struct http2_session *session)
{
    return session->repeating && session->repeat.state == HTTP2_REPEAT_KNOWN;
}

/* Delivers the stored fields of a repeated block. nghttp2 has got only the short block. */
static int deliver_known_fields(struct http2_session *session, struct http2_stream *stream)
{
    const qvt_rpc_metadata *fields = &session->repeat.fields.view;
    qvt_status status = QVT_OK;
    stream->header_bytes = session->repeat.header_bytes;
    for (size_t i = 0; i < fields->count && status == QVT_OK; i++) {
        status = session->events->on_header(stream, fields->entries[i].name, fields->entries[i].value);
    }
    return status == QVT_OK ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static int begin_request(struct http2_session *session, int32_t id)
{
    if (session->events->on_request == NULL) {
        /* nghttp2 reports requests to a client too, although servers must not send them. */
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    }

    if (id > session->last_id + 2) {
        session->skipped_low = session->last_id + 1;
        session->skipped_high = id - 1;
    }
    session->last_id = id;

    struct http2_stream *stream = session->events->on_request(session->data);
    session->receiving = stream;
    if (stream == NULL) {
        return reset_stream(session, id, NGHTTP2_REFUSED_STREAM);
    }

    http2_stream_attach(stream, session, id);
    nghttp2_session_set_stream_user_data(session->ng, id, stream);
    session->recent = stream;
    if (is_known_block(session)) {
        return deliver_known_fields(session, stream);
    }
    return 0;
}

static int on_begin_headers(nghttp2_session *ng, const nghttp2_frame *frame, void *data)
{
    (void)ng;
    struct http2_session *session = data;
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        return begin_request(session, frame->hd.stream_id);
    }

    session->receiving = http2_session_find(session, frame->hd.stream_id);
    if (session->receiving != NULL) {
        session->receiving->header_bytes = 0;
    }
    return 0;
}

static int on_header(nghttp2_session *ng, const nghttp2_frame *frame, const uint8_t *name, size_t name_len,
                     const uint8_t *value, size_t value_len, uint8_t flags, void *data)
{
    (void)ng;
    (void)frame;
    (void)flags;

    struct http2_session *session = data;
    struct http2_stream *stream = session->receiving;
    qvt_slice field = qvt_slice_make(name, name_len);
    if (is_known_block(session)) {
        return 0;
    }

    if (qvt_slice_equal(field, qvt_slice_text("authorization"))) {
        session->options.pool->holds_secrets = true;
    }
    if (stream == NULL) {
        return 0;
    }
    return deliver_field(session, stream, field, qvt_slice_make(value, value_len));
}

static int on_data_chunk(nghttp2_session *ng, uint8_t flags, int32_t id, const uint8_t *bytes, size_t len, void *data)
{
    (void)ng;
    struct http2_session *session = data;
    session->unconsumed += len;
    struct http2_stream *stream = http2_session_find(session, id);
    if (stream == NULL) {
        return 0;
    }

    /* The end is recorded before the frame is whole, because the window of an ending stream needs no update. */
    stream->remote_ended = stream->remote_ended || (flags & NGHTTP2_FLAG_END_STREAM) != 0;
    session->events->on_data(stream, qvt_slice_make(bytes, len));
    return 0;
}

/* Handles a complete HEADERS or DATA frame. */
static void receive_content(struct http2_session *session, const nghttp2_frame_hd *head)
{
    bool is_headers = head->type == NGHTTP2_HEADERS;
    bool end = (head->flags & NGHTTP2_FLAG_END_STREAM) != 0;
    struct http2_stream *stream = session->receiving;
    if (!is_headers) {
        stream = http2_session_find(session, head->stream_id);
    }
    session->receiving = NULL;
    if (stream == NULL) {
        return;
    }

    if (is_headers && session->repeating && !stream->headers_too_large) {
        http2_repeat_finish(&session->repeat, stream->header_bytes);
    }
    if (is_headers) {
        session->events->on_headers(stream, end);
    }

    if (end) {
        stream->remote_ended = true;
        session->events->on_end(stream);
    }
}

static void receive_settings(struct http2_session *session, const nghttp2_frame *frame)
{
    if (session->ready || (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0) {
        return;
    }
    session->ready = true;
    if (session->events->on_settings != NULL) {
        session->events->on_settings(session->data);
    }
}

static void receive_ping(struct http2_session *session, const nghttp2_frame *frame)
{
    const struct http2_events *events = session->events;
    bool is_ack = (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0;
    if (is_ack && events->on_ping_ack != NULL) {
        events->on_ping_ack(session->data, memcmp(frame->ping.opaque_data, HTTP2_STOP_PING, 8) == 0);
    } else if (!is_ack && events->on_ping != NULL) {
        events->on_ping(session->data);
    }
}

/* nghttp2 holds back requests for which the server has no room yet. After a GOAWAY it never sends them, but closes them
 * only when other streams end. They are the newest streams, because requests leave in the order of their ids. */
static void refuse_unsent(struct http2_session *session)
{
    while (!list_is_empty(&session->streams)) {
        struct http2_stream *stream = LIST_ENTRY(session->streams.prev, struct http2_stream, open);
        if (nghttp2_session_find_stream(session->ng, stream->id) != NULL ||
            http2_stream_reset(stream, HTTP2_CANCEL) != QVT_OK ||
            nghttp2_session_set_stream_user_data(session->ng, stream->id, NULL) != 0) {
            return;
        }
        http2_stream_detach(stream, HTTP2_REFUSED_STREAM);
    }
}

static void receive_goaway(struct http2_session *session, const nghttp2_goaway *goaway)
{
    if (session->events->on_goaway != NULL) {
        session->events->on_goaway(session->data, goaway->last_stream_id, goaway->error_code,
                                   qvt_slice_make(goaway->opaque_data, goaway->opaque_data_len));
    }
    if (session->role == HTTP2_CLIENT) {
        refuse_unsent(session);
    }
}

static int on_frame_recv(nghttp2_session *ng, const nghttp2_frame *frame, void *data)
{
    (void)ng;
    struct http2_session *session = data;
    struct http2_stream *stream = NULL;
    switch (frame->hd.type) {
    case NGHTTP2_HEADERS:
    case NGHTTP2_DATA: receive_content(session, &frame->hd); break;
    case NGHTTP2_RST_STREAM:
        stream = http2_session_find(session, frame->hd.stream_id);
        if (stream != NULL) {
            stream->reset_received = true;
        }
        break;
    case NGHTTP2_SETTINGS: receive_settings(session, frame); break;
    case NGHTTP2_PING: receive_ping(session, frame); break;
    case NGHTTP2_GOAWAY: receive_goaway(session, &frame->goaway); break;
    default: break;
    }

    return session->calmed ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

static int on_stream_close(nghttp2_session *ng, int32_t id, uint32_t code, void *data)
{
    (void)ng;
    struct http2_session *session = data;
    struct http2_stream *stream = http2_session_find(session, id);
    if (stream == NULL) {
        return 0;
    }

    if (session->role == HTTP2_SERVER && (stream->reset_received || stream->remote_ended)) {
        uint32_t at = session->ended_count++ % HTTP2_ENDED_KEPT;
        session->ended[at].id = id;
        session->ended[at].by_reset = stream->reset_received;
        session->ended_highest = max_int(id, session->ended_highest);
    }

    stream->close_code = stream->refused ? HTTP2_REFUSED_STREAM : code;
    if (session->output == NULL) {
        http2_stream_detach(stream, stream->close_code);
        return 0;
    }

    /* The session is sending, so on_close waits until the end of http2_session_send. */
    session->recent = NULL; /* nghttp2 does not find the stream any more */
    list_remove(&stream->open);
    list_push_back(&session->over, &stream->open);
    return 0;
}

void http2_receive_callbacks(nghttp2_session_callbacks *callbacks)
{
    nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks, on_begin_frame);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data_chunk);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame_recv);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
}

/* ---- giving bytes to nghttp2 ---- */

static int give_to_nghttp2(struct http2_session *session, const uint8_t *bytes, size_t len)
{
    ssize_t taken = nghttp2_session_mem_recv(session->ng, bytes, len);
    return taken < 0 ? (int)taken : 0;
}

/* Gives nghttp2 the bytes from *fed up to `end`. 0, or a fatal error. */
static int feed(struct http2_session *session, qvt_slice bytes, size_t *fed, size_t end)
{
    if (end <= *fed) {
        return 0;
    }
    size_t from = *fed;
    *fed = end;
    return give_to_nghttp2(session, bytes.data + from, end - from);
}

/* Gives nghttp2 the frame with the short block instead of its own. */
static int feed_short(struct http2_session *session, const uint8_t *head)
{
    const struct http2_repeat *repeat = &session->repeat;
    uint8_t frame[HTTP2_FRAME_HEAD_LEN + HTTP2_REPEAT_SHORT_MAX];
    memcpy(frame, head, HTTP2_FRAME_HEAD_LEN);
    frame[0] = frame[1] = 0;
    frame[2] = repeat->short_len;
    memcpy(frame + HTTP2_FRAME_HEAD_LEN, repeat->short_block, sizeof(repeat->short_block));
    return give_to_nghttp2(session, frame, HTTP2_FRAME_HEAD_LEN + (size_t)repeat->short_len);
}

/* Handles a HEADERS frame whose head ends at `at`. */
static int feed_headers(struct http2_session *session, const nghttp2_frame_hd *head, qvt_slice bytes, size_t *fed,
                        size_t at)
{
    /* One frame with nothing but the block: no padding, no priority. */
    bool is_plain = (head->flags | NGHTTP2_FLAG_END_STREAM) == (NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM);
    if (!is_plain || at < HTTP2_FRAME_HEAD_LEN || head->length > bytes.len - at) {
        http2_repeat_forget(&session->repeat);
        return 0;
    }

    enum http2_repeat_state state = http2_repeat_match(&session->repeat, qvt_slice_make(bytes.data + at, head->length));
    if (state == HTTP2_REPEAT_NEW) {
        return 0;
    }

    int result = feed(session, bytes, fed, at - HTTP2_FRAME_HEAD_LEN);
    session->repeating = true;
    if (result == 0 && state == HTTP2_REPEAT_KNOWN) {
        *fed = at + head->length;
        result = feed_short(session, bytes.data + at - HTTP2_FRAME_HEAD_LEN);
    } else if (result == 0) {
        result = feed(session, bytes, fed, at + head->length);
    }
    session->repeating = false;
    return result;
}

/* Handles DATA whose head ends at `at`. The frame is judged before nghttp2 gets its head, because the head of an
 * empty frame may end the stream. */
static int judge_and_feed_data(struct http2_session *session, const nghttp2_frame_hd *head, qvt_slice bytes,
                               size_t *fed, size_t at)
{
    int result = feed(session, bytes, fed, at < HTTP2_FRAME_HEAD_LEN ? 0 : at - HTTP2_FRAME_HEAD_LEN);
    if (result != 0) {
        return result;
    }
    return http2_judge_frame(session, head);
}

static int give_window_back(struct http2_session *session)
{
    size_t consumed = session->unconsumed;
    session->unconsumed = 0;
    if (consumed == 0) {
        return 0;
    }
    return nghttp2_session_consume_connection(session->ng, consumed);
}

int http2_session_feed(struct http2_session *session, qvt_slice bytes)
{
    const int32_t last_id = session->last_id;
    size_t fed = 0;
    size_t at = 0;
    int result = 0;
    bool was_reset = false;

    while (at < bytes.len && result == 0) {
        const nghttp2_frame_hd *head = http2_frames_next(&session->frames, bytes, &at);
        if (head == NULL) {
            continue;
        }

        was_reset = was_reset || head->type == NGHTTP2_RST_STREAM;
        if (head->type == NGHTTP2_HEADERS && session->role == HTTP2_SERVER) {
            result = feed_headers(session, head, bytes, &fed, at);
        } else if (head->type == NGHTTP2_DATA && http2_data_needs_judge(head, last_id, was_reset)) {
            result = judge_and_feed_data(session, head, bytes, &fed, at);
        }
    }

    if (result == 0) {
        result = feed(session, bytes, &fed, bytes.len);
    }
    if (result != 0) {
        return result;
    }
    return give_window_back(session);
}
