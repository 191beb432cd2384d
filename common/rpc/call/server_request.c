/* How a request reaches its handler.
 *
 * The server checks the headers, finds the method and starts the deadline. If the client may send several messages,
 * the handler gets each one as it comes. Any other request waits on its connection until it is whole and there is
 * room for the answer. A connection gets a bounded number of calls in each turn of the loop. Large requests of all
 * connections wait in one more queue.
 *
 * The server itself ends a call with wrong headers, an unknown method, a message that is too large or corrupt, or a
 * deadline that has passed. If the handler has the call already, it gets on_cancel. */
#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/portable.h"
#include "rpc/call/server_private.h"
#include "rpc/wire/gzip.h"
#include "rpc/wire/mapping.h"
#include "rpc/wire/timeout.h"

/* ---- headers ---- */

enum { NS_PER_MS = 1000000 };

#define IS(slice, literal) qvt_slice_equal((slice), qvt_slice_text(literal))

/* The first fault counts. */
static void record_fault(qvt_rpc_server_call *call, enum server_fault fault)
{
    if (call->fault == SERVER_FAULT_NONE) {
        call->fault = fault;
    }
}

static qvt_status resolve_path(qvt_rpc_server_call *call, qvt_slice path)
{
    call->method = server_methods_find(&call->server->methods, path);
    if (call->method == NULL) {
        return buf_append_slice(&call->path, path);
    }
    return QVT_OK;
}

static void parse_content_type(qvt_rpc_server_call *call, qvt_slice value)
{
    enum mapping_content content = mapping_from_content_type(value);
    call->flags.has_content_type = content != MAPPING_NOT_GRPC;
    if (content != MAPPING_PROTOBUF) {
        record_fault(call, SERVER_FAULT_CODEC);
    }
}

static void parse_grpc_header(qvt_rpc_server_call *call, qvt_slice name, qvt_slice value)
{
    if (IS(name, "grpc-timeout")) {
        if (timeout_parse(value, &call->timeout_ns) != QVT_OK) {
            record_fault(call, SERVER_FAULT_TIMEOUT);
        }
    } else if (IS(name, "grpc-accept-encoding")) {
        call->flags.accepts_gzip = gzip_is_listed(value);
    } else if (IS(name, "grpc-encoding") && IS(value, "gzip")) {
        call->flags.gzip_in = true;
    } else if (IS(name, "grpc-encoding") && !IS(value, "identity")) {
        record_fault(call, SERVER_FAULT_ENCODING);
    }
}

/* Not inlined, because server_request_header would save registers for it with every field. */
__attribute__((noinline)) static qvt_status parse_regular_header(qvt_rpc_server_call *call, qvt_slice name,
                                                                 qvt_slice value)
{
    if (!metadata_is_reserved(name)) {
        return metadata_list_add_wire(&call->metadata, name, value);
    }
    parse_grpc_header(call, name, value);
    return QVT_OK;
}

qvt_status server_request_header(struct http2_stream *stream, qvt_slice name, qvt_slice value)
{
    qvt_rpc_server_call *call = server_call_of(stream);
    if (call->flags.begun) {
        return QVT_OK;
    }

    if (IS(name, ":path")) {
        return resolve_path(call, value);
    }
    if (IS(name, ":method")) {
        call->flags.is_post = IS(value, "POST");
    } else if (IS(name, "content-type")) {
        parse_content_type(call, value);
    } else if (name.len > 0 && name.data[0] != ':') {
        return parse_regular_header(call, name, value);
    }
    return QVT_OK;
}

static void refuse_encoding(qvt_rpc_server_call *call)
{
    qvt_status status =
        metadata_list_add(&call->initial, qvt_slice_text("grpc-accept-encoding"), qvt_slice_text("identity,gzip"));
    server_respond_abort(call, status == QVT_OK ? QVT_UNIMPLEMENTED : status, "unknown grpc-encoding");
}

static void refuse_fault(qvt_rpc_server_call *call)
{
    switch (call->fault) {
    case SERVER_FAULT_NONE: break;
    case SERVER_FAULT_CODEC: server_respond_abort(call, QVT_UNIMPLEMENTED, "messages other than +proto"); break;
    case SERVER_FAULT_TIMEOUT: server_respond_abort(call, QVT_INTERNAL, "malformed grpc-timeout"); break;
    case SERVER_FAULT_ENCODING: refuse_encoding(call); break;
    }
}

