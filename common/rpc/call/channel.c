/* A channel: the connection of a client to one of several endpoints. channel.h has its states.
 *
 * The first call begins a round. The round resolves each endpoint in turn, and tries each address until a server
 * sends its SETTINGS. The waiting calls then start. After a GOAWAY or a lost connection, the next call begins a new
 * round.
 *
 * If all addresses fail, the channel pauses, and the pause grows with each failed round. Meanwhile calls fail with
 * UNAVAILABLE, unless they have wait_for_ready. */
#include "rpc/call/channel.h"

#include <netdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/utf8.h"
#include "rpc/call/client_call.h"
#include "rpc/net/address.h"
#include "rpc/net/tls_credentials.h"

/* ---- endpoints and their addresses ---- */

static const char name_characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
static const char ipv6_characters[] = "0123456789abcdefABCDEF:.";

static bool is_made_of(const char *text, size_t len, const char *characters)
{
    return len > 0 && strspn(text, characters) >= len;
}

/* The host inside the brackets, or all that stands before the last colon. */
static bool split_host(const char *text, const char *colon, const char **host, size_t *len)
{
    size_t all = (size_t)(colon - text);
    if (text[0] == '[') {
        *host = text + 1;
        *len = all < 2 ? 0 : all - 2;
        return all > 2 && text[all - 1] == ']' && is_made_of(*host, *len, ipv6_characters);
    }
    *host = text;
    *len = all;
    return is_made_of(text, all, name_characters);
}

/* Users know the prefixes http:// and dns:/// from other gRPC programs. */
static const char *skip_scheme(const char *text, const char *scheme)
{
    return strncmp(text, scheme, strlen(scheme)) == 0 ? text + strlen(scheme) : text;
}

qvt_status channel_endpoint_parse(struct channel_endpoint *out, const char *given, qvt_error *error)
{
    char text[CHANNEL_ENDPOINT_MAX];
    const char *behind_dns = skip_scheme(given, "dns:///");
    const char *begin = skip_scheme(behind_dns, "http://");
    size_t text_len = strlen(begin);
    text_len -= begin > behind_dns && text_len > 0 && begin[text_len - 1] == '/' ? 1 : 0;
    if (text_len >= sizeof(text)) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" is too long", given);
    }
    memcpy(text, begin, text_len);
    text[text_len] = '\0';
    const char *colon = strrchr(text, ':');
    const char *host = NULL;
    size_t host_len = 0;
    uint16_t port = 0;
    if (strstr(text, "://") != NULL) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" is a URL: write HOST:PORT only", text);
    }
    if (text[strcspn(text, " \t\r\n,\"'")] != '\0') {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" has a blank, comma or quote in it", text);
    }
    if (colon == NULL || !net_address_parse_port(colon + 1, &port) || port == 0) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" has no port from 1 to 65535: write HOST:PORT", text);
    }
    if (!split_host(text, colon, &host, &host_len) || host_len >= sizeof(out->host)) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" has no name or address before the port", text);
    }
    memset(out, 0, sizeof(*out));
    out->spreads = behind_dns > given;
    memcpy(out->text, text, text_len);
    memcpy(out->host, host, host_len);
    memcpy(out->port, colon + 1, strlen(colon + 1));
    return QVT_OK;
}

/* One name may stand for all trackers. Each client starts at a random address, so that the load is spread. */
static void spread(struct channel_round *round)
{
    struct sockaddr_storage before[CHANNEL_ADDRESSES_MAX];
    size_t first = (size_t)(entropy_u64(entropy_system()) % round->address_count);
    memcpy(before, round->addresses, sizeof(before));
    for (size_t i = 0; i < round->address_count; i++) {
        round->addresses[i] = before[(first + i) % round->address_count];
    }
}

static void channel_attempt_failed(qvt_rpc_channel *channel, const char *why);

static void channel_step_soon(qvt_rpc_channel *channel);

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    qvt_rpc_channel *channel = request->data;
    struct channel_round *round = &channel->round;
    bool stale = channel->is_resolve_stale;
    channel->is_resolving = false;
    channel->is_resolve_stale = false;
    if (!stale && status != 0) {
        channel_attempt_failed(channel, uv_strerror(status));
    } else {
        for (const struct addrinfo *each = stale ? NULL : found;
             each != NULL && round->address_count < CHANNEL_ADDRESSES_MAX; each = each->ai_next) {
            memcpy(&round->addresses[round->address_count++], each->ai_addr, each->ai_addrlen);
        }
        if (round->address_count > 1 && channel->endpoints[channel->endpoint].spreads) {
            spread(round);
        }
        channel_step_soon(channel);
    }
    uv_freeaddrinfo(found);
}

