/* Each append and each update of a lease becomes a struct store_write. The primary applies the write at once. The write
 * then waits in a queue for lag_us, until the standby applies it too. A fail-over discards that queue, which is how the
 * store loses acknowledged writes.
 *
 * The model has fixed capacities, and aborts if a story exceeds them. */
#include "tests/simulation/store_model.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

/* One atomic write, which first the primary and later the standby applies. */
struct store_write {
    struct list link;
    int64_t due_us; /* When the standby applies the write, by the simulation's clock. */
    struct change **changes;
    size_t change_count;
    struct model_lease *leases; /* The leases that the write grants or renews. */
    size_t lease_count;
    uint64_t *ends; /* The incarnations whose leases the write deletes. */
    size_t end_count;
    uint64_t keep_from; /* The oldest revision that stays in the history. */
    bool grants;        /* The write may create leases, and not only renew them. */
};

/* ---- the data of one node ---- */

static size_t find_record_index(const struct store_node *node, uint32_t kind, qvt_slice key)
{
    size_t i = 0;
    while (i < node->record_count &&
           (image_kind(node->records[i]) != kind || !qvt_slice_equal(image_key(node->records[i]), key))) {
        i++;
    }
    return i;
}

static void remove_record(struct store_node *node, uint32_t kind, qvt_slice key)
{
    size_t i = find_record_index(node, kind, key);
    if (i < node->record_count) {
        image_unref(node->records[i]);
        node->records[i] = node->records[--node->record_count];
    }
}

static void put_record(struct store_node *node, struct image *image)
{
    image_ref(image);
    remove_record(node, image_kind(image), image_key(image));
    QVT_ASSERT(node->record_count < STORE_MODEL_RECORDS);
    node->records[node->record_count++] = image;
}

static struct model_lease *find_lease(struct store_node *node, uint64_t incarnation)
{
    for (size_t i = 0; i < node->lease_count; i++) {
        if (node->leases[i].incarnation == incarnation) {
            return &node->leases[i];
        }
    }
    return NULL;
}

static void set_lease(struct store_node *node, const struct model_lease *lease, bool grant)
{
    struct model_lease *found = find_lease(node, lease->incarnation);
    if (found == NULL && grant) {
        QVT_ASSERT(node->lease_count < STORE_MODEL_LEASES);
        found = &node->leases[node->lease_count++];
    }
    if (found != NULL) {
        *found = *lease;
    }
}

static void end_lease(struct store_node *node, uint64_t incarnation)
{
    struct model_lease *found = find_lease(node, incarnation);
    if (found != NULL) {
        *found = node->leases[--node->lease_count];
    }
}

static void apply_change(struct store_node *node, struct change *change)
{
    for (size_t k = 0; k < change->put_count; k++) {
        put_record(node, change->puts[k]);
    }

    for (size_t k = 0; k < change->delete_count; k++) {
        remove_record(node, change->deletes[k].kind, change->deletes[k].key);
    }

    qvt_status status = history_reserve(&node->history, 1);
    QVT_ASSERT(status == QVT_OK);
    history_push(&node->history, change, HISTORY_UNDATED);
    node->head = change->position;
}

/* Unless `observed` is NULL, its on_append callback sees each change before the node applies it. */
static void apply_write(struct store_node *node, const struct store_write *write, const struct store_model *observed)
{
    for (size_t i = 0; i < write->change_count; i++) {
        if (observed != NULL && !observed->on_append(observed->data, write->changes[i])) {
            return;
        }
        apply_change(node, write->changes[i]);
    }

    if (write->change_count > 0) {
        history_drop_below(&node->history, write->keep_from);
    }

    for (size_t i = 0; i < write->lease_count; i++) {
        set_lease(node, &write->leases[i], write->grants);
    }

    for (size_t i = 0; i < write->end_count; i++) {
        end_lease(node, write->ends[i]);
    }
}

static void clear_node(struct store_node *node)
{
    for (size_t i = 0; i < node->record_count; i++) {
        image_unref(node->records[i]);
    }

    for (size_t i = 0; i < node->closed_count; i++) {
        change_unref(node->closed[i]);
    }

    free(node->closed);
    history_deinit(&node->history);
    *node = (struct store_node){.record_count = 0};
}

/* ---- the standby ---- */

static void free_write(struct store_write *write)
{
    for (size_t i = 0; i < write->change_count; i++) {
        change_unref(write->changes[i]);
    }
    free(write->changes);
    free(write->leases);
    free(write->ends);
    free(write);
}

