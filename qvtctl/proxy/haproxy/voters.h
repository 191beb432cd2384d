/* Tells users apart whom their slots do not: clients that send only an Authorization header, and pinned users who share
 * an address. Such a user votes with a number from 0 to 1023 in place of the slot. That number never chooses a silo. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_VOTERS_H
#define QVT_QVTCTL_PROXY_HAPROXY_VOTERS_H

#include "qvtctl/proxy/haproxy/socket.h"

struct voters_secret {
    char text[sizeof "01234567-0123-0123-0123-0123456789ab"]; /* empty: the configuration has none */
};

/* The errors are those of socket.h. */
QVT_MUST_CHECK qvt_status voters_ask_secret(struct voters_secret *out, struct haproxy_socket *socket, qvt_error *error);

/* Reads the [voter_field] of expressions.cfg.in, and sets *out to the user's number.
 * False: the field has none, and *out stays. */
bool voters_read_number(long *out, const struct voters_secret *secret, const char *field);

#endif
