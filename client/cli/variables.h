/* The environment variables of qvtctl. */
#ifndef QVT_CLIENT_CLI_VARIABLES_H
#define QVT_CLIENT_CLI_VARIABLES_H

#include "base/environment.h"
#include "client/cli/command.h"

/* Reads them into the settings, which borrow from `environment`. Prints a warning for each unknown variable whose name resembles
 * one of qvtctl's. INVALID_ARGUMENT. */
QVT_MUST_CHECK qvt_status variables_read(struct environment *environment, struct settings *settings, qvt_error *error);

#endif
