/* How the proxy plans slots and pins: choice.c, pins.c and starting.c.
 *
 * A test makes a scene with some silos, lets the tracker route the slots, and says what the checks have found.
 * make_plan then takes the planner's steps, and the test looks at the plan. */
#include "qvtctl/proxy/choice.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/check.h"
#include "qvtctl/proxy/pins.h"
#include "qvtctl/proxy/starting.h"
#include "rules/routes.h"
#include "tests/support/suite.h"

enum { SILOS_MAX = 1000, SLOTS = QVT_ROUTES_SLOTS, RANDOM_SCENES = 60, BUILDS = GRADE_REJECTED + 1 };

/* There is one build of each grade, and the grade is its key. */
struct scene {
    struct known_routes *known;
    struct known_silo *silos;
    struct choice_server servers[SILOS_MAX + 1]; /* one for each silo, and then the fallback */
    uint16_t fallback;                           /* its index, which is also the number of silos */
    struct proxy_plan plan;
};

static uint32_t random_below(uint32_t bound)
{
    static uint64_t seed;
    seed = (seed == 0 ? suite_seed() : seed) * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(seed >> 33) % bound;
}

/* The first silos have the current build, and the others have the build of other_grade. The tracker hears all silos,
 * and all servers pass their checks. The silos' ids are random, and maxLoad is 2. */
static struct scene *scene_new(uint32_t current_count, uint32_t other_count, enum build_grade other_grade)
{
    struct scene *scene = calloc(1, sizeof *scene);
    QVT_ASSERT(scene != NULL);
    scene->fallback = (uint16_t)(current_count + other_count);
    scene->known = known_routes_new(scene->fallback);
    scene->known->count = scene->fallback;
    scene->known->max_load = 2;
    scene->silos = scene->known->silos;

    const uint32_t name = random_below(100000);
    for (uint32_t i = 0; i < scene->fallback; i++) {
        struct known_silo *silo = &scene->silos[i];
        snprintf(silo->id, sizeof silo->id, "%u-%04u", name, i);
        silo->incarnation = 1 + i;
        silo->grade = i < current_count ? GRADE_CURRENT : other_grade;
        silo->was_heard = true;
        scene->servers[i].silo = silo;
    }
    return scene;
}

static struct scene *scene_new_with_random_grades(uint32_t count)
{
    struct scene *scene = scene_new(count, 0, GRADE_CURRENT);
    for (uint32_t i = 0; i < count; i++) {
        scene->silos[i].grade = (enum build_grade)random_below(BUILDS);
    }
    return scene;
}

static void scene_free(struct scene *scene)
{
    free(scene->known);
    free(scene);
}

/* Gives each slot an owner, as the tracker does. The untried build gets so many slots, and the current one the rest. */
static void route_slots(struct scene *scene, uint32_t untried_slots)
{
    static const struct semver version = {.part = {1}};
    struct placement_build builds[BUILDS];
    for (uint32_t i = 0; i < BUILDS; i++) {
        builds[i] = (struct placement_build){.service = builds, .slot_order = 7, .trust = i};
    }
    builds[GRADE_UNTRIED].slots = builds[GRADE_CURRENT].first_rank = untried_slots;
    builds[GRADE_CURRENT].slots = SLOTS - untried_slots;

    static struct placement_candidate candidates[SILOS_MAX];
    for (uint32_t i = 0; i < scene->known->count; i++) {
        struct known_silo *silo = &scene->silos[i];
        silo->build = silo->grade;
        candidates[i] = (struct placement_candidate){.silo_id = qvt_slice_text(silo->id),
                                                     .version = &version,
                                                     .build = &builds[silo->grade],
                                                     .unhealthy = silo->is_unhealthy,
                                                     .status = silo->contact == CONTACT_HEARD ? SILO_STATUS_ACTIVE
                                                                                              : SILO_STATUS_DEAD};
    }

    struct routes *routes;
    const struct placement_query query = {.limit = 0};
    QVT_ASSERT(routes_new(&routes, &query, candidates, scene->known->count, NULL) == QVT_OK);
    for (uint32_t i = 0; i < SLOTS; i++) {
        const bool has_owner = routes->slots[i].count > 0;
        scene->known->slots[i].owner = has_owner ? routes->silos[routes->slots[i].silos[0]] : KNOWN_NO_SILO;
    }
    free(routes);
}

