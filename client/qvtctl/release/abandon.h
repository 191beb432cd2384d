/* Gives up a build that has not come up within --start-timeout. */
#ifndef QVT_CLIENT_QVTCTL_RELEASE_ABANDON_H
#define QVT_CLIENT_QVTCTL_RELEASE_ABANDON_H

#include "client/qvtctl/release/release.h"

/* Stops the release's own build without a drain, if that is safe. If the build stayed, its supervisor might start it
 * after a later release, and the tracker would take it for the newest build. Always returns OUTCOME_FAILED. */
enum outcome abandon_build(struct release *release);

#endif
