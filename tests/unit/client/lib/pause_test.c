/* Calls that pause, because a proxy answers while its tracker is away. */
#include <limits.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "client/lib/core/client.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/virtual_time.h"

enum { TIMEOUT_MS = 5000, IN_A_PAUSE_MS = 1000 };

static qvt_error last_error;
static unsigned ends, cancels;

static void on_written(void *data, const qvt_error *error)
{
    (void)data;
    last_error = *error;
    cancels += error->status == QVT_CANCELLED;
    tracker_count(&ends);
}

static void on_found(void *data, qvt_find_result *result, const qvt_error *error)
{
    qvt_find_result_free(result);
    on_written(data, error);
}

static qvt_client *connect_to_proxy(void)
{
    qvt_client *client = tracker_connect(NULL);
    tracker.failing_finds = UINT_MAX;
    tracker.register_status = QVT_UNAVAILABLE;
    ends = cancels = 0;
    return client;
}

static void begin_find(qvt_client *client)
{
    const qvt_find_request request = QVT_FIND_REQUEST_INIT;
    EXPECT_EQUAL_FATAL(qvt_client_find_async(client, &request, NULL, on_found, NULL), QVT_OK);
}

static void begin_registration(qvt_client *client)
{
    const qvt_silo_options silo = a_silo();
    EXPECT_EQUAL_FATAL(qvt_client_register_async(client, &silo, NULL, on_written, NULL), QVT_OK);
}

static qvt_status await_end(void)
{
    pthread_mutex_lock(&tracker.lock);
    AWAIT(ends == 1);
    pthread_mutex_unlock(&tracker.lock);
    return last_error.status;
}

static void fail_finds_from_now_on(unsigned count, const char *reason)
{
    pthread_mutex_lock(&tracker.lock);
    tracker.failing_finds = count;
    tracker.failing_reason = reason;
    pthread_mutex_unlock(&tracker.lock);
}

static int64_t ms_since(int64_t began_us)
{
    return (monotonic_us() - began_us) / 1000;
}

static void call_is_repeated_until_its_deadline_and_keeps_the_error_of_the_proxy(void)
{
    qvt_client *client = connect_to_proxy();
    const int64_t began_us = monotonic_us();
    begin_find(client);

    EXPECT_EQUAL(await_end(), QVT_UNAVAILABLE);
    EXPECT_TEXT(last_error.message, "not now");
    EXPECT_COMPARE(ms_since(began_us), >=, TIMEOUT_MS - 10);
    EXPECT_COMPARE(ms_since(began_us), <=, TIMEOUT_MS + 10);

    EXPECT_COMPARE(tracker.finds, >, 12);
    EXPECT_COMPARE(tracker.finds, <, 20);
    qvt_client_free(client);
}

static void deadline_in_a_later_attempt_names_the_error_of_the_proxy(void)
{
    qvt_client *client = connect_to_proxy();
    begin_find(client);
    virtual_time_sleep(IN_A_PAUSE_MS);

    pthread_mutex_lock(&tracker.lock);
    tracker.failing_finds = 0;
    tracker.hold_finds = true;
    pthread_mutex_unlock(&tracker.lock);

    EXPECT_EQUAL(await_end(), QVT_DEADLINE_EXCEEDED);
    CU_ASSERT_PTR_NOT_NULL(strstr(last_error.message, "; before that, not now"));
    qvt_client_free(client);
}

static void call_outlasts_each_stage_of_a_restart(void)
{
    qvt_client *client = connect_to_proxy();
    fail_finds_from_now_on(UINT_MAX, "SHUTTING_DOWN");
    begin_find(client);
    virtual_time_sleep(IN_A_PAUSE_MS);

    fail_finds_from_now_on(UINT_MAX, NULL);
    virtual_time_sleep(IN_A_PAUSE_MS);

    fail_finds_from_now_on(3, "WARMING_UP");
    EXPECT_EQUAL(await_end(), QVT_OK);
    qvt_client_free(client);
}

static void refusal_of_a_tracker_ends_the_call_without_a_pause(void)
{
    qvt_client *client = connect_to_proxy();
    fail_finds_from_now_on(UINT_MAX, "STORE_UNAVAILABLE");
    begin_find(client);

    EXPECT_EQUAL(await_end(), QVT_UNAVAILABLE);
    EXPECT_EQUAL(tracker.finds, 4);
    qvt_client_free(client);
}

static void write_that_is_to_fail_fast_does_not_wait_for_one_that_pauses(void)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.fail_fast = true;
    qvt_client *client = connect_to_proxy();
    begin_registration(client);
    virtual_time_sleep(IN_A_PAUSE_MS);

    EXPECT_EQUAL(qvt_client_enter_phase(client, QVT_PHASE_ACTIVE, &call), QVT_UNAVAILABLE);
    EXPECT_EQUAL(ends, 0);
    qvt_client_free(client);
}

static void freeing_the_client_cancels_calls_that_pause(void)
{
    qvt_client *client = connect_to_proxy();
    begin_find(client);
    begin_find(client);
    begin_registration(client);
    virtual_time_sleep(IN_A_PAUSE_MS);

    const int64_t began_us = monotonic_us();
    qvt_client_free(client);
    EXPECT_EQUAL(ms_since(began_us), 0);
    EXPECT_EQUAL(ends, 3);
    EXPECT_EQUAL(cancels, 3);
}

static void freeing_the_client_cancels_a_write_that_pauses_and_unregisters_the_silo(void)
{
    qvt_client *client = tracker_connect_silo(NULL);
    tracker.update_status = QVT_UNAVAILABLE;
    ends = cancels = 0;
    EXPECT_EQUAL(qvt_client_enter_phase_async(client, QVT_PHASE_DRAINING, NULL, on_written, NULL), QVT_OK);
    virtual_time_sleep(IN_A_PAUSE_MS);

    qvt_client_free(client);
    EXPECT_EQUAL(cancels, 1);
    EXPECT_EQUAL(tracker.unregisters, 1);
}

static void call_that_fails_while_the_client_is_freed_does_not_pause(void)
{
    qvt_client *client = connect_to_proxy();
    tracker.delay_registers_ms = 20;
    begin_registration(client);
    virtual_time_sleep(10);

    qvt_client_free(client);
    EXPECT_EQUAL(ends, 1);
    EXPECT_EQUAL(tracker.registers, 4);
}

SUITE_MAIN("client/pause", SUITE_CASE(call_is_repeated_until_its_deadline_and_keeps_the_error_of_the_proxy),
           SUITE_CASE(deadline_in_a_later_attempt_names_the_error_of_the_proxy),
           SUITE_CASE(call_outlasts_each_stage_of_a_restart),
           SUITE_CASE(refusal_of_a_tracker_ends_the_call_without_a_pause),
           SUITE_CASE(write_that_is_to_fail_fast_does_not_wait_for_one_that_pauses),
           SUITE_CASE(freeing_the_client_cancels_calls_that_pause),
           SUITE_CASE(freeing_the_client_cancels_a_write_that_pauses_and_unregisters_the_silo),
           SUITE_CASE(call_that_fails_while_the_client_is_freed_does_not_pause))
