#include "storage.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include <sqlite3.h>

enum { BUSY_TIMEOUT_MS = 20000 };

/* With NORMAL, a commit survives the death of the process. With FULL, it would survive a power cut too. */
static const char setup_sql[] =
    "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
    "CREATE TABLE IF NOT EXISTS actors (type, id, term, etag, state, slot, remind_at, PRIMARY KEY (type, id))"
    " WITHOUT ROWID;"
    "CREATE INDEX IF NOT EXISTS reminders ON actors (type, slot) WHERE remind_at != 0;"
    "CREATE TABLE IF NOT EXISTS journal (type, id, term, silo, sender, number, outcome, time)";
static const char read_sql[] = "SELECT etag, state FROM actors WHERE type = ?1 AND id = ?2";
static const char write_sql[] = "INSERT INTO actors VALUES (?1, ?2, ?3, ?4 + 1, ?5, ?6, ?7) ON CONFLICT DO "
                                "UPDATE SET term = ?3, etag = ?4 + 1, state = ?5, remind_at = ?7 "
                                "WHERE etag = ?4 AND term <= ?3";
static const char list_sql[] =
    "SELECT id FROM actors INDEXED BY reminders WHERE type = ?1 AND slot = ?2 AND remind_at != 0";
static const char journal_sql[] =
    "INSERT INTO journal VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, strftime('%Y-%m-%d %H:%M:%f'))";

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static sqlite3 *database;
static sqlite3_stmt *reading, *writing, *listing, *journaling;

static bool succeeded(int code)
{
    bool is_fine = code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE;
    if (!is_fine) {
        fprintf(stderr, "storage: %s\n", sqlite3_errmsg(database));
    }
    return is_fine;
}

static bool run_sql(const char *sql)
{
    return succeeded(sqlite3_exec(database, sql, NULL, NULL, NULL));
}

static bool run_statement(sqlite3_stmt *statement)
{
    sqlite3_step(statement);
    return succeeded(sqlite3_reset(statement));
}

static void bind_actor(sqlite3_stmt *statement, const qvt_homed_actor *actor)
{
    sqlite3_bind_text(statement, 1, actor->actor_type, -1, SQLITE_STATIC);
    sqlite3_bind_text(statement, 2, actor->actor_id, -1, SQLITE_STATIC);
}

/* SQLite's own pauses grow to 100 ms, so a busy silo would keep the others from writing. */
static int wait_for_other_silo(void *data, int tries)
{
    (void)data;
    sqlite3_sleep(1);
    return tries < BUSY_TIMEOUT_MS;
}

/* SQLite does not wait by itself if two silos make the file at the same moment. */
static bool set_up_tables(void)
{
    int code, tries = 0;
    do {
        code = sqlite3_exec(database, setup_sql, NULL, NULL, NULL);
    } while (code == SQLITE_BUSY && wait_for_other_silo(NULL, tries++));
    return succeeded(code);
}

bool storage_open(const char *path, const char *silo_id)
{
    return succeeded(sqlite3_open(path, &database)) && set_up_tables() &&
           succeeded(sqlite3_busy_handler(database, wait_for_other_silo, NULL)) &&
           succeeded(sqlite3_prepare_v2(database, read_sql, -1, &reading, NULL)) &&
           succeeded(sqlite3_prepare_v2(database, write_sql, -1, &writing, NULL)) &&
           succeeded(sqlite3_prepare_v2(database, list_sql, -1, &listing, NULL)) &&
           succeeded(sqlite3_prepare_v2(database, journal_sql, -1, &journaling, NULL)) &&
           succeeded(sqlite3_bind_text(journaling, 4, silo_id, -1, SQLITE_STATIC));
}

void storage_close(void)
{
    sqlite3_finalize(reading);
    sqlite3_finalize(writing);
    sqlite3_finalize(listing);
    sqlite3_finalize(journaling);
    sqlite3_close(database);
}

