/* The store was emptied and another replica began it anew: what this one still knows comes back. */
#include <CUnit/CUnit.h>

#include "server/control/drains/drain.h"
#include "server/replica/head_check.h"
#include "server/replica/replica_state.h"
#include "tests/support/suite.h"
#include "tests/unit/server/replica/held_store.h"
#include "tests/unit/server/replica/world.h"

#define HOUR_US INT64_C(3600000000)

/* A replica that knew the lost store, and one that knows only the new store. */
struct scene {
    struct world lost;
    struct world anew;
    struct held_store held;
    struct replica *replica;
};

static void submit(struct world *world, const struct command *command)
{
    replica_submit(world->replica, command, world_on_outcome, world);
    world_settle(world);
    EXPECT_EQUAL(world->status, QVT_OK);
}

static void set_mode(struct world *world, enum proto_compatibility_mode mode)
{
    set_policy_request request;
    policy_message policy;
    quark__version__v1__set_policy_request__init(&request);
    quark__version__v1__policy__init(&policy);
    request.actor_type = text("Order");
    request.policy = &policy;
    policy.mode = (Quark__Version__V1__CompatibilityMode)mode;
    submit(world, &(struct command){.kind = COMMAND_SET_POLICY, .set_policy = &request});
}

static enum proto_compatibility_mode mode_of(struct replica *replica)
{
    const struct mirror_policy *policy = mirror_policy(replica_mirror(replica), qvt_slice_text("Order"));
    return policy == NULL ? COMPATIBILITY_MODE_UNSPECIFIED : policy->rules.mode;
}

static void delete_mode(struct world *world)
{
    delete_policy_request request;
    quark__version__v1__delete_policy_request__init(&request);
    request.actor_type = text("Order");
    submit(world, &(struct command){.kind = COMMAND_DELETE_POLICY, .delete_policy = &request});
}

/* A silo registers at once, so the store does not forget the deletion. */
static void delete_cluster(struct world *world)
{
    delete_cluster_request request;
    quark__version__v1__delete_cluster_request__init(&request);
    request.cluster = text("default");
    request.force = true;
    struct command command = {.kind = COMMAND_DELETE_CLUSTER, .delete_cluster = &request};
    replica_submit(world->replica, &command, world_on_outcome, world);
    struct given_silo given;
    given_silo(&given, "t");
    command = command_register(&given);
    submit(world, &command);
}

/* Another replica of the world's store, which it takes for shared. */
static struct replica *open_shared(struct held_store *held, struct world *world)
{
    struct replica *replica = NULL;
    held_store_init(held, world->store);
    held->base.shared = true;
    const struct replica_options options = {
        .store = &held->base, .cluster = "default", .entropy = &world->entropy, .limits = world->limits};
    EXPECT_EQUAL_FATAL(replica_new(&replica, &options), QVT_OK);
    return replica;
}

/* The lost store had the mode PATCH, and a silo that registered when the clock was ahead. The replica has not noticed
 * the loss yet. */
static void scene_lose(struct scene *scene, int64_t ahead_us)
{
    world_init(&scene->lost);
    set_mode(&scene->lost, COMPATIBILITY_MODE_PATCH);
    scene->lost.clock.wall_us += ahead_us;
    EXPECT_EQUAL(world_register(&scene->lost, "s", 1, 60000), QVT_OK);
    scene->lost.clock.wall_us -= ahead_us;
    scene->replica = open_shared(&scene->held, &scene->lost);
    world_init(&scene->anew);
    scene->anew.seed = 12;
    virtual_clock_advance_ms(&scene->anew.clock, 1);
    EXPECT_EQUAL(world_register(&scene->anew, "s", 1, 60000), QVT_OK);
    held_store_replace(&scene->held, scene->anew.store);
}

/* The same, and the replica is about to put the mode back: its append waits. */
static void scene_begin(struct scene *scene, int64_t ahead_us)
{
    scene_lose(scene, ahead_us);
    scene->held.holding = true;
    replica_turn(scene->replica);
    CU_ASSERT_TRUE_FATAL(held_store_waits(&scene->held));
}

static void scene_end(struct scene *scene)
{
    replica_close(scene->replica, NULL, NULL);
    world_deinit(&scene->anew);
    world_deinit(&scene->lost);
}

