/* Writes lines to stderr, and does not wait for a reader that has stalled.
 *
 * If stderr has no room, the lines wait in a queue of STDERR_QUEUE_BYTES_MAX. Further lines are dropped and counted.
 * The flags of stderr stay as they are, because other programs may share it. A write to a regular file still blocks
 * while its disk hangs. After fclose(stderr), lines are dropped without a count (portable_stderr_descriptor).
 *
 * Any thread may call these functions. They are no cancellation points. */
#ifndef QVT_BASE_STDERR_QUEUE_H
#define QVT_BASE_STDERR_QUEUE_H

#include "base/log.h"
#include "qvt/slice.h"

enum { STDERR_QUEUE_BYTES_MAX = 8 * 1024 * 1024 };

/* Writes the prefix, the text and a line end. If stderr has room, the line is written before this returns, so it
 * survives a crash. If the line is dropped, `log` later gets the event "log lines dropped" on another thread. `log`
 * may be NULL, and must otherwise live until the process ends. */
void stderr_queue_write(const struct log *log, const char *prefix, qvt_slice text);

/* A sink for a log whose data is that log itself. */
void stderr_queue_sink(void *data, enum log_level level, qvt_slice line);

/* Waits until the queue is empty, but gives up if the reader of stderr makes no progress for 2 s. exit() calls this
 * function by itself. Call it before _exit() and abort(). */
void stderr_queue_flush(void);

#endif