static qvt_status copy_row(struct counter *counter)
{
    if (sqlite3_column_bytes(reading, 1) != sizeof counter->state) {
        return QVT_DATA_LOSS;
    }
    counter->etag = sqlite3_column_int64(reading, 0);
    memcpy(&counter->state, sqlite3_column_blob(reading, 1), sizeof counter->state);
    return QVT_OK;
}

qvt_status storage_read(const qvt_homed_actor *actor, struct counter *counter)
{
    pthread_mutex_lock(&lock);
    bind_actor(reading, actor);
    qvt_status status = QVT_OK;
    if (sqlite3_step(reading) == SQLITE_ROW) {
        status = copy_row(counter);
    }
    bool is_read = succeeded(sqlite3_reset(reading));
    pthread_mutex_unlock(&lock);
    return is_read ? status : QVT_UNAVAILABLE;
}

static bool add_to_journal(const qvt_homed_actor *actor, const struct request *request, const char *outcome)
{
    bind_actor(journaling, actor);
    sqlite3_bind_int64(journaling, 3, (int64_t)actor->term);
    sqlite3_bind_int(journaling, 5, request->sender);
    sqlite3_bind_int64(journaling, 6, request->number);
    sqlite3_bind_text(journaling, 7, outcome, -1, SQLITE_STATIC);
    return run_statement(journaling);
}

static qvt_status commit_counter(const qvt_homed_actor *actor, const struct counter *counter,
                                 const struct request *cause)
{
    bind_actor(writing, actor);
    sqlite3_bind_int64(writing, 3, (int64_t)actor->term);
    sqlite3_bind_int64(writing, 4, counter->etag);
    sqlite3_bind_blob(writing, 5, &counter->state, sizeof counter->state, SQLITE_STATIC);
    sqlite3_bind_int64(writing, 6, qvt_homed_slot(actor->actor_type, actor->actor_id));
    sqlite3_bind_int64(writing, 7, counter->state.remind_at_ms);

    if (run_sql("BEGIN IMMEDIATE") && run_statement(writing)) {
        bool is_written = sqlite3_changes(database) == 1;
        bool is_journaled = true;
        if (cause != NULL) {
            is_journaled = add_to_journal(actor, cause, is_written ? "counted" : "refused");
        }
        if (is_journaled && run_sql("COMMIT")) {
            return is_written ? QVT_OK : QVT_ABORTED;
        }
    }

    sqlite3_exec(database, "ROLLBACK", NULL, NULL, NULL);
    return QVT_UNAVAILABLE;
}

qvt_status storage_write(const qvt_homed_actor *actor, struct counter *counter, const struct request *cause)
{
    pthread_mutex_lock(&lock);
    qvt_status status = commit_counter(actor, counter, cause);
    pthread_mutex_unlock(&lock);

    if (status == QVT_OK) {
        counter->etag++;
    }
    return status;
}

qvt_status storage_list_reminders(const char *actor_type, uint32_t slot,
                                  qvt_status (*wake)(void *data, const char *actor_type, const char *actor_id),
                                  void *data)
{
    qvt_status status = QVT_OK;
    pthread_mutex_lock(&lock);
    sqlite3_bind_text(listing, 1, actor_type, -1, SQLITE_STATIC);
    sqlite3_bind_int64(listing, 2, slot);
    while (status == QVT_OK && sqlite3_step(listing) == SQLITE_ROW) {
        status = wake(data, actor_type, (const char *)sqlite3_column_text(listing, 0));
    }
    bool is_read = succeeded(sqlite3_reset(listing));
    pthread_mutex_unlock(&lock);
    return is_read ? status : QVT_UNAVAILABLE;
}

qvt_status storage_record_ignored(const qvt_homed_actor *actor, const struct request *request)
{
    pthread_mutex_lock(&lock);
    bool is_journaled = add_to_journal(actor, request, "ignored");
    pthread_mutex_unlock(&lock);
    return is_journaled ? QVT_OK : QVT_UNAVAILABLE;
}
