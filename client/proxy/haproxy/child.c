#include "client/proxy/haproxy/child.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/output/report.h"
#include "client/cli/session.h"

enum { RESTART_PAUSE_MS = 1000 };

/* The path of a socket must be short, and must fit into HAProxy's configuration. */
bool child_init(struct child *child)
{
    const char *parent = getenv("TMPDIR");
    if (parent == NULL || !haproxy_is_plain(parent, "/") ||
        strlen(parent) + sizeof "/qvt-XXXXXX" > sizeof child->folder) {
        parent = "/tmp";
    }
    snprintf(child->folder, sizeof child->folder, "%s/qvt-XXXXXX", parent);
    if (mkdtemp(child->folder) == NULL) {
        (void)report(EXIT_REFUSED, "--run: cannot make a folder in %s: %s", parent, strerror(errno));
        child->folder[0] = '\0';
        return false;
    }
    snprintf(child->socket, sizeof child->socket, "%s/admin.sock", child->folder);
    snprintf(child->file, sizeof child->file, "%s/haproxy.cfg", child->folder);
    return true;
}

/* Without noreuseport, HAProxy would share its port with another HAProxy, and nobody would notice. */
static bool write_config(const struct child *child, const struct haproxy_config *config)
{
    FILE *file = fopen(child->file, "w");
    if (file != NULL) {
        fputs("global\n    noreuseport\n\n", file);
        haproxy_config_print(file, config);
    }
    if (file == NULL || fclose(file) != 0) {
        (void)report(EXIT_REFUSED, "--run: cannot write %s: %s", child->file, strerror(errno));
        return false;
    }
    return true;
}

/* Returns 0 or an errno. */
static int start_program(struct child *child, char *program)
{
    static const int streams[3] = {STDIN_FILENO, STDERR_FILENO, STDERR_FILENO};
    char foreground[] = "-db", from_file[] = "-f";
    char *const argv[] = {program, foreground, from_file, child->file, NULL};
    const int failure = process_start(&child->process, argv, streams);
    if (failure != 0) {
        (void)wait(NULL);
    }
    return failure;
}

/* Debian has HAProxy in /usr/sbin, which is not in the PATH of ordinary users. */
bool child_start(struct child *child, const struct haproxy_config *config)
{
    char in_path[] = "haproxy", in_sbin[] = "/usr/sbin/haproxy";
    child->started_ms = session_now_ms();
    if (!write_config(child, config)) {
        return false;
    }
    int failure = start_program(child, in_path);
    failure = failure != 0 ? start_program(child, in_sbin) : 0;
    if (failure != 0) {
        (void)report(EXIT_REFUSED, "--run: cannot run haproxy: %s; install HAProxy 2.6 or later", strerror(failure));
    }
    return failure == 0;
}

bool child_runs(struct child *child)
{
    int status;
    if (child->process.pid != 0 && waitpid(child->process.pid, &status, WNOHANG) > 0) {
        process_end(&child->process);
        (void)report(EXIT_DONE, "HAProxy has ended with exit code %d", process_exit_code(status));
    }
    return child->process.pid != 0;
}

void child_supervise(struct child *child, const struct haproxy_config *config)
{
    if (!child_runs(child) && session_now_ms() - child->started_ms >= RESTART_PAUSE_MS) {
        (void)child_start(child, config);
    }
}

void child_stop(const struct child *child)
{
    if (child->process.pid != 0) {
        (void)kill(child->process.pid, SIGUSR1);
    }
}

void child_deinit(struct child *child)
{
    const pid_t pid = child->process.pid;
    process_end(&child->process);
    if (pid != 0) {
        (void)waitpid(pid, NULL, 0);
    }
    if (child->folder[0] != '\0') {
        (void)unlink(child->socket);
        (void)unlink(child->file);
        (void)rmdir(child->folder);
    }
}
