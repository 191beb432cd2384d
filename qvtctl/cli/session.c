/* Connects a command of qvtctl to the trackers.
 *
 * session_open reads the TLS files and the token, and makes one channel for each endpoint. session_call hands a
 * request to failover.c, which chooses the tracker. Answers are decoded into the session's arena, so they stay valid
 * until session_close.
 *
 * If the session cannot be opened, session_open prints the error, and returns the exit code. If no tracker answers,
 * a call fails with UNAVAILABLE or DEADLINE_EXCEEDED. A session with is_patient first prints a warning, and tries
 * again for SESSION_PATIENCE_S. */
#include "qvtctl/cli/session.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/secrets.h"
#include "base/trace.h"
#include "base/trim.h"
#include "client/lib/core/plain_token.h"
#include "client/lib/core/tracker_error.h"
#include "qvtctl/cli/failover.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/request.h"
#include "qvt/rpc/blocking.h"
#include "qvt/rpc/message.h"
#include "rpc/call/channel.h"
#include "rules/message_size.h"

/* An attempt to connect may take a third of --timeout, so that time is left for others. But it gets at least this. */
enum { CONNECT_MIN_MS = 2000 };

/* A list of many silos needs much memory. MESSAGE_BYTES_MAX already bounds the bytes on the wire. */
#define ANSWER_BUDGET_BYTES ((size_t)256 << 20)

/* *out is NULL: cleartext. */
static qvt_status read_tls(qvt_rpc_tls **out, const struct settings *settings, qvt_error *error)
{
    qvt_rpc_tls_client_options options = QVT_RPC_TLS_CLIENT_OPTIONS_INIT;
    *out = NULL;
    if (!command_uses_tls(settings)) {
        return QVT_OK;
    }

    options.authority_file = settings->tls_ca;
    options.certificate_file = settings->tls_cert;
    options.key_file = settings->tls_key;
    options.server_name = settings->tls_server_name;
    return qvt_rpc_tls_new_client(out, &options, error);
}

static qvt_status add_channels(struct session *session, qvt_rpc_channel_options options, bool has_token,
                               qvt_error *error)
{
    const char *endpoints[SESSION_CHANNELS_MAX];
    char *list = request_copy_text(&session->memory, session->settings->endpoints);
    const size_t count = trim_list(list, endpoints, SESSION_CHANNELS_MAX);
    if (count == 0) {
        return qvt_error_field(error, "endpoint", "no endpoint given");
    }
    QVT_TRY(command_check_endpoints(session->settings, error));
    if (has_token && options.tls == NULL) {
        QVT_TRY(plain_token_check(endpoints, count, "QVT_CLIENT_TLS_CA", error));
    }

    const uint32_t timeout_ms = command_milliseconds(session->settings->timeout, 0);
    if (timeout_ms > 0) {
        options.connect_timeout_ms = (uint32_t)later_of(timeout_ms / 3, CONNECT_MIN_MS);
    }

    for (size_t i = 0; i < count; i++) {
        QVT_TRY(qvt_rpc_channel_new(&session->channels[i], session->runtime, &endpoints[i], 1, &options, error));
        channel_expect_proxy(session->channels[i]);
        session->channel_count++;
    }
    return QVT_OK;
}

static qvt_status open_channels(struct session *session, qvt_error *error)
{
    qvt_rpc_channel_options options = QVT_RPC_CHANNEL_OPTIONS_INIT;
    char header[AUTHORIZATION_MAX];
    const struct trace trace = trace_read(qvt_slice_text(getenv("TRACEPARENT")));
    qvt_rpc_metadata_entry entries[2];

    QVT_TRY(read_tls(&options.tls, session->settings, error));
    qvt_status status =
        environment_authorize(header, session->settings->environment, NULL, session->settings->token_file, error);
    if (status != QVT_OK) {
        qvt_rpc_tls_unref(options.tls);
        return status;
    }

    options.user_agent = "qvtctl";
    options.max_message_bytes = MESSAGE_BYTES_MAX;
    options.metadata.entries = entries;
    if (header[0] != '\0') {
        entries[options.metadata.count++] =
            (qvt_rpc_metadata_entry){qvt_slice_text("authorization"), qvt_slice_text(header)};
    }
    if (trace.parent[0] != '\0') {
        entries[options.metadata.count++] =
            (qvt_rpc_metadata_entry){qvt_slice_text(TRACE_HEADER), qvt_slice_text(trace.parent)};
    }

    status = add_channels(session, options, header[0] != '\0', error);
    secrets_wipe(header, sizeof header);
    qvt_rpc_tls_unref(options.tls);
    return status;
}

enum exit_code session_open(struct session *session, const struct settings *settings)
{
    qvt_error error;
    *session = (struct session){.settings = settings};
    arena_init(&session->memory, SIZE_MAX);

