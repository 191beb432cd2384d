/* The stop check as answers show it. */
#ifndef QVT_SERVER_SERVICE_STOP_H
#define QVT_SERVER_SERVICE_STOP_H

#include "server/service/service_impl.h"
#include "server/upgrade/stop_check.h"

/* Judges the plan, whose registry is set, by every find that this tracker has answered until now. Fills in demand and
 * wall_us. NO_MEMORY: there is nothing to deinit. */
QVT_MUST_CHECK qvt_status stop_judge(struct stop_check *out, const struct cluster *cluster, struct stop_plan *plan,
                                     qvt_error *error);

/* Appends each row as a StopCheckRow. */
void stop_encode_rows(struct encoder *encoder, uint32_t field, const struct stop_check *check);

/* A Caller. */
void stop_encode_caller(struct encoder *encoder, uint32_t field, const struct question_caller *caller);

/* One text for each of check->rolled_back. */
void stop_encode_warnings(struct encoder *encoder, uint32_t field, const struct stop_check *check);

#endif
