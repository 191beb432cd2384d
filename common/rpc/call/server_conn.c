/* A connection of a server, and the limits that protect the server from its client.
 *
 * An accepted socket gets an HTTP/2 session, whose events go to server_request.c and server_call.c. The connection
 * is freed when it is closed and no call refers to it.
 *
 * Each connection has one timer for all limits of time: handshake, preface, headers, writes, silence, age and
 * idleness. A connection that is old or idle gets an orderly stop. One that is stuck is closed. One that floods gets
 * a GOAWAY with ENHANCE_YOUR_CALM. Each limit has a counter, and logs at most one line a second. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/minmax.h"
#include "rpc/call/server_private.h"
#include "rpc/net/tls_names.h"

/* ---- limits of number and size ---- */

enum { NOISE_WINDOW_MS = 1000 };

static const struct {
    const char *name;
    bool is_quiet;     /* happens in the ordinary course of things */
    const char *debug; /* the debug data of the GOAWAY with ENHANCE_YOUR_CALM */
} limits[QVT_RPC_LIMIT_COUNT] = {
    [QVT_RPC_LIMIT_CONNECTIONS] = {"connections", false, NULL},
    [QVT_RPC_LIMIT_CONNECTIONS_PER_ADDRESS] = {"connections_per_address", false, NULL},
    [QVT_RPC_LIMIT_STREAMS] = {"streams", false, NULL},
    [QVT_RPC_LIMIT_HEADER_BYTES] = {"header_bytes", false, "headers far above max-header-bytes"},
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

/* Counts a connection that ends before its TLS handshake is complete. Logs at most one line a second. */
static void server_handshake_failed(struct server_conn *conn, const char *reason)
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

/* Ends the connection with ENHANCE_YOUR_CALM for passing the limit. */
static void server_calm(struct server_conn *conn, qvt_rpc_limit limit)
{
    http2_session_calm(conn->net.session, limits[limit].debug);
    conn->server->counters.connections_calmed++;
    server_limit_passed(conn->server, limit, conn->net.peer);
}

/* The session's on_noise. */
static bool on_noise(void *net_conn, enum http2_noise kind)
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
static void end_unused_conn(struct server_conn *conn)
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

/* Adds a new connection to the unused ones. If there are too many, the oldest is closed. */
static void server_unused_add(struct server_conn *conn)
{
    qvt_rpc_server *server = conn->server;
    uint32_t max = server->options.max_unused_connections;
    list_push_back(&server->unused, &conn->unused);
    server->unused_count++;
    if (max != 0 && server->unused_count > max) {
        end_unused_conn(LIST_ENTRY(server->unused.next, struct server_conn, unused));
    }
}

void server_unused_remove(struct server_conn *conn)
{
    if (!list_is_empty(&conn->unused)) {
        list_remove(&conn->unused);
        conn->server->unused_count--;
    }
}

static void set_unfinished_bytes(qvt_rpc_server_call *call, size_t bytes)
{
    struct server_conn *conn = call->conn;
    qvt_rpc_server *server = call->server;

    if (conn->unfinished_bytes > 0) {
        server->unfinished_conns--;
    }
    server->unfinished_bytes += bytes - call->unfinished_bytes;
    conn->unfinished_bytes += bytes - call->unfinished_bytes;
    if (conn->unfinished_bytes > 0) {
        server->unfinished_conns++;
    }

    call->unfinished_bytes = bytes;
}

/* Only a connection that holds more than an equal share is refused, so that one client cannot shut out the others. */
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

    set_unfinished_bytes(call, counted);
    if (counted > before && has_too_much(call->conn)) {
        server_limit_passed(call->server, QVT_RPC_LIMIT_UNFINISHED_BYTES, call->conn->net.peer);
        server_respond_abort(call, QVT_RESOURCE_EXHAUSTED,
                             "requests that are not served yet hold more than %" PRIu64 " bytes: try again later",
                             call->server->options.max_unfinished_bytes);
        frame_decoder_reset(&call->decoder, 0);
        buf_deinit(&call->inflated);
        set_unfinished_bytes(call, 0);
    }
}

/* ---- limits of time ---- */

/* Each check does what is due. It returns after how many milliseconds it must run again, or UINT64_MAX if only an event
 * can make it due. */

static uint64_t since(uint64_t now_ms, uint64_t then_ms)
{
    return now_ms > then_ms ? now_ms - then_ms : 0;
}

static uint64_t close_for(struct server_conn *conn, qvt_rpc_limit limit)
{
    server_limit_passed(conn->server, limit, conn->net.peer);
    net_conn_close(&conn->net);
    return UINT64_MAX;
}

