/* How routes spread the slots over silos. */
#include "rules/routes.h"

#include <stdio.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "rules/placement_request.h"
#include "tests/support/suite.h"
#include "tests/unit/rules/scene.h"

enum { SILOS_MAX = 3000 };

static char ids[SILOS_MAX][16];
static struct placement_candidate silos[SILOS_MAX];
static struct semver old_version, new_version;

/* All silos have the old version. */
static void given_silos(void)
{
    old_version = given_version("1.0.0");
    new_version = given_version("2.0.0");
    for (unsigned i = 0; i < SILOS_MAX; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "orders-%u", i);
        silos[i] = (struct placement_candidate){
            .silo_id = qvt_slice_text(ids[i]), .version = &old_version, .status = SILO_STATUS_ACTIVE};
    }
}

static struct routes *route(uint32_t count, const struct placement_state *state, const struct route_home *homes)
{
    struct routes *routes = NULL;
    EXPECT_EQUAL_FATAL(routes_new(&routes, &(struct placement_query){.state = state}, silos, count, homes), QVT_OK);
    return routes;
}

/* The index in `silos`. */
static uint32_t silo_at(const struct routes *routes, uint32_t slot, uint32_t place)
{
    EXPECT_COMPARE_FATAL(place, <, routes->slots[slot].count);
    return routes->silos[routes->slots[slot].silos[place]];
}

static void equal_silos_get_about_equal_shares(void)
{
    given_silos();
    for (uint32_t count = 1; count <= 16; count++) {
        struct routes *routes = route(count, NULL, NULL);
        uint32_t shares[16] = {0};
        for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
            shares[silo_at(routes, slot, 0)]++;
            EXPECT_EQUAL(routes->slots[slot].count, count < ROUTE_SILOS_MAX ? count : ROUTE_SILOS_MAX);
        }

        for (uint32_t i = 0; i < count; i++) {
            /* Within three standard deviations of a random choice. */
            const double mean = (double)ROLLOUT_SLOTS / count, off = shares[i] - mean;
            EXPECT_COMPARE(off * off, <=, 9 * mean);
        }
        free(routes);
    }
}

static void only_the_slots_of_a_silo_that_leaves_change_and_they_go_to_their_second_silo(void)
{
    given_silos();
    struct routes *before = route(20, NULL, NULL);
    silos[7].scheduling = SCHEDULING_DRAINING;
    struct routes *after = route(20, NULL, NULL);

    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        EXPECT_EQUAL(silo_at(after, slot, 0), silo_at(before, slot, silo_at(before, slot, 0) == 7 ? 1 : 0));
    }
    free(before);
    free(after);
}

static void the_order_of_the_candidates_does_not_matter(void)
{
    given_silos();
    struct routes *before = route(SILOS_MAX, NULL, NULL);
    for (uint32_t i = 0; i < SILOS_MAX; i++) {
        silos[i].silo_id = qvt_slice_text(ids[SILOS_MAX - 1 - i]);
    }
    struct routes *after = route(SILOS_MAX, NULL, NULL);

    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        EXPECT_EQUAL(silo_at(after, slot, 0), SILOS_MAX - 1 - silo_at(before, slot, 0));
    }
    free(before);
    free(after);
}

static void an_unhealthy_silo_is_last_in_every_route(void)
{
    given_silos();
    silos[0].unhealthy = true;
    struct routes *routes = route(3, NULL, NULL);
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        EXPECT_EQUAL(silo_at(routes, slot, 2), 0);
    }
    free(routes);
}

static void each_slot_of_a_rollout_has_silos_of_its_version_however_many_there_are(void)
{
    given_silos();
    const struct placement_state state = {
        .current = &old_version, .target = &new_version, .rollout = 1, .basis_points = 5000};
    for (uint32_t i = 0; i < SILOS_MAX; i += 2) {
        silos[i].version = &new_version;
    }

    struct routes *routes = route(SILOS_MAX, &state, NULL);
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        for (uint32_t place = 0; place < ROUTE_SILOS_MAX; place++) {
            CU_ASSERT_PTR_EQUAL(silos[silo_at(routes, slot, place)].version, placement_version_of_slot(&state, slot));
        }
    }
    free(routes);
}

