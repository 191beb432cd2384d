/* A call of a client, from its start to on_end.
 *
 * The call opens a stream at once if the channel is ready, and otherwise waits for it. Received messages go to
 * on_message, or into a stash while the caller holds the call. on_end runs exactly once, and never inside a function
 * that the caller called.
 *
 * If the server refuses the stream before it has begun the call, the call is sent once more. A deadline, a cancel, a
 * corrupt answer or a lost connection ends the call with a status of our own. */
#include "rpc/call/client_call.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/secrets.h"
#include "base/utf8.h"
#include "rpc/wire/details.h"
#include "rpc/wire/gzip.h"
#include "rpc/wire/timeout.h"

/* ---- ending ---- */

/* Frees the call once its ending is reported and its stream is closed. */
static void client_call_release(qvt_rpc_client_call *call)
{
    if (!call->end_reported || call->stream.session != NULL) {
        return;
    }

    list_remove(&call->sibling);
    list_remove(&call->link);
    list_remove(&call->todo);
    if (call->channel->closing) {
        channel_soon(call->channel);
    }

    http2_stream_deinit(&call->stream);
    metadata_list_deinit(&call->metadata);
    buf_deinit(&call->replay);
    buf_deinit(&call->stash);
    buf_deinit(&call->inflated);
    frame_decoder_deinit(&call->decoder);
    client_response_deinit(&call->response);
    free(call);
}

/* The status and message of the call win over those inside the details, which may be cut or differ. */
static void fill_error(const struct client_ending *ending, struct details *out)
{
    if (ending->details.len == 0 || details_read(out, buf_slice(&ending->details)) != QVT_OK) {
        qvt_error_clear(&out->error);
    }
    if (ending->status == QVT_OK) {
        qvt_error_clear(&out->error);
    } else if (ending->text.len > 0) {
        utf8_show(buf_slice(&ending->text), UTF8_LINES, out->error.message, sizeof(out->error.message));
    }

    secrets_mask(out->error.message);
    out->error.status = ending->status;
}

/* Calls on_end of a call that is over, and releases it. */
static void client_call_report_end(qvt_rpc_client_call *call)
{
    struct details details;
    const struct client_ending *ending = &call->response.ending;
    call->end_reported = true;
    list_remove(&call->todo);

    fill_error(ending, &details);
    const qvt_rpc_result result = {&details.error, buf_slice(&ending->details), &call->response.trailing.view,
                                   buf_slice(&ending->text)};
    if (call->callbacks.on_end != NULL) {
        call->callbacks.on_end(call, &result, call->data);
    }

    client_call_release(call);
}

/* RFC 9113 §8.1: a client that has the whole answer may stop sending, and NO_ERROR says that nothing is wrong. If
 * there is no memory for the reset, the stream lasts as long as its connection, so the connection is retired. */
static void reset_stream(qvt_rpc_client_call *call)
{
    http2_stream_drop(&call->stream);
    if (http2_stream_reset(&call->stream, call->server_done ? HTTP2_NO_ERROR : HTTP2_CANCEL) != QVT_OK) {
        channel_conn_retire(call->conn);
    }
}

/* Marks the call as over, and resets its stream unless both sides have ended it. response.ending must be set. */
static void mark_call_ended(qvt_rpc_client_call *call)
{
    call->over = true;
    list_remove(&call->link);
    net_timer_stop(&call->channel->runtime->loop->timers, &call->deadline);
    if (call->stream.session != NULL && !(call->server_done && call->stream.local_ended)) {
        reset_stream(call);
    }
}

static void schedule_work(qvt_rpc_client_call *call)
{
    list_remove(&call->todo);
    list_push_back(&call->channel->todo, &call->todo);
    channel_soon(call->channel);
}

void client_call_fail(qvt_rpc_client_call *call, qvt_status status, const char *format, ...)
{
    char text[QVT_ERROR_MESSAGE_MAX];
    va_list arguments;
    if (call->over) {
        return;
    }

    va_start(arguments, format);
    (void)utf8_vformat(text, sizeof(text), format, arguments);
    va_end(arguments);

    client_ending_set(&call->response.ending, status, "%s", text);
    mark_call_ended(call);
    schedule_work(call);
}

/* ---- sending ---- */

enum { OWN_HEADERS = 11, REPLAY_MAX = 256 * 1024 };

static struct http2_header kept_header(const char *name, const char *value)
{
    return (struct http2_header){qvt_slice_text(name), qvt_slice_text(value), true};
}

