/* A gRPC server: its table of methods, its listeners, and its orderly stop.
 *
 * A listener accepts a socket, checks the limits on connections, and hands the socket to server_conn.c. A socket
 * over a limit is closed at once.
 *
 * A stop closes the listeners, and sends GOAWAY and PING on each connection. When the client answers the PING, or
 * takes too long, a second GOAWAY follows. Open calls may finish. After the grace time the server closes the
 * connections that are left. on_closed runs when no listener, connection or call remains. */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "qvt/rpc/server.h"
#include "rpc/call/server_private.h"

/* ---- methods by path ---- */

/* FNV-1a. Nobody can choose the keys, because the table holds only our own methods. */
static struct server_method **bucket_of(struct server_methods *methods, qvt_slice path)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < path.len; i++) {
        hash = (hash ^ path.data[i]) * UINT64_C(0x100000001b3);
    }
    return &methods->buckets[hash % SERVER_METHOD_BUCKETS];
}

void server_methods_deinit(struct server_methods *methods)
{
    for (size_t i = 0; i < SERVER_METHOD_BUCKETS; i++) {
        while (methods->buckets[i] != NULL) {
            struct server_method *method = methods->buckets[i];
            methods->buckets[i] = method->next;
            free(method);
        }
    }
}

const struct server_method *server_methods_find(struct server_methods *methods, qvt_slice path)
{
    if (methods->last != NULL && qvt_slice_equal(methods->last->path, path)) {
        return methods->last;
    }

    const struct server_method *method = *bucket_of(methods, path);
    while (method != NULL && !qvt_slice_equal(method->path, path)) {
        method = method->next;
    }

    if (method != NULL) {
        methods->last = method;
    }
    return method;
}

qvt_status server_methods_add(struct server_methods *methods, const qvt_rpc_method *method,
                              const qvt_rpc_handler *handler, void *data)
{
    qvt_slice path = qvt_slice_text(method->path);
    if (server_methods_find(methods, path) != NULL) {
        return QVT_ALREADY_EXISTS;
    }

    struct server_method *added = malloc(sizeof(*added));
    if (added == NULL) {
        return QVT_NO_MEMORY;
    }

    struct server_method **bucket = bucket_of(methods, path);
    *added = (struct server_method){*bucket, method, *handler, data, path};
    *bucket = added;
    return QVT_OK;
}

/* ---- stopping ---- */

/* How long a peer may take to answer the PING that follows the first GOAWAY. The C core of gRPC reads nothing for up
 * to 5 s while it has no calls, and a stopping server does not wait for that. If such a client begins a call
 * meanwhile, the last GOAWAY tells it that the call may be sent elsewhere. */
enum { PING_TIMEOUT_MS = 5000, IDLE_PING_TIMEOUT_MS = 250 };

