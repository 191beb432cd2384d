/* The limits of a server: counts and logs what passes them, and ends what passes those of number and size.
 * server_tend.c has those of time. */
#include <inttypes.h>

#include "base/check.h"
#include "rpc/call/server_private.h"

enum { NOISE_WINDOW_MS = 1000 };

static const struct {
    const char *name;
    bool is_quiet;     /* happens in the ordinary course of things */
    const char *debug; /* what a client is told that is closed with ENHANCE_YOUR_CALM */
} limits[QVT_RPC_LIMIT_COUNT] = {
    [QVT_RPC_LIMIT_CONNECTIONS] = {"connections", false, NULL},
    [QVT_RPC_LIMIT_CONNECTIONS_PER_ADDRESS] = {"connections_per_address", false, NULL},
    [QVT_RPC_LIMIT_STREAMS] = {"streams", false, NULL},
    [QVT_RPC_LIMIT_HEADER_BYTES] = {"header_bytes", false, "headers far too large"},
    [QVT_RPC_LIMIT_MESSAGE_BYTES] = {"message_bytes", false, NULL},
    [QVT_RPC_LIMIT_QUEUED_BYTES] = {"queued_bytes", true, NULL},
    [QVT_RPC_LIMIT_PREFACE_TIMEOUT] = {"preface_timeout", false, NULL},
    [QVT_RPC_LIMIT_UNUSED_CONNECTIONS] = {"unused_connections", false, NULL},
    [QVT_RPC_LIMIT_HEADER_TIMEOUT] = {"header_timeout", false, NULL},
    [QVT_RPC_LIMIT_KEEPALIVE_TIMEOUT] = {"keepalive_timeout", false, NULL},
    [QVT_RPC_LIMIT_WRITE_TIMEOUT] = {"write_timeout", false, NULL},
    [QVT_RPC_LIMIT_IDLE] = {"idle", true, NULL},
    [QVT_RPC_LIMIT_AGE] = {"age", true, NULL},
    [QVT_RPC_LIMIT_EMPTY_DATA] = {"empty_data", false, "too many empty DATA frames"},
    [QVT_RPC_LIMIT_WINDOW_UPDATES] = {"window_updates", false, "too many WINDOW_UPDATE frames"},
    [QVT_RPC_LIMIT_PINGS] = {"pings", false, "too many PING frames"},
    [QVT_RPC_LIMIT_SETTINGS] = {"settings", false, "too many SETTINGS frames"},
    [QVT_RPC_LIMIT_RESETS] = {"resets", false, "too many resets"},
    [QVT_RPC_LIMIT_PRIORITIES] = {"priorities", false, "too many PRIORITY frames"},
    [QVT_RPC_LIMIT_PING_INTERVAL] = {"ping_interval", false, "too_many_pings"},
    [QVT_RPC_LIMIT_DESCRIPTORS] = {"descriptors", false, NULL},
    [QVT_RPC_LIMIT_UNFINISHED_BYTES] = {"unfinished_bytes", false, NULL},
};

void server_limit_passed(qvt_rpc_server *server, qvt_rpc_limit limit, const char *peer)
{
    uint64_t others = 0;
    server->limit_counts[limit]++;
    if (!limits[limit].is_quiet && log_pace_allows(&server->complaints[limit], uv_now(server->runtime->uv), &others)) {
        log_write(&server->runtime->log, LOG_WARN, "rpc limit passed", log_text("limit", limits[limit].name),
                  log_text("peer", peer), log_uint("others", others));
    }
}

void server_handshake_failed(struct server_conn *conn, const char *reason)
{
    qvt_rpc_server *server = conn->server;
    uint64_t others = 0;
    server->counters.handshakes_failed++;
    if (log_pace_allows(&server->handshakes, uv_now(server->runtime->uv), &others)) {
        log_write(&server->runtime->log, LOG_INFO, "tls handshake failed", log_text("peer", conn->net.peer),
                  log_text("reason", reason), log_uint("others", others));
    }
}

uint64_t qvt_rpc_server_limit_count(const qvt_rpc_server *server, qvt_rpc_limit limit)
{
    QVT_ASSERT(limit < QVT_RPC_LIMIT_COUNT);
    return server->limit_counts[limit];
}

const char *qvt_rpc_limit_name(qvt_rpc_limit limit)
{
    QVT_ASSERT(limit < QVT_RPC_LIMIT_COUNT);
    return limits[limit].name;
}

