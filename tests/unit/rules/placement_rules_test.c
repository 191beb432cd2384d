/* Policies that leave parts open. */
#include "rules/placement_rules.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void without_any_policy_the_built_in_rules_hold(void)
{
    const struct placement_rules nothing = {.has_min_ready = false};
    const struct placement_rules *given[] = {NULL, &nothing};
    for (int i = 0; i < 4; i++) {
        struct placement_rules rules = placement_rules_in_force(given[i & 1], given[i >> 1]);
        EXPECT_EQUAL(rules.mode, COMPATIBILITY_MODE_STRICT);
        EXPECT_EQUAL(rules.selector, SELECTOR_ALL);
        EXPECT_EQUAL(rules.range.len, 0);
        EXPECT_EQUAL(rules.min_ready, 2);
        CU_ASSERT_TRUE(rules.has_min_ready);
    }
}

static struct placement_rules everything(enum proto_compatibility_mode mode, enum proto_selector selector,
                                         const char *range, uint32_t min_ready, const char *ramp_target)
{
    return (struct placement_rules){
        .mode = mode,
        .selector = selector,
        .range = qvt_slice_text(range),
        .min_ready = min_ready,
        .has_min_ready = true,
        .ramp_target = qvt_slice_text(ramp_target),
        .ramp_basis_points = min_ready + 1,
    };
}

static void keys_that_a_type_does_not_set_come_from_the_clusters_default(void)
{
    const struct placement_rules general = everything(COMPATIBILITY_MODE_MAJOR, SELECTOR_LATEST, "^2", 5, "2.0.0-rc.1");
    struct placement_rules own = {.selector = SELECTOR_MINIMUM};

    struct placement_rules rules = placement_rules_in_force(&own, &general);
    EXPECT_EQUAL(rules.mode, COMPATIBILITY_MODE_MAJOR);
    EXPECT_EQUAL(rules.selector, SELECTOR_MINIMUM);
    EXPECT_SLICE(rules.range, "^2");
    EXPECT_EQUAL(rules.min_ready, 5);
    EXPECT_SLICE(rules.ramp_target, "2.0.0-rc.1");
    EXPECT_EQUAL(rules.ramp_basis_points, 6);

    own = (struct placement_rules){.mode = COMPATIBILITY_MODE_RANGE};
    rules = placement_rules_in_force(&own, &general);
    EXPECT_EQUAL(rules.mode, COMPATIBILITY_MODE_RANGE);
    EXPECT_EQUAL(rules.selector, SELECTOR_LATEST);
    EXPECT_SLICE(rules.range, "^2");
}

static void keys_that_a_type_sets_override_the_clusters_default(void)
{
    const struct placement_rules general = everything(COMPATIBILITY_MODE_MAJOR, SELECTOR_LATEST, "^2", 5, "2.0.0-rc.1");
    const struct placement_rules own = everything(COMPATIBILITY_MODE_PATCH, SELECTOR_CLOSEST, "^3", 0, "3.0.0");

    struct placement_rules rules = placement_rules_in_force(&own, &general);
    EXPECT_EQUAL(rules.mode, COMPATIBILITY_MODE_PATCH);
    EXPECT_EQUAL(rules.selector, SELECTOR_CLOSEST);
    EXPECT_SLICE(rules.range, "^3");
    EXPECT_EQUAL(rules.min_ready, 0);
    CU_ASSERT_TRUE(rules.has_min_ready);
    EXPECT_SLICE(rules.ramp_target, "3.0.0");
    EXPECT_EQUAL(rules.ramp_basis_points, 1);
}

static void a_range_without_mode_asks_for_the_mode_range(void)
{
    const struct placement_rules major = {.mode = COMPATIBILITY_MODE_MAJOR};
    const struct placement_rules ranged = {.range = qvt_slice_text("^2")};
    const struct placement_rules latest = {.selector = SELECTOR_LATEST};
    EXPECT_EQUAL(placement_rules_in_force(&ranged, NULL).mode, COMPATIBILITY_MODE_RANGE);
    EXPECT_EQUAL(placement_rules_in_force(&ranged, &major).mode, COMPATIBILITY_MODE_RANGE);
    EXPECT_EQUAL(placement_rules_in_force(&latest, &ranged).mode, COMPATIBILITY_MODE_RANGE);
    EXPECT_EQUAL(placement_rules_in_force(&major, &ranged).mode, COMPATIBILITY_MODE_MAJOR);
}

static void no_older_is_inherited_unless_it_is_set(void)
{
    const struct placement_rules yes = {.has_no_older = true, .no_older = true};
    const struct placement_rules no = {.has_no_older = true};
    const struct placement_rules open = {.has_no_older = false};
    CU_ASSERT_TRUE(placement_rules_in_force(&open, &yes).no_older);
    CU_ASSERT_FALSE(placement_rules_in_force(&no, &yes).no_older);
    CU_ASSERT_TRUE(placement_rules_in_force(&yes, &no).no_older);
    CU_ASSERT_FALSE(placement_rules_in_force(NULL, NULL).no_older);
}

SUITE_MAIN("rules/placement_rules", SUITE_CASE(no_older_is_inherited_unless_it_is_set),
           SUITE_CASE(without_any_policy_the_built_in_rules_hold),
           SUITE_CASE(keys_that_a_type_does_not_set_come_from_the_clusters_default),
           SUITE_CASE(keys_that_a_type_sets_override_the_clusters_default),
           SUITE_CASE(a_range_without_mode_asks_for_the_mode_range))
