#include <stdlib.h>

#include "base/check.h"
#include "base/wire.h"
#include "server/store/sqlite/base.h"

/* If the history is longer than it should be, an append drops the changes that it adds and so many more. */
#define LEAVE_MAX 1000u
#define APPEND_CHANGES 1u /* field of the row: the changes, one after the other */

/* The append is borrowed until the answer: the pool reads only what never changes in it. */
struct append_job {
    struct sqlite_job base;
    struct store_log *log;
    struct sqlite_cluster *cluster;
    const struct store_append *append;
    store_on_append on_append;
    void *data;
    struct sqlite_row row;
    struct changes learned; /* what the file kept, where that was not known */
    struct buf change;
    struct buf encoded;
    bool conflict;
};

static void bind_head(sqlite3_stmt *statement, const struct position *head, uint64_t kept_from)
{
    (void)sqlite3_bind_text(statement, 1, head->store_id, -1, SQLITE_STATIC);
    (void)sqlite3_bind_int64(statement, 2, (sqlite3_int64)head->revision);
    (void)sqlite3_bind_int64(statement, 3, (sqlite3_int64)head->token);
    (void)sqlite3_bind_int64(statement, 4, (sqlite3_int64)kept_from);
}

static qvt_status add_log(struct append_job *job, const struct sqlite_file *file, const struct position *head,
                          qvt_error *error)
{
    sqlite3_stmt *statement = sqlite_file_statement(file, STATEMENT_ADD_LOG);
    job->row.base = job->append->changes[0]->position.revision - 1;
    bind_head(statement, head, job->row.kept_from);
    (void)sqlite3_bind_text(statement, 5, job->cluster->local.name, -1, SQLITE_STATIC);
    (void)sqlite3_bind_int64(statement, 6, (sqlite3_int64)job->row.base);
    QVT_TRY(sqlite_file_run(file, statement, error));
    job->row.id = sqlite3_last_insert_rowid(file->db);
    return QVT_OK;
}

static qvt_status put_head(struct append_job *job, const struct sqlite_file *file, qvt_error *error)
{
    const struct position *head = &job->append->changes[job->append->change_count - 1]->position;
    if (job->row.id == 0) {
        QVT_TRY(add_log(job, file, head, error));
    } else {
        sqlite3_stmt *statement = sqlite_file_statement(file, STATEMENT_MOVE_HEAD);
        bind_head(statement, head, job->row.kept_from);
        (void)sqlite3_bind_int64(statement, 5, job->row.id);
        QVT_TRY(sqlite_file_run(file, statement, error));
    }
    if (job->row.id > SQLITE_LOGS_MAX || head->revision - job->row.base > SQLITE_CHANGES_MAX) {
        return qvt_error_set(error, QVT_RESOURCE_EXHAUSTED, NULL, "%s cannot number more changes", file->path);
    }
    return QVT_OK;
}

static qvt_status put_record(const struct append_job *job, const struct sqlite_file *file, const struct image *image,
                             qvt_error *error)
{
    sqlite3_stmt *statement = sqlite_file_statement(file, STATEMENT_PUT_RECORD);
    (void)sqlite3_bind_int64(statement, 1, job->row.id);
    (void)sqlite3_bind_int64(statement, 2, image_kind(image));
    sqlite_file_bind(statement, 3, image_key(image));
    (void)sqlite3_bind_int64(statement, 4, image_field(image));
    (void)sqlite3_bind_int64(statement, 5, (sqlite3_int64)image_origin(image).revision);
    (void)sqlite3_bind_int64(statement, 6, image_origin(image).time_us);
    sqlite_file_bind(statement, 7, image_value(image));
    return sqlite_file_run(file, statement, error);
}

static qvt_status delete_record(const struct append_job *job, const struct sqlite_file *file,
                                const struct change_key *gone, qvt_error *error)
{
    sqlite3_stmt *statement = sqlite_file_statement(file, STATEMENT_DELETE_RECORD);
    (void)sqlite3_bind_int64(statement, 1, job->row.id);
    (void)sqlite3_bind_int64(statement, 2, gone->kind);
    sqlite_file_bind(statement, 3, gone->key);
    return sqlite_file_run(file, statement, error);
}

/* Writes the change's records, except those that a later change of the history puts or deletes again. */
static qvt_status settle_change(const struct append_job *job, const struct sqlite_file *file,
                                const struct change *change, qvt_error *error)
{
    const struct images *newest = &job->cluster->newest;
    for (size_t i = 0; i < change->put_count; i++) {
        const struct image *image = change->puts[i];
        if (images_find(newest, image_kind(image), image_key(image)) == image) {
            QVT_TRY(put_record(job, file, image, error));
        }
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        const struct change_key *gone = &change->deletes[i];
        if (images_find(newest, gone->kind, gone->key) == NULL) {
            QVT_TRY(delete_record(job, file, gone, error));
        }
    }
    return QVT_OK;
}

/* The changes before keep_from leave the history, but none that this transaction adds. */
static qvt_status settle(struct append_job *job, const struct sqlite_file *file, qvt_error *error)
{
    const struct history *history = &job->cluster->history;
    size_t most = job->append->change_count + LEAVE_MAX;
    uint64_t end = history->first_revision + (history->count < most ? history->count : most);
    end = end < job->append->keep_from ? end : job->append->keep_from;
    bool begun = job->row.kept_from > history->first_revision; /* by another append in this transaction */
    for (uint64_t revision = begun ? job->row.kept_from : history->first_revision; revision < end; revision++) {
        QVT_TRY(settle_change(job, file, history_at(history, revision), error));
        job->row.kept_from = revision + 1;
    }
    return QVT_OK;
}

