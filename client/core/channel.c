/* The transport to the trackers of a cluster: calls and streams over one gRPC channel, with the client's TLS and token.
 *
 * The channel connects by itself, and again after each failure. A call waits for the connection until its deadline,
 * unless it is to fail fast. A stream waits without a limit. If an endpoint is silent, refuses, or is cut from its
 * store, the channel goes to the next endpoint. The watches go along, and a call is repeated there within its time. */
#include "client/core/channel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "client/core/client.h"
#include "client/core/tracker_error.h"
#include "client/core/watch.h"

#define RECONNECT_FIRST_MS 1000

/* If a call gets no answer for so long, the client leaves the endpoint; if there is only one, its connection. Both are a
 * little less than usual timeouts, because some time passes before a call is sent. */
#define PATIENCE_MS 900
#define LONG_PATIENCE_MS 4500

/* The time between two moves away from a cut tracker, after a first quick round through all trackers. */
#define HOP_US INT64_C(3000000)

/* A call is repeated once for each endpoint, but at least so often, because one name may stand for several trackers. */
#define REPEATS_MIN 3u
#define REPEAT_MIN_MS 10 /* the time that a call must have left to be repeated */

/* --- unary calls --- */

static void send_attempt(struct unary *unary, qvt_slice request, uint32_t left_ms, bool fail_fast);

static qvt_client *client_of(const struct unary *unary)
{
    return LIST_ENTRY(unary->link->loop, qvt_client, loop);
}

static void on_answer(qvt_rpc_client_call *call, qvt_slice message, void *data)
{
    struct unary *unary = data;
    (void)call;
    unary->repeats_left = 0;
    unary_decode(unary, message);
}

/* If a call waited for a connection until its deadline, its error says why there was none. */
static void explain_deadline(const struct unary *unary, qvt_error *error)
{
    if (error->status != QVT_DEADLINE_EXCEEDED || link_is_connected(unary->link)) {
        return;
    }
    const qvt_rpc_channel *channel = unary->link->channel;
    const char *failure = qvt_rpc_channel_failure(channel);
    qvt_error_set(error, QVT_DEADLINE_EXCEEDED, NULL, "no connection to the tracker in time%s%s",
                  failure[0] == '\0' ? "; tried last: " : ": ",
                  failure[0] == '\0' ? qvt_rpc_channel_endpoint(channel) : failure);
}

/* A registration repeats a refused UnregisterSilo by itself. */
static bool may_repeat(const struct unary *unary, const qvt_error *error)
{
    const bool is_refused = error->status == QVT_UNAVAILABLE && unary->method != METHOD(UNREGISTER_SILO);
    return unary->repeats_left > 0 && (is_refused || error->status == QVT_DEADLINE_EXCEEDED) &&
           qvt_rpc_channel_get_state(unary->link->channel) != QVT_RPC_CHANNEL_SHUTDOWN;
}

/* Does nothing if the channel has gone to another endpoint since the attempt began. */
static void leave_failed_endpoint(const struct unary *unary, const qvt_error *error)
{
    qvt_client *client = client_of(unary);
    if (unary->moves != client->channel_moves &&
        unary->awaited_endpoint != qvt_rpc_channel_endpoint(client->link.channel)) {
        return;
    }
    (tracker_error_is_of_cut_tracker(error) ? client_leave_cut_tracker : client_leave_tracker)(client);
}

static void end_call(struct unary *unary, const qvt_error *error)
{
    buf_deinit(&unary->request);
    unary->on_done(unary, error);
}

static void on_call_end(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data)
{
    struct unary *unary = data;
    (void)call;
    const int64_t left_ms = (unary->end_us - monotonic_us()) / 1000;
    if (left_ms >= REPEAT_MIN_MS && may_repeat(unary, result->error)) {
        unary->repeats_left--;
        leave_failed_endpoint(unary, result->error);
        send_attempt(unary, buf_slice(&unary->request), (uint32_t)left_ms, false);
        return;
    }
    if (result->error->status != QVT_UNAVAILABLE && tracker_error_is_of_cut_tracker(result->error)) {
        leave_failed_endpoint(unary, result->error);
    }
    qvt_error error = unary->error;
    if (result->error->status != QVT_OK) {
        tracker_error_keep(&error, result->error);
        explain_deadline(unary, &error);
    }
    /* Passed as a copy, because on_done may free or restart what the unary is embedded in. */
    end_call(unary, &error);
}