/* Returns how many slots list the server first. */
static uint32_t load_of(const struct proxy_plan *plan, uint32_t server)
{
    uint32_t load = 0;
    for (const struct plan_slot *slot = plan->slots; slot < plan->slots + SLOTS; slot++) {
        load += slot->count > 0 && slot->servers[0] == server;
    }
    return load;
}

/* The plan lives until the scene's next plan. */
static const struct proxy_plan *make_plan(struct scene *scene)
{
    struct proxy_plan *plan = &scene->plan;
    *plan = (struct proxy_plan){.has_pins = true, .server_count = scene->fallback + 1};

    for (uint16_t i = 0; i < scene->fallback; i++) {
        scene->servers[i].is_last_resort = known_silo_is_last_resort(scene->known, &scene->silos[i]);
    }
    starting_mark_servers(plan, scene->servers);
    choice_fill_slots(plan->slots, scene->known, scene->servers, plan->server_count);

    for (uint16_t i = 0; i < plan->server_count; i++) {
        plan->servers[i].has_slots = load_of(plan, i) > 0;
        plan->servers[i].build = i == scene->fallback ? BUILDS : scene->silos[i].build;
    }
    pins_plan(plan, scene->known, scene->servers);
    return plan;
}

/* ---- the order of a slot's servers ---- */

/* The order that the manual promises. Lower is better. The other builds follow the owner's by their grades. */
enum { COST_OWN_BUILD, COST_OTHER_BUILD, COST_FALLBACK = COST_OTHER_BUILD + BUILDS, COST_FAILING, COST_LAST_RESORT };

static uint32_t cost_of(const struct scene *scene, uint32_t slot, uint32_t server)
{
    if (scene->servers[server].is_last_resort) {
        return COST_LAST_RESORT;
    }
    if (scene->servers[server].is_failing) {
        return COST_FAILING;
    }
    if (server == scene->fallback) {
        return COST_FALLBACK;
    }

    const enum build_grade grade = scene->silos[server].grade;
    if (grade == scene->silos[scene->known->slots[slot].owner].grade) {
        return COST_OWN_BUILD;
    }
    return COST_OTHER_BUILD + (uint32_t)grade;
}

static uint16_t last_regular_server(const struct scene *scene, const struct plan_slot *slot)
{
    size_t place = slot->count - 1u;
    while (scene->servers[slot->servers[place]].is_last_resort) {
        place--;
    }
    return slot->servers[place];
}

static void slot_lists_its_owner_then_another_build_then_the_fallback(void)
{
    for (int round = 0; round < RANDOM_SCENES; round++) {
        struct scene *scene = scene_new_with_random_grades(round == 0 ? SILOS_MAX : 2 + random_below(40));
        scene->silos[0].grade = GRADE_CURRENT;
        scene->silos[1].grade = GRADE_UNTRIED;
        scene->silos[random_below(scene->known->count)].is_unhealthy = true;
        route_slots(scene, random_below(SLOTS + 1));

        const struct proxy_plan *plan = make_plan(scene);

        for (uint32_t number = 0; number < SLOTS; number++) {
            const struct plan_slot *slot = &plan->slots[number];
            EXPECT_COMPARE_FATAL(slot->count, >=, 3);
            EXPECT_EQUAL_FATAL(slot->servers[0], scene->known->slots[number].owner);
            EXPECT_COMPARE_FATAL(cost_of(scene, number, slot->servers[slot->count - 2]), >, COST_OWN_BUILD);
            EXPECT_EQUAL_FATAL(last_regular_server(scene, slot), scene->fallback);
            EXPECT_EQUAL_FATAL(slot->blamed, PLAN_NO_SERVER);
        }
        scene_free(scene);
    }
}