static void turn_for_2_s(struct scene *scene)
{
    for (int i = 0; i < 4; i++) {
        virtual_clock_advance_ms(&scene->lost.clock, 500);
        replica_turn(scene->replica);
    }
}

static void let_go(struct scene *scene, enum held_fate fate)
{
    scene->held.holding = false;
    held_store_release(&scene->held, fate);
    turn_for_2_s(scene);
}

static void a_lost_policy_is_restored(void)
{
    static const enum held_fate fates[] = {HELD_PASS, HELD_UNCERTAIN_LOST, HELD_UNCERTAIN_DONE};
    FOR_EACH_ROW(i, fates) {
        struct scene scene;
        scene_begin(&scene, 0);
        let_go(&scene, fates[i]);
        EXPECT_EQUAL(mode_of(scene.replica), COMPATIBILITY_MODE_PATCH);
        EXPECT_EQUAL(mode_of(scene.anew.replica), COMPATIBILITY_MODE_PATCH);
        scene_end(&scene);
    }
}

static void a_lost_policy_is_restored_if_a_fail_over_has_closed_the_new_history(void)
{
    struct scene scene;
    scene_lose(&scene, 0);
    scene.held.has_failed_over = true;
    turn_for_2_s(&scene);
    EXPECT_EQUAL(mode_of(scene.anew.replica), COMPATIBILITY_MODE_PATCH);
    scene_end(&scene);
}

/* The new store is emptied too, and a replica that knew only that store refills `third`. */
static void lose_again(struct scene *scene, struct world *third)
{
    struct held_store held;
    struct replica *refiller = open_shared(&held, &scene->anew);
    world_init(third);
    held_store_replace(&held, third->store);
    replica_turn(refiller);
    replica_close(refiller, NULL, NULL);
    world_restart(third);
    EXPECT_COMPARE(mirror_head(replica_mirror(third->replica))->revision, >, 1);
    held_store_replace(&scene->held, third->store);
}

static void a_replica_that_missed_a_whole_history_restores_a_policy_unless_it_was_deleted(void)
{
    enum { NOTHING, POLICY, CLUSTER, DELETIONS };
    for (int deleted = NOTHING; deleted < DELETIONS; deleted++) {
        struct scene scene;
        struct world third;
        scene_lose(&scene, 0);
        if (deleted == POLICY) {
            set_mode(&scene.anew, COMPATIBILITY_MODE_MAJOR);
            delete_mode(&scene.anew);
        } else if (deleted == CLUSTER) {
            delete_cluster(&scene.anew);
        }

        lose_again(&scene, &third);
        turn_for_2_s(&scene);

        CU_ASSERT_TRUE(
            position_equal(mirror_head(replica_mirror(scene.replica)), mirror_head(replica_mirror(third.replica))));
        EXPECT_EQUAL(mode_of(third.replica),
                     deleted == NOTHING ? COMPATIBILITY_MODE_PATCH : COMPATIBILITY_MODE_UNSPECIFIED);
        scene_end(&scene);
        world_deinit(&third);
    }
}

/* Trackers of all releases compare this sentence before they put decisions back. */
static void a_refill_gives_its_reason_in_the_words_that_other_trackers_compare(void)
{
    struct scene scene;
    struct world third;
    scene_lose(&scene, 0);
    lose_again(&scene, &third);

    const struct mirror *mirror = replica_mirror(third.replica);
    const struct change *refill = mirror_change(mirror, mirror_head(mirror)->revision);
    CU_ASSERT_PTR_NOT_NULL_FATAL(refill);
    EXPECT_SLICE(refill->why, "the store was emptied: what a replica had of it, without silos; "
                              "nobody had reset or deleted the cluster");

    scene_end(&scene);
    world_deinit(&third);
}

/* Whether a replica that starts now knows that silos may be missing, and does so for one lease time only. */
static bool starts_with_doubt(struct world *world)
{
    struct held_store held;
    struct replica *replica = open_shared(&held, world);
    const bool may_lack_silos = replica_may_lack_silos(replica);
    virtual_clock_advance_ms(&world->clock, world->limits.lease_default_ms + 10);
    replica_turn(replica);
    CU_ASSERT_FALSE(replica_may_lack_silos(replica));
    replica_close(replica, NULL, NULL);
    return may_lack_silos;
}

