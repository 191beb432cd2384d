/* One connection to Redis that blocks, over TCP or TLS. */
#ifndef QVT_QVTCTL_CLI_REDIS_LINK_H
#define QVT_QVTCTL_CLI_REDIS_LINK_H

#include <hiredis/hiredis.h>

#include "qvt/rpc/tls.h"

struct redis_link;

/* Connects. `tls` has a client's credentials, or is NULL for cleartext. `timeout` limits connecting, and each answer.
 * first_host is the host that the user has named. After a redirection, the certificate may be for it.
 * Fails with NO_MEMORY, or with UNAVAILABLE and the reason in *error. */
QVT_MUST_CHECK qvt_status redis_link_new(struct redis_link **out, const char *host, int port, const char *first_host,
                                         struct timeval timeout, qvt_rpc_tls *tls, qvt_error *error);

/* NULL is fine. */
void redis_link_free(struct redis_link *link);

/* Sends a command as redisCommand takes it, and waits for its answer, which the caller frees with freeReplyObject. If
 * no answer comes, returns NULL, and redis_link_fault says why. */
redisReply *redis_link_ask(struct redis_link *link, const char *format, ...);

const char *redis_link_fault(const struct redis_link *link);

#endif
