/* What time asks for: marks, expiry, purge, homes. */
#include "server/replica/bulk_command.h"

#define PURGE_EVERY_US INT64_C(60000000)

int64_t replica_now_us(const struct replica *replica)
{
    return store_monotonic_us(replica->store);
}

void replica_recheck_at(struct replica *replica, int64_t when_us)
{
    replica->recheck_us = earlier_us(when_us, replica->recheck_us);
}

void replica_arm_purge(struct replica *replica)
{
    if (registry_counts(replica->registry)->silos_by_status[PLACEMENT_DEAD] == 0) {
        return;
    }
    if (registry_must_purge(replica->registry, store_wall_us(replica->store))) {
        replica->purge_us = replica_now_us(replica);
    } else if (replica->purge_us == INT64_MAX) {
        replica->purge_us = replica_now_us(replica) + PURGE_EVERY_US;
    }
}

static void check_purge(struct replica *replica)
{
    if (replica->purging || replica->purge_us > replica_now_us(replica)) {
        return;
    }
    bool any_dead = registry_counts(replica->registry)->silos_by_status[PLACEMENT_DEAD] > 0;
    replica->purge_us = any_dead ? replica_now_us(replica) + PURGE_EVERY_US : INT64_MAX;
    bool must_purge = registry_must_purge(replica->registry, store_wall_us(replica->store));
    struct own_command *own = must_purge ? own_command_new(replica, &replica->purging, 0) : NULL;
    if (own != NULL) {
        own_command_submit(own, COMMAND_PURGE);
    }
}

void replica_tick(struct replica *replica)
{
    if (!replica_is_degraded(replica)) {
        replica_check_marks(replica);
        replica_check_expiry(replica);
        check_purge(replica);
        planner_turn(replica);
    }
}

int64_t replica_next_tick_us(const struct replica *replica)
{
    if (replica_is_degraded(replica)) {
        return INT64_MAX;
    }
    int64_t next_us = earlier_us(replica_next_marks_us(replica), replica_next_expiry_us(replica));
    next_us = earlier_us(next_us, planner_next_us(replica));
    next_us = replica->behind.revision > 0 ? earlier_us(replica->behind_us, next_us) : next_us;
    return replica->purging ? next_us : earlier_us(replica->purge_us, next_us);
}
