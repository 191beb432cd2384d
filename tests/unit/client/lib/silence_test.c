/* Silos that did not answer come last, with real clients of the local tracker. */
#include "client/lib/cache/silence.h"

#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "client/lib/core/client.h"
#include "client/lib/cache/found.h"
#include "client/lib/cache/result.h"
#include "tests/support/suite.h"

enum { SILOS = 3, THREADS = 4, FINDS = 5000, CHANGES = 200 };

static const char *const names[SILOS] = {"a", "b", "c"};

static qvt_client *connect_as(const char *silo_id, bool without_cache)
{
    qvt_client *client = NULL;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    const qvt_actor_version order = {.actor_type = "Order", .version = "1.0.0"};
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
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

static void begin(qvt_client *silos[SILOS])
{
    for (size_t i = 0; i < SILOS; i++) {
        silos[i] = connect_as(names[i], true);
    }
}

static void end(qvt_client *silos[SILOS])
{
    for (size_t i = 0; i < SILOS; i++) {
        qvt_client_free(silos[i]);
    }
}

/* The ids of the silos that are found, in their order. The text stays until the next call. */
static const char *ids(const qvt_find_result *result)
{
    static char text[64];
    text[0] = '\0';
    for (size_t i = 0; i < qvt_find_result_count(result); i++) {
        strncat(text, qvt_find_result_silo(result, i)->silo_id, sizeof text - strlen(text) - 1);
    }
    return text;
}

static const char *find(qvt_client *client, uint32_t limit, uint64_t incarnations[SILOS])
{
    qvt_find_result *result = NULL;
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Order";
    request.limit = limit;
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    const char *found = ids(result);
    for (size_t i = 0; incarnations != NULL && i < qvt_find_result_count(result); i++) {
        incarnations[i] = qvt_find_result_silo(result, i)->incarnation;
    }
    qvt_find_result_free(result);
    return found;
}

/* Finds until the snapshot answers with all silos. */
static void await_cache(qvt_client *client)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_error error;
    bool is_whole = false;
    request.actor_type = "Order";
    while (!is_whole) {
        qvt_find_result *result = NULL;
        bool is_answered = cache_find(&client->cache, &request, &result, &error);
        is_whole = is_answered && result != NULL && qvt_find_result_count(result) == SILOS;
        qvt_find_result_free(result);
        sched_yield();
    }
}

/* What both ways of finding have in common: through the snapshot, and through the tracker. */
static void run_order(bool without_cache)
{
    qvt_client *silos[SILOS], *client, *other;
    uint64_t incarnations[SILOS];
    begin(silos);
    client = connect_as(NULL, without_cache);
    other = connect_as(NULL, without_cache);
    if (!without_cache) {
        await_cache(client);
    }
    char before[8], first[2] = "", expected[8];
    snprintf(before, sizeof before, "%s", find(client, 0, incarnations));
    EXPECT_EQUAL_FATAL(strlen(before), SILOS);
    first[0] = before[0];
    snprintf(expected, sizeof expected, "%s%s", before + 1, first);
    qvt_client_note_silence(client, incarnations[0]);
    for (size_t i = 0; i < 3; i++) {
        EXPECT_TEXT(find(client, 0, NULL), expected);
    }
    EXPECT_TEXT(find(other, 0, NULL), before);
    expected[2] = '\0';
    EXPECT_TEXT(find(client, 2, NULL), expected);
    expected[1] = '\0';
    EXPECT_TEXT(find(client, 1, NULL), expected);
    qvt_client_note_silence(client, incarnations[1]);
    qvt_client_note_silence(client, incarnations[2]);
    EXPECT_TEXT(find(client, 0, NULL), before);
    EXPECT_TEXT(find(client, 1, NULL), first);
    qvt_client_free(client);
    qvt_client_free(other);
    end(silos);
}

static void silent_silo_comes_last_in_finds_from_the_snapshot(void)
{
    run_order(false);
}

static void silent_silo_comes_last_in_finds_that_ask_the_tracker(void)
{
    run_order(true);
}

static void new_process_of_a_silent_silo_is_not_silent(void)
{
    qvt_client *silos[SILOS], *client;
    uint64_t incarnations[SILOS];
    begin(silos);
    client = connect_as(NULL, true);
    char before[8];
    snprintf(before, sizeof before, "%s", find(client, 0, incarnations));
    qvt_client_note_silence(client, incarnations[0]);
    EXPECT_EQUAL(find(client, 0, NULL)[2], before[0]);
    const size_t silent = (size_t)(before[0] - 'a');
    qvt_client_free(silos[silent]);
    silos[silent] = connect_as(names[silent], true);
    EXPECT_TEXT(find(client, 0, NULL), before);
    qvt_client_free(client);
    end(silos);
}

static void silent_silo_gets_its_place_back_after_the_timeout(void)
{
    qvt_client *silos[SILOS], *client;
    uint64_t incarnations[SILOS];
    begin(silos);
    client = connect_as(NULL, true);
    char before[8];
    snprintf(before, sizeof before, "%s", find(client, 0, incarnations));

    qvt_client_note_silence(client, 0);
    CU_ASSERT_FALSE(silence_is_known(&client->silences));

    qvt_client_note_silence(client, incarnations[0]);
    CU_ASSERT_TRUE(silence_is_known(&client->silences));
    EXPECT_EQUAL(find(client, 0, NULL)[2], before[0]);

    atomic_store(&client->silences.until_us, 1); /* as if the time had passed */
    EXPECT_TEXT(find(client, 0, NULL), before);
    CU_ASSERT_FALSE(silence_is_known(&client->silences));
    qvt_client_free(client);
    end(silos);
}

