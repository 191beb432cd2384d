#include "qvt/qvt.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "rules/reconnect_pace.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/virtual_time.h"

/* What most tests begin with. */
static qvt_client *start(void)
{
    return tracker_connect(NULL);
}

static qvt_client *start_registered(void)
{
    return tracker_connect_silo(NULL);
}

static qvt_registration read_registration(const qvt_client *client)
{
    qvt_registration registration = QVT_REGISTRATION_INIT;
    EXPECT_EQUAL(qvt_client_read_registration(client, &registration), QVT_OK);
    return registration;
}

static void registration_sends_silo_and_versions_and_keeps_what_was_granted(void)
{
    qvt_client *client = start_registered();
    qvt_registration registration = read_registration(client);
    EXPECT_TEXT(tracker.silo_id, "silo-1");
    EXPECT_TEXT(tracker.versions, "Cart=1.0.0-rc.1+7 Order=2.1.0 ");
    EXPECT_EQUAL(registration.state, QVT_SILO_REGISTERED);
    EXPECT_EQUAL(registration.incarnation, 42);
    EXPECT_EQUAL(registration.lease_ttl_ms, TTL_MS);
    EXPECT_EQUAL(registration.registrations, 1);
    qvt_client_free(client);
}

static void heartbeats_are_sent_automatically(void)
{
    qvt_client *client = start_registered();
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.heartbeats >= 3);
    pthread_mutex_unlock(&tracker.lock);
    qvt_registration registration = read_registration(client);
    EXPECT_COMPARE(registration.renewals, >=, 2);
    EXPECT_EQUAL(registration.lease_remaining_ms, TTL_MS);
    EXPECT_EQUAL(registration.registrations, 1);
    qvt_client_free(client);
}

