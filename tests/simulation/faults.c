/* One timer drives all faults. Each time it fires, it picks a row of FAULT_KINDS by weight, and calls the row's
 * function. That function picks a victim, and does nothing if the story has no suitable one.
 *
 * A fault that lasts must end by itself or in faults_end, because the final checks expect a healthy cluster. Take
 * random numbers from world->fault_dice. */
#include "tests/simulation/faults.h"

#include "tests/simulation/world.h"

static void schedule_next_fault(struct faults *faults)
{
    struct world *world = faults->world;
    timeline_schedule(&world->timeline, &faults->next,
                      world->timeline.now_us + dice_between(&world->fault_dice, 0, 2 * faults->mean_interval_us));
}

static struct tracker *pick_victim_tracker(struct world *world)
{
    return &world->trackers[dice_roll(&world->fault_dice, world->tracker_count)];
}

/* Returns a random silo, or NULL if faults may not hit any silo now. Do not call it in a story with homes, which uses
 * world->homed_silos. */
static struct silo *pick_victim_silo(struct world *world)
{
    if (world->has_release) {
        return deployment_pick_silo_and_note_harm(&world->release.deployment);
    }
    if (world->has_teams) {
        return deployment_pick_silo_and_note_harm(
            &world->teams[dice_roll(&world->fault_dice, world->team_count)].deployment);
    }
    return &world->silos[dice_roll(&world->fault_dice, world->silo_count)];
}

static void heal_network(struct world *world)
{
    for (unsigned i = 0; i < world->tracker_count; i++) {
        world->trackers[i].link.cut = false;
    }
    world->store.up = true;
    world->faults.healed_us = world->timeline.now_us;
}

static void on_heal_timer(struct event *event)
{
    struct faults *faults = LIST_ENTRY(event, struct faults, heal);
    world_trace(faults->world, "the network is whole again");
    heal_network(faults->world);
}

static void schedule_healing(struct world *world)
{
    timeline_schedule(&world->timeline, &world->faults.heal,
                      world->timeline.now_us + dice_between(&world->fault_dice, 50000, 9000000));
}

static void cut_all_from_store(struct world *world)
{
    world_trace(world, "the store is out of reach");
    world->store.up = false;
    schedule_healing(world);
}

static void cut_tracker_from_store(struct world *world)
{
    struct tracker *tracker = pick_victim_tracker(world);
    world_trace(world, "%s is cut from the store", tracker->name);
    tracker->link.cut = true;
    schedule_healing(world);
}

/* Steps the store's clock back or forward. A forward step exceeds STORE_MODEL_TICK_GAP_US, because the store cannot
 * detect a smaller step, and leases would expire early. Two steps could add up to such a small step, so a tick must
 * come between them. */
static void step_clock(struct world *world)
{
    /* After a loss of data, only the clock keeps incarnations and terms unique. So the clock never steps in a story
     * that may lose data. */
    if (world->store.stepped || world->loses_data || (world->has_homes && world->deletes)) {
        return;
    }

    int64_t step_us = dice_per_mille(&world->fault_dice, 500) ? dice_between(&world->fault_dice, -20000000, -1000)
                                                              : dice_between(&world->fault_dice, 2100000, 20000000);
    world_trace(world, "the store's clock steps by %lld ms", (long long)step_us / 1000);

    world->store.clock_offset_us += step_us;
    world->store.forward_steps_us += step_us > 0 ? step_us : 0;
    world->store.stepped = true;
    world->upgrades.stepped_us = world->timeline.now_us;
}

static void fail_over(struct world *world)
{
    uint64_t before = world->store.primary.head.revision;
    decision_judge_before_data_loss(&world->decisions);
    world->store.lost_us = world->timeline.now_us;
    store_model_fail_over(&world->store, world->timeline.now_us);
    world->is_loss_unnoticed |= world->store.primary.head.revision < before;

    for (unsigned i = 0; i < world->tracker_count; i++) {
        store_link_note_reconnect(&world->trackers[i].link);
    }

    world_trace(world, "the store fails over: %llu changes are lost",
                (unsigned long long)(before - world->store.primary.head.revision));
    log_judge_after_data_loss(&world->log_judge);
}

static void empty_store(struct world *world)
{
    world_trace(world, "the store is emptied");
    log_judge_before_emptying(&world->log_judge);
    decision_judge_before_data_loss(&world->decisions);

    world->store.lost_us = world->store.emptied_us = world->timeline.now_us;
    store_model_lose_all_data(&world->store);
    world->is_loss_unnoticed = false;
    log_judge_after_data_loss(&world->log_judge);
}

/* Kills a tracker in half of the cases, as if it had run on the store's failed machine. */
static void maybe_kill_tracker(struct world *world)
{
    if (dice_per_mille(&world->fault_dice, 500)) {
        tracker_kill(pick_victim_tracker(world), dice_between(&world->fault_dice, 10000, 3000000));
    }
}

