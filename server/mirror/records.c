/* The records of a mirror, and three ways to reach them.
 *
 * A hash table finds a record by its kind and key. A skip list, the chain, has the records in the order of kinds and
 * keys. A second list has them in the order of their last change, and a watcher walks along it. While a walk is
 * open, a deleted record leaves a tombstone in that list.
 *
 * A function that fails for lack of memory leaves the records as they were. */
#include <stdlib.h>

#include "base/arena.h"
#include "base/check.h"
#include "server/mirror/mirror.h"
#include "server/mirror/state.h"

static bool has_name(const void *item, const void *key)
{
    const struct record *record = item;
    const struct change_key *name = key;
    return record->kind == name->kind && qvt_slice_equal(image_key(record->image), name->key);
}

struct record *records_find(const struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    struct change_key name = {kind, key};
    return table_find(&mirror->table, table_hash(key, kind), has_name, &name);
}

/* Returns in how many levels of the skip list a record stands. A quarter of the records of a level are also in the next
 * one. The hash decides, so that every replica builds the same chain. */
static uint8_t pick_levels(uint64_t hash)
{
    uint8_t levels = 1;
    while (levels < CHAIN_LEVELS && (hash & 3u) == 3u) {
        levels++;
        hash >>= 2;
    }
    return levels;
}

qvt_status records_new(struct mirror *mirror, uint32_t kind, qvt_slice key, struct image *image, struct record **out)
{
    QVT_TRY(table_reserve_apart(&mirror->table, 1, TABLE_OF_RECORDS));
    uint64_t hash = table_hash(key, kind);
    uint8_t levels = pick_levels(hash >> 20);
    struct record *record = calloc(1, sizeof *record + levels * sizeof(struct record *));
    if (record == NULL) {
        return QVT_NO_MEMORY;
    }

    record->hash = hash;
    record->kind = kind;
    record->levels = levels;
    record->image = image_ref(image);
    record->order.kind = ORDER_RECORD;
    list_init(&record->order.link);

    table_add(&mirror->table, hash, record);
    *out = record;
    return QVT_OK;
}

void records_discard(struct mirror *mirror, struct record *record)
{
    table_remove(&mirror->table, record->hash, record);
    image_unref(record->image);
    free(record);
}

static bool is_before(const struct record *record, uint32_t kind, qvt_slice key)
{
    if (record->kind != kind) {
        return record->kind < kind;
    }
    return qvt_slice_compare(image_key(record->image), key) < 0;
}

/* Finds in each level the link that follows the last record before (kind, key). */
static void find_links(struct mirror *mirror, uint32_t kind, qvt_slice key, struct record **links[CHAIN_LEVELS])
{
    struct record **next = mirror->chain;
    for (unsigned level = CHAIN_LEVELS; level-- > 0;) {
        while (next[level] != NULL && is_before(next[level], kind, key)) {
            next = next[level]->next;
        }
        links[level] = &next[level];
    }
}

void records_renew(struct mirror *mirror, struct record *record)
{
    if (record->kind != RECORD_KIND_AUDIT) {
        list_remove(&record->order.link);
        list_push_back(&mirror->order, &record->order.link);
    }
}

static uint64_t *bytes_of_kind(struct mirror *mirror, const struct image *image)
{
    return &mirror->bytes_by_kind[image_kind(image) < RECORD_KIND_ARRAY_SIZE ? image_kind(image) : 0];
}

void records_replace(struct mirror *mirror, struct record *record, struct image *image)
{
    struct image *old = record->image;
    *bytes_of_kind(mirror, image) += image_memory_bytes(image);
    *bytes_of_kind(mirror, old) -= image_memory_bytes(old);
    record->image = image_ref(image);
    image_unref(old);
    records_renew(mirror, record);
}

void records_link(struct mirror *mirror, struct record *record)
{
    struct record **links[CHAIN_LEVELS];
    find_links(mirror, record->kind, image_key(record->image), links);
    for (unsigned level = 0; level < record->levels; level++) {
        record->next[level] = *links[level];
        *links[level] = record;
    }

    *bytes_of_kind(mirror, record->image) += image_memory_bytes(record->image);
    records_renew(mirror, record);
}

