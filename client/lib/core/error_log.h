/* The part of the library's log that needs no client. Any thread may call it. */
#ifndef QVT_CLIENT_LIB_CORE_ERROR_LOG_H
#define QVT_CLIENT_LIB_CORE_ERROR_LOG_H

#include "qvt/client.h"

#include "base/log.h"

void log_to_stderr(const char *text);

/* Writes a warning if the library tries again after retry_ms, and an error if retry_ms is 0. */
void log_write_error(const struct log *log, const char *event, const qvt_error *error, uint32_t retry_ms);

/* Logs an error where no loop thread runs. The calling thread passes it to options->on_log, or else prints it on
 * stderr. options are the application's, and may be NULL. */
void log_failure(const qvt_client_options *options, const char *event, const qvt_error *error);

/* Ends a public constructor, and returns status. Copies `why` to the caller's error `out`. If that is NULL, it logs a
 * failure as log_failure does. */
qvt_status pass_or_log_error(const qvt_client_options *options, const char *event, qvt_status status,
                             const qvt_error *why, qvt_error *out);

#endif
