/* Tells systemd the state of this process, and writes log lines for its journal (sd_notify(3), sd-daemon(3)). */
#ifndef QVT_SERVER_APP_SYSTEMD_H
#define QVT_SERVER_APP_SYSTEMD_H

#include <stdbool.h>
#include <stdio.h>

#include <uv.h>

#include "base/log.h"
#include "qvt/status.h"

/* In the order in which a tracker goes through them. */
enum systemd_state { SYSTEMD_STARTING, SYSTEMD_READY, SYSTEMD_STOPPING, SYSTEMD_STATE_COUNT };

enum { SYSTEMD_MESSAGE_MAX = 512 };

/* Sends messages to the socket that NOTIFY_SOCKET names, and never waits for systemd. Without that variable, it sends
 * nothing. It must not move from systemd_notifier_init until its timer is closed. */
struct systemd_notifier {
    uv_timer_t timer;                                      /* runs while messages are unsent */
    char unsent[SYSTEMD_STATE_COUNT][SYSTEMD_MESSAGE_MAX]; /* the latest message of each state; "": none */
};

void systemd_notifier_init(struct systemd_notifier *notifier, uv_loop_t *loop);

/* Tries the unsent messages a last time, and closes the timer. The loop must run once more. */
void systemd_notifier_close(struct systemd_notifier *notifier);

/* Sends a state and a status. The status is one line for people, and is cut if it is long. If systemd's queue is full,
 * or the process lacks a descriptor or memory, the loop tries again until the message is sent. A later message of the
 * same state replaces it meanwhile. If nobody has the socket, the message is dropped. */
void systemd_notify(struct systemd_notifier *notifier, enum systemd_state state, const char *status_format, ...)
    QVT_PRINTF(3, 4);

/* Tries the unsent messages again. Only a caller that waits outside the loop needs this. */
void systemd_send_unsent(struct systemd_notifier *notifier);

/* Whether what is written to the file goes straight to the journal (JOURNAL_STREAM). */
bool systemd_journal_reads(FILE *file);

/* As stderr_queue_sink, but each line begins with "<N>". The journal takes N for their priority and removes it, so
 * JSON lines are whole JSON there. */
void systemd_journal_sink(void *data, enum log_level level, qvt_slice line);

#endif