/* Fills round.addresses for the current endpoint, now or later; ends in a step or a failed attempt. While an
 * abandoned lookup is under way, its end repeats the step. */
static void channel_resolve(qvt_rpc_channel *channel)
{
    const struct channel_endpoint *endpoint = &channel->endpoints[channel->endpoint];
    if (net_address_parse(&channel->round.addresses[0], endpoint->text) == QVT_OK) {
        channel->round.address_count = 1;
        channel_step_soon(channel);
        return;
    }
    if (channel->is_resolving) {
        channel->round.resolved = false;
        return;
    }
    struct addrinfo hints;
    memset(&hints, 0, sizeof(hints));
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    channel->resolving.data = channel;
    int result =
        uv_getaddrinfo(channel->runtime->uv, &channel->resolving, on_resolved, endpoint->host, endpoint->port, &hints);
    if (result != 0) {
        channel_attempt_failed(channel, uv_strerror(result));
        return;
    }
    channel->is_resolving = true;
}

/* ---- one connection ---- */

static const struct http2_options http2_options = {
    .max_header_bytes = 16 * 1024,
    .stream_window = 256 * 1024,
    .connection_window = 1024 * 1024,
};

static struct channel_conn *conn_of(void *net)
{
    return LIST_ENTRY(net, struct channel_conn, net);
}

static void channel_set_state(qvt_rpc_channel *channel, qvt_rpc_channel_state state);

/* The connection is no longer the channel's. */
static void detach(struct channel_conn *conn, const char *why)
{
    qvt_rpc_channel *channel = conn->channel;
    conn->retired = true;
    channel_soon(channel);
    if (channel->current != conn) {
        return;
    }
    channel->current = NULL;
    if (channel->state == QVT_RPC_CHANNEL_CONNECTING) {
        channel_attempt_failed(channel, why);
    } else {
        channel_set_state(channel, QVT_RPC_CHANNEL_IDLE);
    }
}

void channel_conn_retire(struct channel_conn *conn)
{
    detach(conn, "the server takes no new calls");
}

static void close_conn(struct channel_conn *conn)
{
    if (!conn->closed) {
        conn->closed = true;
        net_timer_stop(&conn->channel->runtime->loop->timers, &conn->keepalive);
        net_conn_close(&conn->net);
    }
}

/* The connection is lost. */
static void give_up(struct channel_conn *conn, const char *why)
{
    if (!conn->closed) {
        conn->lost = why;
        detach(conn, why);
        close_conn(conn);
    }
}

static void on_keepalive_due(struct net_timer *timer)
{
    struct channel_conn *conn = LIST_ENTRY(timer, struct channel_conn, keepalive);
    const qvt_rpc_channel *channel = conn->channel;
    bool may_ask = conn->streams > 0 || channel->options.keepalive_without_calls;
    uint64_t next_ms = net_conn_keepalive(&conn->net, net_timer_now_ms(), channel->keepalive_ms,
                                          channel->options.keepalive_timeout_ms, may_ask);
    if (next_ms == 0) {
        give_up(conn, "no answer to a PING");
        return;
    }
    net_timer_start(&channel->runtime->loop->timers, timer, next_ms);
}

/* Without calls, the timer may have passed without a PING (grpc proposal A8). */
void channel_conn_begin_call(struct channel_conn *conn)
{
    struct net_timers *timers = &conn->channel->runtime->loop->timers;
    uint64_t silent_since_ms = conn->net.read_at_ms;
    conn->streams++;
    if (conn->streams == 1 && net_timer_is_active(&conn->keepalive) &&
        net_timer_loop_ms(conn->channel->runtime->uv) >= silent_since_ms + conn->channel->keepalive_ms) {
        net_timer_start(timers, &conn->keepalive, 0);
    }
}

static void channel_attempt_succeeded(qvt_rpc_channel *channel);

