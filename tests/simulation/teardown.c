/* Each step follows a fresh look with ListServices, as in client/qvtctl/release/teardown.c. The silos and their drains
 * are read from the store itself, in the place of linearizable reads. */
#include "tests/simulation/teardown.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "server/mirror/drains/drain.h"
#include "tests/simulation/world.h"

typedef Quark__Version__V1__ListServicesResponse sighting;

enum { CALL_US = 900000, LOOK_EVERY_US = 500000, DRAIN_MS = 60000, INTERRUPTED_MILLE = 30 };

static struct world *world_of(const struct pipeline *pipeline)
{
    return pipeline->team->world;
}

static int64_t now(const struct pipeline *pipeline)
{
    return world_of(pipeline)->timeline.now_us;
}

/* The drains of this run stay as they are. */
static void end_run(struct pipeline *pipeline)
{
    struct dice *dice = &world_of(pipeline)->dice;
    call_cancel(pipeline->look);
    pipeline->look = NULL;
    pipeline->looks_us = now(pipeline) + dice_between(dice, 1000000, 15000000);
    pipeline->is_earlier = pipeline->team->deployment.keeps_other_images && dice_mille(dice, 400);
}

/* ---- drains ---- */

/* The next look repeats a request that has got no answer, or that a brief need has refused. */
static void on_drain(void *data, const struct ask *ask, const struct reply *reply)
{
    struct pipeline *pipeline = data;
    world_trace(world_of(pipeline), "release drains %s: %s %s", ask->key, qvt_status_text(reply->status),
                reply->reason);
    if (strcmp(reply->reason, "BUILD_NEEDED") != 0) {
        return;
    }

    pipeline->refused++;
    if (reply->status != QVT_UNAVAILABLE) {
        end_run(pipeline);
    }
}

/* Returns whether the silo is empty. Its process then goes on until the release stops it. */
static bool drain_silo(struct pipeline *pipeline, const struct mirror_silo *silo)
{
    struct world *world = world_of(pipeline);
    if (silo->scheduling == SCHEDULING_DRAINING) {
        return drain_view(server_record(&world->server, RECORD_KIND_DRAIN, silo->id)).phase == DRAIN_PHASE_EMPTY;
    }

    struct ask ask = {.kind = ASK_DRAIN, .is_by_release = true, .step_ms = DRAIN_MS};
    (void)snprintf(ask.key, sizeof ask.key, "%.*s", (int)silo->id.len, (const char *)silo->id.data);
    world_request_id(world, ask.request_id);
    need_judge_asked(&world->needs, &ask);
    call_new(world, world_any_tracker(world), &ask, CALL_US, on_drain, pipeline);
    return false;
}

/* Returns whether all silos of the build are empty. */
static bool drain_build(struct pipeline *pipeline, unsigned build)
{
    const struct truth *truth = &world_of(pipeline)->server.primary;
    bool is_empty = true;
    for (size_t i = 0; i < truth->record_count; i++) {
        if (team_build_of(pipeline->team, truth->records[i]) == build) {
            is_empty &= drain_silo(pipeline, image_silo(truth->records[i]));
        }
    }
    return is_empty;
}

/* ---- what a look leads to ---- */

/* Whether this run must leave the build alone. Sets *goes_on if the need is about to end. */
static bool is_needed(struct pipeline *pipeline, const sighting *seen, const build_message *build, bool *goes_on)
{
    for (size_t i = 0; !pipeline->is_earlier && i < seen->n_needs; i++) {
        if (seen->needs[i]->key == build->key) {
            world_trace(world_of(pipeline), "release leaves build %c of %s, because %s",
                        'a' + ask_build_number(build->build_id), pipeline->team->service, seen->needs[i]->why);
            pipeline->left += !seen->needs[i]->brief;
            *goes_on |= seen->needs[i]->brief;
            return true;
        }
    }
    return false;
}

static bool has_lost(const struct team *team, const service_message *service, const build_message *build)
{
    const unsigned number = ask_build_number(build->build_id);
    const bool is_target = service->rollout != 0 && service->target == build->key;
    return build != service->builds[0] && !is_target && build->slots == 0 && service->builds[0]->silos > 0 &&
           number != team->deployment.minor && deployment_running(&team->deployment, number) > 0;
}

/* Returns whether the run goes on. */
static bool stop_losers(struct pipeline *pipeline, const sighting *seen, int64_t looked_us)
{
    const service_message *service = seen->services[0];
    struct team *team = pipeline->team;
    bool goes_on = false;
    for (size_t i = 0; i < service->n_builds; i++) {
        const unsigned build = ask_build_number(service->builds[i]->build_id);
        if (!has_lost(team, service, service->builds[i]) || is_needed(pipeline, seen, service->builds[i], &goes_on)) {
            continue;
        }

        if (!drain_build(pipeline, build)) {
            goes_on = true;
            continue;
        }

        world_trace(team->world, "release stops build %c of %s", 'a' + build, team->service);
        if (!pipeline->is_earlier) {
            need_judge_lets_go(&team->world->needs, team, build, looked_us);
        }
        deployment_stop_image(&team->deployment, build);
    }
    return goes_on;
}

/* Returns whether the run goes on. */
static bool undo_rejected(struct pipeline *pipeline, const sighting *seen, int64_t looked_us)
{
    const service_message *service = seen->services[0];
    struct team *team = pipeline->team;
    const build_message *deployed = team_find_build(service, team->deployment.minor);
    bool goes_on = false;
    if (team_standing(service, team->deployment.minor) != STANDING_REJECTED || deployed == service->builds[0]) {
        return service->rollout != 0;
    }
    if (is_needed(pipeline, seen, deployed, &goes_on)) {
        return goes_on;
    }

    world_trace(team->world, "release undoes the deployment of %s", team->service);
    need_judge_lets_go(&team->world->needs, team, team->deployment.minor, looked_us);
    team_deploy(team, team_current(service));
    return false;
}

static void on_look(void *data, const struct ask *ask, const struct reply *reply)
{
    struct pipeline *pipeline = data;
    (void)ask;
    pipeline->look = NULL;
    pipeline->looks_us = now(pipeline) + LOOK_EVERY_US;
    if (reply->status != QVT_OK || !world_of(pipeline)->server.up) {
        return;
    }

    sighting *seen = quark__version__v1__list_services_response__unpack(NULL, reply->answer.len, reply->answer.data);
    QVT_ASSERT(seen != NULL);
    bool goes_on = true;
    if (seen->n_services > 0 && pipeline->team->deployment.keeps_other_images) {
        goes_on = stop_losers(pipeline, seen, reply->sent_us);
    } else if (seen->n_services > 0) {
        goes_on = undo_rejected(pipeline, seen, reply->sent_us);
    }
    quark__version__v1__list_services_response__free_unpacked(seen, NULL);

    if (!goes_on || dice_mille(&world_of(pipeline)->dice, INTERRUPTED_MILLE)) {
        end_run(pipeline);
    }
}

void pipeline_turn(struct pipeline *pipeline)
{
    struct world *world = world_of(pipeline);
    if (pipeline->look != NULL || pipeline->looks_us > now(pipeline)) {
        return;
    }

    struct ask ask = {.kind = ASK_LIST_SERVICES, .linearizable = true};
    (void)snprintf(ask.key, sizeof ask.key, "%s", pipeline->team->service);
    pipeline->look = call_new(world, world_any_tracker(world), &ask, CALL_US, on_look, pipeline);
}

void pipeline_init(struct pipeline *pipeline, struct team *team)
{
    *pipeline = (struct pipeline){.team = team};
    end_run(pipeline);
}
