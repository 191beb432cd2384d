#include "client/core/stream.h"

#include <stdlib.h>

#include "client/local/transport.h"
#include "client/core/tracker_error.h"

/* Over the network, it lives until the runtime has ended the call, which may be after the stream was dropped. */
struct stream_call {
    struct stream *stream; /* NULL: dropped */
    qvt_rpc_client_call *rpc;
    struct local_stream *local; /* instead of it */
};

static void on_message(qvt_rpc_client_call *rpc, qvt_slice message, void *data)
{
    struct stream_call *call = data;
    (void)rpc;
    if (call->stream != NULL) {
        call->stream->on_message(call->stream, message);
    }
}

static void on_end(qvt_rpc_client_call *rpc, const qvt_rpc_result *result, void *data)
{
    struct stream_call *call = data;
    struct stream *stream = call->stream;
    (void)rpc;
    free(call);
    if (stream != NULL) {
        qvt_error error;
        tracker_error_keep(&error, result->error);
        stream->call = NULL;
        stream->on_end(stream, &error);
    }
}

static qvt_status begin(struct stream_call *call, const struct link *link, const qvt_rpc_method *method)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_message, .on_end = on_end};
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    options.wait_for_ready = true;
    options.metadata = headers_for_call(link->headers, NULL);
    return link->local != NULL
               ? local_stream_open(&call->local, link, method, &callbacks, call)
               : qvt_rpc_client_call_start(&call->rpc, link->channel, method, &options, &callbacks, call);
}

qvt_status stream_open(struct stream *stream, const struct link *link, const qvt_rpc_method *method)
{
    struct stream_call *call = calloc(1, sizeof *call);
    if (call == NULL) {
        return QVT_NO_MEMORY;
    }
    qvt_status status = begin(call, link, method);
    if (status != QVT_OK) {
        free(call);
        return status;
    }
    call->stream = stream;
    stream->call = call;
    return QVT_OK;
}

qvt_status stream_send(struct stream *stream, qvt_slice message)
{
    if (stream->call->local != NULL) {
        local_stream_send(stream->call->local, message);
        return QVT_OK;
    }
    qvt_status status = qvt_rpc_client_call_send(stream->call->rpc, message);
    /* A call that is over says so by itself, in on_end. */
    return status == QVT_CANCELLED ? QVT_OK : status;
}

void stream_drop(struct stream *stream)
{
    struct stream_call *call = stream->call;
    if (call == NULL) {
        return;
    }
    stream->call = NULL;
    call->stream = NULL;
    if (call->local != NULL) {
        local_stream_drop(call->local);
        free(call);
    } else {
        qvt_rpc_client_call_cancel(call->rpc);
    }
}
