/* Drains and stops the builds that a release has made needless. */
#ifndef QVT_QVTCTL_RELEASE_TEARDOWN_H
#define QVT_QVTCTL_RELEASE_TEARDOWN_H

#include "qvtctl/release/release.h"

struct teardown;

/* Both lists live in the release's memory. The other builds are those that had silos at the last poll. */
struct teardown *teardown_new_for_own_build(struct release *release);
struct teardown *teardown_new_for_other_builds(struct release *release);

/* Whether the build from which the release's rollout came still runs, and the release would stop it. */
bool teardown_is_due_after_rollout(const struct release *release);

/* Stops each build when it has no share and has drained. The platform must have `stop`.
 *
 * A build that callers need keeps running, which is no failure. A build also keeps running if it cannot drain or
 * stop, or if the current build is stranded. The outcome is then OUTCOME_FAILED, but the other builds still stop. If the
 * release's own build stops being current meanwhile, the outcome is OUTCOME_ROLLED_BACK or OUTCOME_REPLACED. */
enum outcome teardown_run(struct teardown *teardown);

/* Waits some seconds for the silos of the stopped builds to end, and warns of each build that still runs. */
void teardown_warn_of_running_silos(const struct teardown *teardown);

#endif