static void expect_cheapest_servers_first(const struct scene *scene, uint32_t number)
{
    const struct plan_slot *slot = &scene->plan.slots[number];
    EXPECT_COMPARE_FATAL(slot->count, >, 1);

    for (uint32_t server = 0; server <= scene->fallback; server++) {
        EXPECT_COMPARE_FATAL(cost_of(scene, number, slot->servers[0]), <=, cost_of(scene, number, server));
    }
    for (uint32_t place = 1; place < slot->count; place++) {
        const uint32_t earlier_cost = cost_of(scene, number, slot->servers[place - 1]);
        EXPECT_COMPARE_FATAL(earlier_cost, <=, cost_of(scene, number, slot->servers[place]));
    }
}

static void slot_gets_the_best_passing_server_and_blames_the_build_that_it_leaves(void)
{
    for (uint32_t round = 0; round < RANDOM_SCENES; round++) {
        struct scene *scene = scene_new_with_random_grades(1 + random_below(12));
        route_slots(scene, random_below(SLOTS + 1));
        for (uint32_t i = 0; i <= scene->fallback; i++) {
            scene->servers[i].is_failing = random_below(RANDOM_SCENES) <= round; /* more fail in each round */
        }

        const struct proxy_plan *plan = make_plan(scene);

        for (uint32_t number = 0; number < SLOTS; number++) {
            const uint32_t owner = scene->known->slots[number].owner, first = plan->slots[number].servers[0];
            expect_cheapest_servers_first(scene, number);
            if (!scene->servers[owner].is_failing) {
                EXPECT_EQUAL_FATAL(first, owner);
            }

            const uint32_t cost = cost_of(scene, number, first);
            const bool has_left_build = cost != COST_OWN_BUILD && cost != COST_FAILING;
            EXPECT_EQUAL_FATAL(plan->slots[number].blamed, has_left_build ? owner : PLAN_NO_SERVER);
        }
        scene_free(scene);
    }
}

static void slots_of_a_failing_silo_spread_over_the_others(void)
{
    struct scene *scene = scene_new(4, 0, GRADE_CURRENT);
    route_slots(scene, 0);
    const struct proxy_plan *plan = make_plan(scene);
    const uint32_t loads_before[] = {load_of(plan, 0), load_of(plan, 1), load_of(plan, 2)};

    scene->servers[3].is_failing = true;
    plan = make_plan(scene);

    EXPECT_EQUAL(load_of(plan, 3), 0);
    FOR_EACH_ROW(i, loads_before) {
        EXPECT_COMPARE(load_of(plan, (uint32_t)i), >, loads_before[i]);
    }
    scene_free(scene);
}

static void one_way_slot_lists_only_silos_that_read_its_schema(void)
{
    struct scene *scene = scene_new(1, 1, GRADE_UNTRIED);
    scene->silos[0].contact = CONTACT_EXPIRED;
    scene->silos[0].schema = state_schema_make(1, 1, 1);
    scene->silos[1].schema = state_schema_make(1, 2, 2);
    scene->servers[1].is_failing = true;
    route_slots(scene, 0);
    scene->known->is_one_way = true;
    scene->known->slots[5].schema = 2;

    const struct proxy_plan *plan = make_plan(scene);

    EXPECT_EQUAL(plan->slots[5].count, 1);
    EXPECT_EQUAL(plan->slots[5].servers[0], 1);

    EXPECT_EQUAL(plan->slots[6].count, 2);
    EXPECT_EQUAL(plan->slots[6].servers[0], 0);
    EXPECT_EQUAL(plan->slots[6].servers[1], 1);
    scene_free(scene);
}

