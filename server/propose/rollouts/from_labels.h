/* Counts the silos of a build for each label, when a rollout starts. Readiness needs these numbers later, when a
 * deployment has replaced some of the silos. */
#ifndef QVT_SERVER_PROPOSE_ROLLOUTS_FROM_LABELS_H
#define QVT_SERVER_PROPOSE_ROLLOUTS_FROM_LABELS_H

#include "server/propose/rollouts/rollout_draft.h"

/* A record lists at most so many labels. One number stands for all rarer ones, such as those of thousands of tenants. */
enum { LABEL_COUNTS_MAX = 200 };

/* Sets `from_labels` of the edit's rollout, which has its service and `from_build`. `replaced` is the open rollout, or
 * NULL. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_count_labels(struct rollout_draft *edit, const rollout_message *replaced);

#endif
