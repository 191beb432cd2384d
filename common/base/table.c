#include "base/table.h"

#include <stdlib.h>

#include "base/text_hash.h"

void table_deinit(struct table *table)
{
    free(table->slots);
    *table = (struct table){NULL, 0, 0};
}

void table_release_all(struct table *table, void (*release)(void *item))
{
    void *item;
    for (size_t cursor = 0; (item = table_next(table, &cursor)) != NULL;) {
        release(item);
    }
    table_deinit(table);
}

static qvt_status resize(struct table *table, size_t capacity)
{
    struct table resized = {calloc(capacity, sizeof *resized.slots), capacity, 0};
    if (resized.slots == NULL) {
        return QVT_NO_MEMORY;
    }

    for (size_t i = 0; i < table->capacity; i++) {
        if (table->slots[i].item != NULL) {
            table_add(&resized, table->slots[i].hash, table->slots[i].item);
        }
    }

    free(table->slots);
    *table = resized;
    return QVT_OK;
}

qvt_status table_reserve(struct table *table, size_t extra)
{
    size_t needed = table->count + extra;
    if (needed * 4 <= table->capacity * 3) {
        return QVT_OK;
    }

    size_t capacity = table->capacity == 0 ? 16 : table->capacity * 2;
    while (needed * 4 > capacity * 3) {
        capacity *= 2;
    }
    return resize(table, capacity);
}

void *table_find(const struct table *table, uint64_t hash, table_match match, const void *key)
{
    if (table->count == 0) {
        return NULL;
    }

    size_t mask = table->capacity - 1;
    for (size_t i = (size_t)hash & mask; table->slots[i].item != NULL; i = (i + 1) & mask) {
        if (table->slots[i].hash == hash && match(table->slots[i].item, key)) {
            return table->slots[i].item;
        }
    }
    return NULL;
}

/* Items after the hole move back unless that would put them before their home slot. */
static void close_hole(struct table *table, size_t hole)
{
    size_t mask = table->capacity - 1;
    for (size_t i = (hole + 1) & mask; table->slots[i].item != NULL; i = (i + 1) & mask) {
        size_t home = (size_t)table->slots[i].hash & mask;
        if (((i - home) & mask) >= ((i - hole) & mask)) {
            table->slots[hole] = table->slots[i];
            hole = i;
        }
    }
    table->slots[hole].item = NULL;
}

static size_t find_slot(const struct table *table, uint64_t hash, const void *item)
{
    QVT_ASSERT(table->count > 0);
    size_t mask = table->capacity - 1;
    size_t i = (size_t)hash & mask;
    while (table->slots[i].item != item) {
        QVT_ASSERT(table->slots[i].item != NULL);
        i = (i + 1) & mask;
    }
    return i;
}

void table_remove(struct table *table, uint64_t hash, const void *item)
{
    close_hole(table, find_slot(table, hash, item));
    table->count--;
}

/* Another item may move into the slot, so the cursor goes back to it. */
void table_remove_at(struct table *table, size_t *cursor)
{
    close_hole(table, --*cursor);
    table->count--;
}

void table_replace(struct table *table, uint64_t hash, const void *old, void *item)
{
    table->slots[find_slot(table, hash, old)].item = item;
}

void *table_next(const struct table *table, size_t *cursor)
{
    while (*cursor < table->capacity) {
        void *item = table->slots[(*cursor)++].item;
        if (item != NULL) {
            return item;
        }
    }
    return NULL;
}

/* ---- items whose key is a name ---- */

/* The low bits of a hash choose the slot. Those of text_hash ignore the last bytes of a name, so they are mixed
 * again. */
static uint64_t hash_name(const char *name)
{
    return table_hash_number(text_hash(name, strlen(name)));
}

struct wanted_name {
    table_name_of name_of;
    const char *name;
};

static bool has_name(const void *item, const void *key)
{
    const struct wanted_name *wanted = key;
    return strcmp(wanted->name_of(item), wanted->name) == 0;
}

void *table_find_named(const struct table *table, table_name_of name_of, const char *name)
{
    return table_find(table, hash_name(name), has_name, &(struct wanted_name){name_of, name});
}

/* The table starts small, because each actor with a timer has one. */
qvt_status table_add_named(struct table *table, const char *name, void *item)
{
    if (table->capacity == 0) {
        QVT_TRY(resize(table, 4));
    } else {
        QVT_TRY(table_reserve(table, 1));
    }

    table_add(table, hash_name(name), item);
    return QVT_OK;
}

void table_remove_named(struct table *table, const char *name, const void *item)
{
    table_remove(table, hash_name(name), item);
}