static void on_settings(void *data)
{
    struct channel_conn *conn = conn_of(data);
    conn->keepalive.on_due = on_keepalive_due;
    if (!conn->closed && conn->channel->keepalive_ms > 0 && conn->channel->options.keepalive_timeout_ms > 0) {
        net_timer_start(&conn->channel->runtime->loop->timers, &conn->keepalive, conn->channel->keepalive_ms);
    }
    if (conn->channel->current == conn && conn->channel->state == QVT_RPC_CHANNEL_CONNECTING) {
        channel_attempt_succeeded(conn->channel);
    }
}

static void on_goaway(void *data, int32_t last_id, uint32_t code, qvt_slice debug)
{
    struct channel_conn *conn = conn_of(data);
    uint32_t *keepalive_ms = &conn->channel->keepalive_ms;
    bool is_calmed = code == HTTP2_ENHANCE_YOUR_CALM;
    (void)last_id;
    if (is_calmed && qvt_slice_equal(debug, qvt_slice_text("too_many_pings"))) {
        /* The next connection sends fewer PINGs (grpc proposal A8). */
        *keepalive_ms = *keepalive_ms > UINT32_MAX / 2 ? UINT32_MAX : *keepalive_ms * 2;
    }
    log_write(&conn->channel->runtime->log, is_calmed ? LOG_WARN : LOG_INFO, "goaway received",
              log_text("endpoint", conn->endpoint), log_text("code", mapping_http2_name(code)),
              log_slice("debug", debug));
    channel_conn_retire(conn);
}

static const struct http2_events http2_events = {
    .on_header = client_on_header,
    .on_headers = client_on_headers,
    .on_data = client_on_data,
    .on_end = client_on_end,
    .on_drain = client_on_drain,
    .on_close = client_on_close,
    .on_settings = on_settings,
    .on_goaway = on_goaway,
    .on_output = net_conn_on_output,
};

static void on_connected(struct net_conn *net, qvt_status status)
{
    if (status != QVT_OK) {
        give_up(conn_of(net), status == QVT_UNAVAILABLE ? CHANNEL_REFUSED : qvt_status_text(status));
    }
}

static void on_ended(struct net_conn *net, qvt_status status, const char *reason)
{
    (void)status;
    give_up(conn_of(net), reason);
}

static void on_conn_closed(struct net_conn *net)
{
    struct channel_conn *conn = conn_of(net);
    list_remove(&conn->link);
    if (conn->channel->closing) {
        channel_soon(conn->channel);
    }
    free(conn);
}

static const struct net_conn_events net_events = {
    .on_connected = on_connected, .on_ended = on_ended, .on_closed = on_conn_closed};

static void channel_conn_fill_setup(struct net_conn_setup *setup, struct net_loop *loop)
{
    /* A client always reads. If both ends only wrote, they would wait for each other. */
    *setup = (struct net_conn_setup){
        .loop = loop,
        .role = HTTP2_CLIENT,
        .options = &http2_options,
        .http2_events = &http2_events,
        .events = &net_events,
        .max_queued = SIZE_MAX,
    };
}

/* Connects to the address; channel->current is set. Ends in channel_attempt_…. UNAVAILABLE, NO_MEMORY. */
static qvt_status channel_conn_open(qvt_rpc_channel *channel, const struct sockaddr_storage *address)
{
    struct channel_conn *conn = calloc(1, sizeof(*conn));
    if (conn == NULL) {
        return QVT_NO_MEMORY;
    }
    conn->channel = channel;
    (void)snprintf(conn->endpoint, sizeof(conn->endpoint), "%s", channel->endpoints[channel->endpoint].text);
    tls_credentials_renew(&channel->setup.tls, &channel->runtime->log);
    channel->setup.tls_host = channel->endpoints[channel->endpoint].host;
    qvt_status status = net_conn_connect(&conn->net, &channel->setup, address);
    if (status != QVT_OK) {
        free(conn);
        return status;
    }
    list_push_back(&channel->conns, &conn->link);
    channel->current = conn;
    return QVT_OK;
}

