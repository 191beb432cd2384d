/* Runs one story. Every story has the same phases:
 *
 * 1. The seed decides the limits, the network's quality and the number of participants.
 * 2. The participants act while faults happen.
 * 3. The faults end, and the cluster gets time to recover.
 * 4. Each tracker must commit a write, and all trackers and watches must agree with the store.
 *
 * This file also passes each change of the store to the judges. When a rule breaks, no further event runs. */
#include "tests/simulation/world.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/wire.h"
#include "tests/simulation/operator_writes.h"
#include "tests/simulation/ready_judge.h"

#define BEGIN_US INT64_C(1769731200000000)
#define STORY_US INT64_C(40000000)
#define SETTLE_US INT64_C(25000000)
#define PROBE_US INT64_C(6000000)
#define QUIET_US INT64_C(3000000) /* All trackers and watches know a change after this time. */
#define ACT_US INT64_C(400000)    /* The mean time between two random writes of silos. */

/* One plain story in SLOW_SEEDS lasts longer, because trackers call a version retirable only after nobody has asked for
 * it for 10 minutes. */
#define SLOW_SEEDS 50u
#define SLOW_TIME_SCALE 26u

/* In a story of a release, faults happen for RELEASE_US. The release must then end within RELEASE_END_US. If a bad
 * rollout is still open GIVE_UP_US after the faults, the operator rolls it back. */
#define RELEASE_US INT64_C(120000000)
#define RELEASE_END_US INT64_C(400000000)
#define GIVE_UP_US INT64_C(150000000)

/* In a story of services, faults happen for SERVICES_US. The releases must then end within SERVICES_END_US. That limit
 * is long, because the default steps take 8 minutes, and they apply if the store has lost the policy. */
#define SERVICES_US INT64_C(180000000)
#define SERVICES_END_US INT64_C(900000000)
#define GONE_US INT64_C(20000000)

/* The length of a story of --callers. It is less than the 10 minutes for which trackers remember a query. */
#define CALLERS_US INT64_C(300000000)
#define CALLERS_TURN_US INT64_C(250000)

/* In a story of --groups, faults happen for SERVICES_US too. Its two releases must then end within GROUPS_END_US. */
#define GROUPS_END_US (2 * SERVICES_END_US)

#define FAULT_FREE_SEEDS 8u  /* One in this many stories with homes or groups has no faults. */
#define AUTOMATIC_SEEDS 3u   /* One in this many releases starts its rollout automatically. */
#define UNREACHABLE_SEEDS 3u /* One in this many stories of services has unreachable builds. */
#define UNREPORTED_SEEDS 12u /* In one of this many, their silos also report no calls. */

enum { ETAG_FIELD = 20 };

/* ---- helpers for all participants ---- */

static int64_t pick_delay_us(struct world *world, int64_t usual_us)
{
    if (!world->faults_are_over && dice_per_mille(&world->dice, 10)) {
        return dice_between(&world->dice, usual_us, usual_us + 500000);
    }
    return dice_between(&world->dice, usual_us / 2, usual_us * 2);
}

int64_t world_tracker_delay_us(struct world *world, unsigned tracker)
{
    return pick_delay_us(world, world->delay_us[tracker]);
}

int64_t world_peer_delay_us(struct world *world)
{
    return pick_delay_us(world, world->peer_delay_us);
}

void world_pick_silo(struct world *world, char out[16])
{
    uint32_t index = dice_roll(&world->dice, world->silo_count);
    memcpy(out, world->has_homes ? world->homed_silos[index].self.key : world->silos[index].id, 16);
}

struct tracker *world_pick_tracker(struct world *world)
{
    return &world->trackers[dice_roll(&world->dice, world->tracker_count)];
}

bool world_loses_message(struct world *world)
{
    return world->loss_per_mille > 0 && dice_per_mille(&world->dice, world->loss_per_mille);
}