/* Refuses the call if its headers are not those of a gRPC call that the server can serve. */
static void check_headers(qvt_rpc_server_call *call)
{
    enum { SHOWN_MAX = 200 };
    if (call->stream.headers_too_large) {
        server_limit_passed(call->server, QVT_RPC_LIMIT_HEADER_BYTES, call->conn->net.peer);
        server_respond_abort(call, QVT_RESOURCE_EXHAUSTED,
                             "the request's headers are too large: at most %" PRIu32 " bytes (max-header-bytes)",
                             call->server->options.max_header_bytes);
    } else if (!call->flags.is_post) {
        server_respond_plain(call, "405", "POST", "only POST is served here\n");
    } else if (!call->flags.has_content_type) {
        server_respond_plain(call, "415", NULL, "content-type is not application/grpc\n");
    } else if (call->method == NULL) {
        int len = (int)min_size(call->path.len, SHOWN_MAX);
        server_respond_abort(call, QVT_UNIMPLEMENTED, "unknown method %.*s", len, (const char *)call->path.data);
    } else {
        refuse_fault(call);
    }
}

static void on_deadline(struct net_timer *timer)
{
    qvt_rpc_server_call *call = LIST_ENTRY(timer, qvt_rpc_server_call, deadline);
    server_respond_abort(call, QVT_DEADLINE_EXCEEDED, "deadline exceeded");
}

static void start_deadline(qvt_rpc_server_call *call)
{
    uint64_t delay_ms = ((uint64_t)call->timeout_ns + NS_PER_MS - 1) / NS_PER_MS;
    call->deadline.on_due = on_deadline;
    net_timer_start(&call->server->runtime->loop->timers, &call->deadline, delay_ms);
}

static void ask_application(qvt_rpc_server_call *call)
{
    const qvt_rpc_server_options *options = &call->server->options;
    qvt_error error;
    if (options->on_headers != NULL &&
        options->on_headers(options->data, call, call->method->method, &error) != QVT_OK) {
        server_respond_refuse(call, &error);
    }
}

void server_request_headers(struct http2_stream *stream, bool end)
{
    (void)end;
    qvt_rpc_server_call *call = server_call_of(stream);
    if (call->flags.begun) {
        return;
    }

    call->flags.begun = true;
    server_unused_remove(call->conn);
    call->unary.id = ++call->server->counters.calls_total;

    check_headers(call);
    if (!call->flags.ended) {
        ask_application(call);
    }
    if (call->flags.ended) {
        return;
    }
    if (server_is_streaming_in(call) && call->server->stream_end.status != QVT_OK) {
        server_respond_refuse(call, &call->server->stream_end);
        return;
    }

    if (call->timeout_ns >= 0) {
        start_deadline(call);
    }
    if (server_is_streaming_in(call)) {
        list_push_back(&call->server->streams, &call->in_streams);
        call->flags.dispatched = true;
        if (call->method->handler.on_begin != NULL) {
            call->method->handler.on_begin(call, call->method->data);
        }
    }
}

/* ---- messages ---- */

/* What a connection gets in one turn of the loop. */
enum { TURN_CALLS = 256, TURN_BYTES = 128 * 1024 };

static bool is_over(const qvt_rpc_server_call *call)
{
    return call->flags.ended || call->flags.finished;
}

/* The message that the call has received last, inflated if it came compressed. Borrowed. */
static qvt_slice server_receive_message(const qvt_rpc_server_call *call)
{
    return buf_slice(frame_decoder_is_compressed(&call->decoder) ? &call->inflated : &call->decoder.message);
}

/* `fault` is the error's message if the status is INTERNAL. */
static void refuse_message(qvt_rpc_server_call *call, qvt_status status, const char *fault)
{
    if (status == QVT_RESOURCE_EXHAUSTED) {
        server_limit_passed(call->server, QVT_RPC_LIMIT_MESSAGE_BYTES, call->conn->net.peer);
        server_respond_abort(call, status,
                             "the request message is too large: at most %" PRIu32 " bytes (max-message-bytes)",
                             call->server->options.max_message_bytes);
    } else {
        server_respond_abort(call, status, "%s", status == QVT_NO_MEMORY ? "out of memory" : fault);
    }
}

