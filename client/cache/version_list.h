/* The versions of a silo as the mirror keeps them: parsed, never changed, and shared by all silos with the same ones, of
 * which a cluster has few at a time. */
#ifndef QVT_CLIENT_CACHE_VERSION_LIST_H
#define QVT_CLIENT_CACHE_VERSION_LIST_H

#include <stdatomic.h>

#include "qvt/silo.h"
#include "client/codec/silo_copy.h"
#include "rules/semver.h"

struct version_list {
    _Atomic(uint32_t) refs;
    struct version_list *next; /* in its bucket */
    uint64_t hash;
    struct version_set *set; /* by actor type in byte order */
    struct semver *parsed;   /* one for each of the set; what cannot be parsed is not offered … */
    bool *is_parsed;         /* … and false here */
};

/* All lists of one mirror, which holds a reference to each. If there are twice as many as after the last trim, it trims itself.
 * Starts zeroed; one thread. */
struct version_pool {
    struct version_list *buckets[256];
    size_t count;
    size_t kept; /* after the last trim */
};

/* The list with these versions, with one more reference. NO_MEMORY. */
QVT_MUST_CHECK qvt_status version_list_get(struct version_list **out, struct version_pool *pool,
                                           const qvt_actor_version *versions, size_t count);

/* Any thread. */
void version_list_unref(struct version_list *list);

/* Drops the pool's reference to lists that nobody else uses. */
void version_pool_trim(struct version_pool *pool);
void version_pool_deinit(struct version_pool *pool);

#endif
