/* Decides whether the peer's certificate is accepted, and says in plain words why a TLS session has failed. */
#ifndef QVT_RPC_NET_TLS_VERIFY_H
#define QVT_RPC_NET_TLS_VERIFY_H

#include <gnutls/gnutls.h>

#include "rpc/net/tls_session.h"

/* Copies a host name. A final dot only tells the resolver to skip its search list, so the copy has none. */
void tls_drop_final_dot(char out[TLS_HOST_MAX], const char *host);

/* The verify callback of all credentials, for a session whose pointer is its struct tls_session. The library does not
 * call it when a session is resumed. 0, or GNUTLS_E_CERTIFICATE_ERROR with the session's failure and alert set. */
int tls_verify_peer(gnutls_session_t gnutls);

/* Describes the error code of GnuTLS in session->failure, unless that has a reason already. Returns the status for
 * the session's caller. */
qvt_status tls_failure_set(struct tls_session *session, int code);

/* The peer does not speak TLS. */
qvt_status tls_failure_plain(struct tls_session *session);

/* No protocol was agreed on. */
qvt_status tls_failure_protocol(struct tls_session *session);

#endif
