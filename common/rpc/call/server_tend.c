/* Ends connections for which something takes too long. Each connection has one timer. When it is due, each check does
 * what is due and returns after how many milliseconds it has to look again; UINT64_MAX: not before the next event. */
#include "base/entropy.h"
#include "rpc/call/server_private.h"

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

/* A new connection owes the TLS handshake, then the preface; a stopping one owes the answer to a PING. */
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
    return next_ms > 0 ? next_ms : close_for(conn, QVT_RPC_LIMIT_KEEPALIVE_TIMEOUT);
}

static uint64_t check_idle(struct server_conn *conn, uint64_t now_ms)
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
    return stuck_ms < max_ms ? max_ms - stuck_ms : close_for(conn, QVT_RPC_LIMIT_WRITE_TIMEOUT);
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
    uint64_t begun_ms = conn->headers_ms > conn->net.reading_ms ? conn->headers_ms : conn->net.reading_ms;
    uint64_t waited_ms = since(now_ms, begun_ms);
    return waited_ms < max_ms ? max_ms - waited_ms : close_for(conn, QVT_RPC_LIMIT_HEADER_TIMEOUT);
}

/* Looks within max_ms; 0: a limit that is off. */
static void look_within(struct server_conn *conn, uint64_t max_ms)
{
    uint64_t due_ms = net_timer_now_ms() + max_ms;
    if (max_ms > 0 && (!net_timer_is_active(&conn->tend) || conn->tend.due_ms > due_ms)) {
        net_timer_start(&conn->server->runtime->loop->timers, &conn->tend, max_ms);
    }
}

static void on_due(struct net_timer *timer)
{
    static uint64_t (*const checks[])(struct server_conn *, uint64_t) = {check_step,    check_write, check_headers,
                                                                         check_silence, check_age,   check_idle};
    struct server_conn *conn = LIST_ENTRY(timer, struct server_conn, tend);
    uint64_t now_ms = net_timer_now_ms();
    uint64_t next_ms = UINT64_MAX;
    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]) && !conn->net.closing; i++) {
        uint64_t wanted_ms = checks[i](conn, now_ms);
        next_ms = wanted_ms < next_ms ? wanted_ms : next_ms;
    }
    if (!conn->net.closing && next_ms != UINT64_MAX) {
        look_within(conn, next_ms); /* a check may have started the timer already */
    }
}

void server_tend_step(struct server_conn *conn, uint32_t max_ms)
{
    conn->step_ms = net_timer_now_ms();
    conn->step_max_ms = max_ms;
    look_within(conn, max_ms);
}

/* Varies by a tenth, so that connections made at once do not end at once. */
static uint64_t spread(uint64_t age_ms)
{
    uint64_t tenth = age_ms / 10;
    return age_ms - tenth + entropy_u64(entropy_system()) % (2 * tenth + 1);
}

void server_tend_start(struct server_conn *conn)
{
    const qvt_rpc_server_options *options = &conn->server->options;
    uint64_t now_ms = net_timer_now_ms();
    conn->tend.on_due = on_due;
    conn->idle_since_ms = now_ms;
    conn->end_ms = options->max_age_ms == 0 ? 0 : now_ms + spread(options->max_age_ms);
    server_tend_step(conn, conn->net.securing ? options->handshake_timeout_ms : options->preface_timeout_ms);
    on_due(&conn->tend);
}

void server_tend_stop(struct server_conn *conn)
{
    net_timer_stop(&conn->server->runtime->loop->timers, &conn->tend);
}

void server_tend_blocked(struct net_conn *net)
{
    struct server_conn *conn = server_conn_of(net);
    look_within(conn, conn->server->options.write_timeout_ms);
}

void server_tend_headers(void *net_conn)
{
    struct server_conn *conn = server_conn_of(net_conn);
    conn->headers_ms = net_timer_now_ms();
    look_within(conn, conn->server->options.header_timeout_ms);
}

/* Counts PINGs that come too soon after the last one that did not, with no answer of ours between them (grpc proposal
 * A8). */
void server_tend_ping(void *net_conn)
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
