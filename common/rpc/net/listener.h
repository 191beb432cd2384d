/* A listening TCP socket. */
#ifndef QVT_RPC_NET_LISTENER_H
#define QVT_RPC_NET_LISTENER_H

#include <uv.h>

#include "qvt/error.h"
#include "rpc/net/address.h"

/* Embedded in its owner's struct; the owner sets the callbacks first. */
struct net_listener {
    /* A connection came. The owner accepts the non-blocking socket with net_conn_accept, or closes it. */
    void (*on_accept)(struct net_listener *listener, int fd, const struct sockaddr_storage *peer);
    /* A connection came and was refused, because the process has no descriptor left for it. May be NULL. */
    void (*on_refused)(struct net_listener *listener, const struct sockaddr_storage *peer);
    /* After net_listener_close: the memory is the owner's again. */
    void (*on_closed)(struct net_listener *listener);
    char address[NET_ADDRESS_TEXT_MAX]; /* with the real port */
    uv_poll_t poll;
    uv_timer_t pause; /* while the system has no room for a connection */
    int handles_open;
    int fd;
    int spare_fd; /* closed for a moment to accept and refuse a connection when no other descriptor is left */
};

/* Binds and listens. INVALID_ARGUMENT if the text is not an address, UNAVAILABLE if the address cannot be bound.
 * `error` (may be NULL) says why. After an error the caller has nothing to clean up. */
QVT_MUST_CHECK qvt_status net_listener_open(struct net_listener *listener, uv_loop_t *uv, const char *text,
                                            qvt_error *error);

/* Accepts the clients that have connected already. Call this before net_listener_close to serve them, because the
 * kernel resets those that nobody accepted. */
void net_listener_accept_waiting(struct net_listener *listener);

/* Refuses further connections; on_closed runs within a later turn. */
void net_listener_close(struct net_listener *listener);

#endif