static void lost_silo_is_registered_anew_with_the_incarnation_it_held(void)
{
    qvt_client *client = start_registered();
    pthread_mutex_lock(&tracker.lock);
    uint8_t instance_id[16];
    memcpy(instance_id, tracker.instance_id, sizeof instance_id);
    tracker.knows_silo = false;
    AWAIT(tracker.registers == 2);
    AWAIT(tracker.states >= 3);

    EXPECT_EQUAL(tracker.state, QVT_SILO_REGISTERED);
    EXPECT_EQUAL(tracker.held, 42);
    EXPECT_TEXT(tracker.held_store_id, STORE_ID);
    EXPECT_TEXT(tracker.versions, "Cart=1.0.0-rc.1+7 Order=2.1.0 ");
    EXPECT_EQUAL(memcmp(instance_id, tracker.instance_id, sizeof instance_id), 0);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void lost_silo_keeps_trying_while_registration_fails(void)
{
    qvt_client *client = start_registered();
    pthread_mutex_lock(&tracker.lock);
    tracker.knows_silo = false;
    tracker.register_status = QVT_UNAVAILABLE;
    AWAIT(tracker.registers >= 3);
    tracker.register_status = QVT_OK;
    AWAIT(tracker.state == QVT_SILO_REGISTERED && tracker.states >= 3);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void transient_heartbeat_errors_keep_the_silo_registered(void)
{
    qvt_client *client = start_registered();
    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_UNAVAILABLE;
    AWAIT(tracker.heartbeats >= 3);
    tracker.heartbeat_status = QVT_OK;
    AWAIT(tracker.heartbeats >= 6);
    EXPECT_EQUAL(tracker.registers, 1);
    EXPECT_EQUAL(tracker.states, 1);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void client_fails_over_from_an_endpoint_that_answers_no_heartbeat(void)
{
    unsigned before = fake_rpc_left_endpoints();
    qvt_client *client = start_registered();
    pthread_mutex_lock(&tracker.lock);
    tracker.hold_heartbeats = true;
    AWAIT(tracker.heartbeats >= 3);
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_COMPARE(fake_rpc_left_endpoints(), >, before);
    qvt_client_free(client);
}

static void superseded_silo_stops(void)
{
    qvt_client *client = start_registered();
    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_ABORTED;
    AWAIT(tracker.state == QVT_SILO_SUPERSEDED);
    EXPECT_EQUAL(tracker.state_reason, QVT_ABORTED);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
    EXPECT_EQUAL(tracker.unregisters, 0);
    EXPECT_EQUAL(tracker.registers, 1);
}

static void freeing_the_client_unregisters_its_silo(void)
{
    qvt_client *client = start_registered();
    qvt_client_free(client);
    EXPECT_EQUAL(tracker.unregisters, 1);
}

static void unregistering_ends_heartbeats_and_local_versions(void)
{
    char version[QVT_VERSION_MAX + 1];
    qvt_client *client = start_registered();
    EXPECT_EQUAL(qvt_client_unregister(client, NULL), QVT_OK);
    EXPECT_EQUAL(read_registration(client).state, QVT_SILO_UNREGISTERED);
    EXPECT_EQUAL(qvt_client_local_version(version, sizeof version, client, "Order"), QVT_NOT_FOUND);
    EXPECT_EQUAL(qvt_client_unregister(client, NULL), QVT_OK);
    qvt_client_free(client);
    EXPECT_EQUAL(tracker.unregisters, 1);
}

static void local_version_needs_no_network(void)
{
    char version[QVT_VERSION_MAX + 1];
    qvt_client *client = start();
    qvt_silo_options silo = a_silo();
    EXPECT_EQUAL(qvt_client_local_version(version, sizeof version, client, "Order"), QVT_NOT_FOUND);

    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_client_local_version(version, sizeof version, client, "Order"), QVT_OK);
    EXPECT_TEXT(version, "2.1.0");

    EXPECT_EQUAL(qvt_client_local_version(version, 5, client, "Order"), QVT_INVALID_ARGUMENT);
    EXPECT_EQUAL(qvt_client_local_version(version, 6, client, "Order"), QVT_OK);
    EXPECT_EQUAL(qvt_client_local_version(version, sizeof version, client, "Nobody"), QVT_NOT_FOUND);
    qvt_client_free(client);
}

static void new_versions_replace_the_old_ones_also_in_a_later_registration(void)
{
    static const qvt_actor_version later = {.actor_type = "Order", .version = "3.0.0"};
    char version[QVT_VERSION_MAX + 1];
    qvt_client *client = start_registered();

    EXPECT_EQUAL(qvt_client_set_versions(client, &later, 1, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_client_local_version(version, sizeof version, client, "Order"), QVT_OK);
    EXPECT_TEXT(version, "3.0.0");
    EXPECT_EQUAL(qvt_client_local_version(version, sizeof version, client, "Cart"), QVT_NOT_FOUND);

    pthread_mutex_lock(&tracker.lock);
    tracker.knows_silo = false;
    AWAIT(tracker.registers == 2);
    EXPECT_TEXT(tracker.versions, "Order=3.0.0 ");
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void refused_versions_change_nothing(void)
{
    char version[QVT_VERSION_MAX + 1];
    qvt_error error;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_client *client = start_registered();
    call.error = &error;
    EXPECT_EQUAL(qvt_client_set_versions(client, NULL, 0, &call), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "actor_type_versions");
    EXPECT_EQUAL(qvt_client_local_version(version, sizeof version, client, "Order"), QVT_OK);
    qvt_client_free(client);
}

static void versions_without_a_silo_are_refused(void)
{
    qvt_client *client = start();
    EXPECT_EQUAL(qvt_client_set_versions(client, two_versions, 2, NULL), QVT_FAILED_PRECONDITION);
    qvt_client_free(client);
}

static void second_silo_on_one_client_is_refused(void)
{
    qvt_client *client = start_registered();
    qvt_silo_options silo = a_silo();
    silo.silo_id = "silo-2";
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_ALREADY_EXISTS);
    EXPECT_EQUAL(tracker.registers, 1);
    qvt_client_free(client);
}

static void find_shows_every_member_of_the_answer(void)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_find_result *result = NULL;
    qvt_client *client = tracker_connect(NULL);
    tracker.knows_silo = true;
    tracker.is_cut = true;
    request.actor_type = "Order";
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    qvt_client_free(client);

    EXPECT_EQUAL_FATAL(qvt_find_result_count(result), 2);
    const qvt_found_silo *second = qvt_find_result_silo(result, 1);
    EXPECT_TEXT(qvt_find_result_silo(result, 0)->silo_id, "a");
    EXPECT_TEXT(second->silo_id, "b");
    EXPECT_TEXT(second->address, "::1");
    EXPECT_TEXT(second->version, "2.2.0");
    EXPECT_EQUAL(second->port, 65535);
    EXPECT_EQUAL(second->incarnation, UINT64_MAX);
    CU_ASSERT(second->suspect);
    CU_ASSERT(second->unhealthy);

    const qvt_answer *answer = qvt_find_result_answer(result);
    EXPECT_TEXT(answer->position.store_id, STORE_ID);
    EXPECT_EQUAL(answer->position.revision, 7);
    EXPECT_EQUAL(answer->position.token, UINT64_MAX);
    EXPECT_EQUAL(answer->cache_ttl_ms, 10000);
    CU_ASSERT(answer->is_aged);
    EXPECT_EQUAL(answer->age_ms, 500);
    EXPECT_EQUAL(qvt_find_result_empty_reason(result), QVT_EMPTY_NOT);
    qvt_find_result_free(result);
}

static void empty_find_is_ok_and_has_a_reason(void)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_find_result *result = NULL;
    qvt_client *client = start();
    request.actor_type = "Order";
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_find_result_count(result), 0);
    EXPECT_EQUAL(qvt_find_result_empty_reason(result), QVT_EMPTY_UNKNOWN_TYPE);
    qvt_find_result_free(result);
    qvt_client_free(client);
}

