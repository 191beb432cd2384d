/* Calls of GetRoutes that wait, and the cache of routes, on virtual time. */
#include <stdio.h>

#include <CUnit/Basic.h>

#include "quark/version/v1/policy.fields.h"
#include "server/api/api_impl.h"
#include "tests/support/suite.h"
#include "tests/unit/server/api/fixture.h"

static struct fixture fixture;
static get_routes_request request;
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
    get_routes_response *answer =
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

static void calls_whose_waits_end_close_together_are_answered_together_within_50_ms(void)
{
    static struct fake_call calls[3];
    given_known_routes();
    for (size_t i = 0; i < 3; i++) {
        ask(&calls[i]);
        fixture_advance_ms(&fixture, 10);
    }

    fixture_advance_ms(&fixture, 30000 - 30 + 49);
    EXPECT_EQUAL(calls[0].ended, 1);
    EXPECT_EQUAL(calls[1].ended + calls[2].ended, 0);

    fixture_advance_ms(&fixture, 1);
    for (size_t i = 0; i < 3; i++) {
        CU_ASSERT(has_known_digest(&calls[i], NULL));
    }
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

static void a_silo_wakes_only_the_calls_whose_labels_fit_its_old_or_new_record(void)
{
    static char label[] = "gpu", *labels[] = {label};
    struct fake_call call;
    given_known_routes();
    EXPECT_COMPARE(fixture_register_with_traits(&fixture, "a", "1.0.0", "", "gpu"), !=, 0);
    EXPECT_COMPARE(fixture_register_with_traits(&fixture, "b", "1.0.0", "", "gpu"), !=, 0);
    request.labels = labels;
    request.n_labels = 1;
    ask(&call);
    CU_ASSERT_FALSE(has_known_digest(&call, known_digest));

    ask(&call);
    const uint64_t looks = fixture.api->finds_placed;
    EXPECT_COMPARE(fixture_register_with_traits(&fixture, "c", "1.0.0", "", ""), !=, 0);
    EXPECT_COMPARE(fixture_register_with_traits(&fixture, "d", "1.1.0", "", "disk"), !=, 0);
    EXPECT_COMPARE(fixture_unregister(&fixture, "", "d"), !=, 0);
    EXPECT_EQUAL(fixture.api->finds_placed, looks);

    EXPECT_COMPARE(fixture_register_with_traits(&fixture, "b", "1.0.0", "", "disk"), !=, 0);
    CU_ASSERT_FALSE(has_known_digest(&call, known_digest));

    ask(&call);
    EXPECT_COMPARE(fixture_register_with_traits(&fixture, "c", "1.0.0", "", "gpu"), !=, 0);
    CU_ASSERT_FALSE(has_known_digest(&call, NULL));
    fixture_close(&fixture);
}

/* ---- the cache ---- */

static char *text(const char *value)
{
    return (char *)(uintptr_t)value;
}

/* A request without a known digest. */
struct question {
    const char *cluster, *actor_type, *version, *range;
    int mode, selector;
    const char *label, *zone_id;
};

static struct buf answer_to(const struct question *question)
{
    struct fake_call call;
    quark__version__v1__get_routes_request__init(&request);
    request.cluster = text(question->cluster);
    request.actor_type = text(question->actor_type);
    request.version = text(question->version);
    request.range = text(question->range);
    request.mode = (Quark__Version__V1__CompatibilityMode)question->mode;
    request.selector = (Quark__Version__V1__Selector)question->selector;
    char *label = text(question->label);
    request.labels = &label;
    request.n_labels = label[0] != '\0';
    request.preferred_zone_id = text(question->zone_id);
    ask(&call);
    EXPECT_EQUAL_FATAL(call.error.status, QVT_OK);

    const struct buf answer = call.answer;
    call.answer = (struct buf)BUF_INIT;
    fake_call_deinit(&call);
    return answer;
}

static void expect_answer_as_without_cache(const struct question *question)
{
    const struct answer_cache cache = fixture.api->routes_cache;
    fixture.api->routes_cache = (struct answer_cache){.bytes_max = 0};
    struct buf computed = answer_to(question);
    fixture.api->routes_cache = cache;

    struct buf answer = answer_to(question);
    CU_ASSERT(qvt_slice_equal(buf_slice(&answer), buf_slice(&computed)));
    buf_deinit(&answer);
    buf_deinit(&computed);
}

static void cached_routes_equal_computed_ones_for_each_query_and_after_each_change(void)
{
    static const struct question QUESTIONS[] = {
        {"", "Order", "", "", 0, 0, "", ""},
        {"other", "Order", "", "", 0, 0, "", ""},
        {"", "Cart", "", "", 0, 0, "", ""},
        {"", "Order", "1.0.0", "", 0, 0, "", ""},
        {"", "Order", "1.1.0", "", 0, 0, "", ""},
        {"", "Order", "", "1.0.0", 0, 0, "", ""},
        {"", "Order", "", "^2", 0, 0, "", ""},
        {"", "Order", "1.0.0", "", COMPATIBILITY_MODE_MINOR, 0, "", ""},
        {"", "Order", "", "", 0, SELECTOR_MINIMUM, "", ""},
        {"", "Order", "", "", 0, 0, "a", ""},
        {"", "Order", "", "", 0, 0, "b", ""},
        {"", "Order", "", "", 0, 0, "", "a"},
    };
    static const char *const SILO_IDS[] = {"a", "b", "c"};
    static const char *const VERSIONS[] = {"1.0.0", "1.1.0", "2.0.0"};
    fixture_open(&fixture, NULL);
    EXPECT_COMPARE(fixture_register(&fixture, "other", "stranger", "Order", "1.0.0"), !=, 0);

    for (size_t change = 0; change < 3; change++) {
        const char *name = SILO_IDS[change]; /* also its zone and its label */
        EXPECT_COMPARE(fixture_register_with_traits(&fixture, name, VERSIONS[change], name, name), !=, 0);
        for (int round = 0; round < 2; round++) {
            FOR_EACH_ROW(i, QUESTIONS) {
                expect_answer_as_without_cache(&QUESTIONS[i]);
            }
        }
    }

    EXPECT_COMPARE(fixture.api->routes_cache.bytes, >, 0);
    fixture_close(&fixture);
}

static bool computes_routes(const struct question *question, size_t *answer_bytes)
{
    const uint64_t before = fixture.api->route_waits.computations;
    struct buf answer = answer_to(question);
    *answer_bytes = answer.len;
    buf_deinit(&answer);
    return fixture.api->route_waits.computations > before;
}

static void large_routes_are_computed_once_for_each_change(void)
{
    static const struct question QUESTION = {"", "Order", "1.0.0", "", 0, 0, "", ""};
    size_t bytes;
    fixture_open(&fixture, NULL);
    for (int i = 0; i < 1000; i++) {
        char id[64];
        (void)snprintf(id, sizeof id, "orders-with-a-long-name-%d", i);
        EXPECT_COMPARE(fixture_register(&fixture, "", id, "Order", "1.0.0"), !=, 0);
    }

    CU_ASSERT_TRUE(computes_routes(&QUESTION, &bytes));
    CU_ASSERT_FALSE(computes_routes(&QUESTION, &bytes));
    EXPECT_COMPARE(bytes, >, 64 * 1024);

    EXPECT_COMPARE(fixture_unregister(&fixture, "", "orders-with-a-long-name-7"), !=, 0);
    CU_ASSERT_TRUE(computes_routes(&QUESTION, &bytes));
    CU_ASSERT_FALSE(computes_routes(&QUESTION, &bytes));
    fixture_close(&fixture);
}

SUITE_MAIN("server/api/routes", SUITE_CASE(a_call_waits_until_its_own_routes_change),
           SUITE_CASE(a_waiting_call_counts_as_a_find_and_gets_the_same_routes_at_its_timeout),
           SUITE_CASE(calls_whose_waits_end_close_together_are_answered_together_within_50_ms),
           SUITE_CASE(waits_have_a_limit_and_end_when_the_tracker_stops),
           SUITE_CASE(a_change_to_another_type_does_not_recompute_routes),
           SUITE_CASE(equal_calls_share_one_computation_and_all_get_the_change),
           SUITE_CASE(a_silo_wakes_only_the_calls_whose_labels_fit_its_old_or_new_record),
           SUITE_CASE(cached_routes_equal_computed_ones_for_each_query_and_after_each_change),
           SUITE_CASE(large_routes_are_computed_once_for_each_change))
