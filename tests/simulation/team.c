/* One timer drives each team. Four times a second, it lets the pods serve calls, and runs the deployment and the
 * judges. About once a second, the team reads the store directly and takes at most one action.
 *
 * While faults happen, the team deploys and interferes at random. Afterwards it does only what its last release needs
 * to end, such as resuming a paused rollout. */
#include "tests/simulation/team.h"

#include <stdio.h>
#include <string.h>

#include "quark/version/v1/version_tracker.fields.h"
#include "server/record/silo_view.h"
#include "tests/simulation/names.h"
#include "tests/simulation/upgrade_request.h"
#include "tests/simulation/world.h"

#define ACTION(name) QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_##name

enum {
    TURN_US = 250000,
    CALL_TIMEOUT_US = 900000,
    ACTORS = 10000,
    USUAL_MIN_READY = 2,
    SECOND_PODS_FROM = 1000,
    DRAIN_MS = 20000
};

/* After the faults, a team rolls back a rollout for which may_need_operator has been true for this long. */
#define PATIENCE_US (REACH_JUDGE_STOP_US + INT64_C(20000000))

static int64_t now(const struct team *team)
{
    return team->world->timeline.now_us;
}

const struct team *team_of_service(const struct world *world, qvt_slice service)
{
    return &world->teams[qvt_slice_equal(service, qvt_slice_text(world->teams[0].service)) ? 0 : 1];
}

/* ---- what the store has ---- */

const service_message *team_find_service(const struct team *team)
{
    const struct image *image =
        store_model_find_record(&team->world->store, RECORD_KIND_SERVICE, qvt_slice_text(team->service));
    return image == NULL ? NULL : image_message(image);
}

const rollout_message *team_find_open_rollout(const struct team *team)
{
    const struct store_node *node = &team->world->store.primary;
    const service_message *service = team_find_service(team);
    for (size_t i = 0; service != NULL && service->rollout != 0 && i < node->record_count; i++) {
        const rollout_message *rollout =
            image_kind(node->records[i]) == RECORD_KIND_ROLLOUT ? image_message(node->records[i]) : NULL;
        if (rollout != NULL && rollout->number == service->rollout) {
            return rollout;
        }
    }
    return NULL;
}

const build_message *team_find_build(const service_message *service, unsigned build)
{
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        if (build_number_of(service->builds[i]->build_id) == build) {
            return service->builds[i];
        }
    }
    return NULL;
}

enum proto_standing team_build_standing(const service_message *service, unsigned build)
{
    const build_message *found = team_find_build(service, build);
    return found == NULL ? STANDING_UNSPECIFIED : (enum proto_standing)found->standing;
}

unsigned team_build_of_silo(const struct team *team, const struct image *image)
{
    const struct silo_view *silo = image_kind(image) == RECORD_KIND_SILO ? image_silo(image) : NULL;
    if (!silo_lives(silo)) {
        return TEAM_BUILDS;
    }
    const struct silo_build named = silo_view_build(silo);
    return qvt_slice_equal(named.service, qvt_slice_text(team->service))
               ? build_number_of((const char *)named.build_id.data)
               : TEAM_BUILDS;
}

unsigned team_current_build(const service_message *service)
{
    return build_number_of(service->builds[0]->build_id);
}

unsigned team_target_build(const rollout_message *rollout)
{
    return build_number_of(rollout->target_build->build_id);
}

/* Returns whether all pods have the team's last build, and that build is current. */
static bool runs_only_current_build(const struct team *team)
{
    const service_message *service = team_find_service(team);
    return service != NULL && service->rollout == 0 && !service->settling &&
           team_current_build(service) == team->deployment.minor && !deployment_has_other_images(&team->deployment);
}

bool team_is_done(const struct team *team)
{
    return runs_only_current_build(team) && deployment_is_done(&team->deployment);
}

/* ---- calls of actors ---- */

/* Divides the calls among the builds by their slots, and evenly among each build's pods. If no running build has slots,
 * all pods get equal parts. */
