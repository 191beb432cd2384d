/* A call of a server: its memory, its response, and the functions that handlers use.
 *
 * Calls come from a pool, so a steady flow of them needs no malloc. The handler sends headers and messages, and then
 * finishes the call, which sends the status. The call returns to the pool when its stream is closed and the handler
 * has finished it, in either order.
 *
 * If the server refuses a call while the client still sends, it discards the rest of the request for a while, so
 * that the client gets the status. If there is no memory for the response, the server resets the stream. If that
 * fails too, it closes the connection. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/minmax.h"
#include "base/percent.h"
#include "base/utf8.h"
#include "rpc/call/server_caller.h"
#include "rpc/call/server_private.h"
#include "rpc/net/socket.h"
#include "rpc/net/tls_names.h"
#include "rpc/wire/details.h"
#include "rpc/wire/gzip.h"

/* ---- the life of a call ---- */

enum {
    SPARE_MAX = 256,   /* calls kept for later */
    SPARE_LARGE = 32,  /* at most this many spare calls keep a large arena */
    KEEP_BYTES = 4096, /* a spare call keeps buffers up to this size */
};

static qvt_rpc_server_call *new_call(qvt_rpc_server *server)
{
    qvt_rpc_server_call *call = malloc(sizeof(*call));
    if (call == NULL) {
        return NULL;
    }

    *call = (qvt_rpc_server_call){.unary = {&server_call_carrier, 0, 0}, .server = server, .timeout_ns = -1};
    http2_stream_init(&call->stream);
    list_init(&call->waiting);
    list_init(&call->in_streams);
    frame_decoder_init(&call->decoder, server->options.max_message_bytes);
    arena_init(&call->arena, server->options.max_call_memory_bytes);
    return call;
}

qvt_rpc_server_call *server_call_take(struct server_conn *conn)
{
    qvt_rpc_server *server = conn->server;
    qvt_rpc_server_call *call = server->spare;
    if (call != NULL) {
        server->spare = call->next_spare;
        server->spare_count--;
    } else {
        call = new_call(server);
    }

    if (call != NULL) {
        call->conn = conn;
        conn->calls++;
        server->counters.calls_open++;
    }
    return call;
}

static void free_call(qvt_rpc_server_call *call)
{
    http2_stream_deinit(&call->stream);
    frame_decoder_deinit(&call->decoder);
    buf_deinit(&call->held_bytes);
    buf_deinit(&call->inflated);
    metadata_list_deinit(&call->metadata);
    metadata_list_deinit(&call->initial);
    metadata_list_deinit(&call->trailing);
    buf_deinit(&call->status_text);
    buf_deinit(&call->path);
    arena_deinit(&call->arena);
    free(call);
}

void server_call_free_spare(qvt_rpc_server *server)
{
    while (server->spare != NULL) {
        qvt_rpc_server_call *call = server->spare;
        server->spare = call->next_spare;
        free_call(call);
    }
}

static void clear_buf(struct buf *buf)
{
    buf_clear(buf);
    if (buf->cap > KEEP_BYTES) {
        buf_deinit(buf);
    }
}

/* Resets the call to the state that new_call gives it, but keeps small buffers. */
static void reset_call(qvt_rpc_server_call *call)
{
    http2_stream_recycle(&call->stream, KEEP_BYTES);
    frame_decoder_reset(&call->decoder, KEEP_BYTES);
    clear_buf(&call->held_bytes);
    clear_buf(&call->inflated);
    clear_buf(&call->status_text);
    clear_buf(&call->path);
    metadata_list_clear(&call->metadata);
    metadata_list_clear(&call->initial);
    metadata_list_clear(&call->trailing);

    if (call->arena.used > KEEP_BYTES && call->server->spare_count >= SPARE_LARGE) {
        arena_deinit(&call->arena);
    } else {
        arena_reset(&call->arena);
    }
    call->arena.cap = call->server->options.max_call_memory_bytes;

    call->unary.caller = 0;
    call->conn = NULL;
    call->method = NULL;
    call->context = NULL;
    call->status_message_len = 0;
    call->status = QVT_OK;
    call->timeout_ns = -1;
    call->began_ns = call->took_ns = 0;
    call->fault = SERVER_FAULT_NONE;
    call->flags = (struct server_call_flags){.is_post = false};
}