/* Closes the retired connections that are done; if the channel is closing, all. From `soon` only. */
static void channel_close_conns(qvt_rpc_channel *channel)
{
    struct list *next = NULL;
    for (struct list *node = channel->conns.next; node != &channel->conns; node = next) {
        struct channel_conn *conn = LIST_ENTRY(node, struct channel_conn, link);
        next = node->next;
        if (conn->closed || !(channel->closing || (conn->retired && conn->streams == 0))) {
            continue;
        }
        /* What is queued goes out first, so that the server learns of cancelled calls by their own reset. */
        if (conn->net.session != NULL && conn->lost == NULL &&
            http2_session_goaway(conn->net.session, HTTP2_NO_ERROR, qvt_slice_make(NULL, 0)) == QVT_OK) {
            net_conn_flush(&conn->net);
        }
        close_conn(conn);
    }
}

/* ---- a round through the endpoints ---- */

static void start_timer(qvt_rpc_channel *channel, uint64_t delay_ms, void (*on_due)(struct net_timer *timer))
{
    channel->timer.on_due = on_due;
    net_timer_start(&channel->runtime->loop->timers, &channel->timer, delay_ms);
}

static void stop_timer(qvt_rpc_channel *channel)
{
    net_timer_stop(&channel->runtime->loop->timers, &channel->timer);
}

static void forget_addresses(qvt_rpc_channel *channel)
{
    channel->round.address_count = 0;
    channel->round.address = 0;
    channel->round.resolved = false;
}

static void abandon_lookup(qvt_rpc_channel *channel)
{
    if (channel->is_resolving) {
        channel->is_resolve_stale = true;
        (void)uv_cancel((uv_req_t *)&channel->resolving);
    }
}

/* Stops the round and frees its addresses. */
static void channel_abandon_round(qvt_rpc_channel *channel)
{
    stop_timer(channel);
    forget_addresses(channel);
    channel->step_due = false;
    abandon_lookup(channel);
}

/* A step follows from `soon`. */
static void channel_step_soon(qvt_rpc_channel *channel)
{
    channel->step_due = true;
    channel_soon(channel);
}

/* The attempt has failed, and channel->current is NULL. Keeps the reason; a step follows. */
static void channel_attempt_failed(qvt_rpc_channel *channel, const char *why)
{
    (void)utf8_format(channel->failure, sizeof(channel->failure), "cannot connect to %s: %s",
                      channel->endpoints[channel->endpoint].text, why);
    /* A server often listens on only one address of its name, such as localhost without IPv6. */
    const bool is_ordinary = channel->round.address < channel->round.address_count && strcmp(why, CHANNEL_REFUSED) == 0;
    log_write(&channel->runtime->log, is_ordinary ? LOG_DEBUG : LOG_WARN, "connection attempt failed",
              log_text("endpoint", channel->endpoints[channel->endpoint].text), log_text("reason", why));
    stop_timer(channel);
    channel_step_soon(channel);
}

static void channel_dispatch(qvt_rpc_channel *channel);

/* The attempt succeeded: SETTINGS have come. */
static void channel_attempt_succeeded(qvt_rpc_channel *channel)
{
    channel_abandon_round(channel);
    channel->backoff_ms = channel->options.backoff_first_ms;
    channel->failure[0] = '\0';
    channel_set_state(channel, QVT_RPC_CHANNEL_READY);
    channel_dispatch(channel);
}

const char *qvt_rpc_channel_failure(const qvt_rpc_channel *channel)
{
    return channel->failure;
}

uint32_t channel_backoff(uint32_t *next_ms, uint32_t max_ms, const struct entropy *entropy)
{
    uint64_t delay_ms = *next_ms;
    uint64_t spread_ms = delay_ms * 2 / 5;
    uint64_t varied_ms = delay_ms - spread_ms / 2 + entropy_u64(entropy) % (spread_ms + 1);
    uint64_t longer_ms = (delay_ms * 8 + 4) / 5; /* rounded up, so that 1 grows */
    *next_ms = longer_ms > max_ms ? max_ms : (uint32_t)longer_ms;
    return varied_ms > UINT32_MAX ? UINT32_MAX : (uint32_t)varied_ms;
}

static void on_backoff_over(struct net_timer *timer)
{
    qvt_rpc_channel *channel = LIST_ENTRY(timer, qvt_rpc_channel, timer);
    channel_set_state(channel, QVT_RPC_CHANNEL_IDLE);
    channel_soon(channel);
}