static void serve_calls(struct team *team)
{
    struct deployment *deployment = &team->deployment;
    const service_message *service = team_find_service(team);
    double slots[DEPLOYMENT_PODS], all = 0;

    for (unsigned i = 0; i < DEPLOYMENT_PODS; i++) {
        const struct pod *pod = &deployment->pods[i];
        const build_message *build = pod_is_running(pod) ? team_find_build(service, pod->silo.minor) : NULL;
        slots[i] = build == NULL ? 0 : (double)build->slots / deployment_count_running(deployment, pod->silo.minor);
        all += slots[i];
    }

    for (unsigned i = 0; i < DEPLOYMENT_PODS; i++) {
        struct pod *pod = &deployment->pods[i];
        if (pod_takes_calls(pod)) {
            pod_serve_calls(pod, all > 0 ? slots[i] / all : 1.0 / deployment_count_all_running(deployment),
                            team->shows_flaw[pod->silo.minor] ? 0.5 : 0, false);
        }
    }
}

static void on_find_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct team *team = data;
    if (reply->status == QVT_OK) {
        service_judge_check_find(&team->world->services, args, reply);
    }
}

static void send_random_find(struct team *team)
{
    struct call_args args = {.kind = CALL_FIND, .key = RELEASE_TYPE};
    (void)snprintf(args.actor_id, sizeof args.actor_id, "%u", dice_roll(&team->world->dice, ACTORS));
    call_new(team->world, world_pick_tracker(team->world), &args, TURN_US, on_find_reply, team);
}

/* ---- what the team does ---- */

static void on_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct team *team = data;
    team->call = NULL;

    char name[CALL_NAME_MAX];
    world_trace(team->world, "team of %s %s: %s %s", args->key, name_of_call(args, name),
                qvt_status_text(reply->status), reply->reason);
}

static void send_request(struct team *team, struct call_args args)
{
    args.service = team->service;
    (void)snprintf(args.key, sizeof args.key, "%s", team->service);
    world_make_request_id(team->world, args.request_id);
    team->call = call_new(team->world, world_pick_tracker(team->world), &args, CALL_TIMEOUT_US, on_reply, team);
}

static struct call_args args_with_steps(const struct team *team, enum call_kind kind)
{
    static const uint32_t SHARES[UPGRADE_REQUEST_STEPS] = {500, 2500, 5000, 10000};
    return (struct call_args){.kind = kind,
                              .port = USUAL_MIN_READY,
                              .minor = team->deployment.minor,
                              .step_ms = team->step_ms,
                              .shares = SHARES,
                              .rolls_back = team->rolls_back,
                              .keeps_current = team->keeps_current};
}

/* A resume carries the rollout's etag. Otherwise a delayed resume could undo a later freeze. */
void team_control_rollout(struct team *team, const rollout_message *rollout, int action)
{
    struct call_args args = {.kind = CALL_CONTROL_ROLLOUT, .action = action};
    args.is_careful = action == ACTION(ROLL_BACK) && dice_per_mille(&team->world->dice, 500);
    (void)snprintf(args.if_match, sizeof args.if_match, "%s", action == ACTION(RESUME) ? rollout->etag : "");
    send_request(team, args);
}

/* Sends a random ControlBuild request. It rejects a random build, or it allows or forbids the deployed or next build to
 * skip its steps. */
static void send_random_build_command(struct team *team)
{
    struct dice *dice = &team->world->dice;
    struct call_args args = {.kind = CALL_CONTROL_BUILD, .action = BUILD_ACTION_REJECT + (int)dice_roll(dice, 3)};
    args.is_careful = dice_per_mille(dice, 300);

    if (args.action == BUILD_ACTION_REJECT) {
        args.minor = dice_roll(dice, team->builds);
    } else if (team->builds < TEAM_BUILDS && dice_per_mille(dice, 400)) {
        args.minor = team->builds;
    } else {
        args.minor = team->deployment.minor;
    }

    team->asked_to_reject[args.minor] |= args.action == BUILD_ACTION_REJECT;
    team->asked_to_skip[args.minor] |= args.action == BUILD_ACTION_SKIP;
    send_request(team, args);
}

