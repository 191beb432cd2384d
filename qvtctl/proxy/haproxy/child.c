/* Starts and reloads the HAProxy of --run. qvtctl writes a draft of the configuration, lets HAProxy check it, and
 * only then replaces the accepted one. In a reload, the new process takes the ports over, and the old one ends with
 * its last request.
 *
 * If HAProxy refuses a draft, the accepted configuration stays. If a process ends, the router decides when to start
 * the next one. */
#include "qvtctl/proxy/haproxy/child.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/session.h"
#include "qvtctl/proxy/haproxy/files.h"
#include "qvtctl/proxy/haproxy/log_relay.h"

bool child_init(struct child *child, struct haproxy_config *config)
{
    child->config = config;
    return run_folder_init(&child->folder, config) && log_relay_start() && child_prepare(child);
}

/* Sets argv[0]. Debian has HAProxy in /usr/sbin, which is not in the PATH of ordinary users. */
static bool run_haproxy(struct process *process, char **argv, int output)
{
    static char programs[][sizeof "/usr/sbin/haproxy"] = {"haproxy", "/usr/sbin/haproxy"};
    const int streams[3] = {STDIN_FILENO, output, log_relay_descriptor()};
    int failure = ENOENT;
    for (size_t i = 0; i < 2 && failure != 0; i++) {
        argv[0] = programs[i];
        failure = process_start(process, argv, streams);
    }

    if (failure != 0) {
        (void)report(EXIT_REFUSED, "--run: cannot run haproxy: %s; install HAProxy 2.6 or later", strerror(failure));
    }
    return failure == 0;
}

/* ---- the configuration ---- */

static bool open_log(struct child *child)
{
    const char *path = child->config->access_log;
    if (path == NULL) {
        return true;
    }

    int log;
    if (strcmp(path, "-") == 0) {
        log = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    } else {
        log = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0640);
    }
    if (log < 0) {
        (void)report(EXIT_REFUSED, "--access-log: cannot write %s: %s", path, strerror(errno));
        return false;
    }

    if (child->log != 0) {
        (void)close(child->log);
    }
    child->log = log;
    return true;
}

static bool restore_folder(struct child *child)
{
    const bool has_folder = run_folder_restore(&child->folder);
    if (!has_folder) {
        (void)report(EXIT_REFUSED, "--run: HAProxy's folder was removed, and qvtctl cannot make a new one: %s",
                     strerror(errno));
    }
    return has_folder;
}

struct config_paths {
    char draft[PATH_MAX];
    char accepted[PATH_MAX];
};

static struct config_paths config_paths_of(const struct child *child)
{
    struct config_paths paths;
    snprintf(paths.draft, sizeof paths.draft, "%s/draft.cfg", child->folder.path);
    snprintf(paths.accepted, sizeof paths.accepted, "%s/haproxy.cfg", child->folder.path);
    return paths;
}

/* Writes the files that the configuration names too. */
static bool write_config(const char *path, const struct haproxy_config *config, const struct buf *own_lines)
{
    FILE *file = fopen(path, "we");
    if (file != NULL) {
        haproxy_config_print(file, config, buf_slice(own_lines));
    }
    if (file == NULL || fclose(file) != 0) {
        (void)report(EXIT_REFUSED, "--run: cannot write %s: %s", path, strerror(errno));
        return false;
    }
    return files_write(config);
}

static bool check_config(char *path)
{
    char *argv[] = {NULL, (char[]){"-c"}, (char[]){"-f"}, path, NULL};
    struct process process = {.pid = 0};
    int status = -1;
    if (!run_haproxy(&process, argv, log_relay_descriptor())) {
        return false;
    }

    (void)waitpid(process.pid, &status, 0);
    process_end(&process);
    log_relay_catch_up();

    if (status != 0) {
        (void)report(EXIT_REFUSED, "--run: HAProxy refuses the configuration; its own lines above say why");
    }
    return status == 0;
}

bool child_prepare(struct child *child)
{
    if (!restore_folder(child) || !open_log(child)) {
        return false;
    }

    struct config_paths paths = config_paths_of(child);
    struct buf lines = BUF_INIT;
    if (!files_read_include(&lines, child->config) || !write_config(paths.draft, child->config, &lines) ||
        !check_config(paths.draft) || rename(paths.draft, paths.accepted) != 0) {
        buf_deinit(&lines);
        return false;
    }

    buf_deinit(&child->own_lines);
    child->own_lines = lines;
    return true;
}

/* ---- processes ---- */

static void end_process(struct child *child, size_t index)
{
    struct process *process = &child->processes[index];
    if (process->pid == child->last_pid) {
        child->last_pid = 0;
    }
    process_end(process);
    memmove(process, process + 1, (--child->count - index) * sizeof *process);
}

void child_start(struct child *child, bool takes_over)
{
    enum { PLAIN_WORDS = 4, WORDS = 7 };
    child->started_ms = session_now_ms();
    if (!restore_folder(child)) {
        return;
    }

    /* A cleaner may have removed the files. If the disk is full, the earlier ones stay. */
    struct config_paths paths = config_paths_of(child);
    if (write_config(paths.draft, child->config, &child->own_lines)) {
        (void)rename(paths.draft, paths.accepted);
    }

    char pids[CHILD_PROCESSES_MAX][24], socket[HAPROXY_SOCKET_PATH_MAX + 1];
    snprintf(socket, sizeof socket, "%s", child->config->socket);
    char *argv[WORDS + CHILD_PROCESSES_MAX] = {NULL,           (char[]){"-db"}, (char[]){"-f"}, paths.accepted,
                                               (char[]){"-x"}, socket,          (char[]){"-sf"}};

    if (child->count == CHILD_PROCESSES_MAX) {
        report_notice("warning: HAProxy has %d processes, so the oldest one is killed", CHILD_PROCESSES_MAX);
        end_process(child, 0);
    }

    for (size_t i = 0; i < child->count; i++) {
        snprintf(pids[i], sizeof pids[i], "%ld", (long)child->processes[i].pid);
        argv[WORDS + i] = pids[i];
    }
    argv[takes_over ? WORDS + child->count : PLAIN_WORDS] = NULL;

    if (run_haproxy(&child->processes[child->count], argv, child->log != 0 ? child->log : log_relay_descriptor())) {
        child->last_pid = child->processes[child->count++].pid;
    }
}

void child_reap(struct child *child)
{
    (void)run_folder_restore(&child->folder); /* the next start reports a failure */

    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        log_relay_catch_up();
        for (size_t i = 0; i < child->count; i++) {
            if (child->processes[i].pid == pid) {
                report_notice("%s has ended with exit code %d",
                              pid == child->last_pid ? "HAProxy" : "an earlier process of HAProxy",
                              process_exit_code(status));
                end_process(child, i);
            }
        }
    }
}

void child_stop(struct child *child)
{
    run_folder_stop_listening(&child->folder);
    for (size_t i = 0; i < child->count; i++) {
        (void)kill(child->processes[i].pid, SIGUSR1);
    }
}

void child_deinit(struct child *child)
{
    while (child->count > 0) {
        const pid_t pid = child->processes[0].pid;
        end_process(child, 0);
        (void)waitpid(pid, NULL, 0);
        log_relay_catch_up();
    }

    if (child->log != 0) {
        (void)close(child->log);
    }

    run_folder_deinit(&child->folder);
    buf_deinit(&child->own_lines);
    *child = (struct child){.count = 0};
}
