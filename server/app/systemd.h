/* Tells systemd the state of this process, and writes log lines for its journal (sd_notify(3), sd-daemon(3)). */
#ifndef QVT_SERVER_APP_SYSTEMD_H
#define QVT_SERVER_APP_SYSTEMD_H

#include <stdbool.h>
#include <stdio.h>

#include "base/log.h"
#include "qvt/status.h"

/* Sends a state and a status to the socket that NOTIFY_SOCKET names. Does nothing without this variable. The state
 * is "READY=1", "STOPPING=1", or "" if it has not changed. The status is one line for people, and is cut if it is
 * long. A message that cannot be sent is dropped, and systemd then acts as if this process were slow. */
void systemd_notify(const char *state, const char *status_format, ...) QVT_PRINTF(2, 3);

/* Whether what is written to the file goes straight to the journal (JOURNAL_STREAM). */
bool systemd_journal_reads(FILE *file);

/* As stderr_queue_sink, but each line begins with "<N>". The journal takes N for their priority and removes it, so
 * JSON lines are whole JSON there. */
void systemd_journal_sink(void *data, enum log_level level, qvt_slice line);

#endif
