/* Each invariant of homes can fail. The mirror applies such changes, because a store may have them. */
#include "server/mirror/homes/homes.h"
#include "server/mirror/homes/invariants.h"
#include "server/mirror/state.h"
#include "tests/invariants/expect.h"
#include "tests/unit/server/propose/scene.h"

enum { ENDED = 1001, OTHER = 1002 }; /* incarnations that no silo has */

static const bool is_outdated = false;
static struct scene scene;

/* Commits a plan for slot 0. */
static void plan_slot(struct home_slot slot)
{
    static struct home_slot slots[HOME_SLOTS];
    const struct command plan = {.kind = COMMAND_PLAN_HOMES,
                                 .planned_homes = {qvt_slice_text("A"), slots, &is_outdated, false}};
    slots[0] = slot;
    EXPECT_EQUAL(scene_run(&scene, &plan), QVT_OK);
}

/* The silo a asks for homes, the hold is over, and ENDED holds slot 0 under the term 10. */
static void begin(void)
{
    static struct given_silo given;
    given_homed(&given, "a");
    const struct command registration = command_register(&given);
    const struct command end_hold = {.kind = COMMAND_END_HOLD, .is_outdated = &is_outdated};

    invariants_collect();
    scene_init(&scene);
    EXPECT_EQUAL(scene_run(&scene, &registration), QVT_OK);
    EXPECT_EQUAL(scene_run(&scene, &end_hold), QVT_OK);
    plan_slot((struct home_slot){.holder = ENDED, .term = 10});
    EXPECT_TEXT(invariants_take_first(), "none");
}

static void drop_first_block(void)
{
    const struct image *block = mirror_first_of_kind(scene.mirror, RECORD_KIND_HOMES);
    mirror_drop_record(scene.mirror, RECORD_KIND_HOMES, image_key(block));
}

static void a_step_reports_missing_blocks(void)
{
    begin();
    drop_first_block();
    EXPECT_EQUAL(scene_register(&scene, "b", 2, "B=1"), QVT_OK);
    EXPECT_TEXT(invariants_take_first(), "homes 1");

    while (mirror_has_homes(scene.mirror)) {
        drop_first_block();
    }
    EXPECT_EQUAL(scene_unregister(&scene, "b"), QVT_OK);
    EXPECT_TEXT(invariants_take_first(), "homes 2");
    scene_deinit(&scene);
}

static void a_step_reports_a_wrong_slot(void)
{
    static const struct {
        const char *broken;
        struct home_slot slot;
    } rows[] = {
        {"none", {.holder = OTHER, .term = 11}},
        {"homes 3", {.holder = ENDED, .term = HOME_TERM_NEW - 1, .target = OTHER, .target_term = HOME_TERM_NEW}},
        {"homes 4", {.holder = ENDED, .term = 10, .target = ENDED, .target_term = 11}},
        {"homes 4", {.holder = ENDED, .term = 10, .target = OTHER, .target_term = 10}},
        {"homes 5", {.holder = ENDED, .term = 10, .is_overdue = true}},
        {"homes 6", {.holder = ENDED, .term = 9}},
        {"homes 6", {.holder = OTHER, .term = 10}},
    };

    FOR_EACH_ROW(i, rows) {
        begin();
        plan_slot(rows[i].slot);
        EXPECT_TEXT(invariants_take_first(), rows[i].broken);
        scene_deinit(&scene);
    }
}

static void a_step_reports_a_slot_that_is_taken_from_a_living_holder(void)
{
    begin();
    plan_slot((struct home_slot){.holder = scene_silo(&scene, "a")->incarnation, .term = 11});
    EXPECT_TEXT(invariants_take_first(), "none");

    plan_slot((struct home_slot){.holder = OTHER, .term = 12});
    EXPECT_TEXT(invariants_take_first(), "homes 7");
    scene_deinit(&scene);
}

static void a_plan_during_the_hold_is_reported(void)
{
    begin();
    drop_first_block();
    mirror_drop_record(scene.mirror, RECORD_KIND_SETTING, qvt_slice_text(SETTING_HOMES));

    invariants_report(homes_check_change(scene.mirror, scene.last.change));
    EXPECT_TEXT(invariants_take_first(), "homes 8");
    scene_deinit(&scene);
}

static void a_deletion_that_forgets_the_term_is_reported(void)
{
    begin();
    struct change_key block = {RECORD_KIND_HOMES, image_key(scene.last.change->puts[0])};

    invariants_report(homes_check_change(scene.mirror, &(struct change){.deletes = &block, .delete_count = 1}));
    EXPECT_TEXT(invariants_take_first(), "homes 9");
    scene_deinit(&scene);
}

SUITE_MAIN("invariants/homes", SUITE_CASE(a_step_reports_missing_blocks), SUITE_CASE(a_step_reports_a_wrong_slot),
           SUITE_CASE(a_step_reports_a_slot_that_is_taken_from_a_living_holder),
           SUITE_CASE(a_plan_during_the_hold_is_reported), SUITE_CASE(a_deletion_that_forgets_the_term_is_reported))
