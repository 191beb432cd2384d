/* Reads the changes of other replicas from the stream, with a blocking XREAD on a connection of its own. At a gap it
 * stops following. The owner notices that when it checks the head, and loads again. */
#include <inttypes.h>

#include "base/check.h"
#include "base/minmax.h"
#include "server/store/redis/base.h"

enum { BLOCK_MS = 1000, READ_MOST = 200 };

void redis_follow_deliver(struct redis_log *log)
{
    struct changes received = log->received;
    size_t first = 0;
    size_t count = 0;
    if (log->append != NULL) {
        return;
    }

    log->received = (struct changes){NULL, 0, 0};
    while (first < received.count && received.items[first]->position.revision <= log->head.revision) {
        first++;
    }

    while (log->follows && first + count < received.count &&
           change_follows(received.items[first + count], &log->head)) {
        log->head = received.items[first + count]->position;
        count++;
    }
    log->follows = log->follows && first + count == received.count;

    if (count > 0) {
        lease_views_apply_changes(&log->views, received.items + first, count, redis_now_us(log->store));
        if (log->base.on_changes != NULL) {
            log->base.on_changes(log->base.on_changes_data, received.items + first, count);
        }
    }
    changes_clear(&received);
}

/* Keeps the changes that the owner does not know yet. Those of the append in flight reach it with the append's
 * outcome. */
static qvt_status queue_entries(struct redis_log *log, const redisReply *entries)
{
    uint64_t revision;
    qvt_slice encoded;
    log->echoed = entries->elements > 0;
    for (size_t i = 0; i < entries->elements; i++) {
        QVT_TRY(redis_entry_read(entries->element[i], &revision, &encoded));
        uint64_t own = redis_append_own(log, revision, encoded);
        if (own == 0 && revision > log->head.revision) {
            log->echoed = false;
            store_log_set_turn(&log->base, 0);
            QVT_TRY(changes_decode(&log->received, encoded));
        }

        log->read_to = max_u64(log->read_to, max_u64(own, revision));
    }
    return QVT_OK;
}

/* The reply of XREAD has the form [[key, entries]]. */
static void receive_changes(struct redis_log *log, const redisReply *reply)
{
    const redisReply *stream = reply->elements == 1 ? reply->element[0] : NULL;
    if (stream == NULL || stream->type != REDIS_REPLY_ARRAY || stream->elements != 2 ||
        queue_entries(log, stream->element[1]) != QVT_OK) {
        log->follows = false;
        return;
    }

    if (log->append != NULL) {
        redis_append_on_received(log);
    } else {
        redis_follow_deliver(log);
    }
}

static void on_stream_read(void *data, const redisReply *reply)
{
    struct redis_log *log = data;
    log->reading = false;
    if (reply == NULL || log->closing) {
        return;
    }

    if (reply->type == REDIS_REPLY_ERROR) {
        /* Reading goes on after the next check of the head. */
        redis_conn_handle_error(log->follow_conn, reply->str);
        return;
    }

    if (reply->type == REDIS_REPLY_ARRAY) {
        receive_changes(log, reply);
    }
    if (!log->closing) {
        redis_follow(log);
    }
}

void redis_follow(struct redis_log *log)
{
    if (log->reading || !log->follows || !redis_conn_is_up(log->follow_conn)) {
        return;
    }

    uint64_t from = max_u64(log->read_to, log->head.revision);
    /* A replica that writes alone is not sent all of its own changes again. */
    int most = log->echoed ? 1 : READ_MOST;
    log->reading = redis_conn_ask(log->follow_conn, BLOCK_MS, on_stream_read, log,
                                  "XREAD COUNT %d BLOCK %d STREAMS {qvt:%s}:changes %" PRIu64 "-0", most, BLOCK_MS,
                                  log->name, from) == QVT_OK;
}
