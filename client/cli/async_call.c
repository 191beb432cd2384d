#include "client/cli/async_call.h"

#include <string.h>

#include "base/check.h"

enum { TIMEOUT_S = 2 };

static char *copy_text(struct arena *memory, const char *text)
{
    return memcpy(command_alloc(memory, strlen(text) + 1), text, strlen(text));
}

void errand_init(struct errand *errand, const struct invocation *invocation)
{
    *errand = (struct errand){.settings = *invocation->settings};
    errand->endpoints = copy_text(invocation->memory, invocation->settings->endpoints);
    errand->settings.endpoints = copy_text(invocation->memory, errand->endpoints);
    if (command_milliseconds(errand->settings.timeout, 0) > TIMEOUT_S * 1000) {
        errand->settings.timeout = command_alloc(invocation->memory, sizeof *errand->settings.timeout);
        errand->settings.timeout->seconds = TIMEOUT_S;
    }
    arena_init(&errand->memory, SIZE_MAX);
}

static void close_session(struct errand *errand)
{
    if (errand->has_session) {
        session_close(&errand->session);
        errand->has_session = false;
    }
}

void errand_deinit(struct errand *errand)
{
    (void)errand_take(errand, true);
    close_session(errand);
    arena_deinit(&errand->memory);
}

/* A session reads the token only once, and waits longer and longer before it connects again. So each failure ends it. The next
 * one begins with another tracker, because this one may hang. session_open cuts the list of endpoints, so it gets a copy. */
static void renew_session(struct errand *errand)
{
    char *list = errand->settings.endpoints;
    const size_t len = strlen(errand->endpoints);
    const char *comma = strchr(errand->endpoints + errand->first, ',');
    errand->first = errand->has_session && comma != NULL ? (size_t)(comma + 1 - errand->endpoints) : 0;
    snprintf(list, len + 1, "%s,%s", errand->endpoints + errand->first, errand->endpoints);
    close_session(errand);
    errand->has_session = session_open(&errand->session, &errand->settings) == EXIT_DONE;
}

static void *run_call(void *data)
{
    struct errand *errand = data;
    if (!errand->has_session || errand->answer == NULL) {
        renew_session(errand);
    }
    if (!errand->has_session) {
        errand->answer = NULL;
        (void)qvt_error_set(&errand->error, QVT_UNAVAILABLE, NULL, "no connection to a tracker");
    } else {
        arena_reset(&errand->session.memory);
        if (session_call(&errand->session, errand->method, errand->request, errand->type, &errand->answer,
                         &errand->error) != QVT_OK) {
            errand->answer = NULL;
        }
    }
    atomic_store(&errand->is_done, true);
    errand->on_done(errand->data);
    return NULL;
}

void errand_send(struct errand *errand, const qvt_rpc_method *method, const ProtobufCMessage *request,
                 const ProtobufCMessageDescriptor *type)
{
    QVT_ASSERT(!errand->is_running);
    errand->method = method;
    errand->request = request;
    errand->type = type;
    atomic_store(&errand->is_done, false);
    errand->is_running = pthread_create(&errand->thread, NULL, run_call, errand) == 0;
    if (!errand->is_running) {
        arena_reset(&errand->memory);
    }
}

bool errand_take(struct errand *errand, bool waits)
{
    if (!errand->is_running || (!waits && !atomic_load(&errand->is_done))) {
        return false;
    }
    (void)pthread_join(errand->thread, NULL);
    errand->is_running = false;
    arena_reset(&errand->memory);
    return true;
}