static void print_time(const struct world *world)
{
    printf("%10.6f ", (double)(world->timeline.now_us - world->begin_us) / 1e6);
}

void world_trace(struct world *world, const char *format, ...)
{
    va_list arguments;
    if (world->tracing) {
        print_time(world);
        va_start(arguments, format);
        vprintf(format, arguments);
        va_end(arguments);
        putchar('\n');
    }
}

void world_report_broken_rule(struct world *world, const char *format, ...)
{
    va_list arguments;
    if (world->broken[0] == '\0') {
        va_start(arguments, format);
        vsnprintf(world->broken, sizeof world->broken, format, arguments);
        va_end(arguments);
        world_trace(world, "BROKEN: %s", world->broken);
    }
}

void world_note_tracker_gone(struct world *world, struct tracker *tracker)
{
    upgrade_judge_note_tracker_gone(&world->upgrades, tracker);
    for (unsigned i = 0; i < world->watch_count; i++) {
        if (world->watches[i].tracker == tracker) {
            watch_client_disconnect(&world->watches[i]);
        }
    }
}

void world_copy_etag(const struct image *image, char etag[POSITION_TEXT_MAX])
{
    etag[0] = '\0';
    qvt_slice rest = image == NULL ? qvt_slice_make(NULL, 0) : image_value(image);
    struct wire_field field;

    while (wire_next(&rest, &field)) {
        if (field.number == ETAG_FIELD && field.bytes.len < POSITION_TEXT_MAX) {
            memcpy(etag, field.bytes.data, field.bytes.len);
            etag[field.bytes.len] = '\0';
        }
    }
}

void world_make_request_id(struct world *world, char out[24])
{
    snprintf(out, 24, "q%" PRIu64, ++world->requests);
}

uint64_t world_request_number(qvt_slice request_id)
{
    uint64_t number = 0;
    bool is_ours = request_id.len > 0 && request_id.data[0] == 'q';
    for (size_t i = 1; is_ours && i < request_id.len; i++) {
        number = 10 * number + (uint64_t)(request_id.data[i] - '0');
    }
    return number;
}

/* ---- callbacks of the store ---- */

static void on_store_changed(void *data)
{
    struct world *world = data;
    decision_judge_check_store(&world->decisions);
    if (world->has_release) {
        auto_rollout_judge_check_store(&world->auto_rollouts);
    }
    for (unsigned i = 0; i < world->tracker_count; i++) {
        store_link_schedule_notifications(&world->trackers[i].link);
    }
}

static bool check_change_with_judges(void *data, struct change *change)
{
    struct world *world = data;
    log_judge_check_change(&world->log_judge, change);
    upgrade_judge_check_change(&world->upgrades, change);
    operator_writes_note_change(&world->decisions, change);
    if (world->has_homes) {
        homes_judge_check_change(&world->homes, change);
    }

    if (world->has_release || world->has_teams) {
        ready_judge_check_change(world, change);
    }

    if (world->has_release) {
        release_judge_check_change(&world->releases, change);
        decision_judge_check_change(&world->decisions, change);
        auto_rollout_judge_check_change(&world->auto_rollouts, change);
    }

    if (world->has_services) {
        service_judge_check_change(&world->services, change);
        decision_judge_note_rejections(&world->decisions, change);
    }

    if (world->has_needs) {
        need_judge_check_change(&world->needs, change);
    }

    if (world->has_groups) {
        group_judge_check_change(&world->groups, change);
    }
    return world->broken[0] == '\0';
}

static void on_cluster_deleted(void *data)
{
    struct world *world = data;
    log_judge_note_cluster_deleted(&world->log_judge);
}

static void on_new_store_id(void *data)
{
    struct world *world = data;
    log_judge_note_new_store_id(&world->log_judge);
    world->is_loss_unnoticed = false;
}

/* ---- setting up and running a story ---- */

