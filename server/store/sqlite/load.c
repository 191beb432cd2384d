#include <stdlib.h>

#include "base/check.h"
#include "server/store/sqlite/base.h"

/* Everything is built on the pool, where nobody else has seen it yet, and handed over on the loop. */
struct load_job {
    struct sqlite_job base;
    struct store_log *log;
    store_on_load on_load;
    void *data;
    struct sqlite_row row;
    struct changes history;
    struct images records;
    struct image **list; /* of the records */
};

static qvt_status no_memory(qvt_error *error)
{
    return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
}

/* The history must lead to the head without a gap. */
static bool is_whole(const struct load_job *job)
{
    const struct changes *history = &job->history;
    for (size_t i = 1; i < history->count; i++) {
        if (history->items[i]->previous_token != history->items[i - 1]->position.token) {
            return false;
        }
    }
    return history->count > 0 && position_equal(&history->items[history->count - 1]->position, &job->row.head);
}

/* Columns: kind, key, field, revision, time_us, value. */
static qvt_status read_record(struct load_job *job, sqlite3_stmt *row)
{
    struct image_origin origin = {(uint64_t)sqlite3_column_int64(row, 3), sqlite3_column_int64(row, 4)};
    struct image *image = NULL;
    QVT_TRY(image_new(&image, (uint32_t)sqlite3_column_int64(row, 0), (uint32_t)sqlite3_column_int64(row, 2),
                      sqlite_file_column(row, 1), sqlite_file_column(row, 5), origin));
    qvt_status status = images_put(&job->records, image);
    image_unref(image);
    return status;
}

static qvt_status read_records(struct load_job *job, const struct sqlite_file *file, qvt_error *error)
{
    sqlite3_stmt *row = sqlite_file_statement(file, STATEMENT_LOAD_RECORDS);
    qvt_status status = QVT_OK;
    (void)sqlite3_bind_int64(row, 1, job->row.id);
    while (sqlite_file_next(file, row, &status, error)) {
        if (read_record(job, row) != QVT_OK) {
            (void)sqlite3_reset(row);
            return no_memory(error);
        }
    }
    return status;
}

static qvt_status run(struct sqlite_job *base, struct sqlite_file *file, qvt_error *error)
{
    struct load_job *job = (struct load_job *)(void *)base;
    const char *name = local_log_of(job->log)->cluster->name;
    QVT_TRY(sqlite_find_log(file, name, &job->row, error));
    if (job->row.id != 0) {
        QVT_TRY(sqlite_read_changes(file, &job->row, &job->history, error));
        if (!is_whole(job)) {
            return qvt_error_set(error, QVT_DATA_LOSS, NULL, "%s: the history of cluster %s does not lead to its head",
                                 file->path, name);
        }
        QVT_TRY(read_records(job, file, error));
    }
    for (size_t i = 0; i < job->history.count; i++) {
        if (change_apply(job->history.items[i], &job->records) != QVT_OK) {
            return no_memory(error);
        }
    }
    job->list = malloc((job->records.table.count + 1) * sizeof(struct image *));
    if (job->list == NULL) {
        return no_memory(error);
    }
    images_list(&job->records, job->list);
    return QVT_OK;
}

static void finish(struct sqlite_job *base, qvt_status status, const qvt_error *error)
{
    struct load_job *job = (struct load_job *)(void *)base;
    qvt_error failure;
    if (status == QVT_OK) {
        struct sqlite_cluster *cluster = sqlite_cluster_of(job->log);
        if (!cluster->known) {
            sqlite_cluster_keep(cluster, job->history.items, job->history.count);
        }
        status = local_load(job->log, &job->records);
        error = status == QVT_OK ? NULL : &failure;
        (void)no_memory(&failure);
    }
    struct store_snapshot snapshot = {
        .head = job->row.head,
        .records = job->list,
        .record_count = job->records.table.count,
        .history = job->history.items,
        .history_count = job->history.count,
    };
    job->on_load(job->data, status, status == QVT_OK ? &snapshot : NULL, error);
    free(job->list);
    images_deinit(&job->records);
    changes_clear(&job->history);
    free(job);
}

void sqlite_load(struct store_log *log, store_on_load on_load, void *data)
{
    struct load_job *job = malloc(sizeof *job);
    if (job == NULL) {
        on_load(data, QVT_NO_MEMORY, NULL, NULL);
        return;
    }
    *job = (struct load_job){.base = {.run = run, .finish = finish}, .log = log, .on_load = on_load, .data = data};
    sqlite_submit(sqlite_store_of(log), &job->base);
}