static void slot_with_a_home_lists_only_its_holder(void)
{
    struct scene *scene = scene_new(3, 0, GRADE_CURRENT);
    scene->servers[1].is_failing = true;
    route_slots(scene, 0);
    scene->known->has_homes = true;
    scene->known->slots[0] = (struct known_slot){.owner = 1, .move = 9};
    scene->known->slots[1].owner = KNOWN_NO_SILO;

    const struct proxy_plan *plan = make_plan(scene);

    EXPECT_EQUAL(plan->slots[0].count, 1);
    EXPECT_EQUAL(plan->slots[0].servers[0], 1);
    EXPECT_EQUAL(plan->slots[0].move, 9);
    EXPECT_EQUAL(plan->slots[1].count, 0);
    scene_free(scene);
}

/* ---- silos whose leases have expired ---- */

static void expired_silo_takes_the_slots_of_a_rejected_build_within_max_load(void)
{
    static const struct {
        const char *label;
        double max_load;
        bool is_stale, do_others_fail;
        uint32_t load;
    } rows[] = {
        {"twice the load of one of 8 silos", .max_load = 2, .load = SLOTS / 4},
        {"maxLoad allows all slots", .max_load = 8, .load = SLOTS},
        {"a stale cache shows the silo as heard", .max_load = 8, .is_stale = true, .load = SLOTS},
        {"the rejected build fails its checks", .max_load = 2, .is_stale = true, .do_others_fail = true, .load = SLOTS},
    };

    FOR_EACH_ROW(i, rows) {
        suite_label_row(rows[i].label);
        struct scene *scene = scene_new(1, 8, GRADE_REJECTED);
        scene->silos[0].contact = CONTACT_EXPIRED;
        route_slots(scene, 0);

        scene->known->max_load = rows[i].max_load;
        scene->known->is_stale = rows[i].is_stale;
        scene->silos[0].contact = rows[i].is_stale ? CONTACT_HEARD : CONTACT_EXPIRED;
        for (uint32_t other = 1; other < scene->fallback; other++) {
            scene->servers[other].is_failing = rows[i].do_others_fail;
        }

        EXPECT_EQUAL(load_of(make_plan(scene), 0), rows[i].load);
        scene_free(scene);
    }
}

static void expired_silo_serves_only_if_the_heard_ones_would_exceed_max_load(void)
{
    static const struct {
        uint32_t heard_count, expired_load;
    } rows[] = {{0, SLOTS}, {1, 0}};

    FOR_EACH_ROW(i, rows) {
        struct scene *scene = scene_new(1 + rows[i].heard_count, 0, GRADE_CURRENT);
        scene->silos[0].contact = CONTACT_EXPIRED;
        route_slots(scene, 0);

        EXPECT_EQUAL(load_of(make_plan(scene), 0), rows[i].expired_load);
        scene_free(scene);
    }
}

static void expired_silos_share_the_load_only_if_this_proxy_has_heard_them(void)
{
    struct scene *scene = scene_new(3, 0, GRADE_CURRENT);
    scene->silos[0].contact = scene->silos[1].contact = CONTACT_EXPIRED;
    route_slots(scene, 0);

    const struct proxy_plan *plan = make_plan(scene);
    EXPECT_COMPARE(load_of(plan, 0), >, 0);
    EXPECT_COMPARE(load_of(plan, 1), >, 0);
    EXPECT_COMPARE(load_of(plan, 2), >, 0);

    scene->silos[0].was_heard = scene->silos[1].was_heard = false;
    plan = make_plan(scene);
    EXPECT_EQUAL(load_of(plan, 2), SLOTS);
    scene_free(scene);
}

/* ---- pins and testers ---- */

/* The indexes of the silos in scene_new_with_target. */
enum { CURRENT, TARGET_A, TARGET_B };

static struct scene *scene_new_with_target(uint32_t target_slots)
{
    struct scene *scene = scene_new(1, 2, GRADE_UNTRIED);
    route_slots(scene, target_slots);
    return scene;
}

