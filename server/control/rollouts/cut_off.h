/* An actor with a home runs at one version only, so a rollout would cut off the callers that cannot use its target. */
#ifndef QVT_SERVER_CONTROL_ROLLOUTS_CUT_OFF_H
#define QVT_SERVER_CONTROL_ROLLOUTS_CUT_OFF_H

#include "server/mirror/registry.h"
#include "server/control/drains/demand.h"
#include "server/control/guard/traffic.h"

/* FAILED_PRECONDITION, reason CALLERS_CUT_OFF: the type has homes, and such a caller asked in the last 10 minutes.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status cut_off_check(const struct registry *registry, struct demand *demand, qvt_slice actor_type,
                                        qvt_slice target, qvt_error *error);

/* A type of the current build of the rollout's service that the target lacks, and that had finds or calls in the last
 * 10 minutes. It is borrowed until the next apply. Empty: there is none. */
qvt_slice cut_off_lacked_type(const struct registry *registry, struct demand *demand, const struct traffic *traffic,
                              const rollout_message *rollout);

/* Somebody who asked for the type in the last 10 minutes, or NULL. Borrowed as from demand_about. */
const struct demand_caller *cut_off_find_caller(struct demand *demand, qvt_slice actor_type);

#endif