static void capabilities_of_one_silo_are_sorted_and_complete(void)
{
    qvt_capabilities *capabilities = NULL;
    qvt_client *client = start_registered();
    EXPECT_EQUAL_FATAL(qvt_client_silo_capabilities(&capabilities, client, "silo-1", NULL), QVT_OK);

    EXPECT_EQUAL_FATAL(qvt_capabilities_count(capabilities), 1);
    const qvt_silo_versions *silo = qvt_capabilities_silo(capabilities, 0);
    EXPECT_EQUAL_FATAL(silo->version_count, 2);
    EXPECT_TEXT(silo->silo_id, "silo-1");
    EXPECT_TEXT(silo->versions[0].actor_type, "Cart");
    CU_ASSERT(silo->versions[0].has_contract_fingerprint);
    EXPECT_EQUAL(silo->versions[0].contract_fingerprint, 77);

    const qvt_actor_version *order = qvt_capabilities_find(capabilities, 0, "Order");
    CU_ASSERT_PTR_NOT_NULL_FATAL(order);
    EXPECT_TEXT(order->assembly_name, "shop");
    CU_ASSERT(order->has_state_schema);
    EXPECT_EQUAL(order->writes, 3);
    CU_ASSERT_PTR_NULL(qvt_capabilities_find(capabilities, 0, "Nobody"));

    qvt_capabilities_free(capabilities);
    qvt_client_free(client);
}

static void answer_without_the_silo_is_an_error(void)
{
    qvt_capabilities *capabilities = NULL;
    qvt_client *client = tracker_connect_silo(NULL);
    pthread_mutex_lock(&tracker.lock);
    tracker.has_empty_answers = true;
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_EQUAL(qvt_client_silo_capabilities(&capabilities, client, "silo-1", NULL), QVT_INTERNAL);
    CU_ASSERT_PTR_NULL(capabilities);
    qvt_client_free(client);
}

