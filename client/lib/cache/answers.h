/* Prepares the answers to the queries that the cache keeps. Only the loop thread calls these functions. */
#ifndef QVT_CLIENT_LIB_CACHE_ANSWERS_H
#define QVT_CLIENT_LIB_CACHE_ANSWERS_H

#include "client/lib/cache/cache.h"

/* Replaces the query's answer by one from this table. The query stays without an answer if it is invalid, such as
 * CLOSEST without a version, or if memory runs out. Its finds are then answered from the table. */
void answers_prepare(struct cache *cache, struct cached_query *query, struct type_table *table);

/* Moves the query's answer to cache.replaced, if it has one. */
void answers_drop(struct cache *cache, struct cached_query *query);

#endif
