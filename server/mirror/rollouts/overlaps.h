/* Finds services whose current builds offer the same actor type. Such services may share the calls, and no rollout
 * compares them. That may be meant, or somebody has mistyped the name of a service in a release. */
#ifndef QVT_SERVER_MIRROR_ROLLOUTS_OVERLAPS_H
#define QVT_SERVER_MIRROR_ROLLOUTS_OVERLAPS_H

#include "server/mirror/rollouts/service.h"

struct service_offer {
    const struct mirror_service *service;
    qvt_slice version;
    const struct type_set *silos; /* private */
};

/* Everything is borrowed until the next apply. */
struct service_overlap {
    qvt_slice actor_type;
    struct service_offer original; /* the older service */
    struct service_offer later;
};

typedef void (*overlap_visitor)(void *data, const struct service_overlap *overlap);

/* Whether the first service was made before the second. */
bool service_is_older(const struct mirror_service *service, const struct mirror_service *other);

/* Whether somebody who typed one of these names has probably meant the other. */
bool service_name_resembles(qvt_slice name, qvt_slice other);

/* Calls the function at least once for each service that has the type at the same version as an older service. Then
 * it does so for services with different versions, which often share no calls. NO_MEMORY. */
QVT_MUST_CHECK qvt_status mirror_visit_overlaps(const struct mirror *mirror, qvt_slice actor_type,
                                                overlap_visitor visit, void *data);

/* Whether one service has all types of the other. If not, they are different programs with a common type. */
bool overlap_has_like_types(const struct mirror *mirror, const struct service_overlap *overlap);

/* Whether the overlap deserves a notice, even without a known caller. One of these is enough:
 * - The versions are equal.
 * - The later name looks mistyped.
 * - The services have like types, and the policy lets the later version serve the original's callers. */
bool overlap_is_evident(const struct mirror *mirror, const struct service_overlap *overlap);

/* Whether the original has a healthy silo with all types of the later service. */
bool overlap_original_has_all_types(const struct mirror *mirror, const struct service_overlap *overlap);

/* Returns an older service that this one seems to copy, and that has all its types. NULL: no such service exists, or
 * there was no memory. */
const struct mirror_service *mirror_find_original(const struct mirror *mirror, qvt_slice service);

#endif
