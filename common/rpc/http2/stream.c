/* The streams of an HTTP/2 session, and what they send.
 *
 * Headers go to nghttp2 at once. Messages wait in the stream's queue until nghttp2 asks for data, and then move to
 * the output without a copy in nghttp2. Trailers or END_STREAM follow when the queue is empty. The owner gets
 * on_close when the stream is over.
 *
 * A header block that is too large is refused before anything is sent. A fatal error of nghttp2 is NO_MEMORY. Its
 * other errors concern a stream that is over, which on_close reports. */
#include "base/check.h"
#include "base/minmax.h"
#include "rpc/http2/session_private.h"

/* ---- the callbacks of nghttp2 that send ---- */

static void end_data(struct http2_stream *stream, uint32_t *flags)
{
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    const struct http2_events *events = stream->session->events;
    if (events->on_trailers != NULL && !stream->local_ended) {
        events->on_trailers(stream);
    }
    if (stream->local_ended || stream->reset_sent) {
        *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    }
    stream->local_ended = true;
}

/* Where nghttp2 gets a stream's data from: source.ptr is the stream. */
static ssize_t http2_stream_read(nghttp2_session *ng, int32_t id, uint8_t *bytes, size_t len, uint32_t *flags,
                                 nghttp2_data_source *source, void *data)
{
    (void)ng;
    (void)id;
    (void)bytes;
    (void)data;

    struct http2_stream *stream = source->ptr;
    if (!http2_output_has_room(stream->session->output)) {
        return NGHTTP2_ERR_PAUSE;
    }

    stream->session->recent = stream;
    size_t count = min_size(len, stream->queue.size);
    if (count == 0 && !stream->end_wanted) {
        stream->data_deferred = true;
        return NGHTTP2_ERR_DEFERRED;
    }

    if (count > 0) {
        *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    }
    if (count == stream->queue.size && stream->end_wanted) {
        end_data(stream, flags);
    } else if (count == stream->queue.size) {
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        stream->session->emptied = stream;
    }
    return (ssize_t)count;
}

static int http2_stream_offer(struct http2_stream *stream);

/* The DATA frame that was sent has emptied its stream's queue, and nghttp2 has dropped the data source. That is
 * cheaper than a source that is asked in vain. Offers a new source if there is more to send. */
static int renew_source(struct http2_session *session)
{
    struct http2_stream *stream = session->emptied;
    session->emptied = NULL;
    stream->data_started = false;
    bool more = stream->queue.size > 0 || (stream->end_wanted && !stream->local_ended);
    if (more) {
        return http2_stream_offer(stream);
    }
    return 0;
}

/* A client may answer a DATA frame with a WINDOW_UPDATE for the stream, one for the connection, and a PING to
 * measure the connection. These frames do not count as noise. A response without DATA allows them too, because gRPC's
 * own clients send a WINDOW_UPDATE with each call, even if it is refused. */
static void allow_answers(uint32_t noise[HTTP2_NOISE_COUNT])
{
    uint32_t *updates = &noise[HTTP2_NOISE_WINDOW_UPDATE];
    uint32_t *pings = &noise[HTTP2_NOISE_PING];
    *updates -= min_u32(*updates, 2);
    *pings -= min_u32(*pings, 1);
}

static int on_send_data(nghttp2_session *ng, nghttp2_frame *frame, const uint8_t *head, size_t len,
                        nghttp2_data_source *source, void *data)
{
    (void)ng;
    (void)frame;

    struct http2_session *session = data;
    struct http2_stream *stream = source->ptr;
    http2_output_add(session->output, head, HTTP2_FRAME_HEAD_LEN);
    http2_queue_move(&stream->queue, len, session->output);
    session->queued -= len;
    session->sent += len;
    allow_answers(session->noise);

    if (stream->queue.size == 0 && !stream->end_wanted && session->events->on_drain != NULL) {
        session->events->on_drain(stream);
    }
    if (session->events->on_sent != NULL) {
        session->events->on_sent(session->data);
    }
    return 0;
}

