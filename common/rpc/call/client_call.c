#include "rpc/call/client_call.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/secrets.h"
#include "base/utf8.h"
#include "rpc/wire/details.h"

void client_call_release(qvt_rpc_client_call *call)
{
    if (!call->told || call->stream.session != NULL) {
        return;
    }
    list_remove(&call->sibling);
    list_remove(&call->link);
    list_remove(&call->todo);
    if (call->channel->closing) {
        channel_soon(call->channel);
    }
    http2_stream_deinit(&call->stream);
    metadata_list_deinit(&call->metadata);
    buf_deinit(&call->replay);
    buf_deinit(&call->stash);
    buf_deinit(&call->inflated);
    frame_decoder_deinit(&call->decoder);
    client_response_deinit(&call->response);
    free(call);
}

/* The status and message of the call win over those inside the details, which may be cut or differ. */
static void fill_error(const struct client_ending *ending, struct details *out)
{
    if (ending->details.len == 0 || details_read(out, buf_slice(&ending->details)) != QVT_OK) {
        qvt_error_clear(&out->error);
    }
    if (ending->status == QVT_OK) {
        qvt_error_clear(&out->error);
    } else if (ending->text.len > 0) {
        utf8_show(buf_slice(&ending->text), UTF8_LINES, out->error.message, sizeof(out->error.message));
    }
    secrets_mask(out->error.message);
    out->error.status = ending->status;
}

void client_call_tell(qvt_rpc_client_call *call)
{
    struct details details;
    const struct client_ending *ending = &call->response.ending;
    call->told = true;
    list_remove(&call->todo);
    fill_error(ending, &details);
    const qvt_rpc_result result = {&details.error, buf_slice(&ending->details), &call->response.trailing.view,
                                   buf_slice(&ending->text)};
    if (call->callbacks.on_end != NULL) {
        call->callbacks.on_end(call, &result, call->data);
    }
    client_call_release(call);
}

/* RFC 9113 §8.1: a client that has the whole answer may stop sending, NO_ERROR says that nothing is wrong. Without
 * memory for the reset the stream lasts as long as its connection, which then is not used any further. */
static void reset_stream(qvt_rpc_client_call *call)
{
    http2_stream_drop(&call->stream);
    if (http2_stream_reset(&call->stream, call->server_done ? HTTP2_NO_ERROR : HTTP2_CANCEL) != QVT_OK) {
        channel_conn_retire(call->conn);
    }
}

void client_call_set_over(qvt_rpc_client_call *call)
{
    call->over = true;
    list_remove(&call->link);
    net_timer_stop(&call->channel->runtime->loop->timers, &call->deadline);
    if (call->stream.session != NULL && !(call->server_done && call->stream.local_ended)) {
        reset_stream(call);
    }
}

static void set_todo(qvt_rpc_client_call *call)
{
    list_remove(&call->todo);
    list_push_back(&call->channel->todo, &call->todo);
    channel_soon(call->channel);
}

void client_call_fail(qvt_rpc_client_call *call, qvt_status status, const char *format, ...)
{
    char text[QVT_ERROR_MESSAGE_MAX];
    va_list arguments;
    if (call->over) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    client_ending_set(&call->response.ending, status, "%s", text);
    client_call_set_over(call);
    set_todo(call);
}

void client_call_work(qvt_rpc_client_call *call)
{
    list_remove(&call->todo);
    if (call->over) {
        client_call_tell(call);
    } else if (!call->held) {
        client_feed_stash(call);
    }
}

void qvt_rpc_client_call_hold(qvt_rpc_client_call *call)
{
    call->held = true;
}

void qvt_rpc_client_call_resume(qvt_rpc_client_call *call)
{
    call->held = false;
    if (!call->over && !call->feeding && call->stash.len > 0) {
        set_todo(call);
    }
}

void qvt_rpc_client_call_cancel(qvt_rpc_client_call *call)
{
    client_call_fail(call, QVT_CANCELLED, "cancelled by the caller");
}

