#include "tools/generator/set.h"

#include <stdlib.h>
#include <string.h>

#include "tools/generator/text.h"

bool set_add(struct arena *arena, struct set *set, const void *item)
{
    for (size_t i = 0; i < set->count; i++) {
        if (set->items[i] == item) {
            return false;
        }
    }

    /* The array grows whenever the count is 0 or a power of two, so the set need not store its capacity. */
    if ((set->count & (set->count - 1)) == 0) {
        const void **items = text_alloc(arena, (set->count + 1) * 2 * sizeof(const void *));
        if (set->count > 0) {
            memcpy(items, set->items, set->count * sizeof(const void *));
        }
        set->items = items;
    }

    set->items[set->count++] = item;
    return true;
}

void set_sort(struct set *set, int (*compare)(const void *a, const void *b))
{
    if (set->count > 1) {
        qsort(set->items, set->count, sizeof(const void *), compare);
    }
}
