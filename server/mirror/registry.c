/* Makes, loads and frees a registry, and answers questions about its log.
 *
 * A store loads the records in any order, and then the kept changes, oldest first. registry_load_end sorts the
 * records by their last change and sets the head. From then on, apply.c adds the changes. If a read view is open,
 * registry_free only marks the registry, and the last read view frees it.
 *
 * Loading fails with NO_MEMORY, or with DATA_LOSS if the history has a gap or does not end at the head. */
#include "server/mirror/registry.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "server/mirror/many.h"
#include "server/mirror/state.h"

qvt_status registry_new(struct registry **out, const struct registry_limits *limits)
{
    struct registry *registry = calloc(1, sizeof *registry);
    if (registry == NULL) {
        return QVT_NO_MEMORY;
    }

    registry->limits = *limits;
    requests_init(&registry->requests);
    list_init(&registry->order);
    list_init(&registry->walks);
    list_init(&registry->tombstones);
    list_init(&registry->read_views);
    list_init(&registry->retired);
    list_init(&registry->dead);
    list_init(&registry->dead_cordoned);

    *out = registry;
    return QVT_OK;
}

void registry_listen(struct registry *registry, registry_on_silo on_silo, void *data)
{
    registry->on_silo = on_silo;
    registry->on_silo_data = data;
}

static void free_records(struct registry *registry, size_t count)
{
    struct record *record;
    while ((record = registry->chain[0]) != NULL && count-- > 0) {
        if (record->silo != NULL) {
            silo_remove(registry, record->silo);
        }
        free(record->policy);
        free(record->type_state);
        free(record->service);
        records_delete(registry, record);
    }
}

void registry_free(struct registry *registry)
{
    if (registry == NULL) {
        return;
    }

    QVT_ASSERT(list_is_empty(&registry->walks));
    if (!list_is_empty(&registry->read_views)) {
        registry->is_over = true;
        return;
    }

    free_records(registry, SIZE_MAX);
    key_list_free(registry->key_list);
    silo_order_deinit(&registry->everyone);
    history_deinit(&registry->history);
    requests_deinit(&registry->requests);
    version_index_deinit(&registry->index);
    table_deinit(&registry->table);
    table_deinit(&registry->incarnations);
    table_deinit(&registry->addresses);
    table_deinit(&registry->adopters);
    free(registry);
}

bool registry_free_some(struct registry *registry, size_t count)
{
    QVT_ASSERT(!registry_has_read_view(registry));
    free_records(registry, count);
    if (registry->chain[0] != NULL) {
        return false;
    }
    registry_free(registry);
    return true;
}

qvt_status registry_load_request(struct registry *registry, struct change *change)
{
    QVT_TRY(requests_reserve(&registry->requests));
    requests_add(&registry->requests, change, REQUESTS_UNDATED);
    return QVT_OK;
}

qvt_status registry_load_change(struct registry *registry, struct change *change)
{
    struct history *history = &registry->history;
    if (history->count > 0 && change->position.revision != history->first_revision + history->count) {
        return QVT_DATA_LOSS;
    }

    QVT_TRY(history_reserve(history, 1));
    QVT_TRY(registry_load_request(registry, change));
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
static int compare_dead(const void *a, const void *b)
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
static void relink_in_order(struct registry *registry, struct record **records, size_t count)
{
    size_t dead = 0;
    for (size_t i = 0; i < count; i++) {
        struct record *record = records[i];
        records_renew(registry, record);
        if (record->silo != NULL && record->silo->view.status == SILO_STATUS_DEAD) {
            records[dead++] = record;
        }
    }

    qsort(records, dead, sizeof(struct record *), compare_dead);
    for (size_t i = 0; i < dead; i++) {
        list_remove(&records[i]->silo->dead_link);
        silo_link_dead(registry, records[i]->silo);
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

qvt_status registry_load_end(struct registry *registry, const struct position *head)
{
    if (!history_ends_at(&registry->history, head)) {
        return QVT_DATA_LOSS;
    }

    size_t count = registry->table.count;
    struct record **records = malloc((count + 1) * sizeof(struct record *));
    if (records == NULL) {
        return QVT_NO_MEMORY;
    }
    size_t i = 0;
    for (struct record *record = registry->chain[0]; record != NULL; record = record->next[0]) {
        records[i++] = record;
    }
    QVT_ASSERT(i == count);

    qsort(records, count, sizeof(struct record *), compare_records);
    relink_in_order(registry, records, count);
    free(records);

    registry->head = *head;
    registry->offers_revision = head->revision;
    registry_index_rollouts(registry);
    return QVT_OK;
}

uint64_t registry_offers_revision(const struct registry *registry)
{
    return registry->offers_revision;
}

const struct position *registry_head(const struct registry *registry)
{
    return &registry->head;
}

const struct registry_limits *registry_limits(const struct registry *registry)
{
    return &registry->limits;
}

uint64_t registry_last_incarnation(const struct registry *registry)
{
    return registry->last_incarnation;
}

void registry_inherit_incarnations(struct registry *registry, const struct registry *before)
{
    if (before->last_incarnation > registry->last_incarnation) {
        registry->last_incarnation = before->last_incarnation;
    }
}

const struct registry_counts *registry_counts(const struct registry *registry)
{
    return &registry->counts;
}

bool registry_is_pause(const struct image *record)
{
    return image_kind(record) == RECORD_KIND_SETTING &&
           qvt_slice_equal(image_key(record), qvt_slice_text(SETTING_EXPIRY_PAUSED));
}

struct change *registry_change(const struct registry *registry, uint64_t revision)
{
    return history_at(&registry->history, revision);
}

uint64_t registry_history_first(const struct registry *registry)
{
    return registry->history.count > 0 ? registry->history.first_revision : registry->head.revision + 1;
}

void registry_trim(struct registry *registry, int64_t now_us)
{
    history_trim(&registry->history, &registry->limits, now_us);
    requests_trim(&registry->requests, &registry->limits, now_us);
}

/* A store that lost changes goes on under another store_id. Only requests up to the last change that both histories
 * have are kept. */
qvt_status registry_inherit_requests(struct registry *registry, const struct registry *before, bool was_emptied)
{
    const struct position *old = &before->head;
    if (strcmp(old->store_id, registry->head.store_id) == 0) {
        return requests_inherit(&registry->requests, &before->requests, old->revision, false);
    }

    /* The loaded history begins after this revision and token. */
    uint64_t common = registry->head.revision;
    uint64_t token = registry->head.token;
    const struct change *first = history_at(&registry->history, registry->history.first_revision);
    if (first != NULL) {
        common = first->position.revision - 1;
        token = first->previous_token;
    }

    if (was_emptied) {
        uint64_t known = common == 0 ? old->revision : common;
        return requests_inherit(&registry->requests, &before->requests, known, true);
    }

    bool shared = old->token == token;
    if (common != old->revision) {
        const struct change *last = history_at(&before->history, common);
        shared = last != NULL && last->position.token == token;
    }
    if (!shared) {
        return QVT_OK;
    }
    return requests_inherit(&registry->requests, &before->requests, common, false);
}

uint64_t registry_history_bytes(const struct registry *registry)
{
    return registry->history.bytes;
}

enum resume registry_resume(const struct registry *registry, const struct position *seen)
{
    const struct change *next = history_at(&registry->history, seen->revision + 1);
    return resume_after(&registry->head, seen, next == NULL ? NULL : &next->previous_token);
}

bool registry_is_deleted(const struct registry *registry)
{
    const struct change *last = registry_change(registry, registry->head.revision);
    return last != NULL && last->event == CHANGE_EVENT_CLUSTER_DELETED;
}
