/* What a connection needs to prove who it is: the TLS credentials, and passwords that are in files. Both may be
 * replaced while the tracker runs, so files are read again. */
#ifndef QVT_SERVER_STORE_REDIS_CREDENTIALS_H
#define QVT_SERVER_STORE_REDIS_CREDENTIALS_H

#include "base/log.h"
#include "qvt/rpc/tls.h"

struct redis_tls;

/* Reads the files. *error says which one is wrong. INVALID_ARGUMENT, NO_MEMORY. */
QVT_MUST_CHECK qvt_status redis_tls_new(struct redis_tls **out, const qvt_rpc_tls_client_options *options,
                                        qvt_error *error);

/* The credentials for a connection that begins now; borrowed. Reads the files again if they have changed. If they are
 * wrong then, the credentials stay as they were, and the log (may be NULL) says why. */
qvt_rpc_tls *redis_tls_get(struct redis_tls *tls, const struct log *log);

/* NULL is fine. */
void redis_tls_free(struct redis_tls *tls);

#endif
