#include "server/control/control.h"

#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"
#include "server/control/actor_type.h"
#include "server/control/balancer.h"
#include "server/control/builds.h"

struct upgrade {
    struct upgrade_options options;
    struct demand demand;
    struct calls calls;
    struct rollouts rollouts;
    struct recordings recordings;
    struct builds builds;
    struct drains drains;
    struct actor_types types;
    struct balancer balancer;
    struct past_moves past_moves;
    struct proxies proxies;
    char store_id[STORE_ID_LEN + 1]; /* of the history whose calls are counted */
};

qvt_status upgrade_new(struct upgrade **out, const struct upgrade_options *options)
{
    struct upgrade *upgrade = calloc(1, sizeof *upgrade);
    if (upgrade == NULL) {
        return QVT_NO_MEMORY;
    }
    upgrade->options = *options;
    demand_init(&upgrade->demand, options->replica, options->store, options->tracker);
    calls_init(&upgrade->calls, options->replica, options->store, options->tracker);
    rollouts_init(&upgrade->rollouts, options->replica, options->store, &upgrade->calls, &upgrade->demand);
    recordings_init(&upgrade->recordings, &upgrade->calls.traffic);
    builds_init(&upgrade->builds, options->replica, options->store, &upgrade->rollouts.witness);
    replica_set_witness(options->replica, &upgrade->rollouts.witness);
    drains_init(&upgrade->drains, &options->callers, &options->gate, options->replica, options->store,
                options->tracker);
    actor_types_init(&upgrade->types, options->replica, options->store, &upgrade->drains.acks);
    balancer_init(&upgrade->balancer, options->replica, options->store, options->tracker);
    past_moves_init(&upgrade->past_moves);
    proxies_init(&upgrade->proxies, options->replica, options->store, options->tracker);
    *out = upgrade;
    return QVT_OK;
}

void upgrade_free(struct upgrade *upgrade)
{
    if (upgrade != NULL) {
        demand_deinit(&upgrade->demand);
        rollouts_deinit(&upgrade->rollouts);
        recordings_clear(&upgrade->recordings);
        builds_deinit(&upgrade->builds);
        calls_deinit(&upgrade->calls);
        actor_types_deinit(&upgrade->types);
        drains_deinit(&upgrade->drains);
        balancer_deinit(&upgrade->balancer);
        past_moves_clear(&upgrade->past_moves);
        proxies_deinit(&upgrade->proxies);
        free(upgrade);
    }
}

struct demand *upgrade_demand(struct upgrade *upgrade)
{
    return &upgrade->demand;
}

struct calls *upgrade_calls(struct upgrade *upgrade)
{
    return &upgrade->calls;
}

struct rollouts *upgrade_rollouts(struct upgrade *upgrade)
{
    return &upgrade->rollouts;
}

const struct recordings *upgrade_recordings(const struct upgrade *upgrade)
{
    return &upgrade->recordings;
}

struct drains *upgrade_drains(struct upgrade *upgrade)
{
    return &upgrade->drains;
}

struct loads *upgrade_loads(struct upgrade *upgrade)
{
    return &upgrade->balancer.loads;
}

struct proxies *upgrade_proxies(struct upgrade *upgrade)
{
    return &upgrade->proxies;
}

const struct past_moves *upgrade_past_moves(const struct upgrade *upgrade)
{
    return &upgrade->past_moves;
}

/* Forgets moves and curves if the cluster is deleted, or if the store begins another history. The calls outlast a loss
 * of data, because the silos are the same and the next rollout needs its baseline. */
static void note_history(struct upgrade *upgrade, const struct change *change)
{
    struct replica *replica = upgrade->options.replica;
    const char *store_id = registry_head(replica_registry(replica))->store_id;
    const bool is_another = upgrade->store_id[0] != '\0' && strcmp(upgrade->store_id, store_id) != 0;
    const bool is_deleted = change != NULL && change->event == CHANGE_EVENT_CLUSTER_DELETED;
    if (is_another || is_deleted) {
        past_moves_clear(&upgrade->past_moves);
        recordings_clear(&upgrade->recordings);
    }
    if (is_deleted || (is_another && !replica_has_lost_history(replica, upgrade->store_id))) {
        traffic_forget(&upgrade->calls.traffic);
    }
    memcpy(upgrade->store_id, store_id, sizeof upgrade->store_id);
}

void upgrade_note(struct upgrade *upgrade, const struct change *change)
{
    if (upgrade != NULL) {
        note_history(upgrade, change);
        rollouts_note(&upgrade->rollouts, change);
        recordings_note(&upgrade->recordings, change);
        builds_note(&upgrade->builds, change);
        actor_types_note(&upgrade->types, change);
        drains_note(&upgrade->drains, change);
        past_moves_note(&upgrade->past_moves, replica_registry(upgrade->options.replica), change);
    }
}

void upgrade_turn(struct upgrade *upgrade, int64_t now_us)
{
    demand_turn(&upgrade->demand, now_us);
    calls_turn(&upgrade->calls, now_us);
    rollouts_turn(&upgrade->rollouts, now_us);
    recordings_turn(&upgrade->recordings, now_us);
    builds_turn(&upgrade->builds, now_us);
    actor_types_turn(&upgrade->types, now_us);
    drains_turn(&upgrade->drains, now_us);
    balancer_turn(&upgrade->balancer, &upgrade->drains.acks, now_us);
}

int64_t upgrade_deadline_us(const struct upgrade *upgrade)
{
    int64_t deadline_us = earlier_of(demand_deadline_us(&upgrade->demand), calls_deadline_us(&upgrade->calls));
    deadline_us = earlier_of(deadline_us, rollouts_deadline_us(&upgrade->rollouts));
    deadline_us = earlier_of(deadline_us, recordings_deadline_us(&upgrade->recordings));
    deadline_us = earlier_of(deadline_us, builds_deadline_us(&upgrade->builds));
    deadline_us = earlier_of(deadline_us, actor_types_deadline_us(&upgrade->types));
    deadline_us = earlier_of(deadline_us, balancer_deadline_us(&upgrade->balancer));
    return earlier_of(deadline_us, drains_deadline_us(&upgrade->drains));
}
