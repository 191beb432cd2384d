/* Finds of types that had a rollout. Silos are named after their version. */
#include "rules/placement_request.h"

#include <CUnit/CUnit.h>

#include "rules/rollouts/rollout.h"
#include "tests/support/suite.h"
#include "tests/unit/rules/scene.h"

struct given {
    struct scene scene;
    struct semver current;
    struct semver target;
    struct semver rolled_back;
    struct placement_state state;
    bool other_version;
};

/* An open rollout from 1.0.0 to 2.0.0 at half of the actors, beside a silo that is older than both. */
static void given_rollout(struct given *given)
{
    *given = (struct given){.current = given_version("1.0.0"), .target = given_version("2.0.0")};
    given->state = (struct placement_state){
        .current = &given->current, .target = &given->target, .rollout = 1, .basis_points = 5000};
    (void)scene_add(&given->scene, "v0", "0.9.0");
    (void)scene_add(&given->scene, "v1", "1.0.0");
    (void)scene_add(&given->scene, "v2", "2.0.0");
}

/* What the request gets, under the mode MAJOR if it names none. */
static const char *ask(struct given *given, struct placement_request request)
{
    struct parsed_query parsed_query;
    const struct placement_rules rules = {.mode = COMPATIBILITY_MODE_MAJOR};
    request.actor_type = qvt_slice_text("Order");
    EXPECT_EQUAL_FATAL(placement_request_read(&parsed_query, &request, &rules, &given->state, NULL), QVT_OK);
    const char *answer = scene_ask(&given->scene, &parsed_query.query);
    given->other_version =
        placement_is_other_version(&parsed_query.query, given->scene.silo, given->scene.order, given->scene.chosen);
    return answer;
}

/* The id of an actor that the rollout takes to its target, or of one that it leaves. */
static qvt_slice actor(const struct given *given, bool is_taken)
{
    static const char *const ids[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        uint32_t slot = rollout_slot(qvt_slice_text("Order"), qvt_slice_text(ids[i]));
        if (rollout_takes(given->state.rollout, given->state.basis_points, slot) == is_taken) {
            return qvt_slice_text(ids[i]);
        }
    }
    CU_FAIL_FATAL("no such actor");
    return qvt_slice_text("");
}

static void an_actor_gets_silos_of_the_version_that_its_slot_belongs_to(void)
{
    struct given given;
    given_rollout(&given);

    EXPECT_TEXT(ask(&given, (struct placement_request){.actor_id = actor(&given, true)}), "v2");
    CU_ASSERT_FALSE(given.other_version);
    EXPECT_EQUAL(given.scene.drops[0], DROP_REASON_ROLLOUT);
    EXPECT_EQUAL(given.scene.drops[1], DROP_REASON_ROLLOUT);

    EXPECT_TEXT(ask(&given, (struct placement_request){.actor_id = actor(&given, false)}), "v1");
    EXPECT_EQUAL(given.scene.drops[2], DROP_REASON_ROLLOUT);

    for (int selector = SELECTOR_ALL; selector < SELECTOR_RAMP; selector++) {
        struct placement_request request = {
            .actor_id = actor(&given, true), .version = qvt_slice_text("1.0.0"), .selector = selector};
        EXPECT_TEXT(ask(&given, request), "v2");
    }

    given.state.target = NULL;
    given.state.current = &given.target;
    EXPECT_TEXT(ask(&given, (struct placement_request){.actor_id = qvt_slice_text("a")}), "v2");
}

static void other_versions_serve_if_the_version_of_the_slot_has_no_eligible_silo(void)
{
    struct given given;
    given_rollout(&given);

    given.scene.silo[2].scheduling = SCHEDULING_CORDONED;
    EXPECT_TEXT(ask(&given, (struct placement_request){.actor_id = actor(&given, true)}), "v1 v0");
    CU_ASSERT_TRUE(given.other_version);

    given.scene.silo[2].scheduling = SCHEDULING_SCHEDULABLE;
    given.scene.silo[1].status = SILO_STATUS_DEAD;
    EXPECT_TEXT(ask(&given, (struct placement_request){.actor_id = actor(&given, false)}), "v2 v0");
    CU_ASSERT_TRUE(given.other_version);

    struct placement_request strict = {
        .actor_id = actor(&given, false), .version = qvt_slice_text("2.0.0"), .mode = COMPATIBILITY_MODE_STRICT};
    EXPECT_TEXT(ask(&given, strict), "v2");
    CU_ASSERT_TRUE(given.other_version);

    strict.version = qvt_slice_text("3.0.0");
    EXPECT_TEXT(ask(&given, strict), "");
    CU_ASSERT_FALSE(given.other_version);
}

