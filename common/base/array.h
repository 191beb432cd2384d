/* Arrays that grow by one item at a time. */
#ifndef QVT_BASE_ARRAY_H
#define QVT_BASE_ARRAY_H

#include <stdlib.h>

/* Returns the array (NULL: a new one) of `count` items with room for one more; its size doubles at each power of two.
 * NULL: out of memory, and the array is as before. Use it for every item of the array, from the first on. */
static inline void *array_grow(void *items, size_t count, size_t item_size)
{
    enum { LEAST = 4 };
    if (count != 0 && (count < LEAST || (count & (count - 1)) != 0)) {
        return items;
    }
    return realloc(items, (count == 0 ? LEAST : 2 * count) * item_size);
}

#endif