static void choose_limits(struct world *world)
{
    world->limits = (struct cluster_limits)CLUSTER_LIMITS_DEFAULT;
    world->limits.history_changes = dice_per_mille(&world->dice, 500) ? 300 : 1000;
    world->limits.dead_silos = 1 + dice_roll(&world->dice, 4);
    world->limits.bulk_silos = dice_per_mille(&world->dice, 500) ? 1000 : 1 + dice_roll(&world->dice, 3);
    world->limits.lease_default_ms = 3000;
    world->limits.preserve_max_us = 15000000;
}

static void choose_network_quality(struct world *world)
{
    static const int64_t usual_us[] = {50, 200, 1000, 5000, 20000};
    int64_t delay_us = usual_us[dice_roll(&world->dice, 5)];
    for (unsigned i = 0; i < WORLD_TRACKERS; i++) {
        world->delay_us[i] = delay_us;
    }

    if (dice_per_mille(&world->dice, 400)) {
        world->delay_us[0] += 2000;
    }
    world->peer_delay_us = world->delay_us[0];
    world->loss_per_mille = dice_per_mille(&world->dice, 600) ? dice_roll(&world->dice, 30) : 0;
}

static void init_world(struct world *world, uint64_t seed, enum story story, bool tracing)
{
    memset(world, 0, sizeof *world);
    world->tracing = tracing;
    world->has_homes = story == STORY_HOMES;
    world->has_release = story == STORY_RELEASE;
    world->has_groups = story == STORY_GROUPS;
    world->has_services = story == STORY_SERVICES || world->has_groups;
    world->has_retrying_callers = story == STORY_SERVICES && seed % UNREACHABLE_SEEDS == 0;
    world->has_package_callers = world->has_retrying_callers && seed % 2 == 1;
    world->has_unreported_calls = story == STORY_SERVICES && seed % UNREPORTED_SEEDS == 0;
    world->has_version_callers = story == STORY_CALLERS;
    world->has_teams = world->has_services || world->has_version_callers;
    world->has_needs = world->has_version_callers || world->has_groups;
    world->team_count = world->has_groups ? 1 : TEAMS;

    world->needs.world = world->reach.world = world->groups.world = world;
    world->releases.world = world->decisions.world = world->auto_rollouts.world = world->services.world = world;

    dice_init(&world->dice, seed);
    dice_init(&world->fault_dice, entropy_u64(&world->dice.entropy));
    dice_init(&world->tokens, ~seed);

    log_judge_init(&world->log_judge, world);
    upgrade_judge_init(&world->upgrades, world);
    world->time_scale = seed % SLOW_SEEDS == 0 && story == STORY_PLAIN ? SLOW_TIME_SCALE : 1;
    world->timeline.now_us = world->begin_us = BEGIN_US;

    store_model_init(&world->store);
    world->store.on_changed = on_store_changed;
    world->store.on_append = check_change_with_judges;
    world->store.on_new_store_id = on_new_store_id;
    world->store.on_cluster_deleted = on_cluster_deleted;
    world->store.data = world;
    world->store.clock_offset_us = dice_between(&world->dice, -3000000, 3000000);
    world->store.lag_us = dice_between(&world->dice, 100, 200000);
    if (story == STORY_PLAIN && seed % 3 == 1) {
        world->store.lag_us *= 40; /* With such a lag, a fail-over also loses rare commands, such as an advance. */
    }

    choose_limits(world);
    choose_network_quality(world);
    world->loses_data = dice_per_mille(&world->dice, 300);
    world->deletes = seed % 4 == 0;

    world->tracker_count = 1 + dice_roll(&world->dice, WORLD_TRACKERS);
    world->silo_count = 2 + dice_roll(&world->dice, WORLD_SILOS - 1);
    world->watch_count = 1 + dice_roll(&world->dice, WORLD_WATCHES);
    world->admin_count = 1 + dice_roll(&world->dice, WORLD_ADMINS);
    world->operator_count = world->time_scale > 1 ? WORLD_OPERATORS : dice_roll(&world->dice, WORLD_OPERATORS + 1);
    world->caching_caller_count = 1 + dice_roll(&world->dice, WORLD_CACHING_CALLERS);
    world->cache_ttl_ms = dice_per_mille(&world->dice, 500) ? 10000 : 3000;
}