void server_stop_conn(struct server_conn *conn, const char *why)
{
    if (conn->stop_announced || conn->net.closing) {
        return;
    }

    conn->stop_announced = true;
    /* A connection that ends for its age gets the longer timeout. */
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
    server_timer_step(conn, conn->owes_nothing ? IDLE_PING_TIMEOUT_MS : PING_TIMEOUT_MS);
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

    /* Ending one call may close its connection, and so end other calls of the list. A call that is held ends when it
     * resumes. */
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

/* ---- the server and its listeners ---- */

enum {
    STREAM_WINDOW = 64 * 1024, /* what one held call may cost */
    CONNECTION_WINDOW = 1024 * 1024
};

static void init(qvt_rpc_server *server, qvt_rpc_runtime *runtime, const qvt_rpc_server_options *options)
{
    server->runtime = runtime;
    server->options = (qvt_rpc_server_options)QVT_RPC_SERVER_OPTIONS_INIT;
    runtime_read_options(&server->options, sizeof(server->options), options);

    server->http2_options = (struct http2_options){
        .max_concurrent_streams = server->options.max_concurrent_streams,
        .max_header_bytes = server->options.max_header_bytes,
        .stream_window = STREAM_WINDOW,
        .connection_window = CONNECTION_WINDOW,
        .noise_limits =
            {
                [HTTP2_NOISE_EMPTY_DATA] = server->options.max_empty_data,
                [HTTP2_NOISE_WINDOW_UPDATE] = server->options.max_window_updates,
                [HTTP2_NOISE_PING] = server->options.max_pings,
                [HTTP2_NOISE_SETTINGS] = server->options.max_settings,
                [HTTP2_NOISE_RESET] = server->options.max_resets,
                [HTTP2_NOISE_PRIORITY] = server->options.max_priorities,
            },
    };

    server->setup = (struct net_conn_setup){
        .loop = runtime->loop,
        .role = HTTP2_SERVER,
        .options = &server->http2_options,
        .http2_events = &server_conn_http2_events,
        .events = &server_conn_net_events,
        .max_queued = server->options.max_queued_bytes,
    };

    list_init(&server->listeners);
    list_init(&server->conns);
    list_init(&server->unused);
    list_init(&server->large);
    list_init(&server->streams);
}

qvt_status qvt_rpc_server_new(qvt_rpc_server **out, qvt_rpc_runtime *runtime, const qvt_rpc_server_options *options)
{
    qvt_rpc_server *server = calloc(1, sizeof(*server));
    if (server == NULL) {
        return QVT_NO_MEMORY;
    }
    init(server, runtime, options);
    *out = server;
    return QVT_OK;
}

void qvt_rpc_server_free(qvt_rpc_server *server)
{
    if (server == NULL) {
        return;
    }
    QVT_ASSERT(list_is_empty(&server->listeners) && list_is_empty(&server->conns));
    server_call_free_spare(server);
    server_methods_deinit(&server->methods);
    qvt_rpc_tls_unref(server->setup.tls);
    free(server);
}

qvt_status qvt_rpc_server_add_method(qvt_rpc_server *server, const qvt_rpc_method *method,
                                     const qvt_rpc_handler *handler, void *data)
{
    return server_methods_add(&server->methods, method, handler, data);
}

void qvt_rpc_server_use_tls(qvt_rpc_server *server, qvt_rpc_tls *tls)
{
    qvt_rpc_tls *old = server->setup.tls;
    server->setup.tls = NULL;
    if (tls != NULL) {
        server->setup.tls = qvt_rpc_tls_ref(tls);
    }
    qvt_rpc_tls_unref(old);
}

static void report_refusal(qvt_rpc_server *server, const struct sockaddr_storage *peer, qvt_rpc_limit limit)
{
    char text[NET_ADDRESS_TEXT_MAX];
    net_address_format(text, peer);
    server_limit_passed(server, limit, text);
}

static void on_refused(struct net_listener *net, const struct sockaddr_storage *peer)
{
    report_refusal(LIST_ENTRY(net, struct server_listener, net)->server, peer, QVT_RPC_LIMIT_DESCRIPTORS);
}

static void on_accept(struct net_listener *net, int fd, const struct sockaddr_storage *peer)
{
    qvt_rpc_server *server = LIST_ENTRY(net, struct server_listener, net)->server;
    uint32_t max = server->options.max_connections_per_address;
    struct net_address_count *address = NULL;
    if (server->counters.connections_open >= server->options.max_connections) {
        report_refusal(server, peer, QVT_RPC_LIMIT_CONNECTIONS);
        close(fd);
        return;
    }

    qvt_status status = net_address_counts_acquire(&server->addresses, peer, max, &address);
    if (status == QVT_OK) {
        server_conn_accept(server, fd, peer, address);
        return;
    }

    if (status == QVT_RESOURCE_EXHAUSTED) {
        report_refusal(server, peer, QVT_RPC_LIMIT_CONNECTIONS_PER_ADDRESS);
    }
    close(fd);
}

static void on_listener_closed(struct net_listener *net)
{
    struct server_listener *listener = LIST_ENTRY(net, struct server_listener, net);
    qvt_rpc_server *server = listener->server;
    list_remove(&listener->node);
    free(listener);
    server_stop_check(server);
}

qvt_status qvt_rpc_server_listen(qvt_rpc_server *server, const char *address, qvt_error *error)
{
    struct server_listener *listener = calloc(1, sizeof(*listener));
    if (listener == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }

    listener->server = server;
    listener->net.on_accept = on_accept;
    listener->net.on_refused = on_refused;
    listener->net.on_closed = on_listener_closed;
    qvt_status status = net_listener_open(&listener->net, server->runtime->uv, address, error);
    if (status != QVT_OK) {
        free(listener);
        return status;
    }

    list_push_back(&server->listeners, &listener->node);
    memcpy(server->address, listener->net.address, sizeof(server->address));
    return QVT_OK;
}

const char *qvt_rpc_server_address(const qvt_rpc_server *server)
{
    return server->address;
}

void qvt_rpc_server_read_counters(const qvt_rpc_server *server, qvt_rpc_server_counters *out)
{
    *out = server->counters;
    for (const struct list *node = server->conns.next; node != &server->conns; node = node->next) {
        const struct server_conn *conn = (const void *)((const char *)node - offsetof(struct server_conn, node));
        out->bytes_received += conn->net.bytes_received;
        out->bytes_sent += conn->net.bytes_sent;
    }
}
