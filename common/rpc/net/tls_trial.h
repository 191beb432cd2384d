/* A handshake in memory, which shows whether a certificate and its key are of any use. */
#ifndef QVT_RPC_NET_TLS_TRIAL_H
#define QVT_RPC_NET_TLS_TRIAL_H

#include "rpc/net/tls_credentials.h"

/* Returns 0 or the error of GnuTLS. It does not check who signed the certificate, nor its dates and names. It works for
 * the credentials of a client too, because both sides sign with the same algorithms. */
int tls_trial_run(const qvt_rpc_tls *credentials);

#endif
