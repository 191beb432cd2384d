#include <inttypes.h>

#include "base/check.h"
#include "rpc/call/server_private.h"
#include "rpc/wire/gzip.h"

/* What a connection gets in one turn of the loop. */
enum { TURN_CALLS = 256, TURN_BYTES = 128 * 1024 };

static bool is_over(const qvt_rpc_server_call *call)
{
    return call->flags.ended || call->flags.finished;
}

/* The message that the decoder has; compressed ones were inflated by then. */
qvt_slice server_receive_message(const qvt_rpc_server_call *call)
{
    return buf_slice(frame_decoder_is_compressed(&call->decoder) ? &call->inflated : &call->decoder.message);
}

/* fault: what INTERNAL means. */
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

static void deliver(qvt_rpc_server_call *call)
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
static void feed(qvt_rpc_server_call *call, qvt_slice *bytes)
{
    call->flags.delivering = true;
    while (bytes->len > 0 && !call->flags.held && !is_over(call)) {
        bool whole = false;
        qvt_status status = frame_decoder_take(&call->decoder, bytes, &whole);
        if (status != QVT_OK) {
            refuse_message(call, status, "a message has an unknown flag");
        } else if (whole) {
            deliver(call);
        }
    }
    call->flags.delivering = false;
}

static void give_back(qvt_rpc_server_call *call, size_t count)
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
        feed(call, &bytes);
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
        give_back(call, len - bytes.len);
    } else {
        server_respond_abort(call, QVT_NO_MEMORY, "out of memory");
    }
}

bool server_receive_is_full(const struct server_conn *conn)
{
    return conn->large_answers >= SERVER_LARGE_ANSWERS ||
           http2_session_queued(conn->net.session) >= conn->server->options.max_queued_bytes;
}

void qvt_rpc_server_call_expect_large(qvt_rpc_server_call *call)
{
    call->conn->large_answers += call->flags.owes_large ? 0 : 1;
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

void server_receive_dispatch(qvt_rpc_server_call *call)
{
    call->conn->turn_calls++;
    call->flags.dispatched = true;
    if (!call->method->handler.unmeasured) {
        qvt_rpc_server_call_measure(call);
    }
    call->method->handler.on_request(call, server_receive_message(call), call->method->data);
    forget_message(call);
}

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
    if (call->flags.delivering || call->flags.cancelled || is_over(call) || server_stop_stream(call)) {
        return;
    }
    qvt_slice rest = buf_slice(&call->held_bytes);
    feed(call, &rest);
    size_t taken = call->held_bytes.len - rest.len;
    buf_drop_front(&call->held_bytes, taken);
    if (is_over(call)) {
        return;
    }
    give_back(call, taken);
    if (call->flags.end_received && !call->flags.held) {
        struct server_conn *conn = call->conn;
        call->flags.end_received = false;
        deliver_end(call);
        server_receive_waiting(conn);
    }
}
