/* Decides when the write-ahead log moves into the database file.
 *
 * After a crash, the log stays on the disk. If somebody then restores a backup that equals the file, the log applies to
 * the backup too. So the store empties the log early: before it answers an operator's decision, and after three ticks
 * that find the connection free. A disk that is never idle gets no checkpoints from ticks, which would slow it further.
 *
 * A long log also gets a checkpoint. That one leaves the log's room on the disk, because more writes will follow, and a
 * sync costs more if the file has grown. So the store then also waits more ticks before it empties the log.
 *
 * If a checkpoint fails, the log still has all data. The store tries again after more ticks or more pages. */
#include <stdlib.h>

#include "server/store/sqlite/base.h"

enum { CHECKPOINT_TICKS = 3, CHECKPOINT_TICKS_UNDER_LOAD = 8 };

/* A file that grows also needs room for the records of the file system. */
enum { CHECKPOINT_SLACK_BYTES = 64 << 10 };

/* A checkpoint that fails even with the reserve would use up the room that later writes need. One that succeeds lets
 * the log give back more than the file takes. */
static bool free_room_for_checkpoint(struct sqlite_store *store)
{
    const int64_t growth = sqlite_file_pending_growth(&store->file);
    return growth >= 0 && growth <= store->reserve.bytes &&
           sqlite_reserve_free(&store->reserve, &store->file, growth + CHECKPOINT_SLACK_BYTES);
}

bool sqlite_checkpoint(struct sqlite_store *store, int mode)
{
    qvt_status status = sqlite_file_checkpoint(&store->file, mode);
    if (status == QVT_RESOURCE_EXHAUSTED && free_room_for_checkpoint(store)) {
        mode = SQLITE_CHECKPOINT_TRUNCATE;
        status = sqlite_file_checkpoint(&store->file, mode);
    }

    const bool has_succeeded = status == QVT_OK;
    sqlite_stamps_note_checkpoint(&store->stamps, has_succeeded);
    store->idle_ticks = 0;
    store->is_under_load = mode == SQLITE_CHECKPOINT_PASSIVE;
    return has_succeeded;
}

/* ---- ticks ---- */

static qvt_status run_nothing(struct sqlite_job *job, struct sqlite_file *file, qvt_error *error)
{
    (void)job;
    (void)file;
    (void)error;
    return QVT_OK;
}

static qvt_status run_due_checkpoint(struct sqlite_job *job, struct sqlite_file *file, qvt_error *error)
{
    (void)file;
    (void)error;
    (void)sqlite_checkpoint(LIST_ENTRY(job, struct sqlite_store, tick), SQLITE_CHECKPOINT_TRUNCATE);
    return QVT_OK;
}

/* The job is a part of the store, so there is nothing to free. */
static void finish_tick(struct sqlite_job *job, qvt_status status, const qvt_error *error)
{
    (void)job;
    (void)status;
    (void)error;
}

/* Even a job that does nothing begins with the check of the files. */
void sqlite_tick(struct sqlite_store *store)
{
    const bool needs_stamp = sqlite_stamps_are_missing(&store->stamps);
    if (needs_stamp || !store->file.is_log_empty) {
        store->idle_ticks++;
    }

    store->tick = (struct sqlite_job){.run = run_nothing, .finish = finish_tick};
    if (store->idle_ticks >= (store->is_under_load ? CHECKPOINT_TICKS_UNDER_LOAD : CHECKPOINT_TICKS)) {
        store->tick.run = run_due_checkpoint;
    } else if (store->idle_ticks == CHECKPOINT_TICKS - 1) {
        /* An empty transaction gives a file of an earlier release its first stamp, in time for the checkpoint. */
        store->tick.writes = needs_stamp;
    }
    sqlite_submit(store, &store->tick);
}

/* ---- decisions of operators ---- */

struct decision_job {
    struct sqlite_job base;
    struct sqlite_store *store;
    store_on_replicated on_done;
    void *data;
};

static qvt_status run_decision(struct sqlite_job *base, struct sqlite_file *file, qvt_error *error)
{
    const struct decision_job *job = (struct decision_job *)(void *)base;
    (void)error;
    if (!file->is_log_empty && !job->store->may_not_write) {
        (void)sqlite_checkpoint(job->store, SQLITE_CHECKPOINT_TRUNCATE);
    }
    return QVT_OK;
}

/* The job fails only if the store has given its file up since the decision was committed. */
static void finish_decision(struct sqlite_job *base, qvt_status status, const qvt_error *error)
{
    struct decision_job *job = (struct decision_job *)(void *)base;
    if (status == QVT_OK) {
        job->on_done(job->data, NULL);
    } else {
        qvt_error doubt;
        (void)qvt_error_set(&doubt, QVT_UNAVAILABLE, "UNCERTAIN",
                            "the write is in effect, but a restart may lose it, because %s", error->message);
        job->on_done(job->data, &doubt);
    }
    free(job);
}

void sqlite_wait_for_checkpoint(struct store_log *log, store_on_replicated on_done, void *data)
{
    struct decision_job *job = malloc(sizeof *job);
    if (job == NULL) {
        on_done(data, &(qvt_error){.status = QVT_NO_MEMORY, .message = "the store is out of memory"});
        return;
    }

    *job = (struct decision_job){.base = {.run = run_decision, .finish = finish_decision},
                                 .store = sqlite_store_of(log),
                                 .on_done = on_done,
                                 .data = data};
    sqlite_submit(job->store, &job->base);
}
