/* What systemd, which may have started this process, is told and wants to hear (sd_notify(3), sd-daemon(3)). */
#ifndef QVT_SERVER_APP_SYSTEMD_H
#define QVT_SERVER_APP_SYSTEMD_H

#include <stdbool.h>
#include <stdio.h>

#include "base/log.h"
#include "qvt/status.h"

/* Sends a state ("READY=1", "STOPPING=1", or "" for the one before) to the socket that NOTIFY_SOCKET names, and a status
 * for people: one line, which is cut if it is long. Error messages are one line. Without this variable nobody wants to
 * know, and nothing is sent. A state that cannot be sent is dropped: the manager then acts as if this process were
 * slow. */
void systemd_notify(const char *state, const char *status_format, ...) QVT_PRINTF(2, 3);

/* Whether what is written to the file goes straight to the journal (JOURNAL_STREAM). */
bool systemd_journal_reads(FILE *file);

/* A sink for the FILE in data whose lines begin with "<N>". The journal takes N for their priority and removes it, so JSON
 * lines are whole JSON there. */
void systemd_journal_sink(void *data, enum log_level level, qvt_slice line);

#endif
