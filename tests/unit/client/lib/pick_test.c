/* qvt_client_pick, with real clients of the local tracker. */
#include "qvt/qvt.h"

#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "client/lib/cache/result.h"
#include "rules/rollouts/rollout.h"
#include "tests/support/suite.h"

enum { SILOS = 10, ACTORS = 200, TEXT_MAX = 32 };

/* ---- what a thread allocates and locks; the linker's --wrap gives these names ---- */

static _Thread_local unsigned costly_calls;

void *__real_malloc(size_t size);
void *__real_calloc(size_t members, size_t size);
int __real_pthread_mutex_lock(pthread_mutex_t *mutex);
void __real_uv_mutex_lock(void *mutex);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t members, size_t size);
int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex);
void __wrap_uv_mutex_lock(void *mutex);

void *__wrap_malloc(size_t size)
{
    costly_calls++;
    return __real_malloc(size);
}

void *__wrap_calloc(size_t members, size_t size)
{
    costly_calls++;
    return __real_calloc(members, size);
}

int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex)
{
    costly_calls++;
    return __real_pthread_mutex_lock(mutex);
}

void __wrap_uv_mutex_lock(void *mutex)
{
    costly_calls++;
    __real_uv_mutex_lock(mutex);
}

/* ---- the scene ---- */

static const char *const names[SILOS] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"};
static qvt_client *silos[SILOS];

static qvt_client *connect_as(const char *silo_id, bool without_cache)
{
    qvt_client *client = NULL;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    const qvt_actor_version order = {.actor_type = "Order", .version = "1.0.0"};
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    unsetenv("QVT_ENDPOINTS");
    options.without_cache = without_cache;
    EXPECT_EQUAL_FATAL(qvt_client_new(&client, &options, NULL), QVT_OK);

    if (silo_id != NULL) {
        silo.silo_id = silo.address = silo_id;
        silo.port = 9000;
        silo.versions = &order;
        silo.version_count = 1;
        EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    }
    return client;
}

static void begin(size_t count)
{
    for (size_t i = 0; i < SILOS; i++) {
        silos[i] = i < count ? connect_as(names[i], false) : NULL;
    }
}

static void end(qvt_client *client)
{
    qvt_client_free(client);
    for (size_t i = 0; i < SILOS; i++) {
        qvt_client_free(silos[i]);
    }
}

static qvt_find_request asking(const char *actor_id)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Order";
    request.version = "1.0.0";
    request.actor_id = actor_id;
    return request;
}

static qvt_find_result *pick(qvt_client *client, qvt_find_request request)
{
    qvt_find_result *result = NULL;
    EXPECT_EQUAL_FATAL(qvt_client_pick(&result, client, &request, NULL), QVT_OK);
    return result;
}

/* The ids of the picked silos, in their order. The text stays until the next call. */
static const char *picked(qvt_client *client, qvt_find_request request)
{
    static char text[TEXT_MAX];
    qvt_find_result *result = pick(client, request);
    memset(text, 0, sizeof text);
    for (size_t i = 0; i < qvt_find_result_count(result); i++) {
        text[i] = qvt_find_result_silo(result, i)->silo_id[0];
    }
    qvt_find_result_free(result);
    return text;
}

static void await_prepared(qvt_client *client, qvt_find_request request)
{
    for (bool is_prepared = false; !is_prepared; sched_yield()) {
        qvt_find_result *result = pick(client, request);
        is_prepared = result->is_reserved;
        qvt_find_result_free(result);
    }
}

static const char *routed(const qvt_routes *routes, const char *actor_id)
{
    static char text[TEXT_MAX];
    const uint32_t slot = rollout_slot(qvt_slice_text("Order"), qvt_slice_text(actor_id));
    memset(text, 0, sizeof text);
    for (size_t i = 0; qvt_routes_silo(routes, slot, i) != NULL; i++) {
        text[i] = qvt_routes_silo(routes, slot, i)->silo_id[0];
    }
    return text;
}

/* ---- the tests ---- */

static void tracker_table_and_prepared_picks_all_give_the_route(void)
{
    char id[16];
    qvt_routes *routes = NULL;
    begin(SILOS);
    qvt_client *client = connect_as(NULL, false);
    qvt_client *uncached = connect_as(NULL, true);
    qvt_find_request request = asking(NULL);
    await_prepared(client, request);
    EXPECT_EQUAL_FATAL(qvt_client_routes(&routes, client, &request, NULL), QVT_OK);

    for (unsigned i = 0; i < ACTORS; i++) {
        snprintf(id, sizeof id, "order-%u", i);
        request = asking(id);
        EXPECT_EQUAL(strlen(routed(routes, id)), 8);
        EXPECT_TEXT(picked(client, request), routed(routes, id));
        EXPECT_TEXT(picked(uncached, request), routed(routes, id));
        request.explain = true;
        EXPECT_TEXT(picked(client, request), routed(routes, id));
    }

    qvt_routes_free(routes);
    qvt_client_free(uncached);
    end(client);
}