static void replicate_due_writes(struct store_model *store, int64_t timeline_us)
{
    while (!list_is_empty(&store->unreplicated)) {
        struct store_write *write = LIST_ENTRY(store->unreplicated.next, struct store_write, link);
        if (write->due_us > timeline_us) {
            break;
        }
        apply_write(&store->standby, write, NULL);
        list_remove(&write->link);
        free_write(write);
    }
}

static void drop_unreplicated(struct store_model *store)
{
    while (!list_is_empty(&store->unreplicated)) {
        struct store_write *write = LIST_ENTRY(store->unreplicated.next, struct store_write, link);
        list_remove(&write->link);
        free_write(write);
    }
}

static void commit_write(struct store_model *store, struct store_write *write, int64_t timeline_us)
{
    apply_write(&store->primary, write, store);
    write->due_us = timeline_us + store->lag_us;
    list_push_back(&store->unreplicated, &write->link);
    replicate_due_writes(store, timeline_us);
}

static void *allocate(size_t count, size_t size)
{
    void *memory = calloc(count + 1, size);
    QVT_ASSERT(memory != NULL);
    return memory;
}

/* ---- the store's operations ---- */

void store_model_init(struct store_model *store)
{
    memset(store, 0, sizeof *store);
    list_init(&store->unreplicated);
    published_init(&store->published);
    store->up = true;
}

void store_model_deinit(struct store_model *store)
{
    drop_unreplicated(store);
    published_deinit(&store->published);
    clear_node(&store->primary);
    clear_node(&store->standby);
}

int64_t store_model_now_us(const struct store_model *store, int64_t timeline_us)
{
    return timeline_us + store->clock_offset_us;
}

static void renew_all_leases(struct store_node *node, int64_t now_us)
{
    for (size_t i = 0; i < node->lease_count; i++) {
        node->leases[i].end_us = now_us + (int64_t)node->leases[i].ttl_ms * 1000;
    }
}

void store_model_tick(struct store_model *store, int64_t now_us)
{
    struct store_node *node = &store->primary;
    int64_t gap_us = now_us - node->tick_us;
    if (node->tick_us != 0 && (gap_us < 0 || gap_us > STORE_MODEL_TICK_GAP_US)) {
        renew_all_leases(node, now_us);
        renew_all_leases(&store->standby, now_us);
    }

    store->stepped = false;
    node->tick_us = now_us;
    store->standby.tick_us = now_us;
}

size_t store_model_changes_after(const struct store_model *store, const struct position *position, struct change ***out)
{
    const struct store_node *node = &store->primary;
    const struct change *next = history_at(&node->history, position->revision + 1);
    *out = NULL;
    if (next == NULL || next->previous_token != position->token ||
        (position->revision > 0 && strcmp(position->store_id, node->head.store_id) != 0)) {
        return 0;
    }

    size_t count = (size_t)(node->head.revision - position->revision);
    *out = allocate(count, sizeof(struct change *));
    for (size_t i = 0; i < count; i++) {
        (*out)[i] = change_ref(history_at(&node->history, position->revision + 1 + i));
    }
    return count;
}

/* A turn also ends if the clock steps back, as it does in the product's Lua script. */
static bool is_turn_active(const struct append_turn *turn, int64_t now_us)
{
    return turn->conflicts > 0 && now_us < turn->until_us && turn->until_us <= now_us + STORE_MODEL_TURN_US;
}

static bool is_turn_of_other_tracker(const struct store_model *store, unsigned tracker, int64_t now_us)
{
    return is_turn_active(&store->turn, now_us) && store->turn.tracker != tracker;
}

static void grant_turn_after_conflict(struct store_model *store, unsigned tracker, unsigned conflicts, int64_t now_us)
{
    struct append_turn *turn = &store->turn;
    if (!is_turn_active(turn, now_us) || turn->tracker == tracker || conflicts > turn->conflicts) {
        *turn = (struct append_turn){tracker, conflicts, now_us + STORE_MODEL_TURN_US};
    }
}

static bool have_leases_lapsed(struct store_node *node, const struct store_append *append, int64_t now_us)
{
    for (size_t i = 0; i < append->lapsed_count; i++) {
        const struct model_lease *lease = find_lease(node, append->lapsed[i]);
        if (lease != NULL && lease->end_us > now_us) {
            return false;
        }
    }
    return true;
}

