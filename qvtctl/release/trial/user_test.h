/* Runs the command of --test, and finds out whether it has reached the new build. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_USER_TEST_H
#define QVT_QVTCTL_RELEASE_TRIAL_USER_TEST_H

#include "qvtctl/release/release.h"
#include "qvtctl/release/trial/judge.h"

/* Takes further polls. The verdict stays as it is if the time of --for runs out, or if the rollout ends before the
 * command starts. Fails only as release_poll does. */
enum outcome user_test_run(struct release *release, const char *token, struct trial_verdict *verdict);

#endif
