/* Carries a client's calls to the local tracker, on the loop thread. A unary call is answered at once. A stream
 * delivers its messages from a job of the loop, one at a time, so no callback runs inside the function that sent the
 * request. If the tracker refuses a request, or if memory is out, the stream ends with that error. */
#include "client/lib/local/transport.h"

#include <stdlib.h>

#include "base/check.h"
#include "client/lib/local/call.h"
#include "client/lib/local/watch.h"
#include "client/lib/core/loop.h"
#include "rules/validate.h"

/* The time between two messages of progress. */
#define PROGRESS_MS 4000

struct local_stream {
    const struct link *link;
    const qvt_rpc_method *method;
    struct stream *owner;
    struct job delivery;
    bool is_delivering;        /* the job waits; under the lock of cluster.h */
    struct local_watch *watch; /* NULL: none yet, or the stream has heartbeats */
    struct local_listener listener;
    uv_timer_t tick;   /* runs while there is a watch; when it has closed, the stream is freed */
    struct buf answer; /* the answer to the last heartbeat */
    qvt_error end;     /* not OK: the stream ends with it */
};

/* With the lock held. The job runs before the timer has closed, because the loop empties its inbox first. */
static void deliver_soon(struct local_stream *stream)
{
    if (!stream->is_delivering) {
        stream->is_delivering = true;
        loop_post(stream->link->loop, &stream->delivery);
    }
}

static void on_change(struct local_listener *listener)
{
    deliver_soon(LIST_ENTRY(listener, struct local_stream, listener));
}

static void on_tick(uv_timer_t *timer)
{
    struct local_stream *stream = timer->data;
    local_lock();
    local_watch_tick(stream->watch);
    deliver_soon(stream);
    local_unlock();
}

/* The next message, if there is one. */
static struct buf take_message(struct local_stream *stream)
{
    struct buf message = stream->answer;
    stream->answer = (struct buf)BUF_INIT;

    local_lock();
    stream->is_delivering = false;
    if (stream->watch != NULL && local_watch_next(stream->watch, &message) != QVT_OK) {
        buf_clear(&message);
        qvt_error_set(&stream->end, QVT_UNAVAILABLE, NULL, "no memory for a message");
    }
    if (message.len > 0) {
        deliver_soon(stream);
    }
    local_unlock();
    return message;
}

static void on_tick_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void drop_stream(void *call)
{
    struct local_stream *stream = call;
    local_lock();
    list_remove(&stream->listener.node);
    local_watch_free(stream->watch);
    local_unlock();
    buf_deinit(&stream->answer);
    uv_close((uv_handle_t *)&stream->tick, on_tick_closed);
}

/* Delivers one message, or the end. The callbacks may drop the stream. */
static void on_delivery(struct job *job)
{
    struct local_stream *stream = LIST_ENTRY(job, struct local_stream, delivery);
    if (uv_is_closing((uv_handle_t *)&stream->tick)) {
        return;
    }

    struct buf message = take_message(stream);
    if (message.len > 0) {
        stream->owner->on_message(stream->owner, buf_slice(&message));
    } else if (stream->end.status != QVT_OK) {
        drop_stream(stream);
        stream_end(stream->owner, &stream->end);
    }
    buf_deinit(&message);
}

static qvt_status open_stream(struct stream *owner, const qvt_rpc_method *method)
{
    struct local_stream *stream = malloc(sizeof *stream);
    if (stream == NULL) {
        return QVT_NO_MEMORY;
    }

    *stream = (struct local_stream){
        .link = owner->link,
        .method = method,
        .owner = owner,
        .delivery.run = on_delivery,
        .listener.on_change = on_change,
    };
    list_init(&stream->listener.node);
    QVT_ASSERT(uv_timer_init(&owner->link->loop->uv, &stream->tick) == 0);
    stream->tick.data = stream;
    owner->call = stream;
    return QVT_OK;
}

static void begin_watch(struct local_stream *stream, qvt_slice request)
{
    struct local_cluster *cluster = local_cluster_of(stream->link);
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

/* After its first request, a watch sends acknowledgements and counts; the local tracker ignores them. */
static qvt_status send_request(void *call, qvt_slice request)
{
    struct local_stream *stream = call;
    if (stream->end.status == QVT_OK && stream->method != METHOD(WATCH)) {
        buf_clear(&stream->answer);
        (void)!local_call(local_cluster_of(stream->link), stream->method, request, &stream->answer, &stream->end);
    } else if (stream->end.status == QVT_OK && stream->watch == NULL) {
        begin_watch(stream, request);
    }

    local_lock();
    deliver_soon(stream);
    local_unlock();
    return QVT_OK;
}

static void answer_call(struct unary *unary, const qvt_rpc_method *method, qvt_slice request, uint32_t timeout_ms,
                        bool fail_fast)
{
    struct buf answer = BUF_INIT;
    (void)timeout_ms;
    (void)fail_fast;

    if (local_call(local_cluster_of(unary->link), method, request, &answer, &unary->error) == QVT_OK) {
        unary_decode(unary, buf_slice(&answer));
    }
    buf_deinit(&answer);

    /* This is a copy, because on_done may free or restart the unary. */
    qvt_error error = unary->error;
    unary->on_done(unary, &error);
}

static void close_link(struct link *link, void (*on_closed)(void *data), void *data)
{
    local_cluster_close(local_cluster_of(link));
    on_closed(data);
}

qvt_status local_transport_open(struct link *link, const char *cluster)
{
    static const struct transport transport = {
        .is_local = true,
        .call = answer_call,
        .open = open_stream,
        .send = send_request,
        .drop = drop_stream,
        .close = close_link,
    };

    struct local_cluster *opened;
    QVT_TRY(local_cluster_open(&opened, cluster));
    link->transport = &transport;
    link->tracker = opened;
    return QVT_OK;
}
