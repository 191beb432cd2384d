#include "client/lib/cache/remembered.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/cache/cache.h"

struct remembered_query {
    struct list node;
    struct remembered_list *list; /* has the node */
    struct cached_query *copy;    /* of the query that was answered last */
    int64_t found_us;             /* the time of its last find */
};

struct remembered_type {
    struct remembered_list plain;
    struct remembered_list labeled;
    char name[];
};

/* ---- lists ---- */

static void init_list(struct remembered_list *list)
{
    list_init(&list->queries);
    list->count = 0;
}

static void put_first(struct remembered_list *list, struct remembered_query *query)
{
    list_push_front(&list->queries, &query->node);
    list->count++;
    query->list = list;
}

static void take_out(struct remembered_query *query)
{
    list_remove(&query->node);
    query->list->count--;
}

static struct remembered_query *last_of(const struct remembered_list *list)
{
    return LIST_ENTRY(list->queries.prev, struct remembered_query, node);
}

/* ---- types ---- */

static const char *name_of_type(const void *item)
{
    const struct remembered_type *type = item;
    return type->name;
}

/* NULL: there are too many types, or no memory. */
static struct remembered_type *find_or_add_type(struct remembered *remembered, const char *name)
{
    struct remembered_type *type = table_find_named(&remembered->types, name_of_type, name);
    if (type != NULL || remembered->types.count == CACHE_TYPES_MAX) {
        return type;
    }

    const size_t name_size = strlen(name) + 1;
    type = malloc(sizeof *type + name_size);
    if (type == NULL || table_add_named(&remembered->types, name, type) != QVT_OK) {
        free(type);
        return NULL;
    }

    init_list(&type->plain);
    init_list(&type->labeled);
    memcpy(type->name, name, name_size);
    return type;
}

/* ---- queries ---- */

static uint64_t hash_of_query(const struct cached_query *query)
{
    const char *actor_type = query->request.actor_type;
    return text_mix(text_hash(actor_type, strlen(actor_type)), find_hash_query(&query->request));
}

static bool is_copy_of(const void *item, const void *key)
{
    const qvt_find_request *kept = &((const struct remembered_query *)item)->copy->request;
    const qvt_find_request *asked = &((const struct cached_query *)key)->request;
    return strcmp(kept->actor_type, asked->actor_type) == 0 && find_is_same_query(kept, asked);
}

static void free_query(void *item)
{
    struct remembered_query *query = item;
    free(query->copy);
    free(query);
}

static void forget_query(struct remembered *remembered, struct remembered_query *query)
{
    take_out(query);
    table_remove(&remembered->queries, hash_of_query(query->copy), query);
    free_query(query);
}

/* The new query is in no list yet. NULL: out of memory. */
static struct remembered_query *add_query(struct remembered *remembered, const struct cached_query *query)
{
    struct remembered_query *added = malloc(sizeof *added);
    struct cached_query *copy = cached_query_new(&query->request, query->kind);
    if (added == NULL || copy == NULL || table_reserve(&remembered->queries, 1) != QVT_OK) {
        free(added);
        free(copy);
        return NULL;
    }

    added->copy = copy;
    table_add(&remembered->queries, hash_of_query(query), added);
    return added;
}

/* A report names the caller and the kind of the last find. Without memory, the earlier copy stays. */
static void renew_copy(struct remembered_query *kept, const struct cached_query *query)
{
    if (cached_query_is(kept->copy, &query->request, query->kind)) {
        return;
    }

    struct cached_query *copy = cached_query_new(&query->request, query->kind);
    if (copy != NULL) {
        copy->extra = kept->copy->extra;
        free(kept->copy);
        kept->copy = copy;
    }
}

/* Call this after one query was added to a list of the type. */
static void keep_limits(struct remembered *remembered, struct remembered_type *type)
{
    if (type->plain.count > REMEMBERED_NEWEST_MAX) {
        forget_query(remembered, last_of(&type->plain));
    }

    if (type->labeled.count > REMEMBERED_NEWEST_MAX) {
        struct remembered_query *oldest = last_of(&type->labeled);
        take_out(oldest);
        put_first(&remembered->further, oldest);
    }
    if (remembered->further.count > REMEMBERED_FURTHER_MAX) {
        forget_query(remembered, last_of(&remembered->further));
    }
}

struct cached_query *remembered_note(struct remembered *remembered, const struct cached_query *query, int64_t now_us)
{
    struct remembered_type *type = find_or_add_type(remembered, query->request.actor_type);
    if (type == NULL) {
        return NULL;
    }

    struct remembered_query *kept = table_find(&remembered->queries, hash_of_query(query), is_copy_of, query);
    if (kept != NULL) {
        take_out(kept);
        renew_copy(kept, query);
    } else {
        kept = add_query(remembered, query);
    }
    if (kept == NULL) {
        return NULL;
    }

    kept->found_us = now_us;
    put_first(find_has_text(query->request.labels) ? &type->labeled : &type->plain, kept);
    if (!remembered->keeps_all) {
        keep_limits(remembered, type);
    }
    return kept->copy;
}

void remembered_expire(struct remembered *remembered, int64_t now_us)
{
    const struct list *further = &remembered->further.queries;
    struct list *next;
    for (struct list *node = further->next; node != further; node = next) {
        struct remembered_query *query = LIST_ENTRY(node, struct remembered_query, node);
        next = node->next;
        if (now_us - query->found_us > REMEMBERED_FURTHER_US) {
            forget_query(remembered, query);
        }
    }
}

static void visit_list(const struct remembered_list *list, remembered_visitor visit, void *data)
{
    for (struct list *node = list->queries.next; node != &list->queries; node = node->next) {
        visit(data, LIST_ENTRY(node, struct remembered_query, node)->copy);
    }
}

void remembered_visit(const struct remembered *remembered, remembered_visitor visit, void *data)
{
    const struct remembered_type *type;
    for (size_t cursor = 0; (type = table_next(&remembered->types, &cursor)) != NULL;) {
        visit_list(&type->plain, visit, data);
        visit_list(&type->labeled, visit, data);
    }
    visit_list(&remembered->further, visit, data);
}

/* ---- beginning and end ---- */

void remembered_init(struct remembered *remembered)
{
    *remembered = (struct remembered){.further.count = 0};
    init_list(&remembered->further);
}

void remembered_deinit(struct remembered *remembered)
{
    table_release_all(&remembered->queries, free_query);
    table_release_all(&remembered->types, free);
}
