/* Tells whether two actor types have the same routes, so that the cache computes their answers only once. That is usual
 * for the types of one service. */
#ifndef QVT_CLIENT_LIB_CACHE_SAME_ROUTES_H
#define QVT_CLIENT_LIB_CACHE_SAME_ROUTES_H

#include "client/lib/cache/type_table.h"

/* Whether the tables are equal in all that found_silos_pick_all and found_silos_answer_for read for this request. These
 * read whether a type has homes, but not where they are. Pure; O(silos), unless the tables share their host list. */
bool tables_have_same_routes(const struct type_table *a, const struct type_table *b, const qvt_find_request *request);

#endif
