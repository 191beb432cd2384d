/* The team releases two builds, each when the release before it is over. So at most two builds run, apart from silos
 * that have ended without unregistering.
 *
 * A build may get its labels late. Its programs then start without labels, and register again with them one by one. */
#include "tests/simulation/group_release.h"

#include <stdio.h>

#include "tests/simulation/upgrade_request.h"
#include "tests/simulation/world.h"

enum { RELEASES = 2, REPLICAS_MIN = 3, FIRST_PORT = 1000, CALL_TIMEOUT_US = 900000 };

/* The team waits so long after a release. That is longer than the standby lags, so no fail-over reopens the release. */
#define REST_US INT64_C(15000000)

/* A team that advances does so when the last step has lasted this long. */
#define PATIENCE_US INT64_C(25000000)

/* The last faults may still change the service's size for this long. */
#define RECOVERY_US INT64_C(15000000)

/* After the faults, the team waits so long for a deployment that readiness may hold too early. */
#define STALL_US INT64_C(200000000)

static int64_t now(const struct group_release *release)
{
    return release->team->world->timeline.now_us;
}

static const struct silo_view *find_living_silo(const struct group_release *release, const struct pod *pod)
{
    const struct image *image =
        store_model_find_record(&release->team->world->store, RECORD_KIND_SILO, qvt_slice_text(pod->silo.id));
    return image != NULL && pod_is_running(pod) && silo_lives(image_silo(image)) ? image_silo(image) : NULL;
}

/* ---- labels and zones ---- */

/* A program registers again if the store lacks its labels. So a fail-over does not lose late labels for good. */
static void update_pod(struct group_release *release, struct pod *pod)
{
    const struct place *place = &release->places[pod->place];
    const bool is_late = pod->silo.minor + 1 == release->team->builds && now(release) < place->labeled_us;
    pod->silo.labels = is_late ? 0 : place->labels;
    pod->silo.zone = place->is_near ? GROUP_NEAR_ZONE : "west";
    pod->silo.port = FIRST_PORT + pod->number;

    const struct silo_view *silo = pod->silo.labels == 0 ? NULL : find_living_silo(release, pod);
    if (silo != NULL && !labels_include(labels_of_silo(silo), pod->silo.labels)) {
        silo_register_again(&pod->silo);
    }
}

static void on_label_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    world_trace(data, "the operator labels %s: %s %s", args->key, qvt_status_text(reply->status), reply->reason);
}

/* The update replaces all labels. Its etag keeps it from removing a label that has just arrived. */
static void label_random_silo(struct group_release *release)
{
    struct world *world = release->team->world;
    const struct deployment *deployment = &release->team->deployment;
    const struct pod *pod = &deployment->pods[dice_roll(&world->dice, 2 * deployment->replicas)];
    const struct silo_view *silo = find_living_silo(release, pod);
    release->labels_us = now(release) + dice_between(&world->dice, 1000000, 10000000);
    if (silo == NULL) {
        return;
    }

    struct call_args args = {.kind = CALL_UPDATE, .labels = labels_of_silo(silo) | LABEL_OWNER};
    (void)snprintf(args.key, sizeof args.key, "%s", pod->silo.id);
    world_copy_etag(silo->image, args.if_match);
    world_make_request_id(world, args.request_id);
    call_new(world, world_pick_tracker(world), &args, CALL_TIMEOUT_US, on_label_reply, world);
}

bool group_release_awaits_labels(const struct group_release *release)
{
    const struct team *team = release->team;
    for (unsigned i = 0; team->deployment.minor + 1 == team->builds && i < team->deployment.replicas; i++) {
        if (now(release) < release->places[i].labeled_us) {
            return true;
        }
    }
    return false;
}

bool group_release_fails_tenant(const struct group_release *release, unsigned build)
{
    return release->has_failing_tenant && build == 0;
}

/* ---- releases ---- */

