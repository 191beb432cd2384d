/* Each invariant of the mirror can fail. */
#include "server/mirror/invariants.h"
#include "server/mirror/state.h"
#include "tests/invariants/expect.h"
#include "tests/unit/server/propose/scene.h"

static struct scene scene;

/* The silo a lives, and b is DEAD. */
static void begin(void)
{
    invariants_collect();
    scene_init(&scene);
    EXPECT_EQUAL(scene_register(&scene, "a", 1, "Order=1.0.0"), QVT_OK);
    EXPECT_EQUAL(scene_register(&scene, "b", 2, "Order=1.0.0"), QVT_OK);
    EXPECT_EQUAL(scene_unregister(&scene, "b"), QVT_OK);
    EXPECT_TEXT(invariants_take_first(), "none");
}

/* The mirror refuses the change, so only the check reads the damaged state. */
static void repeat_change(void)
{
    EXPECT_EQUAL(mirror_apply(scene.mirror, scene.last.change, scene.now_us), QVT_DATA_LOSS);
}

static void a_step_reports_a_wrong_index_or_count(void)
{
    begin();
    struct mirror *mirror = scene.mirror;
    struct record *a = records_find(mirror, RECORD_KIND_SILO, qvt_slice_text("a"));
    struct record *b = records_find(mirror, RECORD_KIND_SILO, qvt_slice_text("b"));
    struct version_set *set = a->silo->set;

    EXPECT_BROKEN("mirror 1", repeat_change, a->pending, true);
    EXPECT_BROKEN("mirror 2", repeat_change, a->image, b->image);
    EXPECT_BROKEN("mirror 3", repeat_change, a->order.link.next, &a->order.link);
    EXPECT_BROKEN("mirror 4", repeat_change, a->silo->view.image, b->image);
    EXPECT_BROKEN("mirror 5", repeat_change, mirror->counts.policies, 1);

    EXPECT_BROKEN("mirror 6", repeat_change, a->silo->view.suspect, true);
    EXPECT_BROKEN("mirror 7", repeat_change, mirror->last_incarnation, 0);
    EXPECT_BROKEN("mirror 8", repeat_change, a->silo->view.address_hash, 1);
    EXPECT_BROKEN("mirror 9", repeat_change, mirror->dead.next, &mirror->dead);

    EXPECT_BROKEN("mirror 10", repeat_change, a->silo->position, b->silo->position);
    EXPECT_BROKEN("mirror 11", repeat_change, set->silos.running, 2);
    EXPECT_BROKEN("mirror 12", repeat_change, set->types[0].type->sets[0].runs, false);
    EXPECT_BROKEN("mirror 13", repeat_change, set->groups.is_kept, true);

    EXPECT_BROKEN("mirror 14", repeat_change, mirror->head.token, 0);
    scene_deinit(&scene);
}

static void check_last_change(void)
{
    invariants_report(mirror_check_applied(scene.mirror, scene.last.change));
}

static void a_change_that_the_mirror_does_not_show_is_reported(void)
{
    begin();
    struct change *change = scene.last.change;
    struct image *living_b = mirror_change(scene.mirror, 2)->puts[0];

    EXPECT_BROKEN("mirror 15", check_last_change, change->puts[0], living_b);
    EXPECT_BROKEN("mirror 16", check_last_change, change->request_id, qvt_slice_text("unknown"));
    scene_deinit(&scene);
}

SUITE_MAIN("invariants/mirror", SUITE_CASE(a_step_reports_a_wrong_index_or_count),
           SUITE_CASE(a_change_that_the_mirror_does_not_show_is_reported))