    qvt_status status = qvt_rpc_runtime_new(&session->runtime, NULL);
    if (status != QVT_OK) {
        qvt_error_set(&error, status, NULL, "no event loop: %s", qvt_status_text(status));
        return report_error(&error);
    }

    status = open_channels(session, &error);
    if (status != QVT_OK) {
        enum exit_code code = report_error(&error);
        session_close(session);
        /* Wrong endpoints are wrong usage. */
        return status == QVT_INVALID_ARGUMENT ? EXIT_USAGE : code;
    }
    return EXIT_DONE;
}

void session_close(struct session *session)
{
    for (size_t i = 0; i < session->channel_count; i++) {
        qvt_rpc_channel_close_blocking(session->runtime, session->channels[i]);
    }
    qvt_rpc_runtime_free(session->runtime);
    arena_deinit(&session->memory);
}

enum exit_code session_run(const struct invocation *invocation, session_work *work)
{
    struct session session;
    enum exit_code code = session_open(&session, invocation->settings);
    if (code == EXIT_DONE) {
        code = work(&session, invocation);
        session_close(&session);
    }
    return code;
}

qvt_slice session_encode(struct session *session, const ProtobufCMessage *message)
{
    uint8_t *bytes = command_alloc(&session->memory, protobuf_c_message_get_packed_size(message));
    return qvt_slice_make(bytes, protobuf_c_message_pack(message, bytes));
}

static void *allocate(void *data, size_t size)
{
    return arena_alloc(data, size);
}

qvt_status session_decode(struct session *session, const ProtobufCMessageDescriptor *type, qvt_slice wire,
                          ProtobufCMessage **out, qvt_error *error)
{
    const qvt_rpc_message_memory memory = {allocate, &session->memory, ANSWER_BUDGET_BYTES};
    return qvt_rpc_message_decode(out, type, wire, &memory, error);
}

int64_t session_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

bool session_is_unreachable(qvt_status status)
{
    return status == QVT_UNAVAILABLE || status == QVT_DEADLINE_EXCEEDED;
}

bool session_may_ask_another(const qvt_error *error)
{
    return session_is_unreachable(error->status) || refusal_of(error) == REFUSAL_OF_ENDPOINT;
}

/* libqvt tries again after its token was revoked, but a session reads its token only once. */
bool session_is_refused(const qvt_error *error)
{
    return refusal_is_final(error) || (error->status == QVT_UNAUTHENTICATED && error->reason != NULL);
}

size_t session_reconnect_burst(const struct session *session, size_t channel)
{
    return reconnect_burst(channel_address_count(session->channels[channel]));
}

int64_t session_reconnect_wait_ms(const struct session *session, size_t channel)
{
    return reconnect_pace_wait_ms(&session->paces[channel], session_reconnect_burst(session, channel),
                                  session_now_ms());
}

void session_reconnect(struct session *session, size_t channel)
{
    reconnect_pace_count(&session->paces[channel], session_reconnect_burst(session, channel), session_now_ms());
    qvt_rpc_channel_try_next(session->channels[channel]);
}

qvt_status session_call(struct session *session, const qvt_rpc_method *method, const ProtobufCMessage *request,
                        const ProtobufCMessageDescriptor *type, ProtobufCMessage **answer, qvt_error *error)
{
    const struct timespec pause = {.tv_nsec = 250000000};
    int64_t end_ms = session_now_ms() + (session->is_patient ? SESSION_PATIENCE_S * 1000 : 0);
    qvt_status status = failover_call(session, method, request, type, answer, error);
    if (session->is_patient && session_is_unreachable(status)) {
        report_notice("warning: the tracker does not answer; trying again for %d s", SESSION_PATIENCE_S);
    }

    while (session_is_unreachable(status) && session_now_ms() < end_ms) {
        (void)nanosleep(&pause, NULL);
        status = failover_call(session, method, request, type, answer, error);
    }
    return status;
}

/* The session reconnects when a tracker lacks a method. Its paces do not count that here, because the command's write
 * may need these reconnects. */
const void *session_call_within(struct session *session, const struct rpc *rpc, const ProtobufCMessage *request,
                                int64_t limit_ms)
{
    if (limit_ms <= 0) {
        return NULL;
    }

    const struct session before = *session;
    const int64_t timeout_ms = shorter_of(limit_ms, command_milliseconds(before.settings->timeout, UINT32_MAX));
    struct settings hurried = *before.settings;
    hurried.timeout = request_new_duration(&session->memory, (uint64_t)timeout_ms);
    hurried.has_timeout = true;

    ProtobufCMessage *answer;
    qvt_error error;
    session->settings = &hurried;
    const qvt_status status = failover_call(session, rpc->method, request, rpc->answer->descriptor, &answer, &error);

    session->settings = before.settings;
    memcpy(session->paces, before.paces, sizeof before.paces);
    return status == QVT_OK ? answer : NULL;
}
