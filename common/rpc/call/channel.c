/* A channel: the connection of a client to one of several endpoints. channel.h has its states.
 *
 * The first call begins a round. The round looks all names up at once. It then tries each address of each endpoint,
 * until a server sends its SETTINGS, and the waiting calls start. After a GOAWAY or a lost connection, the next call
 * begins a new round. Within an endpoint, the address that was used last is tried last.
 *
 * If a look-up is slow, the round goes on with the addresses that the name had before, and with the other endpoints.
 * The answer is used when it comes.
 *
 * If all addresses fail, the channel pauses, and the pause grows with each failed round. Meanwhile calls fail with
 * UNAVAILABLE, unless they have wait_for_ready. */
#include "rpc/call/channel.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/entropy.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "rpc/call/client_call.h"
#include "rpc/net/tls_credentials.h"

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
static void channel_attempt_failed(qvt_rpc_channel *channel, const char *why);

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

static void go_to_next_endpoint(qvt_rpc_channel *channel)
{
    channel->endpoint = (channel->endpoint + 1) % channel->endpoint_count;
}

/* The connection is lost. If calls were open, the next endpoint comes first, because this one may drop every call. */
static void abandon_conn(struct channel_conn *conn, const char *why)
{
    if (conn->closed) {
        return;
    }
    if (conn->channel->current == conn && conn->streams > 0) {
        go_to_next_endpoint(conn->channel);
    }

    conn->lost = why;
    detach(conn, why);
    close_conn(conn);
}

static void on_keepalive_due(struct net_timer *timer)
{
    struct channel_conn *conn = LIST_ENTRY(timer, struct channel_conn, keepalive);
    const qvt_rpc_channel *channel = conn->channel;
    bool may_ask = conn->streams > 0 || channel->options.keepalive_without_calls;
    uint64_t next_ms = net_conn_keepalive(&conn->net, net_timer_now_ms(), channel->keepalive_ms,
                                          channel->options.keepalive_timeout_ms, may_ask);
    if (next_ms == 0) {
        abandon_conn(conn, "no answer to a PING");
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
        *keepalive_ms = (uint32_t)min_u64((uint64_t)*keepalive_ms * 2, UINT32_MAX);
    }

    log_write(&conn->channel->runtime->log, is_calmed ? LOG_WARN : LOG_INFO, "goaway received",
              log_text("endpoint", conn->endpoint->text), log_text("code", mapping_http2_name(code)),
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
        abandon_conn(conn_of(net), status == QVT_UNAVAILABLE ? CHANNEL_REFUSED : qvt_status_text(status));
    }
}