static void list_of_capabilities_joins_all_pages(void)
{
    qvt_capabilities *capabilities = NULL;
    qvt_client *client = start();
    EXPECT_EQUAL_FATAL(qvt_client_list_capabilities(&capabilities, client, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_capabilities_count(capabilities), 3);
    EXPECT_TEXT(qvt_capabilities_silo(capabilities, 0)->silo_id, "silo-1");
    EXPECT_TEXT(qvt_capabilities_silo(capabilities, 2)->silo_id, "silo-3");
    qvt_capabilities_free(capabilities);
    qvt_client_free(client);
}

static void refusal_is_returned_and_kept_as_the_last_error(void)
{
    qvt_error error, last;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_capabilities *capabilities = NULL;
    qvt_client *client = start();
    call.error = &error;

    qvt_client_last_error(client, &last);
    EXPECT_EQUAL(last.status, QVT_OK);

    EXPECT_EQUAL(qvt_client_silo_capabilities(&capabilities, client, "silo-1", &call), QVT_NOT_FOUND);
    EXPECT_TEXT(error.reason, "NO_VERSIONS");
    qvt_client_last_error(client, &last);
    EXPECT_EQUAL(last.status, QVT_NOT_FOUND);
    CU_ASSERT_PTR_NULL(capabilities);
    qvt_client_free(client);
}

static void call_options_set_the_timeout_and_fail_fast(void)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_find_result *result = NULL;
    qvt_client *client = start();

    EXPECT_EQUAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    EXPECT_COMPARE(tracker.find_timeout_ms, >, 2000);
    EXPECT_COMPARE(tracker.find_timeout_ms, <=, 5000);
    CU_ASSERT(tracker.find_waits);
    qvt_find_result_free(result);
    result = NULL;

    call.timeout_ms = 2000;
    call.fail_fast = true;
    EXPECT_EQUAL(qvt_client_find(&result, client, &request, &call), QVT_OK);
    EXPECT_COMPARE(tracker.find_timeout_ms, >, 0);
    EXPECT_COMPARE(tracker.find_timeout_ms, <=, 2000);
    CU_ASSERT_FALSE(tracker.find_waits);
    qvt_find_result_free(result);
    result = NULL;

    call.timeout_ms = 30;
    tracker.hold_finds = true;
    EXPECT_EQUAL(qvt_client_find(&result, client, &request, &call), QVT_DEADLINE_EXCEEDED);
    CU_ASSERT_PTR_NULL(result);
    qvt_client_free(client);
}

static void know_two_endpoints(qvt_client_options *options)
{
    options->endpoint_count = 2;
}

static void client_fails_over_after_a_long_timeout_but_not_after_a_short_one(void)
{
    unsigned before = fake_rpc_left_endpoints();
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_silo_options silo = a_silo();
    qvt_find_result *result = NULL;
    qvt_client *client = tracker_connect(know_two_endpoints);
    tracker.hold_finds = true;
    tracker.hold_registers = true;

    call.timeout_ms = 20;
    EXPECT_EQUAL(qvt_client_find(&result, client, &request, &call), QVT_DEADLINE_EXCEEDED);
    EXPECT_EQUAL(qvt_client_register(client, &silo, &call), QVT_DEADLINE_EXCEEDED);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before);

    call.timeout_ms = 1000;
    EXPECT_EQUAL(qvt_client_find(&result, client, &request, &call), QVT_DEADLINE_EXCEEDED);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before + 1);
    EXPECT_EQUAL(qvt_client_register(client, &silo, &call), QVT_DEADLINE_EXCEEDED);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before + 2);
    qvt_client_free(client);
}

/* How a find ended, and how often the tracker was asked. */
static qvt_status find_failing(unsigned failing, const char *reason, void (*adjust)(qvt_client_options *options),
                               bool fail_fast, unsigned *asked)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_find_result *result = NULL;
    qvt_client *client = tracker_connect(adjust);
    tracker.failing_finds = failing;
    tracker.failing_reason = reason;
    call.fail_fast = fail_fast;
    qvt_status status = qvt_client_find(&result, client, &request, &call);
    EXPECT_EQUAL(result != NULL, status == QVT_OK);
    qvt_find_result_free(result);
    qvt_client_free(client);
    *asked = tracker.finds;
    return status;
}

static void find_whose_connection_breaks_is_retried(void)
{
    unsigned asked;
    EXPECT_EQUAL(find_failing(2, NULL, NULL, false, &asked), QVT_OK);
    EXPECT_EQUAL(asked, 3);
    EXPECT_EQUAL(find_failing(6, NULL, NULL, false, &asked), QVT_OK);
    EXPECT_EQUAL(asked, 7);
    EXPECT_EQUAL(find_failing(1, NULL, NULL, true, &asked), QVT_UNAVAILABLE);
    EXPECT_EQUAL(asked, 1);
}

