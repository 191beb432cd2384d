/* A library for LD_PRELOAD that makes the disk slow, or lets it hang. While the file that DISK_SLOW names exists, each
 * sync takes 3 s, and each read 50 ms. While the file that DISK_HANGS names exists, no sync returns. */
#define _GNU_SOURCE /* syscall */
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool is_switched_on(const char *variable)
{
    const char *path = getenv(variable);
    return path != NULL && access(path, F_OK) == 0;
}

static int sync_late(long system_call, int fd)
{
    if (is_switched_on("DISK_SLOW")) {
        (void)sleep(3);
    }
    while (is_switched_on("DISK_HANGS")) {
        (void)usleep(50000);
    }
    return (int)syscall(system_call, fd);
}

ssize_t pread64(int fd, void *buffer, size_t size, off64_t offset)
{
    if (is_switched_on("DISK_SLOW")) {
        (void)usleep(50000);
    }
    return syscall(SYS_pread64, fd, buffer, size, offset);
}

int fsync(int fd)
{
    return sync_late(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return sync_late(SYS_fdatasync, fd);
}
