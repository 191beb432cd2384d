/* Finds out whether a build is stranded: it finds no version of some actor type, while another build finds one. That
 * happens if a caller is released before the service that it calls, or goes back after that service has moved on. An
 * outage that both builds share strands neither. */
#ifndef QVT_SERVER_CONTROL_CALLERS_MISSING_VERSIONS_H
#define QVT_SERVER_CONTROL_CALLERS_MISSING_VERSIONS_H

#include "server/mirror/rollouts/build_need.h"
#include "server/control/callers/queries.h"

/* One search of the demand serves all builds for a second. Start from all zero. */
struct missing_versions {
    struct unserved_build *list; /* the running builds that have asked a query which nobody serves */
    size_t count;
    bool is_complete;    /* false: there was no room or no memory to list them all */
    int64_t searched_us; /* wall clock */
    struct type_offers offers;
};

void missing_versions_deinit(struct missing_versions *missing);

/* Two builds to compare. Everything is borrowed. */
struct build_pair {
    const struct mirror *mirror;
    const struct demand *demand;
    int64_t wall_us;
    uint64_t key; /* the build that may be stranded */
    uint64_t other_key;
    int64_t since_us;                     /* earlier queries of the first build are left out; 0: none are */
    const struct mirror_service *ignored; /* the types of this service are left out; NULL: none are */
};

/* Writes the type and the version that the build misses, for people. The text is empty if it is not stranded. */
void missing_versions_find(char out[MISSING_VERSION_MAX], struct missing_versions *missing,
                           const struct build_pair *pair);

#endif
