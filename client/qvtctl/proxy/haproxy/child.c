#include "client/qvtctl/proxy/haproxy/child.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/cli/session.h"
#include "client/qvtctl/proxy/haproxy/files.h"

/* The path of a socket must be short, and must fit into HAProxy's configuration. */
bool child_init(struct child *child, struct haproxy_config *config)
{
    const char *parent = getenv("TMPDIR");
    if (parent == NULL || parent[0] != '/' || !haproxy_is_plain(parent, "/") ||
        strlen(parent) + sizeof "/qvt-XXXXXX" > sizeof child->folder) {
        parent = "/tmp";
    }

    snprintf(child->folder, sizeof child->folder, "%s/qvt-XXXXXX", parent);
    if (mkdtemp(child->folder) == NULL) {
        (void)report(EXIT_REFUSED, "--run: cannot make a folder in %s: %s", parent, strerror(errno));
        child->folder[0] = '\0';
        return false;
    }

    if (config->socket != NULL) {
        snprintf(child->socket, sizeof child->socket, "%s", config->socket);
    } else {
        snprintf(child->socket, sizeof child->socket, "%s/admin.sock", child->folder);
    }
    snprintf(child->file, sizeof child->file, "%s/haproxy.cfg", child->folder);

    config->folder = child->folder;
    config->socket = child->socket;
    child->config = config;
    return child_prepare(child);
}

/* Sets argv[0]. Debian has HAProxy in /usr/sbin, which is not in the PATH of ordinary users. */
static bool run_haproxy(struct process *process, char **argv, int output)
{
    static char programs[][sizeof "/usr/sbin/haproxy"] = {"haproxy", "/usr/sbin/haproxy"};
    const int streams[3] = {STDIN_FILENO, output, STDERR_FILENO};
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

static bool write_config(const char *path, const struct haproxy_config *config)
{
    FILE *file = fopen(path, "we");
    const bool is_printed = file != NULL && files_print_config(file, config);
    if (file == NULL || fclose(file) != 0) {
        (void)report(EXIT_REFUSED, "--run: cannot write %s: %s", path, strerror(errno));
        return false;
    }
    return is_printed;
}

static bool check_config(char *path)
{
    char *argv[] = {NULL, (char[]){"-c"}, (char[]){"-f"}, path, NULL};
    struct process process = {.pid = 0};
    int status = -1;
    if (!run_haproxy(&process, argv, STDERR_FILENO)) {
        return false;
    }

    (void)waitpid(process.pid, &status, 0);
    process_end(&process);
    if (status != 0) {
        (void)report(EXIT_REFUSED, "--run: HAProxy refuses the configuration; its own lines above say why");
    }
    return status == 0;
}

bool child_prepare(struct child *child)
{
    char draft[sizeof child->file];
    snprintf(draft, sizeof draft, "%s/draft.cfg", child->folder);
    return open_log(child) && files_write(child->config) && write_config(draft, child->config) && check_config(draft) &&
           rename(draft, child->file) == 0;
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
    char pids[CHILD_PROCESSES_MAX][24];
    char *argv[WORDS + CHILD_PROCESSES_MAX] = {NULL,           (char[]){"-db"}, (char[]){"-f"}, child->file,
                                               (char[]){"-x"}, child->socket,   (char[]){"-sf"}};

    if (child->count == CHILD_PROCESSES_MAX) {
        report_notice("warning: HAProxy has %d processes, so the oldest one is killed", CHILD_PROCESSES_MAX);
        end_process(child, 0);
    }

    for (size_t i = 0; i < child->count; i++) {
        snprintf(pids[i], sizeof pids[i], "%ld", (long)child->processes[i].pid);
        argv[WORDS + i] = pids[i];
    }
    argv[takes_over ? WORDS + child->count : PLAIN_WORDS] = NULL;

    child->started_ms = session_now_ms();
    if (run_haproxy(&child->processes[child->count], argv, child->log != 0 ? child->log : STDERR_FILENO)) {
        child->last_pid = child->processes[child->count++].pid;
    }
}

void child_reap(struct child *child)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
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

void child_stop(const struct child *child)
{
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
    }

    if (child->log != 0) {
        (void)close(child->log);
    }

    DIR *folder = opendir(child->folder);
    if (folder != NULL) {
        for (const struct dirent *file; (file = readdir(folder)) != NULL;) {
            (void)unlinkat(dirfd(folder), file->d_name, 0);
        }
        (void)closedir(folder);
        (void)rmdir(child->folder);
    }
    *child = (struct child){.count = 0};
}
