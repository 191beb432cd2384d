/* Ends a release whose build has not come up. */
#ifndef QVT_QVTCTL_RELEASE_ABANDON_H
#define QVT_QVTCTL_RELEASE_ABANDON_H

#include "qvtctl/release/release.h"

/* Stops the release's own build without a drain, if that is safe. If the build stayed, its supervisor might start it
 * after a later release, and the tracker would take it for the newest build. Always returns OUTCOME_FAILED. */
enum outcome abandon_build(struct release *release);

/* If the release has failed before its build had a silo, this adds to the failure that there is nothing to roll back.
 * `qvtctl rollout rollback` would mean the build of the release before. It may take a new poll. */
void abandon_explain_rollback(struct release *release, enum outcome outcome);

#endif