/* Sets up a story with homes. If the story has no faults, the judge requires that no actor's message is lost. */
static void set_up_homes_story(struct world *world, bool is_fault_free)
{
    world->limits.home_lease_ms = 3000;
    world->limits.move_overdue_us = 4000000;
    world->limits.moves_from = world->limits.moves_to = dice_per_mille(&world->dice, 300) ? 128 : HOME_SLOTS;

    world->silo_count = world->watch_count = 2 + dice_roll(&world->dice, WORLD_WATCHES - 1);
    world->operator_count = WORLD_OPERATORS;
    world->admin_count = 1;
    world->caching_caller_count = 0;

    world->loses_data = dice_per_mille(&world->dice, 500);
    world->deletes &= !is_fault_free;
    world->store.lag_us *= 10; /* With a longer lag, a fail-over can lose a whole move of a slot. */
    world->homes.may_lose_messages = !is_fault_free;
    homes_judge_init(&world->homes, world);
}

/* Sets up a story whose silos run in pods. The admin stays idle until the final check, because its random policies
 * would change the conditions of the rollout's steps. */
static void set_up_pods_story(struct world *world)
{
    world->limits.lease_default_ms = dice_per_mille(&world->dice, 500) ? 3000 : 6000;
    world->silo_count = world->operator_count = world->caching_caller_count = 0;
    world->admin_count = world->watch_count = 1;
    world->quiet_until_us = INT64_MAX;

    world->loses_data = dice_per_mille(&world->dice, 600);
    world->deletes = false;
    if (dice_per_mille(&world->dice, 700)) {
        /* With such a long lag, a fail-over can lose an operator's decisions. */
        world->store.lag_us = dice_between(&world->dice, 3000000, 12000000);
    }
    world->time_scale = 2;
}

static void start_participants(struct world *world)
{
    for (unsigned i = 0; i < world->tracker_count; i++) {
        tracker_init(&world->trackers[i], world, i);
        tracker_start(&world->trackers[i]);
    }

    for (unsigned i = 0; !world->has_homes && i < world->silo_count; i++) {
        silo_init(&world->silos[i], world, i);
    }

    for (unsigned i = 0; i < world->watch_count; i++) {
        watch_client_init(&world->watches[i], world, i);
        if (world->has_homes) {
            homed_silo_init(&world->homed_silos[i], world, i);
        }
    }

    for (unsigned i = 0; i < world->admin_count; i++) {
        policy_admin_init(&world->admins[i], world);
    }

    for (unsigned i = 0; i < world->operator_count; i++) {
        upgrade_operator_init(&world->operators[i], world);
    }

    for (unsigned i = 0; i < world->caching_caller_count; i++) {
        caching_caller_init(&world->caching_callers[i], world, i);
    }
    faults_init(&world->faults, world);
}

static void run_until(struct world *world, int64_t until_us)
{
    while (world->broken[0] == '\0' && timeline_run_next_event(&world->timeline, until_us)) {}
}

/* Runs the timeline, and lets a random silo send a write at random intervals. */
static void run_with_silo_writes(struct world *world, int64_t until_us)
{
    while (world->broken[0] == '\0' && world->timeline.now_us < until_us) {
        run_until(world, world->timeline.now_us + dice_between(&world->dice, 0, 2 * ACT_US * world->time_scale));
        silo_send_random_write(&world->silos[dice_roll(&world->dice, world->silo_count)]);
        decision_judge_turn(&world->decisions);
    }
}

