#include "client/lib/core/link.h"

#include "client/lib/core/tracker_error.h"

void unary_start(struct unary *unary, const struct link *link, const qvt_rpc_method *method, qvt_slice request,
                 uint32_t timeout_ms, bool fail_fast)
{
    unary->link = link;
    qvt_error_clear(&unary->error);
    link->transport->call(unary, method, request, timeout_ms, fail_fast);
}

void unary_decode(struct unary *unary, qvt_slice answer)
{
    qvt_status status = unary->decode(unary, answer, &unary->error);
    if (status != QVT_OK && unary->error.status == QVT_OK) {
        qvt_error_set(&unary->error, status, NULL, "the tracker's answer: %s", qvt_status_text(status));
    }
}

qvt_status stream_open(struct stream *stream, const struct link *link, const qvt_rpc_method *method)
{
    stream->link = link;
    return link->transport->open(stream, method);
}

qvt_status stream_send(struct stream *stream, qvt_slice message)
{
    return stream->link->transport->send(stream->call, message);
}

void stream_drop(struct stream *stream)
{
    void *call = stream->call;
    if (call != NULL) {
        stream->call = NULL;
        stream->link->transport->drop(call);
    }
}

void stream_end(struct stream *stream, const qvt_error *error)
{
    qvt_error kept;
    tracker_error_keep(&kept, error);
    stream->call = NULL;
    stream->on_end(stream, &kept);
}
