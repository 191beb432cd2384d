#include "tests/simulation/releaser.h"

#include <stdio.h>
#include <string.h>

#include "server/record/silo_view.h"
#include "tests/simulation/world.h"

#define ACTION(name) QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_##name

enum { CALL_US = 900000 };

static int64_t now(const struct releaser *releaser)
{
    return releaser->world->timeline.now_us;
}

static void on_end(void *data, const struct ask *ask, const struct reply *reply)
{
    struct releaser *releaser = data;
    releaser->call = NULL;
    world_trace(releaser->world, "releaser %d of %s, action %d: %s %s", ask->kind, ask->key, ask->action,
                qvt_status_text(reply->status), reply->reason);
}

static void send(struct releaser *releaser, struct ask ask, const char *key)
{
    struct world *world = releaser->world;
    (void)snprintf(ask.key, sizeof ask.key, "%s", key);
    world_request_id(world, ask.request_id);
    upgrade_judge_asked(&world->upgrades, &ask);
    releaser->call = call_new(world, &world->trackers[dice_roll(&world->dice, world->tracker_count)], &ask, CALL_US,
                              on_end, releaser);
}

static void start(struct releaser *releaser)
{
    const struct release *release = &releaser->world->release;
    const struct ask ask = {.kind = ASK_START_ROLLOUT,
                            .minor = NEW_MINOR,
                            .step_ms = release->step_ms,
                            .shares = release->shares,
                            .rolls_back = release->rolls_back};
    send(releaser, ask, RELEASE_TYPE);
}

/* Without the etag, a resume that arrives late could accept a finding. */
static void control(struct releaser *releaser, const rollout_message *rollout, int action)
{
    struct ask ask = {.kind = ASK_CONTROL_ROLLOUT, .action = action};
    (void)snprintf(ask.if_match, sizeof ask.if_match, "%s", action == ACTION(RESUME) ? rollout->etag : "");
    send(releaser, ask, RELEASE_TYPE);
}

static void end_stop(struct releaser *releaser, const rollout_message *rollout)
{
    bool is_bad = (enum rollout_state)rollout->state == ROLLOUT_FROZEN && releaser->world->release.flaw != FLAW_NONE;
    if (releaser->goes_on_us == INT64_MAX) {
        releaser->goes_on_us = now(releaser) + dice_between(&releaser->world->dice, 1000000, 40000000);
    } else if (releaser->goes_on_us <= now(releaser)) {
        control(releaser, rollout, is_bad ? ACTION(ROLL_BACK) : ACTION(RESUME));
    }
}

static void act_on_pod(struct releaser *releaser)
{
    struct world *world = releaser->world;
    const struct silo *silo = release_pick_victim(&world->release);
    const struct ask cordon = {.kind = ASK_UPDATE, .scheduling = PLACEMENT_CORDONED};
    const struct ask drain = {.kind = ASK_DRAIN, .step_ms = 30000};
    if (silo != NULL) {
        send(releaser, dice_mille(&world->dice, 500) ? cordon : drain, silo->id);
    }
}

static void uncordon_one(struct releaser *releaser)
{
    const struct deployment *deployment = &releaser->world->release.deployment;
    struct registry_silo silo;
    for (const struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        struct image *image =
            pod_runs(pod) ? server_record(&releaser->world->server, RECORD_SILO, qvt_slice_text(pod->silo.id)) : NULL;
        if (image != NULL && silo_view_parse(&silo, image) == QVT_OK && silo.scheduling == PLACEMENT_CORDONED) {
            send(releaser, (struct ask){.kind = ASK_UPDATE, .scheduling = PLACEMENT_SCHEDULABLE}, pod->silo.id);
            return;
        }
    }
}

static void act_freely(struct releaser *releaser, const rollout_message *rollout)
{
    struct world *world = releaser->world;
    uint32_t roll = dice_roll(&world->dice, 400);
    bool is_open = rollout_is_open((enum rollout_state)rollout->state);
    if (world->calm || roll < 10) {
        uncordon_one(releaser);
    } else if (roll < 50) {
        act_on_pod(releaser);
    } else if (roll < 56 && is_open) {
        control(releaser, rollout, roll == 50 ? ACTION(ROLL_BACK) : ACTION(PAUSE));
    }
}

void releaser_turn(struct releaser *releaser)
{
    struct deployment *deployment = &releaser->world->release.deployment;
    const rollout_message *rollout = release_rollout(&releaser->world->release);
    if (releaser->call != NULL || now(releaser) < releaser->acts_us) {
        return;
    }
    releaser->acts_us = now(releaser) + dice_between(&releaser->world->dice, 500000, 1500000);
    if (rollout == NULL) {
        if (!releaser->has_started && deployment_is_done(deployment)) {
            start(releaser);
        }
        return;
    }
    const enum rollout_state state = (enum rollout_state)rollout->state;
    releaser->has_started = true;
    deployment->minor = state == ROLLOUT_ROLLED_BACK ? OLD_MINOR : NEW_MINOR;
    if (releaser->gives_up && rollout_is_open(state)) {
        control(releaser, rollout, ACTION(ROLL_BACK));
    } else if (state == ROLLOUT_PAUSED || state == ROLLOUT_FROZEN) {
        end_stop(releaser, rollout);
    } else {
        releaser->goes_on_us = INT64_MAX;
        act_freely(releaser, rollout);
    }
}

bool releaser_is_done(const struct releaser *releaser)
{
    const struct release *release = &releaser->world->release;
    const rollout_message *rollout = release_rollout(release);
    const enum rollout_state end = release->deployment.minor == NEW_MINOR ? ROLLOUT_COMPLETED : ROLLOUT_ROLLED_BACK;
    return rollout != NULL && (enum rollout_state)rollout->state == end && deployment_is_done(&release->deployment);
}

void releaser_init(struct releaser *releaser, struct world *world)
{
    *releaser = (struct releaser){.world = world, .goes_on_us = INT64_MAX};
    releaser->acts_us = now(releaser) + dice_between(&world->dice, 5000000, 20000000);
}
