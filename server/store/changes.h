/* An array of changes, each with a reference. */
#ifndef QVT_SERVER_STORE_CHANGES_H
#define QVT_SERVER_STORE_CHANGES_H

#include "server/record/history.h"
#include "server/record/images.h"

/* Start from {0}. */
struct changes {
    struct change **items;
    size_t count;
    size_t capacity;
};

/* Empties the array and frees its memory. */
void changes_clear(struct changes *changes);

/* Adds an encoded change. DATA_LOSS, NO_MEMORY. */
QVT_MUST_CHECK qvt_status changes_decode(struct changes *changes, qvt_slice encoded);

/* Adds the changes of the history from this revision on. NO_MEMORY: none was added. */
QVT_MUST_CHECK qvt_status changes_copy(struct changes *changes, const struct history *history, uint64_t from);

/* Whether the change is the next one after the position. */
bool change_follows(const struct change *change, const struct position *head);

/* Applies the change's puts and deletes to the records. NO_MEMORY, unless room for the puts is reserved. */
QVT_MUST_CHECK qvt_status change_apply(const struct change *change, struct images *records);

#endif
