/* The stamp is a random number in the database. It tells whether the file and its write-ahead log belong together.
 *
 * The first transaction after a checkpoint writes a new stamp, and names the file's stamp as its parent. Only a
 * checkpoint changes the file. So the file itself always has the stamp of its log, or the parent of that stamp.
 *
 * Private to this folder. The functions block. */
#ifndef QVT_SERVER_STORE_SQLITE_STAMP_H
#define QVT_SERVER_STORE_SQLITE_STAMP_H

#include "server/store/sqlite/file.h"

/* The mark precedes the stamp's digits. So the store can find the stamp in the bytes of the file. */
#define SQLITE_STAMP_MARK "qvt-stamp:"
enum { SQLITE_STAMP_DIGITS = 16 };

/* Stores a new stamp. `parent` is an SQL expression. */
#define SQLITE_STAMP_SQL(parent)                                                                                       \
    "CREATE TABLE IF NOT EXISTS stamp (id INTEGER PRIMARY KEY, parent TEXT NOT NULL, own TEXT NOT NULL) STRICT;"       \
    "REPLACE INTO stamp VALUES (1, " parent ", '" SQLITE_STAMP_MARK "' || hex(randomblob(8)));"

struct sqlite_stamp {
    char digits[SQLITE_STAMP_DIGITS + 1]; /* "": there is no stamp */
};

/* The two stamps that the file may have. They are equal until the log gets a stamp. */
struct sqlite_stamps {
    struct sqlite_stamp in_file;
    struct sqlite_stamp in_log; /* the file has this stamp after the next checkpoint */
    bool is_due;                /* the next transaction must write a new stamp */
    int64_t page;               /* the number of the table's only page */
};

/* Reads the stamps of a file that has just been opened. Sets *is_log_foreign if the file has a stamp on which the log
 * does not build. DATA_LOSS: the log builds on a stamp, and the file has none. */
QVT_MUST_CHECK qvt_status sqlite_stamps_read(struct sqlite_stamps *stamps, const struct sqlite_file *file,
                                             bool *is_log_foreign, qvt_error *error);

/* Writes a new stamp in the open transaction, if one is due. Pass a copy of the stamps, and keep it only if the
 * transaction commits. */
QVT_MUST_CHECK qvt_status sqlite_stamps_write(struct sqlite_stamps *stamps, const struct sqlite_file *file,
                                              qvt_error *error);

/* Call this after each checkpoint, even a failed one. */
void sqlite_stamps_note_checkpoint(struct sqlite_stamps *stamps, bool has_succeeded);

/* Whether neither the file nor its log has a stamp. That is so if they were stored by 0.9.0 or earlier. */
bool sqlite_stamps_are_missing(const struct sqlite_stamps *stamps);

/* Whether the file had a stamp, and now has neither of the two. False if the file cannot be read. */
bool sqlite_stamps_are_gone(const struct sqlite_stamps *stamps, const struct sqlite_file *file);

#endif