static void a_slot_with_a_home_is_routed_only_to_its_living_holder(void)
{
    static struct route_home homes[ROLLOUT_SLOTS] = {{0, true}, {1, false}, {2, false}};
    given_silos();
    silos[0].scheduling = SCHEDULING_DRAINING;
    silos[1].status = SILO_STATUS_DEAD;

    struct routes *routes = route(2, NULL, homes);
    CU_ASSERT(routes->slots[0].is_moving);
    EXPECT_EQUAL(routes->slots[0].count, 1);
    EXPECT_EQUAL(silo_at(routes, 0, 0), 0);

    for (uint32_t slot = 1; slot <= 2; slot++) {
        EXPECT_EQUAL(routes->slots[slot].count, 0);
        EXPECT_EQUAL(routes->slots[slot].empty, EMPTY_REASON_NO_HOME);
    }
    free(routes);
}

static void a_displaced_holder_gets_no_route_but_a_suspect_one_that_drains_does(void)
{
    static struct route_home homes[ROLLOUT_SLOTS] = {{0, false}, {1, false}};
    given_silos();
    silos[0].scheduling = silos[1].scheduling = SCHEDULING_DRAINING;
    silos[0].suspect = silos[1].suspect = true;
    silos[0].is_displaced = true;

    struct routes *routes = route(2, NULL, homes);
    EXPECT_EQUAL(routes->slots[0].count, 0);
    EXPECT_EQUAL(routes->slots[0].empty, EMPTY_REASON_NO_HOME);
    EXPECT_EQUAL(routes->slots[1].count, 1);
    free(routes);
}

static void the_pick_of_a_slot_is_its_route(void)
{
    static const uint32_t counts[] = {0, 1, 3, 8, 9, 100, 1100};
    static uint32_t order[SILOS_MAX];
    static enum proto_drop_reason drops[SILOS_MAX];
    const struct placement_state state = {
        .current = &old_version, .target = &new_version, .basis_points = 3000, .rollout = 7};
    given_silos();
    for (uint32_t i = 0; i < 30; i++) {
        silos[i].version = i % 3 == 1 ? &new_version : &old_version;
        silos[i].unhealthy = i % 4 == 2;
    }

    FOR_EACH_ROW(i, counts) {
        struct routes *routes = route(counts[i], &state, NULL);
        for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
            uint32_t chosen;
            enum proto_empty_reason empty;
            struct placement_query query = {.state = &state};
            placement_ask_for_slot(&query, slot);

            const bool is_other = routes_pick(&query, silos, counts[i], order, drops, &chosen, &empty);
            EXPECT_EQUAL_FATAL(chosen, routes->slots[slot].count);
            EXPECT_EQUAL(empty, routes->slots[slot].empty);
            EXPECT_EQUAL(is_other, routes->slots[slot].is_other_version);
            for (uint32_t place = 0; place < chosen; place++) {
                EXPECT_EQUAL_FATAL(order[place], silo_at(routes, slot, place));
            }
        }
        free(routes);
    }
}

SUITE_MAIN("rules/routes", SUITE_CASE(the_pick_of_a_slot_is_its_route), SUITE_CASE(equal_silos_get_about_equal_shares),
           SUITE_CASE(only_the_slots_of_a_silo_that_leaves_change_and_they_go_to_their_second_silo),
           SUITE_CASE(the_order_of_the_candidates_does_not_matter),
           SUITE_CASE(an_unhealthy_silo_is_last_in_every_route),
           SUITE_CASE(each_slot_of_a_rollout_has_silos_of_its_version_however_many_there_are),
           SUITE_CASE(a_slot_with_a_home_is_routed_only_to_its_living_holder),
           SUITE_CASE(a_displaced_holder_gets_no_route_but_a_suspect_one_that_drains_does))
