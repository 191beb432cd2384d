/* The proxy's choice of a silo, for random services. */
#include "client/qvtctl/proxy/pins.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "client/qvtctl/proxy/starting.h"
#include "rules/routes.h"
#include "tests/support/suite.h"

enum { SILOS_MAX = 1000, SLOTS = QVT_ROUTES_SLOTS, SCENES = 60, BUILDS = GRADE_REJECTED + 1 };

static struct known_routes *known;
static struct choice_server servers[SILOS_MAX + 1]; /* as known->silos, and then the fallback */
static struct plan_slot slots[SLOTS];
static uint64_t seed;

static uint32_t pick(uint32_t count)
{
    seed = (seed == 0 ? suite_seed() : seed) * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(seed >> 33) % count;
}

/* There is one build of each grade. */
static void begin(uint32_t count)
{
    const uint32_t name = pick(100000);
    free(known);
    known = known_routes_new(count);
    known->count = count;
    known->max_load = 2;
    for (uint32_t i = 0; i < count; i++) {
        struct known_silo *silo = &known->silos[i];
        snprintf(silo->id, sizeof silo->id, "%u-%04u", name, i);
        silo->grade = (enum build_grade)pick(BUILDS);
        silo->was_heard = true;
        servers[i] = (struct choice_server){.silo = silo};
    }
    servers[count] = (struct choice_server){.silo = NULL};
}

/* Takes the owners from the routes. The untried build has so many slots, and the current one has the others. */
static void route(uint32_t share)
{
    static struct placement_candidate candidates[SILOS_MAX];
    static const struct semver version = {.part = {1}};
    static struct placement_build builds[BUILDS];
    struct routes *routes;
    for (uint32_t i = 0; i < BUILDS; i++) {
        builds[i] = (struct placement_build){.service = builds, .slot_order = 7, .trust = i};
    }
    builds[GRADE_UNTRIED].slots = builds[GRADE_CURRENT].first_rank = share;
    builds[GRADE_CURRENT].slots = SLOTS - share;
    for (uint32_t i = 0; i < known->count; i++) {
        struct known_silo *silo = &known->silos[i];
        silo->build = silo->grade;
        candidates[i] = (struct placement_candidate){.silo_id = qvt_slice_text(silo->id),
                                                     .version = &version,
                                                     .build = &builds[silo->grade],
                                                     .unhealthy = silo->is_unhealthy,
                                                     .status = silo->contact == CONTACT_HEARD ? SILO_STATUS_ACTIVE
                                                                                              : SILO_STATUS_DEAD};
    }
    if (routes_new(&routes, &(struct placement_question){.limit = 0}, candidates, known->count, NULL) != QVT_OK) {
        abort();
    }
    for (uint32_t i = 0; i < SLOTS; i++) {
        known->slots[i].owner = routes->slots[i].count == 0 ? KNOWN_NO_SILO : routes->silos[routes->slots[i].silos[0]];
    }
    free(routes);
}

static void choose(void)
{
    choice_fill_slots(slots, known, servers, (uint16_t)(known->count + 1));
}

static uint32_t load_of(uint32_t server)
{
    uint32_t load = 0;
    for (uint32_t i = 0; i < SLOTS; i++) {
        load += slots[i].count > 0 && slots[i].servers[0] == server;
    }
    return load;
}

/* The order that the manual promises. Lower is better. */
static uint32_t cost_of(uint32_t slot, uint32_t server)
{
    if (servers[server].is_failing || server == known->count) {
        return servers[server].is_failing ? BUILDS + 2 : BUILDS + 1;
    }
    const enum build_grade grade = known->silos[server].grade;
    return grade == known->silos[known->slots[slot].owner].grade ? 0 : 1 + grade;
}

static void while_all_is_well_a_slot_follows_its_route_and_lists_another_build_and_the_fallback(void)
{
    for (int scene = 0; scene < SCENES; scene++) {
        begin(scene == 0 ? SILOS_MAX : 2 + pick(40));
        known->silos[0].grade = GRADE_CURRENT;
        known->silos[1].grade = GRADE_UNTRIED;
        known->silos[pick(known->count)].is_unhealthy = true;
        route(pick(SLOTS + 1));
        choose();
        for (uint32_t i = 0; i < SLOTS; i++) {
            EXPECT_COMPARE_FATAL(slots[i].count, >=, 3);
            EXPECT_EQUAL_FATAL(slots[i].servers[0], known->slots[i].owner);
            EXPECT_EQUAL_FATAL(slots[i].blamed, PLAN_NO_SERVER);
            EXPECT_COMPARE_FATAL(cost_of(i, slots[i].servers[slots[i].count - 2]), >, 0);
            EXPECT_EQUAL_FATAL(slots[i].servers[slots[i].count - 1], known->count);
        }
    }
}

