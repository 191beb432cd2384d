/* The parts of the stop check that several methods use. */
#ifndef QVT_SERVER_API_METHODS_DRAINS_STOP_CHECK_H
#define QVT_SERVER_API_METHODS_DRAINS_STOP_CHECK_H

#include "server/api/api_impl.h"
#include "server/control/drains/stop_check.h"

/* Goes on with a request. knows_all_callers is false if other trackers may know callers that this one does not. */
typedef void (*stop_go_on)(struct api *api, qvt_rpc_unary *unary, const void *request, bool knows_all_callers);

/* Asks the other trackers for the callers of the cluster, and then goes on, maybe before this returns. If the tracker
 * stops meanwhile or has no memory, the call is refused instead. */
void stop_ask_others(struct api *api, qvt_rpc_unary *unary, const char *cluster_requested, const void *request,
                     stop_go_on go_on);

/* Whether callers may need a build of the service with this name, so that the other trackers should be asked. */
bool stop_may_have_needs(struct api *api, const char *cluster_requested, qvt_slice service);

/* Appends why the row is not SAFE, as a sentence without a full stop. Not for STOP_CAUSE_QUERY. NO_MEMORY. */
QVT_MUST_CHECK qvt_status stop_describe_cause(const struct stop_row *row, struct buf *out);

/* Judges the plan by every find that this tracker has answered until now. The caller sets plan->mirror; this sets
 * demand and wall_us. After NO_MEMORY there is nothing to deinit. */
QVT_MUST_CHECK qvt_status stop_judge(struct stop_check *out, const struct cluster *cluster, struct stop_plan *plan,
                                     qvt_error *error);

/* Appends each row as a StopCheckRow. */
void stop_encode_rows(struct encoder *encoder, uint32_t field, const struct stop_check *check);

/* Appends a Caller message. */
void stop_encode_caller(struct encoder *encoder, uint32_t field, const struct query_caller *caller);

/* Appends one text for each of check->rolled_back. */
void stop_encode_warnings(struct encoder *encoder, uint32_t field, const struct stop_check *check);

#endif