static int send_waiting_reset(struct http2_session *session, int32_t id)
{
    struct http2_stream *stream = http2_session_find(session, id);
    if (stream == NULL || !stream->reset_after_end) {
        return 0;
    }

    stream->reset_after_end = false;
    session->resets_waiting--;
    return nghttp2_submit_rst_stream(session->ng, NGHTTP2_FLAG_NONE, id, stream->reset_code);
}

/* HEADERS or DATA were sent. */
static int after_content(struct http2_session *session, const nghttp2_frame_hd *head)
{
    if (session->resets_waiting > 0 && (head->flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        int result = send_waiting_reset(session, head->stream_id);
        if (result != 0 && nghttp2_is_fatal(result)) {
            return result;
        }
    }

    if (session->emptied != NULL && head->type == NGHTTP2_DATA) {
        return renew_source(session);
    }
    return 0;
}

static void on_reset_sent(struct http2_session *session, uint32_t code)
{
    /* Resets that the peer provokes count like its own. */
    if (code != HTTP2_NO_ERROR && code != HTTP2_CANCEL && code != HTTP2_INTERNAL_ERROR) {
        session->noise[HTTP2_NOISE_RESET]++;
    }
    if (code == HTTP2_REFUSED_STREAM && session->events->on_refused != NULL) {
        session->events->on_refused(session->data);
    }
}

static int on_frame_send(nghttp2_session *ng, const nghttp2_frame *frame, void *data)
{
    struct http2_session *session = data;
    int result = 0;
    if (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) {
        session->answered = true;
        result = after_content(session, &frame->hd);
    } else if (frame->hd.type == NGHTTP2_RST_STREAM) {
        on_reset_sent(session, frame->rst_stream.error_code);
    } else if (session->ping_after_goaway && frame->hd.type == NGHTTP2_GOAWAY) {
        session->ping_after_goaway = false;
        result = nghttp2_submit_ping(ng, NGHTTP2_FLAG_NONE, HTTP2_STOP_PING);
    }

    return result != 0 && nghttp2_is_fatal(result) ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

/* A request that nghttp2 can no longer send has not started, so it counts as refused. */
static int on_frame_not_send(nghttp2_session *ng, const nghttp2_frame *frame, int error, void *data)
{
    (void)ng;
    (void)error;
    struct http2_session *session = data;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        struct http2_stream *stream = http2_session_find(session, frame->hd.stream_id);
        if (stream != NULL && !stream->reset_sent) {
            stream->refused = true;
        }
    }
    return 0;
}

/* The code that sends frames and the code that ends calls do not fit into the processor's cache together. So the
 * session first sends all frames, and then reports the streams that ended with them. */
void http2_session_detach_ended(struct http2_session *session)
{
    while (!list_is_empty(&session->over)) {
        struct http2_stream *stream = LIST_ENTRY(session->over.next, struct http2_stream, open);
        http2_stream_detach(stream, stream->close_code);
    }
}

bool http2_session_take_answered(struct http2_session *session)
{
    bool answered = session->answered;
    session->answered = false;
    return answered;
}

void http2_send_callbacks(nghttp2_session_callbacks *callbacks)
{
    nghttp2_session_callbacks_set_send_data_callback(callbacks, on_send_data);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_send);
    nghttp2_session_callbacks_set_on_frame_not_send_callback(callbacks, on_frame_not_send);
}

/* ---- streams ---- */

/* nghttp2 drops a longer header block without an error, and the peer would wait for it for ever. */
enum { BLOCK_BYTES_MAX = 64 * 1024 };

void http2_stream_init(struct http2_stream *stream)
{
    *stream = (struct http2_stream){.id = -1, .queue = HTTP2_QUEUE_INIT};
    list_init(&stream->open);
}

void http2_stream_deinit(struct http2_stream *stream)
{
    QVT_ASSERT(stream->session == NULL);
    http2_queue_deinit(&stream->queue);
}

void http2_stream_recycle(struct http2_stream *stream, size_t keep_cap)
{
    QVT_ASSERT(stream->session == NULL);
    http2_queue_clear(&stream->queue, keep_cap);
    *stream = (struct http2_stream){.id = -1, .queue = stream->queue};
    list_init(&stream->open);
}

