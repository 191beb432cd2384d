#include "rules/placement.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/rules/scene.h"

static void active_and_schedulable_is_eligible(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "ok", "1.0.0");
    scene_add(&scene, "unset", "1.0.0")->scheduling = SCHEDULING_UNSPECIFIED;
    scene_add(&scene, "joining", "1.0.0")->status = SILO_STATUS_JOINING;
    scene_add(&scene, "leaving", "1.0.0")->status = SILO_STATUS_SHUTTING_DOWN;
    scene_add(&scene, "dead", "1.0.0")->status = SILO_STATUS_DEAD;
    scene_add(&scene, "cordoned", "1.0.0")->scheduling = SCHEDULING_CORDONED;
    scene_add(&scene, "draining", "1.0.0")->scheduling = SCHEDULING_DRAINING;
    static const enum proto_drop_reason expected[] = {
        DROP_REASON_UNSPECIFIED, DROP_REASON_UNSPECIFIED, DROP_REASON_NOT_ACTIVE, DROP_REASON_NOT_ACTIVE,
        DROP_REASON_DEAD,        DROP_REASON_CORDONED,    DROP_REASON_DRAINING};

    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_ALL), "ok unset");
    FOR_EACH_ROW(i, expected) {
        EXPECT_EQUAL(scene.drops[i], expected[i]);
    }
    EXPECT_EQUAL(scene.empty, EMPTY_REASON_UNSPECIFIED);
}

static void status_drops_before_scheduling_and_version(void)
{
    struct scene scene = {.count = 0};
    struct placement_candidate *silo = scene_add(&scene, "a", "9.0.0");
    silo->status = SILO_STATUS_DEAD;
    silo->scheduling = SCHEDULING_DRAINING;
    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_STRICT), "");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_DEAD);

    silo->status = SILO_STATUS_ACTIVE;
    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_STRICT), "");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_DRAINING);
}

static void staged_answers_only_requests_for_exactly_its_version(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "old", "1.0.0");
    scene_add(&scene, "staged", "1.1.0")->scheduling = SCHEDULING_STAGED;

    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_MAJOR), "old");
    EXPECT_EQUAL(scene.drops[1], DROP_REASON_STAGED);
    EXPECT_TEXT(scene_find(&scene, "1.1.0", COMPATIBILITY_MODE_MAJOR), "staged old");
    EXPECT_TEXT(scene_find(&scene, "1.1+b", COMPATIBILITY_MODE_STRICT), "staged");
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_ALL), "old");
    EXPECT_TEXT(scene_find_range(&scene, "1.1.0"), "");
    EXPECT_EQUAL(scene.drops[1], DROP_REASON_STAGED);
}

static void staged_silo_still_has_to_be_compatible(void)
{
    struct scene scene = {.count = 0};
    scene_add(&scene, "staged", "1.1.0")->scheduling = SCHEDULING_STAGED;
    struct semver wanted = given_version("1.1.0");
    struct range range = given_range(">=1.2");
    struct placement_query query = {.version = &wanted, .range = &range, .mode = COMPATIBILITY_MODE_RANGE};
    EXPECT_TEXT(scene_ask(&scene, &query), "");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_VERSION);
}

static void unhealthy_silos_come_last(void)
{
    struct scene scene = {.count = 0};
    scene_add(&scene, "unhealthy", "1.0.0")->unhealthy = true;
    (void)scene_add(&scene, "well", "1.9.0");
    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_MINOR), "well unhealthy");
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_ALL), "well unhealthy");
}

static void suspect_silos_are_offered_only_if_no_other_can_serve(void)
{
    struct scene scene = {.count = 0};
    scene_add(&scene, "both", "1.0.0")->unhealthy = true;
    scene.silo[0].suspect = true;
    scene_add(&scene, "suspect", "1.0.0")->suspect = true;
    (void)scene_add(&scene, "other version", "2.0.0");
    scene_add(&scene, "unhealthy", "1.0.0")->unhealthy = true;

    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_MINOR), "unhealthy");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_SUSPECT);
    EXPECT_EQUAL(scene.drops[1], DROP_REASON_SUSPECT);

    scene.silo[3].status = SILO_STATUS_DEAD;
    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_MINOR), "suspect both");
}

static void best_match_is_equal_then_least_above_then_greatest_below(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "far-below", "0.1.0");
    (void)scene_add(&scene, "above", "1.5.1");
    (void)scene_add(&scene, "below", "1.4.9");
    (void)scene_add(&scene, "equal", "1.5.0+x");
    (void)scene_add(&scene, "far-above", "9.0.0");
    EXPECT_TEXT(scene_find(&scene, "1.5.0", COMPATIBILITY_MODE_MAJOR), "equal above far-above below far-below");
}

