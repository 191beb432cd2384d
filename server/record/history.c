#include "server/record/history.h"

#include <stdlib.h>

#include "base/check.h"

/* This many of the newest changes keep their encoding, which all watchers share. Older ones are encoded again when
 * needed. */
#define ENCODED_CHANGES 256u

static struct kept_change *slot_at(const struct history *history, size_t index)
{
    return &history->ring[(history->start + index) & (history->capacity - 1)];
}

void history_drop_oldest(struct history *history)
{
    struct change *change = slot_at(history, 0)->change;
    history->bytes -= change_size_bytes(change);
    history->start = (history->start + 1) & (history->capacity - 1);
    history->count--;
    history->first_revision++;
    change_unref(change);
}

void history_deinit(struct history *history)
{
    while (history->count > 0) {
        history_drop_oldest(history);
    }
    free(history->ring);
    *history = (struct history){.ring = NULL};
}

qvt_status history_reserve(struct history *history, size_t extra)
{
    if (history->count + extra <= history->capacity) {
        return QVT_OK;
    }

    size_t capacity = history->capacity == 0 ? 16 : history->capacity * 2;
    while (capacity < history->count + extra) {
        capacity *= 2;
    }

    struct kept_change *ring = malloc(capacity * sizeof *ring);
    if (ring == NULL) {
        return QVT_NO_MEMORY;
    }

    for (size_t i = 0; i < history->count; i++) {
        ring[i] = *slot_at(history, i);
    }
    free(history->ring);
    history->ring = ring;
    history->start = 0;
    history->capacity = capacity;
    return QVT_OK;
}

void history_push(struct history *history, struct change *change, int64_t received_us)
{
    QVT_ASSERT(history->count < history->capacity);
    uint64_t revision = change->position.revision;
    if (history->count == 0) {
        history->first_revision = revision;
    }
    QVT_ASSERT(revision == history->first_revision + history->count);

    *slot_at(history, history->count) = (struct kept_change){change_ref(change), received_us};
    history->count++;
    history->bytes += change_size_bytes(change);
    if (received_us == HISTORY_UNDATED) {
        history->undated = true;
    }

    if (history->count > ENCODED_CHANGES) {
        change_drop_encoded(slot_at(history, history->count - 1 - ENCODED_CHANGES)->change);
    }
}

static bool exceeds_limits(const struct history *history, const struct cluster_limits *limits, int64_t now_us)
{
    return history->count > limits->history_changes || history->bytes > limits->history_bytes ||
           slot_at(history, 0)->received_us < now_us - limits->history_us;
}

static void date_undated_changes(struct history *history, int64_t now_us)
{
    for (size_t i = 0; i < history->count; i++) {
        struct kept_change *kept = slot_at(history, i);
        if (kept->received_us == HISTORY_UNDATED) {
            kept->received_us = now_us;
        }
    }
    history->undated = false;
}

void history_trim(struct history *history, const struct cluster_limits *limits, int64_t now_us)
{
    if (history->undated) {
        date_undated_changes(history, now_us);
    }

    while (history->count > 1 && exceeds_limits(history, limits, now_us)) {
        history_drop_oldest(history);
    }
}

void history_drop_below(struct history *history, uint64_t revision)
{
    while (history->count > 1 && history->first_revision < revision) {
        history_drop_oldest(history);
    }
}

struct change *history_at(const struct history *history, uint64_t revision)
{
    if (history->count == 0 || revision < history->first_revision ||
        revision - history->first_revision >= history->count) {
        return NULL;
    }
    return slot_at(history, (size_t)(revision - history->first_revision))->change;
}