static void delay_labels(struct group_release *release)
{
    struct world *world = release->team->world;
    const int64_t gap_us = dice_between(&world->dice, 0, 20000000);
    int64_t labeled_us = now(release) + dice_between(&world->dice, 20000000, 120000000);
    world_trace(world, "the build gets its first label in %lld s", (long long)(labeled_us - now(release)) / 1000000);

    for (struct place *place = release->places; place < release->places + GROUP_PLACES; place++) {
        if (place->labels != 0) {
            place->labeled_us = labeled_us;
            labeled_us += gap_us;
        }
    }
}

/* While the tenant's calls fail, more builds are bad and lack its label, because those calls could hide their flaw. */
static void deploy_next_build(struct group_release *release)
{
    struct team *team = release->team;
    struct dice *dice = &team->world->dice;
    const bool fails_tenant = group_release_fails_tenant(release, team->deployment.minor);
    if (dice_per_mille(dice, fails_tenant ? 600 : 200)) {
        team_deploy_bad_build(team);
    } else {
        team_deploy_good_build(team);
    }

    for (struct place *place = release->places; place < release->places + GROUP_PLACES; place++) {
        place->labeled_us = 0;
    }
    if (dice_per_mille(dice, fails_tenant ? 600 : 400)) {
        delay_labels(release);
    }
}

static void advance_if_impatient(struct group_release *release)
{
    struct team *team = release->team;
    const rollout_message *rollout = team_find_open_rollout(team);
    const unsigned build = team->deployment.minor;
    if (rollout == NULL || rollout->step + 1 < rollout->n_steps) {
        release->last_step_us = now(release);
    }

    if (release->advances && now(release) - release->last_step_us > PATIENCE_US && team->call == NULL &&
        team->flawed_steps[build] == TEAM_NEVER && group_release_awaits_labels(release)) {
        release->was_advanced[build] = true;
        release->last_step_us = now(release);
        team_control_rollout(team, rollout, QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_ADVANCE);
    }
}

/* Readiness counts down from the service's size to the old pods that callers need. With too small a size, it holds the
 * deployment before the pod that would get their label. Faults can cause that size, and so can an advance. */
static bool may_hold_too_early(struct group_release *release)
{
    const struct team *team = release->team;
    const service_message *service = team_find_service(team);
    if (!team->world->faults_are_over) {
        release->calm_us = now(release);
    }

    if (service != NULL && service->size >= team->deployment.replicas) {
        release->sized_us = now(release);
        return false;
    }
    return release->sized_us <= release->calm_us + RECOVERY_US || release->was_advanced[team->deployment.minor];
}

static void delete_old_pods_if_stalled(struct group_release *release)
{
    struct team *team = release->team;
    struct deployment *deployment = &team->deployment;
    if (!may_hold_too_early(release) || !team->world->faults_are_over || deployment->keeps_other_images ||
        !deployment_has_other_images(deployment) || group_release_awaits_labels(release)) {
        release->stalled_us = now(release);
    }
    if (now(release) - release->stalled_us <= STALL_US) {
        return;
    }

    world_trace(team->world, "the team deletes the old pods by hand");
    release->ended_by_hand++;
    team->is_applied_again = true;
    for (unsigned build = 0; build < team->builds; build++) {
        if (build != deployment->minor) {
            deployment_stop_image(deployment, build);
        }
    }
}

/* If the store loses a rollback for good, the build may complete while its processes still run. The team keeps it. */
static void accept_completed_build(struct team *team)
{
    const service_message *service = team_find_service(team);
    if (team->world->faults_are_over && team->deployment.keeps_other_images && service != NULL && !service->settling &&
        service->rollout == 0 && team_current_build(service) > team->deployment.minor) {
        team_deploy(team, team_current_build(service));
    }
}

static bool is_at_rest(const struct group_release *release)
{
    return team_is_done(release->team) && !group_release_awaits_labels(release);
}

bool group_release_is_done(const struct group_release *release)
{
    return release->team->builds > RELEASES && is_at_rest(release);
}