static void harm_store(struct world *world)
{
    uint32_t roll = dice_roll(&world->fault_dice, 10);
    if (world->loses_data && roll < 3) {
        maybe_kill_tracker(world);
        fail_over(world);
    } else if (world->loses_data && roll < 5) {
        maybe_kill_tracker(world);
        empty_store(world);
    } else {
        cut_all_from_store(world);
    }
}

static void harm_tracker(struct world *world)
{
    struct tracker *tracker = pick_victim_tracker(world);
    switch (dice_roll(&world->fault_dice, 4)) {
    case 0: tracker_kill(tracker, dice_between(&world->fault_dice, 10000, 5000000)); break;
    case 1:
        tracker_suspend_until(tracker, world->timeline.now_us + dice_between(&world->fault_dice, 10000, 12000000));
        break;
    default: cut_tracker_from_store(world); break;
    }
}

static void harm_silo(struct world *world)
{
    if (world->has_homes) {
        homed_silo_harm(&world->homed_silos[dice_roll(&world->fault_dice, world->silo_count)]);
        return;
    }

    struct silo *silo = pick_victim_silo(world);
    if (silo == NULL) {
        return;
    }

    switch (dice_roll(&world->fault_dice, 3)) {
    case 0: silo_kill(silo, dice_between(&world->fault_dice, 10000, 9000000)); break;
    case 1:
        silo_suspend_until(silo, world->timeline.now_us +
                                     dice_between(&world->fault_dice, 100000, 3000 * (int64_t)silo->ttl_ms));
        break;
    default: silo_kill(silo, 1000); break;
    }
}

static void harm_client(struct world *world)
{
    if (world->has_retrying_callers && dice_per_mille(&world->fault_dice, 100)) {
        retrying_callers_cut_one_off(&world->retrying_callers);
        return;
    }

    struct watch_client *watch = &world->watches[dice_roll(&world->fault_dice, world->watch_count)];
    if (dice_per_mille(&world->fault_dice, 600)) {
        if (watch->tracker != NULL) {
            watch_client_disconnect(watch);
        }
    } else {
        watch_client_stall_until(watch, world->timeline.now_us + dice_between(&world->fault_dice, 100000, 8000000));
    }
}

static void fail_over_or_step_clock(struct world *world)
{
    if ((world->has_homes || world->has_release || world->has_teams) && world->loses_data) {
        maybe_kill_tracker(world);
        fail_over(world);
    } else {
        step_clock(world);
    }
}

/* The probability of a row is its weight divided by the sum of all weights. */
static const struct fault_kind {
    uint32_t weight;
    void (*inject)(struct world *world);
} FAULT_KINDS[] = {
    {.weight = 1, .inject = harm_store},              /* The store fails over, is emptied, or is unreachable. */
    {.weight = 1, .inject = fail_over_or_step_clock}, /* The store fails over, or its clock steps. */
    {.weight = 3, .inject = harm_tracker},            /* A tracker is killed, suspended, or cut off from the store. */
    {.weight = 3, .inject = harm_silo},               /* A silo is killed, suspended, or cut off from other silos. */
    {.weight = 4, .inject = harm_client},             /* A watch breaks or stalls, or a caller is cut off. */
};

static const struct fault_kind *pick_fault_kind(struct world *world)
{
    uint32_t total_weight = 0;
    for (size_t i = 0; i < sizeof FAULT_KINDS / sizeof FAULT_KINDS[0]; i++) {
        total_weight += FAULT_KINDS[i].weight;
    }

    uint32_t roll = dice_roll(&world->fault_dice, total_weight);
    const struct fault_kind *kind = FAULT_KINDS;
    while (roll >= kind->weight) {
        roll -= kind->weight;
        kind++;
    }
    return kind;
}

static void inject_next_fault(struct event *event)
{
    struct faults *faults = LIST_ENTRY(event, struct faults, next);
    pick_fault_kind(faults->world)->inject(faults->world);
    schedule_next_fault(faults);
}

void faults_init(struct faults *faults, struct world *world)
{
    *faults = (struct faults){.world = world};
    faults->mean_interval_us = dice_between(&world->fault_dice, 200000, 3000000) * world->time_scale;
    faults->next = (struct event){.index = EVENT_NONE, .run = inject_next_fault};
    faults->heal = (struct event){.index = EVENT_NONE, .run = on_heal_timer};
    timeline_schedule(&world->timeline, &faults->next,
                      world->timeline.now_us + dice_between(&world->fault_dice, 2000000, 8000000));
}

void faults_end(struct faults *faults)
{
    struct world *world = faults->world;
    world_trace(world, "calm");
    timeline_cancel(&world->timeline, &faults->next);
    timeline_cancel(&world->timeline, &faults->heal);
    heal_network(world);

    world->loss_per_mille = 0;
    world->faults_are_over = true;
    for (unsigned i = 0; i < world->tracker_count; i++) {
        world->trackers[i].link.stopped_until_us = 0;
    }

    for (unsigned i = 0; i < world->silo_count; i++) {
        world->silos[i].stopped_until_us = 0;
    }

    for (unsigned i = 0; i < world->watch_count; i++) {
        world->watches[i].stalled_until_us = 0;
    }
}