static void client_fails_over_from_a_tracker_that_starts_stops_or_is_behind(void)
{
    unsigned asked, before = fake_rpc_left_endpoints();
    EXPECT_EQUAL(find_failing(1, "WARMING_UP", know_two_endpoints, false, &asked), QVT_OK);
    EXPECT_EQUAL(asked, 2);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before + 1);

    EXPECT_EQUAL(find_failing(1, "SHUTTING_DOWN", NULL, false, &asked), QVT_OK);
    EXPECT_EQUAL(asked, 2);

    EXPECT_EQUAL(find_failing(1, "BEHIND", know_two_endpoints, false, &asked), QVT_OK);
    EXPECT_EQUAL(asked, 2);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before + 3);
}

static void client_fails_over_after_a_find_only_if_the_answer_has_an_age(void)
{
    const unsigned before = fake_rpc_left_endpoints();
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_find_result *result = NULL;
    qvt_client *client = tracker_connect(know_two_endpoints);

    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    qvt_find_result_free(result);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before);

    tracker.is_cut = true;
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    qvt_find_result_free(result);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before + 1);

    qvt_client_free(client);
}

static void write_is_retried_on_other_trackers_within_its_timeout(void)
{
    const unsigned before = fake_rpc_left_endpoints();
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(know_two_endpoints);
    tracker.hold_registers = true;
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_DEADLINE_EXCEEDED);
    EXPECT_EQUAL(tracker.registers, 3);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before + 3);

    virtual_time_sleep(3 * RECONNECT_PAUSE_MS);
    tracker.hold_registers = false;
    tracker.register_status = QVT_UNAVAILABLE;
    tracker.failing_reason = "STORE_UNAVAILABLE";
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_UNAVAILABLE);
    EXPECT_EQUAL(tracker.registers, 3 + 5);

    /* The client has reconnected as often as it may, so it does not repeat the next call. */
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_UNAVAILABLE);
    EXPECT_EQUAL(tracker.registers, 3 + 5 + 1);
    qvt_client_free(client);
}

static void slow_answer_is_accepted_although_the_call_was_retried(void)
{
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(NULL);
    tracker.delay_registers_ms = 3000;
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    EXPECT_EQUAL(tracker.registers, 2);
    qvt_client_free(client);
}

static void keep_status(void *data, qvt_find_result *result, const qvt_error *error)
{
    *(qvt_status *)data = error == NULL ? QVT_OK : error->status;
    qvt_find_result_free(result);
}

static void free_cancels_pending_calls(void)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_status ended = QVT_OK;
    qvt_client *client = start_registered();
    request.actor_type = "Order";
    call.timeout_ms = PATIENCE_S * 1000;

    pthread_mutex_lock(&tracker.lock);
    tracker.hold_heartbeats = tracker.hold_finds = true;
    const unsigned before = tracker.heartbeats;
    EXPECT_EQUAL(qvt_client_find_async(client, &request, &call, keep_status, &ended), QVT_OK);
    AWAIT(tracker.heartbeats > before && tracker.finds > 0);
    pthread_mutex_unlock(&tracker.lock);

    qvt_client_free(client);
    EXPECT_EQUAL(ended, QVT_CANCELLED);
}

static void *find_often(void *data)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    char version[QVT_VERSION_MAX + 1];
    uintptr_t failures = 0;
    for (int i = 0; i < 200; i++) {
        qvt_find_result *result = NULL;
        failures += qvt_client_find(&result, data, &request, NULL) != QVT_OK ? 1 : 0;
        failures += qvt_client_local_version(version, sizeof version, data, "Order") != QVT_OK ? 1 : 0;
        qvt_find_result_free(result);
    }
    return (void *)failures;
}

static void threads_share_a_client(void)
{
    enum { THREADS = 8 };
    pthread_t threads[THREADS];
    qvt_client *client = start_registered();

    for (int i = 0; i < THREADS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&threads[i], NULL, find_often, client), 0);
    }
    for (int i = 0; i < 50; i++) {
        EXPECT_EQUAL(qvt_client_set_versions(client, two_versions, 2, NULL), QVT_OK);
    }

    for (int i = 0; i < THREADS; i++) {
        void *failures;
        pthread_join(threads[i], &failures);
        CU_ASSERT_PTR_NULL(failures);
    }
    qvt_client_free(client);
}