static qvt_status put_append(struct append_job *job, const struct sqlite_file *file, qvt_error *error)
{
    qvt_status status = QVT_OK;
    for (size_t i = 0; status == QVT_OK && i < job->append->change_count; i++) {
        buf_clear(&job->change);
        status = change_encode(job->append->changes[i], CHANGE_FOR_STORE, &job->change);
        if (status == QVT_OK) {
            status = wire_put_bytes(&job->encoded, APPEND_CHANGES, buf_slice(&job->change));
        }
    }
    if (status != QVT_OK) {
        return qvt_error_set(error, status, NULL, "the store is out of memory");
    }
    sqlite3_stmt *statement = sqlite_file_statement(file, STATEMENT_PUT_APPEND);
    uint64_t first = job->append->changes[0]->position.revision;
    (void)sqlite3_bind_int64(statement, 1, sqlite_change_id(&job->row, first));
    sqlite_file_bind(statement, 2, buf_slice(&job->encoded));
    return sqlite_file_run(file, statement, error);
}

/* Deletes the rows whose changes have all left the history. */
static qvt_status trim(const struct append_job *job, const struct sqlite_file *file, qvt_error *error)
{
    sqlite3_stmt *statement = sqlite_file_statement(file, STATEMENT_TRIM_APPENDS);
    (void)sqlite3_bind_int64(statement, 1, sqlite_change_id(&job->row, 0));
    (void)sqlite3_bind_int64(statement, 2, sqlite_change_id(&job->row, job->row.kept_from));
    return sqlite_file_run(file, statement, error);
}

static qvt_status run(struct sqlite_job *base, struct sqlite_file *file, qvt_error *error)
{
    struct append_job *job = (struct append_job *)(void *)base;
    QVT_TRY(sqlite_find_log(file, job->cluster->local.name, &job->row, error));
    if (!job->cluster->known) {
        QVT_TRY(sqlite_read_changes(file, &job->row, &job->learned, error));
    }
    if (!position_equal(&job->row.head, job->append->expected)) {
        job->conflict = true;
        return QVT_OK;
    }
    uint64_t kept_from = job->row.kept_from;
    QVT_TRY(settle(job, file, error));
    QVT_TRY(put_head(job, file, error));
    QVT_TRY(put_append(job, file, error));
    return job->row.kept_from == kept_from ? QVT_OK : trim(job, file, error);
}

/* ---- back on the loop ---- */

static void drop_images(struct images *newest, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        const struct image *image = change->puts[i];
        if (images_find(newest, image_kind(image), image_key(image)) == image) {
            images_remove(newest, image_kind(image), image_key(image));
        }
    }
}

static void note_kept(const struct append_job *job)
{
    struct sqlite_cluster *cluster = job->cluster;
    struct history *history = &cluster->history;
    if (!cluster->known) {
        sqlite_cluster_keep(cluster, job->learned.items, job->learned.count);
    }
    if (cluster->known && !job->conflict) {
        sqlite_cluster_keep(cluster, job->append->changes, job->append->change_count);
        while (history->count > 0 && history->first_revision < job->row.kept_from) {
            drop_images(&cluster->newest, history_at(history, history->first_revision));
            history_drop_oldest(history);
        }
    }
}

/* While the append is under way, nobody is told that a lease was renewed that it ends. */
static void hold_lapsed(const struct append_job *job, bool held)
{
    for (size_t i = 0; i < job->append->lapsed_count; i++) {
        leases_hold(job->log->leases, job->append->lapsed[i], held);
    }
}

static void finish(struct sqlite_job *base, qvt_status status, const qvt_error *error)
{
    struct append_job *job = (struct append_job *)(void *)base;
    hold_lapsed(job, false);
    if (status != QVT_OK) {
        job->on_append(job->data, STORE_FAILED, NULL, 0, error);
    } else {
        note_kept(job);
        if (job->conflict) {
            local_refuse(&job->cluster->history, job->append, job->on_append, job->data);
        } else {
            local_commit(job->log, job->append, job->on_append, job->data);
        }
    }
    changes_clear(&job->learned);
    buf_deinit(&job->change);
    buf_deinit(&job->encoded);
    free(job);
}

void sqlite_append(struct store_log *log, const struct store_append *append, store_on_append on_append, void *data)
{
    if (!local_is_met(log, append)) {
        on_append(data, STORE_UNMET, NULL, 0, NULL);
        return;
    }
    struct append_job *job = malloc(sizeof *job);
    if (job == NULL || leases_reserve(log->leases, append->grant_count) != QVT_OK) {
        free(job);
        local_fail(on_append, data);
        return;
    }
    *job = (struct append_job){.base = {.writes = true, .run = run, .finish = finish},
                               .log = log,
                               .cluster = sqlite_cluster_of(log),
                               .append = append,
                               .on_append = on_append,
                               .data = data};
    hold_lapsed(job, true);
    sqlite_submit(sqlite_store_of(log), &job->base);
}
