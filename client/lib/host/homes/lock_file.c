/* A process writes its instance id into the file only while it holds the lock, and the kernel releases the lock when
 * the process ends. So whoever gets the lock knows that all instances in the file have ended.
 *
 * That is true only for the same lock. A copy of the file has another one, and so has a clone of the machine. Therefore
 * the first line names the running kernel and the file's inode, and the ids count only if that line is right.
 *
 * Each further line is an instance id, the newest first. A write that is cut off leaves ids that have ended, or random
 * bytes that name nobody. The file needs no fsync, because it proves nothing after a reboot. */
#include "client/lib/host/homes/lock_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_lock.h"
#include "base/folders.h"
#include "base/hex.h"
#include "base/minmax.h"

#define MAGIC "qvt lock "

enum {
    BOOT_ID_LEN = 36,
    HEAD_MAX = 128,
    LINE_BYTES = 2 * INSTANCE_ID_BYTES + 1,
    FILE_MAX = HEAD_MAX + (LOCK_FILE_ENDED_MAX + 1) * LINE_BYTES,
};

static qvt_status refuse(const char *path, const char *why, qvt_error *error)
{
    return qvt_error_field(error, "lock_file", "the lock file \"%s\" cannot be used: %s", path, why);
}

/* Writes the first line, and returns its length. 0: the kernel's boot id cannot be read. */
static size_t write_head(char out[HEAD_MAX], const struct stat *status)
{
    char boot_id[BOOT_ID_LEN];
    const int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }

    const bool is_read = read(fd, boot_id, sizeof boot_id) == BOOT_ID_LEN;
    (void)close(fd);
    if (!is_read) {
        return 0;
    }

    return (size_t)snprintf(out, HEAD_MAX, MAGIC "%.*s %ju %ju\n", BOOT_ID_LEN, boot_id, (uintmax_t)status->st_dev,
                            (uintmax_t)status->st_ino);
}

/* This check keeps a wrong path from overwriting another file. After a power cut, a lock file may consist of zeros. */
static bool is_lock_file(const char *text, size_t len)
{
    static const char zeros[FILE_MAX];
    const size_t compared = min_size(len, sizeof MAGIC - 1);
    return len <= FILE_MAX && (memcmp(text, MAGIC, compared) == 0 || memcmp(text, zeros, len) == 0);
}

/* If the file names too many instances, the oldest ones stay. They had slots, and the later ones never got an answer
 * from the tracker. */
static void read_ended_instances(struct lock_file *file, const char *lines, size_t len)
{
    const size_t count = len / LINE_BYTES;
    for (size_t i = count > LOCK_FILE_ENDED_MAX ? count - LOCK_FILE_ENDED_MAX : 0; i < count; i++) {
        const qvt_slice line = qvt_slice_make(lines + i * LINE_BYTES, LINE_BYTES);
        if (hex_read(file->ended[file->ended_count], INSTANCE_ID_BYTES, line)) {
            file->ended_count++;
        }
    }
}

static size_t write_id(char *out, const uint8_t id[INSTANCE_ID_BYTES])
{
    *hex_write(out, id, INSTANCE_ID_BYTES) = '\n';
    return LINE_BYTES;
}

static qvt_status renew(struct lock_file *file, const struct stat *status, const char *path,
                        const uint8_t instance_id[INSTANCE_ID_BYTES], qvt_error *error)
{
    char before[FILE_MAX + 1], text[FILE_MAX];
    const ssize_t before_len = pread(file->fd, before, sizeof before, 0);
    if (before_len < 0) {
        return refuse(path, strerror(errno), error);
    }
    if (!is_lock_file(before, (size_t)before_len)) {
        return refuse(path, "it has other contents", error);
    }

    size_t len = write_head(text, status);
    if (len == 0) {
        file->why_not = "/proc/sys/kernel/random/boot_id cannot be read";
        return QVT_OK;
    }

    if ((size_t)before_len >= len && memcmp(before, text, len) == 0) {
        read_ended_instances(file, before + len, (size_t)before_len - len);
    } else if (before_len > 0) {
        file->why_not = "the file is a copy, or from before a reboot";
        /* The old ids must never follow a valid first line. */
        if (ftruncate(file->fd, 0) != 0) {
            return refuse(path, strerror(errno), error);
        }
    }

    len += write_id(text + len, instance_id);
    file->own_bytes = file->ended_count > 0 ? len : 0;
    for (size_t i = 0; i < file->ended_count; i++) {
        len += write_id(text + len, file->ended[i]);
    }

    const ssize_t written = pwrite(file->fd, text, len, 0);
    if (written != (ssize_t)len) {
        return refuse(path, strerror(written < 0 ? errno : ENOSPC), error);
    }
    return QVT_OK;
}

/* failure: what the attempt to lock the file returned. */
static qvt_status finish_attempt(struct lock_file *file, int failure, const char *path,
                                 const uint8_t instance_id[INSTANCE_ID_BYTES], qvt_error *error)
{
    struct stat status;
    file->is_awaited = failure == EWOULDBLOCK;
    file->why_not = file->is_awaited ? "another process has the lock" : NULL;
    if (file->is_awaited) {
        return QVT_OK;
    }

    if (failure != 0 || fstat(file->fd, &status) != 0) {
        return refuse(path, strerror(failure != 0 ? failure : errno), error);
    }
    return renew(file, &status, path, instance_id, error);
}

qvt_status lock_file_open(struct lock_file *file, const char *path, const uint8_t instance_id[INSTANCE_ID_BYTES],
                          qvt_error *error)
{
    struct stat status;
    *file = LOCK_FILE_INIT;
    const int failure = folders_make_for(path);
    if (failure != 0) {
        return refuse(path, strerror(failure), error);
    }

    file->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (file->fd < 0 || fstat(file->fd, &status) != 0) {
        return refuse(path, strerror(errno), error);
    }
    if (!S_ISREG(status.st_mode)) {
        return refuse(path, "it is not a regular file", error);
    }

    return finish_attempt(file, file_lock_take(file->fd), path, instance_id, error);
}

qvt_status lock_file_try_again(struct lock_file *file, const char *path, const uint8_t instance_id[INSTANCE_ID_BYTES],
                               qvt_error *error)
{
    return finish_attempt(file, file_lock_try(file->fd), path, instance_id, error);
}

void lock_file_forget_ended(struct lock_file *file)
{
    if (file->own_bytes > 0 && ftruncate(file->fd, (off_t)file->own_bytes) == 0) {
        file->own_bytes = 0;
    }
}

/* LOCK_UN would also release the lock of a parent, if this process is a forked child. */
void lock_file_close(struct lock_file *file)
{
    if (file->fd >= 0) {
        (void)close(file->fd);
    }
    *file = LOCK_FILE_INIT;
}
