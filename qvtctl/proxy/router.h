/* Keeps HAProxy on the routes of one actor type, and tells the tracker of its requests. */
#ifndef QVT_QVTCTL_PROXY_ROUTER_H
#define QVT_QVTCTL_PROXY_ROUTER_H

#include "qvt/find.h"
#include "qvtctl/cli/command.h"
#include "qvtctl/proxy/haproxy/child.h"

struct router_options {
    struct haproxy_config config;
    qvt_find_request request;
    char *actor_type;
    const char *state; /* the file for the routes, or NULL */
    uint32_t stop_timeout_ms;
    struct child *child; /* the HAProxy to start, after child_init; NULL: somebody else runs HAProxy */
};

/* Runs until SIGINT or SIGTERM. SIGHUP reloads the child. Any result but EXIT_DONE was reported. */
enum exit_code router_run(const struct router_options *options, const struct invocation *invocation);

#endif
