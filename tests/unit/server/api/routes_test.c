/* Calls of GetRoutes that wait, on virtual time. */
#include <stdio.h>

#include <CUnit/Basic.h>

#include "server/api/api_impl.h"
#include "tests/support/suite.h"
#include "tests/unit/server/api/fixture.h"

static struct fixture fixture;
static Quark__Version__V1__GetRoutesRequest request;
static char known_digest[32];

static void ask(struct fake_call *call)
{
    fake_call_init(call);
    api_handlers()->get_routes(fixture.api, &call->unary, &request);
    fixture_settle(&fixture);
}

/* The call has been answered once. Frees it, and returns whether the answer has the known digest. */
static bool has_known_digest(struct fake_call *call, char *digest)
{
    EXPECT_EQUAL_FATAL(call->ended, 1);
    EXPECT_EQUAL_FATAL(call->error.status, QVT_OK);
    Quark__Version__V1__GetRoutesResponse *answer =
        quark__version__v1__get_routes_response__unpack(NULL, call->answer.len, call->answer.data);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
    const bool is_known = strcmp(answer->digest, known_digest) == 0;
    if (digest != NULL) {
        (void)snprintf(digest, sizeof known_digest, "%s", answer->digest);
    }
    quark__version__v1__get_routes_response__free_unpacked(answer, NULL);
    fake_call_deinit(call);
    return is_known;
}

/* A tracker without a cluster, and a request that knows its routes. */
static void given_known_routes(void)
{
    static char actor_type[] = "Order";
    struct fake_call call;
    fixture_open(&fixture, NULL);
    quark__version__v1__get_routes_request__init(&request);
    request.actor_type = actor_type;
    ask(&call);
    (void)has_known_digest(&call, known_digest);
    request.known_digest = known_digest;
}

static void a_call_waits_until_its_own_routes_change(void)
{
    struct fake_call call;
    given_known_routes();
    ask(&call);

    EXPECT_COMPARE(fixture_register(&fixture, "other", "a", "Order", "1.0.0"), !=, 0);
    EXPECT_COMPARE(fixture_register(&fixture, "", "b", "Cart", "1.0.0"), !=, 0);
    EXPECT_EQUAL(call.ended, 0);

    EXPECT_COMPARE(fixture_register(&fixture, "", "c", "Order", "1.0.0"), !=, 0);
    CU_ASSERT_FALSE(has_known_digest(&call, NULL));
    fixture_close(&fixture);
}

static void a_waiting_call_counts_as_a_find_and_gets_the_same_routes_at_its_timeout(void)
{
    struct fake_call call;
    given_known_routes();
    ask(&call);
    fixture_advance_ms(&fixture, 29999);
    EXPECT_EQUAL(call.ended, 0);
    EXPECT_EQUAL(api_found_us(fixture.api), store_monotonic_us(fixture.store));
    fixture_advance_ms(&fixture, 1);
    CU_ASSERT(has_known_digest(&call, NULL));
    fixture_close(&fixture);
}

static void waits_have_a_limit_and_end_when_the_tracker_stops(void)
{
    static struct fake_call calls[3];
    given_known_routes();
    ask(&calls[0]);

    /* The count is raised as if all other places were taken. */
    fixture.api->route_waits.count += ROUTE_WAITS_MAX - 1;
    ask(&calls[1]);
    fixture.api->route_waits.count -= ROUTE_WAITS_MAX - 1;
    EXPECT_EQUAL(calls[1].ended, 1);
    EXPECT_EQUAL(calls[1].error.status, QVT_RESOURCE_EXHAUSTED);

    api_drain(fixture.api);
    ask(&calls[2]);
    EXPECT_EQUAL(calls[0].ended, 1);
    EXPECT_EQUAL(calls[0].error.status, QVT_UNAVAILABLE);
    EXPECT_EQUAL(calls[2].ended, 1);
    EXPECT_EQUAL(calls[2].error.status, QVT_UNAVAILABLE);

    for (size_t i = 0; i < 3; i++) {
        fake_call_deinit(&calls[i]);
    }
    fixture_close(&fixture);
}

static void a_change_to_another_type_does_not_recompute_routes(void)
{
    struct fake_call call;
    given_known_routes();
    EXPECT_COMPARE(fixture_register(&fixture, "", "a", "Cart", "1.0.0"), !=, 0);
    ask(&call);
    const uint64_t looks = fixture.api->finds_placed;

    EXPECT_COMPARE(fixture_register(&fixture, "", "b", "Cart", "1.0.0"), !=, 0);
    EXPECT_COMPARE(fixture_unregister(&fixture, "", "a"), !=, 0);
    EXPECT_EQUAL(fixture.api->finds_placed, looks);

    EXPECT_COMPARE(fixture_register(&fixture, "", "b", "Order", "1.0.0"), !=, 0);
    CU_ASSERT_FALSE(has_known_digest(&call, known_digest));

    ask(&call);
    EXPECT_COMPARE(fixture_register(&fixture, "", "b", "Cart", "1.0.0"), !=, 0);
    CU_ASSERT_FALSE(has_known_digest(&call, NULL));
    fixture_close(&fixture);
}

static void equal_calls_share_one_computation_and_all_get_the_change(void)
{
    static struct fake_call calls[50];
    given_known_routes();
    EXPECT_COMPARE(fixture_register(&fixture, "", "b", "Cart", "1.0.0"), !=, 0);
    for (size_t i = 0; i < 50; i++) {
        ask(&calls[i]);
    }

    const uint64_t looks = fixture.api->finds_placed;
    route_waits_on_change(&fixture.api->route_waits, cluster_find(fixture.api, "default"), NULL);
    api_turn(fixture.api);
    fixture_settle(&fixture);
    EXPECT_COMPARE(fixture.api->finds_placed, >, looks);
    EXPECT_COMPARE(fixture.api->finds_placed - looks, <, 5);

    EXPECT_COMPARE(fixture_register(&fixture, "", "c", "Order", "1.0.0"), !=, 0);
    for (size_t i = 0; i < 50; i++) {
        CU_ASSERT_FALSE(has_known_digest(&calls[i], NULL));
    }
    fixture_close(&fixture);
}

SUITE_MAIN("server/api/routes", SUITE_CASE(a_call_waits_until_its_own_routes_change),
           SUITE_CASE(a_waiting_call_counts_as_a_find_and_gets_the_same_routes_at_its_timeout),
           SUITE_CASE(waits_have_a_limit_and_end_when_the_tracker_stops),
           SUITE_CASE(a_change_to_another_type_does_not_recompute_routes),
           SUITE_CASE(equal_calls_share_one_computation_and_all_get_the_change))
