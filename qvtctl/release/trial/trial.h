/* The trial of a release: --try and --test ask the new build while it waits at 0 %, and approve or reject it.
 *
 * Without these flags, release->trial stays NULL. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_TRIAL_H
#define QVT_QVTCTL_RELEASE_TRIAL_TRIAL_H

#include "qvtctl/release/release.h"

/* Checks the flags, and sets release->trial. */
enum outcome trial_prepare(struct release *release);

/* Refuses a release whose trial could not run. Call it after a poll, and before anything starts. */
enum outcome trial_check_setup(struct release *release);

/* Call it with each new poll. It takes the token of testers out of the poll, so that the release never prints it. */
void trial_take_token(struct release *release);

/* Does what is due after the last poll, and may take further polls. Returns OUTCOME_FROZEN if the trial cannot tell. A
 * later poll shows the rollback after a failed trial. */
enum outcome trial_advance(struct release *release);

/* Call it when the build is current and serves, and before anything stops. If the build is the first one, or was
 * current already, this loads the pages of --try. current.h has the outcomes. */
enum outcome trial_load_current_pages(struct release *release);

/* For the last line of a build that has passed no trial: says what --try has shown, or could show. */
const char *trial_describe_absence(const struct release *release);

/* If the rollout waits at 0 % and the release has no trial, this says once how it can go on. */
void trial_hint_at_flags(struct release *release);

/* Warns if the rollout has gone on although the trial has not passed. */
void trial_warn_if_overruled(struct release *release);

/* Says what the rollout of the last poll has passed, such as "the trial of 2 pages". NULL: it has passed no trial. The
 * text lives in the release's memory. */
const char *trial_describe_pass(struct release *release);

#endif
