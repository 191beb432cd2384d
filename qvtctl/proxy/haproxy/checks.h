/* Reads the results of HAProxy's checks, and lets it probe the silos at which requests hang. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_CHECKS_H
#define QVT_QVTCTL_PROXY_HAPROXY_CHECKS_H

#include "qvtctl/proxy/haproxy/worker.h"

/* Sets the health of the roster's entries, and sets *is_changed if one of them changes. An entry keeps its health until
 * this process has checked its server. The errors are those of socket.h. */
QVT_MUST_CHECK qvt_status checks_update_health(struct worker *worker, const struct proxy_plan *plan,
                                               struct roster *roster, bool *is_changed, qvt_error *error);

/* Logs that all silos fail their checks, and what they answer. */
void checks_warn_of_failures(const struct roster *roster, const char *actor_type);

/* Sets is_connected in the roster, from this process and all older ones. The requests of a trial do not count. */
QVT_MUST_CHECK qvt_status checks_record_connections(struct worker *newest, struct roster *roster, qvt_error *error);

#endif
