/* Finds out whether the silos of a rollout's target ask for a version that no silo has. That happens if a caller is
 * released before the service that it calls. */
#ifndef QVT_SERVER_CONTROL_ROLLOUTS_MISSING_VERSIONS_H
#define QVT_SERVER_CONTROL_ROLLOUTS_MISSING_VERSIONS_H

#include "server/mirror/rollouts/rollout.h"
#include "server/control/drains/questions.h"

/* A version must be missing for so long before it is a finding. */
#define MISSING_VERSION_US INT64_C(10000000)

/* One search serves all rollouts for a second. Start from all zero. */
struct missing_versions {
    struct unserved_build *list; /* the builds that have asked a question which nobody serves */
    size_t count;
    int64_t searched_us; /* wall clock */
    struct type_offers offers;
};

void missing_versions_deinit(struct missing_versions *missing);

/* Looks for an actor type of which the target gets no version, while the current build gets one. Writes the type and
 * the version for people, or an empty text. Without memory, it finds nothing. */
void missing_versions_find(char out[ROLLOUT_MISSING_MAX], struct missing_versions *missing, const struct mirror *mirror,
                           struct demand *demand, const rollout_message *rollout);

#endif
