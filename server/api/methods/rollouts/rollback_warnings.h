/* The warnings about the callers that a rollback concerns. Each function appends them to the answer, as texts in
 * `field`. A warning never refuses a request. */
#ifndef QVT_SERVER_API_METHODS_ROLLOUTS_ROLLBACK_WARNINGS_H
#define QVT_SERVER_API_METHODS_ROLLOUTS_ROLLBACK_WARNINGS_H

#include "server/mirror/rollouts/lineup.h"
#include "server/api/api_impl.h"

/* Names the callers of the rollout's target, and what the build before it can no longer find. It says nothing for a
 * rollout without a service. is_preview: the rollback has not happened. */
void rollback_warn(struct encoder *encoder, uint32_t field, const struct cluster *cluster,
                   const rollout_message *rollout, bool is_preview);

/* The same for the rejection of the build with this name. `after` is the service's lineup after the rejection. */
void rollback_warn_of_rejection(struct encoder *encoder, uint32_t field, const struct cluster *cluster,
                                const struct mirror_service *service, const struct lineup *after, qvt_slice build,
                                bool is_preview);

#endif
