/* Support for the commands that use libqvt instead of a session. */
#ifndef QVT_QVTCTL_CLI_LIBRARY_H
#define QVT_QVTCTL_CLI_LIBRARY_H

#include "qvt/client.h"
#include "qvtctl/cli/command.h"

/* Fills the options with the endpoints, cluster, timeout, token and TLS of the settings. The options borrow from the
 * invocation. libqvt logs to stderr. Returns EXIT_DONE, or reports the failure. */
enum exit_code library_options(qvt_client_options *out, const struct invocation *invocation);

/* Finds the endpoints and files that libqvt cannot use. INVALID_ARGUMENT, or another error of qvt_client_new. */
QVT_MUST_CHECK qvt_status library_check_options(const qvt_client_options *options, qvt_error *error);

#endif
