#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/percent.h"
#include "rpc/call/server_private.h"
#include "rpc/wire/details.h"

#define LITERAL(text)                                                                                                  \
    {                                                                                                                  \
        (const uint8_t *)(text), sizeof(text) - 1                                                                      \
    }

enum {
    STATUS_FIELDS = 3,
    HEAD_FIELDS = 2,
    DETAILS_MAX = 32 * 1024, /* as text: longer trailers could not be sent */
    LINGER_MS = 1000,
    DISCARD_MAX = 64 * 1024 /* bytes of a request that nobody reads */
};

static const struct http2_header head[HEAD_FIELDS] = {
    {LITERAL(":status"), LITERAL("200"), true},
    {LITERAL("content-type"), LITERAL("application/grpc"), true},
};

/* The texts are not copied: they live in the call, which outlives its stream. */
static size_t put_metadata(struct http2_header *out, const struct metadata_list *list)
{
    for (size_t i = 0; i < list->view.count; i++) {
        out[i] = (struct http2_header){list->view.entries[i].name, list->view.entries[i].value, true};
    }
    return list->view.count;
}

static size_t put_status(struct http2_header *out, const qvt_rpc_server_call *call)
{
    size_t count = 0;
    const uint8_t *text = call->status_text.data;
    size_t message_len = call->status_message_len;
    size_t details_len = call->status_text.len - message_len;
    out[count++] =
        (struct http2_header){LITERAL("grpc-status"), qvt_slice_text(mapping_to_grpc_text(call->status)), true};
    if (message_len > 0) {
        out[count++] = (struct http2_header){LITERAL("grpc-message"), qvt_slice_make(text, message_len), true};
    }
    if (details_len > 0) {
        out[count++] = (struct http2_header){LITERAL("grpc-status-details-bin"),
                                             qvt_slice_make(text + message_len, details_len), true};
    }
    return count + put_metadata(out + count, &call->trailing);
}

qvt_status server_respond_headers(qvt_rpc_server_call *call)
{
    if (call->stream.headers_sent) {
        return QVT_OK;
    }
    struct http2_header fields[HEAD_FIELDS + 1 + SERVER_METADATA_MAX];
    memcpy(fields, head, sizeof(head));
    size_t count = HEAD_FIELDS;
    if (call->flags.compress) {
        call->flags.gzip_out = true;
        fields[count++] = (struct http2_header){LITERAL("grpc-encoding"), LITERAL("gzip"), true};
    }
    count += put_metadata(fields + count, &call->initial);
    return http2_stream_respond(&call->stream, fields, count, false);
}

static qvt_status respond_trailers_only(qvt_rpc_server_call *call)
{
    struct http2_header fields[HEAD_FIELDS + STATUS_FIELDS + SERVER_METADATA_MAX];
    memcpy(fields, head, sizeof(head));
    size_t count = HEAD_FIELDS + put_status(fields + HEAD_FIELDS, call);
    return http2_stream_respond(&call->stream, fields, count, true);
}

/* Keeps the error as text. Without memory for the text, the client gets the code alone. Details that are too long are
 * left out. */
static void keep_status(qvt_rpc_server_call *call, const qvt_error *error, qvt_slice details)
{
    struct buf own = BUF_INIT;
    struct buf *text = &call->status_text;
    buf_clear(text);
    call->status_message_len = 0;
    call->status = error == NULL ? QVT_OK : error->status;
    if (error == NULL || percent_encode(text, qvt_slice_text(error->message)) != QVT_OK) {
        return;
    }
    call->status_message_len = text->len;
    if (details.len == 0 && details_are_needed(error) && details_write(&own, error) == QVT_OK) {
        details = buf_slice(&own);
    }
    if (base64_encode(text, details) != QVT_OK || text->len - call->status_message_len > DETAILS_MAX) {
        text->len = call->status_message_len;
    }
    buf_deinit(&own);
}

void server_respond_reset(qvt_rpc_server_call *call)
{
    if (http2_stream_reset(&call->stream, HTTP2_INTERNAL_ERROR) != QVT_OK) {
        net_conn_close_soon(&call->conn->net);
    }
}

/* Sends the end with what was kept. */
static void end(qvt_rpc_server_call *call)
{
    qvt_status status = QVT_OK;
    if (!call->stream.headers_sent && call->initial.view.count == 0) {
        status = respond_trailers_only(call);
    } else {
        status = server_respond_headers(call);
        status = status == QVT_OK ? http2_stream_end(&call->stream) : status;
    }
    if (status != QVT_OK) {
        server_respond_reset(call);
    }
}

