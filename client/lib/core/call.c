#include "client/lib/core/call.h"

#include "base/check.h"
#include "base/thread.h"
#include "client/lib/core/client.h"
#include "client/lib/core/options.h"

static qvt_status read_options(struct call *call, const qvt_call_options *given)
{
    qvt_call_options options = QVT_CALL_OPTIONS_INIT;
    call->error = &call->own;
    qvt_error_clear(&call->own);
    QVT_TRY(options_read(&options, sizeof options, given, "qvt_call_options", &call->own));

    if (options.error != NULL) {
        call->error = options.error;
        qvt_error_clear(call->error);
    }

    call->timeout_ms = options.timeout_ms > 0 ? options.timeout_ms : call->client->options.default_timeout_ms;
    call->traceparent = options.traceparent;
    call->fail_fast = options.fail_fast;
    return QVT_OK;
}

qvt_status call_read(struct call *call, qvt_client *client, const qvt_call_options *options)
{
    call->client = client;
    if (read_options(call, options) == QVT_OK && client_is_foreign(client)) {
        return client_foreign_error(call->error);
    }
    return call_finish(call);
}

qvt_status call_allow(struct call *call, bool waits)
{
    if (waits) {
        pthread_testcancel();
    }

    if (loop_is_current(&call->client->loop)) {
        if (waits) {
            qvt_error_set(call->error, QVT_FAILED_PRECONDITION, NULL,
                          "a callback of the library must not block; use the form that ends in _async");
        } else if (call->client->is_leaving) {
            qvt_error_set(call->error, QVT_CANCELLED, NULL, "the client is being freed");
        }
    }
    return call_finish(call);
}

qvt_status call_begin(struct call *call, qvt_client *client, const qvt_call_options *options, bool waits)
{
    QVT_TRY(call_read(call, client, options));
    return call_allow(call, waits);
}

qvt_status call_finish(struct call *call)
{
    client_record_error(call->client, call->error);
    return call->error->status;
}

qvt_status call_finish_without_memory(struct call *call, const char *message)
{
    qvt_error_set(call->error, QVT_NO_MEMORY, NULL, "%s", message);
    return call_finish(call);
}

void call_prepare(struct call *call)
{
    call->cancel_state = thread_disable_cancel();
    QVT_ASSERT(uv_sem_init(&call->done, 0) == 0);
}

void call_end(struct call *call, const qvt_error *error, void *result)
{
    *call->error = *error;
    call->result = result;
    uv_sem_post(&call->done);
}

qvt_status call_wait(struct call *call, qvt_status started)
{
    if (started == QVT_OK) {
        uv_sem_wait(&call->done);
    }
    uv_sem_destroy(&call->done);
    thread_restore_cancel(call->cancel_state);

    if (started != QVT_OK) {
        return call_finish(call);
    }
    return call->error->status;
}