void server_calm(struct server_conn *conn, qvt_rpc_limit limit)
{
    http2_session_calm(conn->net.session, limits[limit].debug);
    conn->server->counters.connections_calmed++;
    server_limit_passed(conn->server, limit, conn->net.peer);
}

bool server_judge_noise(void *net_conn, enum http2_noise kind)
{
    static const qvt_rpc_limit passed[HTTP2_NOISE_COUNT] = {
        [HTTP2_NOISE_EMPTY_DATA] = QVT_RPC_LIMIT_EMPTY_DATA,
        [HTTP2_NOISE_WINDOW_UPDATE] = QVT_RPC_LIMIT_WINDOW_UPDATES,
        [HTTP2_NOISE_PING] = QVT_RPC_LIMIT_PINGS,
        [HTTP2_NOISE_SETTINGS] = QVT_RPC_LIMIT_SETTINGS,
        [HTTP2_NOISE_RESET] = QVT_RPC_LIMIT_RESETS,
        [HTTP2_NOISE_PRIORITY] = QVT_RPC_LIMIT_PRIORITIES,
    };
    struct server_conn *conn = server_conn_of(net_conn);
    uint64_t now_ms = uv_now(conn->server->runtime->uv);
    if (now_ms - conn->noise_since_ms >= NOISE_WINDOW_MS) {
        conn->noise_since_ms = now_ms;
        return true;
    }
    server_calm(conn, passed[kind]);
    return false;
}

/* The GOAWAY tells a client that was about to call that its call was not begun. */
static void end_unused(struct server_conn *conn)
{
    server_unused_remove(conn);
    if (conn->net.closing) {
        return;
    }
    server_limit_passed(conn->server, QVT_RPC_LIMIT_UNUSED_CONNECTIONS, conn->net.peer);
    if (http2_session_is_ready(conn->net.session) &&
        http2_session_goaway(conn->net.session, HTTP2_NO_ERROR, qvt_slice_text("too many unused connections")) ==
            QVT_OK) {
        net_conn_flush(&conn->net);
    }
    net_conn_close(&conn->net);
}

void server_unused_add(struct server_conn *conn)
{
    qvt_rpc_server *server = conn->server;
    uint32_t max = server->options.max_unused_connections;
    list_push_back(&server->unused, &conn->unused);
    server->unused_count++;
    if (max != 0 && server->unused_count > max) {
        end_unused(LIST_ENTRY(server->unused.next, struct server_conn, unused));
    }
}

void server_unused_remove(struct server_conn *conn)
{
    if (!list_is_empty(&conn->unused)) {
        list_remove(&conn->unused);
        conn->server->unused_count--;
    }
}

static void set_unfinished(qvt_rpc_server_call *call, size_t bytes)
{
    struct server_conn *conn = call->conn;
    qvt_rpc_server *server = call->server;
    server->unfinished_conns -= conn->unfinished_bytes > 0 ? 1 : 0;
    server->unfinished_bytes += bytes - call->unfinished_bytes;
    conn->unfinished_bytes += bytes - call->unfinished_bytes;
    server->unfinished_conns += conn->unfinished_bytes > 0 ? 1 : 0;
    call->unfinished_bytes = bytes;
}

/* Only connections that hold more than an equal share have to give way, so that one client does not shut out the
 * others. */
static bool has_too_much(const struct server_conn *conn)
{
    const qvt_rpc_server *server = conn->server;
    uint64_t most = server->options.max_unfinished_bytes;
    return most > 0 && server->unfinished_bytes > most && conn->unfinished_bytes > most / server->unfinished_conns;
}

void server_unfinished_count(qvt_rpc_server_call *call, size_t bytes)
{
    size_t before = call->unfinished_bytes;
    size_t counted = bytes > SERVER_SMALL_REQUEST ? bytes : 0;
    if (counted == before) {
        return;
    }
    set_unfinished(call, counted);
    if (counted > before && has_too_much(call->conn)) {
        server_limit_passed(call->server, QVT_RPC_LIMIT_UNFINISHED_BYTES, call->conn->net.peer);
        server_respond_abort(call, QVT_RESOURCE_EXHAUSTED,
                             "requests that are not served yet hold more than %" PRIu64 " bytes: try again later",
                             call->server->options.max_unfinished_bytes);
        frame_decoder_reset(&call->decoder, 0);
        buf_deinit(&call->inflated);
        set_unfinished(call, 0);
    }
}
