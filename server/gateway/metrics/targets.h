/* GET /prometheus/targets: the living silos of a cluster, in the format of Prometheus' http_sd. */
#ifndef QVT_SERVER_GATEWAY_METRICS_TARGETS_H
#define QVT_SERVER_GATEWAY_METRICS_TARGETS_H

#include "server/gateway/request.h"

/* Answers the request now or in later turns. The caller must be allowed to list the silos. */
void targets_serve(struct request *request);

/* Continues an answer whose request waits in gateway->long_answers. */
void targets_continue(struct targets *targets);

#endif
