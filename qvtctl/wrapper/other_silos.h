/* Asks the tracker whether another silo can take the callers of one that fails its checks.
 *
 * A silo of an unproven build at 0 % does not count. Otherwise a slow silo would leave, and its visitors would reach a
 * build that is in its trial or has been rejected. So the question takes two calls: for the builds, and for the silos. */
#ifndef QVT_QVTCTL_WRAPPER_OTHER_SILOS_H
#define QVT_QVTCTL_WRAPPER_OTHER_SILOS_H

#include "qvt/silo.h"
#include "qvtctl/cli/async_call.h"
#include "rules/rollouts/builds.h"

/* Whether at least one other silo offers this silo's first type, and is healthy. */
enum others_health { OTHERS_UNKNOWN, OTHERS_UNHEALTHY, OTHERS_HEALTHY };

/* What the first call has shown. Private. */
struct other_silos {
    uint64_t builds[LINEUP_BUILDS_MAX]; /* the keys of the service's builds that are proven or have a share */
    size_t build_count;                 /* 0: the tracker knows no such service */
};

/* Sends the first call. No call may be running. */
void other_silos_ask(struct other_silos *others, struct async_call *call, const qvt_silo_options *own);

/* Call it when one of these calls has ended. OTHERS_UNKNOWN: the call has failed, or the second one has begun. */
enum others_health other_silos_apply_answer(struct other_silos *others, struct async_call *call,
                                            const qvt_silo_options *own);

#endif