static void ties_are_broken_by_silo_id_in_byte_order(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "b", "1.0.0+1");
    (void)scene_add(&scene, "a:1", "1.0");
    (void)scene_add(&scene, "B", "1.0.0.0");
    (void)scene_add(&scene, "a", "1.0.0");
    (void)scene_add(&scene, "\xc3\xa9", "1");
    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_STRICT), "B a a:1 b \xc3\xa9");
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_ALL), "B a a:1 b \xc3\xa9");
}

static void selector_scene(struct scene *scene)
{
    *scene = (struct scene){.count = 0};
    (void)scene_add(scene, "old", "1.0.0");
    (void)scene_add(scene, "mid-b", "1.5.0");
    (void)scene_add(scene, "mid-a", "1.5.0");
    (void)scene_add(scene, "new", "2.0.0");
}

static void all_keeps_every_version(void)
{
    struct scene scene;
    selector_scene(&scene);
    EXPECT_TEXT(scene_select(&scene, "1.5.0", SELECTOR_ALL), "mid-a mid-b new old");
    EXPECT_TEXT(scene_select(&scene, "1.5.0", SELECTOR_UNSPECIFIED), "mid-a mid-b new old");
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_UNSPECIFIED), "new mid-a mid-b old");
}

static void latest_keeps_only_the_newest_version(void)
{
    struct scene scene;
    selector_scene(&scene);
    EXPECT_TEXT(scene_select(&scene, "1.5.0", SELECTOR_LATEST), "new");
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_LATEST), "new");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_SELECTOR);
    EXPECT_EQUAL(scene.drops[1], DROP_REASON_SELECTOR);
    EXPECT_EQUAL(scene.drops[3], DROP_REASON_UNSPECIFIED);
}

static void minimum_keeps_only_the_oldest_version(void)
{
    struct scene scene;
    selector_scene(&scene);
    EXPECT_TEXT(scene_select(&scene, "1.5.0", SELECTOR_MINIMUM), "old");
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_MINIMUM), "old");
}

static void closest_keeps_only_the_best_match(void)
{
    struct scene scene;
    selector_scene(&scene);
    EXPECT_TEXT(scene_select(&scene, "1.5.0", SELECTOR_CLOSEST), "mid-a mid-b");
    EXPECT_TEXT(scene_select(&scene, "1.2.0", SELECTOR_CLOSEST), "mid-a mid-b");
    EXPECT_TEXT(scene_select(&scene, "1.6.0", SELECTOR_CLOSEST), "new");
    EXPECT_TEXT(scene_select(&scene, "3.0.0", SELECTOR_CLOSEST), "new");
}

static void selectors_choose_among_compatible_silos(void)
{
    struct scene scene;
    selector_scene(&scene);
    struct semver wanted = given_version("1.0.0");
    struct placement_query query = {.version = &wanted, .mode = COMPATIBILITY_MODE_MINOR, .selector = SELECTOR_LATEST};
    EXPECT_TEXT(scene_ask(&scene, &query), "mid-a mid-b");

    scene.silo[1].scheduling = SCHEDULING_CORDONED;
    scene.silo[2].status = SILO_STATUS_DEAD;
    EXPECT_TEXT(scene_ask(&scene, &query), "old");
}

static void selectors_prefer_a_version_with_a_silo_that_is_not_suspect(void)
{
    struct scene scene;
    selector_scene(&scene);
    scene.silo[3].suspect = true;
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_LATEST), "mid-a mid-b");
    scene.silo[1].suspect = true;
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_LATEST), "mid-a");
    scene.silo[2].suspect = true;
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_LATEST), "old");
    scene.silo[0].suspect = true;
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_LATEST), "new");
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_MINIMUM), "old");
}

static void unhealthy_silos_still_choose_the_version(void)
{
    struct scene scene;
    selector_scene(&scene);
    scene.silo[3].unhealthy = true;
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_LATEST), "new");
}

static void limit_keeps_the_best_silos(void)
{
    struct scene scene;
    selector_scene(&scene);
    struct semver wanted = given_version("1.5.0");
    struct placement_query query = {.version = &wanted, .mode = COMPATIBILITY_MODE_MAJOR, .limit = 3};
    EXPECT_TEXT(scene_ask(&scene, &query), "mid-a mid-b new");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_LIMIT);

    query.limit = 1;
    EXPECT_TEXT(scene_ask(&scene, &query), "mid-a");
    EXPECT_EQUAL(scene.drops[1], DROP_REASON_LIMIT);

    query.limit = 99;
    EXPECT_TEXT(scene_ask(&scene, &query), "mid-a mid-b new old");
}

static enum proto_empty_reason why_empty(struct scene *scene, const char *version)
{
    EXPECT_TEXT(scene_find(scene, version, COMPATIBILITY_MODE_MINOR), "");
    return scene->empty;
}

static void empty_reason_is_unknown_type_without_any_silo(void)
{
    struct scene scene = {.count = 0};
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_UNKNOWN_TYPE);
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_LATEST), "");
    EXPECT_EQUAL(scene.empty, EMPTY_REASON_UNKNOWN_TYPE);
}

