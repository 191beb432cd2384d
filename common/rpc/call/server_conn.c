#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "rpc/call/server_private.h"
#include "rpc/net/tls_names.h"

void server_conn_accept(qvt_rpc_server *server, int fd, const struct sockaddr_storage *peer,
                        struct net_address_count *address)
{
    struct server_conn *conn = calloc(1, sizeof(*conn));
    if (conn == NULL) {
        net_addresses_give_back(&server->addresses, address);
        close(fd);
        return;
    }
    conn->address = address;
    conn->server = server;
    conn->noise_since_ms = uv_now(server->runtime->uv);
    list_init(&conn->waiting);
    list_init(&conn->unused);
    if (net_conn_accept(&conn->net, &server->setup, fd, peer) != QVT_OK) {
        net_addresses_give_back(&server->addresses, address);
        free(conn);
        return;
    }
    list_push_back(&server->conns, &conn->node);
    server->counters.connections_total++;
    server->counters.connections_open++;
    server_tend_start(conn);
    server_unused_add(conn);
    if (server->stopping) {
        server_stop_conn(conn, "");
    }
}

/* The TLS handshake is complete. */
static void on_connected(struct net_conn *net, qvt_status status)
{
    struct server_conn *conn = server_conn_of(net);
    QVT_ASSERT(status == QVT_OK);
    conn->server->counters.handshakes_done++;
    if (net_conn_take_names(net, &conn->names) == QVT_OK) {
        server_tend_step(conn, conn->server->options.preface_timeout_ms);
    } else {
        net_conn_close(net);
    }
}

static void on_ended(struct net_conn *net, qvt_status status, const char *reason)
{
    struct server_conn *conn = server_conn_of(net);
    if (net->securing) {
        server_handshake_failed(conn, reason);
    } else if (status != QVT_OK && status != QVT_UNAVAILABLE) {
        log_write(&conn->server->runtime->log, LOG_INFO, "rpc connection failed", log_text("peer", net->peer),
                  log_text("reason", reason), log_text("status", qvt_status_text(status)));
    }
    if (status == QVT_OK) {
        net_conn_finish(net, !conn->owes_nothing);
    } else {
        /* Nothing more is taken from a client that floods or breaks the protocol. */
        net_conn_close(net);
    }
}

void server_conn_release(struct server_conn *conn)
{
    if (conn->closed && conn->calls == 0) {
        tls_names_free(conn->names);
        free(conn);
    }
}

static void on_closed(struct net_conn *net)
{
    struct server_conn *conn = server_conn_of(net);
    qvt_rpc_server *server = conn->server;
    server_tend_stop(conn);
    server_unused_remove(conn);
    list_remove(&conn->node);
    net_addresses_give_back(&server->addresses, conn->address);
    server->counters.connections_open--;
    server->counters.bytes_received += net->bytes_received;
    server->counters.bytes_sent += net->bytes_sent;
    conn->closed = true;
    server_conn_release(conn);
    server_stop_check(server);
}

const struct net_conn_events server_conn_net_events = {
    .on_connected = on_connected,
    .on_ended = on_ended,
    .on_blocked = server_tend_blocked,
    .on_received = server_receive_batch,
    .on_turn = server_receive_turn,
    .on_closed = on_closed,
};

static struct http2_stream *on_request(void *data)
{
    qvt_rpc_server_call *call = server_call_take(server_conn_of(data));
    return call == NULL ? NULL : &call->stream;
}

static void on_ping_ack(void *data, bool of_stop)
{
    struct server_conn *conn = server_conn_of(data);
    if (of_stop && conn->stop_announced) {
        server_stop_conn_finally(conn);
    }
}

static void on_bomb(void *data)
{
    server_calm(server_conn_of(data), QVT_RPC_LIMIT_HEADER_BYTES);
}

static void on_refused(void *data)
{
    struct server_conn *conn = server_conn_of(data);
    server_limit_passed(conn->server, QVT_RPC_LIMIT_STREAMS, conn->net.peer);
}

static void on_close(struct http2_stream *stream, uint32_t code)
{
    (void)code;
    qvt_rpc_server_call *call = server_call_of(stream);
    struct server_conn *conn = call->conn;
    conn->calls++; /* the connection stays while its waiting calls are looked at */
    list_remove(&call->waiting);
    server_call_close(call);
    if (!list_is_empty(&conn->waiting)) {
        server_receive_waiting(conn);
    }
    conn->calls--;
    server_conn_release(conn);
}

static void on_drain(struct http2_stream *stream)
{
    qvt_rpc_server_call *call = server_call_of(stream);
    server_receive_waiting(call->conn);
    const struct server_call_flags *flags = &call->flags;
    if (flags->dispatched && !flags->finished && !flags->cancelled && call->method->handler.on_drain != NULL) {
        call->method->handler.on_drain(call, call->method->data);
    }
}

const struct http2_events server_conn_http2_events = {
    .on_request = on_request,
    .on_header = server_request_header,
    .on_headers = server_request_headers,
    .on_data = server_receive_data,
    .on_end = server_receive_end,
    .on_drain = on_drain,
    .on_sent = server_receive_room,
    .on_trailers = server_respond_trailers,
    .on_close = on_close,
    .on_ping_ack = on_ping_ack,
    .on_ping = server_tend_ping,
    .on_noise = server_judge_noise,
    .on_bomb = on_bomb,
    .on_unfinished_headers = server_tend_headers,
    .on_refused = on_refused,
    .on_output = net_conn_on_output,
};
