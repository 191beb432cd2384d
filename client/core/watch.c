#include "client/core/watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/core/call.h"
#include "client/core/client.h"
#include "client/codec/decode.h"
#include "client/core/options.h"
#include "client/codec/watch_message.h"

static void on_timer_closed(uv_handle_t *handle)
{
    struct qvt_watch *watch = handle->data;
    if (!watch->is_refused) {
        WATCH_TELL(watch, on_closed, &watch->end);
    }
    arena_deinit(&watch->arena);
    buf_deinit(&watch->filter);
    free(watch);
}

static void shut(struct qvt_watch *watch)
{
    watch->is_closing = true;
    list_remove(&watch->node);
    stream_drop(&watch->stream);
    uv_close((uv_handle_t *)&watch->timer, on_timer_closed);
}

static void shut_with_client(struct qvt_watch *watch)
{
    qvt_error_set(&watch->end, QVT_CANCELLED, NULL, "the client is being freed");
    shut(watch);
}

void watch_close_all(qvt_client *client)
{
    while (!list_is_empty(&client->watches)) {
        shut_with_client(LIST_ENTRY(client->watches.next, struct qvt_watch, node));
    }
}

/* A watch may have begun after qvt_client_free was called in a callback. */
static void on_starting(struct job *job)
{
    struct qvt_watch *watch = LIST_ENTRY(job, struct qvt_watch, starting);
    QVT_ASSERT(uv_timer_init(&watch->client->loop.uv, &watch->timer) == 0);
    watch->timer.data = watch;
    if (watch->client->is_leaving) {
        shut_with_client(watch);
        return;
    }
    list_push_back(&watch->client->watches, &watch->node);
    watch_stream_start(watch);
}

static bool is_shut(const struct qvt_watch *watch)
{
    return uv_is_closing((const uv_handle_t *)&watch->timer) != 0;
}

static void on_closing(struct job *job)
{
    struct qvt_watch *watch = LIST_ENTRY(job, struct qvt_watch, closing);
    if (!is_shut(watch)) {
        shut(watch);
    }
}

static qvt_status encode_filter(struct qvt_watch *watch, const char *cluster)
{
    QVT_TRY(watch_encode_filter(&watch->filter, cluster, &watch->options));
    return watch->on_state == NULL ? QVT_OK : watch_encode_finds(&watch->filter);
}

static struct qvt_watch *new_watch(qvt_client *client, const qvt_watch_options *options, watch_on_state *on_state)
{
    struct qvt_watch *watch = calloc(1, sizeof *watch);
    if (watch == NULL) {
        return NULL;
    }
    watch->options = *options;
    watch->on_state = on_state;
    if (encode_filter(watch, client->cluster) != QVT_OK) {
        buf_deinit(&watch->filter);
        free(watch);
        return NULL;
    }
    arena_init(&watch->arena, DECODE_MEMORY_MAX);
    list_init(&watch->node);
    watch->client = client;
    if (options->resume_after != NULL) {
        watch->position = *options->resume_after;
        memcpy(watch->store_id, watch->position.store_id, sizeof watch->store_id);
    }
    watch->starting.run = on_starting;
    watch->closing.run = on_closing;
    return watch;
}

static qvt_status open_watch(qvt_watch **out, qvt_client *client, const qvt_watch_options *given,
                             watch_on_state *on_state, qvt_error *error)
{
    struct call call;
    qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
    qvt_call_options terms = QVT_CALL_OPTIONS_INIT;
    terms.error = error;
    QVT_TRY(call_begin(&call, client, &terms, false));
    if (options_read(&options, sizeof options, given, "qvt_watch_options", call.error) != QVT_OK) {
        return call_finish(&call);
    }
    struct qvt_watch *watch = new_watch(client, &options, on_state);
    if (watch == NULL) {
        return call_finish_without_memory(&call, "no memory for a watch");
    }
    *out = watch;
    loop_post(&client->loop, &watch->starting);
    return QVT_OK;
}

qvt_status qvt_client_watch(qvt_watch **out, qvt_client *client, const qvt_watch_options *options, qvt_error *error)
{
    return open_watch(out, client, options, NULL, error);
}

qvt_status watch_open_for_finds(qvt_watch **out, qvt_client *client, const qvt_watch_options *options,
                                watch_on_state *on_state)
{
    return open_watch(out, client, options, on_state, NULL);
}

void qvt_watch_close(qvt_watch *watch)
{
    if (watch == NULL || client_is_foreign(watch->client)) {
        return;
    }
    if (loop_is_current(&watch->client->loop)) {
        watch->is_closing = true;
        if (is_shut(watch)) {
            return;
        }
    }
    loop_post(&watch->client->loop, &watch->closing);
}

/* An acknowledgement on its way to the loop. */
struct applied {
    struct job job;
    struct qvt_watch *watch;
    qvt_position position;
};

static void on_applied(struct job *job)
{
    struct applied *applied = LIST_ENTRY(job, struct applied, job);
    watch_stream_acknowledge(applied->watch, &applied->position);
    free(applied);
}

qvt_status qvt_watch_acknowledge(qvt_watch *watch, const qvt_position *position)
{
    if (client_is_foreign(watch->client)) {
        return QVT_FAILED_PRECONDITION;
    }
    struct applied *applied = malloc(sizeof *applied);
    if (applied == NULL) {
        return QVT_NO_MEMORY;
    }
    *applied = (struct applied){{.run = on_applied}, watch, *position};
    loop_post(&watch->client->loop, &applied->job);
    return QVT_OK;
}
