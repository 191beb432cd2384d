/* The queries that a client repeats to the tracker while its program is idle.
 *
 * For each actor type, it keeps the newest queries without labels, and as many with labels. These never expire. A
 * program may have a label for each of its tenants, so the further queries with labels stay too, but only for a day.
 *
 * Only the loop thread calls these functions. */
#ifndef QVT_CLIENT_LIB_CACHE_REMEMBERED_H
#define QVT_CLIENT_LIB_CACHE_REMEMBERED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/table.h"
#include "client/lib/cache/cached_query.h"

/* For each actor type, so many queries without labels never expire, and so many with labels. */
#define REMEMBERED_NEWEST_MAX 8u

/* A client keeps so many further queries with labels, for all its types together. */
#define REMEMBERED_FURTHER_MAX 8192u

/* A further query expires this long after its last find. */
#define REMEMBERED_FURTHER_US (INT64_C(24) * 3600 * 1000000)

/* The query that was added last is first. */
struct remembered_list {
    struct list queries; /* struct remembered_query */
    uint32_t count;
};

struct remembered {
    struct table types;   /* struct remembered_type */
    struct table queries; /* struct remembered_query, of all lists */
    struct remembered_list further;
    bool keeps_all; /* no query is ever forgotten, because the client's owner limits their number */
};

void remembered_init(struct remembered *remembered);
void remembered_deinit(struct remembered *remembered);

static inline bool remembered_is_empty(const struct remembered *remembered)
{
    return remembered->queries.count == 0;
}

/* Keeps a copy of the query as the newest one of its type, and returns that copy. It replaces the copy of the same
 * query (find_is_same_query), and takes over its `extra`. NULL: there are too many types, or no memory. */
struct cached_query *remembered_note(struct remembered *remembered, const struct cached_query *query, int64_t now_us);

/* Forgets the further queries whose last find is too long ago. */
void remembered_expire(struct remembered *remembered, int64_t now_us);

typedef void (*remembered_visitor)(void *data, struct cached_query *query);

/* Visits the newest queries of each type, and then the further ones. */
void remembered_visit(const struct remembered *remembered, remembered_visitor visit, void *data);

#endif