/* Gives the call back; neither the stream nor the handler needs it any more. */
static void server_call_release(qvt_rpc_server_call *call)
{
    qvt_rpc_server *server = call->server;
    struct server_conn *conn = call->conn;

    server_unfinished_count(call, 0);
    server_large_forget(call);
    list_remove(&call->in_streams);

    conn->calls--;
    conn->owes_nothing = false;
    conn->idle_since_ms = net_timer_loop_ms(server->runtime->uv);
    server->counters.calls_open--;

    if (server->spare_count < SPARE_MAX) {
        reset_call(call);
        call->next_spare = server->spare;
        server->spare = call;
        server->spare_count++;
    } else {
        free_call(call);
    }

    server_conn_release(conn);
    server_stop_check(server);
}

void server_call_cancel(qvt_rpc_server_call *call)
{
    struct server_call_flags *flags = &call->flags;
    if (!flags->dispatched || flags->finished || flags->cancelled) {
        return;
    }

    flags->cancelled = true;
    const struct server_method *method = call->method;
    if (method->handler.on_cancel != NULL) {
        method->handler.on_cancel(call, method->data);
    }
}

static qvt_status final_status(const qvt_rpc_server_call *call)
{
    if (!call->flags.ended) {
        return QVT_CANCELLED;
    }
    return call->flags.plain ? QVT_UNIMPLEMENTED : call->status;
}

static void report_end(const qvt_rpc_server_call *call)
{
    const qvt_rpc_server_options *options = &call->server->options;
    if (options->on_call_end == NULL || !call->flags.begun) {
        return;
    }

    const qvt_rpc_call_end end = {
        .call = call,
        .method = call->method == NULL ? NULL : call->method->method,
        .status = final_status(call),
        .message = qvt_slice_make(call->status_text.data, call->status_message_len),
        .took_us = call->took_ns == 0 ? UINT64_MAX : call->took_ns / 1000,
        .served = call->flags.dispatched,
    };
    options->on_call_end(options->data, &end);
}

void server_call_close(qvt_rpc_server_call *call)
{
    report_end(call);
    net_timer_stop(&call->server->runtime->loop->timers, &call->deadline);
    if (!call->flags.dispatched || call->flags.finished) {
        server_call_release(call);
        return;
    }
    server_call_cancel(call);
}

/* ---- the response ---- */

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

/* Sends the response's headers unless that was done. NO_MEMORY. */
static qvt_status server_respond_headers(qvt_rpc_server_call *call)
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

/* Resets a call for which there is no memory. If even that fails, the connection is closed. */
static void server_respond_reset(qvt_rpc_server_call *call)
{
    if (http2_stream_reset(&call->stream, HTTP2_INTERNAL_ERROR) != QVT_OK) {
        net_conn_close_soon(&call->conn->net);
    }
}

/* Sends the end of the response, with the status that keep_status has stored. */
static void send_end(qvt_rpc_server_call *call)
{
    qvt_status status = QVT_OK;
    if (!call->stream.headers_sent && call->initial.view.count == 0) {
        status = respond_trailers_only(call);
    } else {
        status = server_respond_headers(call);
        if (status == QVT_OK) {
            status = http2_stream_end(&call->stream);
        }
    }

    if (status != QVT_OK) {
        server_respond_reset(call);
    }
}

