/* systemd-tmpfiles spares a folder that is locked. Other cleaners may remove anything, so no request depends on a
 * file.
 *
 * A Unix socket whose file was removed is still reachable through /proc, by a descriptor of that file. HAProxy
 * always reaches its second frontend in this way. If the admin socket is removed, a link to such a descriptor takes
 * its place. HAProxy reads the other files only when it starts, and child.c writes them before each start. */
#define _GNU_SOURCE /* O_PATH */
#include "qvtctl/proxy/haproxy/run_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/descriptors.h"
#include "qvtctl/cli/output/report.h"

/* Closes *kept, and keeps fd in its place. A negative fd stands for none. */
static void replace_descriptor(int *kept, int fd)
{
    if (*kept != 0) {
        (void)close(*kept);
    }
    *kept = fd < 0 ? 0 : fd;
}

static bool is_file_at(int fd, const char *path)
{
    struct stat opened, named;
    return fd != 0 && fstat(fd, &opened) == 0 && lstat(path, &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

/* ---- the folder ---- */

static bool lock_folder(struct run_folder *folder)
{
    replace_descriptor(&folder->fd, open(folder->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (folder->fd == 0) {
        return false;
    }

    (void)flock(folder->fd, LOCK_SH | LOCK_NB);
    return true;
}

static bool make_folder_in(struct run_folder *folder, const char *parent)
{
    snprintf(folder->path, sizeof folder->path, "%s/qvt-XXXXXX", parent);
    if (mkdtemp(folder->path) == NULL) {
        return false;
    }

    snprintf(folder->own_socket, sizeof folder->own_socket, "%s/admin.sock", folder->path);
    return lock_folder(folder);
}

/* The path of a socket must be short, and must fit into HAProxy's configuration. */
static const char *choose_parent(const struct run_folder *folder)
{
    const char *parent = getenv("TMPDIR");
    if (parent == NULL || parent[0] != '/' || !haproxy_is_plain(parent, "/") ||
        strlen(parent) + sizeof "/qvt-XXXXXX" > sizeof folder->path) {
        return "/tmp";
    }
    return parent;
}

/* Another user may have taken the name since, and the cleaner may have removed TMPDIR too. */
static bool make_folder_again(struct run_folder *folder)
{
    if (mkdir(folder->path, 0700) == 0) {
        return lock_folder(folder);
    }
    return make_folder_in(folder, choose_parent(folder)) || make_folder_in(folder, "/tmp");
}

/* ---- sockets ---- */

static bool is_reachable_by_proc(int socket_file)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d", socket_file);

    const int client = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (client < 0) {
        return false;
    }
    const bool is_connected = connect(client, (const struct sockaddr *)&address, sizeof address) == 0;
    (void)close(client);
    return is_connected;
}

/* Without /proc, the listener stays 0, and HAProxy binds a file itself. */
static void open_second_frontend(struct run_folder *folder)
{
    struct haproxy_retry_socket *retry_socket = &folder->retry_socket;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s/again.sock", folder->path);

    replace_descriptor(&retry_socket->listener, socket(AF_UNIX, SOCK_STREAM, 0));
    if (retry_socket->listener != 0 &&
        bind(retry_socket->listener, (const struct sockaddr *)&address, sizeof address) == 0 &&
        listen(retry_socket->listener, SOMAXCONN) == 0) {
        replace_descriptor(&retry_socket->file, open(address.sun_path, O_PATH));
    }

    if (retry_socket->file == 0 || !is_reachable_by_proc(retry_socket->file)) {
        run_folder_stop_listening(folder);
        return;
    }
    (void)close(accept(retry_socket->listener, NULL, NULL)); /* HAProxy would log the trial as a bad request */
}

/* The link outlasts a reload, because the new process takes the socket over. After a crash, the new process replaces
 * the link with a new socket. */
static void restore_socket(struct run_folder *folder)
{
    struct stat file;
    if (lstat(folder->socket, &file) == 0) {
        if (S_ISSOCK(file.st_mode) && !is_file_at(folder->socket_file, folder->socket)) {
            replace_descriptor(&folder->socket_file, open(folder->socket, O_PATH | O_CLOEXEC));
        }
    } else if (folder->socket_file != 0) {
        char target[sizeof "/proc/-2147483648/fd/-2147483648"];
        snprintf(target, sizeof target, "/proc/%d/fd/%d", (int)getpid(), folder->socket_file);
        (void)!symlink(target, folder->socket);
    }
}

/* ---- start and end ---- */

bool run_folder_init(struct run_folder *folder, struct haproxy_config *config)
{
    if (descriptors_prepare() != QVT_OK) {
        (void)report(EXIT_REFUSED, "--run: too few file descriptors are free; raise the limit of open files");
        return false;
    }

    const char *parent = choose_parent(folder);
    if (!make_folder_in(folder, parent)) {
        (void)report(EXIT_REFUSED, "--run: cannot make a folder in %s: %s", parent, strerror(errno));
        return false;
    }

    open_second_frontend(folder);
    folder->socket = config->socket != NULL ? config->socket : folder->own_socket;

    config->folder = folder->path;
    config->socket = folder->socket;
    config->retry_socket = folder->retry_socket;
    return true;
}

bool run_folder_restore(struct run_folder *folder)
{
    if (!is_file_at(folder->fd, folder->path) && !make_folder_again(folder)) {
        return false;
    }

    restore_socket(folder);
    return true;
}

void run_folder_stop_listening(struct run_folder *folder)
{
    replace_descriptor(&folder->retry_socket.listener, -1);
    replace_descriptor(&folder->retry_socket.file, -1);
}

static void remove_folder(const char *path)
{
    DIR *files = opendir(path);
    if (files == NULL) {
        return;
    }

    for (const struct dirent *file; (file = readdir(files)) != NULL;) {
        (void)unlinkat(dirfd(files), file->d_name, 0);
    }
    (void)closedir(files);
    (void)rmdir(path);
}

void run_folder_deinit(struct run_folder *folder)
{
    if (is_file_at(folder->fd, folder->path)) {
        remove_folder(folder->path);
    }

    run_folder_stop_listening(folder);
    replace_descriptor(&folder->socket_file, -1);
    replace_descriptor(&folder->fd, -1);
}
