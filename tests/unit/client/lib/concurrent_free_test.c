/* Clients that end while other threads ask: on the same client, and on others of the process. */
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/watch_answers.h"

enum { THREADS = 4, LIVES = 20 };

static qvt_find_request any_order(bool linearizable)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Order";
    request.linearizable = linearizable;
    return request;
}

/* Asks the tracker, which does not answer; returns how the call ended. */
static void *wait_for_find(void *data)
{
    qvt_find_result *result = NULL;
    qvt_find_request request = any_order(true);
    qvt_status status = qvt_client_find(&result, data, &request, NULL);
    return (void *)(uintptr_t)status;
}

static void free_ends_the_calls_that_other_threads_wait_for(void)
{
    for (unsigned life = 0; life < LIVES; life++) {
        pthread_t threads[THREADS];
        qvt_watch *watch;
        qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
        qvt_client *client = tracker_connect_silo(NULL);
        tracker.hold_finds = true;

        EXPECT_EQUAL_FATAL(qvt_client_watch(&watch, client, &options, NULL), QVT_OK);
        for (size_t i = 0; i < THREADS; i++) {
            EXPECT_EQUAL_FATAL(pthread_create(&threads[i], NULL, wait_for_find, client), 0);
        }
        pthread_mutex_lock(&tracker.lock);
        AWAIT(tracker.finds == THREADS);
        pthread_mutex_unlock(&tracker.lock);

        qvt_client_free(client);
        for (size_t i = 0; i < THREADS; i++) {
            void *status;
            pthread_join(threads[i], &status);
            EXPECT_EQUAL((uintptr_t)status, QVT_CANCELLED);
        }
    }
}

/* --- clients of several threads: each thread frees results that another one found on a client that has ended */

static _Atomic(qvt_find_result *) left;
static qvt_client_options common;

static void serve_one_host(struct fake_call *call)
{
    if (call->is_first) {
        answer_watch_reset(&call->answer, STORE_ID, 5);
        answer_watch_host(&call->more[0], "a", "1.0.0");
        answer_watch_end(&call->more[1], STORE_ID, 5);
    }
}

/* From the snapshot, which has one silo; the tracker's own answers have another number. */
static qvt_find_result *find_cached(qvt_client *client)
{
    qvt_find_result *result = NULL;
    qvt_find_request request = any_order(false);
    while (qvt_client_find(&result, client, &request, NULL) == QVT_OK && qvt_find_result_count(result) != 1) {
        qvt_find_result_free(result);
        result = NULL;
        (void)sched_yield();
    }
    return result;
}

/* NULL: all went well. */
static void *live_and_end(void *data)
{
    uintptr_t failures = 0;
    (void)data;
    for (unsigned life = 0; life < LIVES; life++) {
        qvt_client *client = NULL;
        qvt_watch *watch = NULL;
        qvt_silo_options silo = a_silo();
        qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
        if (qvt_client_new(&client, &common, NULL) != QVT_OK) {
            return &left;
        }
        failures += qvt_client_watch(&watch, client, &options, NULL) != QVT_OK;
        failures += qvt_client_register(client, &silo, NULL) != QVT_OK;
        qvt_find_result *result = find_cached(client);
        failures += result == NULL;
        qvt_find_result *others = atomic_exchange(&left, result);
        failures += others != NULL && qvt_find_result_silo(others, 0)->incarnation != 7;
        qvt_find_result_free(others);
        qvt_client_free(client);
    }
    return (void *)failures;
}

static void clients_are_freed_concurrently(void)
{
    pthread_t threads[THREADS];
    common = (qvt_client_options)QVT_CLIENT_OPTIONS_INIT;
    tracker_prepare(&common);
    tracker.serve_watch = serve_one_host;
    for (size_t i = 0; i < THREADS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&threads[i], NULL, live_and_end, NULL), 0);
    }
    for (size_t i = 0; i < THREADS; i++) {
        void *failures;
        pthread_join(threads[i], &failures);
        CU_ASSERT_PTR_NULL(failures);
    }
    qvt_find_result_free(atomic_exchange(&left, NULL));
}

SUITE_MAIN("client/concurrent_free", SUITE_CASE(free_ends_the_calls_that_other_threads_wait_for),
           SUITE_CASE(clients_are_freed_concurrently))