/* An attempt leaves half of the time to the other trackers, if that is enough to tell a silent tracker from a slow one. */
static void send_attempt(struct unary *unary, qvt_slice request, uint32_t left_ms, bool fail_fast)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_answer, .on_end = on_call_end};
    const struct link *link = unary->link;
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    options.metadata = headers_for_call(link->headers, &unary->trace);
    unary->moves = client_of(unary)->channel_moves;
    unary->awaited_endpoint = link_is_connected(link) ? NULL : qvt_rpc_channel_endpoint(link->channel);
    options.timeout_ms = unary->repeats_left > 0 && left_ms / 2 >= PATIENCE_MS ? left_ms / 2 : left_ms;
    options.wait_for_ready = !fail_fast;
    qvt_status status =
        qvt_rpc_client_call_unary(&unary->call, link->channel, unary->method, request, &options, &callbacks, unary);
    if (status != QVT_OK) {
        qvt_error error;
        qvt_error_set(&error, status, NULL, "%s was not sent: %s", unary->method->name, qvt_status_text(status));
        end_call(unary, &error);
    }
}

static void start_call(struct unary *unary, const qvt_rpc_method *method, qvt_slice request, uint32_t timeout_ms,
                       bool fail_fast)
{
    const unsigned endpoints = (unsigned)client_of(unary)->options.endpoint_count;
    unary->method = method;
    unary->request = (struct buf)BUF_INIT;
    unary->end_us = monotonic_us() + (int64_t)timeout_ms * 1000;
    unary->repeats_left = 0;
    if (unary->link->has_many_trackers && !fail_fast && buf_append_slice(&unary->request, request) == QVT_OK) {
        unary->repeats_left = endpoints > REPEATS_MIN ? endpoints : REPEATS_MIN;
    }
    send_attempt(unary, request, timeout_ms, fail_fast);
}

/* --- streams --- */

/* Lives until the runtime has ended the call, which may be after the stream was dropped. */
struct stream_call {
    struct stream *stream; /* NULL: dropped */
    qvt_rpc_client_call *rpc;
};

static void on_message(qvt_rpc_client_call *rpc, qvt_slice message, void *data)
{
    struct stream_call *call = data;
    (void)rpc;
    if (call->stream != NULL) {
        call->stream->on_message(call->stream, message);
    }
}

static void on_stream_end(qvt_rpc_client_call *rpc, const qvt_rpc_result *result, void *data)
{
    struct stream_call *call = data;
    struct stream *stream = call->stream;
    (void)rpc;
    free(call);
    if (stream != NULL) {
        stream_end(stream, result->error);
    }
}

static qvt_status open_stream(struct stream *stream, const qvt_rpc_method *method)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_message, .on_end = on_stream_end};
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    struct stream_call *call = calloc(1, sizeof *call);
    if (call == NULL) {
        return QVT_NO_MEMORY;
    }
    options.wait_for_ready = true;
    options.metadata = headers_for_call(stream->link->headers, NULL);
    qvt_status status =
        qvt_rpc_client_call_start(&call->rpc, stream->link->channel, method, &options, &callbacks, call);
    if (status != QVT_OK) {
        free(call);
        return status;
    }
    call->stream = stream;
    stream->call = call;
    return QVT_OK;
}

static qvt_status send_message(void *data, qvt_slice message)
{
    const struct stream_call *call = data;
    qvt_status status = qvt_rpc_client_call_send(call->rpc, message);
    /* If the call is over, on_stream_end reports that. */
    return status == QVT_CANCELLED ? QVT_OK : status;
}

static void drop_stream(void *data)
{
    struct stream_call *call = data;
    call->stream = NULL;
    qvt_rpc_client_call_cancel(call->rpc);
}

/* --- opening and closing --- */

static void close_channel(struct link *link, void (*on_closed)(void *data), void *data)
{
    qvt_rpc_channel_close(link->channel, on_closed, data);
}

static const struct transport transport = {
    .call = start_call,
    .open = open_stream,
    .send = send_message,
    .drop = drop_stream,
    .close = close_channel,
};

static void forward_log(void *data, qvt_rpc_log_level level, qvt_slice line)
{
    qvt_client *client = data;
    char text[1024];
    utf8_format(text, sizeof text, "%.*s", (int)line.len, (const char *)line.data);
    if (client->options.on_log != NULL || level >= QVT_RPC_WARN) {
        log_line(client, (qvt_log_level)level, text);
    }
}

static void on_channel_state(qvt_rpc_channel *channel, qvt_rpc_channel_state state, void *data)
{
    qvt_client *client = data;
    (void)channel;
    client->channel_moves++;
    if (state == QVT_RPC_CHANNEL_TRANSIENT_FAILURE) {
        registration_not_connected(&client->registration);
    }
}

