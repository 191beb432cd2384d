/* A heap of moments at which something is due, the earliest first. */
#ifndef QVT_BASE_DEADLINES_H
#define QVT_BASE_DEADLINES_H

#include <stddef.h>
#include <stdint.h>

#include "qvt/status.h"

/* Embedded in the item that has the deadline. Start with index DEADLINE_NONE. */
struct deadline {
    int64_t due_us;
    size_t index; /* private; DEADLINE_NONE: not in the heap */
};

#define DEADLINE_NONE SIZE_MAX

/* The time is copied beside the pointer, so that the heap is ordered without reading the items. */
struct deadline_slot {
    int64_t due_us;
    struct deadline *item;
};

/* Invariants: slots[(i - 1) / 4].due_us <= slots[i].due_us, slots[i].due_us == slots[i].item->due_us. Start from
 * {0}. */
struct deadlines {
    struct deadline_slot *slots;
    size_t count;
    size_t capacity;
};

void deadlines_deinit(struct deadlines *deadlines);

/* Makes room for `total` items. NO_MEMORY. */
QVT_MUST_CHECK qvt_status deadlines_reserve(struct deadlines *deadlines, size_t total);

/* Adds the item with this deadline, or moves it there. The heap must have room. */
void deadlines_set(struct deadlines *deadlines, struct deadline *item, int64_t due_us);

/* Removes the item. Does nothing if the item is not in the heap. */
void deadlines_remove(struct deadlines *deadlines, struct deadline *item);

/* The earliest deadline, or NULL. */
static inline struct deadline *deadlines_first(const struct deadlines *deadlines)
{
    return deadlines->count == 0 ? NULL : deadlines->slots[0].item;
}

#endif
