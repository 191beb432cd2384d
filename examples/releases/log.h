/* The demo has many processes. Each would say that it is registered, and that the tracker restarts. */
#ifndef RELEASES_LOG_H
#define RELEASES_LOG_H

#include <stdio.h>

#include "qvt/client.h"

/* For qvt_client_options.on_log. */
static inline void log_only_errors(void *data, qvt_log_level level, const char *line)
{
    (void)data;
    if (level == QVT_LOG_ERROR) {
        fprintf(stderr, "%s\n", line);
    }
}

#endif