void group_release_turn(struct group_release *release)
{
    struct team *team = release->team;
    for (struct pod *pod = team->deployment.pods; pod < team->deployment.pods + DEPLOYMENT_PODS; pod++) {
        if (pod->exists) {
            update_pod(release, pod);
        }
    }

    if (release->labels_us <= now(release)) {
        label_random_silo(release);
    }
    advance_if_impatient(release);
    delete_old_pods_if_stalled(release);
    accept_completed_build(team);

    const bool may_deploy = team->deploys_us != INT64_MAX && team_standby_has_service(team);
    if (!may_deploy || deployment_has_other_images(&team->deployment) || team_find_open_rollout(team) != NULL) {
        release->deploys_us = now(release) + REST_US;
    } else if (team->builds <= RELEASES && release->deploys_us <= now(release) && is_at_rest(release)) {
        deploy_next_build(release);
        release->deploys_us = now(release) + REST_US;
    }
}

/* ---- the setup ---- */

/* Returns a bit mask of `count` places. A deployment replaces them first, last, or at random times. */
static unsigned pick_places(struct dice *dice, unsigned count, unsigned replicas)
{
    const unsigned first = (1u << count) - 1;
    switch (dice_roll(dice, 4)) {
    case 0: return first;
    case 1: break;
    default: return first << (replicas - count);
    }

    unsigned places = 0;
    while (count > 0) {
        const unsigned place = 1u << dice_roll(dice, replicas);
        count -= (places & place) == 0;
        places |= place;
    }
    return places;
}

static void choose_places(struct group_release *release)
{
    struct world *world = release->team->world;
    struct dice *dice = &world->dice;
    const unsigned replicas = release->team->deployment.replicas;
    const unsigned with_gpu = pick_places(dice, 1 + dice_roll(dice, 2 * replicas / 3), replicas);
    const unsigned of_tenant = pick_places(dice, 1, replicas);
    const unsigned near = pick_places(dice, 1 + dice_roll(dice, 2 * replicas / 3), replicas);

    for (unsigned i = 0; i < replicas; i++) {
        struct place *place = &release->places[i];
        const bool has_gpu = (with_gpu >> i & 1u) != 0, has_tenant = (of_tenant >> i & 1u) != 0;
        place->labels = (has_gpu ? LABEL_GPU : 0u) | (has_tenant ? LABEL_TENANT : 0u);
        place->is_near = (near >> i & 1u) != 0;
        world_trace(world, "place %u is %s%s%s", i, place->is_near ? "near" : "far", has_gpu ? ", with a GPU" : "",
                    has_tenant ? ", for the tenant" : "");
    }
}

static void choose_deployment(struct team *team)
{
    enum { PROCESSES, SURGE, IN_PLACE, KINDS };
    static const char *const NAMES[KINDS] = {"plain processes", "pods with a surge", "pods that are replaced in place"};
    struct dice *dice = &team->world->dice;
    struct deployment *deployment = &team->deployment;
    const uint32_t kind = dice_roll(dice, KINDS);

    deployment->types = 1;
    deployment->scales_us = INT64_MAX;
    deployment->replicas = (unsigned)dice_between(dice, REPLICAS_MIN, GROUP_PLACES);
    deployment->keeps_other_images = kind == PROCESSES;
    deployment->keeps_order = true;
    deployment->max_unavailable = kind == IN_PLACE ? 1 : 0;
    deployment->max_surge = kind == IN_PLACE ? 0 : 1 + dice_roll(dice, 2);

    team->keeps_current = false;
    world_trace(team->world, "with groups, these are %u %s", deployment->replicas, NAMES[kind]);
}

void group_release_init(struct group_release *release, struct team *team)
{
    struct dice *dice = &team->world->dice;
    *release = (struct group_release){.team = team};
    release->has_failing_tenant = dice_per_mille(dice, 300);
    release->advances = dice_per_mille(dice, 400);

    choose_deployment(team);
    choose_places(release);
    if (release->has_failing_tenant) {
        world_trace(team->world, "the tenant's calls fail on build a");
    }
}