/* The delay counts from the round's beginning, so that slow failures do not add to it. */
static void give_round_up(qvt_rpc_channel *channel)
{
    uint64_t delay = channel_backoff(&channel->backoff_ms, channel->options.backoff_max_ms, entropy_system());
    uint64_t elapsed = net_timer_now_ms() - channel->round.started_ms;
    channel_abandon_round(channel);
    start_timer(channel, delay > elapsed ? delay - elapsed : 0, on_backoff_over);
    channel_set_state(channel, QVT_RPC_CHANNEL_TRANSIENT_FAILURE);
}

static void next_endpoint(qvt_rpc_channel *channel)
{
    forget_addresses(channel);
    channel->endpoint = (channel->endpoint + 1) % channel->endpoint_count;
    if (--channel->round.endpoints_left == 0) {
        give_round_up(channel);
    } else {
        channel_step_soon(channel);
    }
}

static void on_attempt_timeout(struct net_timer *timer)
{
    qvt_rpc_channel *channel = LIST_ENTRY(timer, qvt_rpc_channel, timer);
    struct channel_conn *conn = channel->current;
    conn->lost = "no answer in time";
    conn->retired = true;
    channel->current = NULL;
    channel_attempt_failed(channel, conn->lost);
}

static void next_address(qvt_rpc_channel *channel)
{
    const struct sockaddr_storage *address = &channel->round.addresses[channel->round.address++];
    start_timer(channel, channel->options.connect_timeout_ms, on_attempt_timeout);
    qvt_status status = channel_conn_open(channel, address);
    if (status != QVT_OK) {
        channel_attempt_failed(channel, status == QVT_UNAVAILABLE ? "unreachable" : qvt_status_text(status));
    }
}

/* One step of the round: resolve, or try the next address, or give the round up. */
static void channel_step(qvt_rpc_channel *channel)
{
    if (channel->state != QVT_RPC_CHANNEL_CONNECTING || channel->current != NULL) {
        return;
    }
    if (channel->round.address < channel->round.address_count) {
        next_address(channel);
    } else if (!channel->round.resolved) {
        channel->round.resolved = true;
        channel_resolve(channel);
    } else {
        next_endpoint(channel);
    }
}

/* Begins a round from the current endpoint when IDLE. */
static void channel_want_connection(qvt_rpc_channel *channel)
{
    if (channel->state != QVT_RPC_CHANNEL_IDLE || channel->closing) {
        return;
    }
    channel->round =
        (struct channel_round){.endpoints_left = channel->endpoint_count, .started_ms = net_timer_now_ms()};
    channel_step_soon(channel);
    channel_set_state(channel, QVT_RPC_CHANNEL_CONNECTING);
}

void qvt_rpc_channel_connect(qvt_rpc_channel *channel)
{
    if (channel->state == QVT_RPC_CHANNEL_TRANSIENT_FAILURE) {
        net_timer_stop(&channel->runtime->loop->timers, &channel->timer);
        channel_set_state(channel, QVT_RPC_CHANNEL_IDLE);
    }
    channel_want_connection(channel);
}

/* Gives up the attempt, and with it the rest of the endpoint. */
static void leave_endpoint(qvt_rpc_channel *channel)
{
    abandon_lookup(channel);
    channel->round.resolved = true;
    channel->round.address = channel->round.address_count;
    if (channel->current != NULL) {
        channel_conn_retire(channel->current);
    } else {
        channel_attempt_failed(channel, "left for the next one");
    }
}

void qvt_rpc_channel_try_next(qvt_rpc_channel *channel)
{
    if (channel->closing) {
        return;
    }
    if (channel->state == QVT_RPC_CHANNEL_CONNECTING) {
        leave_endpoint(channel);
        return;
    }
    channel->endpoint = (channel->endpoint + 1) % channel->endpoint_count;
    if (channel->current != NULL) {
        channel_conn_retire(channel->current);
    }
    channel_want_connection(channel);
}

/* ---- the channel ---- */

static void work(uv_idle_t *handle);

void channel_soon(qvt_rpc_channel *channel)
{
    uv_idle_start(&channel->soon, work);
}

static void channel_set_state(qvt_rpc_channel *channel, qvt_rpc_channel_state state)
{
    static const char *const names[] = {"idle", "connecting", "ready", "transient failure", "shutdown"};
    if (channel->state == state || channel->closing) {
        return;
    }
    channel->state = state;
    log_write(&channel->runtime->log, LOG_INFO, "channel", log_text("state", names[state]),
              log_text("endpoint", channel->endpoints[channel->endpoint].text));
    if (channel->options.on_state != NULL) {
        channel->options.on_state(channel, state, channel->options.data);
    }
}