void http2_stream_attach(struct http2_stream *stream, struct http2_session *session, int32_t id)
{
    QVT_ASSERT(stream->session == NULL);
    stream->session = session;
    stream->id = id;
    list_push_back(&session->streams, &stream->open);
}

void http2_stream_detach(struct http2_stream *stream, uint32_t code)
{
    struct http2_session *session = stream->session;
    if (stream->reset_after_end) {
        session->resets_waiting--;
    }
    if (stream->queue.size > 0) {
        http2_stream_drop(stream);
    }

    list_remove(&stream->open);
    stream->session = NULL;
    if (session->receiving == stream) {
        session->receiving = NULL;
    }
    if (session->recent == stream) {
        session->recent = NULL;
    }
    if (session->emptied == stream) {
        session->emptied = NULL;
    }

    session->events->on_close(stream, code);
}

static qvt_status convert_headers(nghttp2_nv *out, const struct http2_header *headers, size_t count)
{
    if (count > HTTP2_HEADERS_MAX) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    size_t total = 0;
    for (size_t i = 0; i < count; i++) {
        total += headers[i].name.len + headers[i].value.len + HTTP2_FIELD_OVERHEAD;
        /* nghttp2 takes both as mutable and only reads them. */
        union {
            const uint8_t *given;
            uint8_t *taken;
        } name = {headers[i].name.data}, value = {headers[i].value.data};
        out[i].name = name.taken;
        out[i].namelen = headers[i].name.len;
        out[i].value = value.taken;
        out[i].valuelen = headers[i].value.len;
        out[i].flags =
            headers[i].kept ? NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE : NGHTTP2_NV_FLAG_NONE;
    }

    return total > BLOCK_BYTES_MAX ? QVT_RESOURCE_EXHAUSTED : QVT_OK;
}

qvt_status http2_stream_open(struct http2_stream *stream, struct http2_session *session,
                             const struct http2_header *headers, size_t count)
{
    nghttp2_nv fields[HTTP2_HEADERS_MAX];
    QVT_TRY(convert_headers(fields, headers, count));

    nghttp2_data_provider provider = {.source = {.ptr = stream}, .read_callback = http2_stream_read};
    if (!nghttp2_session_check_request_allowed(session->ng)) {
        return QVT_UNAVAILABLE;
    }
    int32_t id = nghttp2_submit_request(session->ng, NULL, fields, count, &provider, stream);
    if (id < 0) {
        return id == NGHTTP2_ERR_NOMEM ? QVT_NO_MEMORY : QVT_UNAVAILABLE;
    }

    http2_stream_attach(stream, session, id);
    stream->headers_sent = true;
    stream->data_started = true;
    http2_session_notify_output(session);
    return QVT_OK;
}

qvt_status http2_stream_respond(struct http2_stream *stream, const struct http2_header *headers, size_t count, bool end)
{
    QVT_ASSERT(stream->session != NULL && !stream->headers_sent);
    nghttp2_nv fields[HTTP2_HEADERS_MAX];
    QVT_TRY(convert_headers(fields, headers, count));

    stream->headers_sent = true;
    stream->local_ended = end;
    if (end) {
        allow_answers(stream->session->noise);
    }

    uint8_t flags = end ? NGHTTP2_FLAG_END_STREAM : NGHTTP2_FLAG_NONE;
    int result = nghttp2_submit_headers(stream->session->ng, flags, stream->id, NULL, fields, count, NULL);
    http2_session_notify_output(stream->session);
    return http2_session_check(result);
}

qvt_status http2_stream_trailers(struct http2_stream *stream, const struct http2_header *headers, size_t count)
{
    QVT_ASSERT(stream->session != NULL && stream->headers_sent && !stream->local_ended);
    nghttp2_nv fields[HTTP2_HEADERS_MAX];
    QVT_TRY(convert_headers(fields, headers, count));

    stream->local_ended = true;
    int result = nghttp2_submit_trailer(stream->session->ng, stream->id, fields, count);
    http2_session_notify_output(stream->session);
    return http2_session_check(result);
}