static void limit_cuts_the_route_and_explain_lists_the_rest(void)
{
    char route[TEXT_MAX];
    begin(SILOS);
    qvt_find_request request = asking("order-1");
    await_prepared(silos[0], request);
    snprintf(route, sizeof route, "%.3s", picked(silos[0], request));

    request.limit = 3;
    await_prepared(silos[0], request);
    EXPECT_TEXT(picked(silos[0], request), route);

    request.explain = true;
    qvt_find_result *result = pick(silos[0], request);
    EXPECT_EQUAL_FATAL(qvt_find_result_dropped_count(result), SILOS - 3);
    for (size_t i = 0; i < SILOS - 3; i++) {
        EXPECT_EQUAL(qvt_find_result_dropped(result, i)->reason, QVT_DROP_LIMIT);
        CU_ASSERT_PTR_NULL(strstr(route, qvt_find_result_dropped(result, i)->silo_id));
    }
    qvt_find_result_free(result);
    end(NULL);
}

static void picks_without_an_actor_spread_and_finds_keep_their_order(void)
{
    unsigned firsts[3] = {0};
    qvt_find_result *found = NULL;
    const qvt_find_request request = asking(NULL);
    begin(3);
    await_prepared(silos[0], request);

    for (unsigned i = 0; i < 3000; i++) {
        firsts[picked(silos[0], request)[0] - 'a']++;
    }
    EXPECT_COMPARE(firsts[0], >, 700);
    EXPECT_COMPARE(firsts[1], >, 700);
    EXPECT_COMPARE(firsts[2], >, 700);

    EXPECT_EQUAL_FATAL(qvt_client_find(&found, silos[0], &request, NULL), QVT_OK);
    for (size_t i = 0; i < 3; i++) {
        EXPECT_TEXT(qvt_find_result_silo(found, i)->silo_id, names[i]);
    }
    qvt_find_result_free(found);
    end(NULL);
}

static void silent_silo_comes_last_even_with_a_limit(void)
{
    begin(3);
    for (int without_cache = 0; without_cache <= 1; without_cache++) {
        qvt_client *client = connect_as(NULL, without_cache);
        qvt_find_request request = asking("order-1");
        const char *route = picked(client, request);
        const char rotated[] = {route[1], route[2], route[0], '\0'}, second[] = {route[1], '\0'};

        qvt_find_result *result = pick(client, request);
        qvt_client_note_silence(client, qvt_find_result_silo(result, 0)->incarnation);
        qvt_find_result_free(result);

        for (request.limit = 0; request.limit <= 1; request.limit++) {
            EXPECT_TEXT(picked(client, request), request.limit == 0 ? rotated : second);
            if (!without_cache) {
                await_prepared(client, request);
                EXPECT_TEXT(picked(client, request), request.limit == 0 ? rotated : second);
            }
        }
        qvt_client_free(client);
    }
    end(NULL);
}

static void repeated_pick_neither_locks_nor_allocates(void)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_find_result *result = NULL;
    const qvt_find_request request = asking("order-2");
    begin(3);
    await_prepared(silos[0], asking("order-1"));
    EXPECT_COMPARE(costly_calls, >, 0);

    const unsigned before = costly_calls;
    qvt_find_result_free(pick(silos[0], request));
    qvt_find_result_free(pick(silos[0], asking(NULL)));
    EXPECT_EQUAL_FATAL(qvt_client_pick(&result, silos[0], &request, &call), QVT_OK);
    qvt_client_note_silence(silos[0], qvt_find_result_silo(result, 0)->incarnation);
    qvt_find_result_free(result);
    qvt_find_result_free(pick(silos[0], request));
    EXPECT_EQUAL(costly_calls, before);
    end(NULL);
}

static void results_outlive_their_client(void)
{
    char route[TEXT_MAX];
    qvt_find_result *results[20];
    qvt_find_request request = asking("order-1");
    begin(3);
    await_prepared(silos[0], request);
    snprintf(route, sizeof route, "%.1s", picked(silos[0], request));

    /* This query shares the routes of the first one. There are more results than a thread has reserved. */
    request.caller = "web";
    await_prepared(silos[0], request);
    for (size_t i = 0; i < 20; i++) {
        results[i] = pick(silos[0], request);
    }
    end(NULL);

    for (size_t i = 0; i < 20; i++) {
        EXPECT_TEXT(qvt_find_result_silo(results[i], 0)->silo_id, route);
        qvt_find_result_free(results[i]);
    }
}

