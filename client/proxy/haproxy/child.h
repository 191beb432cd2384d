/* The HAProxy that `route haproxy --run` starts itself. It cannot outlive qvtctl. */
#ifndef QVT_CLIENT_PROXY_HAPROXY_CHILD_H
#define QVT_CLIENT_PROXY_HAPROXY_CHILD_H

#include "client/proxy/haproxy/config.h"
#include "client/proxy/haproxy/socket.h"
#include "client/wrapper/process.h"

/* Starts zeroed. */
struct child {
    char folder[HAPROXY_SOCKET_PATH_MAX - sizeof "/admin.sock" + 2]; /* only this user can enter it; "": none */
    char socket[HAPROXY_SOCKET_PATH_MAX + 1];                        /* a path in the folder */
    char file[HAPROXY_SOCKET_PATH_MAX + 2];                          /* the path of the configuration */
    struct process process;
    int64_t started_ms;
};

/* Makes the folder. False: the failure was reported. */
bool child_init(struct child *child);

/* Writes the configuration, and starts HAProxy. False: the failure was reported. */
bool child_start(struct child *child, const struct haproxy_config *config);

/* Whether HAProxy runs. If it has just ended, this logs that. */
bool child_runs(struct child *child);

/* Starts HAProxy again if it has ended, at most once a second. */
void child_supervise(struct child *child, const struct haproxy_config *config);

/* HAProxy takes no new connections, and ends with its last request. */
void child_stop(const struct child *child);

/* Kills HAProxy if it runs, and removes the folder. */
void child_deinit(struct child *child);

#endif