void records_delete(struct mirror *mirror, struct record *record)
{
    struct record **links[CHAIN_LEVELS];
    find_links(mirror, record->kind, image_key(record->image), links);
    for (unsigned level = 0; level < record->levels; level++) {
        QVT_ASSERT(*links[level] == record);
        *links[level] = record->next[level];
    }

    *bytes_of_kind(mirror, record->image) -= image_memory_bytes(record->image);
    list_remove(&record->order.link);
    records_discard(mirror, record);
}

/* The first record that is not before (kind, key). */
static struct record *find_from(const struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    struct record *const *next = mirror->chain;
    for (unsigned level = CHAIN_LEVELS; level-- > 0;) {
        while (next[level] != NULL && is_before(next[level], kind, key)) {
            next = next[level]->next;
        }
    }
    return next[0];
}

struct record *records_first(const struct mirror *mirror, uint32_t kind)
{
    struct record *found = find_from(mirror, kind, qvt_slice_make(NULL, 0));
    return found != NULL && found->kind == kind ? found : NULL;
}

struct record *records_after(const struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    struct record *found = find_from(mirror, kind, key);
    bool same = found != NULL && found->kind == kind && qvt_slice_equal(image_key(found->image), key);
    return same ? found->next[0] : found;
}

struct record *records_before(const struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    struct record *found = NULL;
    struct record *const *next = mirror->chain;
    for (unsigned level = CHAIN_LEVELS; level-- > 0;) {
        while (next[level] != NULL && is_before(next[level], kind, key)) {
            found = next[level];
            next = found->next;
        }
    }
    return found;
}

/* Most callers go from one record to the next. The table finds their record sooner than the chain does. */
struct image *mirror_record_after(const struct mirror *mirror, uint32_t kind, qvt_slice key)
{
    const struct record *last = records_find(mirror, kind, key);
    const struct record *record;
    if (last != NULL) {
        record = last->next[0];
    } else {
        record = records_after(mirror, kind, key);
    }
    return record == NULL ? NULL : record->image;
}

struct image *mirror_first_of_kind(const struct mirror *mirror, uint32_t kind)
{
    const struct record *first = records_first(mirror, kind);
    return first == NULL ? NULL : first->image;
}

struct image *mirror_next_of_kind(const struct mirror *mirror, const struct image *image)
{
    struct image *next = mirror_record_after(mirror, image_kind(image), image_key(image));
    return next != NULL && image_kind(next) == image_kind(image) ? next : NULL;
}

/* ---- walks ---- */

/* A node in the list of records by mod_revision. The walk has visited the records before it. A record that changes
 * moves to the end of the list, so the walk visits it again. */
struct mirror_walk {
    struct order_node order;
    struct list link; /* in mirror->walks */
    struct mirror *mirror;
    struct position began;
};

qvt_status tombstone_new(struct tombstone **out, uint32_t kind, qvt_slice key, uint64_t revision)
{
    struct tombstone *tombstone = malloc(sizeof *tombstone + key.len);
    if (tombstone == NULL) {
        return QVT_NO_MEMORY;
    }

    list_init(&tombstone->order.link);
    list_init(&tombstone->in_mirror);
    tombstone->order.kind = ORDER_TOMBSTONE;
    tombstone->revision = revision;
    tombstone->kind = kind;
    tombstone->key_len = key.len;
    if (key.len > 0) {
        memcpy(tombstone->key, key.data, key.len);
    }

    *out = tombstone;
    return QVT_OK;
}

qvt_status mirror_walk_begin(struct mirror *mirror, struct mirror_walk **out)
{
    struct mirror_walk *walk = malloc(sizeof *walk);
    if (walk == NULL) {
        return QVT_NO_MEMORY;
    }

    walk->order.kind = ORDER_WALK;
    walk->mirror = mirror;
    walk->began = mirror->head;
    list_push_front(&mirror->order, &walk->order.link);
    list_push_back(&mirror->walks, &walk->link);
    *out = walk;
    return QVT_OK;
}

const struct position *mirror_walk_position(const struct mirror_walk *walk)
{
    return &walk->began;
}

/* Fills the step from the node. False: the walk skips this node. */
static bool read_node(const struct mirror_walk *walk, struct list *node, struct mirror_step *step)
{
    struct order_node *order = LIST_ENTRY(node, struct order_node, link);
    if (order->kind == ORDER_RECORD) {
        struct record *record = LIST_ENTRY(node, struct record, order.link);
        *step = (struct mirror_step){.image = record->image};
        return true;
    }

    if (order->kind == ORDER_TOMBSTONE) {
        struct tombstone *tombstone = LIST_ENTRY(node, struct tombstone, order.link);
        *step = (struct mirror_step){
            .removed_kind = tombstone->kind,
            .removed_key = qvt_slice_make(tombstone->key, tombstone->key_len),
        };
        return tombstone->revision > walk->began.revision;
    }
    return false;
}

