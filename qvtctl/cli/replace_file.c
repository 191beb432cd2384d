#include "qvtctl/cli/replace_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/entropy.h"

/* mkstemp takes no mode, so it could not apply the umask to one. O_EXCL refuses a link that somebody has put in the
 * way. */
static int create_temporary(const char *path, mode_t mode, char name[PATH_MAX])
{
    if (snprintf(name, PATH_MAX, "%s.%08" PRIx32, path, (uint32_t)entropy_u64(entropy_system())) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return -1;
    }
    return open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
}

static bool write_all(int descriptor, qvt_slice bytes)
{
    size_t written = 0;
    while (written < bytes.len) {
        const ssize_t count = write(descriptor, bytes.data + written, bytes.len - written);
        if (count >= 0) {
            written += (size_t)count;
        } else if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

static bool fill_temporary(int descriptor, const struct new_file *file)
{
    if (file->ignores_umask && fchmod(descriptor, file->mode) != 0) {
        return false;
    }
    if (!write_all(descriptor, file->head) || !write_all(descriptor, file->body)) {
        return false;
    }
    return !file->is_durable || fsync(descriptor) == 0;
}

/* A rename is durable only after its folder is synced. */
static bool sync_folder(const char *folder)
{
    const int descriptor = open(folder, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }

    const bool is_synced = fsync(descriptor) == 0;
    (void)close(descriptor);
    return is_synced;
}

static bool take_place(const char *temporary, const char *path, const char *keeps_old_as)
{
    if (keeps_old_as != NULL && rename(path, keeps_old_as) != 0) {
        return false;
    }
    if (rename(temporary, path) == 0) {
        return true;
    }

    const int why = errno;
    if (keeps_old_as != NULL) {
        (void)rename(keeps_old_as, path);
    }
    errno = why;
    return false;
}

bool replace_file(const char *path, const struct new_file *file)
{
    char temporary[PATH_MAX];
    const int descriptor = create_temporary(path, file->mode, temporary);
    if (descriptor < 0) {
        return false;
    }

    const bool is_filled = fill_temporary(descriptor, file);
    if (close(descriptor) != 0 || !is_filled || !take_place(temporary, path, file->keeps_old_as)) {
        const int why = errno;
        (void)unlink(temporary);
        errno = why;
        return false;
    }
    return !file->is_durable || sync_folder(dirname(temporary));
}

bool replace_file_is_possible(const char *path)
{
    char temporary[PATH_MAX];
    const int descriptor = create_temporary(path, 0600, temporary);
    if (descriptor < 0) {
        return false;
    }

    (void)close(descriptor);
    (void)unlink(temporary);
    return true;
}
