/* The running server: store, API, gRPC and HTTP in one loop, from start to drained. */
#ifndef QVT_SERVER_APP_SERVER_H
#define QVT_SERVER_APP_SERVER_H

#include "base/log.h"
#include "qvt/error.h"
#include "server/app/settings.h"

/* Serves until SIGTERM or SIGINT has come and all calls have ended. Prints the ready line on stdout. SIGTERM, SIGINT
 * and SIGHUP stay blocked in this thread afterwards. Any status but OK means that the server could not start, and
 * *error says why in one line. INVALID_ARGUMENT: a setting is wrong, or a file that it names. */
QVT_MUST_CHECK qvt_status server_run(const struct settings *settings, const struct log *log, qvt_error *error);

#endif