/* A result of its own with these incarnations. */
static qvt_find_result *result_of(const uint64_t *incarnations, size_t count)
{
    const qvt_answer answer = {.age_ms = 0};
    qvt_find_result *result = NULL;
    struct found_silos *found = calloc(1, sizeof *found);
    CU_ASSERT_PTR_NOT_NULL_FATAL(found);
    atomic_init(&found->refs, 1);
    arena_init(&found->arena, 1 << 16);
    qvt_found_silo *silos = arena_alloc(&found->arena, count * sizeof *silos);
    CU_ASSERT_PTR_NOT_NULL_FATAL(silos);
    for (size_t i = 0; i < count; i++) {
        silos[i] = (qvt_found_silo){.silo_id = "", .incarnation = incarnations[i]};
    }
    found->silos = silos;
    found->count = count;
    EXPECT_EQUAL_FATAL(result_new(&result, found, &answer), QVT_OK);
    return result;
}

static void silo_that_is_noted_often_displaces_no_other(void)
{
    static const uint64_t incarnations[] = {1, 2, 3};
    struct silences silences = {0};
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    silence_record(&silences, 1, monotonic_us());
    for (size_t i = 0; i < 2 * SILENCES_MAX; i++) {
        silence_record(&silences, 2, monotonic_us());
    }
    qvt_find_result *result = result_of(incarnations, 3);
    EXPECT_EQUAL(silence_order(&silences, 0, &result), QVT_OK);
    EXPECT_EQUAL(qvt_find_result_silo(result, 0)->incarnation, 3);
    qvt_find_result_free(result);
    request.limit = 5;
    EXPECT_EQUAL(silence_limit(&silences, &request), 7);
    request.explain = true;
    EXPECT_EQUAL(silence_limit(&silences, &request), 5);
    request = (qvt_find_request){.limit = UINT32_MAX};
    EXPECT_EQUAL(silence_limit(&silences, &request), UINT32_MAX);
}

static void *find_often(void *data)
{
    for (uint32_t i = 0; i < FINDS; i++) {
        qvt_find_result *result = NULL;
        qvt_find_request request = QVT_FIND_REQUEST_INIT;
        request.actor_type = "Order";
        request.limit = i % 3;
        if (qvt_client_find(&result, data, &request, NULL) != QVT_OK || qvt_find_result_count(result) == 0) {
            return data;
        }
        qvt_find_result_free(result);
    }
    return NULL;
}

/* The answers that are put in another order belong to snapshots that go away meanwhile. */
static void finds_go_on_while_silos_change_and_are_silent(void)
{
    pthread_t threads[THREADS];
    qvt_client *silos[SILOS], *client;
    uint64_t incarnations[SILOS];
    begin(silos);
    client = connect_as(NULL, false);
    await_cache(client);
    (void)find(client, 0, incarnations);

    for (size_t i = 0; i < THREADS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&threads[i], NULL, find_often, client), 0);
    }

    for (size_t i = 0; i < CHANGES; i++) {
        char build_id[16];
        snprintf(build_id, sizeof build_id, "%zu", i);
        const qvt_actor_version order = {.actor_type = "Order", .version = "1.0.0", .build_id = build_id};
        qvt_client_note_silence(client, incarnations[i % SILOS]);
        EXPECT_EQUAL(qvt_client_set_versions(silos[i % SILOS], &order, 1, NULL), QVT_OK);
    }

    for (size_t i = 0; i < THREADS; i++) {
        void *failed = client;
        pthread_join(threads[i], &failed);
        CU_ASSERT_PTR_NULL(failed);
    }
    qvt_client_free(client);
    end(silos);
}

static void repeated_silence_lasts_twice_as_long_up_to_80_s(void)
{
    static const struct {
        int64_t at_s, length_s;
    } ROWS[] = {{1, 10}, {5, 10}, {16, 20}, {17, 20}, {40, 40}, {90, 80}, {200, 80}, {500, 10}};
    struct silences silences = {0};

    FOR_EACH_ROW(i, ROWS) {
        silence_record(&silences, 7, ROWS[i].at_s * 1000000);
        EXPECT_EQUAL(atomic_load(&silences.until_us), (ROWS[i].at_s + ROWS[i].length_s) * 1000000);
    }
}

static void long_silences_make_room_for_a_whole_new_route(void)
{
    static const uint64_t route[ROUTE_SILOS_MAX] = {101, 102, 103, 104, 105, 106, 107, 108};
    struct silences silences = {0};
    const int64_t now_us = monotonic_us();
    for (uint64_t incarnation = 1; incarnation <= SILENCES_MAX; incarnation++) {
        silence_record(&silences, incarnation, now_us);
        silence_record(&silences, incarnation, now_us + SILENCE_FIRST_US);
    }

    for (size_t i = 0; i < ROUTE_SILOS_MAX; i++) {
        silence_record(&silences, route[i], now_us + SILENCE_FIRST_US + 1);
    }
    qvt_find_result *result = result_of(route, ROUTE_SILOS_MAX);
    CU_ASSERT_TRUE(silence_covers(&silences, atomic_load(&result->found)));
    qvt_find_result_free(result);
}

SUITE_MAIN("client/silence", SUITE_CASE(silent_silo_comes_last_in_finds_from_the_snapshot),
           SUITE_CASE(silent_silo_comes_last_in_finds_that_ask_the_tracker),
           SUITE_CASE(new_process_of_a_silent_silo_is_not_silent),
           SUITE_CASE(silent_silo_gets_its_place_back_after_the_timeout),
           SUITE_CASE(finds_go_on_while_silos_change_and_are_silent),
           SUITE_CASE(silo_that_is_noted_often_displaces_no_other),
           SUITE_CASE(repeated_silence_lasts_twice_as_long_up_to_80_s),
           SUITE_CASE(long_silences_make_room_for_a_whole_new_route))
