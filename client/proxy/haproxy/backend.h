/* Makes a backend of a running HAProxy follow the routes of an actor type. */
#ifndef QVT_CLIENT_PROXY_HAPROXY_BACKEND_H
#define QVT_CLIENT_PROXY_HAPROXY_BACKEND_H

#include "client/proxy/haproxy/config.h"
#include "client/proxy/haproxy/socket.h"
#include "client/proxy/plan.h"

/* A plan_namer whose data is a haproxy_config. The name is made of the silo's id, address, protocol and options. If one of them
 * changes, the silo gets a new server, and requests on the old one can end. */
char *backend_name_server(const void *data, const qvt_found_silo *silo, const char *ip);

/* The slots of a plan as HAProxy's map. It starts zeroed, backend_apply writes it, and the caller frees `lines`. */
struct backend_map {
    struct buf lines;
    char digest[17];
};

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
                                        struct plan *plan, struct backend_map *map, struct backend_state *out,
                                        qvt_error *error);

#endif