static void a_replica_that_starts_after_a_loss_waits_for_silos(void)
{
    struct scene scene;
    struct world third;
    scene_lose(&scene, 0);
    CU_ASSERT_FALSE(starts_with_doubt(&scene.anew));
    scene_end(&scene);

    scene_lose(&scene, 0);
    turn_for_2_s(&scene);
    CU_ASSERT_TRUE(starts_with_doubt(&scene.anew));
    scene_end(&scene);

    scene_lose(&scene, 0);
    lose_again(&scene, &third);
    CU_ASSERT_TRUE(starts_with_doubt(&third));
    scene_end(&scene);
    world_deinit(&third);
}

static void the_view_follows_policies_of_the_new_history(void)
{
    const qvt_slice order = qvt_slice_text("Order");
    struct scene scene;
    scene_lose(&scene, 0);
    turn_for_2_s(&scene);
    const struct mirror *view = replica_view(scene.replica);
    CU_ASSERT_PTR_NOT_EQUAL_FATAL(view, replica_mirror(scene.replica));
    EXPECT_EQUAL(mirror_policy(view, order)->rules.mode, COMPATIBILITY_MODE_PATCH);

    set_mode(&scene.anew, COMPATIBILITY_MODE_MAJOR);
    EXPECT_EQUAL(mirror_policy(view, order)->rules.mode, COMPATIBILITY_MODE_MAJOR);
    delete_mode(&scene.anew);
    CU_ASSERT_PTR_NULL(mirror_policy(view, order));
    scene_end(&scene);
}

/* The connection breaks while the replica puts the policy back, and somebody sets another one by the other replica. */
static void a_policy_that_was_set_meanwhile_stays(void)
{
    struct scene scene;
    scene_begin(&scene, 0);
    set_mode(&scene.anew, COMPATIBILITY_MODE_MAJOR);
    let_go(&scene, HELD_UNCERTAIN_LOST);
    EXPECT_EQUAL(mode_of(scene.replica), COMPATIBILITY_MODE_MAJOR);
    EXPECT_EQUAL(mode_of(scene.anew.replica), COMPATIBILITY_MODE_MAJOR);
    scene_end(&scene);
}

/* Somebody deletes the cluster by the other replica, and a silo registers again. */
static void nothing_is_restored_into_a_cluster_that_was_deleted_meanwhile(void)
{
    struct scene scene;
    scene_begin(&scene, 0);
    delete_cluster(&scene.anew);
    let_go(&scene, HELD_UNCERTAIN_LOST);
    EXPECT_EQUAL(mode_of(scene.replica), COMPATIBILITY_MODE_UNSPECIFIED);
    EXPECT_EQUAL(mode_of(scene.anew.replica), COMPATIBILITY_MODE_UNSPECIFIED);
    scene_end(&scene);
}

/* The clock was ahead by five hours when a silo registered, and is right again when the store has lost that. */
static void an_incarnation_of_a_wrong_clock_is_known_after_the_store_was_emptied(void)
{
    struct scene scene;
    struct given_silo given;
    struct command command;
    scene_begin(&scene, 5 * HOUR_US);
    const struct silo_view *silo = world_silo(&scene.lost, "s");
    let_go(&scene, HELD_PASS);

    given_silo(&given, "s");
    given_instance(&given, 1);
    given_held(&given, silo->incarnation, mirror_head(replica_mirror(scene.lost.replica))->store_id);
    command = command_register(&given);
    replica_submit(scene.replica, &command, world_on_outcome, &scene.lost);
    replica_turn(scene.replica);

    EXPECT_EQUAL(scene.lost.status, QVT_OK);
    silo = mirror_silo(replica_mirror(scene.replica), qvt_slice_text("s"));
    CU_ASSERT_PTR_NOT_NULL_FATAL(silo);
    EXPECT_EQUAL(silo->incarnation, world_silo(&scene.lost, "s")->incarnation);
    scene_end(&scene);
}