static bool is_client_sending(const qvt_rpc_server_call *call)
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
    send_end(call);
    if (is_client_sending(call)) {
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

/* The answer is queued, but the request is incomplete. Clients that are reset while they send lose the answer. So
 * the server discards the request's bytes for a while, before it tells the client to stop. A client whose deadline
 * has passed does not wait for the answer. */
static void stop_request(qvt_rpc_server_call *call)
{
    if (!is_client_sending(call)) {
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
        send_end(call);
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
    (void)utf8_vformat(text, sizeof(text), format, arguments);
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

/* ---- what handlers call ---- */

const qvt_rpc_metadata *qvt_rpc_server_call_metadata(const qvt_rpc_server_call *call)
{
    return &call->metadata.view;
}

uint64_t qvt_rpc_server_call_id(const qvt_rpc_server_call *call)
{
    return call->unary.id;
}

const char *qvt_rpc_server_call_peer(const qvt_rpc_server_call *call)
{
    return call->conn->net.peer;
}

const qvt_rpc_peer_names *qvt_rpc_server_call_peer_names(const qvt_rpc_server_call *call)
{
    return call->conn->names == NULL ? &tls_names_none : call->conn->names;
}

uint64_t qvt_rpc_server_call_time_left_ms(const qvt_rpc_server_call *call)
{
    if (call->timeout_ns < 0) {
        return UINT64_MAX;
    }
    /* Timers are due a millisecond late rather than early; the client's deadline is not. */
    uint64_t end_ms = call->deadline.due_ms - 1;
    uint64_t now_ms = net_timer_now_ms();
    return end_ms > now_ms ? end_ms - now_ms : 0;
}

void qvt_rpc_server_call_set_context(qvt_rpc_server_call *call, void *context)
{
    call->context = context;
}

void *qvt_rpc_server_call_context(const qvt_rpc_server_call *call)
{
    return call->context;
}

void *qvt_rpc_server_call_alloc(qvt_rpc_server_call *call, size_t size)
{
    return arena_alloc(&call->arena, size);
}

size_t server_caller_allow_memory(qvt_rpc_server_call *call, size_t bytes)
{
    call->arena.cap = max_size(call->arena.cap, bytes);
    return call->arena.cap;
}

static qvt_status add_metadata(struct metadata_list *list, const qvt_rpc_metadata_entry *entry)
{
    if (list->view.count == SERVER_METADATA_MAX) {
        return QVT_INVALID_ARGUMENT;
    }
    return runtime_add_metadata(list, entry);
}

qvt_status qvt_rpc_server_call_add_initial(qvt_rpc_server_call *call, const qvt_rpc_metadata_entry *entry)
{
    if (call->stream.headers_sent) {
        return QVT_FAILED_PRECONDITION;
    }
    return add_metadata(&call->initial, entry);
}

qvt_status qvt_rpc_server_call_add_trailing(qvt_rpc_server_call *call, const qvt_rpc_metadata_entry *entry)
{
    if (call->flags.ended) {
        return QVT_FAILED_PRECONDITION;
    }
    return add_metadata(&call->trailing, entry);
}

/* Whether the handler can still send to the client. */
static bool is_open(const qvt_rpc_server_call *call)
{
    return call->stream.session != NULL && !call->flags.ended;
}

qvt_status qvt_rpc_server_call_send_initial(qvt_rpc_server_call *call)
{
    if (!is_open(call)) {
        return QVT_OK;
    }
    return server_respond_headers(call);
}

static qvt_status begin_message(qvt_rpc_server_call *call)
{
    if (!is_open(call)) {
        return QVT_CANCELLED;
    }
    return server_respond_headers(call);
}

void qvt_rpc_server_call_compress(qvt_rpc_server_call *call, bool on)
{
    call->flags.compress = on && call->flags.accepts_gzip;
}

bool qvt_rpc_server_call_came_compressed(const qvt_rpc_server_call *call)
{
    return frame_decoder_is_compressed(&call->decoder);
}

static qvt_status send_compressed(qvt_rpc_server_call *call, const qvt_slice *parts, size_t part_count)
{
    struct buf message = BUF_INIT;
    qvt_status status = gzip_frame(&message, parts, part_count);
    if (status == QVT_OK) {
        status = http2_stream_send_bytes(&call->stream, buf_slice(&message));
    }
    buf_deinit(&message);
    return status;
}

qvt_status qvt_rpc_server_call_send(qvt_rpc_server_call *call, const qvt_slice *parts, size_t part_count)
{
    QVT_TRY(begin_message(call));
    if (call->flags.compress && call->flags.gzip_out) {
        return send_compressed(call, parts, part_count);
    }
    return http2_stream_send(&call->stream, parts, part_count);
}

qvt_status qvt_rpc_server_call_send_blob(qvt_rpc_server_call *call, qvt_blob *message)
{
    if (call->flags.compress) {
        qvt_slice whole = qvt_blob_slice(message);
        return qvt_rpc_server_call_send(call, &whole, 1);
    }
    QVT_TRY(begin_message(call));
    return http2_stream_send_blob(&call->stream, message);
}

qvt_status qvt_rpc_server_call_send_parts(qvt_rpc_server_call *call, const qvt_blob_part *parts, size_t part_count)
{
    QVT_TRY(begin_message(call));
    return http2_stream_send_parts(&call->stream, parts, part_count);
}

size_t qvt_rpc_server_call_queued(const qvt_rpc_server_call *call)
{
    return call->stream.queue.size;
}

void qvt_rpc_server_call_hold(qvt_rpc_server_call *call)
{
    call->flags.held = true;
}

void qvt_rpc_server_call_resume(qvt_rpc_server_call *call)
{
    if (call->flags.held) {
        call->flags.held = false;
        server_receive_resume(call);
    }
}

bool qvt_rpc_server_call_is_cancelled(const qvt_rpc_server_call *call)
{
    return call->flags.cancelled;
}

/* The deadline's timer starts when the server reads the request, which may be long after the request has arrived.
 * The request arrived no later than the last bytes of its connection. */
static bool has_given_up(const qvt_rpc_server_call *call, struct net_socket_peer peer)
{
    return peer.has_closed || (call->timeout_ns >= 0 && peer.silent_ms * INT64_C(1000000) > call->timeout_ns);
}

/* The connection caches the kernel's state of the socket for a millisecond. If the cached state says that the caller
 * has gone, the kernel is asked again. */
bool server_caller_has_gone(const qvt_rpc_server_call *call)
{
    if (call->flags.cancelled) {
        return true;
    }

    struct server_conn *conn = call->conn;
    const uint64_t now_ns = uv_hrtime();
    if (now_ns - conn->peer_asked_ns > 1000000 || has_given_up(call, conn->peer)) {
        conn->peer = net_socket_peer(conn->net.fd);
        conn->peer_asked_ns = now_ns;
    }
    return has_given_up(call, conn->peer);
}

bool server_caller_is_behind(const qvt_rpc_server_call *call)
{
    const struct http2_session *session = call->stream.session;
    return session != NULL && http2_session_queued(session) > call->server->options.max_queued_bytes / 2;
}

void qvt_rpc_server_call_finish(qvt_rpc_server_call *call, const qvt_error *error)
{
    qvt_rpc_server_call_finish_with_details(call, error, qvt_slice_make(NULL, 0));
}

void qvt_rpc_server_call_finish_with_details(qvt_rpc_server_call *call, const qvt_error *error, qvt_slice details)
{
    QVT_ASSERT(call->flags.dispatched && !call->flags.finished);
    call->flags.finished = true;

    server_large_forget(call); /* the client may take long to read the answer */
    server_receive_answered(call);

    if (call->stream.session == NULL) {
        server_call_release(call);
    } else if (!call->flags.ended) {
        server_respond_end(call, error, details);
    }
}

static qvt_status encode_status(struct buf *out, const qvt_error *error, const qvt_rpc_detail *details, size_t count)
{
    QVT_TRY(details_write_status(out, error));
    for (size_t i = 0; i < count; i++) {
        QVT_TRY(details_write_any(out, details[i].type_url, details[i].value));
    }
    return QVT_OK;
}

void qvt_rpc_server_call_finish_with(qvt_rpc_server_call *call, const qvt_error *error, const qvt_rpc_detail *details,
                                     size_t count)
{
    struct buf encoded = BUF_INIT;
    /* If there is no memory for the details, only the code and the message are sent. */
    if (count > 0 && encode_status(&encoded, error, details, count) != QVT_OK) {
        buf_clear(&encoded);
    }
    qvt_rpc_server_call_finish_with_details(call, error, buf_slice(&encoded));
    buf_deinit(&encoded);
}

void qvt_rpc_server_call_measure(qvt_rpc_server_call *call)
{
    if (call->server->options.on_call_end != NULL && call->began_ns == 0) {
        call->began_ns = uv_hrtime();
    }
}

qvt_rpc_unary *qvt_rpc_server_call_unary(qvt_rpc_server_call *call)
{
    return &call->unary;
}

static qvt_rpc_server_call *call_of(qvt_rpc_unary *unary)
{
    return LIST_ENTRY(unary, qvt_rpc_server_call, unary);
}

static void reply(qvt_rpc_unary *unary, const qvt_slice *parts, size_t part_count)
{
    qvt_rpc_server_call *call = call_of(unary);
    qvt_status status = qvt_rpc_server_call_send(call, parts, part_count);
    if (status == QVT_OK || status == QVT_CANCELLED) {
        qvt_rpc_server_call_finish(call, NULL);
        return;
    }

    qvt_error error;
    qvt_error_set(&error, status, NULL, "the answer could not be queued");
    qvt_rpc_server_call_finish(call, &error);
}

static void fail(qvt_rpc_unary *unary, const qvt_error *error)
{
    qvt_rpc_server_call_finish(call_of(unary), error);
}

static void *alloc(qvt_rpc_unary *unary, size_t size)
{
    return arena_alloc(&call_of(unary)->arena, size);
}

qvt_rpc_server_call *qvt_rpc_server_call_of_unary(qvt_rpc_unary *unary)
{
    return unary->carrier == &server_call_carrier ? call_of(unary) : NULL;
}

const qvt_rpc_unary_carrier server_call_carrier = {
    .reply = reply,
    .fail = fail,
    .alloc = alloc,
    .name = "grpc",
};
