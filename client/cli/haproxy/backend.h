/* Makes a backend of a running HAProxy follow the routes of an actor type. */
#ifndef QVT_CLIENT_CLI_HAPROXY_BACKEND_H
#define QVT_CLIENT_CLI_HAPROXY_BACKEND_H

#include "qvt/routes.h"
#include "client/cli/haproxy/config.h"
#include "client/cli/haproxy/hosts.h"

/* The servers and the map that a backend should have. */
struct backend_plan {
    qvt_answer answer; /* of the routes */
    uint32_t unserved_slots;
    struct buf map; /* a line for each slot, and one with the digest */
    char digest[17];
    uint32_t server_count;
    struct backend_server {
        /* Made of the silo's id, address and protocol. If one of them changes, the silo gets a new server, and requests on
         * the old one can end. */
        char *name;
        char address[INET6_ADDRSTRLEN + sizeof "[]:65535"];
    } servers[QVT_ROUTES_SLOTS];
};

/* Each slot gets the first silo of its route whose IP address is known. NULL: an address is pending, so try again soon. */
struct backend_plan *backend_plan_new(const qvt_routes *routes, struct hosts *hosts, bool is_grpc);

void backend_plan_free(struct backend_plan *plan); /* NULL is fine */

/* Compares HAProxy's servers and map with the plan, and changes what differs. After OK, HAProxy routes each new request by the
 * plan. *is_changed: it had another map. Without a plan, this only checks that HAProxy has the backend and its map. The errors are
 * those of socket.h. */
QVT_MUST_CHECK qvt_status backend_apply(const struct haproxy_config *config, const struct backend_plan *plan,
                                        uint32_t timeout_ms, bool *is_changed, qvt_error *error);

#endif