/* False: the call is over. */
static bool inflate_message(qvt_rpc_server_call *call)
{
    if (!call->flags.gzip_in) {
        server_respond_abort(call, QVT_INTERNAL, "a compressed message without grpc-encoding");
        return false;
    }

    buf_clear(&call->inflated);
    qvt_slice packed = buf_slice(&call->decoder.message);
    qvt_status status = gzip_inflate(&call->inflated, packed, call->server->options.max_message_bytes);
    if (status != QVT_OK) {
        refuse_message(call, status, "a compressed message is corrupt");
    }
    return status == QVT_OK;
}

/* The handler has had the message. Its call may stay open for long, and must not hold the memory meanwhile. */
static void forget_message(qvt_rpc_server_call *call)
{
    buf_clear(&call->inflated);
    if (call->inflated.cap > SERVER_SMALL_REQUEST) {
        buf_deinit(&call->inflated);
    }
    frame_decoder_reset(&call->decoder, SERVER_SMALL_REQUEST);
    server_unfinished_count(call, 0);
}

static void deliver_message(qvt_rpc_server_call *call)
{
    if (frame_decoder_is_compressed(&call->decoder) && !inflate_message(call)) {
        return;
    }

    if (server_is_streaming_in(call)) {
        call->method->handler.on_message(call, server_receive_message(call), call->method->data);
        forget_message(call);
    } else if (call->flags.has_request) {
        server_respond_abort(call, QVT_UNIMPLEMENTED, "more than one request message");
    } else {
        call->flags.has_request = true;
    }
}

/* Hands out whole messages until the bytes are used up, the handler wants no more, or the call is over. */
static void deliver_messages(qvt_rpc_server_call *call, qvt_slice *bytes)
{
    call->flags.delivering = true;
    while (bytes->len > 0 && !call->flags.held && !is_over(call)) {
        bool whole = false;
        qvt_status status = frame_decoder_feed(&call->decoder, bytes, &whole);
        if (status != QVT_OK) {
            refuse_message(call, status, "a message has an unknown flag");
        } else if (whole) {
            deliver_message(call);
        }
    }
    call->flags.delivering = false;
}

static void consume_window(qvt_rpc_server_call *call, size_t count)
{
    /* Without memory for the WINDOW_UPDATE the client stalls until its deadline or the end of the connection. */
    if (http2_stream_consume(&call->stream, count) != QVT_OK) {
        server_respond_abort(call, QVT_NO_MEMORY, "out of memory");
    }
}

void server_receive_data(struct http2_stream *stream, qvt_slice bytes)
{
    qvt_rpc_server_call *call = server_call_of(stream);
    size_t len = bytes.len;
    if (is_over(call)) {
        server_respond_discard(call, len);
        return;
    }

    if (call->held_bytes.len == 0) {
        deliver_messages(call, &bytes);
    }
    if (!is_over(call)) {
        /* A few bytes may have been inflated to many. */
        server_unfinished_count(call, call->decoder.message.len + call->inflated.len);
    }
    if (is_over(call)) {
        return;
    }

    /* The stream's window bounds what is held, because held bytes are not given back to it. */
    if (buf_append_slice(&call->held_bytes, bytes) == QVT_OK) {
        consume_window(call, len - bytes.len);
    } else {
        server_respond_abort(call, QVT_NO_MEMORY, "out of memory");
    }
}

/* Whether so many answers are queued or to come that no other call may begin. */
static bool server_receive_is_full(const struct server_conn *conn)
{
    return conn->large_answers >= SERVER_LARGE_ANSWERS ||
           http2_session_queued(conn->net.session) >= conn->server->options.max_queued_bytes;
}

void qvt_rpc_server_call_expect_large(qvt_rpc_server_call *call)
{
    if (!call->flags.owes_large) {
        call->conn->large_answers++;
    }
    call->flags.owes_large = true;
}