static void steps_wait_until_all_trackers_had_time_to_restore_decisions(void)
{
    struct scene scene;
    const struct command step = {.kind = COMMAND_MOVE_ROLLOUT, .move_rollout = {.number = 1}};
    scene_begin(&scene, 0);
    CU_ASSERT_FALSE(replica_may_step(scene.replica));

    replica_submit(scene.replica, &step, world_on_outcome, &scene.lost);
    let_go(&scene, HELD_PASS);
    EXPECT_EQUAL(scene.lost.status, QVT_UNAVAILABLE);
    CU_ASSERT_FALSE(replica_may_step(scene.replica));

    turn_for_2_s(&scene);
    CU_ASSERT_TRUE(replica_may_step(scene.replica));
    replica_submit(scene.replica, &step, world_on_outcome, &scene.lost);
    replica_turn(scene.replica);
    EXPECT_EQUAL(scene.lost.status, QVT_OK);
    scene_end(&scene);
}

static void steps_wait_during_and_after_a_silence_of_the_store(void)
{
    struct scene scene;
    scene_begin(&scene, 0);
    let_go(&scene, HELD_PASS);
    turn_for_2_s(&scene);

    virtual_clock_advance_ms(&scene.lost.clock, 3000);
    CU_ASSERT_FALSE(replica_may_step(scene.replica));
    turn_for_2_s(&scene);
    CU_ASSERT_FALSE(replica_may_step(scene.replica));
    turn_for_2_s(&scene);
    CU_ASSERT_TRUE(replica_may_step(scene.replica));
    scene_end(&scene);
}

/* The replica has run for some seconds on a store that has lost nothing. */
static void scene_keep(struct scene *scene)
{
    world_init(&scene->lost);
    world_init(&scene->anew);
    set_mode(&scene->lost, COMPATIBILITY_MODE_PATCH);
    scene->replica = open_shared(&scene->held, &scene->lost);

    turn_for_2_s(scene);
    turn_for_2_s(scene);
    CU_ASSERT_FALSE(replica_may_lack_ready_silos(scene->replica));
}

/* Another tracker may have admitted a pod that this replica has never read of. */
static void admissions_wait_for_a_lease_after_a_fail_over_even_if_no_known_silo_is_lost(void)
{
    struct scene scene;
    scene_keep(&scene);

    scene.held.has_failed_over = true;
    scene.held.store_id = "0123456789abcdef0123456789abcdef";
    for (uint32_t waited_ms = 2000; waited_ms < scene.lost.limits.lease_default_ms; waited_ms += 2000) {
        turn_for_2_s(&scene);
        CU_ASSERT_FALSE(replica_may_lack_silos(scene.replica));
        CU_ASSERT_TRUE(replica_may_lack_ready_silos(scene.replica));
    }

    turn_for_2_s(&scene);
    CU_ASSERT_FALSE(replica_may_lack_ready_silos(scene.replica));
    scene_end(&scene);
}

static void admissions_wait_after_a_new_connection_until_others_could_notice_a_loss(void)
{
    struct scene scene;
    scene_keep(&scene);

    scene.replica->log->connected_us = scene.lost.clock.monotonic_us;
    turn_for_2_s(&scene);
    CU_ASSERT_TRUE(replica_may_lack_ready_silos(scene.replica));

    turn_for_2_s(&scene);
    CU_ASSERT_FALSE(replica_may_lack_ready_silos(scene.replica));
    scene_end(&scene);
}

/* All trackers have ended together with the store, so only a silo's earlier incarnation shows the loss. */
static void admissions_wait_for_a_lease_after_a_silo_has_shown_the_loss(void)
{
    struct scene scene;
    world_init(&scene.lost);
    world_init(&scene.anew);
    scene.replica = open_shared(&scene.held, &scene.lost);

    struct given_silo given;
    given_silo(&given, "s");
    given_instance(&given, 1);
    given_held(&given, (uint64_t)(scene.lost.clock.wall_us - HOUR_US), "0123456789abcdef0123456789abcdef");
    const struct command command = command_register(&given);
    replica_submit(scene.replica, &command, world_on_outcome, &scene.lost);
    replica_turn(scene.replica);
    EXPECT_EQUAL(scene.lost.status, QVT_OK);

    for (uint32_t waited_ms = 2000; waited_ms < scene.lost.limits.lease_default_ms; waited_ms += 2000) {
        turn_for_2_s(&scene);
        CU_ASSERT_TRUE(replica_may_lack_ready_silos(scene.replica));
    }

    turn_for_2_s(&scene);
    CU_ASSERT_FALSE(replica_may_lack_ready_silos(scene.replica));
    scene_end(&scene);
}