/* A new connection must finish the TLS handshake, and then send the preface. A stopping one must answer a PING. */
static uint64_t check_step(struct server_conn *conn, uint64_t now_ms)
{
    bool is_done = conn->stop_announced ? conn->stop_final : http2_session_is_ready(conn->net.session);
    if (is_done) {
        return UINT64_MAX;
    }

    uint64_t waited_ms = since(now_ms, conn->step_ms);
    if (waited_ms < conn->step_max_ms) {
        return conn->step_max_ms - waited_ms;
    }

    if (conn->stop_announced) {
        conn->owes_nothing = conn->calls == 0;
        server_stop_conn_finally(conn);
    } else if (conn->net.securing) {
        server_handshake_failed(conn, "no TLS handshake in time");
        net_conn_close(&conn->net);
    } else {
        close_for(conn, QVT_RPC_LIMIT_PREFACE_TIMEOUT);
    }
    return UINT64_MAX;
}

static uint64_t check_silence(struct server_conn *conn, uint64_t now_ms)
{
    const qvt_rpc_server_options *options = &conn->server->options;
    if (options->keepalive_ms == 0) {
        return UINT64_MAX;
    }

    uint64_t next_ms =
        net_conn_keepalive(&conn->net, now_ms, options->keepalive_ms, options->keepalive_timeout_ms, true);
    if (next_ms == 0) {
        return close_for(conn, QVT_RPC_LIMIT_KEEPALIVE_TIMEOUT);
    }
    return next_ms;
}

static uint64_t check_idle_time(struct server_conn *conn, uint64_t now_ms)
{
    uint64_t max_ms = conn->server->options.max_idle_ms;
    if (max_ms == 0 || conn->stop_announced) {
        return UINT64_MAX;
    }
    if (conn->calls > 0 || !http2_session_is_ready(conn->net.session)) {
        return max_ms;
    }

    uint64_t idle_ms = since(now_ms, conn->idle_since_ms);
    if (idle_ms < max_ms) {
        return max_ms - idle_ms;
    }

    server_limit_passed(conn->server, QVT_RPC_LIMIT_IDLE, conn->net.peer);
    server_stop_conn(conn, "max_idle");
    return UINT64_MAX;
}

static uint64_t check_age(struct server_conn *conn, uint64_t now_ms)
{
    if (conn->end_ms == 0) {
        return UINT64_MAX;
    }
    if (now_ms < conn->end_ms) {
        return conn->end_ms - now_ms;
    }
    if (conn->aged) {
        net_conn_close(&conn->net);
        return UINT64_MAX;
    }

    uint64_t grace_ms = conn->server->options.max_age_grace_ms;
    conn->aged = true;
    server_limit_passed(conn->server, QVT_RPC_LIMIT_AGE, conn->net.peer);
    conn->end_ms = grace_ms == 0 ? 0 : now_ms + grace_ms;
    server_stop_conn(conn, "max_age");
    return grace_ms == 0 ? UINT64_MAX : grace_ms;
}

static uint64_t check_write(struct server_conn *conn, uint64_t now_ms)
{
    uint64_t max_ms = conn->server->options.write_timeout_ms;
    bool is_blocked = net_conn_is_blocked(&conn->net);
    if (max_ms == 0 || (!is_blocked && conn->net.shut_ms == 0)) {
        return UINT64_MAX;
    }

    uint64_t stuck_ms = since(now_ms, is_blocked ? conn->net.wrote_at_ms : conn->net.shut_ms);
    if (stuck_ms >= max_ms) {
        return close_for(conn, QVT_RPC_LIMIT_WRITE_TIMEOUT);
    }
    return max_ms - stuck_ms;
}

/* The time counts only while the server reads: it must not blame a client for what it does not read itself. */
static uint64_t check_headers(struct server_conn *conn, uint64_t now_ms)
{
    uint64_t max_ms = conn->server->options.header_timeout_ms;
    if (max_ms == 0 || !http2_session_in_headers(conn->net.session)) {
        return UINT64_MAX;
    }
    if (!net_conn_is_read(&conn->net)) {
        return max_ms;
    }

    uint64_t begun_ms = max_u64(conn->headers_ms, conn->net.reading_ms);
    uint64_t waited_ms = since(now_ms, begun_ms);
    if (waited_ms >= max_ms) {
        return close_for(conn, QVT_RPC_LIMIT_HEADER_TIMEOUT);
    }
    return max_ms - waited_ms;
}

/* Makes the timer due within max_ms. 0 stands for a limit that is off. */
static void schedule_checks_within(struct server_conn *conn, uint64_t max_ms)
{
    uint64_t due_ms = net_timer_now_ms() + max_ms;
    if (max_ms > 0 && (!net_timer_is_active(&conn->timer) || conn->timer.due_ms > due_ms)) {
        net_timer_start(&conn->server->runtime->loop->timers, &conn->timer, max_ms);
    }
}