static void a_slot_gets_the_best_server_that_answers_and_blames_the_build_that_it_leaves(void)
{
    for (uint32_t scene = 0; scene < SCENES; scene++) {
        begin(1 + pick(12));
        route(pick(SLOTS + 1));
        for (uint32_t i = 0; i <= known->count; i++) {
            servers[i].is_failing = pick(SCENES) <= scene;
        }
        choose();
        for (uint32_t i = 0; i < SLOTS; i++) {
            const uint32_t owner = known->slots[i].owner, cost = cost_of(i, slots[i].servers[0]);
            EXPECT_COMPARE_FATAL(slots[i].count, >, 1);
            CU_ASSERT_FATAL((servers[owner].is_failing || slots[i].servers[0] == owner));
            EXPECT_EQUAL_FATAL(slots[i].blamed, (cost > 0 && cost < BUILDS + 2 ? owner : PLAN_NO_SERVER));
            for (uint32_t other = 0; other <= known->count; other++) {
                EXPECT_COMPARE_FATAL(cost, <=, cost_of(i, other));
            }
            for (uint32_t place = 1; place < slots[i].count; place++) {
                EXPECT_COMPARE_FATAL(cost_of(i, slots[i].servers[place - 1]), <=, cost_of(i, slots[i].servers[place]));
            }
        }
    }
}

/* The first silos are expired and current. The others are heard, and have this grade. */
static void begin_with_lost(uint32_t lost, uint32_t heard, enum build_grade grade)
{
    begin(lost + heard);
    for (uint32_t i = 0; i < known->count; i++) {
        known->silos[i].grade = i < lost ? GRADE_CURRENT : grade;
        known->silos[i].contact = i < lost ? CONTACT_EXPIRED : CONTACT_HEARD;
    }
    route(0);
    choose();
}

static void the_slots_of_a_failing_silo_spread_over_the_others(void)
{
    begin_with_lost(0, 4, GRADE_CURRENT);
    const uint32_t before[] = {load_of(0), load_of(1), load_of(2)};
    servers[3].is_failing = true;
    choose();
    EXPECT_COMPARE(load_of(0), >, before[0]);
    EXPECT_COMPARE(load_of(1), >, before[1]);
    EXPECT_COMPARE(load_of(2), >, before[2]);
    EXPECT_EQUAL(load_of(3), 0);
}

static void a_lost_silo_takes_the_slots_of_a_rejected_build_within_max_load(void)
{
    begin_with_lost(1, 8, GRADE_REJECTED);
    EXPECT_EQUAL(load_of(0), SLOTS / 4);
    known->max_load = 8;
    choose();
    EXPECT_EQUAL(load_of(0), SLOTS);
    known->silos[0].contact = CONTACT_HEARD; /* so the cache shows a missing silo for one lease time */
    known->is_stale = true;
    choose();
    EXPECT_EQUAL(load_of(0), SLOTS);
    known->max_load = 2;
    for (uint32_t i = 1; i < known->count; i++) {
        servers[i].is_failing = true;
    }
    choose();
    EXPECT_EQUAL(load_of(0), SLOTS);
}

static void lost_silos_serve_if_the_heard_ones_are_too_few(void)
{
    begin_with_lost(1, 0, GRADE_CURRENT);
    EXPECT_EQUAL(load_of(0), SLOTS);
    begin_with_lost(1, 1, GRADE_CURRENT);
    EXPECT_EQUAL(load_of(0), 0);
    begin_with_lost(2, 1, GRADE_CURRENT);
    EXPECT_COMPARE(load_of(0), >, 0);
    EXPECT_COMPARE(load_of(1), >, 0);
    EXPECT_COMPARE(load_of(2), >, 0);
    known->silos[0].was_heard = known->silos[1].was_heard = false;
    choose();
    EXPECT_EQUAL(load_of(2), SLOTS);
}

static void a_one_way_slot_lists_only_silos_that_read_its_states(void)
{
    begin_with_lost(1, 1, GRADE_UNTRIED);
    known->is_one_way = servers[1].is_failing = true;
    known->silos[0].schema = state_schema_make(1, 1, 1);
    known->silos[1].schema = state_schema_make(1, 2, 2);
    known->slots[5].schema = 2;
    choose();
    EXPECT_EQUAL(slots[5].count, 1);
    EXPECT_EQUAL(slots[5].servers[0], 1);
    EXPECT_EQUAL(slots[6].count, 2);
    EXPECT_EQUAL(slots[6].servers[0], 0);
    EXPECT_EQUAL(slots[6].servers[1], 1);
}

