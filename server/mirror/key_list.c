#include "server/mirror/key_list.h"

#include <stdlib.h>

#include "base/arena.h"
#include "server/mirror/state.h"

struct key_list {
    uint64_t revision;       /* of the registry when the list was begun */
    struct change_key *keys; /* has room for all; NULL: they were taken */
    size_t count;
    const struct record *next; /* NULL: the list is complete */
    struct arena texts;        /* copies that lie together, because reading 100,000 scattered keys takes long */
};

static struct key_list begin_list(const struct registry *registry)
{
    struct change_key *keys = malloc((registry->table.count + 1) * sizeof *keys);
    return (struct key_list){.revision = registry->head.revision, .keys = keys, .next = registry->chain[0]};
}

static bool is_current(const struct key_list *list, const struct registry *registry)
{
    return list != NULL && list->keys != NULL && list->revision == registry->head.revision;
}

static struct change_key *add_next(struct key_list *list)
{
    const struct image *image = list->next->image;
    list->next = list->next->next[0];
    list->keys[list->count] = (struct change_key){image_kind(image), image_key(image)};
    return &list->keys[list->count++];
}

bool registry_list_some_keys(struct registry *registry, size_t count)
{
    struct key_list *list = registry->key_list;
    if (list == NULL && registry->table.count > count && (list = malloc(sizeof *list)) != NULL) {
        *list = begin_list(registry);
        arena_init(&list->texts, SIZE_MAX / 2);
        registry->key_list = list;
    }
    if (!is_current(list, registry)) {
        key_list_free(list);
        registry->key_list = NULL;
        return false;
    }
    const bool has_more = list->next != NULL;
    while (list->next != NULL && count-- > 0) {
        qvt_slice *key = &add_next(list)->key;
        void *copy = arena_alloc(&list->texts, key->len + 1);
        key->data = copy == NULL ? key->data : memcpy(copy, key->data, key->len + 1);
    }
    return has_more;
}

struct change_key *registry_take_keys(const struct registry *registry)
{
    struct key_list list;
    if (is_current(registry->key_list, registry)) {
        list = *registry->key_list;
        registry->key_list->keys = NULL;
    } else {
        list = begin_list(registry);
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
