#include "tests/simulation/upgrade_operator.h"

#include <stdio.h>
#include <string.h>

#include "tests/simulation/world.h"

enum { CALL_US = 900000, PATIENCE_US = 5000000 };

static int64_t now(const struct operator* operator)
{
    return operator->world->timeline.now_us;
}

static void wait(struct operator* operator, int64_t least_us, int64_t most_us)
{
    timeline_set(&operator->world->timeline, &operator->next,
                 now(operator) + dice_between(&operator->world->dice, least_us, most_us));
}

/* What a replica cannot say now is asked of another, with the same request_id. */
static void on_end(void *data, const struct ask *ask, const struct reply *reply)
{
    struct operator* operator= data;
    struct world *world = operator->world;
    operator->call = NULL;
    world_trace(world, "operator %d of %s: %s %s", ask->kind, ask->key, qvt_status_text(reply->status), reply->reason);
    bool unknown = reply->status == QVT_UNAVAILABLE || reply->status == QVT_DEADLINE_EXCEEDED;
    if (unknown && now(operator) < operator->gives_up_us) {
        operator->endpoint = dice_roll(&world->dice, world->tracker_count);
        wait(operator, 20000, 300000);
        return;
    }
    if (ask->kind == ASK_LIST_VERSIONS && reply->status == QVT_OK) {
        upgrade_judge_versions(&world->upgrades, operator->endpoint, reply);
    }
    operator->is_asking = false;
    wait(operator, 0, 2000000 * (int64_t)world->slowness);
}

static void choose_rollout(struct operator* operator)
{
    static const int ACTIONS[] = {1, 2, 2, 3, 3, 4}; /* PAUSE, RESUME, ADVANCE, ROLL_BACK */
    struct world *world = operator->world;
    struct ask *ask = &operator->ask;
    ask->key[0] = dice_mille(&world->dice, 700) ? 'A' : 'B';
    if (dice_mille(&world->dice, 500)) {
        ask->kind = ASK_START_ROLLOUT;
        world->newest += world->newest + 1 < WORLD_MINORS && dice_mille(&world->dice, 400) ? 1 : 0;
        ask->minor = dice_mille(&world->dice, 900) ? world->newest : dice_roll(&world->dice, world->newest + 1);
        ask->step_ms = (3000 + dice_roll(&world->dice, 5000)) * world->slowness;
    } else {
        ask->kind = ASK_CONTROL_ROLLOUT;
        ask->action = ACTIONS[dice_roll(&world->dice, sizeof ACTIONS / sizeof ACTIONS[0])];
    }
}

static void choose_drain(struct operator* operator)
{
    struct world *world = operator->world;
    struct ask *ask = &operator->ask;
    world_pick_silo(world, ask->key);
    ask->kind = dice_mille(&world->dice, 850) ? ASK_DRAIN : ASK_CANCEL_DRAIN;
    ask->is_careful = dice_mille(&world->dice, 750);
    ask->is_forced = dice_mille(&world->dice, 100);
    ask->step_ms = world->has_homes ? 1000 + dice_roll(&world->dice, 6000) : 8000 + dice_roll(&world->dice, 30000);
}

/* Mostly moves one of a few actors, so that moves of a slot follow each other. A silo that is unregistered goes on running. */
static void choose_for_homes(struct world *world, struct ask *ask)
{
    ask->kind = !world->calm && dice_mille(&world->dice, 80) ? ASK_UNREGISTER : ASK_MOVE_ACTOR;
    (void)snprintf(ask->actor_id, sizeof ask->actor_id, "%u", dice_roll(&world->dice, 2));
    if (ask->kind == ASK_UNREGISTER || dice_mille(&world->dice, 800)) {
        world_pick_silo(world, ask->key);
    }
}

static void choose(struct operator* operator)
{
    struct world *world = operator->world;
    struct ask *ask = &operator->ask;
    uint32_t roll = dice_roll(&world->dice, world->slowness > 1 ? 15 : 10);
    *ask = (struct ask){.kind = ASK_LIST_VERSIONS};
    if (world->has_homes && dice_mille(&world->dice, 750)) {
        choose_for_homes(world, ask);
    } else if (roll < 4) {
        choose_rollout(operator);
    } else if (roll < 8) {
        choose_drain(operator);
    } else if (roll < 9) {
        world_pick_silo(world, ask->key);
        ask->kind = ASK_CHECK_STOP;
    }
    if (ask_is_write(ask)) {
        world_request_id(world, ask->request_id);
        upgrade_judge_asked(&world->upgrades, ask);
    }
    operator->endpoint = dice_roll(&world->dice, world->tracker_count);
    operator->gives_up_us = now(operator) + PATIENCE_US;
    operator->is_asking = true;
}

static void run_next(struct event *event)
{
    struct operator* operator=(struct operator*)(void *)((char *)event - offsetof(struct operator, next));
    struct world *world = operator->world;
    if (!operator->is_asking) {
        if (world->ending) {
            return;
        }
        if (now(operator) < world->quiet_until_us) {
            timeline_set(&world->timeline, &operator->next, world->quiet_until_us);
            return;
        }
        choose(operator);
    }
    operator->call = call_new(world, &world->trackers[operator->endpoint], &operator->ask, CALL_US, on_end, operator);
}

void operator_init(struct operator* operator, struct world * world)
{
    *operator=(struct operator){.world = world};
    operator->next =(struct event){.index = EVENT_NONE, .run = run_next};
    wait(operator, 3000000, 9000000);
}
