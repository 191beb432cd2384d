/* Tells users apart whom their slots do not: clients that send only an Authorization header, and pinned users who share
 * an address. Such a user votes with a number from 0 to 1023 in place of the slot. That number never chooses a silo. */
#ifndef QVT_CLIENT_QVTCTL_PROXY_HAPROXY_VOTERS_H
#define QVT_CLIENT_QVTCTL_PROXY_HAPROXY_VOTERS_H

#include "client/qvtctl/proxy/haproxy/config.h"
#include "client/qvtctl/proxy/haproxy/socket.h"

/* The part of a log format that voters_read_number reads. */
#define VOTERS_FIELD                                                                                                   \
    "%[var(txn.qvt_nonce),concat(,proc.qvt_secret),sha1,bytes(0,2),hex,hex2i,"                                         \
    "xor(txn.qvt_voter),and(1023),concat(.,txn.qvt_nonce)]"

/* The line of the global section that gives each process of HAProxy a secret. */
#define VOTERS_GLOBAL_LINE "    set-var proc.qvt_secret uuid\n"

struct voters_secret {
    char text[sizeof "01234567-0123-0123-0123-0123456789ab"]; /* empty: the configuration has none */
};

/* Prints rules for the backend. They must follow those of affinity_print_slot_rules. */
void voters_print_rules(FILE *out, const struct haproxy_config *config);

/* The errors are those of socket.h. */
QVT_MUST_CHECK qvt_status voters_ask_secret(struct voters_secret *out, struct haproxy_socket *socket, qvt_error *error);

/* Sets *out to the user's number. False: the field has none, and *out stays. */
bool voters_read_number(long *out, const struct voters_secret *secret, const char *field);

#endif