/* Tells nghttp2 that the stream has data or its end to send. Returns nghttp2's result. */
static int http2_stream_offer(struct http2_stream *stream)
{
    nghttp2_session *ng = stream->session->ng;
    int result = 0;
    if (!stream->data_started) {
        nghttp2_data_provider provider = {.source = {.ptr = stream}, .read_callback = http2_stream_read};
        result = nghttp2_submit_data(ng, NGHTTP2_FLAG_END_STREAM, stream->id, &provider);
        stream->data_started = result == 0;
    } else if (stream->data_deferred) {
        result = nghttp2_session_resume_data(ng, stream->id);
        stream->data_deferred = result != 0;
    }

    http2_session_notify_output(stream->session);
    return result;
}

static size_t begin_sending(const struct http2_stream *stream)
{
    QVT_ASSERT(stream->session != NULL && stream->headers_sent && !stream->end_wanted);
    return stream->queue.size;
}

/* `before` is the queue's size before the message was added, and `added` is the result of adding it. */
static qvt_status finish_sending(struct http2_stream *stream, size_t before, qvt_status added)
{
    QVT_TRY(added);
    stream->session->queued += stream->queue.size - before;
    return http2_session_check(http2_stream_offer(stream));
}

qvt_status http2_stream_send(struct http2_stream *stream, const qvt_slice *parts, size_t part_count)
{
    size_t before = begin_sending(stream);
    return finish_sending(stream, before, http2_queue_add_message(&stream->queue, parts, part_count));
}

qvt_status http2_stream_send_blob(struct http2_stream *stream, qvt_blob *message)
{
    size_t before = begin_sending(stream);
    return finish_sending(stream, before, http2_queue_add_blob(&stream->queue, message));
}

qvt_status http2_stream_send_parts(struct http2_stream *stream, const qvt_blob_part *parts, size_t part_count)
{
    size_t before = begin_sending(stream);
    return finish_sending(stream, before, http2_queue_add_parts(&stream->queue, parts, part_count));
}

qvt_status http2_stream_send_bytes(struct http2_stream *stream, qvt_slice bytes)
{
    size_t before = begin_sending(stream);
    return finish_sending(stream, before, http2_queue_add_bytes(&stream->queue, bytes));
}

qvt_status http2_stream_end(struct http2_stream *stream)
{
    QVT_ASSERT(stream->session != NULL && stream->headers_sent && !stream->local_ended);
    stream->end_wanted = true;

    const struct http2_events *events = stream->session->events;
    if (stream->queue.size == 0 && events->on_trailers != NULL) {
        /* Without DATA to go with, the trailers need not wait to be asked for. */
        events->on_trailers(stream);
        if (stream->local_ended) {
            return QVT_OK;
        }
    }

    return http2_session_check(http2_stream_offer(stream));
}

void http2_stream_drop(struct http2_stream *stream)
{
    stream->session->queued -= stream->queue.size;
    http2_queue_clear(&stream->queue, stream->queue.bytes.cap);
}

void http2_stream_reset_when_sent(struct http2_stream *stream, uint32_t code)
{
    QVT_ASSERT(stream->session != NULL);
    if (!stream->reset_after_end) {
        stream->session->resets_waiting++;
    }
    stream->reset_after_end = true;
    stream->reset_code = code;
}

bool http2_stream_is_sent(const struct http2_stream *stream)
{
    return nghttp2_session_get_stream_local_close(stream->session->ng, stream->id) == 1;
}

qvt_status http2_stream_reset(struct http2_stream *stream, uint32_t code)
{
    QVT_ASSERT(stream->session != NULL);
    if (stream->reset_sent) {
        return QVT_OK;
    }

    stream->reset_sent = true;
    int result = nghttp2_submit_rst_stream(stream->session->ng, NGHTTP2_FLAG_NONE, stream->id, code);
    http2_session_notify_output(stream->session);
    return http2_session_check(result);
}

qvt_status http2_stream_consume(struct http2_stream *stream, size_t count)
{
    if (stream->session == NULL || stream->remote_ended || count == 0) {
        return QVT_OK;
    }

    int result = nghttp2_session_consume_stream(stream->session->ng, stream->id, count);
    /* nghttp2 decides whether a WINDOW_UPDATE is due. */
    if (nghttp2_session_want_write(stream->session->ng)) {
        http2_session_notify_output(stream->session);
    }
    return http2_session_check(result);
}
