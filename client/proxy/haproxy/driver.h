/* Takes HAProxy through the steps that the router needs: its start, and each comparison with the plan. */
#ifndef QVT_CLIENT_PROXY_HAPROXY_DRIVER_H
#define QVT_CLIENT_PROXY_HAPROXY_DRIVER_H

#include "client/cli/command.h"
#include "client/proxy/haproxy/backend.h"
#include "client/proxy/haproxy/child.h"
#include "client/proxy/haproxy/requests.h"

/* Set the first three members, and leave the others zero. */
struct driver {
    const struct haproxy_config *config;
    struct child *child; /* NULL: somebody else runs HAProxy */
    uint32_t timeout_ms;
    bool is_current; /* HAProxy's configuration is new enough to log requests and to hold them */
    struct backend_map map;
    struct requests requests;
    int64_t survey_due_ms;
};

/* Starts the child, if there is one, and checks that HAProxy has the backend. Any result but EXIT_DONE was reported. */
enum exit_code driver_start(struct driver *driver);

/* Brings the plan into HAProxy, and notes in the roster which servers and slots are in use. *out has nothing to free. The
 * errors are those of socket.h. */
QVT_MUST_CHECK qvt_status driver_apply(struct driver *driver, struct plan *plan, struct roster *roster,
                                       struct backend_state *out, qvt_error *error);

void driver_deinit(struct driver *driver);

#endif
