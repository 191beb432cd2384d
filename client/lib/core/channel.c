/* The transport to the trackers of a cluster: calls and streams over one gRPC channel, with the client's TLS and token.
 *
 * The channel connects by itself, and again after each failure. A call waits for the connection until its deadline,
 * unless it is to fail fast. A stream waits without a limit. remote_call.c has the unary calls. */
#include "client/lib/core/channel.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "client/lib/core/client.h"
#include "client/lib/core/plain_token.h"
#include "client/lib/core/remote_call.h"
#include "rpc/call/channel.h"
#include "rules/message_size.h"

#define RECONNECT_FIRST_MS 1000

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
    stream->connection = client_of_link(stream->link)->reconnect.connection;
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
    .call = remote_call_start,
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
    reconnect_on_channel_state(client, state);
    if (state == QVT_RPC_CHANNEL_TRANSIENT_FAILURE) {
        registration_not_connected(&client->registration);
    }
}

static const char *either(const char *option, const char *variable)
{
    return option != NULL ? option : variable;
}

/* Sets *out to NULL if the client uses cleartext. */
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
    if (!is_wanted) {
        return QVT_OK;
    }
    return qvt_rpc_tls_new_client(out, &tls, error);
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
    channel.max_message_bytes = MESSAGE_BYTES_MAX;
    channel.connect_timeout_ms = options->connect_timeout_ms;
    channel.backoff_max_ms = options->reconnect_max_ms;
    channel.backoff_first_ms = min_u32(options->reconnect_max_ms, RECONNECT_FIRST_MS);

    QVT_TRY(read_tls(&channel.tls, options, environment, error));
    status = headers_init(&client->headers, environment, options->token, options->token_file, error);
    if (status == QVT_OK && channel.tls == NULL && client->headers.authorization[0] != '\0') {
        const char *tls_setting = environment->endpoints != NULL ? "QVT_CLIENT_TLS_CA" : "tls_authority_file";
        status = plain_token_check(endpoints, count, tls_setting, error);
    }
    if (status == QVT_OK) {
        status = qvt_rpc_channel_new(&client->link.channel, client->runtime, endpoints, count, &channel, error);
    }
    qvt_rpc_tls_unref(channel.tls);
    QVT_TRY(status);

    channel_expect_proxy(client->link.channel);
    client->link.transport = &transport;
    client->link.headers = &client->headers;
    return QVT_OK;
}
