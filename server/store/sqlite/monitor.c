#include "server/store/sqlite/monitor.h"

/* The monitor counts ticks and not time, so a process that was stopped for a while reports no hang. An operation has
 * up to three syncs, so syncs of 3 s stay below HANG_TICKS. */
enum { TICK_MS = 1000, HANG_TICKS = 10 };

void sqlite_monitor_begin_work(struct sqlite_monitor *monitor)
{
    monitor->is_working = true;
    monitor->work_ticks = 0;
}

void sqlite_monitor_end_work(struct sqlite_monitor *monitor)
{
    monitor->is_working = false;
    if (monitor->store->disk.hung_s > 0) {
        monitor->store->disk.hung_s = 0;
        store_report_disk(monitor->store);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct sqlite_monitor *monitor = timer->data;
    if (!monitor->is_working) {
        monitor->on_idle(monitor);
        return;
    }

    monitor->work_ticks++;
    if (monitor->work_ticks >= HANG_TICKS) {
        monitor->store->disk.hung_s = monitor->work_ticks;
        store_report_disk(monitor->store);
    }
}

void sqlite_monitor_start(struct sqlite_monitor *monitor, struct store *store, uv_loop_t *loop,
                          void (*on_idle)(struct sqlite_monitor *monitor))
{
    *monitor = (struct sqlite_monitor){.store = store, .on_idle = on_idle};
    (void)uv_timer_init(loop, &monitor->timer);
    monitor->timer.data = monitor;
    (void)uv_timer_start(&monitor->timer, on_timer, TICK_MS, TICK_MS);
    uv_unref((uv_handle_t *)&monitor->timer);
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct sqlite_monitor *monitor = timer->data;
    monitor->on_stopped(monitor);
}

void sqlite_monitor_stop(struct sqlite_monitor *monitor, void (*on_stopped)(struct sqlite_monitor *monitor))
{
    monitor->on_stopped = on_stopped;
    uv_close((uv_handle_t *)&monitor->timer, on_timer_closed);
}
