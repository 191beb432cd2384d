/* How silos recognise each other. Each process makes a key and registers its certificate, so a silo trusts exactly
 * those processes that the tracker has admitted. No silo ever sees another one's token. */
#ifndef QVT_CLIENT_LIB_HOST_HOMES_IDENTITY_H
#define QVT_CLIENT_LIB_HOST_HOMES_IDENTITY_H

#include <stdbool.h>

#include "qvt/rpc/tls.h"

#define IDENTITY_PROOF_BYTES 64

struct identity;

/* Makes a key and its certificate. INTERNAL, NO_MEMORY. */
QVT_MUST_CHECK qvt_status identity_new(struct identity **out, qvt_error *error);
void identity_free(struct identity *identity); /* NULL is fine */

/* Returns the certificate in PEM. Borrowed. */
const char *identity_certificate(const struct identity *identity);

/* Returns the TLS settings for the server that receives packets. Borrowed. */
qvt_rpc_tls *identity_server_tls(const struct identity *identity);

/* Makes TLS settings for a channel that trusts only this certificate. Errors as qvt_rpc_tls_new_client. */
QVT_MUST_CHECK qvt_status identity_client_tls(qvt_rpc_tls **out, const char *certificate, qvt_error *error);

/* Writes the contract's Chunk.proof. It names the target, so the target cannot use it elsewhere. NO_MEMORY. */
QVT_MUST_CHECK qvt_status identity_prove(const struct identity *identity, uint64_t sender, uint64_t target,
                                         uint8_t proof[IDENTITY_PROOF_BYTES]);

/* Whether the owner of the certificate made the proof. */
bool identity_check(const char *certificate, uint64_t sender, uint64_t target, qvt_slice proof);

#endif
