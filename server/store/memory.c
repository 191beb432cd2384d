/* The store that keeps everything in memory, and loses it when the process ends.
 *
 * Every call answers before it returns. An append checks the head and the leases, reserves all the memory that it
 * needs, and only then applies its changes. So it fails only with a conflict, an unmet condition or NO_MEMORY, and
 * then it has changed nothing. */
#include "server/store/memory.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/store/local.h"

struct memory_cluster {
    struct local_cluster local;
    struct position head;
    struct images records;
    struct history history; /* the changes that made the records */
    struct table deleted;   /* images that the deletion of the cluster has left for free_next_records */
    size_t cursor;          /* the images of `deleted` before this cursor are freed */
};

struct memory_store {
    struct store base;
    struct table clusters;
};

static struct memory_cluster *cluster_of(struct store_log *log)
{
    return (struct memory_cluster *)(void *)local_log_of(log)->cluster;
}

static bool free_deleted_records(struct memory_cluster *cluster, size_t count)
{
    while (count-- > 0) {
        struct image *image = table_next(&cluster->deleted, &cluster->cursor);
        if (image == NULL) {
            table_deinit(&cluster->deleted);
            cluster->cursor = 0;
            return true;
        }
        image_unref(image);
    }
    return false;
}

static bool free_next_records(struct store_log *log, size_t count)
{
    return free_deleted_records(cluster_of(log), count);
}

static void free_cluster(struct memory_cluster *cluster)
{
    (void)free_deleted_records(cluster, SIZE_MAX);
    images_deinit(&cluster->records);
    history_deinit(&cluster->history);
    local_free_cluster(&cluster->local);
}

static void close_store(struct store *base, void (*on_closed)(void *data), void *data)
{
    struct memory_store *store = (struct memory_store *)(void *)base;
    while (store->clusters.count > 0) {
        struct memory_cluster *cluster;
        /* A removal may move a cluster behind the cursor. The next round finds it. */
        for (size_t cursor = 0; (cluster = table_next(&store->clusters, &cursor)) != NULL;) {
            free_cluster(cluster);
        }
    }

    table_deinit(&store->clusters);
    free(store);
    if (on_closed != NULL) {
        on_closed(data);
    }
}

static void list_clusters(struct store *base, store_on_list on_list, void *data)
{
    const struct table *clusters = &((struct memory_store *)(void *)base)->clusters;
    const struct memory_cluster *cluster;
    size_t count = 0;
    const char **names = malloc((clusters->count + 1) * sizeof(char *));
    if (names == NULL) {
        on_list(data, QVT_NO_MEMORY, NULL, 0, NULL);
        return;
    }

    for (size_t cursor = 0; (cluster = table_next(clusters, &cursor)) != NULL;) {
        if (cluster->head.revision > 0) {
            names[count++] = cluster->local.name;
        }
    }

    on_list(data, QVT_OK, names, count, NULL);
    free(names);
}

static qvt_status open_log(struct store *base, const char *name, struct store_log **out)
{
    struct memory_store *store = (struct memory_store *)(void *)base;
    return local_open_log(base, &store->clusters, sizeof(struct memory_cluster), name, out);
}

static void close_log(struct store_log *log)
{
    struct memory_cluster *cluster = cluster_of(log);
    if (local_close_log(log) && cluster->head.revision == 0) {
        free_cluster(cluster);
    }
}

static void load(struct store_log *log, store_on_load on_load, void *data)
{
    const struct memory_cluster *cluster = cluster_of(log);
    struct changes history = {.count = 0};
    struct image **records = malloc((cluster->records.table.count + 1) * sizeof(struct image *));
    qvt_status status = QVT_NO_MEMORY;
    if (records != NULL) {
        status = local_load(log, &cluster->records);
    }
    if (status == QVT_OK) {
        images_list(&cluster->records, records);
        status = changes_copy(&history, &cluster->history, cluster->history.first_revision);
    }

    struct store_snapshot snapshot = {
        .head = cluster->head,
        .records = records,
        .record_count = cluster->records.table.count,
        .history = history.items,
        .history_count = history.count,
    };
    on_load(data, status, status == QVT_OK ? &snapshot : NULL, NULL);

    changes_clear(&history);
    free(records);
}

static qvt_status reserve(struct memory_cluster *cluster, const struct store_append *append)
{
    size_t puts = 0;
    for (size_t i = 0; i < append->change_count; i++) {
        puts += append->changes[i]->put_count;
    }
    QVT_TRY(history_reserve(&cluster->history, append->change_count));
    QVT_TRY(table_reserve(&cluster->records.table, puts));
    return leases_reserve(&cluster->local.leases, append->grant_count);
}

static void append_changes(struct store_log *log, const struct store_append *append, store_on_append on_append,
                           void *data)
{
    struct memory_cluster *cluster = cluster_of(log);
    if (!position_equal(append->expected, &cluster->head)) {
        local_refuse(&cluster->history, append, on_append, data);
        return;
    }
    if (!local_is_met(log, append)) {
        on_append(data, STORE_UNMET, NULL, 0, NULL);
        return;
    }

    if (reserve(cluster, append) != QVT_OK) {
        local_fail(on_append, data);
        return;
    }

    for (size_t i = 0; i < append->change_count; i++) {
        if (change_deletes_all(append->changes[i]) && cluster->deleted.count == 0) {
            table_deinit(&cluster->deleted);
            cluster->deleted = cluster->records.table;
            cluster->records.table = (struct table){.count = 0};
        }
        qvt_status status = change_apply(append->changes[i], &cluster->records);
        QVT_ASSERT(status == QVT_OK);
        history_push(&cluster->history, append->changes[i], HISTORY_UNDATED);
        cluster->head = append->changes[i]->position;
    }
    history_drop_below(&cluster->history, append->keep_from);

    local_commit(log, append, on_append, data);
}

/* Only for tests, which treat this store as shared. */
static void head(struct store_log *log, store_on_head on_head, void *data)
{
    on_head(data, QVT_OK, &cluster_of(log)->head);
}

static void forget(struct store_log *log, const struct position *seen, store_on_head on_head, void *data)
{
    struct memory_cluster *cluster = cluster_of(log);
    if (position_equal(seen, &cluster->head)) {
        images_deinit(&cluster->records);
        history_deinit(&cluster->history);
        cluster->head = (struct position){.revision = 0};
    }
    on_head(data, QVT_OK, &cluster->head);
}

static const struct store_ops memory_ops = {
    .close = close_store,
    .list = list_clusters,
    .open_log = open_log,
    .close_log = close_log,
    .load = load,
    .append = append_changes,
    .head = head,
    .forget = forget,
    .free_some = free_next_records,
    .leases = &local_lease_ops,
    .publish = local_publish,
    .collect = local_collect,
};

qvt_status store_memory_new(struct store **out, const struct clock *clock)
{
    struct memory_store *store = calloc(1, sizeof *store);
    if (store == NULL) {
        return QVT_NO_MEMORY;
    }
    store->base = (struct store){.ops = &memory_ops, .clock = clock, .began_us = clock_monotonic_us(clock)};
    *out = &store->base;
    return QVT_OK;
}
