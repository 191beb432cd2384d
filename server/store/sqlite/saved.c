/* The saved parts of each cluster, in the table `saved`.
 *
 * The first save creates the table, so a file without it opens even on a full disk. In a file stored by 0.6.0 or
 * earlier, another cluster may have got the id of a deleted one. So each row also names its history. */
#include <stdlib.h>

#include "base/wire.h"
#include "server/store/sqlite/base.h"

/* A row's id has the log's id in its high 32 bits, and the part's number in the low ones. So the table needs no index,
 * which would cost each save another page. ?1 is the cluster's name, ?2 the part's number, and ?3 the part. */
#define OF_CLUSTER " logs.name = ?1 AND logs.kind = 0"
#define FROM_PARTS                                                                                                     \
    " FROM logs, saved WHERE saved.id BETWEEN (logs.id << 32) + ?2 AND (logs.id << 32) + 0xffffffff AND" OF_CLUSTER

static const char create_sql[] =
    "CREATE TABLE IF NOT EXISTS saved (id INTEGER PRIMARY KEY, store_id TEXT NOT NULL, part BLOB NOT NULL) STRICT";
static const char put_sql[] = "INSERT INTO saved SELECT (id << 32) + ?2, store_id, ?3 FROM logs WHERE" OF_CLUSTER;
static const char read_sql[] = "SELECT part" FROM_PARTS " AND saved.store_id = logs.store_id ORDER BY saved.id";
static const char drop_sql[] = "DELETE FROM saved WHERE id IN (SELECT saved.id" FROM_PARTS ")";
static const char drop_orphans_sql[] = "DELETE FROM saved WHERE store_id NOT IN (SELECT store_id FROM logs)";

static qvt_status prepare_for_part(const struct sqlite_file *file, const char *sql, const char *cluster,
                                   uint32_t number, sqlite3_stmt **out, qvt_error *error)
{
    QVT_TRY(sqlite_file_prepare(file, sql, out, error));
    (void)sqlite3_bind_text(*out, 1, cluster, -1, SQLITE_STATIC);
    (void)sqlite3_bind_int64(*out, 2, number);
    return QVT_OK;
}

static qvt_status run_and_finalize(const struct sqlite_file *file, sqlite3_stmt *statement, qvt_error *error)
{
    const qvt_status status = sqlite_file_run(file, statement, error);
    (void)sqlite3_finalize(statement);
    return status;
}

/* ---- deleting ---- */

qvt_status sqlite_drop_parts(const struct sqlite_file *file, const char *cluster, uint32_t first, qvt_error *error)
{
    if (!sqlite_file_has_table(file, "saved")) {
        return QVT_OK;
    }

    sqlite3_stmt *statement;
    QVT_TRY(prepare_for_part(file, drop_sql, cluster, first, &statement, error));
    return run_and_finalize(file, statement, error);
}

void sqlite_drop_orphaned_parts(const struct sqlite_file *file)
{
    sqlite3_stmt *statement;
    if (sqlite_file_has_table(file, "saved") &&
        sqlite_file_prepare(file, drop_orphans_sql, &statement, NULL) == QVT_OK) {
        (void)run_and_finalize(file, statement, NULL);
    }
}

/* ---- saving ---- */

struct save_job {
    struct sqlite_job base;
    const char *cluster;
    uint32_t number;
    struct buf part;
    store_on_saved on_saved;
    void *data;
};

static qvt_status run_save(struct sqlite_job *base, struct sqlite_file *file, qvt_error *error)
{
    const struct save_job *job = (struct save_job *)(void *)base;
    sqlite3_stmt *statement;
    QVT_TRY(sqlite_file_prepare(file, create_sql, &statement, error));
    QVT_TRY(run_and_finalize(file, statement, error));
    QVT_TRY(sqlite_drop_parts(file, job->cluster, job->number, error));

    QVT_TRY(prepare_for_part(file, put_sql, job->cluster, job->number, &statement, error));
    sqlite_file_bind(statement, 3, buf_slice(&job->part));
    return run_and_finalize(file, statement, error);
}

static void finish_save(struct sqlite_job *base, qvt_status status, const qvt_error *error)
{
    struct save_job *job = (struct save_job *)(void *)base;
    job->on_saved(job->data, status, error == NULL ? "" : error->message);
    buf_deinit(&job->part);
    free(job);
}

void sqlite_save(struct store_log *log, uint32_t number, qvt_slice part, store_on_saved on_saved, void *data)
{
    struct save_job *job = malloc(sizeof *job);
    if (job == NULL) {
        on_saved(data, QVT_NO_MEMORY, "");
        return;
    }

    *job = (struct save_job){.base = {.writes = true, .is_alone = true, .run = run_save, .finish = finish_save},
                             .cluster = local_log_of(log)->cluster->name,
                             .number = number,
                             .on_saved = on_saved,
                             .data = data};
    if (buf_append_slice(&job->part, part) != QVT_OK) {
        finish_save(&job->base, QVT_NO_MEMORY, NULL);
        return;
    }
    sqlite_submit(sqlite_store_of(log), &job->base);
}

/* ---- reading ---- */

struct read_job {
    struct sqlite_job base;
    const char *cluster;
    struct buf parts; /* each as a protobuf field, which gives it a length */
    size_t count;
    store_on_collect on_read;
    void *data;
};

static qvt_status run_read(struct sqlite_job *base, struct sqlite_file *file, qvt_error *error)
{
    struct read_job *job = (struct read_job *)(void *)base;
    if (!sqlite_file_has_table(file, "saved")) {
        return QVT_OK;
    }

    sqlite3_stmt *statement;
    QVT_TRY(prepare_for_part(file, read_sql, job->cluster, 0, &statement, error));

    qvt_status status = QVT_OK;
    while (status == QVT_OK && sqlite_file_next(file, statement, &status, error)) {
        status = wire_put_bytes(&job->parts, 1, sqlite_file_column(statement, 0));
        job->count++;
    }
    (void)sqlite3_finalize(statement);
    return status;
}

static void finish_read(struct sqlite_job *base, qvt_status status, const qvt_error *error)
{
    struct read_job *job = (struct read_job *)(void *)base;
    struct store_value *values = malloc((job->count + 1) * sizeof *values);
    (void)error;
    if (values == NULL) {
        status = QVT_NO_MEMORY;
    }

    qvt_slice rest = buf_slice(&job->parts);
    struct wire_field field;
    size_t count = 0;
    while (status == QVT_OK && wire_next(&rest, &field)) {
        values[count++] = (struct store_value){.replica = "", .value = field.bytes};
    }

    job->on_read(job->data, status, values, count);
    free(values);
    buf_deinit(&job->parts);
    free(job);
}

void sqlite_read_saved(struct store_log *log, store_on_collect on_read, void *data)
{
    struct read_job *job = malloc(sizeof *job);
    if (job == NULL) {
        on_read(data, QVT_NO_MEMORY, NULL, 0);
        return;
    }

    *job = (struct read_job){.base = {.run = run_read, .finish = finish_read},
                             .cluster = local_log_of(log)->cluster->name,
                             .on_read = on_read,
                             .data = data};
    sqlite_submit(sqlite_store_of(log), &job->base);
}