void team_deploy(struct team *team, unsigned build)
{
    if (team->flawed_steps[build] == TEAM_NEVER) {
        world_trace(team->world, "%s deploys build %c, which fails no calls", team->service, 'a' + build);
    } else {
        world_trace(team->world, "%s deploys build %c, which fails from step %u on", team->service, 'a' + build,
                    team->flawed_steps[build]);
    }

    if (build != team->deployment.minor) {
        const bool is_undo = build + 1 < team->builds || build < team->deployment.minor ||
                             team_build_standing(team_find_service(team), build) == STANDING_PROVEN;
        team->applied_us = now(team);
        team->is_applied_again = is_undo || !runs_only_current_build(team);
    }

    team->deployment.minor = build;
    team->waits_us = now(team);
}

/* Drains a random silo by hand, even if callers need it. */
static void drain_random_silo(struct team *team)
{
    const struct pod *pod = &team->deployment.pods[dice_roll(&team->world->dice, 2 * team->deployment.replicas)];
    if (!pod_is_running(pod)) {
        return;
    }

    struct call_args args = {.kind = CALL_DRAIN, .step_ms = DRAIN_MS};
    memcpy(args.key, pod->silo.id, sizeof args.key);
    world_make_request_id(team->world, args.request_id);
    team->call = call_new(team->world, world_pick_tracker(team->world), &args, CALL_TIMEOUT_US, on_reply, team);
}

static void deploy_new_build(struct team *team, uint32_t flawed_step)
{
    if (team->builds == TEAM_BUILDS) {
        return;
    }

    const unsigned build = team->builds++;
    team->flawed_steps[build] = team->world->has_retrying_callers ? TEAM_NEVER : flawed_step;
    team->shows_flaw[build] = team->flawed_steps[build] == 0;
    team->unreachable_steps[build] = team->world->has_retrying_callers ? flawed_step : TEAM_NEVER;
    team_deploy(team, build);
}

void team_deploy_good_build(struct team *team)
{
    deploy_new_build(team, TEAM_NEVER);
}

void team_deploy_bad_build(struct team *team)
{
    struct dice *dice = &team->world->dice;
    if (team->world->has_retrying_callers && dice_per_mille(dice, 300)) {
        deploy_new_build(team, 0);
    } else {
        deploy_new_build(team, dice_roll(dice, UPGRADE_REQUEST_STEPS));
    }
}

static void deploy_random_build(struct team *team)
{
    struct dice *dice = &team->world->dice;
    const uint32_t roll = dice_roll(dice, 10);
    team->deploys_us = now(team) + (dice_per_mille(dice, 400) ? dice_between(dice, 2000000, 20000000)
                                                              : dice_between(dice, 40000000, 100000000));
    if (roll < 3 && team->builds > 1) {
        team_deploy(team, dice_roll(dice, team->builds));
    } else if (roll < 7) {
        team_deploy_good_build(team);
    } else {
        team_deploy_bad_build(team);
    }
}

/* Trackers cannot always tell from the pods which build the team wants. After a long wait, the team starts the rollout
 * by hand. */
static void start_rollout_if_missing(struct team *team, const service_message *service, const rollout_message *rollout)
{
    const unsigned build = team->deployment.minor;
    if (!team->world->faults_are_over || team_build_standing(service, build) != STANDING_UNTRIED ||
        (rollout != NULL && team_target_build(rollout) == build)) {
        team->waits_us = now(team);
    } else if (now(team) - team->waits_us > 6 * team->world->limits.gone_after_us) {
        team->has_started_by_hand = true;
        send_request(team, args_with_steps(team, CALL_START_ROLLOUT));
    }
}

/* Reacts to the state of the release. This runs about once a second and acts in 10 % of the runs, so a reaction takes
 * about 10 s. */
