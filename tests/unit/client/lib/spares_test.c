/* Which silos may stand in for a new build. */
#include "client/lib/cache/spares.h"

#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "client/lib/cache/type_table.h"
#include "tests/support/suite.h"

enum { OLD, NEW, REJECTED, SILOS };

static struct cached_service service;
static struct placement_build builds[SILOS];
static struct placement_candidate silos[SILOS];
static struct host_list hosts;

static void begin(void)
{
    service.may_be_one_way = false;
    builds[OLD] = (struct placement_build){&service, .standing = STANDING_PROVEN};
    builds[NEW] = (struct placement_build){&service, .slots = 1024, .standing = STANDING_UNTRIED, .is_target = true};
    builds[REJECTED] = (struct placement_build){&service, .standing = STANDING_REJECTED};

    for (size_t i = 0; i < SILOS; i++) {
        silos[i] = (struct placement_candidate){.build = &builds[i], .status = SILO_STATUS_ACTIVE};
    }
    hosts = (struct host_list){.candidates = silos, .count = SILOS};
}

/* A bit for each silo that is a spare. */
static unsigned find_spares(void)
{
    unsigned spares = 0;
    EXPECT_EQUAL(spares_add(&hosts), QVT_OK);
    for (unsigned i = 0; hosts.spares != NULL && i < SILOS; i++) {
        spares |= (unsigned)(hosts.spares[i].status == SILO_STATUS_ACTIVE) << i;
    }

    free(hosts.spares);
    hosts.spares = NULL;
    return spares;
}

/* ---- the tests ---- */

static void only_proven_builds_stand_in_for_the_target(void)
{
    begin();
    EXPECT_EQUAL(find_spares(), 1u << OLD);

    builds[NEW].standing = STANDING_PROVEN;
    EXPECT_EQUAL(find_spares(), 1u << OLD);
}

static void without_a_rollout_only_an_overflow_has_spares(void)
{
    begin();
    builds[NEW] = builds[REJECTED];
    EXPECT_EQUAL(find_spares(), 0);

    builds[REJECTED].slots = 100;
    EXPECT_EQUAL(find_spares(), 1u << OLD);
}

static void homes_and_one_way_rollouts_have_no_spares(void)
{
    struct type_slot slot = {.host = 0};
    struct type_table table = {.hosts = &hosts};
    begin();
    EXPECT_EQUAL(spares_add(&hosts), QVT_OK);
    CU_ASSERT(type_table_has_spares(&table));
    table.slots = &slot;
    CU_ASSERT_FALSE(type_table_has_spares(&table));
    free(hosts.spares);

    begin();
    service.may_be_one_way = true;
    EXPECT_EQUAL(find_spares(), 0);
}

static void rollout_is_one_way_unless_the_tracker_says_otherwise(void)
{
    static const struct {
        uint64_t rollout, two_way_rollout;
        bool may_be_one_way;
    } ROWS[] = {{7, 7, false}, {7, 0, true}, {7, 6, true}, {0, 6, false}};

    FOR_EACH_ROW(i, ROWS) {
        struct cached_service *cached = NULL;
        const struct watched_service watched = {.rollout = ROWS[i].rollout, .two_way_rollout = ROWS[i].two_way_rollout};
        EXPECT_EQUAL_FATAL(cached_service_new(&cached, "orders", &watched), QVT_OK);
        EXPECT_EQUAL(cached->may_be_one_way, ROWS[i].may_be_one_way);
        cached_build_unref(&cached->unlisted);
    }
}

static void spare_must_read_what_the_new_build_saves(void)
{
    begin();
    silos[OLD].has_schema = silos[NEW].has_schema = true;
    silos[NEW].schema = state_schema_make(1, 2, 2);

    silos[OLD].schema = state_schema_make(1, 1, 1);
    EXPECT_EQUAL(find_spares(), 0);

    silos[OLD].schema = state_schema_make(1, 2, 1);
    EXPECT_EQUAL(find_spares(), 1u << OLD);
}

SUITE_MAIN("client/spares", SUITE_CASE(only_proven_builds_stand_in_for_the_target),
           SUITE_CASE(without_a_rollout_only_an_overflow_has_spares),
           SUITE_CASE(homes_and_one_way_rollouts_have_no_spares),
           SUITE_CASE(rollout_is_one_way_unless_the_tracker_says_otherwise),
           SUITE_CASE(spare_must_read_what_the_new_build_saves))