void server_receive_answered(qvt_rpc_server_call *call)
{
    struct server_conn *conn = call->conn;
    if (!call->flags.owes_large) {
        return;
    }

    call->flags.owes_large = false;
    conn->large_answers--;
    if (!list_is_empty(&conn->waiting)) {
        net_conn_yield(&conn->net);
        net_conn_on_output(&conn->net);
    }
}

/* Other connections come first when this one has had many calls or bytes in a turn. */
static bool has_had_its_turn(struct server_conn *conn)
{
    uint64_t bytes = conn->net.bytes_sent + http2_session_queued(conn->net.session);
    if (conn->turn != conn->server->runtime->loop->turn) {
        conn->turn = conn->server->runtime->loop->turn;
        conn->turn_bytes = bytes;
        conn->turn_calls = 0;
    }
    return conn->turn_calls >= TURN_CALLS || bytes >= conn->turn_bytes + TURN_BYTES;
}

/* Gives the request to the handler. */
static void server_receive_dispatch(qvt_rpc_server_call *call)
{
    call->conn->turn_calls++;
    call->flags.dispatched = true;
    if (!call->method->handler.unmeasured) {
        qvt_rpc_server_call_measure(call);
    }

    call->method->handler.on_request(call, server_receive_message(call), call->method->data);
    forget_message(call);
}

static void server_large_join(qvt_rpc_server_call *call);

static void server_large_serve(qvt_rpc_server *server);

void server_receive_waiting(struct server_conn *conn)
{
    while (!list_is_empty(&conn->waiting) && !conn->net.closing && !server_receive_is_full(conn)) {
        if (has_had_its_turn(conn)) {
            net_conn_yield(&conn->net);
            break;
        }

        qvt_rpc_server_call *call = LIST_ENTRY(conn->waiting.next, qvt_rpc_server_call, waiting);
        list_remove(&call->waiting);
        if (is_over(call)) {
            continue;
        }

        if (server_receive_message(call).len >= SERVER_LARGE_REQUEST) {
            server_large_join(call);
        } else {
            server_receive_dispatch(call);
        }
    }

    if (!list_is_empty(&conn->server->large)) {
        server_large_serve(conn->server);
    }
}

void server_receive_room(void *net_conn)
{
    struct server_conn *conn = server_conn_of(net_conn);
    if (!list_is_empty(&conn->waiting) && !server_receive_is_full(conn)) {
        net_conn_yield(&conn->net);
    }
}

void server_receive_turn(struct net_conn *net)
{
    struct server_conn *conn = server_conn_of(net);
    server_receive_waiting(conn);
    if (!list_is_empty(&conn->waiting) && server_receive_is_full(conn)) {
        server_limit_passed(conn->server, QVT_RPC_LIMIT_QUEUED_BYTES, net->peer);
    }
}

static void admit(qvt_rpc_server_call *call)
{
    struct server_conn *conn = call->conn;
    if (!call->flags.has_request) {
        server_respond_abort(call, QVT_UNIMPLEMENTED, "no request message");
        return;
    }

    if (server_receive_is_full(conn)) {
        server_limit_passed(call->server, QVT_RPC_LIMIT_QUEUED_BYTES, conn->net.peer);
    }
    list_push_back(&conn->waiting, &call->waiting);
}

/* The code that reads requests and the code that answers them do not fit into the processor's cache together. So the
 * server first reads all that came, and then answers. */
void server_receive_batch(struct net_conn *net)
{
    server_receive_waiting(server_conn_of(net));
}

static void deliver_end(qvt_rpc_server_call *call)
{
    if (is_over(call)) {
        return;
    }

    if (frame_decoder_is_inside(&call->decoder)) {
        server_respond_abort(call, QVT_INTERNAL, "the request ends inside a message");
    } else if (!server_is_streaming_in(call)) {
        admit(call);
    } else if (call->method->handler.on_half_close != NULL) {
        call->method->handler.on_half_close(call, call->method->data);
    }
}

void server_receive_end(struct http2_stream *stream)
{
    qvt_rpc_server_call *call = server_call_of(stream);
    if (call->flags.held) {
        call->flags.end_received = true;
    } else {
        deliver_end(call);
    }
}

