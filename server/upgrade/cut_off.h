/* An actor with a home runs at one version only, so a rollout would cut off the callers that cannot use its target. */
#ifndef QVT_SERVER_UPGRADE_CUT_OFF_H
#define QVT_SERVER_UPGRADE_CUT_OFF_H

#include "server/mirror/registry.h"
#include "server/upgrade/demand.h"

/* FAILED_PRECONDITION, reason CALLERS_CUT_OFF: the type has homes, and such a caller asked in the last 10 minutes.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status cut_off_check(const struct registry *registry, struct demand *demand, qvt_slice actor_type,
                                        qvt_slice target, qvt_error *error);

#endif
