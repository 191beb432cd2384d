/* A log leaves the file with all of its rows, in one transaction. */
#include <stdlib.h>

#include "base/check.h"
#include "server/store/sqlite/base.h"

struct forget_job {
    struct sqlite_job base;
    struct sqlite_cluster *cluster;
    struct position seen;
    store_on_head on_head;
    void *data;
    struct sqlite_row row;
};

static qvt_status run(struct sqlite_job *base, struct sqlite_file *file, qvt_error *error)
{
    struct forget_job *job = (struct forget_job *)(void *)base;
    QVT_TRY(sqlite_find_log(file, job->cluster->local.name, &job->row, error));
    if (job->row.id == 0 || !position_equal(&job->row.head, &job->seen)) {
        return QVT_OK;
    }
    sqlite3_stmt *records = sqlite_file_statement(file, STATEMENT_FORGET_RECORDS);
    (void)sqlite3_bind_int64(records, 1, job->row.id);
    QVT_TRY(sqlite_file_run(file, records, error));
    sqlite3_stmt *appends = sqlite_file_statement(file, STATEMENT_FORGET_APPENDS);
    (void)sqlite3_bind_int64(appends, 1, sqlite_change_id(&job->row, 0));
    (void)sqlite3_bind_int64(appends, 2, sqlite_change_id(&job->row, UINT64_MAX));
    QVT_TRY(sqlite_file_run(file, appends, error));
    sqlite3_stmt *log = sqlite_file_statement(file, STATEMENT_FORGET_LOG);
    (void)sqlite3_bind_int64(log, 1, job->row.id);
    QVT_TRY(sqlite_file_run(file, log, error));
    job->row.head = (struct position){.revision = 0};
    return QVT_OK;
}

static void finish(struct sqlite_job *base, qvt_status status, const qvt_error *error)
{
    struct forget_job *job = (struct forget_job *)(void *)base;
    (void)error;
    if (status == QVT_OK && job->row.head.revision == 0) {
        sqlite_cluster_forget(job->cluster);
    }
    job->on_head(job->data, status, status == QVT_OK ? &job->row.head : NULL);
    free(job);
}

void sqlite_forget(struct store_log *log, const struct position *seen, store_on_head on_head, void *data)
{
    struct forget_job *job = malloc(sizeof *job);
    if (job == NULL) {
        on_head(data, QVT_NO_MEMORY, NULL);
        return;
    }
    *job = (struct forget_job){.base = {.writes = true, .run = run, .finish = finish},
                               .cluster = sqlite_cluster_of(log),
                               .seen = *seen,
                               .on_head = on_head,
                               .data = data};
    sqlite_submit(sqlite_store_of(log), &job->base);
}
