/* One connection to HAProxy's runtime API, with blocking commands. All commands of a connection reach the same process,
 * even during a reload. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_SOCKET_H
#define QVT_QVTCTL_PROXY_HAPROXY_SOCKET_H

#include "base/buf.h"
#include "qvt/error.h"

enum {
    HAPROXY_SOCKET_PATH_MAX = 96, /* HAProxy binds no longer path */
    HAPROXY_COMMAND_MAX = 12288   /* a command and its payload must fit into HAProxy's buffer of 16 KiB */
};

struct haproxy_socket {
    const char *path;
    uint32_t timeout_ms; /* how long each command may take */
    int fd;
    bool is_answer_due; /* the last command has timed out, so its answer must be skipped */
    char command[HAPROXY_COMMAND_MAX];
    struct buf received;
    char *answer; /* the last answer, without line ends around it; points into `received` */
};

/* Connects, and checks that HAProxy answers and gives admin rights. Close the socket even after a failure.
 *   UNAVAILABLE: nobody listens at the path. DEADLINE_EXCEEDED: no answer. PERMISSION_DENIED.
 *   FAILED_PRECONDITION: another program answers. */
QVT_MUST_CHECK qvt_status haproxy_open(struct haproxy_socket *socket, const char *path, uint32_t timeout_ms,
                                       qvt_error *error);

void haproxy_close(struct haproxy_socket *socket);

/* Sends one command, and sets socket->answer. The format has no line end after the command. HAProxy reports its errors
 * in the answer. UNAVAILABLE: the connection has ended. DEADLINE_EXCEEDED. */
QVT_MUST_CHECK qvt_status haproxy_ask(struct haproxy_socket *socket, qvt_error *error, const char *format, ...)
    QVT_PRINTF(3, 4);

/* Sends a command with its line end, and does not wait for an answer. The caller reads socket->fd, which does not
 * block. */
QVT_MUST_CHECK qvt_status haproxy_send(struct haproxy_socket *socket, const char *line, qvt_error *error);

/* OK if the last answer begins with `start`. An empty `start` matches only an empty answer. Otherwise
 * FAILED_PRECONDITION, and the error quotes the command and the answer. */
QVT_MUST_CHECK qvt_status haproxy_expect(const struct haproxy_socket *socket, const char *start, qvt_error *error);

/* ---- reading answers ---- */

/* Cuts the line at the end of the value that follows the name, and lets *rest point behind it. NULL: it has no such
 * name. */
char *haproxy_cut_value(char **rest, const char *name);

struct haproxy_table_row {
    char *key;
    long requests; /* the open requests that track the key */
};

/* Cuts the next row out of an answer to `show table`. Returns false at its end. */
bool haproxy_next_table_row(char **text, struct haproxy_table_row *out);

#endif
