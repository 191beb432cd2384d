/* Says which silos may stand in for a new build that does not answer a caller. These spares are the silos that would get
 * the build's actors after a rollback. */
#ifndef QVT_CLIENT_LIB_CACHE_SPARES_H
#define QVT_CLIENT_LIB_CACHE_SPARES_H

#include "client/lib/cache/type_table.h"

/* Sets table->spares, after the new table has got its homes. They stay NULL if the type has homes, if no new build has
 * actors, or if a rollout may be one-way. NO_MEMORY. */
QVT_MUST_CHECK qvt_status spares_add(struct type_table *table);

#endif