static void pins_on_a_rejected_build_end_with_its_last_slot(void)
{
    static const struct {
        uint32_t target_slots;
        enum pin_rule pins;
    } rows[] = {{0, PINS_END}, {1, PINS_FOLLOW_BUILD}};

    FOR_EACH_ROW(i, rows) {
        struct scene *scene = scene_new_with_target(rows[i].target_slots);
        EXPECT_EQUAL(make_plan(scene)->servers[TARGET_A].pins, PINS_HOLD);

        scene->silos[TARGET_A].grade = scene->silos[TARGET_B].grade = GRADE_REJECTED;
        EXPECT_EQUAL(make_plan(scene)->servers[TARGET_A].pins, rows[i].pins);
        scene_free(scene);
    }
}

static void pins_follow_the_build_if_their_silo_cannot_read_a_one_way_slot(void)
{
    struct scene *scene = scene_new_with_target(100);
    scene->known->is_one_way = true;
    scene->known->slots[5].schema = 2;
    scene->silos[TARGET_A].schema = state_schema_make(1, 2, 2);

    const struct proxy_plan *plan = make_plan(scene);

    EXPECT_EQUAL(plan->servers[CURRENT].pins, PINS_FOLLOW_BUILD);
    EXPECT_EQUAL(plan->servers[TARGET_A].pins, PINS_HOLD);
    scene_free(scene);
}

static void failing_silo_keeps_its_pins_only_if_all_servers_fail(void)
{
    struct scene *scene = scene_new_with_target(100);
    scene->servers[CURRENT].is_failing = true;
    scene->servers[TARGET_A].is_failing = true;
    scene->servers[scene->fallback].is_failing = true;
    EXPECT_EQUAL(make_plan(scene)->servers[CURRENT].pins, PINS_END);

    scene->servers[TARGET_B].is_failing = true;
    EXPECT_EQUAL(make_plan(scene)->servers[CURRENT].pins, PINS_HOLD);
    scene_free(scene);
}

static void only_a_silent_silo_loses_its_slots_and_pins_if_all_checks_fail(void)
{
    struct scene *scene = scene_new_with_target(100);
    scene->known->rollout = (struct type_rollout){.number = 7, .target_key = GRADE_UNTRIED, .tester_token = "ab"};
    for (uint32_t i = 0; i <= scene->fallback; i++) {
        scene->servers[i].is_failing = true;
    }
    scene->servers[CURRENT].is_silent = true;

    const struct proxy_plan *plan = make_plan(scene);

    EXPECT_EQUAL(plan->servers[CURRENT].pins, PINS_END);
    EXPECT_EQUAL(plan->servers[TARGET_A].pins, PINS_HOLD);
    EXPECT_EQUAL(load_of(plan, TARGET_A) + load_of(plan, TARGET_B), SLOTS);
    EXPECT_EQUAL(plan->testers.count, 2);
    scene_free(scene);
}

static void target_for_testers_comes_after_the_fallback_even_if_it_owns_the_slots(void)
{
    struct scene *scene = scene_new_with_target(SLOTS);
    scene->silos[TARGET_A].incarnation = 8;
    scene->silos[TARGET_B].incarnation = 7;
    scene->known->rollout =
        (struct type_rollout){.number = 7, .target_key = GRADE_UNTRIED, .is_for_testers = true, .tester_token = "ab"};

    const struct proxy_plan *plan = make_plan(scene);

    EXPECT_EQUAL(load_of(plan, CURRENT), SLOTS);
    EXPECT_EQUAL(plan->slots[0].servers[1], scene->fallback);
    EXPECT_EQUAL(plan->slots[0].count, 4);

    EXPECT_EQUAL(plan->testers.count, 2);
    EXPECT_EQUAL(plan->testers.servers[0], TARGET_B); /* the older silo */
    EXPECT_EQUAL(plan->servers[TARGET_B].pins, PINS_FOLLOW_BUILD);
    scene_free(scene);
}

