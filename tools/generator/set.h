/* A set of pointers that keeps the order in which they were added. */
#ifndef QVT_TOOLS_GENERATOR_SET_H
#define QVT_TOOLS_GENERATOR_SET_H

#include <stdbool.h>

#include "base/arena.h"

/* Starts zeroed. */
struct set {
    const void **items;
    size_t count;
};

/* Returns false if the set already has the item. */
bool set_add(struct arena *arena, struct set *set, const void *item);

void set_sort(struct set *set, int (*compare)(const void *a, const void *b));

#endif
