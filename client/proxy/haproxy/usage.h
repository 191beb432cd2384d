/* Asks HAProxy which servers and slots are in use, and ends what must not go on. */
#ifndef QVT_CLIENT_PROXY_HAPROXY_USAGE_H
#define QVT_CLIENT_PROXY_HAPROXY_USAGE_H

#include "client/proxy/haproxy/backend.h"
#include "client/proxy/roster.h"

/* Whether somebody may wait for the result of usage_survey. It costs HAProxy time for each open request. */
bool usage_is_wanted(const struct roster *roster, const struct plan *plan, const struct backend_state *state);

/* Call this after backend_apply, on the same connection. Sets is_idle and is_quiet in the roster. Closes the WebSockets and
 * event streams of held slots, and those that are left on a silo that was rolled back. Deletes the servers that the plan lacks,
 * unless a request uses them. The errors are those of socket.h. */
QVT_MUST_CHECK qvt_status usage_survey(struct haproxy_socket *socket, const struct haproxy_config *config,
                                       const struct plan *plan, const struct backend_state *state,
                                       struct roster *roster, qvt_error *error);

#endif
