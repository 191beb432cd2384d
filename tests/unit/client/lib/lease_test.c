#include "qvt/qvt.h"

#include <CUnit/CUnit.h>

#include "client/lib/core/loop.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/virtual_time.h"

static qvt_registration read_registration(const qvt_client *client)
{
    qvt_registration registration = QVT_REGISTRATION_INIT;
    EXPECT_EQUAL(qvt_client_read_registration(client, &registration), QVT_OK);
    return registration;
}

static void lease_is_held_from_the_registration_on(void)
{
    qvt_client *client = tracker_connect(NULL);
    qvt_silo_options silo = a_silo();
    CU_ASSERT_FALSE(read_registration(client).is_lease_held);

    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    CU_ASSERT(read_registration(client).is_lease_held);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.leases_held == 1);
    pthread_mutex_unlock(&tracker.lock);

    qvt_client_free(client);
    EXPECT_EQUAL(tracker.leases_lost, 0);
}

static void lease_is_lost_after_a_ttl_without_answers_and_held_again_after_an_answer(void)
{
    const int64_t began_us = monotonic_us();
    qvt_client *client = tracker_connect_silo(NULL);

    pthread_mutex_lock(&tracker.lock);
    tracker.hold_heartbeats = true;
    AWAIT(tracker.leases_lost == 1);
    EXPECT_EQUAL(monotonic_us() - began_us, TTL_MS * 1000);
    pthread_mutex_unlock(&tracker.lock);
    CU_ASSERT_FALSE(read_registration(client).is_lease_held);
    EXPECT_EQUAL(read_registration(client).state, QVT_SILO_REGISTERED);

    pthread_mutex_lock(&tracker.lock);
    tracker.hold_heartbeats = false;
    AWAIT(tracker.leases_held == 2);
    EXPECT_EQUAL(tracker.registers, 1);
    pthread_mutex_unlock(&tracker.lock);
    CU_ASSERT(read_registration(client).is_lease_held);
    qvt_client_free(client);
}

