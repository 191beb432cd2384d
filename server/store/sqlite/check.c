/* Finds out whether somebody has deleted, replaced or restored the database, and mends what can be mended.
 *
 * At the start, the store renames a write-ahead log that belongs to another state of the file. Later it checks its
 * files before each use. It writes deleted files anew from its open descriptors. If that fails, or if another file has
 * taken the place, the store gives the database up, and never touches it again.
 *
 * A false alarm would be an outage. So times, modes and owners do not count, a file that has moved is still sound, and
 * a system call that fails proves nothing. */
#define _GNU_SOURCE /* mkostemp */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/store/sqlite/base.h"

/* In this time, `rm -r` removes the folder too, and a script puts its own file in the place. */
enum { DELETION_WAIT_MS = 500 };

static const char WAS_REPLACED[] = "the database was replaced or overwritten";
static const char WAS_DELETED[] = "a file of the database was deleted, and the tracker cannot write it anew";
static const char WRITTEN_ANEW[] = "a file of the database was deleted, and the tracker has written it anew. To begin "
                                   "with an empty store, stop the tracker before you delete the file";
static const char LOG_RENAMED[] = "the -wal file does not belong to this database file, as happens after a restore. "
                                  "The tracker has renamed it to -wal.old, and serves the database file alone";

static void note_mend(struct sqlite_store *store, const char *what)
{
    store->findings.last_mend = what;
    store->findings.mend_count++;
}

/* ---- the start ---- */

static qvt_status rename_log(const struct sqlite_file *file, qvt_error *error)
{
    const char *path = sqlite_file_log_path(file);
    char renamed[PATH_MAX];
    (void)utf8_format(renamed, sizeof renamed, "%s.old", path); /* SQLite's paths are far shorter than PATH_MAX */

    if (rename(path, renamed) != 0) {
        return qvt_error_set(error, QVT_DATA_LOSS, NULL,
                             "%s does not fit its write-ahead log, which cannot be renamed (%s)", file->path,
                             strerror(errno));
    }
    return QVT_OK;
}

/* Opens the file and reads its stamps. If the log is foreign, it is renamed, and the file must be opened again. */
static qvt_status open_with_stamps(struct sqlite_store *store, const char *path, bool *is_log_foreign, qvt_error *error)
{
    QVT_TRY(sqlite_file_open(&store->file, path, error));

    qvt_status status = sqlite_stamps_read(&store->stamps, &store->file, is_log_foreign, error);
    if (status == QVT_OK && *is_log_foreign) {
        status = rename_log(&store->file, error);
    }
    if (status != QVT_OK) {
        sqlite_file_blame_old_log(&store->file, error);
        sqlite_file_release(&store->file);
    }
    return status;
}

qvt_status sqlite_open_checked(struct sqlite_store *store, const char *path, qvt_error *error)
{
    bool is_log_foreign;
    QVT_TRY(open_with_stamps(store, path, &is_log_foreign, error));
    if (!is_log_foreign) {
        return QVT_OK;
    }

    note_mend(store, LOG_RENAMED);
    sqlite_file_release(&store->file);
    return sqlite_open_checked(store, path, error);
}

/* ---- examining the open files ---- */

enum finding {
    FINDING_SOUND,
    FINDING_REPLACED,
    FINDING_FILE_DELETED, /* the log may be deleted too */
    FINDING_LOG_DELETED,
    FINDING_STALE /* another machine has deleted a file on NFS, so not even the descriptor has its content */
};

static bool names_another_file(const char *path, const struct stat *own)
{
    struct stat named;
    return stat(path, &named) == 0 && (named.st_ino != own->st_ino || named.st_dev != own->st_dev);
}

static bool is_overwritten(const struct sqlite_store *store, const struct stat *file_now, const struct stat *log_now)
{
    const struct sqlite_file *file = &store->file;
    const bool is_resized = file->size_bytes >= 0 && file_now->st_size != file->size_bytes;
    const bool is_log_cut = log_now->st_size < (int64_t)file->log_pages * file->page_bytes;
    return is_resized || is_log_cut || sqlite_stamps_are_gone(&store->stamps, file);
}

