/* Ticks once a second, and finds the fault of the disk that no job reports: an operation that hangs. The finding goes
 * to the store's `disk`. Private to this folder. */
#ifndef QVT_SERVER_STORE_SQLITE_MONITOR_H
#define QVT_SERVER_STORE_SQLITE_MONITOR_H

#include <uv.h>

#include "server/store/store_base.h"

/* The caller owns it. It must not move from sqlite_monitor_start until on_stopped. */
struct sqlite_monitor {
    struct store *store;
    uv_timer_t timer;
    bool is_working;     /* an operation on the file is under way */
    uint32_t work_ticks; /* how many ticks have seen that operation */
    void (*on_idle)(struct sqlite_monitor *monitor);
    void (*on_stopped)(struct sqlite_monitor *monitor);
};

/* Calls on_idle at each tick that finds no operation under way. The monitor does not keep the loop alive. */
void sqlite_monitor_start(struct sqlite_monitor *monitor, struct store *store, uv_loop_t *loop,
                          void (*on_idle)(struct sqlite_monitor *monitor));

/* An operation on the file begins, or has ended. */
void sqlite_monitor_begin_work(struct sqlite_monitor *monitor);
void sqlite_monitor_end_work(struct sqlite_monitor *monitor);

void sqlite_monitor_stop(struct sqlite_monitor *monitor, void (*on_stopped)(struct sqlite_monitor *monitor));

#endif
