#include "client/core/link.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/environment.h"
#include "base/trim.h"
#include "client/core/client.h"
#include "client/local/cluster.h"

#define RECONNECT_FIRST_MS 1000

static void forward_log(void *data, qvt_rpc_log_level level, qvt_slice line)
{
    qvt_client *client = data;
    char text[1024];
    snprintf(text, sizeof text, "%.*s", (int)line.len, (const char *)line.data);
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

static qvt_status open_channel(qvt_client *client, const char *const *endpoints, size_t count,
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
    status = headers_init(&client->headers, environment, options->token, channel.tls != NULL, error);
    if (status == QVT_OK) {
        status = qvt_rpc_channel_new(&client->link.channel, client->runtime, endpoints, count, &channel, error);
    }
    qvt_rpc_tls_unref(channel.tls);
    client->link.has_many_trackers = status == QVT_OK && (count > 1 || strncmp(endpoints[0], "dns:", 4) == 0);
    return status;
}

/* Silos with the same list spread over its trackers. */
static void shuffle(const char **endpoints, size_t count)
{
    for (size_t i = count; i > 1; i--) {
        size_t other = (size_t)(entropy_u64(entropy_system()) % i);
        const char *last = endpoints[i - 1];
        endpoints[i - 1] = endpoints[other];
        endpoints[other] = last;
    }
}

/* The options name no endpoint. */
static qvt_status open_by_environment(qvt_client *client, const struct environment *environment, qvt_error *error)
{
    const char *cluster = client->cluster[0] != '\0' ? client->cluster : "default";
    char *text = environment->endpoints; /* cut in place */
    size_t most = text == NULL ? 1 : strlen(text) / 2 + 1;
    const char **endpoints = malloc(most * sizeof *endpoints);
    qvt_status status = QVT_NO_MEMORY;
    if (endpoints != NULL) {
        size_t count = text == NULL ? 0 : trim_list(text, endpoints, most);
        client->options.endpoint_count = count;
        log_misspelt_variables(client);
        shuffle(endpoints, count);
        status = count > 0                               ? open_channel(client, endpoints, count, environment, error)
                 : client->options.without_local_tracker ? qvt_error_field(error, "endpoints",
                                                                           "no tracker is named: set QVT_ENDPOINTS to "
                                                                           "HOST:PORT")
                                                         : local_cluster_open(&client->link.local, cluster);
    }
    free(endpoints);
    return status == QVT_NO_MEMORY ? qvt_error_set(error, status, NULL, "no memory for a client") : status;
}

qvt_status link_open(qvt_client *client, qvt_error *error)
{
    const qvt_client_options *options = &client->options;
    struct environment environment = {.tls = false};
    qvt_status status = QVT_OK;
    client->link.headers = &client->headers;
    client->link.loop = &client->loop;
    if (options->endpoint_count > 0 && options->endpoints != NULL) {
        /* The variables may be meant for another tracker. */
        status = open_channel(client, options->endpoints, options->endpoint_count, &environment, error);
    } else {
        QVT_TRY(environment_read(&environment, error));
        status = open_by_environment(client, &environment, error);
        environment_free(&environment);
    }
    client->options.token = NULL;
    return status;
}