/* A deadline that has passed meanwhile is sent as 0: the server then refuses what our own timer is about to end. */
static size_t format_timeout(const qvt_rpc_client_call *call, char out[TIMEOUT_TEXT_MAX])
{
    uint64_t now = net_timer_now_ms();
    uint64_t left = call->deadline_ms > now ? call->deadline_ms - now : 0;
    return timeout_format((int64_t)left * 1000000, out);
}

/* The order is that of grpc PROTOCOL-HTTP2 "Request-Headers". */
static size_t fill_headers(struct http2_header *headers, const qvt_rpc_client_call *call,
                           char timeout[TIMEOUT_TEXT_MAX])
{
    size_t count = 0;
    headers[count++] = kept_header(":method", "POST");
    headers[count++] = kept_header(":scheme", call->channel->setup.tls == NULL ? "http" : "https");
    headers[count++] = kept_header(":path", call->method->path);
    headers[count++] = kept_header(":authority", call->channel->endpoints[call->channel->endpoint].text);
    headers[count++] = kept_header("te", "trailers");

    if (call->deadline_ms != 0) {
        qvt_slice text = qvt_slice_make(timeout, format_timeout(call, timeout));
        headers[count++] = (struct http2_header){qvt_slice_text("grpc-timeout"), text, false};
    }

    headers[count++] = kept_header("content-type", "application/grpc");
    if (call->gzip_out) {
        headers[count++] = kept_header("grpc-encoding", "gzip");
    }
    headers[count++] = kept_header("grpc-accept-encoding", "identity,gzip");
    headers[count++] = kept_header("user-agent", call->channel->user_agent);

    for (size_t i = 0; i < call->metadata.view.count; i++) {
        const qvt_rpc_metadata_entry *entry = &call->metadata.view.entries[i];
        headers[count++] = (struct http2_header){entry->name, entry->value, false};
    }
    return count;
}

static qvt_status open_stream(qvt_rpc_client_call *call)
{
    char timeout[TIMEOUT_TEXT_MAX];
    struct http2_header headers[OWN_HEADERS + HTTP2_HEADERS_MAX];
    struct channel_conn *conn = call->channel->current;
    if (call->metadata.view.count > HTTP2_HEADERS_MAX) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    size_t count = fill_headers(headers, call, timeout);
    QVT_TRY(http2_stream_open(&call->stream, conn->net.session, headers, count));

    call->conn = conn;
    channel_conn_begin_call(conn);
    call->attempts++;
    return QVT_OK;
}

/* The call is not tried again. */
static void client_forget_replay(qvt_rpc_client_call *call)
{
    call->replayable = false;
    buf_deinit(&call->replay);
}

/* What was sent is kept for a second attempt, unless it is too much. */
static void limit_replay(qvt_rpc_client_call *call)
{
    if (!call->replayable || call->replay.len > REPLAY_MAX) {
        client_forget_replay(call);
    }
}

static qvt_status send_queued_messages(qvt_rpc_client_call *call)
{
    if (call->replay.len > 0) {
        QVT_TRY(http2_stream_send_bytes(&call->stream, buf_slice(&call->replay)));
    }
    if (call->half_closed) {
        return http2_stream_end(&call->stream);
    }
    return QVT_OK;
}

qvt_status client_call_open(qvt_rpc_client_call *call)
{
    QVT_TRY(open_stream(call));
    list_remove(&call->link);
    if (send_queued_messages(call) != QVT_OK) {
        client_call_fail(call, QVT_NO_MEMORY, "out of memory");
    }
    limit_replay(call);
    return QVT_OK;
}

/* Appends the message in its form on the wire. */
static qvt_status add_message(struct buf *out, qvt_slice message, bool compress)
{
    uint8_t prefix[FRAME_PREFIX_LEN];
    if (compress) {
        return gzip_frame(out, &message, 1);
    }

    frame_write_prefix(prefix, false, message.len);
    QVT_TRY(buf_append(out, prefix, sizeof(prefix)));
    return buf_append_slice(out, message);
}

qvt_status qvt_rpc_client_call_send(qvt_rpc_client_call *call, qvt_slice message)
{
    if (call->over || call->server_done) {
        return QVT_CANCELLED;
    }
    if (call->half_closed) {
        return QVT_FAILED_PRECONDITION;
    }
    if (message.len > UINT32_MAX) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    struct buf *replay = &call->replay;
    size_t kept = replay->len;
    qvt_status status = add_message(replay, message, call->compress);
    if (status == QVT_OK && call->conn != NULL) {
        status = http2_stream_send_bytes(&call->stream, qvt_slice_make(replay->data + kept, replay->len - kept));
    }

    if (status != QVT_OK) {
        replay->len = kept;
    } else if (call->conn != NULL) {
        limit_replay(call);
    }
    return status;
}

