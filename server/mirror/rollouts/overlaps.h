/* Finds services whose current builds offer an actor type at the same version. Such services share the calls, and no
 * rollout compares them. That may be meant, or somebody has mistyped the name of a service in a release. */
#ifndef QVT_SERVER_MIRROR_ROLLOUTS_OVERLAPS_H
#define QVT_SERVER_MIRROR_ROLLOUTS_OVERLAPS_H

#include "server/mirror/rollouts/service.h"

struct service_offer {
    const struct mirror_service *service;
    const struct type_set *silos; /* private */
};

/* Everything is borrowed until the next apply. */
struct service_overlap {
    qvt_slice actor_type;
    qvt_slice version;
    struct service_offer original; /* the oldest service with this version */
    struct service_offer later;
};

typedef void (*overlap_visitor)(void *data, const struct service_overlap *overlap);

/* Whether the first service was made before the second. */
bool service_is_older(const struct mirror_service *service, const struct mirror_service *other);

/* Calls the function at least once for each later service of the type. NO_MEMORY. */
QVT_MUST_CHECK qvt_status mirror_visit_overlaps(const struct mirror *mirror, qvt_slice actor_type,
                                                overlap_visitor visit, void *data);

/* Whether the original has a healthy silo with all types and versions of the later service. */
bool overlap_is_whole(const struct mirror *mirror, const struct service_overlap *overlap);

/* Returns an older service that offers everything this one does. NULL: there is none, or there was no memory. */
const struct mirror_service *mirror_find_original(const struct mirror *mirror, qvt_slice service);

#endif
