#include "tests/simulation/upgrade_operator.h"

#include <stdio.h>
#include <string.h>

#include "quark/version/v1/version_tracker.fields.h"
#include "tests/simulation/names.h"
#include "tests/simulation/world.h"

enum { CALL_TIMEOUT_US = 900000, RETRY_FOR_US = 5000000 };

static int64_t now(const struct upgrade_operator *upgrader)
{
    return upgrader->world->timeline.now_us;
}

static void schedule_next_call(struct upgrade_operator *upgrader, int64_t least_us, int64_t most_us)
{
    timeline_schedule(&upgrader->world->timeline, &upgrader->next,
                      now(upgrader) + dice_between(&upgrader->world->dice, least_us, most_us));
}

/* If the outcome is unknown, the operator retries at a random tracker with the same request id. */
static void on_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct upgrade_operator *upgrader = data;
    struct world *world = upgrader->world;
    upgrader->call = NULL;

    char name[CALL_NAME_MAX];
    world_trace(world, "operator %s of %s: %s %s", name_of_call(args, name), args->key, qvt_status_text(reply->status),
                reply->reason);

    bool unknown = reply->status == QVT_UNAVAILABLE || reply->status == QVT_DEADLINE_EXCEEDED;
    if (unknown && now(upgrader) < upgrader->gives_up_us) {
        upgrader->endpoint = dice_roll(&world->dice, world->tracker_count);
        schedule_next_call(upgrader, 20000, 300000);
        return;
    }

    if (args->kind == CALL_LIST_VERSIONS && reply->status == QVT_OK) {
        upgrade_judge_check_version_list(&world->upgrades, upgrader->endpoint, reply);
    }

    upgrader->has_open_request = false;
    schedule_next_call(upgrader, 0, 2000000 * (int64_t)world->time_scale);
}

static void choose_rollout_command(struct upgrade_operator *upgrader)
{
    static const int ACTIONS[] = {ROLLOUT_ACTION_PAUSE,   ROLLOUT_ACTION_RESUME,  ROLLOUT_ACTION_RESUME,
                                  ROLLOUT_ACTION_ADVANCE, ROLLOUT_ACTION_ADVANCE, ROLLOUT_ACTION_ROLL_BACK};

    struct world *world = upgrader->world;
    struct call_args *args = &upgrader->args;
    args->key[0] = dice_per_mille(&world->dice, 700) ? 'A' : 'B';

    if (dice_per_mille(&world->dice, 500)) {
        args->kind = CALL_START_ROLLOUT;
        world->newest_minor += world->newest_minor + 1 < WORLD_MINORS && dice_per_mille(&world->dice, 400) ? 1 : 0;
        args->minor =
            dice_per_mille(&world->dice, 900) ? world->newest_minor : dice_roll(&world->dice, world->newest_minor + 1);
        args->step_ms = (3000 + dice_roll(&world->dice, 5000)) * world->time_scale;
    } else {
        args->kind = CALL_CONTROL_ROLLOUT;
        args->action = ACTIONS[dice_roll(&world->dice, sizeof ACTIONS / sizeof ACTIONS[0])];
    }
}

static void choose_drain_command(struct upgrade_operator *upgrader)
{
    struct world *world = upgrader->world;
    struct call_args *args = &upgrader->args;
    world_pick_silo(world, args->key);
    args->kind = dice_per_mille(&world->dice, 850) ? CALL_DRAIN : CALL_CANCEL_DRAIN;
    args->is_careful = dice_per_mille(&world->dice, 750);
    args->is_forced = dice_per_mille(&world->dice, 100);
    args->step_ms = world->has_homes ? 1000 + dice_roll(&world->dice, 6000) : 8000 + dice_roll(&world->dice, 30000);
}

/* Usually moves one of only two actors, so that the same slot moves many times. Sometimes unregisters a silo whose
 * process keeps running. */
static void choose_move_or_unregistration(struct world *world, struct call_args *args)
{
    args->kind = !world->faults_are_over && dice_per_mille(&world->dice, 80) ? CALL_UNREGISTER : CALL_MOVE_ACTOR;
    (void)snprintf(args->actor_id, sizeof args->actor_id, "%u", dice_roll(&world->dice, 2));
    if (args->kind == CALL_UNREGISTER || dice_per_mille(&world->dice, 800)) {
        world_pick_silo(world, args->key);
    }
}

static void choose_request(struct upgrade_operator *upgrader)
{
    struct world *world = upgrader->world;
    struct call_args *args = &upgrader->args;
    uint32_t roll = dice_roll(&world->dice, world->time_scale > 1 ? 15 : 10);
    *args = (struct call_args){.kind = CALL_LIST_VERSIONS};

    if (world->has_homes && dice_per_mille(&world->dice, 750)) {
        choose_move_or_unregistration(world, args);
    } else if (roll < 4) {
        choose_rollout_command(upgrader);
    } else if (roll < 8) {
        choose_drain_command(upgrader);
    } else if (roll < 9) {
        world_pick_silo(world, args->key);
        args->kind = CALL_CHECK_STOP;
    }

    if (call_is_write(args)) {
        world_make_request_id(world, args->request_id);
        upgrade_judge_note_request(&world->upgrades, args);
    }

    upgrader->endpoint = dice_roll(&world->dice, world->tracker_count);
    upgrader->gives_up_us = now(upgrader) + RETRY_FOR_US;
    upgrader->has_open_request = true;
}

static void send_next_request(struct event *event)
{
    struct upgrade_operator *upgrader = LIST_ENTRY(event, struct upgrade_operator, next);
    struct world *world = upgrader->world;
    if (!upgrader->has_open_request) {
        if (world->is_ending) {
            return;
        }
        if (now(upgrader) < world->quiet_until_us) {
            timeline_schedule(&world->timeline, &upgrader->next, world->quiet_until_us);
            return;
        }
        choose_request(upgrader);
    }
    upgrader->call =
        call_new(world, &world->trackers[upgrader->endpoint], &upgrader->args, CALL_TIMEOUT_US, on_reply, upgrader);
}

void upgrade_operator_init(struct upgrade_operator *upgrader, struct world *world)
{
    *upgrader = (struct upgrade_operator){.world = world};
    upgrader->next = (struct event){.index = EVENT_NONE, .run = send_next_request};
    schedule_next_call(upgrader, 3000000, 9000000);
}