static void on_due(struct net_timer *timer)
{
    static uint64_t (*const checks[])(struct server_conn *, uint64_t) = {check_step,    check_write, check_headers,
                                                                         check_silence, check_age,   check_idle_time};
    struct server_conn *conn = LIST_ENTRY(timer, struct server_conn, timer);
    uint64_t now_ms = net_timer_now_ms();
    uint64_t next_ms = UINT64_MAX;

    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]) && !conn->net.closing; i++) {
        uint64_t wanted_ms = checks[i](conn, now_ms);
        next_ms = min_u64(wanted_ms, next_ms);
    }

    if (!conn->net.closing && next_ms != UINT64_MAX) {
        schedule_checks_within(conn, next_ms); /* a check may have started the timer already */
    }
}

void server_timer_step(struct server_conn *conn, uint32_t max_ms)
{
    conn->step_ms = net_timer_now_ms();
    conn->step_max_ms = max_ms;
    schedule_checks_within(conn, max_ms);
}

/* Varies the age by up to a tenth, so that connections that began together do not end together. */
static uint64_t jittered_age_ms(uint64_t age_ms)
{
    uint64_t tenth = age_ms / 10;
    return age_ms - tenth + entropy_u64(entropy_system()) % (2 * tenth + 1);
}

static void server_timer_start(struct server_conn *conn)
{
    const qvt_rpc_server_options *options = &conn->server->options;
    uint64_t now_ms = net_timer_now_ms();
    conn->timer.on_due = on_due;
    conn->idle_since_ms = now_ms;
    conn->end_ms = 0;
    if (options->max_age_ms != 0) {
        conn->end_ms = now_ms + jittered_age_ms(options->max_age_ms);
    }

    server_timer_step(conn, conn->net.securing ? options->handshake_timeout_ms : options->preface_timeout_ms);
    on_due(&conn->timer);
}

static void server_timer_stop(struct server_conn *conn)
{
    net_timer_stop(&conn->server->runtime->loop->timers, &conn->timer);
}

static void server_timer_blocked(struct net_conn *net)
{
    struct server_conn *conn = server_conn_of(net);
    schedule_checks_within(conn, conn->server->options.write_timeout_ms);
}

static void server_timer_headers(void *net_conn)
{
    struct server_conn *conn = server_conn_of(net_conn);
    conn->headers_ms = net_timer_now_ms();
    schedule_checks_within(conn, conn->server->options.header_timeout_ms);
}

/* Counts PINGs that come too soon after the last timely one. A response of the server resets the count (grpc
 * proposal A8). */
static void server_timer_ping(void *net_conn)
{
    struct server_conn *conn = server_conn_of(net_conn);
    const qvt_rpc_server_options *options = &conn->server->options;
    uint64_t now_ms = uv_now(conn->server->runtime->uv);
    uint64_t min_ms = conn->calls > 0 ? options->min_ping_interval_ms : options->min_idle_ping_ms;

    if (http2_session_take_answered(conn->net.session)) {
        conn->ping_strikes = 0;
        conn->last_ping_ms = 0;
    }

    if (conn->last_ping_ms != 0 && since(now_ms, conn->last_ping_ms) < min_ms) {
        conn->ping_strikes++;
    } else {
        conn->last_ping_ms = now_ms;
    }

    if (options->max_ping_strikes != 0 && conn->ping_strikes > options->max_ping_strikes) {
        server_calm(conn, QVT_RPC_LIMIT_PING_INTERVAL);
    }
}

/* ---- the life of a connection ---- */

void server_conn_accept(qvt_rpc_server *server, int fd, const struct sockaddr_storage *peer,
                        struct net_address_count *address)
{
    struct server_conn *conn = calloc(1, sizeof(*conn));
    if (conn == NULL) {
        net_address_counts_release(&server->addresses, address);
        close(fd);
        return;
    }

    conn->address = address;
    conn->server = server;
    conn->noise_since_ms = uv_now(server->runtime->uv);
    list_init(&conn->waiting);
    list_init(&conn->unused);
    if (net_conn_accept(&conn->net, &server->setup, fd, peer) != QVT_OK) {
        net_address_counts_release(&server->addresses, address);
        free(conn);
        return;
    }

    list_push_back(&server->conns, &conn->node);
    server->counters.connections_total++;
    server->counters.connections_open++;

    server_timer_start(conn);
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
    if (net_conn_copy_peer_names(net, &conn->names) == QVT_OK) {
        server_timer_step(conn, conn->server->options.preface_timeout_ms);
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
        /* The server reads nothing more from a client that floods or breaks the protocol. */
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

    server_timer_stop(conn);
    server_unused_remove(conn);
    list_remove(&conn->node);
    net_address_counts_release(&server->addresses, conn->address);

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
    .on_blocked = server_timer_blocked,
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

    conn->calls++; /* keeps the connection alive while its waiting calls are dispatched */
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
    .on_ping = server_timer_ping,
    .on_noise = on_noise,
    .on_bomb = on_bomb,
    .on_unfinished_headers = server_timer_headers,
    .on_refused = on_refused,
    .on_output = net_conn_on_output,
};
