/* The state of the local tracker: its clusters, their silos, and a ring of their last changes.
 *
 * local_cluster_put copies the new records, replaces the old ones, adds the change to the ring, and calls the
 * listeners. The ring drops its oldest changes when it is full. If a DEAD silo is due to be forgotten, a second change
 * deletes it.
 *
 * A put allocates everything before it changes anything, so NO_MEMORY leaves the cluster as it was. The child of a fork
 * does not use the clusters of its parent. */
#include "client/lib/local/cluster.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/entropy.h"
#include "base/minmax.h"
#include "client/lib/codec/field_tables.h"
#include "client/lib/core/fork_count.h"

const struct cluster_limits local_limits = CLUSTER_LIMITS_DEFAULT;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list clusters = {&clusters, &clusters};

void local_lock(void)
{
    QVT_ASSERT(pthread_mutex_lock(&lock) == 0);
}

void local_unlock(void)
{
    QVT_ASSERT(pthread_mutex_unlock(&lock) == 0);
}

/* Makes sure that the lock is free in the child of a fork, whichever thread held it. */
__attribute__((constructor)) static void on_load(void)
{
    (void)pthread_atfork(local_lock, local_unlock, local_unlock);
}

/* ---- silos ---- */

/* A deep copy of the info, with one reference. The caller sets the other members. NO_MEMORY. */
static qvt_status new_silo(struct local_silo **out, const qvt_silo_info *info)
{
    struct local_silo *silo = calloc(1, sizeof *silo);
    if (silo == NULL) {
        return QVT_NO_MEMORY;
    }

    silo->refs = 1;
    silo->info = *info;
    arena_init(&silo->arena, SIZE_MAX / 2);
    if (binder_copy(&silo->arena, &silo_fields, &silo->info) != QVT_OK) {
        local_silo_unref(silo);
        return QVT_NO_MEMORY;
    }

    *out = silo;
    return QVT_OK;
}

struct local_silo *local_silo_ref(struct local_silo *silo)
{
    silo->refs++;
    return silo;
}

void local_silo_unref(struct local_silo *silo)
{
    if (silo != NULL && --silo->refs == 0) {
        arena_deinit(&silo->arena);
        free(silo);
    }
}

/* ---- clusters ---- */

static struct local_cluster *find_cluster(const char *name)
{
    for (struct list *node = clusters.next; node != &clusters; node = node->next) {
        struct local_cluster *cluster = LIST_ENTRY(node, struct local_cluster, node);
        if (cluster->forks == fork_count() && strcmp(cluster->name, name) == 0) {
            return cluster;
        }
    }
    return NULL;
}

static struct local_cluster *new_cluster(const char *name)
{
    size_t size = strlen(name) + 1;
    struct local_cluster *cluster = calloc(1, sizeof *cluster + size);
    if (cluster != NULL) {
        memcpy(cluster->name, name, size);
        cluster->forks = fork_count();
        list_init(&cluster->listeners);
        list_push_back(&clusters, &cluster->node);
    }
    return cluster;
}

qvt_status local_cluster_open(struct local_cluster **out, const char *name)
{
    local_lock();
    struct local_cluster *cluster = find_cluster(name);
    if (cluster == NULL) {
        cluster = new_cluster(name);
    }
    if (cluster != NULL) {
        cluster->refs++;
    }
    local_unlock();

    *out = cluster;
    return cluster != NULL ? QVT_OK : QVT_NO_MEMORY;
}

static void drop_oldest_change(struct local_cluster *cluster)
{
    struct local_change *oldest = &cluster->changes[cluster->first_change];
    cluster->first_change = (cluster->first_change + 1) % LOCAL_HISTORY_CHANGES;
    cluster->change_count--;
    cluster->change_bytes -= oldest->bytes;
    for (size_t i = 0; i < oldest->put_count; i++) {
        local_silo_unref(oldest->puts[i].before);
        local_silo_unref(oldest->puts[i].after);
    }
}

