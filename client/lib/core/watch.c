/* Keeps each watch of a client open. watch.h has the states.
 *
 * A watch sends its filter, and the last position if it has one. Each message is decoded and passed to the callbacks.
 * Then its position is remembered and acknowledged.
 *
 * If the stream ends or a message cannot be decoded, the watch opens a new stream after a pause. The pause doubles up
 * to reconnect_max_ms. If the tracker is silent or cut from its store, the client makes a new connection. A watch
 * ends only if the application closes it, the client is freed, or the tracker says that the request is wrong. */
#include "client/lib/core/watch.h"

#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/minmax.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/watch_message.h"
#include "client/lib/core/call.h"
#include "client/lib/core/client.h"
#include "client/lib/core/error_log.h"
#include "client/lib/core/options.h"
#include "client/lib/core/tracker_error.h"

/* --- the stream --- */

#define PAUSE_FIRST_MS 100

/* Calls the callback with the argument, if it is set. */
#define WATCH_NOTIFY(watch, callback, argument)                                                                        \
    do {                                                                                                               \
        if ((watch)->options.callback != NULL) {                                                                       \
            (watch)->options.callback((watch)->options.data, (argument));                                              \
        }                                                                                                              \
    } while (0)

static void on_timer(uv_timer_t *timer);
static void on_message(struct stream *stream, qvt_slice wire);
static void on_end(struct stream *stream, const qvt_error *error);

static void back_off(struct qvt_watch *watch, uint32_t at_least_ms)
{
    watch->pause_ms = backoff_next_ms(watch->pause_ms, PAUSE_FIRST_MS, watch->client->options.reconnect_max_ms);
    uv_timer_start(&watch->timer, on_timer, max_u32(watch->pause_ms, at_least_ms), 0);
}

static void await_message(struct qvt_watch *watch)
{
    if (watch->options.silence_ms > 0) {
        uv_timer_start(&watch->timer, on_timer, watch->options.silence_ms, 0);
    } else {
        uv_timer_stop(&watch->timer);
    }
}

static qvt_status send_first(struct qvt_watch *watch)
{
    struct buf request = BUF_INIT;
    qvt_status status = buf_append_slice(&request, buf_slice(&watch->filter));
    if (status == QVT_OK && watch->position.store_id[0] != '\0') {
        status = watch_encode_resume(&request, &watch->position);
    }

    if (status == QVT_OK) {
        status = stream_open(&watch->stream, &watch->client->link, METHOD(WATCH));
    }
    if (status == QVT_OK) {
        status = stream_send(&watch->stream, buf_slice(&request));
    }

    buf_deinit(&request);
    return status;
}

/* Opens the stream; the timer must be ready. */
static void start_stream(struct qvt_watch *watch)
{
    watch->has_received = false;
    watch->stream.on_message = on_message;
    watch->stream.on_end = on_end;
    memset(&watch->acknowledged, 0, sizeof watch->acknowledged);

    if (send_first(watch) == QVT_OK) {
        await_message(watch);
    } else {
        stream_drop(&watch->stream);
        back_off(watch, 0);
    }
}

static void notify_interrupted(struct qvt_watch *watch, const qvt_error *why)
{
    if (watch->options.on_interrupted != NULL && !watch->is_closing) {
        watch->options.on_interrupted(watch->options.data, why);
    }
}

static void restart(struct qvt_watch *watch, const char *why)
{
    qvt_error error;
    bool had_received = watch->has_received;
    stream_drop(&watch->stream);
    start_stream(watch);

    if (had_received) {
        qvt_error_set(&error, QVT_UNAVAILABLE, NULL, "%s", why);
        notify_interrupted(watch, &error);
    }
}

void watch_restart_all(qvt_client *client)
{
    for (struct list *node = client->watches.next; node != &client->watches; node = node->next) {
        struct qvt_watch *watch = LIST_ENTRY(node, struct qvt_watch, node);
        if (stream_is_open(&watch->stream)) {
            restart(watch, "the client went to another endpoint");
        }
    }
}

/* After a GOAWAY, the stream stays on a connection that the channel has left. */
static void restart_if_left_behind(struct qvt_watch *watch, const char *why)
{
    if (stream_is_open(&watch->stream) && watch->stream.connection != watch->client->reconnect.connection) {
        restart(watch, why);
    }
}

static void on_silence(struct qvt_watch *watch)
{
    if (reconnect_after_silence(watch->client, watch->stream.connection, watch->options.silence_ms)) {
        restart_if_left_behind(watch, "the tracker was silent");
    } else {
        await_message(watch);
    }
}