static void empty_reason_is_no_compatible_version_if_silos_have_only_other_versions(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "a", "2.0.0");
    (void)scene_add(&scene, "b", "1.0.0-a");
    scene_add(&scene, "c", "3.0.0")->status = SILO_STATUS_DEAD;
    scene_add(&scene, "d", "3.0.0")->scheduling = SCHEDULING_DRAINING;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_NO_COMPATIBLE_VERSION);
}

static void empty_reason_is_all_draining_if_every_compatible_silo_drains(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "other", "2.0.0");
    scene_add(&scene, "a", "1.0.0")->scheduling = SCHEDULING_DRAINING;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_ALL_DRAINING);
    scene_add(&scene, "b", "1.0.0")->status = SILO_STATUS_DEAD;
    scene_add(&scene, "c", "1.0.0")->scheduling = SCHEDULING_DRAINING;
    scene.silo[3].status = SILO_STATUS_SHUTTING_DOWN;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_ALL_DRAINING);
}

static void empty_reason_is_all_staged_if_every_compatible_silo_is_staged(void)
{
    struct scene scene = {.count = 0};
    scene_add(&scene, "a", "1.1.0")->scheduling = SCHEDULING_STAGED;
    scene_add(&scene, "b", "1.1.0")->status = SILO_STATUS_DEAD;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_ALL_STAGED);
    EXPECT_TEXT(scene_select(&scene, NULL, SELECTOR_ALL), "");
    EXPECT_EQUAL(scene.empty, EMPTY_REASON_ALL_STAGED);
}

static void empty_reason_is_all_dead_if_every_compatible_silo_is_dead(void)
{
    struct scene scene = {.count = 0};
    scene_add(&scene, "a", "1.1.0")->status = SILO_STATUS_DEAD;
    (void)scene_add(&scene, "other", "2.0.0");
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_ALL_DEAD);
}

static void empty_reason_is_all_dead_if_every_silo_of_any_version_is_dead(void)
{
    struct scene scene = {.count = 0};
    scene_add(&scene, "a", "2.0.0")->status = SILO_STATUS_DEAD;
    scene_add(&scene, "b", "3.0.0")->status = SILO_STATUS_DEAD;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_ALL_DEAD);
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_DEAD);
    EXPECT_EQUAL(scene.drops[1], DROP_REASON_DEAD);
    (void)scene_add(&scene, "c", "2.0.0");
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_NO_COMPATIBLE_VERSION);
}

static void empty_reason_is_none_eligible_in_all_other_cases(void)
{
    struct scene scene = {.count = 0};
    scene_add(&scene, "a", "1.1.0")->scheduling = SCHEDULING_STAGED;
    scene_add(&scene, "b", "1.1.0")->scheduling = SCHEDULING_DRAINING;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_NONE_ELIGIBLE);
    scene.silo[0].scheduling = scene.silo[1].scheduling = SCHEDULING_CORDONED;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_NONE_ELIGIBLE);
    scene.silo[0].status = SILO_STATUS_JOINING;
    EXPECT_EQUAL(why_empty(&scene, "1.0.0"), EMPTY_REASON_NONE_ELIGIBLE);
}

SUITE_MAIN("rules/placement", SUITE_CASE(active_and_schedulable_is_eligible),
           SUITE_CASE(status_drops_before_scheduling_and_version),
           SUITE_CASE(staged_answers_only_requests_for_exactly_its_version),
           SUITE_CASE(staged_silo_still_has_to_be_compatible), SUITE_CASE(unhealthy_silos_come_last),
           SUITE_CASE(suspect_silos_are_offered_only_if_no_other_can_serve),
           SUITE_CASE(best_match_is_equal_then_least_above_then_greatest_below),
           SUITE_CASE(ties_are_broken_by_silo_id_in_byte_order), SUITE_CASE(all_keeps_every_version),
           SUITE_CASE(latest_keeps_only_the_newest_version),

           SUITE_CASE(minimum_keeps_only_the_oldest_version), SUITE_CASE(closest_keeps_only_the_best_match),
           SUITE_CASE(selectors_choose_among_compatible_silos),
           SUITE_CASE(selectors_prefer_a_version_with_a_silo_that_is_not_suspect),
           SUITE_CASE(unhealthy_silos_still_choose_the_version), SUITE_CASE(limit_keeps_the_best_silos),
           SUITE_CASE(empty_reason_is_unknown_type_without_any_silo),
           SUITE_CASE(empty_reason_is_no_compatible_version_if_silos_have_only_other_versions),
           SUITE_CASE(empty_reason_is_all_draining_if_every_compatible_silo_drains),
           SUITE_CASE(empty_reason_is_all_staged_if_every_compatible_silo_is_staged),
           SUITE_CASE(empty_reason_is_all_dead_if_every_compatible_silo_is_dead),
           SUITE_CASE(empty_reason_is_all_dead_if_every_silo_of_any_version_is_dead),
           SUITE_CASE(empty_reason_is_none_eligible_in_all_other_cases))