static void without_an_actor_id_the_target_follows_the_current_version(void)
{
    struct given given;
    given_rollout(&given);

    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v1 v2 v0");
    EXPECT_TEXT(ask(&given, (struct placement_request){.version = qvt_slice_text("2.0.0")}), "v1 v2 v0");

    given.scene.silo[1].unhealthy = true;
    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v1 v2 v0");

    given.scene.silo[1].unhealthy = false;
    given.state.rollout = PLACEMENT_OVERFLOW;
    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v2 v1 v0");

    given.state = (struct placement_state){.current = &given.target};
    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v2 v1 v0");
    CU_ASSERT_FALSE(given.other_version);
}

static void versions_that_were_rolled_back_come_last(void)
{
    struct given given;
    given_rollout(&given);
    given.rolled_back = given_version("2.0.0");
    given.state =
        (struct placement_state){.current = &given.current, .rolled_back = &given.rolled_back, .rolled_back_count = 1};
    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v1 v0 v2");
    given.state.current = &given.target;
    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v2 v1 v0");
}

static void latest_is_the_current_version(void)
{
    struct given given;
    const struct placement_request latest = {.selector = SELECTOR_LATEST};
    given_rollout(&given);
    (void)scene_add(&given.scene, "v3", "3.0.0");

    EXPECT_TEXT(ask(&given, latest), "v1");

    given.scene.silo[1].status = SILO_STATUS_DEAD;
    given.rolled_back = given_version("3.0.0");
    given.state.rolled_back = &given.rolled_back;
    given.state.rolled_back_count = 1;
    EXPECT_TEXT(ask(&given, latest), "v2");

    given.scene.silo[2].status = SILO_STATUS_DEAD;
    EXPECT_TEXT(ask(&given, latest), "v0");

    given.state = (struct placement_state){.state_floor = 1};
    EXPECT_TEXT(ask(&given, latest), "v3");
}

static void a_rollout_opens_the_prereleases_of_its_target(void)
{
    struct given given;
    const struct placement_request release = {.version = qvt_slice_text("1.0.0")};
    given_rollout(&given);
    given.target = given_version("2.1.0-rc.1");
    (void)scene_add(&given.scene, "rc", "2.1.0-rc.1");
    (void)scene_add(&given.scene, "other", "3.0.0-rc.1");

    EXPECT_TEXT(ask(&given, release), "v1 rc v2 v0");

    given.state.basis_points = 0;
    EXPECT_TEXT(ask(&given, release), "v1 v2 v0");

    given.state = (struct placement_state){.current = &given.target};
    EXPECT_TEXT(ask(&given, release), "v1 v2 rc v0");
    EXPECT_TEXT(ask(&given, (struct placement_request){.range = qvt_slice_text(">=2")}), "rc v2");
}

static void an_open_rollout_overrides_the_ramp_of_the_policy(void)
{
    struct given given;
    struct parsed_query parsed_query;
    const struct placement_request request = {.actor_type = qvt_slice_text("Order")};
    const struct placement_rules rules = {.ramp_target = qvt_slice_text("3.0.0-rc.1"), .ramp_basis_points = 100};
    given_rollout(&given);
    EXPECT_EQUAL_FATAL(placement_request_read(&parsed_query, &request, &rules, &given.state, NULL), QVT_OK);
    CU_ASSERT_PTR_EQUAL(parsed_query.query.ramp_target, &given.target);

    given.state.target = NULL;
    EXPECT_EQUAL_FATAL(placement_request_read(&parsed_query, &request, &rules, &given.state, NULL), QVT_OK);
    EXPECT_EQUAL(parsed_query.query.ramp_target->part[0], 3);
}

static void silos_that_cannot_read_the_state_floor_are_ruled_out(void)
{
    struct given given;
    given_rollout(&given);
    given.state = (struct placement_state){.state_floor = 3};
    for (uint32_t i = 0; i < 2; i++) {
        given.scene.silo[i].has_schema = true;
        given.scene.silo[i].schema = state_schema_make(1, 2 + i, 2);
    }

    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v2 v1");
    EXPECT_EQUAL(given.scene.drops[0], DROP_REASON_STATE_SCHEMA);

    given.scene.silo[0].schema = state_schema_make(0, 0, 3);
    EXPECT_TEXT(ask(&given, (struct placement_request){.limit = 0}), "v2 v1 v0");

    given.scene.silo[0].schema = state_schema_make(4, 5, 0);
    EXPECT_TEXT(ask(&given, (struct placement_request){.version = qvt_slice_text("0.9.0")}), "v1 v2");
}

SUITE_MAIN("rules/placement_rollout", SUITE_CASE(an_actor_gets_silos_of_the_version_that_its_slot_belongs_to),
           SUITE_CASE(other_versions_serve_if_the_version_of_the_slot_has_no_eligible_silo),
           SUITE_CASE(without_an_actor_id_the_target_follows_the_current_version),
           SUITE_CASE(versions_that_were_rolled_back_come_last), SUITE_CASE(latest_is_the_current_version),
           SUITE_CASE(a_rollout_opens_the_prereleases_of_its_target),
           SUITE_CASE(an_open_rollout_overrides_the_ramp_of_the_policy),
           SUITE_CASE(silos_that_cannot_read_the_state_floor_are_ruled_out))