static void unproven_build_at_0_percent_serves_only_if_no_other_server_takes_connections(void)
{
    enum { OLD_SILOS = PLAN_PLACES + 2, OTHER = OLD_SILOS };
    static const struct {
        const char *label;
        enum build_grade grade;
        bool is_silent, is_unreachable, serves;
    } rows[] = {
        {"the old build is slow", GRADE_UNTRIED, .serves = false},
        {"the old build hangs", GRADE_UNTRIED, .is_silent = true},
        {"the old build is slow after a failed trial", GRADE_REJECTED, .serves = false},
        {"the old build is dead", GRADE_UNTRIED, .is_silent = true, .is_unreachable = true, .serves = true},
        {"a standby is no last resort", GRADE_PROVEN, .serves = true},
    };

    FOR_EACH_ROW(i, rows) {
        suite_label_row(rows[i].label);
        struct scene *scene = scene_new(OLD_SILOS, 1, rows[i].grade);
        route_slots(scene, 0);
        for (uint32_t server = 0; server <= scene->fallback; server++) {
            if (server != OTHER) {
                scene->servers[server].is_failing = true;
                scene->servers[server].is_silent = rows[i].is_silent;
                scene->servers[server].is_unreachable = rows[i].is_unreachable;
            }
        }

        const struct proxy_plan *plan = make_plan(scene);

        EXPECT_EQUAL(plan->slots[0].servers[rows[i].serves ? 0 : PLAN_PLACES - 1], OTHER);
        EXPECT_EQUAL(plan->servers[0].is_taken_out, rows[i].serves);
        EXPECT_EQUAL(plan->servers[0].pins, rows[i].serves ? PINS_END : PINS_HOLD);
        scene_free(scene);
    }
}

/* ---- silos that are starting ---- */

static void starting_silo_gets_no_slot_no_pin_and_no_blame(void)
{
    struct scene *scene = scene_new_with_target(SLOTS);
    scene->servers[TARGET_A].is_new = scene->servers[TARGET_B].is_new = true;
    scene->servers[TARGET_A].is_failing = scene->servers[scene->fallback].is_failing = true;

    const struct proxy_plan *plan = make_plan(scene);
    EXPECT_EQUAL(plan->servers[TARGET_B].pins, PINS_END);
    EXPECT_EQUAL(load_of(plan, CURRENT), SLOTS);
    for (uint32_t number = 0; number < SLOTS; number++) {
        EXPECT_EQUAL_FATAL(plan->slots[number].blamed, PLAN_NO_SERVER);
    }

    scene->servers[TARGET_B].is_new = false;
    plan = make_plan(scene);
    EXPECT_EQUAL(plan->servers[TARGET_B].pins, PINS_HOLD);
    EXPECT_EQUAL(load_of(plan, TARGET_B), SLOTS);
    scene_free(scene);
}

static void new_silos_serve_if_no_other_server_passes(void)
{
    struct scene *scene = scene_new_with_target(SLOTS);
    scene->servers[TARGET_A].is_new = scene->servers[TARGET_B].is_new = true;
    scene->servers[CURRENT].is_failing = scene->servers[scene->fallback].is_failing = true;

    const struct proxy_plan *plan = make_plan(scene);

    CU_ASSERT_FALSE(scene->servers[TARGET_A].is_starting);
    EXPECT_EQUAL(load_of(plan, TARGET_A) + load_of(plan, TARGET_B), SLOTS);
    scene_free(scene);
}

static void failing_silo_keeps_its_slots_and_pins_if_the_others_are_unchecked(void)
{
    struct scene *scene = scene_new_with_target(100);
    scene->servers[TARGET_A].is_new = scene->servers[TARGET_B].is_new = true;
    scene->servers[CURRENT].is_failing = scene->servers[scene->fallback].is_failing = true;

    const struct proxy_plan *plan = make_plan(scene);

    EXPECT_EQUAL(plan->servers[CURRENT].pins, PINS_HOLD);
    EXPECT_EQUAL(load_of(plan, CURRENT), SLOTS - 100);
    scene_free(scene);
}