static void on_cut_tracker(struct qvt_watch *watch)
{
    if (reconnect_after_fault(watch->client, watch->stream.connection)) {
        restart_if_left_behind(watch, "the tracker is cut from its store");
    } else {
        uv_timer_start(&watch->timer, on_timer, reconnect_wait_ms(watch->client) + 1, 0);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct qvt_watch *watch = timer->data;
    if (!stream_is_open(&watch->stream)) {
        start_stream(watch);
    } else if (watch->has_received && watch->age_ms > 0) {
        on_cut_tracker(watch);
    } else {
        on_silence(watch);
    }
}

static void on_acknowledging(struct job *job)
{
    struct qvt_watch *watch = LIST_ENTRY(job, struct qvt_watch, acknowledging);
    struct buf request = BUF_INIT;
    watch->is_acknowledging = false;
    if (stream_is_open(&watch->stream) && watch_encode_acknowledged(&request, &watch->acknowledged) == QVT_OK) {
        /* If memory is out, the next acknowledgement covers this one. */
        (void)!stream_send(&watch->stream, buf_slice(&request));
    }
    buf_deinit(&request);
}

void watch_stream_acknowledge(struct qvt_watch *watch, const qvt_position *position)
{
    const qvt_position *before = &watch->acknowledged;
    if (before->revision == position->revision && before->token == position->token &&
        strcmp(before->store_id, position->store_id) == 0) {
        return;
    }

    watch->acknowledged = *position;
    if (!watch->is_acknowledging) {
        watch->is_acknowledging = true;
        watch->acknowledging.run = on_acknowledging;
        loop_post(&watch->client->loop, &watch->acknowledging);
    }
}

void watch_stream_walk_again(struct qvt_watch *watch)
{
    memset(&watch->position, 0, sizeof watch->position);
    stream_drop(&watch->stream);
    back_off(watch, 0);
}

static void on_reset(struct qvt_watch *watch, const qvt_position *position)
{
    qvt_watch_reset reset = {*position, false};
    reset.is_new_store = watch->store_id[0] != '\0' && strcmp(watch->store_id, position->store_id) != 0;

    /* Until the walk is over, there is no position to resume from. */
    memset(&watch->position, 0, sizeof watch->position);
    memcpy(watch->store_id, position->store_id, sizeof watch->store_id);

    if (watch->options.on_reset != NULL) {
        watch->options.on_reset(watch->options.data, &reset);
    }
}

static void deliver(struct qvt_watch *watch, const struct watch_message *message)
{
    for (size_t i = 0; watch->on_state != NULL && i < message->state_count; i++) {
        watch->on_state(watch->options.data, &message->states[i]);
    }

    switch (message->event) {
    case WATCH_RESET: on_reset(watch, &message->reset); break;
    case WATCH_RECORD: WATCH_NOTIFY(watch, on_record, &message->record); break;
    case WATCH_REMOVED: WATCH_NOTIFY(watch, on_removed, &message->removed); break;
    case WATCH_WALK_END: WATCH_NOTIFY(watch, on_walk_end, &message->position); break;
    case WATCH_CHANGE: WATCH_NOTIFY(watch, on_change, &message->change); break;
    case WATCH_PROGRESS: WATCH_NOTIFY(watch, on_progress, &message->position); break;
    case WATCH_UNKNOWN: break;
    }
}

static void record_position(struct qvt_watch *watch, const qvt_position *position)
{
    watch->position = *position;
    memcpy(watch->store_id, position->store_id, sizeof watch->store_id);
    if (!watch->options.acknowledges_by_hand) {
        watch_stream_acknowledge(watch, position);
    }
}

static void on_message(struct stream *stream, qvt_slice wire)
{
    struct qvt_watch *watch = LIST_ENTRY(stream, struct qvt_watch, stream);
    struct watch_message message;
    qvt_error error;
    if (watch->is_closing) {
        return;
    }

    arena_reset(&watch->arena);
    if (watch_message_decode(&message, wire, &watch->arena, &error) != QVT_OK) {
        stream_drop(stream);
        back_off(watch, 0);
        notify_interrupted(watch, &error);
        return;
    }

    /* This tracker may be another one, or may have lost what it knew. */
    if (watch->on_state != NULL && (!watch->has_received || message.event == WATCH_RESET)) {
        client_demand_repeat_soon(&watch->client->cache.demand);
    }

    watch->has_received = true;
    watch->pause_ms = 0;
    watch->age_ms = message.age_ms;
    await_message(watch);
    deliver(watch, &message);

    /* A callback may have closed the watch or dropped the stream. */
    if (message.has_position && !watch->is_closing && stream_is_open(stream)) {
        record_position(watch, &message.position);
        if (message.age_ms > 0) {
            on_cut_tracker(watch);
        }
    }
}

static void close_refused_watch(struct qvt_watch *watch, const qvt_error *error)
{
    uv_timer_stop(&watch->timer);
    watch->is_refused = true;
    client_record_error(watch->client, error);
    log_attempt(watch->client, "watch refused", error, 0);
    WATCH_NOTIFY(watch, on_closed, error);
}

/* Every tracker has this method, so UNIMPLEMENTED comes from a proxy, and the watch tries again. A tracker reloads its
 * credentials while it runs, but it also counts failed attempts. So a caller that it refuses keeps trying, with the
 * longest pause. */
static void on_end(struct stream *stream, const qvt_error *error)
{
    struct qvt_watch *watch = LIST_ENTRY(stream, struct qvt_watch, stream);
    qvt_client *client = watch->client;
    qvt_error ended;
    if (error->status == QVT_OK) {
        error = &ended;
        qvt_error_set(&ended, QVT_UNAVAILABLE, NULL, "the tracker ended the watch");
    }

    enum refusal refusal = refusal_of(error);
    if (refusal == REFUSAL_OF_REQUEST) {
        close_refused_watch(watch, error);
        return;
    }

    uint32_t least_ms = refusal == REFUSAL_OF_CALLER ? client->options.reconnect_max_ms : 0;
    back_off(watch, max_u32(error->retry_delay_ms, least_ms));
    log_attempt(client, "watch interrupted", error, (uint32_t)uv_timer_get_due_in(&watch->timer));

    if (refusal == REFUSAL_OF_ENDPOINT && watch->pause_ms > PAUSE_FIRST_MS) {
        (void)reconnect_after_fault(client, stream->connection);
    }
    notify_interrupted(watch, error);
}

/* --- opening and closing --- */

static void on_timer_closed(uv_handle_t *handle)
{
    struct qvt_watch *watch = handle->data;
    if (!watch->is_refused) {
        WATCH_NOTIFY(watch, on_closed, &watch->end);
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
    start_stream(watch);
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
    if (watch->on_state == NULL) {
        return QVT_OK;
    }
    return watch_encode_finds(&watch->filter, watch->client->options.on_snapshot != NULL);
}

static struct qvt_watch *new_watch(qvt_client *client, const qvt_watch_options *options, watch_on_state *on_state)
{
    struct qvt_watch *watch = calloc(1, sizeof *watch);
    if (watch == NULL) {
        return NULL;
    }

    watch->options = *options;
    watch->client = client;
    watch->on_state = on_state;
    if (encode_filter(watch, client->cluster) != QVT_OK) {
        buf_deinit(&watch->filter);
        free(watch);
        return NULL;
    }

    arena_init(&watch->arena, DECODE_MEMORY_MAX);
    list_init(&watch->node);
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
    qvt_call_options call_options = QVT_CALL_OPTIONS_INIT;
    call_options.error = error;
    QVT_TRY(call_begin(&call, client, &call_options, false));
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
    qvt_error why;
    qvt_error_clear(&why);

    const qvt_status status = open_watch(out, client, options, NULL, &why);
    if (error != NULL) {
        *error = why;
    } else if (client_is_foreign(client)) {
        log_failure(&client->options, "watch not opened", &why);
    } else if (status != QVT_OK) {
        log_attempt(client, "watch not opened", &why, 0);
    }
    return status;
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
struct ack_job {
    struct job job;
    struct qvt_watch *watch;
    qvt_position position;
};

static void on_ack_job(struct job *job)
{
    struct ack_job *ack = LIST_ENTRY(job, struct ack_job, job);
    watch_stream_acknowledge(ack->watch, &ack->position);
    free(ack);
}

qvt_status qvt_watch_acknowledge(qvt_watch *watch, const qvt_position *position)
{
    if (client_is_foreign(watch->client)) {
        return QVT_FAILED_PRECONDITION;
    }

    struct ack_job *ack = malloc(sizeof *ack);
    if (ack == NULL) {
        return QVT_NO_MEMORY;
    }

    *ack = (struct ack_job){{.run = on_ack_job}, watch, *position};
    loop_post(&watch->client->loop, &ack->job);
    return QVT_OK;
}