static void react_to_release_state(struct team *team, const service_message *service)
{
    struct dice *dice = &team->world->dice;
    const rollout_message *rollout = team_find_open_rollout(team);
    const enum proto_rollout_state state =
        rollout == NULL ? ROLLOUT_STATE_UNSPECIFIED : (enum proto_rollout_state)rollout->state;
    const bool has_groups = team->world->has_groups;
    start_rollout_if_missing(team, service, rollout);

    if (team->call != NULL || !dice_per_mille(dice, 100)) {
        return;
    }

    if (state == ROLLOUT_STATE_PAUSED || state == ROLLOUT_STATE_FROZEN) {
        team_control_rollout(team, rollout, state == ROLLOUT_STATE_PAUSED ? ACTION(RESUME) : ACTION(ROLL_BACK));
    } else if (now(team) - team->stuck_since_us > PATIENCE_US) {
        team_control_rollout(team, rollout, ACTION(ROLL_BACK));
    } else if (team_build_standing(service, team->deployment.minor) == STANDING_REJECTED) {
        team_deploy(team, team_current_build(service));
        if (!has_groups && dice_per_mille(dice, 500)) {
            team_deploy_good_build(team);
        }
    } else if (!team->world->faults_are_over && dice_per_mille(dice, has_groups ? 50 : 150)) {
        team_control_rollout(team, rollout, dice_per_mille(dice, 500) ? ACTION(PAUSE) : ACTION(ROLL_BACK));
    } else if (!team->world->faults_are_over && !has_groups && dice_per_mille(dice, 250)) {
        send_random_build_command(team);
    } else if (!team->world->faults_are_over && team->world->has_version_callers && dice_per_mille(dice, 150)) {
        drain_random_silo(team);
    }
}

bool team_standby_has_service(const struct team *team)
{
    const struct store_node *standby = &team->world->store.standby;
    for (size_t i = 0; i < standby->record_count; i++) {
        if (image_kind(standby->records[i]) == RECORD_KIND_SERVICE &&
            qvt_slice_equal(image_key(standby->records[i]), qvt_slice_text(team->service))) {
            return true;
        }
    }
    return false;
}

/* The team first sets a policy with short steps. It begins to deploy when the store's standby has the service, so that
 * a fail-over cannot lose the first build. In a story of --groups, group_release.c decides when to deploy. */
static void take_next_action(struct team *team)
{
    const service_message *service = team_find_service(team);
    team->next_action_us = now(team) + dice_between(&team->world->dice, 500000, 1500000);
    if (store_model_find_record(&team->world->store, RECORD_KIND_POLICY, qvt_slice_text(team->service)) == NULL) {
        send_request(team, args_with_steps(team, CALL_SET_POLICY));
    } else if (team->deploys_us == INT64_MAX) {
        team->deploys_us = team_is_done(team) && team_standby_has_service(team) ? now(team) : INT64_MAX;
    } else if (team->deploys_us <= now(team) && !team->world->faults_are_over && !team->world->has_groups) {
        deploy_random_build(team);
    } else if (service != NULL) {
        react_to_release_state(team, service);
    }
}

/* ---- the timer ---- */

/* Makes a build unreachable when its rollout reaches the step in unreachable_steps. If such a build still becomes
 * current, the team repairs the network. */
static void update_unreachable_builds(struct team *team, const rollout_message *rollout)
{
    const service_message *service = team_find_service(team);
    if (service != NULL) {
        team->unreachable_steps[team_current_build(service)] = TEAM_NEVER;
        team->is_unreachable[team_current_build(service)] = false;
    }

    for (unsigned build = 0; build < team->builds; build++) {
        const bool is_target = rollout != NULL && team_target_build(rollout) == build;
        const uint32_t step = is_target ? rollout->step : 0;
        if (step >= team->unreachable_steps[build] && !team->is_unreachable[build]) {
            world_trace(team->world, "build %c of %s is unreachable", 'a' + build, team->service);
            team->is_unreachable[build] = true;
        }
    }
}