static void free_cluster(struct local_cluster *cluster)
{
    QVT_ASSERT(list_is_empty(&cluster->listeners));
    list_remove(&cluster->node);
    while (cluster->change_count > 0) {
        drop_oldest_change(cluster);
    }
    for (size_t i = 0; i < cluster->entry_count; i++) {
        local_silo_unref(cluster->entries[i].silo);
    }
    free(cluster->entries);
    free(cluster);
}

void local_cluster_close(struct local_cluster *cluster)
{
    local_lock();
    if (--cluster->refs == 0) {
        free_cluster(cluster);
    }
    local_unlock();
}

/* The index of the silo among the entries, or the index where it would be inserted. */
static size_t index_of(const struct local_cluster *cluster, const char *silo_id)
{
    size_t low = 0;
    size_t high = cluster->entry_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(cluster->entries[middle].silo->info.silo_id, silo_id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct local_entry *local_cluster_find(const struct local_cluster *cluster, const char *silo_id)
{
    size_t index = index_of(cluster, silo_id);
    bool is_there = index < cluster->entry_count && strcmp(cluster->entries[index].silo->info.silo_id, silo_id) == 0;
    return is_there ? &cluster->entries[index] : NULL;
}

const struct local_change *local_cluster_change(const struct local_cluster *cluster, uint64_t revision)
{
    uint64_t back = cluster->head.revision - revision; /* wraps around for a revision after the head */
    if (back >= cluster->change_count) {
        return NULL;
    }
    size_t at = cluster->first_change + cluster->change_count - 1 - (size_t)back;
    return &cluster->changes[at % LOCAL_HISTORY_CHANGES];
}

static struct position as_position(const qvt_position *position)
{
    return position_make(position->store_id, position->revision, position->token);
}

enum resume local_cluster_resume(const struct local_cluster *cluster, const qvt_position *seen)
{
    const struct local_change *next = local_cluster_change(cluster, seen->revision + 1);
    const struct position head = as_position(&cluster->head), position = as_position(seen);
    return resume_after(&head, &position, next == NULL ? NULL : &next->previous_token);
}

static qvt_position next_position(const struct local_cluster *cluster)
{
    qvt_position next = cluster->head;
    if (next.revision == 0) {
        position_make_store_id(next.store_id, entropy_system());
    }
    next.revision++;
    next.token = entropy_u64(entropy_system());
    return next;
}

/* Adds the change to the history, with its references to silos, and tells the listeners. */
static void commit(struct local_cluster *cluster, const struct local_change *change)
{
    size_t bytes = sizeof *change;
    for (size_t i = 0; i < change->put_count; i++) {
        if (change->puts[i].after != NULL) {
            bytes += change->puts[i].after->arena.used;
        }
    }
    while (cluster->change_count == LOCAL_HISTORY_CHANGES ||
           (cluster->change_count > 0 && cluster->change_bytes + bytes > LOCAL_HISTORY_BYTES)) {
        drop_oldest_change(cluster);
    }

    size_t at = (cluster->first_change + cluster->change_count) % LOCAL_HISTORY_CHANGES;
    cluster->changes[at] = *change;
    cluster->changes[at].previous_token = cluster->head.token;
    cluster->changes[at].bytes = bytes;
    cluster->change_count++;
    cluster->change_bytes += bytes;
    cluster->head = change->position;

    local_cluster_notify(cluster);
}

void local_cluster_notify(struct local_cluster *cluster)
{
    for (struct list *node = cluster->listeners.next; node != &cluster->listeners; node = node->next) {
        struct local_listener *listener = LIST_ENTRY(node, struct local_listener, node);
        listener->on_change(listener);
    }
}

/* Deletes the oldest DEAD silo if the limits say so. One is enough, because a change adds at most one. */
static void purge(struct local_cluster *cluster, int64_t wall_us)
{
    struct local_entry *oldest = NULL;
    uint32_t dead = 0;
    for (size_t i = 0; i < cluster->entry_count; i++) {
        struct local_entry *entry = &cluster->entries[i];
        if (entry->silo->info.status == QVT_SILO_STATUS_DEAD) {
            dead++;
            if (oldest == NULL || entry->silo->info.mod_revision < oldest->silo->info.mod_revision) {
                oldest = entry;
            }
        }
    }

    int64_t now_us = clock_monotonic_us(clock_system());
    if (oldest == NULL || !limits_forget_dead(&local_limits, false, dead, oldest->silo->changed_us, now_us)) {
        return;
    }

    struct local_change change = {.position = next_position(cluster),
                                  .event = QVT_CHANGE_SILO_PURGED,
                                  .time_us = wall_us,
                                  .puts = {{.before = oldest->silo}},
                                  .put_count = 1};
    size_t behind = (size_t)(&cluster->entries[--cluster->entry_count] - oldest);
    memmove(oldest, oldest + 1, behind * sizeof *oldest);
    commit(cluster, &change);
}

/* Returns the silo that was there before, with its reference; NULL: none. */
static struct local_silo *replace_silo(struct local_cluster *cluster, struct local_silo *silo)
{
    size_t index = index_of(cluster, silo->info.silo_id);
    struct local_entry *entry = local_cluster_find(cluster, silo->info.silo_id);
    if (entry == NULL) {
        entry = &cluster->entries[index];
        memmove(entry + 1, entry, (cluster->entry_count - index) * sizeof *entry);
        *entry = (struct local_entry){.silo = NULL};
        cluster->entry_count++;
    }

    struct local_silo *before = entry->silo;
    if (entry->incarnation != silo->info.incarnation) {
        *entry = (struct local_entry){.incarnation = silo->info.incarnation};
    }
    entry->silo = silo;
    return before;
}

/* Makes the records that the change will put. After NO_MEMORY none of them is left. */
static qvt_status make_silos(struct local_change *change, const struct local_new_record *new_record, size_t count)
{
    char etag[POSITION_TEXT_MAX];
    (void)position_format(etag, change->position.revision, change->position.token);

    for (size_t i = 0; i < count; i++) {
        qvt_silo_info info = *new_record[i].info;
        info.mod_revision = change->position.revision;
        info.etag = etag;
        if (new_silo(&change->puts[i].after, &info) != QVT_OK) {
            while (i > 0) {
                local_silo_unref(change->puts[--i].after);
            }
            return QVT_NO_MEMORY;
        }
        change->puts[i].after->changed_us = clock_monotonic_us(clock_system());
        memcpy(change->puts[i].after->instance_id, new_record[i].instance_id, INSTANCE_ID_BYTES);
    }

    change->put_count = count;
    return QVT_OK;
}

qvt_status local_cluster_put(struct local_cluster *cluster, qvt_change_event event,
                             const struct local_new_record *new_record, size_t count, const struct local_silo **out)
{
    struct local_change change = {
        .position = next_position(cluster), .event = event, .time_us = clock_wall_us(clock_system())};
    struct local_entry *entries = array_grow(cluster->entries, cluster->entry_count, sizeof *entries);
    if (entries == NULL) {
        return QVT_NO_MEMORY;
    }
    cluster->entries = entries;
    QVT_TRY(make_silos(&change, new_record, count));

    for (size_t i = 0; i < count; i++) {
        struct local_silo *silo = change.puts[i].after;
        cluster->last_incarnation = max_u64(silo->info.incarnation, cluster->last_incarnation);
        change.puts[i].before = replace_silo(cluster, silo);
        (void)local_silo_ref(silo);
    }
    *out = change.puts[0].after;

    commit(cluster, &change);
    purge(cluster, change.time_us);
    return QVT_OK;
}

/* The incarnation serves as the term, because both follow the clock. */
bool local_homes_record(const struct local_cluster *cluster, size_t index, struct home_slot room[HOME_BLOCK_SLOTS],
                        struct watched_state *out)
{
    if (cluster->holder == 0 || index / HOME_BLOCKS >= cluster->homes->type_count) {
        return false;
    }

    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
        room[i] = (struct home_slot){.holder = cluster->holder, .term = cluster->holder};
    }
    *out = (struct watched_state){
        .actor_type = cluster->homes->types[index / HOME_BLOCKS].actor_type,
        .slots = room,
        .block = (uint32_t)(index % HOME_BLOCKS),
    };
    return true;
}
