#include "rpc/call/client_call.h"

#include "base/check.h"
#include "rpc/wire/gzip.h"
#include "rpc/wire/timeout.h"

enum { OWN_HEADERS = 11, REPLAY_MAX = 256 * 1024 };

static struct http2_header kept_header(const char *name, const char *value)
{
    return (struct http2_header){qvt_slice_text(name), qvt_slice_text(value), true};
}

/* A deadline that has passed meanwhile is sent as 0: the server then refuses what our own timer is about to end. */
static size_t format_timeout(const qvt_rpc_client_call *call, char out[TIMEOUT_TEXT_MAX])
{
    uint64_t now = net_timer_now_ms();
    uint64_t left = call->deadline_ms > now ? call->deadline_ms - now : 0;
    return timeout_format((int64_t)left * 1000000, out);
}

/* The order is that of grpc PROTOCOL-HTTP2 "Request-Headers". */
static size_t fill_headers(struct http2_header *headers, const qvt_rpc_client_call *call,
                           char timeout[TIMEOUT_TEXT_MAX])
{
    size_t count = 0;
    headers[count++] = kept_header(":method", "POST");
    headers[count++] = kept_header(":scheme", call->channel->setup.tls == NULL ? "http" : "https");
    headers[count++] = kept_header(":path", call->method->path);
    headers[count++] = kept_header(":authority", call->channel->endpoints[call->channel->endpoint].text);
    headers[count++] = kept_header("te", "trailers");
    if (call->deadline_ms != 0) {
        qvt_slice text = qvt_slice_make(timeout, format_timeout(call, timeout));
        headers[count++] = (struct http2_header){qvt_slice_text("grpc-timeout"), text, false};
    }
    headers[count++] = kept_header("content-type", "application/grpc");
    if (call->gzip_out) {
        headers[count++] = kept_header("grpc-encoding", "gzip");
    }
    headers[count++] = kept_header("grpc-accept-encoding", "identity,gzip");
    headers[count++] = kept_header("user-agent", call->channel->user_agent);
    for (size_t i = 0; i < call->metadata.view.count; i++) {
        const qvt_rpc_metadata_entry *entry = &call->metadata.view.entries[i];
        headers[count++] = (struct http2_header){entry->name, entry->value, false};
    }
    return count;
}

static qvt_status open_stream(qvt_rpc_client_call *call)
{
    char timeout[TIMEOUT_TEXT_MAX];
    struct http2_header headers[OWN_HEADERS + HTTP2_HEADERS_MAX];
    struct channel_conn *conn = call->channel->current;
    if (call->metadata.view.count > HTTP2_HEADERS_MAX) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    size_t count = fill_headers(headers, call, timeout);
    QVT_TRY(http2_stream_open(&call->stream, conn->net.session, headers, count));
    call->conn = conn;
    channel_conn_begin_call(conn);
    call->attempts++;
    return QVT_OK;
}

/* What was sent is kept for a second attempt, unless it is too much. */
static void limit_replay(qvt_rpc_client_call *call)
{
    if (!call->replayable || call->replay.len > REPLAY_MAX) {
        client_forget_replay(call);
    }
}

static qvt_status send_queued(qvt_rpc_client_call *call)
{
    if (call->replay.len > 0) {
        QVT_TRY(http2_stream_send_bytes(&call->stream, buf_slice(&call->replay)));
    }
    return call->half_closed ? http2_stream_end(&call->stream) : QVT_OK;
}

qvt_status client_call_open(qvt_rpc_client_call *call)
{
    QVT_TRY(open_stream(call));
    list_remove(&call->link);
    if (send_queued(call) != QVT_OK) {
        client_call_fail(call, QVT_NO_MEMORY, "out of memory");
    }
    limit_replay(call);
    return QVT_OK;
}

/* Appends the message in its form on the wire. */
static qvt_status add_message(struct buf *out, qvt_slice message, bool compress)
{
    uint8_t prefix[FRAME_PREFIX_LEN];
    if (compress) {
        return gzip_frame(out, &message, 1);
    }
    frame_write_prefix(prefix, false, message.len);
    QVT_TRY(buf_append(out, prefix, sizeof(prefix)));
    return buf_append_slice(out, message);
}

qvt_status qvt_rpc_client_call_send(qvt_rpc_client_call *call, qvt_slice message)
{
    if (call->over || call->server_done) {
        return QVT_CANCELLED;
    }
    if (call->half_closed) {
        return QVT_FAILED_PRECONDITION;
    }
    if (message.len > UINT32_MAX) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    struct buf *replay = &call->replay;
    size_t kept = replay->len;
    qvt_status status = add_message(replay, message, call->compress);
    if (status == QVT_OK && call->conn != NULL) {
        status = http2_stream_send_bytes(&call->stream, qvt_slice_make(replay->data + kept, replay->len - kept));
    }
    if (status != QVT_OK) {
        replay->len = kept;
    } else if (call->conn != NULL) {
        limit_replay(call);
    }
    return status;
}

void qvt_rpc_client_call_compress(qvt_rpc_client_call *call, bool on)
{
    call->compress = on && call->gzip_out;
}

size_t qvt_rpc_client_call_queued(const qvt_rpc_client_call *call)
{
    if (call->over) {
        return 0;
    }
    return call->conn != NULL ? call->stream.queue.size : call->replay.len;
}

void qvt_rpc_client_call_half_close(qvt_rpc_client_call *call)
{
    if (call->over || call->half_closed) {
        return;
    }
    call->half_closed = true;
    if (call->conn != NULL && http2_stream_end(&call->stream) != QVT_OK) {
        client_call_fail(call, QVT_NO_MEMORY, "out of memory");
    }
}
