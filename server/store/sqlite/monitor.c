#include "server/store/sqlite/monitor.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"

/* The monitor counts checks and not time, so a process that was stopped for a while reports no hang. An operation has
 * up to three syncs, so syncs of 3 s stay below HANG_CHECKS. */
enum { CHECK_EVERY_MS = 1000, HANG_CHECKS = 10, CHECKS_A_LINK_CHECK = 5 };

/* ---- an operation that hangs ---- */

void sqlite_monitor_begin_work(struct sqlite_monitor *monitor)
{
    monitor->is_working = true;
    monitor->work_checks = 0;
}

void sqlite_monitor_end_work(struct sqlite_monitor *monitor)
{
    monitor->is_working = false;
    if (monitor->store->disk.hung_s > 0) {
        monitor->store->disk.hung_s = 0;
        store_report_disk(monitor->store);
    }
}

static void check_work(struct sqlite_monitor *monitor)
{
    if (!monitor->is_working) {
        return;
    }

    monitor->work_checks++;
    if (monitor->work_checks >= HANG_CHECKS) {
        monitor->store->disk.hung_s = monitor->work_checks;
        store_report_disk(monitor->store);
    }
}

/* ---- a file that was deleted ---- */

/* NFS answers with ESTALE if another machine has deleted the file. */
static bool is_unlinked(int fd)
{
    struct stat status;
    if (fstat(fd, &status) != 0) {
        return errno == ESTALE;
    }
    return status.st_nlink == 0;
}

/* Runs on libuv's pool, because fstat may block on a disk that hangs. */
static void check_links(uv_work_t *work)
{
    struct sqlite_monitor *monitor = work->data;
    for (size_t i = 0; i < MONITORED_FILES && monitor->unlinked == NULL; i++) {
        if (is_unlinked(monitor->files[i].fd)) {
            monitor->unlinked = monitor->files[i].name;
        }
    }
}

static void end_part(struct sqlite_monitor *monitor);

static void on_links_checked(uv_work_t *work, int result)
{
    struct sqlite_monitor *monitor = work->data;
    QVT_ASSERT(result == 0);
    monitor->is_checking_links = false;

    if (monitor->unlinked != NULL) {
        monitor->store->disk.deleted = monitor->unlinked;
        store_report_disk(monitor->store);
    }
    end_part(monitor);
}

/* A deleted file never comes back, so the checks end with the first finding. */
static void begin_link_check(struct sqlite_monitor *monitor)
{
    if (monitor->is_checking_links || monitor->store->disk.deleted != NULL) {
        return;
    }

    monitor->is_checking_links = true;
    monitor->open_parts++;
    const int code = uv_queue_work(monitor->timer.loop, &monitor->link_check, check_links, on_links_checked);
    QVT_ASSERT(code == 0);
}

/* ---- start and end ---- */

static void on_timer(uv_timer_t *timer)
{
    struct sqlite_monitor *monitor = timer->data;
    check_work(monitor);

    monitor->checks++;
    if (monitor->checks % CHECKS_A_LINK_CHECK == 0) {
        begin_link_check(monitor);
    }
}

static void close_files(const struct sqlite_monitor *monitor)
{
    for (size_t i = 0; i < MONITORED_FILES; i++) {
        if (monitor->files[i].fd >= 0) {
            (void)close(monitor->files[i].fd);
        }
    }
}

static qvt_status open_file(struct monitored_file *file, const char *path, qvt_error *error)
{
    file->fd = open(path, O_RDONLY | O_CLOEXEC);
    if (file->fd < 0) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot open %s: %s", path, strerror(errno));
    }
    return QVT_OK;
}

qvt_status sqlite_monitor_start(struct sqlite_monitor *monitor, struct store *store, uv_loop_t *loop,
                                const struct sqlite_file *file, qvt_error *error)
{
    *monitor = (struct sqlite_monitor){
        .store = store,
        .files = {{.name = "the database file", .fd = -1}, {.name = "the database's -wal file", .fd = -1}},
        .open_parts = 1,
    };
    if (open_file(&monitor->files[0], file->path, error) != QVT_OK ||
        open_file(&monitor->files[1], sqlite_file_log_path(file), error) != QVT_OK) {
        close_files(monitor);
        return QVT_UNAVAILABLE;
    }

    (void)uv_timer_init(loop, &monitor->timer);
    monitor->timer.data = monitor->link_check.data = monitor;
    (void)uv_timer_start(&monitor->timer, on_timer, CHECK_EVERY_MS, CHECK_EVERY_MS);
    uv_unref((uv_handle_t *)&monitor->timer);
    return QVT_OK;
}

static void end_part(struct sqlite_monitor *monitor)
{
    monitor->open_parts--;
    if (monitor->open_parts == 0) {
        close_files(monitor);
        monitor->on_stopped(monitor);
    }
}

static void on_timer_closed(uv_handle_t *timer)
{
    end_part(timer->data);
}

void sqlite_monitor_stop(struct sqlite_monitor *monitor, void (*on_stopped)(struct sqlite_monitor *monitor))
{
    monitor->on_stopped = on_stopped;
    uv_close((uv_handle_t *)&monitor->timer, on_timer_closed);
}
