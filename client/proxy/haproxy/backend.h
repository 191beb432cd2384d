/* Makes a backend of a running HAProxy follow the routes of an actor type. */
#ifndef QVT_CLIENT_PROXY_HAPROXY_BACKEND_H
#define QVT_CLIENT_PROXY_HAPROXY_BACKEND_H

#include "qvt/routes.h"
#include "client/proxy/haproxy/config.h"
#include "client/proxy/hosts.h"
#include "client/proxy/haproxy/socket.h"

enum { BACKEND_SERVERS_MAX = HAPROXY_PLACES * QVT_ROUTES_SLOTS };

/* The servers and the map that a backend should have. */
struct backend_plan {
    qvt_answer answer; /* of the routes */
    uint32_t unserved_slots;
    uint32_t serving_count; /* the servers with has_slots */
    struct buf map;         /* its lines; empty: backend_apply writes them */
    char digest[17];
    struct backend_slot {
        uint16_t servers[HAPROXY_PLACES]; /* indexes, best first */
        uint16_t count;
        uint64_t move; /* as qvt_routes_move */
        bool is_held;  /* its requests wait in HAProxy */
    } slots[QVT_ROUTES_SLOTS];
    uint16_t server_count;
    struct backend_server {
        /* Made of the silo's id, address, protocol and options. If one of them changes, the silo gets a new server, and
         * requests on the old one can end. */
        char *name;
        char address[INET6_ADDRSTRLEN + sizeof "[]:65535"];
        uint64_t incarnation;
        bool has_slots; /* it is the first server of some slot */
    } servers[BACKEND_SERVERS_MAX];
};

/* Each slot gets the first silos of its route whose IP addresses are known. NULL: an address is pending, so try again soon. */
struct backend_plan *backend_plan_new(const qvt_routes *routes, struct hosts *hosts,
                                      const struct haproxy_config *config);

void backend_plan_free(struct backend_plan *plan); /* NULL is fine */

void backend_plan_hold(struct backend_plan *plan, uint32_t slot, bool is_held);

/* What backend_apply has found. It starts zeroed, and the caller frees `others`. */
struct backend_state {
    bool is_current; /* false: an earlier release printed the configuration, so it logs nothing and holds no request */
    bool was_empty;  /* HAProxy had no map, so it has started or reloaded */
    bool is_changed; /* it had another map */
    struct buf others; /* the names of the servers that the plan lacks, each with a NUL */
};

/* Compares HAProxy's servers and map with the plan, and changes what differs. After OK, HAProxy routes each new request by the
 * plan. Without a plan, this only checks that HAProxy has the backend and its map. The errors are those of socket.h. */
QVT_MUST_CHECK qvt_status backend_apply(struct haproxy_socket *socket, const struct haproxy_config *config,
                                        struct backend_plan *plan, struct backend_state *out, qvt_error *error);

#endif
