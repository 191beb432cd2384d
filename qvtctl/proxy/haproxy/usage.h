/* Asks HAProxy which servers and slots are in use, and ends what must not go on. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_USAGE_H
#define QVT_QVTCTL_PROXY_HAPROXY_USAGE_H

#include "qvtctl/proxy/haproxy/worker.h"

/* Whether somebody may wait for the result of usage_survey. It costs HAProxy time for each open request. */
bool usage_is_wanted(const struct worker *newest, const struct proxy_plan *plan, const struct roster *roster);

/* Surveys this process and all older ones, after backend_apply. Sets is_idle and is_quiet in the roster, and sets
 * *is_busy if any request is open. Fills each worker's `closer` with the streams of held slots, of rooms that have
 * moved, of pins that a drain or a rollout has ended, and of slots that have left a rejected build. Adds long
 * requests if a silo asks for that, and the health watches of draining silos. Closes the gRPC calls that outlast a
 * drain. Deletes the servers that the plan lacks, unless a request uses them.
 * The errors are those of socket.h; call roster_forget_usage after one. */
QVT_MUST_CHECK qvt_status usage_survey(struct worker *newest, const struct proxy_plan *plan, struct roster *roster,
                                       bool *is_busy, qvt_error *error);

/* HAProxy logs a stream only at its end. This casts a good vote for each stream that was new at the last call, and is
 * still open. So calls must be REQUEST_LOG_DROP_MS apart. With is_for_all, the older streams vote too. */
QVT_MUST_CHECK qvt_status usage_vote(struct worker *worker, struct roster *roster, bool is_for_all, qvt_error *error);

#endif