/* Rule: after the faults, every tracker can commit a write. */
static void check_trackers_commit(struct world *world)
{
    world->is_ending = true;
    for (unsigned i = 0; i < world->tracker_count && world->broken[0] == '\0'; i++) {
        policy_admin_check_write(&world->admins[0], i);
        run_until(world, world->timeline.now_us + PROBE_US);
    }
}

static void check_end(struct world *world)
{
    if (world->has_homes) {
        homes_judge_check_end(&world->homes);
    }

    log_judge_check_end(&world->log_judge);
    for (unsigned i = 0; i < world->tracker_count; i++) {
        if (!position_equal(&world->trackers[i].head, &world->store.primary.head)) {
            world_report_broken_rule(world, "%s stays at revision %" PRIu64 " when nothing is wrong",
                                     world->trackers[i].name, world->trackers[i].head.revision);
        }
    }

    for (unsigned i = 0; i < world->watch_count; i++) {
        watch_client_check_view(&world->watches[i]);
    }
}

static void deinit_world(struct world *world)
{
    for (unsigned i = 0; world->has_homes && i < world->silo_count; i++) {
        homed_silo_kill(&world->homed_silos[i], 0);
    }

    for (unsigned i = 0; i < world->tracker_count; i++) {
        tracker_deinit(&world->trackers[i]);
    }

    for (unsigned i = 0; i < world->watch_count; i++) {
        watch_client_deinit(&world->watches[i]);
    }

    timeline_deinit(&world->timeline);
    store_model_deinit(&world->store);
}

static void run_homes_story(struct world *world, bool is_fault_free)
{
    set_up_homes_story(world, is_fault_free);
    start_participants(world);
    if (is_fault_free) {
        faults_end(&world->faults);
    }

    run_until(world, world->begin_us + STORY_US);
    faults_end(&world->faults);
    world->is_ending = true;
    run_until(world, world->timeline.now_us + SETTLE_US);
}

static void run_release_story(struct world *world, bool is_automatic)
{
    struct release_operator *releaser = &world->release.releaser;
    set_up_pods_story(world);
    release_init(&world->release, world, is_automatic);
    start_participants(world);

    run_until(world, world->begin_us + RELEASE_US);
    faults_end(&world->faults);

    const int64_t faults_ended_us = world->timeline.now_us;
    do {
        releaser->gives_up = world->timeline.now_us >= faults_ended_us + GIVE_UP_US;
        run_until(world, world->timeline.now_us + SETTLE_US);
    } while (world->broken[0] == '\0' && !release_operator_is_done(releaser) && !world->release.is_unguarded &&
             world->timeline.now_us < faults_ended_us + RELEASE_END_US);

    release_judge_check_end(&world->releases);
    release_end(&world->release);
}

static void await_and_check_releases(struct world *world)
{
    const struct team *teams = world->teams;
    const int64_t until_us = world->timeline.now_us + SERVICES_END_US;
    do {
        run_until(world, world->timeline.now_us + SETTLE_US);
    } while (world->broken[0] == '\0' && !(team_is_done(&teams[0]) && team_is_done(&teams[1])) &&
             world->timeline.now_us < until_us);

    for (unsigned i = 0; i < TEAMS; i++) {
        service_judge_check_end(&world->services, &teams[i]);
    }
}

static void run_services_story(struct world *world)
{
    struct team *teams = world->teams;
    set_up_pods_story(world);
    world->limits.gone_after_us = GONE_US;
    team_init(&teams[0], world, 0);
    team_init(&teams[1], world, 1);
    if (world->has_retrying_callers) {
        retrying_callers_init(&world->retrying_callers, world);
    }
    start_participants(world);

    run_until(world, world->begin_us + SERVICES_US);
    faults_end(&world->faults);
    await_and_check_releases(world);

    /* This last release runs without faults, so the judge's exceptions for faults do not apply. */
    if (world->has_retrying_callers) {
        team_deploy_bad_build(&teams[dice_roll(&world->dice, TEAMS)]);
        await_and_check_releases(world);
    }

    for (unsigned i = 0; i < TEAMS; i++) {
        team_end(&teams[i]);
    }
}

