/* Makes a backend of a running HAProxy follow the routes of an actor type. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_BACKEND_H
#define QVT_QVTCTL_PROXY_HAPROXY_BACKEND_H

#include "qvtctl/proxy/haproxy/worker.h"
#include "qvtctl/proxy/plan.h"

/* A plan_namer whose data is a haproxy_config. The name is made of the silo's id, address, protocol and options. If one
 * of them changes, the silo gets a new server, and requests on the old one can end. */
char *backend_name_server(const void *data, const qvt_found_silo *silo, const char *ip);

/* The errors of these functions are those of socket.h. */

/* Compares the servers and the map of the process with the plan, and changes what differs. After OK, the process routes
 * each new request by the plan. Without a plan, this only sets was_empty. */
QVT_MUST_CHECK qvt_status backend_apply(struct worker *worker, const struct proxy_plan *plan, qvt_error *error);

/* Adds the plan's servers that the process lacks, and starts their checks. The map stays as it is. */
QVT_MUST_CHECK qvt_status backend_add_servers(struct worker *worker, const struct proxy_plan *plan, qvt_error *error);

/* Adds the server to a section, and starts its checks. `section` is the suffix that follows the backend's name. */
QVT_MUST_CHECK qvt_status backend_add_server(struct worker *worker, const char *section,
                                             const struct plan_server *server, qvt_error *error);

/* Opens or closes the port of the printed frontend. A frontend of the user's own stays as it is. */
QVT_MUST_CHECK qvt_status backend_set_port(struct worker *worker, bool is_open, qvt_error *error);

#endif