static void on_ended(struct net_conn *net, qvt_status status, const char *reason)
{
    (void)status;
    abandon_conn(conn_of(net), reason);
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

/* Begins to connect to the address, and sets channel->current. The attempt ends in channel_attempt_succeeded or
 * channel_attempt_failed. UNAVAILABLE, NO_MEMORY. */
static qvt_status channel_conn_open(qvt_rpc_channel *channel, const struct sockaddr_storage *address)
{
    struct channel_conn *conn = calloc(1, sizeof(*conn));
    if (conn == NULL) {
        return QVT_NO_MEMORY;
    }

    conn->channel = channel;
    conn->endpoint = &channel->endpoints[channel->endpoint];
    conn->address = *address;

    tls_credentials_renew(&channel->setup.tls, &channel->runtime->log);
    channel->setup.tls_host = conn->endpoint->host;
    qvt_status status = net_conn_connect(&conn->net, &channel->setup, address);
    if (status != QVT_OK) {
        free(conn);
        return status;
    }

    list_push_back(&channel->conns, &conn->link);
    channel->current = conn;
    return QVT_OK;
}

/* Closes the retired connections that have no streams, or all if the channel is closing. Only `soon` may call this. */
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

static struct endpoint_address *untried_address(struct channel_endpoint *endpoint)
{
    return channel_endpoint_next_address(endpoint, endpoint->channel->round.attempts_before);
}

bool channel_has_untried_address(const qvt_rpc_channel *channel)
{
    for (size_t i = 0; i < channel->endpoint_count; i++) {
        if (untried_address(&channel->endpoints[i]) != NULL) {
            return true;
        }
    }
    return false;
}

void channel_expect_proxy(qvt_rpc_channel *channel)
{
    channel->expects_proxy = true;
}

size_t channel_address_count(const qvt_rpc_channel *channel)
{
    size_t count = 0;
    for (size_t i = 0; i < channel->endpoint_count; i++) {
        count += channel->endpoints[i].address_count;
    }
    return count;
}

bool channel_awaits_lookup(const qvt_rpc_channel *channel)
{
    if (channel->state != QVT_RPC_CHANNEL_CONNECTING || channel->current != NULL) {
        return false;
    }
    for (size_t i = 0; i < channel->endpoint_count; i++) {
        if (channel->endpoints[i].state == ENDPOINT_UNANSWERED) {
            return true;
        }
    }
    return false;
}

static void channel_abandon_round(qvt_rpc_channel *channel)
{
    stop_timer(channel);
    channel->step_due = false;
}

/* Makes `soon` run the next step of the round. */
static void channel_step_soon(qvt_rpc_channel *channel)
{
    channel->step_due = true;
    channel_soon(channel);
}

/* The attempt has failed, and channel->current is NULL. Keeps the reason; a step follows. */
static void channel_attempt_failed(qvt_rpc_channel *channel, const char *why)
{
    struct channel_endpoint *endpoint = &channel->endpoints[channel->endpoint];
    (void)utf8_format(channel->failure, sizeof(channel->failure), "cannot connect to %s: %s", endpoint->text, why);

    /* A server often listens on only one address of its name, such as localhost without IPv6. */
    const bool is_ordinary = endpoint->state == ENDPOINT_UNANSWERED ||
                             (untried_address(endpoint) != NULL && strcmp(why, CHANNEL_REFUSED) == 0);
    log_write(&channel->runtime->log, is_ordinary ? LOG_DEBUG : LOG_WARN, "connection attempt failed",
              log_text("endpoint", endpoint->text), log_text("reason", why));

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

    *next_ms = (uint32_t)min_u64(longer_ms, max_ms);
    return (uint32_t)min_u64(varied_ms, UINT32_MAX);
}

static void on_lookup_answer(void *data, const struct net_answer *answer)
{
    struct channel_endpoint *endpoint = data;
    qvt_rpc_channel *channel = endpoint->channel;
    if (answer->is_final) {
        endpoint->lookup = NULL;
    }

    channel_endpoint_set_addresses(endpoint, answer);
    if (net_answer_is_missing(answer)) {
        endpoint->state = ENDPOINT_UNANSWERED;
        endpoint->failure = NET_LOOKUP_UNANSWERED;
    } else {
        endpoint->state = ENDPOINT_KNOWN;
        endpoint->failure = answer->count == 0 ? answer->failure : NULL;
    }

    /* The channel has used an earlier answer. That address may belong to somebody else by now. */
    struct channel_conn *conn = channel->current;
    if (conn != NULL && conn->endpoint == endpoint && answer->count > 0 && !net_answer_has(answer, &conn->address)) {
        abandon_conn(conn, "its name has other addresses now");
    }

    if (channel->state == QVT_RPC_CHANNEL_TRANSIENT_FAILURE && untried_address(endpoint) != NULL) {
        qvt_rpc_channel_connect(channel);
    }
    channel_step_soon(channel);
}

static void look_up(struct channel_endpoint *endpoint)
{
    if (endpoint->is_numeric || endpoint->lookup != NULL) {
        return;
    }

    uv_loop_t *loop = endpoint->channel->runtime->uv;
    if (net_lookup_start(&endpoint->lookup, loop, endpoint->host, endpoint->port, on_lookup_answer, endpoint) ==
        QVT_OK) {
        endpoint->state = ENDPOINT_LOOKING_UP;
    } else {
        endpoint->failure = qvt_status_text(QVT_NO_MEMORY);
    }
}

/* The round begins at the current endpoint. */
static void begin_round(qvt_rpc_channel *channel)
{
    channel->round = (struct channel_round){.attempts_before = channel->attempts, .started_ms = net_timer_now_ms()};
    for (size_t i = 0; i < channel->endpoint_count; i++) {
        look_up(&channel->endpoints[i]);
    }
    channel_step_soon(channel);
}

static void on_backoff_over(struct net_timer *timer)
{
    qvt_rpc_channel *channel = LIST_ENTRY(timer, qvt_rpc_channel, timer);
    if (channel->state == QVT_RPC_CHANNEL_CONNECTING) {
        begin_round(channel);
        return;
    }

    channel_set_state(channel, QVT_RPC_CHANNEL_IDLE);
    channel_soon(channel);
}

/* The delay counts from the round's beginning, so that slow failures do not add to it. While a name has had no answer,
 * the channel stays CONNECTING, so that calls wait for it. */
static void give_round_up(qvt_rpc_channel *channel)
{
    uint64_t delay = channel_backoff(&channel->backoff_ms, channel->options.backoff_max_ms, entropy_system());
    uint64_t elapsed = net_timer_now_ms() - channel->round.started_ms;

    channel_abandon_round(channel);
    go_to_next_endpoint(channel);
    start_timer(channel, delay > elapsed ? delay - elapsed : 0, on_backoff_over);
    if (!channel_awaits_lookup(channel)) {
        channel_set_state(channel, QVT_RPC_CHANNEL_TRANSIENT_FAILURE);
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

static void try_address(qvt_rpc_channel *channel, struct endpoint_address *address)
{
    address->attempt = ++channel->attempts;
    start_timer(channel, channel->options.connect_timeout_ms, on_attempt_timeout);
    qvt_status status = channel_conn_open(channel, &address->socket);
    if (status == QVT_RESOURCE_EXHAUSTED) {
        channel_attempt_failed(channel, DESCRIPTORS_ARE_OUT);
    } else if (status != QVT_OK) {
        channel_attempt_failed(channel, status == QVT_UNAVAILABLE ? "unreachable" : qvt_status_text(status));
    }
}

/* One step of the round: wait for a look-up, report its failure, try the next address, or give the round up. */
static void channel_step(qvt_rpc_channel *channel)
{
    if (channel->state != QVT_RPC_CHANNEL_CONNECTING || channel->current != NULL) {
        return;
    }

    for (size_t i = 0; i < channel->endpoint_count; i++) {
        const size_t index = (channel->endpoint + i) % channel->endpoint_count;
        struct channel_endpoint *endpoint = &channel->endpoints[index];
        if (endpoint->state == ENDPOINT_LOOKING_UP) {
            return;
        }

        if (endpoint->failure != NULL) {
            channel->endpoint = index;
            channel_attempt_failed(channel, endpoint->failure);
            endpoint->failure = NULL;
            return;
        }

        struct endpoint_address *address = untried_address(endpoint);
        if (address != NULL) {
            channel->endpoint = index;
            try_address(channel, address);
            return;
        }
    }

    give_round_up(channel);
}

/* Begins a round from the current endpoint when IDLE. */
static void channel_want_connection(qvt_rpc_channel *channel)
{
    if (channel->state != QVT_RPC_CHANNEL_IDLE || channel->closing) {
        return;
    }
    begin_round(channel);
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

void qvt_rpc_channel_try_next(qvt_rpc_channel *channel)
{
    /* The last attempt of a round keeps its whole time, because its server may only be slow. */
    const bool is_attempting = channel->state == QVT_RPC_CHANNEL_CONNECTING && channel->current != NULL;
    if (channel->closing || (is_attempting && !channel_has_untried_address(channel))) {
        return;
    }

    if (is_attempting) {
        detach(channel->current, "no answer in time");
    }
    go_to_next_endpoint(channel);
    if (channel->current != NULL) {
        channel_conn_retire(channel->current);
    }
    channel_want_connection(channel);
}

/* ---- the channel ---- */

static void on_soon(uv_idle_t *handle);

void channel_soon(qvt_rpc_channel *channel)
{
    uv_idle_start(&channel->soon, on_soon);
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

static void open_waiting_calls(qvt_rpc_channel *channel)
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

static void fail_calls_without_wait_for_ready(qvt_rpc_channel *channel)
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

/* Opens the waiting calls if the channel is ready. After a failed round, fails the calls without wait_for_ready.
 * Connects if calls still wait. */
static void channel_dispatch(qvt_rpc_channel *channel)
{
    open_waiting_calls(channel);
    if (channel->state == QVT_RPC_CHANNEL_TRANSIENT_FAILURE) {
        fail_calls_without_wait_for_ready(channel);
    }
    if (!list_is_empty(&channel->waiting)) {
        channel_want_connection(channel);
    }
}

static void finish_close(qvt_rpc_channel *channel);

static void on_soon(uv_idle_t *handle)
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

    out->backoff_first_ms = max_u32(out->backoff_first_ms, 1);
    out->backoff_max_ms = max_u32(out->backoff_max_ms, out->backoff_first_ms);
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
        channel->endpoints[i].channel = channel;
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
    if (channel->user_agent == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    return QVT_OK;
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

    channel_abandon_round(channel);
    for (size_t i = 0; i < channel->endpoint_count; i++) {
        net_lookup_cancel(channel->endpoints[i].lookup);
    }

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
    if (channel->closing && list_is_empty(&channel->conns) && list_is_empty(&channel->calls) &&
        !uv_is_closing((uv_handle_t *)&channel->soon)) {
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