static void open_waiting(qvt_rpc_channel *channel)
{
    while (channel_is_ready(channel) && !list_is_empty(&channel->waiting)) {
        qvt_rpc_client_call *call = LIST_ENTRY(channel->waiting.next, qvt_rpc_client_call, link);
        qvt_status status = client_call_open(call);
        if (status == QVT_UNAVAILABLE) {
            channel_conn_retire(channel->current);
        } else if (status != QVT_OK) {
            client_call_fail(call, status, "%s", qvt_status_text(status));
        }
    }
}

static void fail_hasty(qvt_rpc_channel *channel)
{
    struct list *next = NULL;
    for (struct list *node = channel->waiting.next; node != &channel->waiting; node = next) {
        qvt_rpc_client_call *call = LIST_ENTRY(node, qvt_rpc_client_call, link);
        next = node->next;
        if (!call->wait_for_ready) {
            client_call_fail(call, QVT_UNAVAILABLE, "%s", channel->failure);
        }
    }
}

/* Gives every waiting call to the connection when there is one; else fails those that do not wait, or connects. */
static void channel_dispatch(qvt_rpc_channel *channel)
{
    open_waiting(channel);
    if (channel->state == QVT_RPC_CHANNEL_TRANSIENT_FAILURE) {
        fail_hasty(channel);
    }
    if (!list_is_empty(&channel->waiting)) {
        channel_want_connection(channel);
    }
}

static void finish_close(qvt_rpc_channel *channel);

static void work(uv_idle_t *handle)
{
    qvt_rpc_channel *channel = handle->data;
    uv_idle_stop(handle);
    while (!list_is_empty(&channel->todo)) {
        client_call_work(LIST_ENTRY(channel->todo.next, qvt_rpc_client_call, todo));
    }
    if (channel->step_due) {
        channel->step_due = false;
        channel_step(channel);
    }
    if (!channel->closing) {
        channel_dispatch(channel);
    }
    channel_close_conns(channel);
    finish_close(channel);
}

/* grpc proposal A8. */
enum { KEEPALIVE_MIN_MS = 10000 };

static void read_options(qvt_rpc_channel_options *out, const qvt_rpc_channel_options *given)
{
    const qvt_rpc_channel_options defaults = QVT_RPC_CHANNEL_OPTIONS_INIT;
    *out = defaults;
    runtime_read_options(out, sizeof(*out), given);
    out->backoff_first_ms = out->backoff_first_ms == 0 ? 1 : out->backoff_first_ms;
    out->backoff_max_ms = out->backoff_max_ms < out->backoff_first_ms ? out->backoff_first_ms : out->backoff_max_ms;
    if (out->keepalive_ms > 0 && out->keepalive_ms < KEEPALIVE_MIN_MS) {
        out->keepalive_ms = KEEPALIVE_MIN_MS;
    }
    if (out->user_agent == NULL) {
        out->user_agent = "qvt";
    }
}

static void free_channel(qvt_rpc_channel *channel)
{
    free(channel->user_agent);
    metadata_list_deinit(&channel->metadata);
    free(channel->endpoints);
    free(channel->last_error);
    qvt_rpc_tls_unref(channel->setup.tls);
    free(channel);
}

