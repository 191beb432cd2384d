/* Follows the rollout of a release until it has a result. */
#ifndef QVT_QVTCTL_RELEASE_FOLLOW_H
#define QVT_QVTCTL_RELEASE_FOLLOW_H

#include "qvtctl/release/release.h"

/* Returns OUTCOME_OK when the build is current and serves. Runs the trial meanwhile. If the build lacks silos for
 * --start-timeout, this abandons the build. It stops no other build. */
enum outcome follow_rollout(struct release *release);

#endif
