/* Writes stamps through SQLite. Reads the file's own stamp without SQLite, because SQLite would apply the log. */
#define _GNU_SOURCE /* memmem */
#include "server/store/sqlite/stamp.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"

enum { PAGE_BYTES_MAX = 65536, MARK_LEN = sizeof SQLITE_STAMP_MARK - 1 };

/* Setting the application id puts the first page, which lists the tables, into the log. So SQLite finds the log's stamp
 * even beside a file that has other tables. */
static const char write_sql[] = SQLITE_STAMP_SQL("%Q") "PRAGMA application_id = %d";
static const char read_sql[] = "SELECT parent, substr(own, length('" SQLITE_STAMP_MARK "') + 1), rootpage"
                               " FROM stamp, sqlite_schema WHERE name = 'stamp'";

static bool is_stamp(const struct sqlite_stamp *stamp)
{
    return stamp->digits[0] != '\0';
}

static bool is_same_stamp(const struct sqlite_stamp *one, const struct sqlite_stamp *other)
{
    return strcmp(one->digits, other->digits) == 0;
}

/* Takes the stamp from the beginning of the bytes. */
static struct sqlite_stamp stamp_at(qvt_slice bytes)
{
    struct sqlite_stamp stamp = {.digits = ""};
    if (bytes.len >= SQLITE_STAMP_DIGITS) {
        memcpy(stamp.digits, bytes.data, SQLITE_STAMP_DIGITS);
    }
    return stamp;
}

/* Reads the table as SQLite sees it, which is with the log. */
static qvt_status read_table(struct sqlite_stamps *stamps, const struct sqlite_file *file, qvt_error *error)
{
    sqlite3_stmt *row;
    QVT_TRY(sqlite_file_prepare(file, read_sql, &row, error));

    qvt_status status = QVT_OK;
    if (sqlite_file_next(file, row, &status, error)) {
        stamps->in_file = stamp_at(sqlite_file_column(row, 0));
        stamps->in_log = stamp_at(sqlite_file_column(row, 1));
        stamps->page = sqlite3_column_int64(row, 2);
    }
    (void)sqlite3_finalize(row);
    return status;
}

/* Reads the stamp that the file has without its log. Returns false, and sets errno, if the file cannot be read. */
static bool read_file_stamp(const struct sqlite_file *file, int64_t page, struct sqlite_stamp *out)
{
    char bytes[PAGE_BYTES_MAX];
    const ssize_t len = pread(file->fd, bytes, (size_t)file->page_bytes, (page - 1) * file->page_bytes);
    if (len < 0) {
        return false;
    }

    *out = (struct sqlite_stamp){.digits = ""};
    const char *mark = memmem(bytes, (size_t)len, SQLITE_STAMP_MARK, MARK_LEN);
    if (mark != NULL) {
        const char *digits = mark + MARK_LEN;
        *out = stamp_at(qvt_slice_make(digits, (size_t)(bytes + len - digits)));
    }
    return true;
}

/* Finds out which of the table's two stamps the file has. */
static qvt_status match_file_with_log(struct sqlite_stamps *stamps, const struct sqlite_file *file,
                                      bool *is_log_foreign, qvt_error *error)
{
    struct sqlite_stamp found;
    if (!read_file_stamp(file, stamps->page, &found)) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot read %s: %s", file->path, strerror(errno));
    }

    /* A crash may have cut a checkpoint short before its sync. The next stamp needs a parent that is on the disk. */
    if (is_same_stamp(&found, &stamps->in_log)) {
        stamps->in_file = found;
        if (fdatasync(file->fd) != 0) {
            return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot sync %s: %s", file->path, strerror(errno));
        }
        return QVT_OK;
    }
    if (is_same_stamp(&found, &stamps->in_file) || !is_stamp(&stamps->in_file)) {
        return QVT_OK;
    }

    /* A power cut may have destroyed the page, and then only the log can repair it. So the operator must decide. */
    if (!is_stamp(&found)) {
        return qvt_error_set(error, QVT_DATA_LOSS, NULL, "%s does not fit its write-ahead log", file->path);
    }
    *is_log_foreign = true;
    return QVT_OK;
}

qvt_status sqlite_stamps_read(struct sqlite_stamps *stamps, const struct sqlite_file *file, bool *is_log_foreign,
                              qvt_error *error)
{
    *stamps = (struct sqlite_stamps){.is_due = true};
    *is_log_foreign = false;
    if (sqlite_file_has_table(file, "stamp")) {
        QVT_TRY(read_table(stamps, file, error));
    }

    if (file->is_log_empty || sqlite_stamps_are_missing(stamps)) {
        stamps->in_file = stamps->in_log;
        return QVT_OK;
    }
    return match_file_with_log(stamps, file, is_log_foreign, error);
}

qvt_status sqlite_stamps_write(struct sqlite_stamps *stamps, const struct sqlite_file *file, qvt_error *error)
{
    if (!stamps->is_due) {
        return QVT_OK;
    }

    char sql[sizeof write_sql + 2 * sizeof(struct sqlite_stamp)];
    (void)sqlite3_snprintf(sizeof sql, sql, write_sql, stamps->in_file.digits, SQLITE_APPLICATION_ID);
    QVT_TRY(sqlite_file_execute(file, sql, error));

    stamps->is_due = false;
    return read_table(stamps, file, error);
}

void sqlite_stamps_note_checkpoint(struct sqlite_stamps *stamps, bool has_succeeded)
{
    if (has_succeeded) {
        stamps->in_file = stamps->in_log;
    }

    /* After a failed checkpoint, the file may have either stamp. A third one could name only one of them as parent. */
    stamps->is_due = is_same_stamp(&stamps->in_file, &stamps->in_log);
}

bool sqlite_stamps_are_missing(const struct sqlite_stamps *stamps)
{
    return !is_stamp(&stamps->in_log);
}

bool sqlite_stamps_are_gone(const struct sqlite_stamps *stamps, const struct sqlite_file *file)
{
    struct sqlite_stamp found;
    if (!is_stamp(&stamps->in_file) || !read_file_stamp(file, stamps->page, &found)) {
        return false;
    }
    return !is_same_stamp(&found, &stamps->in_file) && !is_same_stamp(&found, &stamps->in_log);
}