void server_receive_resume(qvt_rpc_server_call *call)
{
    if (call->flags.delivering || call->flags.cancelled || is_over(call)) {
        return;
    }
    if (server_stop_stream(call)) {
        return;
    }

    qvt_slice rest = buf_slice(&call->held_bytes);
    deliver_messages(call, &rest);
    size_t taken = call->held_bytes.len - rest.len;
    buf_drop_front(&call->held_bytes, taken);
    if (is_over(call)) {
        return;
    }

    consume_window(call, taken);
    if (call->flags.end_received && !call->flags.held) {
        struct server_conn *conn = call->conn;
        call->flags.end_received = false;
        deliver_end(call);
        server_receive_waiting(conn);
    }
}

/* ---- large requests ---- */

/* Large requests take milliseconds to decode, and hold much memory until they are answered. So those of all
 * connections wait in one queue, and each turn of the loop serves some. The queue stops while the requests under way
 * hold too much memory. After many large requests, the process gives free memory back to the system. */
enum { BYTES_A_TURN = 64 * 1024, HELD_BYTES_MAX = 32 * 1024 * 1024, BYTES_TO_TRIM = 16 * 1024 * 1024 };

static bool may_serve(const qvt_rpc_server *server)
{
    return !list_is_empty(&server->large) && server->held_bytes < HELD_BYTES_MAX;
}

static qvt_rpc_server_call *first_large_call(const qvt_rpc_server *server)
{
    return LIST_ENTRY(server->large.next, qvt_rpc_server_call, waiting);
}

static void on_large_timer(struct net_timer *timer)
{
    server_large_serve(LIST_ENTRY(timer, qvt_rpc_server, large_timer));
}

/* Asks for a turn of the first call's connection, which calls server_large_serve. That turn does not come if the
 * connection ends first, or if its client reads nothing. The timer covers these cases. */
static void want_turn(qvt_rpc_server *server)
{
    if (!may_serve(server)) {
        return;
    }

    struct net_conn *net = &first_large_call(server)->conn->net;
    net_conn_yield(net);
    net_conn_on_output(net);

    if (!net_timer_is_active(&server->large_timer)) {
        server->large_timer.on_due = on_large_timer;
        net_timer_start(&server->runtime->loop->timers, &server->large_timer, 0);
    }
}

static void trim(qvt_rpc_server *server)
{
    if (server->served_bytes >= BYTES_TO_TRIM && server->held_bytes == 0 && list_is_empty(&server->large)) {
        server->served_bytes = 0;
        portable_heap_trim();
    }
}

/* The call's request is complete, and waits in line with those of other connections. */
static void server_large_join(qvt_rpc_server_call *call)
{
    list_push_back(&call->server->large, &call->waiting);
}

/* A stream is not counted, because it may last for ever. */
static void count_memory(qvt_rpc_server_call *call)
{
    if (!call->flags.finished && call->method->method->kind == QVT_RPC_UNARY) {
        call->arena_bytes = call->arena.used;
        call->server->held_bytes += call->arena_bytes;
    }
}

/* If the connection has no room for the answer, the call waits on the connection again. */
static void serve(qvt_rpc_server_call *call)
{
    qvt_rpc_server *server = call->server;
    if (server_receive_is_full(call->conn)) {
        list_push_back(&call->conn->waiting, &call->waiting);
        return;
    }

    size_t len = server_receive_message(call).len;
    server->large_bytes += len;
    server->served_bytes += len;
    server_receive_dispatch(call);
    count_memory(call);
}

/* Serves the requests that may have their turn now. */
static void server_large_serve(qvt_rpc_server *server)
{
    uint64_t turn = server->runtime->loop->turn;
    if (server->large_turn != turn) {
        server->large_turn = turn;
        server->large_bytes = 0;
    }

    while (may_serve(server) && server->large_bytes < BYTES_A_TURN) {
        qvt_rpc_server_call *call = first_large_call(server);
        list_remove(&call->waiting);
        if (!call->conn->net.closing) {
            serve(call);
        }
    }

    want_turn(server);
    trim(server);
}

void server_large_forget(qvt_rpc_server_call *call)
{
    if (call->arena_bytes > 0) {
        call->server->held_bytes -= call->arena_bytes;
        call->arena_bytes = 0;
        arena_deinit(&call->arena);
        want_turn(call->server);
        trim(call->server);
    }
}