static void on_deadline(struct net_timer *timer)
{
    qvt_rpc_client_call *call = LIST_ENTRY(timer, qvt_rpc_client_call, deadline);
    client_call_fail(call, QVT_DEADLINE_EXCEEDED, "the deadline passed");
}

static qvt_status apply_options(qvt_rpc_client_call *call, const qvt_rpc_call_options *given)
{
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    runtime_read_options(&options, sizeof(options), given);
    call->wait_for_ready = options.wait_for_ready;
    call->gzip_out = options.compress;
    call->compress = options.compress;
    const qvt_rpc_metadata *shared = &call->channel->metadata.view;
    for (size_t i = 0; i < shared->count; i++) {
        QVT_TRY(metadata_list_add(&call->metadata, shared->entries[i].name, shared->entries[i].value));
    }
    for (size_t i = 0; i < options.metadata.count; i++) {
        QVT_TRY(runtime_add_metadata(&call->metadata, &options.metadata.entries[i]));
    }
    if (options.timeout_ms > 0) {
        call->deadline.on_due = on_deadline;
        call->deadline_ms = net_timer_now_ms() + options.timeout_ms;
        net_timer_start(&call->channel->runtime->loop->timers, &call->deadline, options.timeout_ms);
    }
    return QVT_OK;
}

/* Frees a call that nobody will hear of. */
static void discard(qvt_rpc_client_call *call)
{
    client_call_set_over(call);
    call->told = true;
    client_call_release(call);
}

static qvt_status make(qvt_rpc_client_call **out, qvt_rpc_channel *channel, const qvt_rpc_method *method,
                       const qvt_rpc_call_options *options, const qvt_rpc_client_callbacks *callbacks, void *data)
{
    if (channel->closing) {
        return QVT_UNAVAILABLE;
    }
    qvt_rpc_client_call *call = calloc(1, sizeof(*call));
    if (call == NULL) {
        return QVT_NO_MEMORY;
    }
    http2_stream_init(&call->stream);
    call->channel = channel;
    list_push_back(&channel->calls, &call->sibling);
    list_init(&call->link);
    list_init(&call->todo);
    call->method = method;
    call->callbacks = *callbacks;
    call->data = data;
    call->replayable = true;
    frame_decoder_init(&call->decoder, channel->options.max_message_bytes);
    qvt_status status = apply_options(call, options);
    if (status != QVT_OK) {
        discard(call);
        return status;
    }
    *out = call;
    return QVT_OK;
}

/* A connection that takes no new streams is about to be replaced, so the call waits for the next one. */
static qvt_status launch(qvt_rpc_client_call *call)
{
    qvt_status status = channel_is_ready(call->channel) ? client_call_open(call) : QVT_UNAVAILABLE;
    if (status == QVT_UNAVAILABLE) {
        list_push_back(&call->channel->waiting, &call->link);
        channel_soon(call->channel);
        return QVT_OK;
    }
    if (status != QVT_OK) {
        discard(call);
    }
    return status;
}

qvt_status qvt_rpc_client_call_start(qvt_rpc_client_call **out, qvt_rpc_channel *channel, const qvt_rpc_method *method,
                                     const qvt_rpc_call_options *options, const qvt_rpc_client_callbacks *callbacks,
                                     void *data)
{
    QVT_TRY(make(out, channel, method, options, callbacks, data));
    return launch(*out);
}

qvt_status qvt_rpc_client_call_unary(qvt_rpc_client_call **out, qvt_rpc_channel *channel, const qvt_rpc_method *method,
                                     qvt_slice request, const qvt_rpc_call_options *options,
                                     const qvt_rpc_client_callbacks *callbacks, void *data)
{
    QVT_TRY(make(out, channel, method, options, callbacks, data));
    qvt_status status = qvt_rpc_client_call_send(*out, request);
    if (status != QVT_OK) {
        discard(*out);
        return status;
    }
    qvt_rpc_client_call_half_close(*out);
    return launch(*out);
}