static void closed_silo_serves_for_starting_ones_only_if_the_last_plan_routed_to_it(void)
{
    static const struct {
        bool was_routed;
        uint32_t load;
    } rows[] = {{false, 0}, {true, SLOTS}};

    FOR_EACH_ROW(i, rows) {
        struct scene *scene = scene_new_with_target(SLOTS);
        scene->servers[TARGET_A].is_new = scene->servers[TARGET_B].is_new = true;
        scene->servers[scene->fallback].is_failing = true;
        scene->silos[CURRENT].is_closed = true;
        scene->servers[CURRENT].was_routed = rows[i].was_routed;

        EXPECT_EQUAL(load_of(make_plan(scene), CURRENT), rows[i].load);
        scene_free(scene);
    }
}

/* An incarnation is the wall time of the silo's registration. The roster has known the silo since its time 0. */
static void silo_is_new_until_either_clock_shows_five_minutes(void)
{
    static const struct roster_entry entry = {.incarnation = 7, .health = HEALTH_FAILING};
    const struct known_silo silo = {.incarnation = 7};

    CU_ASSERT_TRUE(starting_is_new(&silo, &entry, 299999, 6 + SILO_START_MAX_US));
    CU_ASSERT_FALSE(starting_is_new(&silo, NULL, 0, 7 + SILO_START_MAX_US));
    CU_ASSERT_FALSE(starting_is_new(&silo, &entry, 300000, 0));
}

static void silo_is_new_until_its_own_incarnation_has_passed_a_check(void)
{
    static const struct roster_entry entry = {.incarnation = 7, .health = HEALTH_FAILING, .has_passed = true};
    const struct known_silo same = {.incarnation = 7}, restarted = {.incarnation = 8};

    CU_ASSERT_FALSE(starting_is_new(&same, &entry, 0, 8));
    CU_ASSERT_TRUE(starting_is_new(&restarted, &entry, 0, 8));
}

SUITE_MAIN("proxy/choice", SUITE_CASE(slot_lists_its_owner_then_another_build_then_the_fallback),
           SUITE_CASE(slot_gets_the_best_passing_server_and_blames_the_build_that_it_leaves),
           SUITE_CASE(slots_of_a_failing_silo_spread_over_the_others),
           SUITE_CASE(one_way_slot_lists_only_silos_that_read_its_schema),
           SUITE_CASE(slot_with_a_home_lists_only_its_holder),
           SUITE_CASE(expired_silo_takes_the_slots_of_a_rejected_build_within_max_load),
           SUITE_CASE(expired_silo_serves_only_if_the_heard_ones_would_exceed_max_load),
           SUITE_CASE(expired_silos_share_the_load_only_if_this_proxy_has_heard_them),
           SUITE_CASE(pins_on_a_rejected_build_end_with_its_last_slot),
           SUITE_CASE(pins_follow_the_build_if_their_silo_cannot_read_a_one_way_slot),
           SUITE_CASE(failing_silo_keeps_its_pins_only_if_all_servers_fail),
           SUITE_CASE(only_a_silent_silo_loses_its_slots_and_pins_if_all_checks_fail),
           SUITE_CASE(target_for_testers_comes_after_the_fallback_even_if_it_owns_the_slots),
           SUITE_CASE(unproven_build_at_0_percent_serves_only_if_no_other_server_takes_connections),
           SUITE_CASE(starting_silo_gets_no_slot_no_pin_and_no_blame),
           SUITE_CASE(new_silos_serve_if_no_other_server_passes),
           SUITE_CASE(failing_silo_keeps_its_slots_and_pins_if_the_others_are_unchecked),
           SUITE_CASE(closed_silo_serves_for_starting_ones_only_if_the_last_plan_routed_to_it),
           SUITE_CASE(silo_is_new_until_either_clock_shows_five_minutes),
           SUITE_CASE(silo_is_new_until_its_own_incarnation_has_passed_a_check))
