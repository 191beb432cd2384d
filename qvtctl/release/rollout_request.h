/* Asks the tracker for a rollout that it does not start by itself, because it knows the build already. */
#ifndef QVT_QVTCTL_RELEASE_ROLLOUT_REQUEST_H
#define QVT_QVTCTL_RELEASE_ROLLOUT_REQUEST_H

#include "qvtctl/release/release.h"

/* Whether the build is proven, and was current so recently that a release of it takes no steps. */
bool rollout_request_skips_steps(const service_message *service, const build_message *build);

/* Call it after each poll without a result. A proven build gets a rollout, and so do silos that are left from an earlier
 * try. *has_gone_back starts as false, and records that the tracker has answered the request for a proven build. */
enum outcome rollout_request_if_needed(struct release *release, const struct build_state *own, bool *has_gone_back);

/* An earlier run may have ended because the rollout would cut callers off. This lets the tracker check that again. If
 * the tracker refuses, the rollout stays frozen, and the next poll says why. */
void rollout_request_recheck_callers(const struct release *release);

#endif
