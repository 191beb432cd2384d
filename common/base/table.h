/* An open-addressing hash table of pointers whose keys live in the items. */
#ifndef QVT_BASE_TABLE_H
#define QVT_BASE_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/status.h"
#include "base/check.h"

struct table_slot {
    uint64_t hash;
    void *item; /* NULL: empty */
};

/* Whether the item has the key that is looked for. */
typedef bool (*table_match)(const void *item, const void *key);

/* Invariants: capacity is 0 or a power of two; count is at most 3/4 of it. Start from {0}. */
struct table {
    struct table_slot *slots;
    size_t capacity;
    size_t count;
};

/* Different numbers have different hashes. */
static inline uint64_t table_hash_number(uint64_t number)
{
    number *= UINT64_C(0x9E3779B97F4A7C15);
    return number ^ number >> 32;
}

/* Frees the slots, but not the items. The table is then empty. */
void table_deinit(struct table *table);

/* Calls `release` for each item, and then table_deinit. */
void table_release_all(struct table *table, void (*release)(void *item));

/* Makes room for `extra` more items. NO_MEMORY leaves the table as it was. */
QVT_MUST_CHECK qvt_status table_reserve(struct table *table, size_t extra);

/* The item, or NULL. */
void *table_find(const struct table *table, uint64_t hash, table_match match, const void *key);

/* Adds an item that is not in the table; there is room (table_reserve). */
static inline void table_add(struct table *table, uint64_t hash, void *item)
{
    QVT_ASSERT((table->count + 1) * 4 <= table->capacity * 3);
    size_t mask = table->capacity - 1;
    size_t i = (size_t)hash & mask;
    while (table->slots[i].item != NULL) {
        i = (i + 1) & mask;
    }
    table->slots[i] = (struct table_slot){hash, item};
    table->count++;
}

/* Removes this very item, which is in the table. */
void table_remove(struct table *table, uint64_t hash, const void *item);

/* Puts `item`, which has the same hash, where `old` is. */
void table_replace(struct table *table, uint64_t hash, const void *old, void *item);

/* The next item from slot *cursor on, in no useful order, or NULL; start with 0. If the table changes meanwhile,
 * items may be missed. */
void *table_next(const struct table *table, size_t *cursor);

/* Removes the item that table_next has just returned. The walk then misses no other item, but may see one twice. */
void table_remove_at(struct table *table, size_t *cursor);

/* ---- items whose key is a name ---- */

/* These functions hash the name with text_hash. Do not use them for names that an attacker picks. */

typedef const char *(*table_name_of)(const void *item);

/* The item with this name, or NULL. */
void *table_find_named(const struct table *table, table_name_of name_of, const char *name);

/* Makes room, and adds an item whose name is not in the table. NO_MEMORY leaves the table as it was. */
QVT_MUST_CHECK qvt_status table_add_named(struct table *table, const char *name, void *item);

/* Removes the item, which is in the table under this name. */
void table_remove_named(struct table *table, const char *name, const void *item);

#endif
