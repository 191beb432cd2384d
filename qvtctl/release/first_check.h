/* Warns if a service's first build fails the health check of a proxy.
 *
 * A proxy that has no healthy silo uses the others, so that a wrong check cannot keep a site down. So the release of
 * such a build succeeds, and may do so before the first check has a result. */
#ifndef QVT_QVTCTL_RELEASE_FIRST_CHECK_H
#define QVT_QVTCTL_RELEASE_FIRST_CHECK_H

#include "qvtctl/release/release.h"

/* Call it when the build is current. If the build had no rollout, this waits a few seconds at most for the result of
 * the check. It always returns OUTCOME_OK, even if the tracker does not answer. */
enum outcome first_check_report(struct release *release);

#endif
