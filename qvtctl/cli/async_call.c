#include "qvtctl/cli/async_call.h"

#include "base/check.h"
#include "base/thread.h"

enum { TIMEOUT_S = 2 };

void async_call_init(struct async_call *call, const struct invocation *invocation)
{
    *call = (struct async_call){.settings = *invocation->settings};
    call->settings.has_timeout = true;
    if (command_milliseconds(call->settings.timeout, 0) > TIMEOUT_S * 1000) {
        call->settings.timeout = command_alloc(invocation->memory, sizeof *call->settings.timeout);
        call->settings.timeout->seconds = TIMEOUT_S;
    }
    arena_init(&call->memory, SIZE_MAX);
}

static void close_session(struct async_call *call)
{
    if (call->has_session) {
        session_close(&call->session);
        call->has_session = false;
    }
}

void async_call_deinit(struct async_call *call)
{
    (void)async_call_finish(call, true);
    close_session(call);
    arena_deinit(&call->memory);
}

/* A session reads the token only once, so a refusal ends it. If no tracker has answered, the session stays, because it
 * knows which addresses it has tried, and how often. */
static void renew_session(struct async_call *call)
{
    if (call->has_session && call->answer == NULL && !session_may_ask_another(&call->error)) {
        close_session(call);
    }
    if (!call->has_session) {
        call->has_session = session_open(&call->session, &call->settings) == EXIT_DONE;
    }
}

static void *run_call(void *data)
{
    struct async_call *call = data;
    renew_session(call);
    if (!call->has_session) {
        call->answer = NULL;
        (void)qvt_error_set(&call->error, QVT_UNAVAILABLE, NULL, "no connection to a tracker");
    } else {
        arena_reset(&call->session.memory);
        if (session_call(&call->session, call->method, call->request, call->type, &call->answer, &call->error) !=
            QVT_OK) {
            call->answer = NULL;
        }
    }

    atomic_store(&call->is_done, true);
    call->on_done(call->data);
    return NULL;
}

void async_call_send(struct async_call *call, const qvt_rpc_method *method, const ProtobufCMessage *request,
                     const ProtobufCMessageDescriptor *type)
{
    QVT_ASSERT(!call->is_running);
    call->method = method;
    call->request = request;
    call->type = type;
    atomic_store(&call->is_done, false);

    call->is_running = thread_start(&call->thread, run_call, call);
    if (!call->is_running) {
        arena_reset(&call->memory);
    }
}

bool async_call_finish(struct async_call *call, bool waits)
{
    if (!call->is_running || (!waits && !atomic_load(&call->is_done))) {
        return false;
    }

    (void)pthread_join(call->thread, NULL);
    call->is_running = false;
    arena_reset(&call->memory);
    return true;
}