void qvt_rpc_client_call_compress(qvt_rpc_client_call *call, bool on)
{
    call->compress = on && call->gzip_out;
}

size_t qvt_rpc_client_call_queued(const qvt_rpc_client_call *call)
{
    if (call->over) {
        return 0;
    }
    return call->conn != NULL ? call->stream.queue.size : call->replay.len;
}

void qvt_rpc_client_call_half_close(qvt_rpc_client_call *call)
{
    if (call->over || call->half_closed) {
        return;
    }
    call->half_closed = true;
    if (call->conn != NULL && http2_stream_end(&call->stream) != QVT_OK) {
        client_call_fail(call, QVT_NO_MEMORY, "out of memory");
    }
}

/* ---- receiving ---- */

static qvt_rpc_client_call *call_of(struct http2_stream *stream)
{
    return LIST_ENTRY(stream, qvt_rpc_client_call, stream);
}

qvt_status client_on_header(struct http2_stream *stream, qvt_slice name, qvt_slice value)
{
    qvt_rpc_client_call *call = call_of(stream);
    if (call->over) {
        return QVT_OK;
    }
    return client_response_parse_field(&call->response, name, value);
}

void client_on_headers(struct http2_stream *stream, bool end)
{
    qvt_rpc_client_call *call = call_of(stream);
    if (call->over) {
        return;
    }
    if (stream->headers_too_large) {
        client_call_fail(call, QVT_RESOURCE_EXHAUSTED, "the server's headers are too large");
        return;
    }

    enum client_block block = client_response_block(&call->response, end);
    if (block == CLIENT_BLOCK_FOREIGN) {
        mark_call_ended(call);
        client_call_report_end(call);
    }
    if (block != CLIENT_BLOCK_INITIAL) {
        return;
    }

    client_forget_replay(call); /* the server has processed the call */
    if (call->callbacks.on_initial != NULL) {
        call->callbacks.on_initial(call, &call->response.initial.view, call->data);
    }
}

/* `fault` is the error's message if the status is INTERNAL. */
static void fail_decoding(qvt_rpc_client_call *call, qvt_status status, const char *fault)
{
    if (status == QVT_RESOURCE_EXHAUSTED) {
        client_call_fail(call, status, "the server's message is larger than %u bytes",
                         call->channel->options.max_message_bytes);
    } else {
        client_call_fail(call, status, "%s", status == QVT_NO_MEMORY ? "out of memory" : fault);
    }
}

/* False: the call has failed. */
static bool inflate_message(qvt_rpc_client_call *call)
{
    if (!call->response.gzip) {
        client_call_fail(call, QVT_INTERNAL, "the server's message is compressed with something else than gzip");
        return false;
    }

    buf_clear(&call->inflated);
    qvt_slice packed = buf_slice(&call->decoder.message);
    qvt_status status = gzip_inflate(&call->inflated, packed, call->channel->options.max_message_bytes);
    if (status != QVT_OK) {
        fail_decoding(call, status, "the server's compressed message is corrupt");
    }
    return status == QVT_OK;
}

static void deliver_message(qvt_rpc_client_call *call)
{
    bool is_packed = frame_decoder_is_compressed(&call->decoder);
    if (is_packed && !inflate_message(call)) {
        return;
    }

    call->response.messages++;
    if (call->callbacks.on_message != NULL) {
        call->callbacks.on_message(call, buf_slice(is_packed ? &call->inflated : &call->decoder.message), call->data);
    }
}

bool qvt_rpc_client_call_came_compressed(const qvt_rpc_client_call *call)
{
    return frame_decoder_is_compressed(&call->decoder);
}

/* Delivers messages from the front of `bytes` until the call is held or over. */
static void deliver_messages(qvt_rpc_client_call *call, qvt_slice *bytes)
{
    call->feeding = true;
    while (bytes->len > 0 && !call->held && !call->over) {
        bool whole = false;
        qvt_status status = frame_decoder_feed(&call->decoder, bytes, &whole);
        if (status != QVT_OK) {
            fail_decoding(call, status, "the server's message has a bad prefix");
        } else if (whole) {
            deliver_message(call);
        }
    }
    call->feeding = false;
}