static void answers_that_confirm_nothing_do_not_keep_the_lease(void)
{
    qvt_client *client = tracker_connect_silo(NULL);
    pthread_mutex_lock(&tracker.lock);
    tracker.remaining_ms = 0;
    AWAIT(tracker.leases_lost >= 1);
    tracker.remaining_ms = TTL_MS;
    AWAIT(tracker.leases_held >= 2);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void silo_that_the_tracker_lost_reports_its_lost_lease_and_registers_again(void)
{
    qvt_client *client = tracker_connect_silo(NULL);
    pthread_mutex_lock(&tracker.lock);
    tracker.knows_silo = false;
    AWAIT(tracker.leases_held == 2);
    EXPECT_EQUAL(tracker.leases_lost, 1);
    EXPECT_EQUAL(tracker.registers, 2);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void on_registered_late(void *data, const qvt_error *error)
{
    EXPECT_EQUAL(error->status, QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    tracker.hold_heartbeats = true;
    EXPECT_COMPARE(tracker.leases_lost, >=, 1);
    pthread_mutex_unlock(&tracker.lock);
    tracker_count(data);
}

static void registration_whose_answer_took_longer_than_the_ttl_grants_no_lease(void)
{
    qvt_silo_options silo = a_silo();
    unsigned ends = 0;
    qvt_client *client = tracker_connect_silo(NULL);
    pthread_mutex_lock(&tracker.lock);
    tracker.delay_registers_ms = TTL_MS + TTL_MS / 2;
    pthread_mutex_unlock(&tracker.lock);

    EXPECT_EQUAL(qvt_client_register_async(client, &silo, NULL, on_registered_late, &ends), QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(ends == 1);
    pthread_mutex_unlock(&tracker.lock);
    CU_ASSERT_FALSE(read_registration(client).is_lease_held);
    qvt_client_free(client);
}

static void superseded_silo_has_lost_its_lease_for_good(void)
{
    qvt_client *client = tracker_connect_silo(NULL);
    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_ABORTED;
    AWAIT(tracker.state == QVT_SILO_SUPERSEDED);
    EXPECT_EQUAL(tracker.leases_lost, 1);
    EXPECT_EQUAL(tracker.leases_held, 1);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void unregistering_loses_no_lease(void)
{
    qvt_client *client = tracker_connect_silo(NULL);
    EXPECT_EQUAL(qvt_client_unregister(client, NULL), QVT_OK);
    CU_ASSERT_FALSE(read_registration(client).is_lease_held);
    qvt_client_free(client);
    EXPECT_EQUAL(tracker.leases_lost, 0);
}

static void know_two_endpoints(qvt_client_options *options)
{
    options->endpoint_count = 2;
}

/* A TTL in which an answer is never late. */
static qvt_client *connect_calmly(void)
{
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(NULL);
    tracker.ttl_ms = 1500;
    tracker.remaining_ms = 500;
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    return client;
}

static void client_fails_over_from_an_endpoint_that_cannot_confirm_half_of_the_lease(void)
{
    unsigned before = fake_rpc_left_endpoints();
    qvt_client *client = connect_calmly();
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.heartbeats >= 3);
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_COMPARE(fake_rpc_left_endpoints(), >=, before + 2);
    qvt_client_free(client);
}

static void client_fails_over_from_an_endpoint_that_refuses_heartbeats(void)
{
    unsigned before = fake_rpc_left_endpoints();
    qvt_client *client = tracker_connect_silo(NULL);
    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_UNAVAILABLE;
    AWAIT(tracker.heartbeats >= 3);
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_COMPARE(fake_rpc_left_endpoints(), >, before);
    qvt_client_free(client);
}

static void refused_heartbeat_is_repeated_at_once_on_new_connections_and_then_after_a_pause(void)
{
    qvt_client *client = tracker_connect_silo(NULL);
    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_UNAVAILABLE;
    AWAIT(tracker.heartbeats >= 1);
    pthread_mutex_unlock(&tracker.lock);

    virtual_time_sleep(20);
    pthread_mutex_lock(&tracker.lock);
    EXPECT_EQUAL(tracker.heartbeats, 1 + 3);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

/* How often the client moves within 8 heartbeats, if all trackers are cut. They take less than the 3 s that allow another move. */
static unsigned count_moves(void (*adjust)(qvt_client_options *options))
{
    const unsigned before = fake_rpc_left_endpoints();
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(adjust);
    tracker.is_cut = true;
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.heartbeats >= 8);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
    return fake_rpc_left_endpoints() - before;
}

static void trackers_that_are_cut_from_the_store_are_tried_once_and_then_seldom(void)
{
    EXPECT_EQUAL(count_moves(know_two_endpoints), 4);
    EXPECT_EQUAL(count_moves(NULL), 3);
}

static void heartbeats_report_health_until_it_is_cleared(void)
{
    qvt_health health = {37.5, 50, 2};
    qvt_client *client = tracker_connect(NULL);
    qvt_silo_options silo = a_silo();
    qvt_client_set_health(client, &health);
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_OK);

    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.cpu_percent == 37.5);
    qvt_client_set_health(client, NULL);
    AWAIT(tracker.cpu_percent == -1);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

SUITE_MAIN("client/lease", SUITE_CASE(lease_is_held_from_the_registration_on),
           SUITE_CASE(lease_is_lost_after_a_ttl_without_answers_and_held_again_after_an_answer),
           SUITE_CASE(answers_that_confirm_nothing_do_not_keep_the_lease),
           SUITE_CASE(silo_that_the_tracker_lost_reports_its_lost_lease_and_registers_again),
           SUITE_CASE(registration_whose_answer_took_longer_than_the_ttl_grants_no_lease),
           SUITE_CASE(superseded_silo_has_lost_its_lease_for_good), SUITE_CASE(unregistering_loses_no_lease),
           SUITE_CASE(client_fails_over_from_an_endpoint_that_cannot_confirm_half_of_the_lease),
           SUITE_CASE(client_fails_over_from_an_endpoint_that_refuses_heartbeats),
           SUITE_CASE(refused_heartbeat_is_repeated_at_once_on_new_connections_and_then_after_a_pause),
           SUITE_CASE(trackers_that_are_cut_from_the_store_are_tried_once_and_then_seldom),
           SUITE_CASE(heartbeats_report_health_until_it_is_cleared))
