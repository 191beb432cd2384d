/* The socket on which a program's workers ask for silos, and report the requests that they serve. README.md has its
 * protocol. A thread of its own serves it, so that no worker can delay the wrapper. */
#ifndef QVT_QVTCTL_LOCAL_LOCAL_SOCKET_H
#define QVT_QVTCTL_LOCAL_LOCAL_SOCKET_H

#include "qvt/silo.h"
#include "rules/guard/endpoint.h"

#define LOCAL_SOCKET_VARIABLE "QVT_SOCKET"

/* Everything is borrowed. */
struct local_socket_options {
    const qvt_client_options *client;
    const char *caller;           /* the program's name at the tracker; NULL: it is the silo of $QVT_SILO_ID */
    const qvt_silo_options *silo; /* NULL: requests are not counted */
    const char *why_not_counted;  /* a notice for the first request that is not counted, or NULL */
};

struct local_socket;

/* Listens, but starts no thread yet. UNAVAILABLE, NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_socket_open(struct local_socket **out, const struct local_socket_options *options,
                                            qvt_error *error);

/* The value for LOCAL_SOCKET_VARIABLE. It has secrets. Borrowed. */
const char *local_socket_address(const struct local_socket *socket);

/* Starts the thread. Afterwards, no thread may change the environment. If this fails, the socket refuses all
 * connections. UNAVAILABLE. */
QVT_MUST_CHECK qvt_status local_socket_start(struct local_socket *socket, qvt_error *error);

/* The functions below do nothing if `socket` is NULL. */

/* A descriptor that becomes readable with the first connection. -1: local_socket_start has been called. */
int local_socket_descriptor(const struct local_socket *socket);

/* Whether the thread runs. */
bool local_socket_is_served(const struct local_socket *socket);

/* As served_count_with and served_tolerate. */
void local_socket_count_with(struct local_socket *socket, qvt_client *client);
void local_socket_tolerate(struct local_socket *socket, struct endpoint_list endpoints);

/* Closes all connections, and ends the thread. */
void local_socket_free(struct local_socket *socket);

#endif
