#include "rules/placement_order.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/rules/scene.h"

enum { SILOS = 3000, ID_MAX = 64 };

static struct placement_candidate silos[SILOS];
static char ids[SILOS][ID_MAX];
static uint32_t indexes[SILOS];

/* Each number once, in no order. */
static unsigned mix(unsigned number)
{
    return number * 1237 % SILOS;
}

/* Ids of several shapes: some are the beginning of others, some differ late. */
static void name_silo(unsigned number, char *out)
{
    static const char *const BEGINNINGS[] = {"orders-", "orders-7d9f8b6c5d-", "", "a-long-name-that-all-share-"};
    unsigned mixed = mix(number);
    snprintf(out, ID_MAX, "%s%u", BEGINNINGS[mixed % 4], mixed);
}

static void expect_in_order(const struct placement_order *order)
{
    static bool seen[SILOS];
    memset(seen, 0, sizeof(seen));
    for (unsigned i = 0; i < SILOS; i++) {
        const struct placement_candidate *after = &silos[indexes[i]];
        CU_ASSERT_FALSE(seen[indexes[i]]);
        seen[indexes[i]] = true;
        if (i > 0) {
            const struct placement_candidate *before = &silos[indexes[i - 1]];
            int difference = placement_order_kinds(order, before, after);
            CU_ASSERT_TRUE(difference < 0 ||
                           (difference == 0 && qvt_slice_compare(before->silo_id, after->silo_id) < 0));
        }
    }
}

static void fill(const struct semver *versions, unsigned version_count)
{
    for (unsigned i = 0; i < SILOS; i++) {
        name_silo(i, ids[i]);
        silos[i] = (struct placement_candidate){
            .silo_id = qvt_slice_text(ids[i]), .version = &versions[i % version_count], .unhealthy = i % 7 == 0};
        indexes[i] = i;
    }
}

static void silos_are_sorted_by_version_health_and_id(void)
{
    /* Two have the same precedence. */
    const struct semver versions[] = {given_version("1.2.0"), given_version("2.0.0"), given_version("1.2.0")};
    const struct placement_order order = {.candidates = silos, .selector = SELECTOR_ALL};
    fill(versions, 3);
    CU_ASSERT_TRUE(placement_sort(&order, indexes, SILOS));
    expect_in_order(&order);
}

static void with_too_many_versions_silos_are_compared_two_by_two(void)
{
    static struct semver versions[PLACEMENT_SORT_GROUPS_MAX + 1];
    const struct placement_order order = {.candidates = silos, .selector = SELECTOR_ALL};
    for (unsigned i = 0; i <= PLACEMENT_SORT_GROUPS_MAX; i++) {
        char text[16];
        snprintf(text, sizeof(text), "1.%u.0", i);
        versions[i] = given_version(text);
    }
    fill(versions, PLACEMENT_SORT_GROUPS_MAX + 1);

    CU_ASSERT_FALSE(placement_sort(&order, indexes, SILOS));
    placement_order_best(&order, indexes, SILOS, SILOS);
    expect_in_order(&order);
}

SUITE_MAIN("rules/placement_sort", SUITE_CASE(silos_are_sorted_by_version_health_and_id),
           SUITE_CASE(with_too_many_versions_silos_are_compared_two_by_two))
