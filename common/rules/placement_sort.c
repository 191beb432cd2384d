#include "rules/placement_sort.h"

#include <stdlib.h>

struct entry {
    uint64_t key; /* some bytes of the id, the first one highest */
    uint32_t index;
    uint32_t rank; /* of its group */
};

/* The silos of a version, healthy or not. */
struct group {
    const struct placement_candidate *first;
    uint32_t rank; /* the lower, the earlier; equal if only the ids decide */
};

struct groups {
    struct group list[PLACEMENT_SORT_GROUPS_MAX];
    uint32_t count;
};

/* ---- groups ---- */

static bool is_in(const struct group *group, const struct placement_candidate *silo)
{
    return group->first->version == silo->version && group->first->unhealthy == silo->unhealthy;
}

/* Neighbours are mostly of one group, so the search begins with that of the one before. PLACEMENT_SORT_GROUPS_MAX: there
 * are too many. */
static uint32_t find_group(struct groups *groups, const struct placement_candidate *silo, uint32_t before)
{
    uint32_t group = 0;
    if (before < groups->count && is_in(&groups->list[before], silo)) {
        return before;
    }
    while (group < groups->count && !is_in(&groups->list[group], silo)) {
        group++;
    }
    if (group == groups->count && group < PLACEMENT_SORT_GROUPS_MAX) {
        groups->list[groups->count++].first = silo;
    }
    return group;
}

/* The rank of a group is how many others come before it. */
static void rank_groups(const struct placement_order *order, struct groups *groups)
{
    for (uint32_t i = 0; i < groups->count; i++) {
        groups->list[i].rank = 0;
        for (uint32_t k = 0; k < groups->count; k++) {
            bool is_before = placement_order_kinds(order, groups->list[k].first, groups->list[i].first) < 0;
            groups->list[i].rank += is_before ? 1 : 0;
        }
    }
}

/* ---- sorting by numbers ---- */

enum { BYTE_VALUES = 256 };

/* Moves the entries to `to`, sorted by one byte of their keys, or by rank. Entries that are equal stay in order. */
static void distribute(const struct entry *from, struct entry *to, uint32_t count, const uint32_t *counts, int shift)
{
    uint32_t starts[BYTE_VALUES];
    uint32_t sum = 0;
    for (size_t i = 0; i < BYTE_VALUES; i++) {
        starts[i] = sum;
        sum += counts[i];
    }
    for (uint32_t i = 0; i < count; i++) {
        uint64_t value = shift < 0 ? from[i].rank : from[i].key >> shift & 0xffu;
        to[starts[value]++] = from[i];
    }
}

static void sort_by_byte(struct entry **entries, struct entry **spare, uint32_t count, int shift)
{
    uint32_t counts[BYTE_VALUES] = {0};
    const struct entry *from = *entries;
    for (uint32_t i = 0; i < count; i++) {
        counts[shift < 0 ? from[i].rank : from[i].key >> shift & 0xffu]++;
    }
    if (counts[shift < 0 ? from[0].rank : from[0].key >> shift & 0xffu] == count) {
        return;
    }
    distribute(from, *spare, count, counts, shift);
    struct entry *sorted = *spare;
    *spare = *entries;
    *entries = sorted;
}

/* ---- ids ---- */

static qvt_slice id_of(const struct placement_order *order, const struct entry *entry)
{
    return order->candidates[entry->index].silo_id;
}

/* How many bytes all ids begin with. */
static size_t shared_len(const struct placement_order *order, const struct entry *entries, uint32_t count)
{
    qvt_slice first = id_of(order, &entries[0]);
    size_t shared = first.len;
    for (uint32_t i = 1; i < count; i++) {
        qvt_slice id = id_of(order, &entries[i]);
        size_t len = 0;
        shared = id.len < shared ? id.len : shared;
        while (len < shared && id.data[len] == first.data[len]) {
            len++;
        }
        shared = len;
    }
    return shared;
}

static uint64_t key_at(qvt_slice id, size_t from)
{
    uint64_t key = 0;
    size_t len = id.len - from < sizeof(key) ? id.len - from : sizeof(key);
    for (size_t i = 0; i < len; i++) {
        key = key << 8 | id.data[from + i];
    }
    return len == 0 ? 0 : key << 8 * (sizeof(key) - len);
}

static void sort_few(const struct placement_order *order, struct entry *entries, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        struct entry entry = entries[i];
        uint32_t at = i;
        for (; at > 0 && qvt_slice_compare(id_of(order, &entry), id_of(order, &entries[at - 1])) < 0; at--) {
            entries[at] = entries[at - 1];
        }
        entries[at] = entry;
    }
}

/* Sorts by the eight bytes behind those that all ids share, and then those again that have the same eight. Ids have no
 * NUL, so the shorter of two comes first. */
static void sort_by_id(const struct placement_order *order, struct entry *entries, struct entry *spare, uint32_t count)
{
    enum { FEW = 16 };
    struct entry *sorted = entries;
    struct entry *other = spare;
    if (count <= FEW) {
        sort_few(order, entries, count);
        return;
    }
    size_t shared = shared_len(order, entries, count);
    for (uint32_t i = 0; i < count; i++) {
        entries[i].key = key_at(id_of(order, &entries[i]), shared);
    }
    for (int shift = 0; shift < 64; shift += 8) {
        sort_by_byte(&sorted, &other, count, shift);
    }
    if (sorted != entries) {
        memcpy(entries, sorted, count * sizeof(*entries));
    }
    for (uint32_t from = 0, to = 0; from < count; from = to) {
        while (to < count && entries[to].key == entries[from].key) {
            to++;
        }
        if (to - from > 1 && to - from < count) {
            sort_by_id(order, &entries[from], spare, to - from);
        }
    }
}

/* ---- all ---- */

static bool fill(const struct placement_order *order, const uint32_t *indexes, uint32_t count, struct entry *entries)
{
    struct groups groups = {.count = 0};
    uint32_t group = 0;
    for (uint32_t i = 0; i < count; i++) {
        group = find_group(&groups, &order->candidates[indexes[i]], group);
        if (group == PLACEMENT_SORT_GROUPS_MAX) {
            return false;
        }
        entries[i] = (struct entry){.index = indexes[i], .rank = group};
    }
    rank_groups(order, &groups);
    for (uint32_t i = 0; i < count; i++) {
        entries[i].rank = groups.list[entries[i].rank].rank;
    }
    return true;
}

bool placement_sort(const struct placement_order *order, uint32_t *indexes, uint32_t count)
{
    struct entry *memory = malloc(2 * (size_t)count * sizeof(*memory));
    struct entry *entries = memory;
    struct entry *spare = memory + count;
    bool is_filled = memory != NULL && fill(order, indexes, count, entries);
    if (is_filled) {
        sort_by_id(order, entries, spare, count);
        sort_by_byte(&entries, &spare, count, -1);
        for (uint32_t i = 0; i < count; i++) {
            indexes[i] = entries[i].index;
        }
    }
    free(memory);
    return is_filled;
}