static void consume_window(qvt_rpc_client_call *call, size_t count)
{
    if (count > 0 && call->stream.session != NULL && http2_stream_consume(&call->stream, count) != QVT_OK) {
        client_call_fail(call, QVT_NO_MEMORY, "out of memory");
    }
}

void client_on_data(struct http2_stream *stream, qvt_slice bytes)
{
    qvt_rpc_client_call *call = call_of(stream);
    size_t len = bytes.len;
    if (call->over) {
        return;
    }

    if (call->stash.len == 0 && !call->feeding) {
        deliver_messages(call, &bytes);
    }
    consume_window(call, len - bytes.len);

    if (bytes.len > 0 && !call->over && buf_append_slice(&call->stash, bytes) != QVT_OK) {
        client_call_fail(call, QVT_NO_MEMORY, "out of memory");
    }
}

static void finish(qvt_rpc_client_call *call)
{
    client_response_finish(&call->response, call->method->kind, frame_decoder_is_inside(&call->decoder));
    mark_call_ended(call);
}

/* Delivers stashed data. */
static void client_feed_stash(qvt_rpc_client_call *call)
{
    qvt_slice rest = buf_slice(&call->stash);
    deliver_messages(call, &rest);

    size_t taken = call->stash.len - rest.len;
    buf_drop_front(&call->stash, taken);
    consume_window(call, taken);

    if (call->server_done && call->stash.len == 0 && !call->over) {
        finish(call);
        client_call_report_end(call);
    }
}

void client_on_end(struct http2_stream *stream)
{
    qvt_rpc_client_call *call = call_of(stream);
    call->server_done = true;
    if (call->over || call->stash.len > 0) {
        return;
    }
    finish(call);
    client_call_report_end(call);
}

void client_on_drain(struct http2_stream *stream)
{
    qvt_rpc_client_call *call = call_of(stream);
    if (!call->over && call->callbacks.on_drain != NULL) {
        call->callbacks.on_drain(call, call->data);
    }
}

/* Whether the call can safely be sent again: the server refused the stream, and no part of an answer came. */
static bool may_try_again(const qvt_rpc_client_call *call, uint32_t code)
{
    return code == HTTP2_REFUSED_STREAM && call->replayable && !call->response.started && call->attempts < 2 &&
           !call->channel->closing;
}

static void try_again(qvt_rpc_client_call *call)
{
    http2_stream_recycle(&call->stream, 0);
    client_response_reset(&call->response);
    list_push_back(&call->channel->waiting, &call->link);
    channel_soon(call->channel);
}

static qvt_status status_of_reset(const qvt_rpc_client_call *call, uint32_t code)
{
    if (call->channel->expects_proxy && code == HTTP2_INTERNAL_ERROR) {
        return QVT_UNAVAILABLE;
    }
    return mapping_from_http2(code);
}

/* The stream ended without an END_STREAM of the server. */
static void set_broken_ending(qvt_rpc_client_call *call, const struct channel_conn *conn, uint32_t code)
{
    struct client_ending *ending = &call->response.ending;
    if (conn->lost != NULL || conn->closed) {
        client_ending_set(ending, QVT_UNAVAILABLE, "the connection to %s ended: %s", conn->endpoint->text,
                          conn->lost == NULL ? "closed" : conn->lost);
    } else if (code == HTTP2_CANCEL && call->deadline_ms != 0 && net_timer_now_ms() >= call->deadline_ms) {
        client_ending_set(ending, QVT_DEADLINE_EXCEEDED, "the deadline passed");
    } else {
        client_ending_set(ending, status_of_reset(call, code), "the server reset the stream with %s",
                          mapping_http2_name(code));
    }
}

void client_on_close(struct http2_stream *stream, uint32_t code)
{
    qvt_rpc_client_call *call = call_of(stream);
    struct channel_conn *conn = call->conn;
    call->conn = NULL;
    QVT_ASSERT(conn->streams > 0);
    conn->streams--;
    if (conn->streams == 0 && conn->retired) {
        channel_soon(call->channel);
    }

    if (call->over || call->server_done) {
        client_call_release(call);
        return;
    }
    if (may_try_again(call, code)) {
        try_again(call);
        return;
    }

    set_broken_ending(call, conn, code);
    mark_call_ended(call);
    client_call_report_end(call);
}

/* ---- starting, holding and cancelling ---- */

void client_call_work(qvt_rpc_client_call *call)
{
    list_remove(&call->todo);
    if (call->over) {
        client_call_report_end(call);
    } else if (!call->held) {
        client_feed_stash(call);
    }
}