static void a_slot_with_a_home_lists_only_its_holder(void)
{
    begin_with_lost(0, 3, GRADE_CURRENT);
    known->has_homes = servers[1].is_failing = true;
    known->slots[0] = (struct known_slot){.owner = 1, .move = 9};
    known->slots[1].owner = KNOWN_NO_SILO;
    choose();
    EXPECT_EQUAL(slots[0].count, 1);
    EXPECT_EQUAL(slots[0].servers[0], 1);
    EXPECT_EQUAL(slots[0].move, 9);
    EXPECT_EQUAL(slots[1].count, 0);
}

static const struct proxy_plan *plan_pins(void)
{
    static struct proxy_plan plan;
    choose();
    plan = (struct proxy_plan){.has_pins = true, .server_count = (uint16_t)(known->count + 1)};
    for (uint32_t i = 0; i <= known->count; i++) {
        plan.servers[i] = (struct plan_server){.has_slots = load_of(i) > 0,
                                               .build = i < known->count ? known->silos[i].build : BUILDS};
    }
    pins_plan(&plan, known, servers);
    return &plan;
}

/* Silo 0 has the current build, and the two others have the target. Silo 2 is the oldest. */
static void begin_with_target(uint32_t share)
{
    begin(3);
    for (uint32_t i = 0; i < 3; i++) {
        known->silos[i].grade = i == 0 ? GRADE_CURRENT : GRADE_UNTRIED;
        known->silos[i].incarnation = 9 - i;
    }
    route(share);
}

static void pins_on_a_rejected_build_end_with_its_slots(void)
{
    for (uint32_t share = 0; share <= 1; share++) {
        begin_with_target(share);
        EXPECT_EQUAL(plan_pins()->servers[1].pins, PINS_HOLD);
        known->silos[1].grade = known->silos[2].grade = GRADE_REJECTED;
        EXPECT_EQUAL(plan_pins()->servers[1].pins, (share == 0 ? PINS_END : PINS_FOLLOW_BUILD));
    }
}

static void a_pin_does_not_lead_a_one_way_slot_to_a_silo_that_cannot_read_it(void)
{
    begin_with_target(100);
    known->is_one_way = true;
    known->slots[5].schema = 2;
    known->silos[1].schema = state_schema_make(1, 2, 2);
    EXPECT_EQUAL(plan_pins()->servers[0].pins, PINS_FOLLOW_BUILD);
    EXPECT_EQUAL(plan_pins()->servers[1].pins, PINS_HOLD);
}

static void a_failing_silo_keeps_its_pins_only_if_all_fail(void)
{
    begin_with_target(100);
    servers[0].is_failing = servers[1].is_failing = servers[3].is_failing = true;
    EXPECT_EQUAL(plan_pins()->servers[0].pins, PINS_END);
    servers[2].is_failing = true;
    EXPECT_EQUAL(plan_pins()->servers[0].pins, PINS_HOLD);
}

static void a_target_for_testers_gets_visitors_last_even_if_it_has_their_slots(void)
{
    begin_with_target(SLOTS);
    known->rollout =
        (struct type_rollout){.number = 7, .target_key = GRADE_UNTRIED, .is_for_testers = true, .tester_token = "ab"};
    const struct proxy_plan *plan = plan_pins();
    EXPECT_EQUAL(load_of(0), SLOTS);
    EXPECT_EQUAL(slots[0].servers[1], 3);
    EXPECT_EQUAL(slots[0].count, 4);
    EXPECT_EQUAL(plan->testers.count, 2);
    EXPECT_EQUAL(plan->testers.servers[0], 2);
    EXPECT_EQUAL(plan->servers[2].pins, PINS_FOLLOW_BUILD);
}

/* Silo 0 is current. Silos 1 and 2 are new, and own all slots. The fallback fails. */
static void begin_with_new_silos(void)
{
    begin_with_target(SLOTS);
    servers[1].is_new = servers[2].is_new = servers[3].is_failing = true;
}

static const struct proxy_plan *plan_starts(void)
{
    static struct proxy_plan plan;
    plan.server_count = (uint16_t)(known->count + 1);
    starting_mark_servers(&plan, servers);
    return plan_pins();
}

static void a_starting_silo_gets_no_slot_no_pin_and_no_blame(void)
{
    begin_with_new_silos();
    servers[1].is_failing = true;
    EXPECT_EQUAL(plan_starts()->servers[2].pins, PINS_END);
    EXPECT_EQUAL(load_of(0), SLOTS);
    for (uint32_t i = 0; i < SLOTS; i++) {
        EXPECT_EQUAL_FATAL(slots[i].blamed, PLAN_NO_SERVER);
    }

    servers[2].is_new = false;
    EXPECT_EQUAL(plan_starts()->servers[2].pins, PINS_HOLD);
    EXPECT_EQUAL(load_of(2), SLOTS);
}

