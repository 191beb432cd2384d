/* Private to server/gateway: GET /metrics. */
#ifndef QVT_SERVER_GATEWAY_METRICS_METRICS_H
#define QVT_SERVER_GATEWAY_METRICS_METRICS_H

#include "server/gateway/metrics/prometheus.h"
#include "server/gateway/request.h"

/* Answers with everything that is counted. */
void metrics_serve(struct request *request);

/* ---- parts of the page; each writes whole families ---- */

/* Silos, leases, watchers, revision and history of every cluster; NO_MEMORY in its status. */
void metrics_clusters_write(struct prometheus *prometheus, const struct service *service);

/* The last rollout and the current version of each actor type; NO_MEMORY in its status. */
void metrics_rollouts_write(struct prometheus *prometheus, const struct service *service);

/* The calls that silos reported, by actor type and version. */
void metrics_traffic_write(struct prometheus *prometheus, const struct service *service);

#endif