void qvt_rpc_client_call_hold(qvt_rpc_client_call *call)
{
    call->held = true;
}

void qvt_rpc_client_call_resume(qvt_rpc_client_call *call)
{
    call->held = false;
    if (!call->over && !call->feeding && call->stash.len > 0) {
        schedule_work(call);
    }
}

void qvt_rpc_client_call_cancel(qvt_rpc_client_call *call)
{
    client_call_fail(call, QVT_CANCELLED, "cancelled by the caller");
}

static void on_deadline(struct net_timer *timer)
{
    qvt_rpc_client_call *call = LIST_ENTRY(timer, qvt_rpc_client_call, deadline);
    client_call_fail(call, QVT_DEADLINE_EXCEEDED, "the deadline passed");
}

static qvt_status apply_options(qvt_rpc_client_call *call, const qvt_rpc_call_options *given)
{
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    runtime_read_options(&options, sizeof(options), given);
    call->wait_for_ready = options.wait_for_ready;
    call->gzip_out = options.compress;
    call->compress = options.compress;

    const qvt_rpc_metadata *shared = &call->channel->metadata.view;
    for (size_t i = 0; i < shared->count; i++) {
        QVT_TRY(metadata_list_add(&call->metadata, shared->entries[i].name, shared->entries[i].value));
    }
    for (size_t i = 0; i < options.metadata.count; i++) {
        QVT_TRY(runtime_add_metadata(&call->metadata, &options.metadata.entries[i]));
    }

    if (options.timeout_ms > 0) {
        call->deadline.on_due = on_deadline;
        call->deadline_ms = net_timer_now_ms() + options.timeout_ms;
        net_timer_start(&call->channel->runtime->loop->timers, &call->deadline, options.timeout_ms);
    }
    return QVT_OK;
}

/* Frees a call without calling on_end. */
static void discard(qvt_rpc_client_call *call)
{
    mark_call_ended(call);
    call->end_reported = true;
    client_call_release(call);
}

static qvt_status new_call(qvt_rpc_client_call **out, qvt_rpc_channel *channel, const qvt_rpc_method *method,
                           const qvt_rpc_call_options *options, const qvt_rpc_client_callbacks *callbacks, void *data)
{
    if (channel->closing) {
        return QVT_UNAVAILABLE;
    }

    qvt_rpc_client_call *call = calloc(1, sizeof(*call));
    if (call == NULL) {
        return QVT_NO_MEMORY;
    }

    http2_stream_init(&call->stream);
    call->channel = channel;
    list_push_back(&channel->calls, &call->sibling);
    list_init(&call->link);
    list_init(&call->todo);
    call->method = method;
    call->callbacks = *callbacks;
    call->data = data;
    call->replayable = true;
    call->response.expects_proxy = channel->expects_proxy;
    frame_decoder_init(&call->decoder, channel->options.max_message_bytes);

    qvt_status status = apply_options(call, options);
    if (status != QVT_OK) {
        discard(call);
        return status;
    }

    *out = call;
    return QVT_OK;
}

/* A connection that takes no new streams is about to be replaced, so the call waits for the next one. */
static qvt_status launch(qvt_rpc_client_call *call)
{
    qvt_status status = QVT_UNAVAILABLE;
    if (channel_is_ready(call->channel)) {
        status = client_call_open(call);
    }

    if (status == QVT_UNAVAILABLE) {
        list_push_back(&call->channel->waiting, &call->link);
        channel_soon(call->channel);
        return QVT_OK;
    }
    if (status != QVT_OK) {
        discard(call);
    }
    return status;
}

qvt_status qvt_rpc_client_call_start(qvt_rpc_client_call **out, qvt_rpc_channel *channel, const qvt_rpc_method *method,
                                     const qvt_rpc_call_options *options, const qvt_rpc_client_callbacks *callbacks,
                                     void *data)
{
    QVT_TRY(new_call(out, channel, method, options, callbacks, data));
    return launch(*out);
}

qvt_status qvt_rpc_client_call_unary(qvt_rpc_client_call **out, qvt_rpc_channel *channel, const qvt_rpc_method *method,
                                     qvt_slice request, const qvt_rpc_call_options *options,
                                     const qvt_rpc_client_callbacks *callbacks, void *data)
{
    QVT_TRY(new_call(out, channel, method, options, callbacks, data));
    qvt_status status = qvt_rpc_client_call_send(*out, request);
    if (status != QVT_OK) {
        discard(*out);
        return status;
    }

    qvt_rpc_client_call_half_close(*out);
    return launch(*out);
}
