#include "base/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NEEDED = 8 };

/* Returns -1 with errno. Programs that this process starts get the standard streams, but no other descriptor. */
static int open_placeholder(void)
{
    int fd = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (fd >= 0 && fd <= STDERR_FILENO) {
        (void)fcntl(fd, F_SETFD, 0);
    }
    return fd;
}

bool descriptors_are_one_file(int one, int other)
{
    struct stat first, second;
    return fstat(one, &first) == 0 && fstat(other, &second) == 0 && first.st_dev == second.st_dev &&
           first.st_ino == second.st_ino;
}

/* Both ends of a pipe report its content with FIONREAD. For a socket, TIOCOUTQ is the same request as SIOCOUTQ. */
int descriptors_unread(int fd)
{
    struct stat file;
    int unread = 0;
    if (fstat(fd, &file) != 0 || ioctl(fd, S_ISFIFO(file.st_mode) ? FIONREAD : TIOCOUTQ, &unread) != 0) {
        return 0;
    }
    return unread;
}

void descriptors_reserve_stderr(void)
{
    if (fcntl(STDERR_FILENO, F_GETFD) >= 0) {
        return;
    }

    const int fd = open_placeholder();
    if (fd >= 0 && fd != STDERR_FILENO) {
        (void)dup2(fd, STDERR_FILENO);
        (void)close(fd);
    }
}

qvt_status descriptors_prepare(void)
{
    int held[NEEDED];
    int count = 0;
    bool is_out = false;
    while (count < NEEDED) {
        int fd = open_placeholder();
        if (fd < 0) {
            is_out = descriptors_are_out(errno);
            break;
        }
        if (fd > STDERR_FILENO) {
            held[count++] = fd;
        }
    }

    for (int i = 0; i < count; i++) {
        (void)close(held[i]);
    }
    return is_out ? QVT_UNAVAILABLE : QVT_OK;
}