static struct store_write *make_write(const struct store_append *append, int64_t now_us)
{
    struct store_write *write = allocate(1, sizeof *write);
    write->changes = allocate(append->change_count, sizeof(struct change *));
    write->leases = allocate(append->grant_count, sizeof *write->leases);
    write->ends = allocate(append->end_count, sizeof *write->ends);

    for (size_t i = 0; i < append->change_count; i++) {
        write->changes[write->change_count++] = change_ref(append->changes[i]);
    }

    for (size_t i = 0; i < append->grant_count; i++) {
        const struct store_lease *lease = &append->grants[i];
        write->leases[write->lease_count++] =
            (struct model_lease){lease->incarnation, now_us + (int64_t)lease->ttl_ms * 1000, lease->ttl_ms};
    }

    for (size_t i = 0; i < append->end_count; i++) {
        write->ends[write->end_count++] = append->ends[i];
    }

    write->keep_from = append->keep_from;
    write->grants = true;
    return write;
}

static bool is_already_appended(const struct store_append *append, const struct append_result *answer)
{
    return answer->missed_count > 0 && answer->missed[0]->position.token == append->changes[0]->position.token;
}

static void answer_conflict(struct store_model *store, const struct store_append *append, struct append_result *answer)
{
    answer->outcome = STORE_CONFLICT;
    answer->missed_count = store_model_changes_after(store, append->expected, &answer->missed);
    if (is_already_appended(append, answer)) {
        answer->outcome = STORE_APPENDED;
    }
}

void store_model_append(struct store_model *store, const struct store_append *append, unsigned tracker,
                        unsigned conflicts, int64_t now_us, int64_t timeline_us, struct append_result *answer)
{
    *answer = (struct append_result){.outcome = STORE_APPENDED};
    store_model_tick(store, now_us);

    if (!position_equal(append->expected, &store->primary.head)) {
        grant_turn_after_conflict(store, tracker, conflicts + 1, now_us);
        answer_conflict(store, append, answer);
        answer->turn_left_us = is_turn_of_other_tracker(store, tracker, now_us) ? store->turn.until_us - now_us : 0;
        return;
    }

    if (is_turn_of_other_tracker(store, tracker, now_us)) {
        answer->outcome = STORE_CONFLICT;
        answer->out_of_turn = true;
        answer->turn_left_us = store->turn.until_us - now_us;
        return;
    }

    if (!have_leases_lapsed(&store->primary, append, now_us)) {
        answer->outcome = STORE_UNMET;
        return;
    }

    store->turn.conflicts = 0;
    commit_write(store, make_write(append, now_us), timeline_us);
    store->on_changed(store->data);
}

uint32_t store_model_renew_lease(struct store_model *store, const struct store_lease *lease, int64_t now_us,
                                 int64_t timeline_us)
{
    if (find_lease(&store->primary, lease->incarnation) == NULL) {
        return 0;
    }

    struct store_write *write = allocate(1, sizeof *write);
    write->leases = allocate(1, sizeof *write->leases);
    write->leases[write->lease_count++] =
        (struct model_lease){lease->incarnation, now_us + (int64_t)lease->ttl_ms * 1000, lease->ttl_ms};
    commit_write(store, write, timeline_us);
    return lease->ttl_ms;
}

int64_t store_model_read_lease_end(struct store_model *store, const struct position *seen,
                                   const struct store_lease *lease, int64_t now_us, int64_t timeline_us)
{
    const struct model_lease *found = find_lease(&store->primary, lease->incarnation);
    if (found == NULL && seen->revision > 0 && position_equal(seen, &store->primary.head)) {
        struct store_write *write = allocate(1, sizeof *write);
        write->grants = true;
        write->leases = allocate(1, sizeof *write->leases);
        write->leases[write->lease_count++] =
            (struct model_lease){lease->incarnation, now_us + (int64_t)lease->ttl_ms * 1000, lease->ttl_ms};
        commit_write(store, write, timeline_us);
        found = find_lease(&store->primary, lease->incarnation);
    }
    return found == NULL ? 0 : found->end_us;
}

void store_model_drop_leases(struct store_model *store, const struct position *seen, const uint64_t *incarnations,
                             size_t count, int64_t now_us, int64_t timeline_us)
{
    struct store_write *write = allocate(1, sizeof *write);
    write->ends = allocate(count, sizeof *write->ends);
    for (size_t i = 0; i < count; i++) {
        const struct model_lease *lease = find_lease(&store->primary, incarnations[i]);
        if (lease != NULL && (lease->end_us <= now_us || position_equal(seen, &store->primary.head))) {
            write->ends[write->end_count++] = incarnations[i];
        }
    }
    commit_write(store, write, timeline_us);
}