static void run_with_callers(struct world *world, int64_t until_us)
{
    while (world->broken[0] == '\0' && world->timeline.now_us < until_us) {
        version_callers_turn(&world->version_callers);
        for (unsigned i = 0; i < TEAMS; i++) {
            teardown_turn(&world->teardowns[i]);
        }
        need_judge_turn(&world->needs);
        run_until(world, world->timeline.now_us + CALLERS_TURN_US);
    }
}

static void run_callers_story(struct world *world)
{
    set_up_pods_story(world);
    world->limits.gone_after_us = GONE_US;
    for (unsigned i = 0; i < TEAMS; i++) {
        team_init(&world->teams[i], world, i);
        teardown_init(&world->teardowns[i], &world->teams[i]);
    }
    version_callers_init(&world->version_callers, world);
    start_participants(world);

    run_with_callers(world, world->begin_us + SERVICES_US);
    faults_end(&world->faults);
    run_with_callers(world, world->begin_us + CALLERS_US);

    for (unsigned i = 0; i < TEAMS; i++) {
        team_end(&world->teams[i]);
    }
}

static void run_with_groups(struct world *world, int64_t until_us)
{
    while (world->broken[0] == '\0' && world->timeline.now_us < until_us &&
           !(world->faults_are_over && group_release_is_done(&world->group_release))) {
        group_release_turn(&world->group_release);
        group_callers_turn(world->group_callers);
        teardown_turn(&world->teardowns[0]);
        need_judge_turn(&world->needs);
        group_judge_turn(&world->groups);
        run_until(world, world->timeline.now_us + CALLERS_TURN_US);
    }
}

static void run_groups_story(struct world *world, bool is_fault_free)
{
    struct team *team = &world->teams[0];
    set_up_pods_story(world);
    world->limits.gone_after_us = GONE_US;
    team_init(team, world, 0);
    group_release_init(&world->group_release, team);
    teardown_init(&world->teardowns[0], team);
    group_callers_init(world->group_callers, team);
    start_participants(world);

    run_with_groups(world, world->begin_us + (is_fault_free ? 0 : SERVICES_US));
    faults_end(&world->faults);
    run_with_groups(world, world->timeline.now_us + GROUPS_END_US);

    service_judge_check_end(&world->services, team);
    team_end(team);

    /* The releases may have ended before the faults did. */
    run_until(world, world->timeline.now_us + SETTLE_US);
}

void world_run(struct world *world, uint64_t seed, enum story story, bool tracing)
{
    init_world(world, seed, story, tracing);
    if (story == STORY_HOMES) {
        run_homes_story(world, seed % FAULT_FREE_SEEDS == 0);
    } else if (story == STORY_RELEASE) {
        run_release_story(world, seed % AUTOMATIC_SEEDS == 0);
    } else if (story == STORY_SERVICES) {
        run_services_story(world);
    } else if (story == STORY_CALLERS) {
        run_callers_story(world);
    } else if (story == STORY_GROUPS) {
        run_groups_story(world, seed % FAULT_FREE_SEEDS == 0);
    } else {
        start_participants(world);
        run_with_silo_writes(world, world->begin_us + STORY_US * world->time_scale);
        faults_end(&world->faults);
        run_with_silo_writes(world, world->timeline.now_us + SETTLE_US * world->time_scale);
    }

    check_trackers_commit(world);
    for (int i = 0; i < 20 && world->timeline.now_us - world->log_judge.appended_us < QUIET_US; i++) {
        run_until(world, world->log_judge.appended_us + QUIET_US);
    }

    if (world->broken[0] == '\0') {
        check_end(world);
    }
    deinit_world(world);
}
