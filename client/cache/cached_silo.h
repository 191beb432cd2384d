/* The versions of a silo as the mirror keeps them: parsed, never changed, and shared by all silos with the same ones, of
 * which a cluster has few at a time. */
#ifndef QVT_CLIENT_CACHE_CACHED_SILO_H
#define QVT_CLIENT_CACHE_CACHED_SILO_H

#include <stdatomic.h>

#include "qvt/record.h"
#include "client/codec/silo_copy.h"
#include "client/core/text_map.h"
#include "rules/placement.h"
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

/* A silo as its record said it; one memory block, shared by the tables that list it. */
struct silo_image {
    struct text_node node; /* in mirror.silos */
    _Atomic(uint32_t) refs;
    struct version_list *versions;
    const char *silo_id;
    const char *address;
    uint64_t incarnation;
    uint32_t port;
    enum placement_status status;
    enum placement_scheduling scheduling;
    bool suspect;
    bool unhealthy;
};

/* NO_MEMORY. */
QVT_MUST_CHECK qvt_status silo_image_new(struct silo_image **out, struct version_pool *pool, const qvt_silo_info *info);
struct silo_image *silo_image_ref(struct silo_image *image);
void silo_image_unref(struct silo_image *image); /* any thread; NULL is fine */

#endif
