/* Makes, loads and frees a mirror, and answers questions about its log.
 *
 * A store loads the records in any order, and then the kept changes, oldest first. mirror_load_end sorts the
 * records by their last change and sets the head. From then on, apply.c adds the changes. If a read view is open,
 * mirror_free only marks the mirror, and the last read view frees it.
 *
 * Loading fails with NO_MEMORY, or with DATA_LOSS if the history has a gap or does not end at the head. */
#include "server/mirror/mirror.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "server/mirror/many.h"
#include "server/mirror/state.h"

qvt_status mirror_new(struct mirror **out, const struct cluster_limits *limits)
{
    struct mirror *mirror = calloc(1, sizeof *mirror);
    if (mirror == NULL) {
        return QVT_NO_MEMORY;
    }

    mirror->cluster = "";
    mirror->limits = *limits;
    requests_init(&mirror->requests);
    list_init(&mirror->order);
    list_init(&mirror->walks);
    list_init(&mirror->tombstones);
    list_init(&mirror->read_views);
    list_init(&mirror->retired);
    list_init(&mirror->dead);
    list_init(&mirror->dead_cordoned);
    label_counts_init(&mirror->label_counts, mirror);

    *out = mirror;
    return QVT_OK;
}

void mirror_set_cluster(struct mirror *mirror, const char *cluster)
{
    mirror->cluster = cluster;
}

const char *mirror_cluster(const struct mirror *mirror)
{
    return mirror->cluster;
}

void mirror_listen(struct mirror *mirror, mirror_on_silo on_silo, void *data)
{
    mirror->on_silo = on_silo;
    mirror->on_silo_data = data;
}

static void free_records(struct mirror *mirror, size_t count)
{
    struct record *record;
    while ((record = mirror->chain[0]) != NULL && count-- > 0) {
        if (record->silo != NULL) {
            silo_remove(mirror, record->silo);
        }
        free(record->policy);
        free(record->type_state);
        free(record->service);
        records_delete(mirror, record);
    }
}

void mirror_free(struct mirror *mirror)
{
    if (mirror == NULL) {
        return;
    }

    QVT_ASSERT(list_is_empty(&mirror->walks));
    if (!list_is_empty(&mirror->read_views)) {
        mirror->is_over = true;
        return;
    }

    free_records(mirror, SIZE_MAX);
    key_list_free(mirror->key_list);
    silo_order_deinit(&mirror->everyone);
    history_deinit(&mirror->history);
    requests_deinit(&mirror->requests);
    label_counts_deinit(&mirror->label_counts);
    version_index_deinit(&mirror->index);
    table_deinit(&mirror->table);
    table_deinit(&mirror->incarnations);
    table_deinit(&mirror->addresses);
    table_deinit(&mirror->adopters);
    free(mirror);
}

bool mirror_free_some(struct mirror *mirror, size_t count)
{
    QVT_ASSERT(!mirror_has_read_view(mirror));
    free_records(mirror, count);
    if (mirror->chain[0] != NULL) {
        return false;
    }
    mirror_free(mirror);
    return true;
}

qvt_status mirror_load_request(struct mirror *mirror, struct change *change)
{
    QVT_TRY(requests_reserve(&mirror->requests));
    requests_add(&mirror->requests, change, REQUESTS_UNDATED);
    return QVT_OK;
}

qvt_status mirror_load_change(struct mirror *mirror, struct change *change)
{
    struct history *history = &mirror->history;
    if (history->count > 0 && change->position.revision != history->first_revision + history->count) {
        return QVT_DATA_LOSS;
    }

    QVT_TRY(history_reserve(history, 1));
    QVT_TRY(mirror_load_request(mirror, change));
    history_push(history, change, HISTORY_UNDATED);
    return QVT_OK;
}

static int compare_records(const void *a, const void *b)
{
    const struct record *left = *(struct record *const *)a;
    const struct record *right = *(struct record *const *)b;
    uint64_t x = image_origin(left->image).revision;
    uint64_t y = image_origin(right->image).revision;
    if (x != y) {
        return x < y ? -1 : 1;
    }
    return qvt_slice_compare(image_key(left->image), image_key(right->image));
}

/* Orders DEAD silos by their time of death. The revision would not do, because an operator may have changed the record
 * later. */
static int compare_death_times(const void *a, const void *b)
{
    int64_t x = (*(struct record *const *)a)->silo->view.dead_since_us;
    int64_t y = (*(struct record *const *)b)->silo->view.dead_since_us;
    if (x != y) {
        return x < y ? -1 : 1;
    }
    return compare_records(a, b);
}

/* Links the records in the order of the array, and the DEAD silos in the order of their death. It overwrites the
 * array. */
