#include "server/control/callers/needs.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/server/control/callers/asking.h"

static struct asking asking;

/* The rollout of orders to the build b is open, and front has one build. */
static void begin(void)
{
    asking_open(&asking);
    asking_deploy(&asking, "orders", "a", "a1 Order=1.0.0; a2 Order=1.0.0");
    asking_deploy(&asking, "front", "f", "f1 Front=1.0.0");
    asking_deploy(&asking, "orders", "b", "b1 Order=1.1.0");
}

/* The need of the silo's build. */
static struct build_need need_of(const char *silo_id, const char *doubt)
{
    const struct silo_view *silo = scene_silo(&asking.scene, silo_id);
    const struct mirror_service *service = build_service(mirror_silo_build(asking.scene.mirror, silo));
    const struct needs_input input = {asking.scene.mirror, &asking.demand, demand_now_us(&asking.demand), doubt};

    struct needs needs;
    needs_init(&needs);
    needs_begin(&needs, &input);
    const struct build_need need = needs_of_build(&needs, service, 0, mirror_silo_build_key(silo));
    needs_deinit(&needs);
    return need;
}

static void the_current_build_is_needed_if_the_target_cannot_serve_a_caller(void)
{
    begin();
    asking_ask(&asking, "web Order; web Order 1.0.0 BACKWARD; web Order 0.9.0");
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_NONE);

    asking_ask(&asking, "f1 Order 1.0.0; billing Order 1.0.0; ? Order 1.0.0; a2 Order 1.0.0");
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_CALLERS);
    EXPECT_EQUAL(need_of("a1", NULL).silos, 2);
    EXPECT_TEXT(need_of("a1", NULL).why, "a caller without a name, billing and f1 ask for \"Order\" 1.0.0");
    EXPECT_EQUAL(need_of("b1", NULL).cause, NEED_NONE);
    asking_close(&asking);
}

/* The share of b ends when a silo of a is heard again. The open rollout, whose target has no silo, must not hide that. */
static void a_build_that_stands_in_for_suspect_silos_is_needed_by_its_callers(void)
{
    begin();
    asking_deploy(&asking, "orders", "c", "c1 Order=1.2.0");
    EXPECT_EQUAL(scene_unregister(&asking.scene, "c1"), QVT_OK);
    asking_ask(&asking, "billing Order 1.1.0");

    struct silo_condition suspects[] = {{qvt_slice_text("a1"), scene_silo(&asking.scene, "a1")->incarnation, true},
                                        {qvt_slice_text("a2"), scene_silo(&asking.scene, "a2")->incarnation, true}};
    const struct command command = {.kind = COMMAND_SET_SUSPECT, .conditions = {suspects, 2}};
    EXPECT_EQUAL(scene_run(&asking.scene, &command), QVT_OK);

    const struct placement_build *b = mirror_silo_build(asking.scene.mirror, scene_silo(&asking.scene, "b1"));
    EXPECT_COMPARE(build_service(b)->message->rollout, !=, 0);
    EXPECT_COMPARE(b->slots, >, 0);
    EXPECT_EQUAL(need_of("b1", NULL).cause, NEED_CALLERS);
    asking_close(&asking);
}

static void the_callers_of_a_build_do_not_depend_on_earlier_calls(void)
{
    begin();
    asking_ask(&asking, "billing Order 1.0.0");
    const struct mirror *mirror = asking.scene.mirror;
    const struct mirror_service *orders = mirror_service(mirror, qvt_slice_text("orders"));
    const uint64_t key = mirror_silo_build_key(scene_silo(&asking.scene, "a1"));

    struct needs needs;
    needs_init(&needs);
    needs_begin(&needs, &(struct needs_input){mirror, &asking.demand, demand_now_us(&asking.demand), NULL});
    EXPECT_EQUAL(needs_list_callers(&needs, orders, key)->count, 1);

    EXPECT_EQUAL(needs_of_build(&needs, orders, key, key).cause, NEED_NONE);
    EXPECT_EQUAL(needs_list_callers(&needs, orders, key)->count, 1);

    needs_deinit(&needs);
    asking_close(&asking);
}

static void a_caller_keeps_a_build_needed_for_10_minutes_after_its_last_report(void)
{
    begin();
    asking_ask(&asking, "billing Order 1.0.0");
    asking_wait(&asking);
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_NONE);

    asking_ask(&asking, "~billing Order 1.0.0");
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_CALLERS);
    asking_wait(&asking);
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_NONE);
    asking_close(&asking);
}

static void silos_of_the_target_count_as_callers_but_those_of_a_dead_build_do_not(void)
{
    begin();
    asking_ask(&asking, "f1 Order 1.0.0");
    EXPECT_EQUAL(scene_unregister(&asking.scene, "f1"), QVT_OK);
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_NONE);

    asking_ask(&asking, "b1 Order 1.0.0");
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_CALLERS);
    asking_close(&asking);
}

static void silos_do_not_keep_their_own_build_needed_even_if_their_names_do_not_fit(void)
{
    begin();
    asking_flood(&asking, "worker-#@a1 Order 1.0.0", QUOTA_CALLERS + 100);
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_NONE);

    asking_ask(&asking, "worker@f1 Order 1.0.0");
    EXPECT_TEXT(need_of("a1", NULL).why, "a caller without a name asks for \"Order\" 1.0.0");
    asking_close(&asking);
}

static void in_doubt_only_the_last_build_of_a_version_is_kept(void)
{
    begin();
    asking_deploy(&asking, "front", "g", "g1 Front=1.0.0");
    EXPECT_EQUAL(need_of("a1", "it has restarted").cause, NEED_DOUBT);
    EXPECT_TEXT(need_of("a1", "it has restarted").why, "it has restarted");
    EXPECT_EQUAL(need_of("f1", "it has restarted").cause, NEED_NONE);
    asking_close(&asking);
}

static void a_build_is_needed_until_another_one_has_an_open_silo_with_the_labels(void)
{
    begin();
    asking_deploy(&asking, "orders", "a", "a3+gpu Order=1.0.0");
    asking_ask(&asking, "trainer Order+gpu");
    EXPECT_TEXT(need_of("a1", NULL).why, "trainer asks for \"Order\" with the label gpu");

    asking_deploy(&asking, "orders", "b", "b2+gpu Order=1.1.0");
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_NONE);

    EXPECT_EQUAL(scene_update(&asking.scene, "b2", "scheduling", SCHEDULING_CORDONED), QVT_OK);
    EXPECT_EQUAL(need_of("a1", NULL).cause, NEED_CALLERS);
    asking_close(&asking);
}

SUITE_MAIN("server/control/needs", SUITE_CASE(the_current_build_is_needed_if_the_target_cannot_serve_a_caller),
           SUITE_CASE(a_build_that_stands_in_for_suspect_silos_is_needed_by_its_callers),
           SUITE_CASE(the_callers_of_a_build_do_not_depend_on_earlier_calls),
           SUITE_CASE(a_caller_keeps_a_build_needed_for_10_minutes_after_its_last_report),
           SUITE_CASE(silos_of_the_target_count_as_callers_but_those_of_a_dead_build_do_not),
           SUITE_CASE(silos_do_not_keep_their_own_build_needed_even_if_their_names_do_not_fit),
           SUITE_CASE(in_doubt_only_the_last_build_of_a_version_is_kept),
           SUITE_CASE(a_build_is_needed_until_another_one_has_an_open_silo_with_the_labels))
