/* Says which silos may stand in for a new build that does not answer a caller. These spares are the silos that would get
 * the build's actors after a rollback. */
#ifndef QVT_CLIENT_LIB_CACHE_SPARES_H
#define QVT_CLIENT_LIB_CACHE_SPARES_H

#include "client/lib/cache/host_list.h"

/* Sets hosts->spares, after the new list has got all its hosts. They stay NULL if no new build has actors, or if a
 * rollout may be one-way. NO_MEMORY. */
QVT_MUST_CHECK qvt_status spares_add(struct host_list *hosts);

#endif