static qvt_status parse_endpoints(qvt_rpc_channel *channel, const char *const *endpoints, size_t count,
                                  qvt_error *error)
{
    if (count == 0) {
        return qvt_error_field(error, "endpoint", "no endpoint was given");
    }
    channel->endpoints = calloc(count, sizeof(*channel->endpoints));
    if (channel->endpoints == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    for (size_t i = 0; i < count; i++) {
        qvt_status status = channel_endpoint_parse(&channel->endpoints[i], endpoints[i], error);
        if (status != QVT_OK) {
            return status;
        }
    }
    channel->endpoint_count = count;
    return QVT_OK;
}

static qvt_status copy_metadata(qvt_rpc_channel *channel, qvt_error *error)
{
    const qvt_rpc_metadata *given = &channel->options.metadata;
    for (size_t i = 0; i < given->count; i++) {
        qvt_status status = runtime_add_metadata(&channel->metadata, &given->entries[i]);
        if (status != QVT_OK) {
            return qvt_error_set(error, status, NULL, "metadata %zu of the channel: %s", i, qvt_status_text(status));
        }
    }
    channel->options.metadata = (qvt_rpc_metadata){NULL, 0};
    return QVT_OK;
}

static qvt_status copy_user_agent(qvt_rpc_channel *channel, qvt_error *error)
{
    const char *given = channel->options.user_agent;
    const qvt_rpc_metadata_entry entry = {qvt_slice_text("user-agent"), qvt_slice_text(given)};
    if (qvt_rpc_metadata_check(&entry) != QVT_OK) {
        return qvt_error_field(error, "user_agent", "the user agent \"%s\" has other characters than printable ASCII",
                               given);
    }
    const qvt_slice kept = metadata_trim(entry.value);
    channel->user_agent = strndup((const char *)kept.data, kept.len);
    return channel->user_agent == NULL ? qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory") : QVT_OK;
}

static qvt_status fill_channel(qvt_rpc_channel *channel, const char *const *endpoints, size_t count,
                               const qvt_rpc_channel_options *options, qvt_error *error)
{
    list_init(&channel->conns);
    list_init(&channel->calls);
    list_init(&channel->waiting);
    list_init(&channel->todo);
    channel_conn_fill_setup(&channel->setup, channel->runtime->loop);
    read_options(&channel->options, options);
    channel->keepalive_ms = channel->options.keepalive_ms;
    if (channel->options.tls != NULL) {
        channel->setup.tls = qvt_rpc_tls_ref(channel->options.tls);
    }
    channel->backoff_ms = channel->options.backoff_first_ms;
    QVT_TRY(copy_user_agent(channel, error));
    QVT_TRY(copy_metadata(channel, error));
    return parse_endpoints(channel, endpoints, count, error);
}

qvt_status qvt_rpc_channel_new(qvt_rpc_channel **out, qvt_rpc_runtime *runtime, const char *const *endpoints,
                               size_t endpoint_count, const qvt_rpc_channel_options *options, qvt_error *error)
{
    qvt_rpc_channel *channel = calloc(1, sizeof(*channel));
    if (channel == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    channel->runtime = runtime;
    qvt_status status = fill_channel(channel, endpoints, endpoint_count, options, error);
    if (status != QVT_OK) {
        free_channel(channel);
        return status;
    }
    uv_idle_init(runtime->uv, &channel->soon);
    channel->soon.data = channel;
    *out = channel;
    return QVT_OK;
}

void qvt_rpc_channel_close(qvt_rpc_channel *channel, void (*on_closed)(void *data), void *data)
{
    if (channel->closing) {
        return;
    }
    channel->on_closed = on_closed;
    channel->closed_data = data;
    channel->state = QVT_RPC_CHANNEL_SHUTDOWN;
    channel->closing = true;
    net_timer_stop(&channel->runtime->loop->timers, &channel->timer);
    channel_abandon_round(channel);
    for (struct list *node = channel->calls.next; node != &channel->calls; node = node->next) {
        client_call_fail(LIST_ENTRY(node, qvt_rpc_client_call, sibling), QVT_CANCELLED, "the channel was closed");
    }
    channel_soon(channel);
}

static void on_soon_closed(uv_handle_t *handle)
{
    qvt_rpc_channel *channel = handle->data;
    void (*on_closed)(void *data) = channel->on_closed;
    void *data = channel->closed_data;
    free_channel(channel);
    if (on_closed != NULL) {
        on_closed(data);
    }
}

static void finish_close(qvt_rpc_channel *channel)
{
    if (channel->closing && !channel->is_resolving && list_is_empty(&channel->conns) &&
        list_is_empty(&channel->calls) && !uv_is_closing((uv_handle_t *)&channel->soon)) {
        uv_close((uv_handle_t *)&channel->soon, on_soon_closed);
    }
}

qvt_rpc_channel_state qvt_rpc_channel_get_state(const qvt_rpc_channel *channel)
{
    return channel->state;
}

const char *qvt_rpc_channel_endpoint(const qvt_rpc_channel *channel)
{
    return channel->endpoints[channel->endpoint].text;
}
