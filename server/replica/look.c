/* A store that others share: a look at its head each second says whether it answers, what was missed, and whether what
 * this replica knows was lost (a fail-over, an emptied Redis). docs/operate/redis.md says what is promised then. */
#include "server/replica/replica_state.h"

#define LOOK_EVERY_US INT64_C(1000000)

/* ---- age ---- */

static uint32_t age_ms(int64_t age_us)
{
    int64_t ms = age_us / 1000;
    return ms <= 0 ? 1 : ms >= UINT32_MAX ? UINT32_MAX : (uint32_t)ms;
}

uint32_t replica_mirror_age_ms(const struct replica *replica)
{
    return replica_is_degraded(replica) ? age_ms(replica_now_us(replica) - replica->answered_us) : 0;
}

uint32_t replica_age_ms(const struct replica *replica)
{
    return replica->view != NULL ? age_ms(replica_now_us(replica) - replica->view_began_us)
                                 : replica_mirror_age_ms(replica);
}

bool replica_is_degraded(const struct replica *replica)
{
    return store_is_shared(replica->store) && replica->loaded &&
           store_monotonic_us(replica->store) - replica->answered_us > REPLICA_SILENCE_US;
}

void replica_answered(struct replica *replica)
{
    if (replica_is_degraded(replica)) {
        replica_assume_heard(replica);
        replica_hold_steps(replica);
        replica->deleted_us = 0; /* other replicas may not have seen the deletion either */
    }
    replica->answered_us = replica_now_us(replica);
}

/* ---- another history ---- */

static void on_reset(void *data, qvt_status status, const struct position *head)
{
    struct replica *replica = data;
    (void)head;
    replica_enter(replica);
    replica->asked--;
    replica->repairing = false;
    replica_reload(replica);
    replica->reload_us += status == QVT_OK ? 0 : RECHECK_US;
    replica_leave(replica);
}

void replica_begin_repair(struct replica *replica)
{
    replica->repairing = true;
    replica->phase = REPLICA_LOADING;
    replica->reload_us = INT64_MAX;
    replica->asked++;
}

/* Whoever is first gives the store another store_id; everyone loads it then. */
void replica_disown(struct replica *replica, const struct position *seen)
{
    char store_id[STORE_ID_LEN + 1];
    if (replica->repairing) {
        return;
    }
    position_make_store_id(store_id, replica->entropy);
    replica_begin_repair(replica);
    store_reset(replica->log, seen, store_id, on_reset, replica);
}

/* ---- a deleted cluster ---- */

/* Replicas look at the head each second. One that still had the records when the log is gone would bring them back. */
#define DELETED_KEPT_US INT64_C(10000000)

int64_t replica_next_forget_us(const struct replica *replica)
{
    bool is_busy = replica->batch != NULL || replica->checking || !list_is_empty(&replica->queue);
    if (replica->deleted_us == 0 || is_busy || replica_is_degraded(replica)) {
        return INT64_MAX;
    }
    return replica->deleted_us + (store_is_shared(replica->store) ? DELETED_KEPT_US : 0);
}

void replica_check_deleted(struct replica *replica)
{
    bool is_deleted = registry_is_deleted(replica->registry);
    if (is_deleted != (replica->deleted_us != 0)) {
        replica->deleted_us = is_deleted ? replica_now_us(replica) : 0;
    }
    if (replica_next_forget_us(replica) <= replica_now_us(replica) && !replica->repairing) {
        replica_begin_repair(replica);
        store_forget(replica->log, registry_head(replica->registry), on_reset, replica);
    }
}

/* ---- looking ---- */

void replica_judge_head(struct replica *replica, const struct position *asked, const struct position *head)
{
    const struct position *mine = registry_head(replica->registry);
    if (position_equal(asked, head) || position_equal(mine, head)) {
        return;
    }
    if (head->revision == 0 && registry_is_deleted(replica->registry)) {
        replica_reload(replica);
    } else if (head->revision == 0) {
        replica_refill(replica);
    } else if (asked->revision > 0 && strcmp(asked->store_id, head->store_id) != 0) {
        if (strcmp(mine->store_id, head->store_id) != 0) {
            replica_reload(replica);
        }
    } else if (head->revision < asked->revision || (head->revision == asked->revision && head->token != asked->token)) {
        replica_disown(replica, head);
    } else if (head->revision > mine->revision && replica->behind.revision == 0) {
        replica->behind = *head;
        replica->behind_us = replica_now_us(replica) + BEHIND_MAX_US;
    }
}

static void on_look(void *data, qvt_status status, const struct position *head)
{
    struct replica *replica = data;
    replica_enter(replica);
    replica->asked--;
    replica->looking = false;
    if (status == QVT_OK) {
        replica_answered(replica);
    }
    if (status == QVT_OK && replica->phase == REPLICA_READY) {
        replica_judge_head(replica, &replica->looked_from, head);
    }
    replica_sync_answered(replica, status == QVT_OK ? head : NULL);
    replica_wake(replica);
    replica_leave(replica);
}

static void look(struct replica *replica)
{
    replica->looking = true;
    replica->asked++;
    replica->look_us = replica_now_us(replica) + LOOK_EVERY_US;
    replica->looked_from = *registry_head(replica->registry);
    replica_sync_asked(replica);
    store_head(replica->log, on_look, replica);
}

void replica_check_store(struct replica *replica)
{
    if (!store_is_shared(replica->store)) {
        return;
    }
    replica_check_view(replica);
    (void)(replica->phase == REPLICA_READY && replica_is_behind(replica));
    replica_sync_settle(replica);
    bool wanted = replica->look_us <= replica_now_us(replica) || replica_sync_wants_look(replica);
    if (wanted && !replica->looking && replica->loaded) {
        look(replica);
    }
}

int64_t replica_next_look_us(const struct replica *replica)
{
    if (!store_is_shared(replica->store)) {
        return INT64_MAX;
    }
    /* The driver has to see the moment from which on answers carry their age. */
    bool ages = replica->loaded && !replica_is_degraded(replica);
    int64_t next_us = ages ? replica->answered_us + REPLICA_SILENCE_US + 1 : INT64_MAX;
    next_us = earlier_us(next_us, replica_sync_due_us(replica));
    next_us = replica->looking ? next_us : earlier_us(next_us, replica->look_us);
    return earlier_us(next_us, replica_view_due_us(replica));
}