static enum finding examine_files(const struct sqlite_store *store)
{
    const struct sqlite_file *file = &store->file;
    struct stat file_now;
    struct stat log_now;
    if (fstat(file->fd, &file_now) != 0 || fstat(file->log_fd, &log_now) != 0) {
        return errno == ESTALE ? FINDING_STALE : FINDING_SOUND;
    }

    if (names_another_file(file->path, &file->opened) || is_overwritten(store, &file_now, &log_now)) {
        return FINDING_REPLACED;
    }
    if (file_now.st_nlink > 0 && log_now.st_nlink > 0) {
        return FINDING_SOUND;
    }

    /* Another log at the path may be the first half of a restore. */
    if (names_another_file(sqlite_file_log_path(file), &log_now)) {
        return FINDING_REPLACED;
    }
    return file_now.st_nlink == 0 ? FINDING_FILE_DELETED : FINDING_LOG_DELETED;
}

/* ---- writing deleted files anew ---- */

static bool copy_content(const struct sqlite_file *file, int to)
{
    char bytes[65536];
    off_t offset = 0;
    ssize_t len;
    while ((len = pread(file->fd, bytes, sizeof bytes, offset)) > 0) {
        if (write(to, bytes, (size_t)len) != len) {
            return false;
        }
        offset += len;
    }
    return offset == file->size_bytes && fsync(to) == 0;
}

static bool sync_folder(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }

    /* Some file systems cannot sync a folder. */
    const bool is_synced = fsync(fd) == 0 || errno == EINVAL;
    (void)close(fd);
    return is_synced;
}

/* If the path is a symbolic link, the file belongs at the link's target. */
static const char *find_place(const struct sqlite_file *file)
{
    struct stat status;
    const bool is_symbolic = lstat(file->path, &status) == 0 && S_ISLNK(status.st_mode);
    return is_symbolic ? sqlite3_db_filename(file->db, "main") : file->path;
}

/* Unlike rename, link never replaces a file that somebody has put in the place meanwhile. */
static bool put_copy_in_place(const struct sqlite_file *file)
{
    const char *place = find_place(file);
    char copy[PATH_MAX];
    if (!utf8_format(copy, sizeof copy, "%s.XXXXXX", place)) {
        return false;
    }
    const int fd = mkostemp(copy, O_CLOEXEC);
    if (fd < 0) {
        return false;
    }

    const bool is_linked = copy_content(file, fd) && link(copy, place) == 0;
    (void)close(fd);
    (void)unlink(copy);
    return is_linked && sync_folder(dirname(copy));
}

/* The open descriptors still have all data, and the checkpoint gathers the data in the file. Opening the file again
 * creates a log. The last two conditions fail if somebody has put other files in the place meanwhile. */
static bool write_anew(struct sqlite_store *store, enum finding finding)
{
    if (!sqlite_checkpoint(store, SQLITE_CHECKPOINT_TRUNCATE)) {
        return false;
    }
    if (finding == FINDING_FILE_DELETED && !put_copy_in_place(&store->file)) {
        return false;
    }
    return sqlite_file_reopen(&store->file) == QVT_OK && store->file.is_log_empty &&
           !sqlite_stamps_are_gone(&store->stamps, &store->file);
}

/* ---- the check ---- */

/* Returns why the store must give the database up, or NULL. */
static const char *mend_files(struct sqlite_store *store)
{
    enum finding finding = examine_files(store);
    if (finding != FINDING_SOUND && finding != FINDING_REPLACED) {
        uv_sleep(DELETION_WAIT_MS);
        finding = examine_files(store);
    }

    if (finding == FINDING_SOUND) {
        return NULL;
    }
    if (finding == FINDING_REPLACED) {
        return WAS_REPLACED;
    }
    if (finding == FINDING_STALE || !write_anew(store, finding)) {
        return WAS_DELETED;
    }

    note_mend(store, WRITTEN_ANEW);
    return NULL;
}

qvt_status sqlite_check_files(struct sqlite_store *store, qvt_error *error)
{
    if (store->findings.given_up == NULL) {
        store->findings.given_up = mend_files(store);
    }
    if (store->findings.given_up != NULL) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "%s", store->findings.given_up);
    }
    return QVT_OK;
}