static void relink_in_order(struct mirror *mirror, struct record **records, size_t count)
{
    size_t dead = 0;
    for (size_t i = 0; i < count; i++) {
        struct record *record = records[i];
        records_renew(mirror, record);
        if (record->silo != NULL && record->silo->view.status == SILO_STATUS_DEAD) {
            records[dead++] = record;
        }
    }

    qsort(records, dead, sizeof(struct record *), compare_death_times);
    for (size_t i = 0; i < dead; i++) {
        list_remove(&records[i]->silo->dead_link);
        silo_link_dead(mirror, records[i]->silo);
    }
}

static bool history_ends_at(const struct history *history, const struct position *head)
{
    if (history->count == 0) {
        return true;
    }
    const struct change *last = history_at(history, history->first_revision + history->count - 1);
    return position_equal(&last->position, head);
}

qvt_status mirror_load_end(struct mirror *mirror, const struct position *head)
{
    if (!history_ends_at(&mirror->history, head)) {
        return QVT_DATA_LOSS;
    }

    size_t count = mirror->table.count;
    struct record **records = malloc((count + 1) * sizeof(struct record *));
    if (records == NULL) {
        return QVT_NO_MEMORY;
    }
    size_t i = 0;
    for (struct record *record = mirror->chain[0]; record != NULL; record = record->next[0]) {
        records[i++] = record;
    }
    QVT_ASSERT(i == count);

    qsort(records, count, sizeof(struct record *), compare_records);
    relink_in_order(mirror, records, count);
    free(records);

    mirror->head = *head;
    mirror->offers_revision = head->revision;
    mirror_index_rollouts(mirror);
    return QVT_OK;
}

uint64_t mirror_offers_revision(const struct mirror *mirror)
{
    return mirror->offers_revision;
}

const struct position *mirror_head(const struct mirror *mirror)
{
    return &mirror->head;
}

const struct cluster_limits *cluster_limits(const struct mirror *mirror)
{
    return &mirror->limits;
}

uint64_t mirror_last_incarnation(const struct mirror *mirror)
{
    return mirror->last_incarnation;
}

void mirror_inherit_incarnations(struct mirror *mirror, const struct mirror *before)
{
    if (before->last_incarnation > mirror->last_incarnation) {
        mirror->last_incarnation = before->last_incarnation;
    }
}

const struct mirror_counts *mirror_counts(const struct mirror *mirror)
{
    return &mirror->counts;
}

bool mirror_is_pause(const struct image *record)
{
    return image_kind(record) == RECORD_KIND_SETTING &&
           qvt_slice_equal(image_key(record), qvt_slice_text(SETTING_EXPIRY_PAUSED));
}

struct change *mirror_change(const struct mirror *mirror, uint64_t revision)
{
    return history_at(&mirror->history, revision);
}

uint64_t mirror_history_first(const struct mirror *mirror)
{
    return mirror->history.count > 0 ? mirror->history.first_revision : mirror->head.revision + 1;
}

void mirror_trim(struct mirror *mirror, int64_t now_us)
{
    history_trim(&mirror->history, &mirror->limits, now_us);
    requests_trim(&mirror->requests, &mirror->limits, now_us);
}

/* A store that lost changes goes on under another store_id. Only requests up to the last change that both histories
 * have are kept. */
qvt_status mirror_inherit_requests(struct mirror *mirror, const struct mirror *before, bool was_emptied)
{
    const struct position *old = &before->head;
    if (strcmp(old->store_id, mirror->head.store_id) == 0) {
        return requests_inherit(&mirror->requests, &before->requests, old->revision, false);
    }

    /* The loaded history begins after this revision and token. */
    uint64_t common = mirror->head.revision;
    uint64_t token = mirror->head.token;
    const struct change *first = history_at(&mirror->history, mirror->history.first_revision);
    if (first != NULL) {
        common = first->position.revision - 1;
        token = first->previous_token;
    }

    if (was_emptied) {
        uint64_t known = common == 0 ? old->revision : common;
        return requests_inherit(&mirror->requests, &before->requests, known, true);
    }

    bool shared = old->token == token;
    if (common != old->revision) {
        const struct change *last = history_at(&before->history, common);
        shared = last != NULL && last->position.token == token;
    }
    if (!shared) {
        return QVT_OK;
    }
    return requests_inherit(&mirror->requests, &before->requests, common, false);
}

uint64_t mirror_history_bytes(const struct mirror *mirror)
{
    return mirror->history.bytes;
}

enum resume mirror_resume(const struct mirror *mirror, const struct position *seen)
{
    const struct change *next = history_at(&mirror->history, seen->revision + 1);
    return resume_after(&mirror->head, seen, next == NULL ? NULL : &next->previous_token);
}

bool mirror_is_deleted(const struct mirror *mirror)
{
    const struct change *last = mirror_change(mirror, mirror->head.revision);
    return last != NULL && last->event == CHANGE_EVENT_CLUSTER_DELETED;
}
