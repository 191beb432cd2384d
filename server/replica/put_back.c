/* When a replica keeps the decisions that its store lost, and when it puts them back. server/mirror/decisions.h says which
 * these are. Nothing comes back into a cluster that an operator has reset or deleted since. */
#include "base/check.h"
#include "server/mirror/drain_view.h"
#include "server/replica/replica_state.h"

/* ---- whether the store was emptied on purpose ---- */

struct span {
    int64_t oldest_us;
    int64_t newest_us;
};

/* When the registry's records were written. */
static struct span span_of(const struct registry *registry)
{
    struct span span = {INT64_MAX, INT64_MIN};
    const struct image *image = registry_record_after(registry, 0, qvt_slice_make(NULL, 0));
    for (; image != NULL; image = registry_record_after(registry, image_kind(image), image_key(image))) {
        int64_t time_us = image_origin(image).time_us;
        span.oldest_us = earlier_us(span.oldest_us, time_us);
        span.newest_us = time_us > span.newest_us ? time_us : span.newest_us;
    }
    return span;
}

static bool empties_since(struct change *const *changes, size_t count, int64_t since_us)
{
    for (size_t i = 0; i < count; i++) {
        if ((changes[i]->event == CHANGE_CLUSTER_DELETED || replica_is_reset(changes[i])) &&
            changes[i]->time_us >= since_us) {
            return true;
        }
    }
    return false;
}

/* A reset or a deletion may be older than the history that the store keeps. All records are then newer than the mirror's. */
static bool was_emptied_on_purpose(const struct replica *replica, const struct store_snapshot *snapshot,
                                   const struct registry *next, bool was_emptied)
{
    const char *store_id = snapshot->head.store_id;
    bool is_known = strcmp(store_id, registry_head(replica->registry)->store_id) == 0 ||
                    strcmp(store_id, replica->put_back.store_id_before) == 0;
    if (snapshot->head.revision == 0 ||
        (!is_known && snapshot->history_count > 0 && replica_is_reset(snapshot->history[0]))) {
        return true;
    }
    const struct span mine = span_of(replica->registry);
    if (empties_since(snapshot->closed, snapshot->closed_count, mine.oldest_us) ||
        empties_since(snapshot->history, snapshot->history_count, mine.oldest_us)) {
        return true;
    }
    /* After a fail-over, the first changes of the store are among the closed ones. */
    bool shows_beginning = snapshot->closed_count > 0 && snapshot->closed[0]->position.revision == 1 &&
                           snapshot->closed[0]->time_us > mine.newest_us;
    bool is_trimmed = snapshot->history_count > 0 && snapshot->history[0]->position.revision > 1 && !shows_beginning;
    return is_trimmed && !was_emptied && mine.newest_us != INT64_MIN && span_of(next).oldest_us > mine.newest_us;
}

/* ---- keeping ---- */

/* Sets when the first drain ends that waits for its silo to register. */
static void time_awaited_drains(struct replica *replica, const struct registry *registry)
{
    int64_t until_us = registry_awaited_until_us(registry);
    int64_t left_us = until_us - store_wall_us(replica->store);
    replica->put_back.awaited_us = until_us == 0 ? 0 : replica_now_us(replica) + (left_us < 0 ? 0 : left_us) + 1;
}

qvt_status replica_keep_decisions(struct replica *replica, const struct store_snapshot *snapshot,
                                  const struct registry *next, bool was_emptied)
{
    struct replica_put_back *put_back = &replica->put_back;
    const struct position *mine = registry_head(replica->registry);
    time_awaited_drains(replica, next);
    if (!store_is_shared(replica->store) || mine->revision == 0) {
        return QVT_OK;
    }
    if (was_emptied_on_purpose(replica, snapshot, next, was_emptied)) {
        decisions_deinit(&put_back->decisions);
        return QVT_OK;
    }
    QVT_TRY(decisions_compare(&put_back->decisions, replica->registry, next, was_emptied));
    for (size_t i = 0; i < snapshot->closed_count; i++) {
        decisions_recall(&put_back->decisions, snapshot->closed[i]);
    }
    for (size_t i = 0; i < snapshot->history_count; i++) {
        decisions_recall(&put_back->decisions, snapshot->history[i]);
    }
    if (strcmp(mine->store_id, snapshot->head.store_id) != 0) {
        memcpy(put_back->store_id_before, mine->store_id, sizeof put_back->store_id_before);
        put_back->forget_us = replica_now_us(replica) + (int64_t)replica->limits.lease_max_ms * 1000;
        put_back->holds_news = decisions_are_waiting(&put_back->decisions);
    }
    return QVT_OK;
}

void replica_follow_decisions(struct replica *replica, const struct change *change)
{
    decisions_follow(&replica->put_back.decisions, change);
    if (change->event == CHANGE_DECISIONS_PUT_BACK) {
        time_awaited_drains(replica, replica->registry);
    }
}

bool replica_is_putting_back(const struct replica *replica)
{
    return replica->put_back.holds_news;
}

/* ---- commands ---- */

static void on_put_back(void *data, const struct replica_outcome *outcome)
{
    struct replica *replica = data;
    struct replica_put_back *put_back = &replica->put_back;
    put_back->is_running = false;
    if (outcome->status != QVT_OK) {
        put_back->again_us = replica_now_us(replica) + RECHECK_US;
    } else if (put_back->is_whole) {
        decisions_settle(&put_back->decisions);
    }
    if (put_back->holds_news && (outcome->status != QVT_OK || put_back->is_whole)) {
        put_back->holds_news = false;
        replica_renew_view(replica);
    }
    replica_wake(replica);
}

static void on_drains_ended(void *data, const struct replica_outcome *outcome)
{
    struct replica *replica = data;
    (void)outcome;
    replica->put_back.is_running = false;
    time_awaited_drains(replica, replica->registry);
    if (replica->put_back.awaited_us != 0 && replica->put_back.awaited_us < replica_now_us(replica) + RECHECK_US) {
        replica->put_back.awaited_us = replica_now_us(replica) + RECHECK_US;
    }
    replica_wake(replica);
}

void replica_put_back(struct replica *replica)
{
    struct replica_put_back *put_back = &replica->put_back;
    int64_t now_us = replica_now_us(replica);
    if (put_back->forget_us <= now_us && put_back->decisions.awaited.table.count > 0) {
        images_deinit(&put_back->decisions.awaited);
    }
    if (replica_next_put_back_us(replica) > now_us) {
        return;
    }
    put_back->is_running = true;
    if (decisions_are_waiting(&put_back->decisions) || put_back->holds_news) {
        const struct command command = {.kind = COMMAND_PUT_BACK,
                                        .put_back = {&put_back->decisions, &put_back->is_whole}};
        replica_submit(replica, &command, on_put_back, replica);
    } else {
        const struct command command = {.kind = COMMAND_END_AWAITED_DRAINS};
        replica_submit(replica, &command, on_drains_ended, replica);
    }
}

int64_t replica_next_put_back_us(const struct replica *replica)
{
    const struct replica_put_back *put_back = &replica->put_back;
    if (put_back->is_running) {
        return INT64_MAX;
    }
    if (decisions_are_waiting(&put_back->decisions) || put_back->holds_news) {
        return put_back->again_us;
    }
    return put_back->awaited_us == 0 ? INT64_MAX : put_back->awaited_us;
}