static void see_no_callers(void *data, struct acks_state *out)
{
    (void)data;
    *out = (struct acks_state){.revision = UINT64_MAX, .found_us = INT64_MIN, .left_us = INT64_MIN};
}

/* Whether a drain that begins now must wait, although no tracker has told of a caller. */
static bool drain_waits_for_callers(struct scene *scene)
{
    struct acks acks;
    const int64_t now_us = scene->lost.clock.monotonic_us;
    const uint64_t revision = mirror_head(replica_mirror(scene->replica))->revision;
    acks_init(&acks, &(struct acks_source){.look = see_no_callers},
              (struct control_context){scene->replica, &scene->held.base, "one"});
    acks_turn(&acks, now_us, true);
    return acks_held_until_us(&acks, revision, now_us, INT64_MIN) > now_us;
}

static void drains_wait_until_all_trackers_had_time_to_publish_their_callers(void)
{
    struct scene scene;
    scene_lose(&scene, 0);
    for (int elapsed_ms = 0; elapsed_ms <= 3500; elapsed_ms += 100) {
        replica_turn(scene.replica);
        EXPECT_EQUAL(drain_waits_for_callers(&scene), elapsed_ms < 3500);
        virtual_clock_advance_ms(&scene.lost.clock, 100);
    }
    scene_end(&scene);
}

static void a_tracker_publishes_its_callers_at_once_after_a_load(void)
{
    struct scene scene;
    struct drains drains;
    scene_lose(&scene, 0);
    const int64_t now_us = scene.lost.clock.monotonic_us;
    drains_init(&drains, &(struct acks_source){.look = see_no_callers}, &(struct drains_gate){.data = NULL},
                (struct control_context){scene.replica, &scene.held.base, "one"});

    drains_turn(&drains, now_us);
    EXPECT_COMPARE(acks_deadline_us(&drains.acks), >, now_us);

    drains_on_change(&drains, NULL);
    EXPECT_COMPARE(acks_deadline_us(&drains.acks), <=, now_us);
    drains_deinit(&drains);
    scene_end(&scene);
}

static void note_closed(void *data)
{
    *(bool *)data = true;
}

static void a_repair_may_fail_while_the_replica_closes(void)
{
    struct world world;
    bool is_closed = false;
    world_init(&world);
    replica_begin_repair(world.replica);
    replica_close(world.replica, note_closed, &is_closed);
    CU_ASSERT_FALSE_FATAL(is_closed);

    replica_end_repair(world.replica, QVT_UNAVAILABLE, NULL);
    CU_ASSERT_TRUE(is_closed);
    store_close(world.store, NULL, NULL);
}

SUITE_MAIN("server/replica/restore", SUITE_CASE(a_lost_policy_is_restored),
           SUITE_CASE(a_lost_policy_is_restored_if_a_fail_over_has_closed_the_new_history),
           SUITE_CASE(a_replica_that_missed_a_whole_history_restores_a_policy_unless_it_was_deleted),
           SUITE_CASE(a_refill_gives_its_reason_in_the_words_that_other_trackers_compare),
           SUITE_CASE(a_replica_that_starts_after_a_loss_waits_for_silos),
           SUITE_CASE(the_view_follows_policies_of_the_new_history),
           SUITE_CASE(steps_wait_until_all_trackers_had_time_to_restore_decisions),
           SUITE_CASE(admissions_wait_for_a_lease_after_a_fail_over_even_if_no_known_silo_is_lost),
           SUITE_CASE(admissions_wait_for_a_lease_after_a_silo_has_shown_the_loss),
           SUITE_CASE(admissions_wait_after_a_new_connection_until_others_could_notice_a_loss),
           SUITE_CASE(drains_wait_until_all_trackers_had_time_to_publish_their_callers),
           SUITE_CASE(a_tracker_publishes_its_callers_at_once_after_a_load),
           SUITE_CASE(steps_wait_during_and_after_a_silence_of_the_store),
           SUITE_CASE(an_incarnation_of_a_wrong_clock_is_known_after_the_store_was_emptied),
           SUITE_CASE(a_policy_that_was_set_meanwhile_stays),
           SUITE_CASE(nothing_is_restored_into_a_cluster_that_was_deleted_meanwhile),
           SUITE_CASE(a_repair_may_fail_while_the_replica_closes))
