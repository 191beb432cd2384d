#include "server/store/changes.h"

#include <stdlib.h>

#include "base/check.h"

void changes_clear(struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        change_unref(changes->items[i]);
    }
    free(changes->items);
    *changes = (struct changes){NULL, 0, 0};
}

static qvt_status reserve(struct changes *changes, size_t extra)
{
    if (changes->count + extra <= changes->capacity) {
        return QVT_OK;
    }

    size_t capacity = 2 * changes->capacity + extra;
    struct change **items = realloc(changes->items, capacity * sizeof(struct change *));
    if (items == NULL) {
        return QVT_NO_MEMORY;
    }

    changes->items = items;
    changes->capacity = capacity;
    return QVT_OK;
}

qvt_status changes_decode(struct changes *changes, qvt_slice encoded)
{
    QVT_TRY(reserve(changes, 1));
    QVT_TRY(change_decode(&changes->items[changes->count], encoded));
    changes->count++;
    return QVT_OK;
}

qvt_status changes_copy(struct changes *changes, const struct history *history, uint64_t from)
{
    struct change *change;
    QVT_TRY(reserve(changes, history->count));
    for (; (change = history_at(history, from)) != NULL; from++) {
        changes->items[changes->count++] = change_ref(change);
    }
    return QVT_OK;
}

bool change_follows(const struct change *change, const struct position *head)
{
    return change->position.revision == head->revision + 1 && change->previous_token == head->token &&
           (head->revision == 0 || strcmp(change->position.store_id, head->store_id) == 0);
}

qvt_status change_apply(const struct change *change, struct images *records)
{
    if (change_deletes_all(change)) {
        images_deinit(records); /* this is quicker than deleting the records one by one */
        return QVT_OK;
    }

    for (size_t i = 0; i < change->put_count; i++) {
        QVT_TRY(images_put(records, change->puts[i]));
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        images_remove(records, change->deletes[i].kind, change->deletes[i].key);
    }
    return QVT_OK;
}
