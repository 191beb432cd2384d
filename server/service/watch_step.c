/* What a watcher is sent next. */
#include "base/check.h"
#include "server/service/watch/message.h"
#include "server/service/watcher.h"

static struct encoder begin_message(const struct watcher *watcher)
{
    struct encoder encoder = {.out = &watcher->service->scratch};
    buf_clear(encoder.out);
    return encoder;
}

/* Sends it in the sink's format. position NULL: within a walk. */
static qvt_status send_message(struct watcher *watcher, const struct encoder *encoder, const struct position *position)
{
    const struct watch_sink *sink = &watcher->sink;
    struct buf text = BUF_INIT;
    qvt_status status = encoder->status;
    if (status == QVT_OK && sink->format != NULL) {
        status = sink->format->write(buf_slice(encoder->out), position, &text);
    }
    if (status == QVT_OK) {
        qvt_slice message = buf_slice(sink->format == NULL ? encoder->out : &text);
        watcher->given += (int64_t)message.len;
        status = sink->send(sink->data, message);
    }
    buf_deinit(&text);
    return status;
}

qvt_status watcher_send_progress(struct watcher *watcher)
{
    uint32_t age_ms = replica_mirror_age_ms(watcher->cluster->replica);
    struct encoder encoder = begin_message(watcher);
    watcher->was_told_age = age_ms > 0;
    watch_message_progress(&encoder, &watcher->seen, age_ms);
    return send_message(watcher, &encoder, &watcher->seen);
}

static qvt_status begin_walk(struct watcher *watcher)
{
    QVT_TRY(registry_walk_begin(watcher_registry(watcher), &watcher->walk));
    /* The reset makes the client forget what it saw. If the walk is broken off, it must begin again. */
    watcher->has_seen = false;
    watcher->acknowledged = 0; /* it may be of a store that was emptied since */
    struct encoder encoder = begin_message(watcher);
    watch_message_reset(&encoder, registry_walk_position(watcher->walk));
    return send_message(watcher, &encoder, NULL);
}

/* UNIMPLEMENTED: the client answers finds, and does not know this state of an actor type that it watches. */
static qvt_status check_sight(const struct watcher *watcher, const struct image *image)
{
    if (!watcher->is_blind || watch_filter_knows(watcher->filter, image_kind(image))) {
        return QVT_OK;
    }
    qvt_slice actor_type = image_key(image);
    uint32_t block;
    bool is_state = image_kind(image) == RECORD_ACTOR_TYPE ||
                    (image_kind(image) == RECORD_HOMES && home_key_read(actor_type, &actor_type, &block));
    return is_state && watch_filter_takes_type(watcher->filter, actor_type) ? QVT_UNIMPLEMENTED : QVT_OK;
}

static qvt_status send_step(struct watcher *watcher, const struct registry_step *step)
{
    QVT_TRY(step->image == NULL ? QVT_OK : check_sight(watcher, step->image));
    struct encoder encoder = begin_message(watcher);
    watch_message_step(&encoder, watcher->filter, step, registry_walk_position(watcher->walk)->revision);
    return encoder.out->len > 0 ? send_message(watcher, &encoder, NULL) : encoder.status;
}

static qvt_status end_walk(struct watcher *watcher)
{
    registry_walk_end(watcher->walk);
    watcher->walk = NULL;
    watcher_note_seen(watcher, registry_head(watcher_registry(watcher)));
    watcher->told = watcher->seen.revision;
    struct encoder encoder = begin_message(watcher);
    watch_message_walk_end(&encoder, &watcher->seen);
    return send_message(watcher, &encoder, &watcher->seen);
}

static qvt_status send_change(struct watcher *watcher, struct change *change)
{
    qvt_blob *message = NULL;
    for (size_t i = 0; i < change->put_count; i++) {
        QVT_TRY(check_sight(watcher, change->puts[i]));
    }
    QVT_TRY(watch_message_change(watcher->filter, change, watcher->sink.format, &message));
    if (message != NULL) {
        watcher->given += (int64_t)qvt_blob_slice(message).len;
        watcher->told = change->position.revision;
        QVT_TRY(watcher->sink.send_blob(watcher->sink.data, message));
    }
    watcher_note_seen(watcher, &change->position);
    return QVT_OK;
}

bool watcher_has_more(const struct watcher *watcher)
{
    return watcher->walk != NULL || !watcher->has_seen ||
           watcher->seen.revision < registry_head(watcher_registry(watcher))->revision;
}

qvt_status watcher_step(struct watcher *watcher)
{
    struct registry_step step;
    if (watcher->walk != NULL) {
        return registry_walk_next(watcher->walk, &step) ? send_step(watcher, &step) : end_walk(watcher);
    }
    struct change *change = NULL;
    if (watcher->has_seen) {
        change = registry_change(watcher_registry(watcher), watcher->seen.revision + 1);
    }
    return change != NULL ? send_change(watcher, change) : begin_walk(watcher);
}