static int compare_lease_ends(const void *a, const void *b)
{
    int64_t left = ((const struct model_lease *)a)->end_us;
    int64_t right = ((const struct model_lease *)b)->end_us;
    return left < right ? -1 : left > right;
}

size_t store_model_list_lapsed(struct store_model *store, int64_t now_us, uint64_t *out, size_t max)
{
    struct store_node *node = &store->primary;
    size_t count = 0;
    qsort(node->leases, node->lease_count, sizeof node->leases[0], compare_lease_ends);
    while (count < max && count < node->lease_count && node->leases[count].end_us <= now_us) {
        out[count] = node->leases[count].incarnation;
        count++;
    }
    return count;
}

void store_model_fail_over(struct store_model *store, int64_t timeline_us)
{
    replicate_due_writes(store, timeline_us);
    drop_unreplicated(store);

    /* A standby with such a long lag has also missed the last ticks. So the next tick renews all leases. */
    if (store->lag_us > STORE_MODEL_TICK_GAP_US && store->standby.tick_us != 0) {
        store->standby.tick_us -= store->lag_us;
    }

    struct store_node old = store->primary;
    store->primary = store->standby;

    store->standby = (struct store_node){.head = store->primary.head};
    struct store_node *copy = &store->standby;
    const struct store_node *from = &store->primary;
    memcpy(copy, from, sizeof *copy);
    memset(&copy->history, 0, sizeof copy->history);
    copy->closed = allocate(from->closed_count, sizeof(struct change *));

    for (size_t i = 0; i < copy->closed_count; i++) {
        copy->closed[i] = change_ref(from->closed[i]);
    }

    for (size_t i = 0; i < copy->record_count; i++) {
        image_ref(copy->records[i]);
    }

    qvt_status status = history_reserve(&copy->history, from->history.count);
    QVT_ASSERT(status == QVT_OK);
    for (size_t i = 0; i < from->history.count; i++) {
        history_push(&copy->history, history_at(&from->history, from->history.first_revision + i), HISTORY_UNDATED);
    }

    clear_node(&old);
    store->turn.conflicts = 0;
    store->on_changed(store->data);
}

void store_model_lose_all_data(struct store_model *store)
{
    published_deinit(&store->published);
    published_init(&store->published);
    drop_unreplicated(store);
    clear_node(&store->primary);
    clear_node(&store->standby);
    store->turn.conflicts = 0;
    store->on_changed(store->data);
}

static void close_history(struct store_node *node, const char *store_id)
{
    const struct history *history = &node->history;
    struct change **closed = allocate(node->closed_count + history->count, sizeof(struct change *));
    for (size_t i = 0; i < node->closed_count; i++) {
        closed[i] = node->closed[i];
    }

    for (size_t i = 0; i < history->count; i++) {
        closed[node->closed_count + i] = change_ref(history_at(history, history->first_revision + i));
    }

    free(node->closed);
    node->closed = closed;
    node->closed_count += history->count;
    memcpy(node->head.store_id, store_id, sizeof node->head.store_id);
    history_deinit(&node->history);
    memset(&node->history, 0, sizeof node->history);
}

void store_model_change_id(struct store_model *store, const struct position *seen, const char *store_id)
{
    if (seen->revision == 0 || !position_equal(seen, &store->primary.head)) {
        return;
    }

    /* The model never loses a change of the store id, so the standby first applies all pending writes. */
    replicate_due_writes(store, INT64_MAX);
    close_history(&store->primary, store_id);
    close_history(&store->standby, store_id);
    store->on_new_store_id(store->data);
    store->on_changed(store->data);
}

void store_model_delete_cluster(struct store_model *store, const struct position *seen)
{
    if (seen->revision > 0 && position_equal(seen, &store->primary.head)) {
        drop_unreplicated(store);
        clear_node(&store->primary);
        clear_node(&store->standby);
        store->on_cluster_deleted(store->data);
        store->on_changed(store->data);
    }
}

struct image *store_model_find_record(const struct store_model *store, uint32_t kind, qvt_slice key)
{
    size_t i = find_record_index(&store->primary, kind, key);
    return i < store->primary.record_count ? store->primary.records[i] : NULL;
}