static qvt_client *reentered;
static qvt_status reentered_status;

static void call_back(void *data, qvt_silo_state state, const qvt_error *why)
{
    (void)data;
    (void)why;
    if (state == QVT_SILO_REGISTERED) {
        reentered_status = qvt_client_unregister(reentered, NULL);
    }
}

static void callbacks_that_call_the_library_are_refused(void)
{
    static const char *const endpoint = "tracker:7070";
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    qvt_client_free(start());
    options.endpoints = &endpoint;
    options.endpoint_count = 1;
    options.on_silo_state = call_back;
    EXPECT_EQUAL_FATAL(qvt_client_new(&reentered, &options, NULL), QVT_OK);

    qvt_silo_options silo = a_silo();
    EXPECT_EQUAL(qvt_client_register(reentered, &silo, NULL), QVT_OK);
    EXPECT_EQUAL(reentered_status, QVT_FAILED_PRECONDITION);
    qvt_client_free(reentered);
}

static void bad_options_are_refused_with_the_field(void)
{
    static const char *const good = "tracker:7070", *const bad = "nowhere";
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    qvt_client *client = NULL;
    qvt_error error;

    options.endpoints = &bad;
    options.endpoint_count = 1;
    EXPECT_EQUAL(qvt_client_new(&client, &options, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "endpoints");

    options.endpoints = &good;
    options.default_timeout_ms = 0;
    EXPECT_EQUAL(qvt_client_new(&client, &options, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "default_timeout_ms");

    options.default_timeout_ms = 1;
    options.connect_timeout_ms = 0;
    EXPECT_EQUAL(qvt_client_new(&client, &options, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "connect_timeout_ms");

    options.size = 3;
    EXPECT_EQUAL(qvt_client_new(&client, &options, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "size");
    CU_ASSERT_PTR_NULL(client);
}

SUITE_MAIN("client", SUITE_CASE(registration_sends_silo_and_versions_and_keeps_what_was_granted),
           SUITE_CASE(heartbeats_are_sent_automatically),
           SUITE_CASE(lost_silo_is_registered_anew_with_the_incarnation_it_held),
           SUITE_CASE(lost_silo_keeps_trying_while_registration_fails),
           SUITE_CASE(transient_heartbeat_errors_keep_the_silo_registered),
           SUITE_CASE(client_fails_over_from_an_endpoint_that_answers_no_heartbeat), SUITE_CASE(superseded_silo_stops),
           SUITE_CASE(freeing_the_client_unregisters_its_silo),
           SUITE_CASE(unregistering_ends_heartbeats_and_local_versions), SUITE_CASE(local_version_needs_no_network),
           SUITE_CASE(new_versions_replace_the_old_ones_also_in_a_later_registration),
           SUITE_CASE(refused_versions_change_nothing), SUITE_CASE(versions_without_a_silo_are_refused),
           SUITE_CASE(second_silo_on_one_client_is_refused), SUITE_CASE(find_shows_every_member_of_the_answer),
           SUITE_CASE(empty_find_is_ok_and_has_a_reason), SUITE_CASE(capabilities_of_one_silo_are_sorted_and_complete),
           SUITE_CASE(answer_without_the_silo_is_an_error), SUITE_CASE(list_of_capabilities_joins_all_pages),
           SUITE_CASE(refusal_is_returned_and_kept_as_the_last_error),
           SUITE_CASE(call_options_set_the_timeout_and_fail_fast),
           SUITE_CASE(client_fails_over_after_a_long_timeout_but_not_after_a_short_one),
           SUITE_CASE(find_whose_connection_breaks_is_retried),
           SUITE_CASE(slow_answer_is_accepted_although_the_call_was_retried),
           SUITE_CASE(write_is_retried_on_other_trackers_within_its_timeout),
           SUITE_CASE(client_fails_over_from_a_tracker_that_starts_stops_or_is_behind),
           SUITE_CASE(client_fails_over_after_a_find_only_if_the_answer_has_an_age),
           SUITE_CASE(free_cancels_pending_calls), SUITE_CASE(threads_share_a_client),
           SUITE_CASE(callbacks_that_call_the_library_are_refused), SUITE_CASE(bad_options_are_refused_with_the_field))
