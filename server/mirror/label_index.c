#include "server/mirror/label_index.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "quark/version/v1/silo.read.h"
#include "rules/label.h"

/* A list takes about 64 bytes, so the lists take at most 2 KiB for each silo. */
enum { LISTS_PER_SILO_MAX = 32 };

/* ---- hashes of labels ---- */

uint64_t label_hash(qvt_slice label)
{
    const struct label parts = label_split(label);
    const uint64_t key_hash = table_hash(parts.key, 0);
    return parts.has_value ? table_hash(parts.value, key_hash) : key_hash;
}

bool label_next_hashes(qvt_slice *rest, uint64_t out[LABEL_HASHES])
{
    qvt_slice key, value;
    if (!silo_info_next_labels(rest, &key, &value)) {
        return false;
    }

    out[0] = table_hash(key, 0);
    out[1] = table_hash(value, out[0]);
    return true;
}

/* ---- the silos of one label ---- */

struct label_list {
    uint32_t count; /* at least 1 */
    uint32_t capacity;
    uint32_t positions[]; /* sorted */
};

/* Labels with equal hashes share a list, because users of the index compare the labels of each candidate. */
static bool matches_any_list(const void *item, const void *key)
{
    (void)item;
    (void)key;
    return true;
}

static struct label_list *find_list(const struct label_index *index, uint64_t hash)
{
    return table_find(&index->lists, hash, matches_any_list, NULL);
}

/* Where the position is in the list, or where it would be. */
static uint32_t search_list(const struct label_list *list, uint32_t position)
{
    uint32_t first = 0;
    for (uint32_t end = list->count; first < end;) {
        const uint32_t middle = first + (end - first) / 2;
        if (list->positions[middle] < position) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}

/* Finds or adds the list, with room for one more silo. NULL: out of memory. */
static struct label_list *reserve_list(struct label_index *index, uint64_t hash)
{
    struct label_list *old = find_list(index, hash);
    if (old != NULL && old->count < old->capacity) {
        return old;
    }

    const uint32_t count = old == NULL ? 0 : old->count, capacity = 2 * count + 4;
    struct label_list *list = malloc(sizeof *list + capacity * sizeof list->positions[0]);
    if (list == NULL || table_reserve(&index->lists, 1) != QVT_OK) {
        free(list);
        return NULL;
    }

    list->count = count;
    list->capacity = capacity;
    if (old == NULL) {
        table_add(&index->lists, hash, list);
    } else {
        memcpy(list->positions, old->positions, count * sizeof list->positions[0]);
        table_replace(&index->lists, hash, old, list);
        free(old);
    }
    return list;
}

/* False: out of memory. */
static bool add_position(struct label_index *index, uint64_t hash, uint32_t position)
{
    struct label_list *list = reserve_list(index, hash);
    if (list == NULL) {
        return false;
    }

    const uint32_t at = search_list(list, position);
    if (at == list->count || list->positions[at] != position) {
        memmove(&list->positions[at + 1], &list->positions[at], (list->count - at) * sizeof position);
        list->positions[at] = position;
        list->count++;
    }
    return true;
}

static void remove_position(struct label_index *index, uint64_t hash, uint32_t position)
{
    struct label_list *list = find_list(index, hash);
    const uint32_t at = list == NULL ? 0 : search_list(list, position);
    if (list == NULL || at == list->count || list->positions[at] != position) {
        return; /* two labels of the silo have the same hash */
    }

    list->count--;
    memmove(&list->positions[at], &list->positions[at + 1], (list->count - at) * sizeof position);
    if (list->count == 0) {
        table_remove(&index->lists, hash, list);
        free(list);
    }
}

/* ---- the index ---- */

void label_index_deinit(struct label_index *index)
{
    table_release_all(&index->lists, free);
    index->is_kept = false;
}

void label_index_add(struct label_index *index, const struct silo_labels *labels, uint32_t position,
                     uint32_t silo_count)
{
    uint64_t hashes[LABEL_HASHES];
    for (qvt_slice rest = labels->encoded; index->is_kept && label_next_hashes(&rest, hashes);) {
        const bool has_room =
            index->lists.count < (size_t)LISTS_PER_SILO_MAX * max_u32(silo_count, LABEL_INDEX_SILOS_MIN);
        if (!has_room || !add_position(index, hashes[0], position) || !add_position(index, hashes[1], position)) {
            label_index_deinit(index);
        }
    }
}

void label_index_remove(struct label_index *index, const struct silo_labels *labels, uint32_t position)
{
    uint64_t hashes[LABEL_HASHES];
    for (qvt_slice rest = labels->encoded; index->is_kept && label_next_hashes(&rest, hashes);) {
        remove_position(index, hashes[0], position);
        remove_position(index, hashes[1], position);
    }
}

struct label_candidates label_index_find(const struct label_index *index, qvt_slice labels, uint32_t silo_count)
{
    struct label_candidates fewest = {.count = silo_count};
    if (!index->is_kept) {
        return fewest;
    }

    qvt_slice label;
    for (size_t offset = 0; label_filter_next(labels, &offset, &label);) {
        const struct label_list *list = find_list(index, label_hash(label));
        if (list == NULL) {
            return (struct label_candidates){.count = 0};
        }
        if (list->count < fewest.count) {
            fewest = (struct label_candidates){list->count, list->positions};
        }
    }
    return fewest;
}