static bool is_sending(const qvt_rpc_server_call *call)
{
    return call->stream.session != NULL && !call->stream.remote_ended && !call->stream.reset_sent;
}

void server_respond_end(qvt_rpc_server_call *call, const qvt_error *error, qvt_slice details)
{
    if (call->began_ns != 0) {
        call->took_ns = uv_hrtime() - call->began_ns;
    }
    call->flags.ended = true;
    keep_status(call, error, details);
    end(call);
    if (is_sending(call)) {
        http2_stream_reset_when_sent(&call->stream, HTTP2_NO_ERROR);
    }
}

static void end_linger(qvt_rpc_server_call *call)
{
    net_timer_stop(&call->server->runtime->loop->timers, &call->deadline);
    call->flags.lingering = false;
    if (call->stream.remote_ended) {
        return;
    }
    if (!http2_stream_is_sent(&call->stream)) {
        http2_stream_reset_when_sent(&call->stream, HTTP2_NO_ERROR);
    } else if (http2_stream_reset(&call->stream, HTTP2_NO_ERROR) != QVT_OK) {
        net_conn_close_soon(&call->conn->net);
    }
}

static void on_linger_due(struct net_timer *timer)
{
    end_linger(LIST_ENTRY(timer, qvt_rpc_server_call, deadline));
}

void server_respond_discard(qvt_rpc_server_call *call, size_t len)
{
    if (!call->flags.lingering) {
        return;
    }
    call->discarded += len;
    if (call->discarded > DISCARD_MAX) {
        end_linger(call);
    } else if (http2_stream_consume(&call->stream, len) != QVT_OK) {
        server_respond_reset(call);
    }
}

/* The answer is queued and the request is not whole. Clients that are reset while they send lose the answer. So the
 * server throws away what comes for a while, before it tells the client to stop. A client whose deadline has passed does
 * not wait for the answer. */
static void stop_request(qvt_rpc_server_call *call)
{
    if (!is_sending(call)) {
        return;
    }
    if (call->status == QVT_DEADLINE_EXCEEDED) {
        http2_stream_reset_when_sent(&call->stream, HTTP2_CANCEL);
        return;
    }
    call->flags.lingering = true;
    call->discarded = 0;
    call->deadline.on_due = on_linger_due;
    net_timer_start(&call->server->runtime->loop->timers, &call->deadline, LINGER_MS);
}

void server_respond_refuse(qvt_rpc_server_call *call, const qvt_error *error)
{
    net_timer_stop(&call->server->runtime->loop->timers, &call->deadline);
    list_remove(&call->waiting);
    if (call->stream.session != NULL && !call->stream.local_ended) {
        http2_stream_drop(&call->stream);
        call->flags.ended = true;
        keep_status(call, error, qvt_slice_make(NULL, 0));
        end(call);
        stop_request(call);
    }
    server_call_cancel(call);
}

void server_respond_abort(qvt_rpc_server_call *call, qvt_status status, const char *format, ...)
{
    char text[QVT_ERROR_MESSAGE_MAX];
    qvt_error error;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (void)qvt_error_set(&error, status, NULL, "%s", text);
    server_respond_refuse(call, &error);
}

void server_respond_plain(qvt_rpc_server_call *call, const char *http_status, const char *allowed, const char *text)
{
    const struct http2_header fields[] = {
        {LITERAL(":status"), qvt_slice_text(http_status), true},
        {LITERAL("content-type"), LITERAL("text/plain; charset=utf-8"), true},
        {LITERAL("allow"), qvt_slice_text(allowed), true},
    };
    call->flags.ended = true;
    call->flags.plain = true;
    if (http2_stream_respond(&call->stream, fields, allowed == NULL ? 2 : 3, false) != QVT_OK ||
        http2_stream_send_bytes(&call->stream, qvt_slice_text(text)) != QVT_OK ||
        http2_stream_end(&call->stream) != QVT_OK) {
        server_respond_reset(call);
    }
    stop_request(call);
}

void server_respond_trailers(struct http2_stream *stream)
{
    qvt_rpc_server_call *call = server_call_of(stream);
    if (call->flags.plain) {
        return;
    }
    struct http2_header fields[STATUS_FIELDS + SERVER_METADATA_MAX];
    size_t count = put_status(fields, call);
    if (http2_stream_trailers(stream, fields, count) != QVT_OK) {
        server_respond_reset(call);
    }
}