bool mirror_walk_next(struct mirror_walk *walk, struct mirror_step *step)
{
    struct list *end = &walk->mirror->order;
    while (walk->order.link.next != end) {
        struct list *passed = walk->order.link.next;
        list_remove(&walk->order.link);
        list_insert_before(passed->next, &walk->order.link);
        if (read_node(walk, passed, step)) {
            return true;
        }
    }
    return false;
}

/* Walks are in order of their beginning, so the first one still open is the oldest. */
static uint64_t oldest_walk(const struct mirror *mirror)
{
    if (list_is_empty(&mirror->walks)) {
        return UINT64_MAX;
    }
    return LIST_ENTRY(mirror->walks.next, struct mirror_walk, link)->began.revision;
}

static void free_tombstones(struct mirror *mirror)
{
    uint64_t oldest = oldest_walk(mirror);
    while (!list_is_empty(&mirror->tombstones)) {
        struct tombstone *tombstone = LIST_ENTRY(mirror->tombstones.next, struct tombstone, in_mirror);
        if (tombstone->revision > oldest) {
            return;
        }
        list_remove(&tombstone->in_mirror);
        list_remove(&tombstone->order.link);
        free(tombstone);
    }
}

void mirror_walk_end(struct mirror_walk *walk)
{
    if (walk == NULL) {
        return;
    }

    struct mirror *mirror = walk->mirror;
    list_remove(&walk->order.link);
    list_remove(&walk->link);
    free(walk);
    free_tombstones(mirror);
}

/* ---- the keys of all records ---- */

struct key_list {
    uint64_t revision;       /* the mirror's revision when the list was begun */
    struct change_key *keys; /* has room for all; NULL: they were taken */
    size_t count;
    const struct record *next; /* NULL: the list is complete */
    struct arena texts;        /* copies that lie together, because reading 100,000 scattered keys takes long */
};

static struct key_list begin_list(const struct mirror *mirror)
{
    struct change_key *keys = malloc((mirror->table.count + 1) * sizeof *keys);
    return (struct key_list){.revision = mirror->head.revision, .keys = keys, .next = mirror->chain[0]};
}

static bool is_current(const struct key_list *list, const struct mirror *mirror)
{
    return list != NULL && list->keys != NULL && list->revision == mirror->head.revision;
}

static struct change_key *add_next(struct key_list *list)
{
    const struct image *image = list->next->image;
    list->next = list->next->next[0];
    list->keys[list->count] = (struct change_key){image_kind(image), image_key(image)};
    return &list->keys[list->count++];
}

bool mirror_list_some_keys(struct mirror *mirror, size_t count)
{
    struct key_list *list = mirror->key_list;
    if (list == NULL && mirror->table.count > count) {
        list = malloc(sizeof *list);
        if (list == NULL) {
            return false;
        }
        *list = begin_list(mirror);
        arena_init(&list->texts, SIZE_MAX / 2);
        mirror->key_list = list;
    }

    if (!is_current(list, mirror)) {
        key_list_free(list);
        mirror->key_list = NULL;
        return false;
    }

    const bool has_more = list->next != NULL;
    while (list->next != NULL && count-- > 0) {
        qvt_slice *key = &add_next(list)->key;
        const char *copy = arena_copy_text(&list->texts, *key);
        if (copy != NULL) {
            *key = qvt_slice_make(copy, key->len);
        }
    }
    return has_more;
}

struct change_key *mirror_take_keys(const struct mirror *mirror)
{
    struct key_list list;
    if (is_current(mirror->key_list, mirror)) {
        list = *mirror->key_list;
        mirror->key_list->keys = NULL;
    } else {
        list = begin_list(mirror);
    }

    while (list.keys != NULL && list.next != NULL) {
        (void)add_next(&list);
    }
    return list.keys;
}

void key_list_free(struct key_list *list)
{
    if (list != NULL) {
        arena_deinit(&list->texts);
        free(list->keys);
        free(list);
    }
}
