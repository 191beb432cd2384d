#include "server/store/sqlite/reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include "base/minmax.h"
#include "base/utf8.h"

enum { RESERVE_BYTES = 4 << 20, BLOCK_BYTES = 4096 };

/* A checkpoint often gives back all the room that a write has taken, although the disk is as full as before. So the
 * reserve counts as whole only if the disk has this much room besides. */
enum { SPARE_BYTES = 1 << 20 };

static bool is_lack_of_room(int fault)
{
    return fault == ENOSPC || fault == EDQUOT || fault == EFBIG;
}

/* A copy of an earlier process's file may have holes, so its size counts only after an allocation. */
static void open_reserve(struct sqlite_reserve *reserve, const struct sqlite_file *file)
{
    char path[PATH_MAX];
    (void)utf8_format(path, sizeof path, "%s-reserve", sqlite3_db_filename(file->db, "main"));
    reserve->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    reserve->state = reserve->fd >= 0 || is_lack_of_room(errno) ? RESERVE_SHORT : RESERVE_IMPOSSIBLE;

    struct stat status;
    if (reserve->fd >= 0 && fstat(reserve->fd, &status) == 0) {
        const int64_t bytes = shorter_of(status.st_size, RESERVE_BYTES);
        reserve->bytes = posix_fallocate(reserve->fd, 0, bytes) == 0 ? bytes : 0;
    }
}

/* Returns whether the file is open. */
static bool ensure_open(struct sqlite_reserve *reserve, const struct sqlite_file *file)
{
    if (reserve->fd < 0 && reserve->state != RESERVE_IMPOSSIBLE) {
        open_reserve(reserve, file);
    }
    return reserve->fd >= 0;
}

/* Returns the fault of the allocation, or 0. */
static int grow(struct sqlite_reserve *reserve, int64_t bytes)
{
    const int fault = posix_fallocate(reserve->fd, reserve->bytes, bytes);
    if (fault == 0) {
        reserve->bytes += bytes;
    } else {
        (void)!ftruncate(reserve->fd, reserve->bytes); /* some file systems keep the part that did fit */
    }
    return fault;
}

static bool shorten(struct sqlite_reserve *reserve, int64_t bytes)
{
    if (ftruncate(reserve->fd, bytes) != 0) {
        return false;
    }
    reserve->bytes = bytes;
    return true;
}

/* The program that has filled the disk may still be writing, and would get any room that the reserve leaves. */
static void take_remaining_room(struct sqlite_reserve *reserve)
{
    for (int64_t step = RESERVE_BYTES; step >= BLOCK_BYTES; step /= 2) {
        if (reserve->bytes + step <= RESERVE_BYTES) {
            (void)grow(reserve, step);
        }
    }
}

void sqlite_reserve_fill(struct sqlite_reserve *reserve, const struct sqlite_file *file)
{
    if (!ensure_open(reserve, file) || reserve->state != RESERVE_SHORT) {
        return;
    }

    const int fault = grow(reserve, RESERVE_BYTES + SPARE_BYTES - reserve->bytes);
    if (fault == 0) {
        (void)shorten(reserve, RESERVE_BYTES);
        reserve->state = RESERVE_WHOLE;
    } else if (is_lack_of_room(fault)) {
        take_remaining_room(reserve);
    } else if (fault != EINTR) {
        reserve->state = RESERVE_IMPOSSIBLE;
    }
}

bool sqlite_reserve_free(struct sqlite_reserve *reserve, const struct sqlite_file *file, int64_t bytes)
{
    if (!ensure_open(reserve, file) || reserve->bytes == 0) {
        return false;
    }

    reserve->state = RESERVE_SHORT;
    return shorten(reserve, longer_of(reserve->bytes - bytes, 0));
}

void sqlite_reserve_close(struct sqlite_reserve *reserve)
{
    if (reserve->fd >= 0) {
        (void)close(reserve->fd);
    }
    *reserve = SQLITE_RESERVE_INIT;
}
