/* Finds the faults of the disk that no job reports: an operation that hangs, and a file that somebody has deleted. The
 * findings go to the store's `disk`. Private to this folder. */
#ifndef QVT_SERVER_STORE_SQLITE_MONITOR_H
#define QVT_SERVER_STORE_SQLITE_MONITOR_H

#include <uv.h>

#include "server/store/sqlite/file.h"
#include "server/store/store_base.h"

/* A file of the database. Its descriptor follows the file when somebody moves it. */
struct monitored_file {
    const char *name; /* what messages call it */
    int fd;
};

enum { MONITORED_FILES = 2 }; /* the database and its write-ahead log */

/* The caller owns it. It must not move from sqlite_monitor_start until on_stopped. */
struct sqlite_monitor {
    struct store *store;
    uv_timer_t timer;
    uint64_t checks;
    bool is_working;      /* an operation on the file is under way */
    uint32_t work_checks; /* how many checks have seen that operation */
    struct monitored_file files[MONITORED_FILES];
    uv_work_t link_check;
    bool is_checking_links;
    const char *unlinked; /* the result of link_check: the name of a file without a link, or NULL */
    unsigned open_parts;  /* the timer, and link_check while it runs */
    void (*on_stopped)(struct sqlite_monitor *monitor);
};

/* The file must be open. The monitor does not keep the loop alive. UNAVAILABLE: no descriptor is left. The caller must
 * then close the file at once, because the process may have lost its lock on it. */
QVT_MUST_CHECK qvt_status sqlite_monitor_start(struct sqlite_monitor *monitor, struct store *store, uv_loop_t *loop,
                                               const struct sqlite_file *file, qvt_error *error);

/* An operation on the file begins, or has ended. */
void sqlite_monitor_begin_work(struct sqlite_monitor *monitor);
void sqlite_monitor_end_work(struct sqlite_monitor *monitor);

/* Call this only after the file is closed. Closing any descriptor of a file ends the process's locks on it (fcntl). */
void sqlite_monitor_stop(struct sqlite_monitor *monitor, void (*on_stopped)(struct sqlite_monitor *monitor));

#endif