static void compatible_draining_silo_picks_itself_until_it_is_empty(void)
{
    begin(0);
    for (int without_cache = 0; without_cache <= 1; without_cache++) {
        qvt_client *silo = connect_as("a", without_cache);
        qvt_find_request request = asking("order-1");
        EXPECT_EQUAL_FATAL(qvt_client_enter_phase(silo, QVT_PHASE_DRAINING, NULL), QVT_OK);
        qvt_client *other = connect_as(NULL, false);

        EXPECT_TEXT(picked(silo, request), "a");
        if (!without_cache) {
            await_prepared(silo, request);
            EXPECT_TEXT(picked(silo, request), "a");
        }
        EXPECT_TEXT(picked(other, request), "");

        request.version = "2.0.0";
        EXPECT_TEXT(picked(silo, request), "");
        qvt_client_set_empty(silo, true);
        qvt_find_result *result = pick(silo, asking("order-1"));
        EXPECT_EQUAL(qvt_find_result_count(result), 0);
        EXPECT_EQUAL(qvt_find_result_empty_reason(result), QVT_EMPTY_ALL_DRAINING);

        qvt_find_result_free(result);
        qvt_client_free(other);
        qvt_client_free(silo);
    }
}

static void draining_silo_picks_another_one_if_there_is_one(void)
{
    begin(2);
    EXPECT_EQUAL_FATAL(qvt_client_enter_phase(silos[0], QVT_PHASE_DRAINING, NULL), QVT_OK);
    await_prepared(silos[0], asking("order-1"));
    EXPECT_TEXT(picked(silos[0], asking("order-1")), "b");
    end(NULL);
}

static void invalid_picks_are_refused_like_finds(void)
{
    qvt_find_result *result = NULL;
    qvt_find_request request = asking("\xff");
    begin(1);
    await_prepared(silos[0], asking("order-1"));

    EXPECT_EQUAL(qvt_client_pick(&result, silos[0], &request, NULL), QVT_INVALID_ARGUMENT);
    request = asking("order-1");
    request.version = "one";
    EXPECT_EQUAL(qvt_client_pick(&result, silos[0], &request, NULL), QVT_INVALID_ARGUMENT);
    request.actor_type = NULL;
    EXPECT_EQUAL(qvt_client_pick(&result, silos[0], &request, NULL), QVT_INVALID_ARGUMENT);
    EXPECT_EQUAL(qvt_client_pick(&result, silos[0], NULL, NULL), QVT_INVALID_ARGUMENT);
    end(NULL);
}

static void keep_result(void *data, qvt_find_result *result, const qvt_error *error)
{
    _Atomic(qvt_find_result *) *kept = data;
    if (error->status != QVT_OK) {
        abort();
    }
    atomic_store(kept, result);
}

static void callback_form_picks_the_same_silos(void)
{
    begin(SILOS);
    for (int without_cache = 0; without_cache <= 1; without_cache++) {
        qvt_client *client = connect_as(NULL, without_cache);
        for (unsigned actor = 0; actor < ACTORS; actor++) {
            char id[16];
            snprintf(id, sizeof id, "order-%u", actor);
            const qvt_find_request request = asking(id);

            _Atomic(qvt_find_result *) result = NULL;
            EXPECT_EQUAL_FATAL(qvt_client_pick_async(client, &request, NULL, keep_result, &result), QVT_OK);
            while (atomic_load(&result) == NULL) {
                sched_yield();
            }

            EXPECT_EQUAL(qvt_find_result_count(result), ROUTE_SILOS_MAX);
            EXPECT_EQUAL(qvt_find_result_silo(result, 0)->silo_id[0], picked(client, request)[0]);
            qvt_find_result_free(result);
        }

        const qvt_find_request without_size = {.actor_type = "Order"};
        EXPECT_EQUAL(qvt_client_pick_async(client, &without_size, NULL, keep_result, NULL), QVT_INVALID_ARGUMENT);
        qvt_client_free(client);
    }
    end(NULL);
}

SUITE_MAIN("client/pick", SUITE_CASE(tracker_table_and_prepared_picks_all_give_the_route),
           SUITE_CASE(limit_cuts_the_route_and_explain_lists_the_rest),
           SUITE_CASE(picks_without_an_actor_spread_and_finds_keep_their_order),
           SUITE_CASE(silent_silo_comes_last_even_with_a_limit), SUITE_CASE(repeated_pick_neither_locks_nor_allocates),
           SUITE_CASE(results_outlive_their_client),
           SUITE_CASE(compatible_draining_silo_picks_itself_until_it_is_empty),
           SUITE_CASE(draining_silo_picks_another_one_if_there_is_one),
           SUITE_CASE(invalid_picks_are_refused_like_finds), SUITE_CASE(callback_form_picks_the_same_silos))
