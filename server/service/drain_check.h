/* The stop check of a silo that is to drain. */
#ifndef QVT_SERVER_SERVICE_DRAIN_CHECK_H
#define QVT_SERVER_SERVICE_DRAIN_CHECK_H

#include "server/service/methods/stop_check.h"

/* As stop_judge, for the stop of this silo. */
QVT_MUST_CHECK qvt_status drain_check(struct stop_check *out, const struct cluster *cluster, const qvt_slice *silo_id,
                                      qvt_error *error);

/* Writes why the check is BLOCKED, as far as there is room. */
void drain_describe_blocked(const struct stop_check *check, char out[OPEN_DRAIN_WHY_MAX]);

#endif