static const char *either(const char *option, const char *variable)
{
    return option != NULL ? option : variable;
}

/* *out is NULL: cleartext. */
static qvt_status read_tls(qvt_rpc_tls **out, const qvt_client_options *options, const struct environment *environment,
                           qvt_error *error)
{
    qvt_rpc_tls_client_options tls = QVT_RPC_TLS_CLIENT_OPTIONS_INIT;
    *out = NULL;
    tls.authority_file = either(options->tls_authority_file, environment->tls_ca);
    tls.certificate_file = either(options->tls_certificate_file, environment->tls_cert);
    tls.key_file = either(options->tls_key_file, environment->tls_key);
    tls.server_name = either(options->tls_server_name, environment->tls_server_name);
    bool is_wanted = options->tls || environment->tls || tls.authority_file != NULL || tls.certificate_file != NULL ||
                     tls.key_file != NULL || tls.server_name != NULL;
    return is_wanted ? qvt_rpc_tls_new_client(out, &tls, error) : QVT_OK;
}

qvt_status channel_open(qvt_client *client, const char *const *endpoints, size_t count,
                        const struct environment *environment, qvt_error *error)
{
    const qvt_client_options *options = &client->options;
    qvt_rpc_runtime_options runtime = QVT_RPC_RUNTIME_OPTIONS_INIT;
    qvt_rpc_channel_options channel = QVT_RPC_CHANNEL_OPTIONS_INIT;
    runtime.uv_loop = &client->loop.uv;
    runtime.on_log = forward_log;
    runtime.data = client;
    qvt_status status = qvt_rpc_runtime_new(&client->runtime, &runtime);
    if (status != QVT_OK) {
        return qvt_error_set(error, status, NULL, "the runtime cannot be made: %s", qvt_status_text(status));
    }
    channel.on_state = on_channel_state;
    channel.data = client;
    channel.user_agent = "libqvt";
    channel.connect_timeout_ms = options->connect_timeout_ms;
    channel.backoff_max_ms = options->reconnect_max_ms;
    channel.backoff_first_ms =
        options->reconnect_max_ms < RECONNECT_FIRST_MS ? options->reconnect_max_ms : RECONNECT_FIRST_MS;
    QVT_TRY(read_tls(&channel.tls, options, environment, error));
    status =
        headers_init(&client->headers, environment, options->token, options->token_file, channel.tls != NULL, error);
    if (status == QVT_OK) {
        status = qvt_rpc_channel_new(&client->link.channel, client->runtime, endpoints, count, &channel, error);
    }
    qvt_rpc_tls_unref(channel.tls);
    QVT_TRY(status);
    client->link.transport = &transport;
    client->link.headers = &client->headers;
    client->link.has_many_trackers = count > 1 || strncmp(endpoints[0], "dns:", 4) == 0;
    return QVT_OK;
}

/* --- leaving an endpoint --- */

void client_leave_endpoint(qvt_client *client)
{
    if (client->link.channel == NULL) {
        return;
    }
    qvt_rpc_channel_state state = qvt_rpc_channel_get_state(client->link.channel);
    bool is_trying = state == QVT_RPC_CHANNEL_CONNECTING && client->options.endpoint_count > 1;
    if (state == QVT_RPC_CHANNEL_READY || is_trying) {
        qvt_rpc_channel_try_next(client->link.channel);
        watch_restart_all(client);
    }
}

void client_leave_tracker(qvt_client *client)
{
    client_leave_endpoint(client);
    lease_follow_channel(&client->registration.lease);
}

void client_leave_cut_tracker(qvt_client *client)
{
    const int64_t now_us = monotonic_us();
    /* A name with many addresses is one endpoint, and chance picks the address. So the round has two more moves. */
    const int64_t round_us = ((int64_t)client->options.endpoint_count + 1) * HOP_US;
    if (!client->link.has_many_trackers || client->is_leaving || client->hops_until_us > now_us + round_us) {
        return;
    }
    client->hops_until_us = (client->hops_until_us > now_us ? client->hops_until_us : now_us) + HOP_US;
    client_leave_tracker(client);
}

void client_connect(qvt_client *client)
{
    if (link_is_failing(&client->link)) {
        qvt_rpc_channel_connect(client->link.channel);
    }
}

void client_blame_endpoint(qvt_client *client, uint32_t timeout_ms, unsigned moves)
{
    uint32_t patience_ms = client->options.endpoint_count > 1 ? PATIENCE_MS : LONG_PATIENCE_MS;
    if (timeout_ms >= patience_ms && moves == client->channel_moves) {
        client_leave_endpoint(client);
    }
}