/* Trackers may wait for an operator if the target is unreachable, or if it fails just as the current build does. */
static bool may_need_operator(const struct team *team, const rollout_message *rollout)
{
    const unsigned target = team_target_build(rollout), current = build_number_of(rollout->from_build->build_id);
    return team->is_unreachable[target] || (team->shows_flaw[target] && team->shows_flaw[current]);
}

static void run_turn(struct event *event)
{
    struct team *team = LIST_ENTRY(event, struct team, turn);
    const rollout_message *rollout = team_find_open_rollout(team);
    if (rollout != NULL) {
        team->shows_flaw[team_target_build(rollout)] |= rollout->step >= team->flawed_steps[team_target_build(rollout)];
    }

    if (team->world->has_retrying_callers) {
        update_unreachable_builds(team, rollout);
        retrying_callers_turn(&team->world->retrying_callers, team);
        reach_judge_turn(&team->world->reach, team);
    } else if (team->world->has_groups) {
        group_callers_send_calls(team->world->group_callers, team);
    } else {
        serve_calls(team);
    }

    if (!team->world->faults_are_over || rollout == NULL || !may_need_operator(team, rollout)) {
        team->stuck_since_us = now(team);
    }

    if (team->world->has_services && !team->world->has_groups) {
        send_random_find(team);
    }
    deployment_turn(&team->deployment);
    if (team->call == NULL && team->next_action_us <= now(team)) {
        take_next_action(team);
    }
    decision_judge_turn(&team->world->decisions);
    if (team->world->has_services) {
        service_judge_turn(&team->world->services, team);
    }
    timeline_schedule(&team->world->timeline, event, now(team) + TURN_US);
}

/* Adapts the team to a story of --callers. maxUnavailable is 0, as the manual advises. Few pods and short steps let
 * many releases finish within the story. */
static void prepare_for_callers(struct team *team, unsigned index)
{
    struct dice *dice = &team->world->dice;
    struct deployment *deployment = &team->deployment;
    team->service = deployment->service = index == TEAM_ORDERS ? "orders" : "front";
    team->step_ms /= 3;

    deployment->types = 1u << index;
    deployment->keeps_other_images = dice_per_mille(dice, 600);
    deployment->replicas = 1 + dice_roll(dice, deployment->keeps_other_images ? 2 : 4);
    deployment->max_surge = team->keeps_current || dice_per_mille(dice, 500) ? deployment->replicas : 1;
    deployment->max_unavailable = 0;
    deployment->scales_us = INT64_MAX;
    world_trace(team->world, "with callers, these are %u %s, with maxSurge %u", deployment->replicas,
                deployment->keeps_other_images ? "plain processes" : "pods", deployment->max_surge);
}

void team_init(struct team *team, struct world *world, unsigned index)
{
    struct dice *dice = &world->dice;
    struct deployment *deployment = &team->deployment;
    *team = (struct team){.world = world,
                          .service = index == 0 ? "orders" : "carts",
                          .builds = 1,
                          .flawed_steps = {TEAM_NEVER},
                          .unreachable_steps = {TEAM_NEVER},
                          .deploys_us = INT64_MAX,
                          .turn = {.index = EVENT_NONE, .run = run_turn}};

    team->step_ms = 10000 + dice_roll(dice, 4000);
    team->rolls_back = dice_per_mille(dice, 700);
    team->keeps_current = dice_per_mille(dice, 300);

    deployment_init(deployment, world, index == 0 ? 12 : 6);
    deployment->service = team->service;
    deployment->is_harmed = dice_per_mille(dice, 400);
    deployment->types = index == 0 ? 3 : 1;
    deployment->created = index * SECOND_PODS_FROM;

    if (team->keeps_current) {
        deployment->max_surge = deployment->replicas_max;
        deployment->max_unavailable = 0;
    }

    if (world->has_version_callers) {
        prepare_for_callers(team, index);
    }

    world_trace(world, "these are the pods of %s%s", team->service, team->keeps_current ? ", with keepCurrent" : "");
    timeline_schedule(&world->timeline, &team->turn, world->timeline.now_us);
}

void team_end(struct team *team)
{
    timeline_cancel(&team->world->timeline, &team->turn);
}
