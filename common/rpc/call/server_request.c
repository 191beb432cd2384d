#include <string.h>

#include "base/check.h"
#include "rpc/call/server_private.h"
#include "rpc/wire/gzip.h"
#include "rpc/wire/timeout.h"

enum { NS_PER_MS = 1000000 };

#define IS(slice, literal) qvt_slice_equal((slice), qvt_slice_text(literal))

/* The first fault counts. */
static void note_fault(qvt_rpc_server_call *call, enum server_fault fault)
{
    if (call->fault == SERVER_FAULT_NONE) {
        call->fault = fault;
    }
}

static qvt_status take_path(qvt_rpc_server_call *call, qvt_slice path)
{
    call->method = server_methods_find(&call->server->methods, path);
    return call->method == NULL ? buf_append_slice(&call->path, path) : QVT_OK;
}

/* Whether the type is the name, with or without parameters. */
static bool is_type(qvt_slice type, qvt_slice name)
{
    return qvt_slice_starts_with(type, name) && (type.len == name.len || type.data[name.len] == ';');
}

/* grpc PROTOCOL-HTTP2 allows application/grpc+x for any codec x. */
static void take_content_type(qvt_rpc_server_call *call, qvt_slice value)
{
    bool is_proto =
        is_type(value, qvt_slice_text("application/grpc")) || is_type(value, qvt_slice_text("application/grpc+proto"));
    call->flags.has_content_type = is_proto || qvt_slice_starts_with(value, qvt_slice_text("application/grpc+"));
    if (!is_proto) {
        note_fault(call, SERVER_FAULT_CODEC);
    }
}

static void take_grpc(qvt_rpc_server_call *call, qvt_slice name, qvt_slice value)
{
    if (IS(name, "grpc-timeout")) {
        if (timeout_parse(value, &call->timeout_ns) != QVT_OK) {
            note_fault(call, SERVER_FAULT_TIMEOUT);
        }
    } else if (IS(name, "grpc-accept-encoding")) {
        call->flags.accepts_gzip = gzip_is_listed(value);
    } else if (IS(name, "grpc-encoding") && IS(value, "gzip")) {
        call->flags.gzip_in = true;
    } else if (IS(name, "grpc-encoding") && !IS(value, "identity")) {
        note_fault(call, SERVER_FAULT_ENCODING);
    }
}

/* Not inlined, because server_request_header would save registers for it with every field. */
__attribute__((noinline)) static qvt_status take_regular(qvt_rpc_server_call *call, qvt_slice name, qvt_slice value)
{
    if (!metadata_is_reserved(name)) {
        return metadata_list_add_wire(&call->metadata, name, value);
    }
    take_grpc(call, name, value);
    return QVT_OK;
}

qvt_status server_request_header(struct http2_stream *stream, qvt_slice name, qvt_slice value)
{
    qvt_rpc_server_call *call = server_call_of(stream);
    if (call->flags.begun) {
        return QVT_OK;
    }
    if (IS(name, ":path")) {
        return take_path(call, value);
    }
    if (IS(name, ":method")) {
        call->flags.is_post = IS(value, "POST");
    } else if (IS(name, "content-type")) {
        take_content_type(call, value);
    } else if (name.len > 0 && name.data[0] != ':') {
        return take_regular(call, name, value);
    }
    return QVT_OK;
}

static void refuse_encoding(qvt_rpc_server_call *call)
{
    qvt_status status =
        metadata_list_add(&call->initial, qvt_slice_text("grpc-accept-encoding"), qvt_slice_text("identity,gzip"));
    server_respond_abort(call, status == QVT_OK ? QVT_UNIMPLEMENTED : status, "unknown grpc-encoding");
}

static void refuse_fault(qvt_rpc_server_call *call)
{
    switch (call->fault) {
    case SERVER_FAULT_NONE: break;
    case SERVER_FAULT_CODEC: server_respond_abort(call, QVT_UNIMPLEMENTED, "messages other than +proto"); break;
    case SERVER_FAULT_TIMEOUT: server_respond_abort(call, QVT_INTERNAL, "malformed grpc-timeout"); break;
    case SERVER_FAULT_ENCODING: refuse_encoding(call); break;
    }
}

/* Refuses the call if its headers are not those of a gRPC call that the server can serve. */
static void judge(qvt_rpc_server_call *call)
{
    enum { SHOWN_MAX = 200 };
    if (call->stream.headers_too_large) {
        server_limit_passed(call->server, QVT_RPC_LIMIT_HEADER_BYTES, call->conn->net.peer);
        server_respond_abort(call, QVT_RESOURCE_EXHAUSTED, "the request's headers are too large");
    } else if (!call->flags.is_post) {
        server_respond_plain(call, "405", "POST", "only POST is served here\n");
    } else if (!call->flags.has_content_type) {
        server_respond_plain(call, "415", NULL, "content-type is not application/grpc\n");
    } else if (call->method == NULL) {
        int len = call->path.len > SHOWN_MAX ? SHOWN_MAX : (int)call->path.len;
        server_respond_abort(call, QVT_UNIMPLEMENTED, "unknown method %.*s", len, (const char *)call->path.data);
    } else {
        refuse_fault(call);
    }
}

static void on_deadline(struct net_timer *timer)
{
    qvt_rpc_server_call *call = LIST_ENTRY(timer, qvt_rpc_server_call, deadline);
    server_respond_abort(call, QVT_DEADLINE_EXCEEDED, "deadline exceeded");
}

static void start_deadline(qvt_rpc_server_call *call)
{
    uint64_t delay_ms = ((uint64_t)call->timeout_ns + NS_PER_MS - 1) / NS_PER_MS;
    call->deadline.on_due = on_deadline;
    net_timer_start(&call->server->runtime->loop->timers, &call->deadline, delay_ms);
}

static void ask_application(qvt_rpc_server_call *call)
{
    const qvt_rpc_server_options *options = &call->server->options;
    qvt_error error;
    if (options->on_headers != NULL &&
        options->on_headers(options->data, call, call->method->method, &error) != QVT_OK) {
        server_respond_refuse(call, &error);
    }
}

void server_request_headers(struct http2_stream *stream, bool end)
{
    (void)end;
    qvt_rpc_server_call *call = server_call_of(stream);
    if (call->flags.begun) {
        return;
    }
    call->flags.begun = true;
    server_unused_remove(call->conn);
    call->unary.id = ++call->server->counters.calls_total;
    judge(call);
    if (!call->flags.ended) {
        ask_application(call);
    }
    if (call->flags.ended) {
        return;
    }
    if (server_is_streaming_in(call) && call->server->stream_end.status != QVT_OK) {
        server_respond_refuse(call, &call->server->stream_end);
        return;
    }
    if (call->timeout_ns >= 0) {
        start_deadline(call);
    }
    if (server_is_streaming_in(call)) {
        list_push_back(&call->server->streams, &call->in_streams);
        call->flags.dispatched = true;
        if (call->method->handler.on_begin != NULL) {
            call->method->handler.on_begin(call, call->method->data);
        }
    }
}
