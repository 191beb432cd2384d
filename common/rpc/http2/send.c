/* What a session sends: the callbacks of nghttp2 that fetch data, and those for frames that have left. */
#include "rpc/http2/session_private.h"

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

ssize_t http2_stream_read(nghttp2_session *ng, int32_t id, uint8_t *bytes, size_t len, uint32_t *flags,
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
    size_t count = len < stream->queue.size ? len : stream->queue.size;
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

/* The DATA frame that was sent left its stream without data. nghttp2 has forgotten the data source, which is cheaper than
 * to be asked in vain. */
static int renew_source(struct http2_session *session)
{
    struct http2_stream *stream = session->emptied;
    session->emptied = NULL;
    stream->data_started = false;
    bool more = stream->queue.size > 0 || (stream->end_wanted && !stream->local_ended);
    return more ? http2_stream_offer(stream) : 0;
}

/* A client may answer a DATA frame with a WINDOW_UPDATE for the stream, one for the connection, and a PING that
 * measures. */
static void allow_answers(uint32_t noise[HTTP2_NOISE_COUNT])
{
    uint32_t *updates = &noise[HTTP2_NOISE_WINDOW_UPDATE];
    uint32_t *pings = &noise[HTTP2_NOISE_PING];
    *updates -= *updates < 2 ? *updates : 2;
    *pings -= *pings < 1 ? 0 : 1;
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
    return session->emptied != NULL && head->type == NGHTTP2_DATA ? renew_source(session) : 0;
}

static void note_reset(struct http2_session *session, uint32_t code)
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
        note_reset(session, frame->rst_stream.error_code);
    } else if (session->ping_after_goaway && frame->hd.type == NGHTTP2_GOAWAY) {
        session->ping_after_goaway = false;
        result = nghttp2_submit_ping(ng, NGHTTP2_FLAG_NONE, HTTP2_STOP_PING);
    }
    return result != 0 && nghttp2_is_fatal(result) ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

/* A request that cannot leave any more provably did not start. */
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

/* The code that sends frames and the code that ends calls do not fit into the processor's cache together. So the session
 * first sends all frames, and then tells of the streams that ended with them. */
void http2_session_tell_over(struct http2_session *session)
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
