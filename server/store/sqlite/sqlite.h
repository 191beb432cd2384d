/* The embedded durable store: one SQLite file, one process, what is acknowledged is on disk. Work runs on libuv's pool,
 * answers come on the loop; changes of all clusters that wait meanwhile share one commit. Several logs may be open on
 * one cluster: each is told what the others append. The process ends if fsync fails: nothing is known of the disk
 * then.
 *
 * The store writes deleted files anew, and gives up a file that somebody has replaced. It keeps a reserve of room for
 * a full disk. store_disk reports all three. */
#ifndef QVT_SERVER_STORE_SQLITE_SQLITE_H
#define QVT_SERVER_STORE_SQLITE_SQLITE_H

#include <uv.h>

#include "base/clock.h"
#include "server/store/store.h"

/* Opens or creates the file and locks it for life; blocks. Loop and clock must outlive the store. FAILED_PRECONDITION:
 * in use by another process (retry_delay_ms is set), not a qvt file, or written by a newer version; UNAVAILABLE: cannot
 * be opened or written; DATA_LOSS: damaged; each with a one-line message in *error. NO_MEMORY.
 *
 * If the write-ahead log belongs to another state of the file, the log is renamed. If the file has no stamp that would
 * prove this, the result is DATA_LOSS. */
QVT_MUST_CHECK qvt_status store_sqlite_new(struct store **out, uv_loop_t *loop, const char *path,
                                           const struct clock *clock, qvt_error *error);

#endif
