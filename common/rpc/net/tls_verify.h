/* Whether the peer's certificate is believed, and why not. */
#ifndef QVT_RPC_NET_TLS_VERIFY_H
#define QVT_RPC_NET_TLS_VERIFY_H

#include <gnutls/gnutls.h>

/* The verify callback of all credentials, for a session whose pointer is its struct tls_session. The library does not call
 * it when a session is resumed. 0, or GNUTLS_E_CERTIFICATE_ERROR with the session's failure and alert set. */
int tls_verify_peer(gnutls_session_t gnutls);

#endif
