/* The rules of homes that need a batch, or a clock that is set back. tests/integration has the others. */
#include "server/mirror/homes/homes.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/server/propose/scene.h"

static const bool is_outdated = false;

static void register_given(struct scene *scene, const struct given_silo *given)
{
    const struct command command = command_register(given);
    EXPECT_EQUAL_FATAL(scene_run(scene, &command), QVT_OK);
}

/* No plan counts while the hold lasts. */
static void end_hold(struct scene *scene)
{
    const struct command command = {.kind = COMMAND_END_HOLD, .is_outdated = &is_outdated};
    EXPECT_EQUAL(scene_run(scene, &command), QVT_OK);
}

/* Gives slot 0 to the incarnation, and returns its new term. */
static uint64_t give_slot(struct scene *scene, uint64_t holder)
{
    static struct home_slot slots[HOME_SLOTS];
    const struct command plan = {.kind = COMMAND_PLAN_HOMES,
                                 .planned_homes = {qvt_slice_text("A"), slots, &is_outdated, false}};
    slots[0] = (struct home_slot){.holder = holder, .term = HOME_TERM_NEW};
    EXPECT_EQUAL(scene_run(scene, &plan), QVT_OK);
    EXPECT_EQUAL(mirror_home(scene->mirror, qvt_slice_text("A"), 0, &slots[0]), QVT_OK);
    return slots[0].term;
}

static void a_move_gets_a_higher_term_than_a_new_holder_of_the_same_plan(void)
{
    static struct home_slot slots[HOME_SLOTS];
    static struct given_silo given;
    const struct command plan = {.kind = COMMAND_PLAN_HOMES,
                                 .planned_homes = {qvt_slice_text("A"), slots, &is_outdated, false}};
    struct scene scene;

    scene_init(&scene);
    given_homed(&given, "a");
    register_given(&scene, &given);
    end_hold(&scene);

    slots[0] = (struct home_slot){.holder = 1, .term = HOME_TERM_NEW, .target = 2, .target_term = HOME_TERM_NEW};
    EXPECT_EQUAL(scene_run(&scene, &plan), QVT_OK);
    EXPECT_EQUAL(mirror_home(scene.mirror, qvt_slice_text("A"), 0, &slots[0]), QVT_OK);
    EXPECT_COMPARE(slots[0].target_term, >, slots[0].term);
    EXPECT_COMPARE(give_slot(&scene, 1), >, slots[0].target_term);
    scene_deinit(&scene);
}

static void silos_with_and_without_homes_conflict_within_one_batch(void)
{
    static struct given_silo given[2];
    given_homed(&given[0], "a");
    given_silo(&given[1], "b");
    given_types(&given[1], "A=1");

    for (unsigned first = 0; first < 2; first++) {
        struct scene scene;
        struct batch *batch;
        scene_init(&scene);
        EXPECT_EQUAL_FATAL(batch_new(&batch, scene.mirror), QVT_OK);

        for (unsigned i = 0; i < 2; i++) {
            const struct command command = command_register(&given[i ^ first]);
            qvt_status status = batch_propose(batch, &command, scene.now_us, &scene.entropy, &scene.last, &scene.error);
            EXPECT_EQUAL(status, i == 0 ? QVT_OK : QVT_FAILED_PRECONDITION);
            proposal_deinit(&scene.last);
        }

        batch_free(batch);
        scene_deinit(&scene);
    }
}

static void terms_grow_after_the_records_were_deleted_and_the_clock_was_set_back(void)
{
    struct scene scene;
    struct given_silo given;
    scene_init(&scene);
    given_homed(&given, "a");
    register_given(&scene, &given);
    EXPECT_EQUAL(give_slot(&scene, 0), 0);

    end_hold(&scene);
    uint64_t term = give_slot(&scene, 0);
    EXPECT_COMPARE(term, >, 0);

    EXPECT_EQUAL(scene_unregister(&scene, "a"), QVT_OK);
    EXPECT_EQUAL(scene_register(&scene, "b", 1, "A=1"), QVT_OK);
    CU_ASSERT(!mirror_has_homes(scene.mirror) && !mirror_homes_are_on_hold(scene.mirror));
    EXPECT_EQUAL(scene_unregister(&scene, "b"), QVT_OK);

    scene.now_us -= INT64_C(86400000000);
    register_given(&scene, &given);
    EXPECT_EQUAL(give_slot(&scene, scene_silo(&scene, "a")->incarnation), term + 1);
    scene_deinit(&scene);
}

static void each_registration_of_a_holder_grants_a_lease_that_is_no_shorter(void)
{
    struct scene scene;
    struct given_silo given;
    scene_init(&scene);
    given_homed(&given, "a");
    given_lease(&given, 600000);
    register_given(&scene, &given);

    given_lease(&given, 2000);
    register_given(&scene, &given);
    CU_ASSERT_PTR_NOT_NULL(scene.last.change);
    EXPECT_EQUAL(scene_silo(&scene, "a")->lease_ttl_ms, scene.limits.home_lease_ms);

    given_instance(&given, 2);
    register_given(&scene, &given);
    EXPECT_EQUAL(scene_silo(&scene, "a")->lease_ttl_ms, 2000);
    scene_deinit(&scene);
}

SUITE_MAIN("server/propose/homes", SUITE_CASE(silos_with_and_without_homes_conflict_within_one_batch),
           SUITE_CASE(a_move_gets_a_higher_term_than_a_new_holder_of_the_same_plan),
           SUITE_CASE(terms_grow_after_the_records_were_deleted_and_the_clock_was_set_back),
           SUITE_CASE(each_registration_of_a_holder_grants_a_lease_that_is_no_shorter))
