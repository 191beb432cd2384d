#include "base/check.h"
#include "rpc/call/server_private.h"

/* How long a peer may take to answer the PING that follows the announcement. The C core of gRPC reads nothing for up to 5 s
 * while it has no calls, and a server that stops does not wait for that. If such a client begins a call meanwhile, the last
 * GOAWAY tells it that the call may be sent elsewhere. */
enum { PING_TIMEOUT_MS = 5000, IDLE_PING_TIMEOUT_MS = 250 };

void server_stop_conn(struct server_conn *conn, const char *why)
{
    if (conn->stop_announced || conn->net.closing) {
        return;
    }
    conn->stop_announced = true;
    /* Connections that age have time. */
    conn->owes_nothing = conn->server->stopping && conn->calls == 0;
    if (conn->net.securing) {
        /* No call can have begun, and no GOAWAY can be sent. */
        net_conn_close(&conn->net);
        return;
    }
    if (!http2_session_is_ready(conn->net.session)) {
        conn->owes_nothing = true;
        server_stop_conn_finally(conn);
        return;
    }
    if (http2_session_announce_stop(conn->net.session, why) != QVT_OK) {
        net_conn_close_soon(&conn->net);
        return;
    }
    server_tend_step(conn, conn->owes_nothing ? IDLE_PING_TIMEOUT_MS : PING_TIMEOUT_MS);
}

void server_stop_conn_finally(struct server_conn *conn)
{
    if (conn->stop_final || conn->net.closing) {
        return;
    }
    conn->stop_final = true;
    if (http2_session_stop(conn->net.session) != QVT_OK) {
        net_conn_close_soon(&conn->net);
    }
}

static void on_grace_due(struct net_timer *timer)
{
    qvt_rpc_server *server = LIST_ENTRY(timer, qvt_rpc_server, stop_timer);
    for (struct list *node = server->conns.next, *next = NULL; node != &server->conns; node = next) {
        next = node->next;
        net_conn_close(&LIST_ENTRY(node, struct server_conn, node)->net);
    }
    server_stop_check(server); /* there may have been nothing to wait for */
}

void qvt_rpc_server_shutdown(qvt_rpc_server *server, uint32_t grace_ms, void (*on_closed)(void *data), void *data)
{
    QVT_ASSERT(!server->stopping);
    server->stopping = true;
    server->on_closed = on_closed;
    server->on_closed_data = data;
    for (struct list *node = server->listeners.next; node != &server->listeners; node = node->next) {
        net_listener_close(&LIST_ENTRY(node, struct server_listener, node)->net);
    }
    for (struct list *node = server->conns.next; node != &server->conns; node = node->next) {
        server_stop_conn(LIST_ENTRY(node, struct server_conn, node), "");
    }
    bool idle = list_is_empty(&server->listeners) && list_is_empty(&server->conns);
    server->stop_timer.on_due = on_grace_due;
    net_timer_start(&server->runtime->loop->timers, &server->stop_timer, idle ? 0 : grace_ms);
}

bool server_stop_stream(qvt_rpc_server_call *call)
{
    if (call->server->stream_end.status == QVT_OK || call->stream.remote_ended) {
        return false;
    }
    server_respond_end(call, &call->server->stream_end, qvt_slice_make(NULL, 0));
    server_call_cancel(call);
    return true;
}

void qvt_rpc_server_end_streams(qvt_rpc_server *server, const qvt_error *error)
{
    server->stream_end = *error;
    /* To end one may close its connection, and with it others of the list. Those that are held end when they resume. */
    while (!list_is_empty(&server->streams)) {
        qvt_rpc_server_call *call = LIST_ENTRY(server->streams.next, qvt_rpc_server_call, in_streams);
        const struct server_call_flags *flags = &call->flags;
        list_remove(&call->in_streams);
        if (!flags->held && !flags->ended && !flags->finished && !flags->cancelled) {
            (void)server_stop_stream(call);
        }
    }
}

void server_stop_check(qvt_rpc_server *server)
{
    if (!server->stopping || !list_is_empty(&server->listeners) || !list_is_empty(&server->conns) ||
        server->counters.calls_open > 0) {
        return;
    }
    net_timer_stop(&server->runtime->loop->timers, &server->stop_timer);
    net_timer_stop(&server->runtime->loop->timers, &server->large_timer);
    void (*on_closed)(void *data) = server->on_closed;
    server->on_closed = NULL;
    if (on_closed != NULL) {
        on_closed(server->on_closed_data);
    }
}
