/* Decides whether a client may send its token without TLS. libqvt and qvtctl share this rule. */
#ifndef QVT_CLIENT_LIB_CORE_PLAIN_TOKEN_H
#define QVT_CLIENT_LIB_CORE_PLAIN_TOKEN_H

#include <stddef.h>

#include "qvt/error.h"

/* A client that has a token and no TLS calls this when it starts. It may go on if each endpoint is localhost or a
 * loopback address, or if QVT_CLIENT_TLS is false. Only the text of an endpoint counts, so that a change in DNS stops
 * no client. The error names `tls_setting` as a way to turn TLS on.
 * INVALID_ARGUMENT: the token would leave the machine, or an endpoint is malformed. NO_MEMORY. */
QVT_MUST_CHECK qvt_status plain_token_check(const char *const *endpoints, size_t count, const char *tls_setting,
                                            qvt_error *error);

#endif
