/* Requests with large messages take milliseconds to decode, and much memory until they are answered. So those of all
 * connections wait in one line, from which each turn of the loop serves some. While the requests under way hold too much
 * memory, the line stands still. After many of them, the process gives free memory back to the system. */
#include <malloc.h>

#include "base/check.h"
#include "rpc/call/server_private.h"

enum { BYTES_A_TURN = 64 * 1024, HELD_BYTES_MAX = 32 * 1024 * 1024, BYTES_TO_TRIM = 16 * 1024 * 1024 };

static bool may_serve(const qvt_rpc_server *server)
{
    return !list_is_empty(&server->large) && server->held_bytes < HELD_BYTES_MAX;
}

static qvt_rpc_server_call *first_of(const qvt_rpc_server *server)
{
    return LIST_ENTRY(server->large.next, qvt_rpc_server_call, waiting);
}

static void on_late(struct net_timer *timer)
{
    server_large_serve(LIST_ENTRY(timer, qvt_rpc_server, large_timer));
}

/* The next turn of this connection calls server_large_serve. The turn does not come if the connection ends before, or if its
 * client reads nothing. The timer is for these cases. */
static void want_turn(qvt_rpc_server *server)
{
    if (!may_serve(server)) {
        return;
    }
    struct net_conn *net = &first_of(server)->conn->net;
    net_conn_yield(net);
    net_conn_on_output(net);
    if (!net_timer_is_active(&server->large_timer)) {
        server->large_timer.on_due = on_late;
        net_timer_start(&server->runtime->loop->timers, &server->large_timer, 0);
    }
}

static void trim(qvt_rpc_server *server)
{
    if (server->served_bytes >= BYTES_TO_TRIM && server->held_bytes == 0 && list_is_empty(&server->large)) {
        server->served_bytes = 0;
        (void)malloc_trim(0);
    }
}

void server_large_join(qvt_rpc_server_call *call)
{
    list_push_back(&call->server->large, &call->waiting);
}

/* A stream is not counted, because it may last for ever. */
static void hold(qvt_rpc_server_call *call)
{
    if (!call->flags.finished && call->method->method->kind == QVT_RPC_UNARY) {
        call->arena_bytes = call->arena.used;
        call->server->held_bytes += call->arena_bytes;
    }
}

/* A connection without room for the answer takes the call back. */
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
    hold(call);
}

void server_large_serve(qvt_rpc_server *server)
{
    uint64_t turn = server->runtime->loop->turn;
    if (server->large_turn != turn) {
        server->large_turn = turn;
        server->large_bytes = 0;
    }
    while (may_serve(server) && server->large_bytes < BYTES_A_TURN) {
        qvt_rpc_server_call *call = first_of(server);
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
