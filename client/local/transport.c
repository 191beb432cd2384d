#include "client/local/transport.h"

#include <stdlib.h>

#include "base/check.h"
#include "client/local/call.h"
#include "client/local/watch.h"
#include "client/core/loop.h"
#include "rules/validate.h"

/* Between messages of progress. */
#define PROGRESS_MS 4000

struct local_stream {
    const struct link *link;
    const qvt_rpc_method *method;
    const qvt_rpc_client_callbacks *callbacks;
    void *data;
    struct job speaking;
    bool is_speaking;          /* the job waits; under the lock of cluster.h */
    struct local_watch *watch; /* NULL: none yet, or the stream has heartbeats */
    struct local_listener listener;
    uv_timer_t tick;   /* runs while there is a watch; when it has closed, the stream is freed */
    struct buf answer; /* to the last heartbeat */
    qvt_error end;     /* not OK: the stream ends with it */
};

/* With the lock held. The job runs before the timer has closed, because the loop empties its inbox first. */
static void speak_soon(struct local_stream *stream)
{
    if (!stream->is_speaking) {
        stream->is_speaking = true;
        loop_post(stream->link->loop, &stream->speaking);
    }
}

static void on_change(struct local_listener *listener)
{
    speak_soon(LIST_ENTRY(listener, struct local_stream, listener));
}

static void on_tick(uv_timer_t *timer)
{
    struct local_stream *stream = timer->data;
    local_lock();
    local_watch_tick(stream->watch);
    speak_soon(stream);
    local_unlock();
}

/* The next message, if there is one. */
static struct buf take_message(struct local_stream *stream)
{
    struct buf message = stream->answer;
    stream->answer = (struct buf)BUF_INIT;
    local_lock();
    stream->is_speaking = false;
    if (stream->watch != NULL && local_watch_next(stream->watch, &message) != QVT_OK) {
        buf_clear(&message);
        qvt_error_set(&stream->end, QVT_UNAVAILABLE, NULL, "no memory for a message");
    }
    if (message.len > 0) {
        speak_soon(stream);
    }
    local_unlock();
    return message;
}

/* Delivers one message, or the end. The callbacks may drop the stream. */
static void on_speaking(struct job *job)
{
    struct local_stream *stream = LIST_ENTRY(job, struct local_stream, speaking);
    if (uv_is_closing((uv_handle_t *)&stream->tick)) {
        return;
    }
    struct buf message = take_message(stream);
    if (message.len > 0) {
        stream->callbacks->on_message(NULL, buf_slice(&message), stream->data);
    } else if (stream->end.status != QVT_OK) {
        local_stream_drop(stream);
        stream->callbacks->on_end(NULL, &(qvt_rpc_result){.error = &stream->end}, stream->data);
    }
    buf_deinit(&message);
}

qvt_status local_stream_open(struct local_stream **out, const struct link *link, const qvt_rpc_method *method,
                             const qvt_rpc_client_callbacks *callbacks, void *data)
{
    struct local_stream *stream = malloc(sizeof *stream);
    if (stream == NULL) {
        return QVT_NO_MEMORY;
    }
    *stream = (struct local_stream){
        .link = link,
        .method = method,
        .callbacks = callbacks,
        .data = data,
        .speaking.run = on_speaking,
        .listener.on_change = on_change,
    };
    list_init(&stream->listener.node);
    QVT_ASSERT(uv_timer_init(&link->loop->uv, &stream->tick) == 0);
    stream->tick.data = stream;
    *out = stream;
    return QVT_OK;
}

static void begin_watch(struct local_stream *stream, qvt_slice request)
{
    struct local_cluster *cluster = stream->link->local;
    if (validate_cluster(qvt_slice_text(cluster->name), "cluster", &stream->end) != QVT_OK) {
        return;
    }
    local_lock();
    if (local_watch_new(&stream->watch, cluster, request, &stream->end) == QVT_OK) {
        list_push_back(&cluster->listeners, &stream->listener.node);
        uv_timer_start(&stream->tick, on_tick, PROGRESS_MS, PROGRESS_MS);
    }
    local_unlock();
}

/* After its first request, a watch sends acknowledgements and counts, for which there is no use here. */
void local_stream_send(struct local_stream *stream, qvt_slice request)
{
    if (stream->end.status == QVT_OK && stream->method != METHOD(WATCH)) {
        buf_clear(&stream->answer);
        (void)!local_call(stream->link->local, stream->method, request, &stream->answer, &stream->end);
    } else if (stream->end.status == QVT_OK && stream->watch == NULL) {
        begin_watch(stream, request);
    }
    local_lock();
    speak_soon(stream);
    local_unlock();
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void local_stream_drop(struct local_stream *stream)
{
    local_lock();
    list_remove(&stream->listener.node);
    local_watch_free(stream->watch);
    local_unlock();
    buf_deinit(&stream->answer);
    uv_close((uv_handle_t *)&stream->tick, on_closed);
}