static void new_silos_serve_if_no_other_server_passes(void)
{
    begin_with_new_silos();
    servers[0].is_failing = true;
    (void)plan_starts();
    CU_ASSERT_FALSE(servers[1].is_starting);
    EXPECT_EQUAL(load_of(1) + load_of(2), SLOTS);
}

static void an_unchecked_silo_takes_no_users_from_silos_that_all_fail(void)
{
    begin_with_target(100);
    servers[0].is_failing = servers[3].is_failing = true;
    servers[1].is_new = servers[2].is_new = true;
    EXPECT_EQUAL(plan_starts()->servers[0].pins, PINS_HOLD);
    EXPECT_EQUAL(load_of(0), SLOTS - 100);
}

static void if_all_checks_fail_only_a_silent_silo_loses_its_users(void)
{
    begin_with_target(100);
    known->rollout = (struct type_rollout){.number = 7, .target_key = GRADE_UNTRIED, .tester_token = "ab"};
    for (uint32_t i = 0; i <= known->count; i++) {
        servers[i].is_failing = true;
    }
    servers[0].is_silent = true;

    const struct proxy_plan *plan = plan_starts();
    EXPECT_EQUAL(plan->servers[0].pins, PINS_END);
    EXPECT_EQUAL(load_of(1) + load_of(2), SLOTS);
    EXPECT_EQUAL(plan->servers[1].pins, PINS_HOLD);
    EXPECT_EQUAL(plan->testers.count, 2);
}

static void a_closed_silo_stands_in_only_if_it_still_gets_requests(void)
{
    begin_with_new_silos();
    known->silos[0].is_closed = true;
    (void)plan_starts();
    EXPECT_EQUAL(load_of(0), 0);

    servers[0].was_routed = true;
    (void)plan_starts();
    EXPECT_EQUAL(load_of(0), SLOTS);
}

static void a_silo_is_new_until_it_passes_or_either_clock_shows_five_minutes(void)
{
    static struct roster_entry entry = {.incarnation = 7, .health = HEALTH_FAILING};
    struct known_silo silo = {.incarnation = 7};
    CU_ASSERT(starting_is_new(&silo, &entry, 299999, 6 + SILO_START_MAX_US));
    CU_ASSERT(!starting_is_new(&silo, NULL, 0, 7 + SILO_START_MAX_US));
    CU_ASSERT(!starting_is_new(&silo, &entry, 300000, 0));

    entry.has_passed = true;
    CU_ASSERT(!starting_is_new(&silo, &entry, 0, 8));
    silo.incarnation++;
    CU_ASSERT(starting_is_new(&silo, &entry, 0, 8));
}

SUITE_MAIN("proxy/choice",
           SUITE_CASE(while_all_is_well_a_slot_follows_its_route_and_lists_another_build_and_the_fallback),
           SUITE_CASE(a_slot_gets_the_best_server_that_answers_and_blames_the_build_that_it_leaves),
           SUITE_CASE(the_slots_of_a_failing_silo_spread_over_the_others),
           SUITE_CASE(a_lost_silo_takes_the_slots_of_a_rejected_build_within_max_load),
           SUITE_CASE(lost_silos_serve_if_the_heard_ones_are_too_few),
           SUITE_CASE(a_one_way_slot_lists_only_silos_that_read_its_states),
           SUITE_CASE(a_slot_with_a_home_lists_only_its_holder),
           SUITE_CASE(pins_on_a_rejected_build_end_with_its_slots),
           SUITE_CASE(a_pin_does_not_lead_a_one_way_slot_to_a_silo_that_cannot_read_it),
           SUITE_CASE(a_starting_silo_gets_no_slot_no_pin_and_no_blame),
           SUITE_CASE(new_silos_serve_if_no_other_server_passes),
           SUITE_CASE(an_unchecked_silo_takes_no_users_from_silos_that_all_fail),
           SUITE_CASE(if_all_checks_fail_only_a_silent_silo_loses_its_users),
           SUITE_CASE(a_closed_silo_stands_in_only_if_it_still_gets_requests),
           SUITE_CASE(a_silo_is_new_until_it_passes_or_either_clock_shows_five_minutes),
           SUITE_CASE(a_failing_silo_keeps_its_pins_only_if_all_fail),
           SUITE_CASE(a_target_for_testers_gets_visitors_last_even_if_it_has_their_slots))
