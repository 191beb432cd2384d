#include "rules/placement_request.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/rules/scene.h"

static void expect_refused(const struct placement_query *query, const char *field, const char *why)
{
    const char *at = "";
    const char *rule = "";
    EXPECT_EQUAL(placement_check(query, &at, &rule), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(at, field);
    EXPECT_TEXT(rule, why);
}

static qvt_status combine(struct placement_query *request, struct placement_policy policy)
{
    const char *field = "";
    const char *why = "";
    return placement_combine(request, &policy, &field, &why);
}

static void range_mode_needs_a_range(void)
{
    struct semver wanted = given_version("1.0.0");
    expect_refused(&(struct placement_query){.mode = COMPATIBILITY_MODE_RANGE, .version = &wanted}, "range",
                   "the mode RANGE needs a range in the request or the policy");
}

static void closest_needs_a_version(void)
{
    expect_refused(&(struct placement_query){.selector = SELECTOR_CLOSEST}, "version",
                   "the selector CLOSEST needs a version");
}

static void ramp_is_refused(void)
{
    expect_refused(&(struct placement_query){.selector = SELECTOR_RAMP}, "selector",
                   "leave out the selector RAMP: finds follow rollouts with every selector");
}

static void values_outside_the_enums_are_refused(void)
{
    int outside = 77;
    struct placement_query query = {.limit = 0};
    memcpy(&query.mode, &outside, sizeof(query.mode));
    expect_refused(&query, "mode", "this tracker does not know the mode");
    query.mode = COMPATIBILITY_MODE_UNSPECIFIED;
    memcpy(&query.selector, &outside, sizeof(query.selector));
    expect_refused(&query, "selector", "this tracker does not know the selector");
}

static void request_overrides_the_policy(void)
{
    struct placement_query request = {.mode = COMPATIBILITY_MODE_MAJOR, .selector = SELECTOR_MINIMUM};
    struct placement_policy policy = {.mode = COMPATIBILITY_MODE_STRICT, .selector = SELECTOR_LATEST};
    EXPECT_EQUAL(combine(&request, policy), QVT_OK);
    EXPECT_EQUAL(request.mode, COMPATIBILITY_MODE_MAJOR);
    EXPECT_EQUAL(request.selector, SELECTOR_MINIMUM);
}

static void policy_fills_the_fields_that_the_request_does_not_set(void)
{
    struct semver wanted = given_version("1.0.0");
    struct placement_query request = {.version = &wanted};
    struct placement_policy policy = {.mode = COMPATIBILITY_MODE_BACKWARD, .selector = SELECTOR_CLOSEST};
    EXPECT_EQUAL(combine(&request, policy), QVT_OK);
    EXPECT_EQUAL(request.mode, COMPATIBILITY_MODE_BACKWARD);
    EXPECT_EQUAL(request.selector, SELECTOR_CLOSEST);
}

static void range_of_the_request_overrides_mode_and_range_of_the_policy(void)
{
    struct range mine = given_range("^1");
    struct range theirs = given_range("^2");
    struct placement_query request = {.range = &mine};
    struct placement_policy policy = {.mode = COMPATIBILITY_MODE_BACKWARD, .range = &theirs};
    EXPECT_EQUAL(combine(&request, policy), QVT_OK);
    EXPECT_EQUAL(request.mode, COMPATIBILITY_MODE_RANGE);
    CU_ASSERT_PTR_EQUAL(request.range, &mine);
}

static void range_of_the_policy_serves_only_the_mode_range(void)
{
    struct semver wanted = given_version("1.0.0");
    struct range theirs = given_range("^2");
    struct placement_policy policy = {.mode = COMPATIBILITY_MODE_RANGE, .range = &theirs};
    struct placement_query request = {.version = &wanted, .mode = COMPATIBILITY_MODE_STRICT};
    EXPECT_EQUAL(combine(&request, policy), QVT_OK);
    CU_ASSERT_PTR_NULL(request.range);

    struct placement_query open = {.version = &wanted};
    EXPECT_EQUAL(combine(&open, policy), QVT_OK);
    CU_ASSERT_PTR_EQUAL(open.range, &theirs);
    EXPECT_EQUAL(open.mode, COMPATIBILITY_MODE_RANGE);
}

static void mode_of_the_policy_does_not_touch_a_request_without_version(void)
{
    struct range theirs = given_range("^2");
    struct placement_policy policy = {.mode = COMPATIBILITY_MODE_RANGE, .range = &theirs};
    struct placement_query request = {.version = NULL};
    EXPECT_EQUAL(combine(&request, policy), QVT_OK);
    EXPECT_EQUAL(request.mode, COMPATIBILITY_MODE_UNSPECIFIED);
    CU_ASSERT_PTR_NULL(request.range);

    request.mode = COMPATIBILITY_MODE_RANGE;
    EXPECT_EQUAL(combine(&request, policy), QVT_OK);
    CU_ASSERT_PTR_EQUAL(request.range, &theirs);
}

static void range_with_another_mode_in_one_request_is_refused(void)
{
    struct range mine = given_range("^1");
    struct placement_query request = {.range = &mine, .mode = COMPATIBILITY_MODE_MINOR};
    EXPECT_EQUAL(combine(&request, (struct placement_policy){.range = NULL}), QVT_INVALID_ARGUMENT);
    request.mode = COMPATIBILITY_MODE_RANGE;
    EXPECT_EQUAL(combine(&request, (struct placement_policy){.range = NULL}), QVT_OK);
}

static void range_mode_of_a_policy_is_refused_without_any_range(void)
{
    struct semver wanted = given_version("1.0.0");
    struct placement_query request = {.version = &wanted};
    EXPECT_EQUAL(combine(&request, (struct placement_policy){.mode = COMPATIBILITY_MODE_RANGE}), QVT_INVALID_ARGUMENT);
}

static void closest_of_the_policy_is_all_for_a_request_without_version(void)
{
    struct placement_query request = {.version = NULL};
    EXPECT_EQUAL(combine(&request, (struct placement_policy){.selector = SELECTOR_CLOSEST}), QVT_OK);
    EXPECT_EQUAL(request.selector, SELECTOR_ALL);
    struct placement_query own = {.selector = SELECTOR_CLOSEST};
    EXPECT_EQUAL(combine(&own, (struct placement_policy){.range = NULL}), QVT_INVALID_ARGUMENT);
}

static bool offers_prerelease(uint32_t basis_points, const struct placement_request *request)
{
    struct semver version = given_version("2.0.0-rc.1");
    const struct placement_candidate silo = {
        .silo_id = qvt_slice_text("new"), .version = &version, .status = SILO_STATUS_ACTIVE};
    const struct placement_rules rules = {.mode = COMPATIBILITY_MODE_MAJOR,
                                          .ramp_target = qvt_slice_text("2.0.0-rc.1"),
                                          .ramp_basis_points = basis_points};
    struct parsed_query parsed_query;
    uint32_t order;
    enum proto_drop_reason drop;
    uint32_t chosen;
    enum proto_empty_reason empty;
    EXPECT_EQUAL_FATAL(placement_request_read(&parsed_query, request, &rules, NULL, NULL), QVT_OK);
    placement_answer(&parsed_query.query, &silo, 1, &order, &drop, &chosen, &empty);
    return chosen == 1;
}

static void ramp_of_0_percent_offers_its_prerelease_to_nobody(void)
{
    const struct placement_request by_version = {.actor_type = qvt_slice_text("T"), .version = qvt_slice_text("1.0.0")};
    const struct placement_request by_range = {.actor_type = qvt_slice_text("T"), .range = qvt_slice_text(">=1")};
    CU_ASSERT_FALSE(offers_prerelease(0, &by_version));
    CU_ASSERT_FALSE(offers_prerelease(0, &by_range));
    CU_ASSERT_TRUE(offers_prerelease(1, &by_version));
    CU_ASSERT_TRUE(offers_prerelease(1, &by_range));
}

static bool combine_no_older(struct placement_request request, struct placement_rules rules)
{
    struct parsed_query parsed_query;
    request.actor_type = qvt_slice_text("Order");
    EXPECT_EQUAL_FATAL(placement_request_read(&parsed_query, &request, &rules, NULL, NULL), QVT_OK);
    return parsed_query.query.no_older;
}

static void no_older_of_the_request_overrides_the_policy(void)
{
    const struct placement_rules rules[] = {{.has_no_older = true, .no_older = false},
                                            {.has_no_older = true, .no_older = true}};
    FOR_EACH_ROW(i, rules) {
        EXPECT_EQUAL(combine_no_older((struct placement_request){.has_no_older = false}, rules[i]), i == 1);
        CU_ASSERT_TRUE(combine_no_older((struct placement_request){.has_no_older = true, .no_older = true}, rules[i]));
        CU_ASSERT_FALSE(combine_no_older((struct placement_request){.has_no_older = true}, rules[i]));
    }
}

SUITE_MAIN("rules/placement_combine", SUITE_CASE(no_older_of_the_request_overrides_the_policy),
           SUITE_CASE(range_mode_needs_a_range), SUITE_CASE(closest_needs_a_version), SUITE_CASE(ramp_is_refused),
           SUITE_CASE(values_outside_the_enums_are_refused), SUITE_CASE(request_overrides_the_policy),
           SUITE_CASE(policy_fills_the_fields_that_the_request_does_not_set),
           SUITE_CASE(range_of_the_request_overrides_mode_and_range_of_the_policy),
           SUITE_CASE(range_of_the_policy_serves_only_the_mode_range),
           SUITE_CASE(mode_of_the_policy_does_not_touch_a_request_without_version),
           SUITE_CASE(range_with_another_mode_in_one_request_is_refused),
           SUITE_CASE(range_mode_of_a_policy_is_refused_without_any_range),
           SUITE_CASE(closest_of_the_policy_is_all_for_a_request_without_version),
           SUITE_CASE(ramp_of_0_percent_offers_its_prerelease_to_nobody))
