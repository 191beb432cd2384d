/* Each call reaches the tracker once: through lost answers, refusals, new registrations and the end of the silo. */
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"

/* With the tracker's lock. */
static void await_heartbeats(unsigned count)
{
    const unsigned before = tracker.heartbeats;
    AWAIT(tracker.heartbeats >= before + count);
}

/* A silo whose next heartbeat is far away. */
static qvt_client *connect_quietly(void (*adjust)(qvt_client_options *options))
{
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(adjust);
    tracker.ttl_ms = 600000;
    silo.hang_ms = 1000;
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    return client;
}

static void unanswered_report_is_repeated_and_newer_calls_wait(void)
{
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(NULL);
    tracker.hold_heartbeats = true;
    qvt_client_note_call(client, "Order", 10, false);
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);

    pthread_mutex_lock(&tracker.lock);
    await_heartbeats(1);
    qvt_client_note_call(client, "Order", 10, true);
    await_heartbeats(2);
    EXPECT_EQUAL(tracker.report, 1);
    EXPECT_EQUAL(tracker.ok, 1);
    EXPECT_EQUAL(tracker.failed, 0);

    tracker.hold_heartbeats = false;
    AWAIT(tracker.report >= 3);
    EXPECT_EQUAL(tracker.ok, 1);
    EXPECT_EQUAL(tracker.failed, 1);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void refused_report_is_repeated_after_the_silo_has_registered_again(void)
{
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(NULL);
    tracker.heartbeat_status = QVT_NOT_FOUND;
    qvt_client_note_call(client, "Order", 10, true);
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.registers >= 3);
    EXPECT_EQUAL(tracker.report, 1);
    EXPECT_EQUAL(tracker.failed, 0);
    tracker.heartbeat_status = QVT_OK;
    AWAIT(tracker.report >= 2);
    EXPECT_EQUAL(tracker.failed, 1);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void methods_are_reported_before_the_first_answer_and_while_the_tracker_wants_votes(void)
{
    qvt_silo_options silo = a_silo();
    qvt_client *client = tracker_connect(NULL);
    tracker.hold_heartbeats = true;
    qvt_client_note_method(client, "Order", "1", "Pay", 10, false);
    qvt_client_note_method(client, "Order", NULL, "Ship", 10, false);
    qvt_client_note_method(client, "Order", "1", NULL, 10, false);
    qvt_client_note_method(client, NULL, "1", "Ship", 10, false);

    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    await_heartbeats(2);
    EXPECT_EQUAL(tracker.methods, tracker.heartbeats);
    EXPECT_EQUAL(tracker.ok, 3); /* each repetition has the method */

    tracker.hold_heartbeats = false;
    for (unsigned wants_votes = 0; wants_votes <= 1; wants_votes++) {
        const uint64_t before = tracker.report;
        tracker.wants_votes = wants_votes;
        AWAIT(tracker.report >= before + 2);
        tracker.methods = 0;
        qvt_client_note_method(client, "Order", "1", "Pay", 10, true);
        AWAIT(tracker.failed > wants_votes);
        EXPECT_EQUAL(tracker.methods > 0, wants_votes);
    }
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void last_calls_are_reported_before_the_silo_unregisters(void)
{
    qvt_client *client = connect_quietly(NULL);
    qvt_client_note_call(client, "Order", 999999, false);
    qvt_client_note_call(client, "Order", 1000000, false); /* the silo's hang time */
    qvt_client_free(client);
    EXPECT_EQUAL(tracker.calls_at_leaving, 2);
    EXPECT_EQUAL(tracker.failed, 1);
    EXPECT_EQUAL(tracker.heartbeats, 1);
}

static void silo_without_calls_unregisters_at_once(void)
{
    qvt_client_free(connect_quietly(NULL));
    EXPECT_EQUAL(tracker.heartbeats, 0);
    EXPECT_EQUAL(tracker.unregisters, 1);
}

static void last_report_without_an_answer_does_not_keep_the_silo_from_leaving(void)
{
    qvt_silo_options silo = a_silo();
    qvt_client *client = connect_quietly(NULL);
    tracker.hold_heartbeats = true;
    qvt_client_note_call(client, "Order", 10, false);
    EXPECT_EQUAL(qvt_client_unregister(client, NULL), QVT_OK);
    /* The report is still open, so the next end repeats it and then sends the newer call. */
    tracker.hold_heartbeats = false;
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    qvt_client_note_call(client, "Order", 10, false);
    qvt_client_free(client);
    EXPECT_EQUAL(tracker.calls_at_leaving, 2);
    EXPECT_EQUAL(tracker.heartbeats, 3);
    EXPECT_EQUAL(tracker.report, 2);
}

static void on_cancelled(void *data, const qvt_error *error)
{
    *(qvt_status *)data = error->status;
}

static void client_may_be_freed_during_the_last_report(void)
{
    qvt_status status = QVT_UNKNOWN;
    qvt_client *client = connect_quietly(NULL);
    tracker.hold_heartbeats = true;
    qvt_client_note_call(client, "Order", 10, false);
    EXPECT_EQUAL(qvt_client_unregister_async(client, NULL, on_cancelled, &status), QVT_OK);
    qvt_client_free(client);
    CU_ASSERT(status == QVT_CANCELLED || status == QVT_OK);
    EXPECT_EQUAL(tracker.unregisters, 1);
    EXPECT_EQUAL(tracker.calls_at_leaving, 1);
}

static void know_two_endpoints(qvt_client_options *options)
{
    options->endpoint_count = 2;
}

static void silo_tries_all_trackers_each_time_it_unregisters(void)
{
    qvt_client *client = connect_quietly(know_two_endpoints);
    const unsigned before = fake_rpc_left_endpoints();
    tracker.failing_unregisters = 6;
    EXPECT_EQUAL(qvt_client_unregister(client, NULL), QVT_UNAVAILABLE);
    EXPECT_EQUAL(tracker.unregisters, 5);
    qvt_client_free(client);
    EXPECT_EQUAL(tracker.unregisters, 7);
    CU_ASSERT_FALSE(tracker.knows_silo);
    EXPECT_EQUAL(fake_rpc_left_endpoints(), before + 5);
}

static void fail_to_save(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    (void)data, (void)actor;
    qvt_deactivation_done(deactivation, QVT_DATA_LOSS);
}

static void save_that_fails_at_the_end_is_reported(void)
{
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = a_silo();
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    qvt_actor *actor;
    qvt_silo *silo;
    tracker_prepare(&client);
    tracker.ttl_ms = 600000;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&life.activity, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, life.activity, "Order", "1"), QVT_OK);
    life.client = &client;
    life.silo = &who;
    life.deactivate = fail_to_save;

    EXPECT_EQUAL_FATAL(qvt_silo_start(&silo, &life, NULL), QVT_OK);
    qvt_silo_free(silo);

    EXPECT_EQUAL(tracker.calls_at_leaving, 1);
    EXPECT_EQUAL(tracker.failed, 1);
    qvt_actor_release(actor);
    qvt_activity_free(life.activity);
}

SUITE_MAIN("client/report", SUITE_CASE(unanswered_report_is_repeated_and_newer_calls_wait),
           SUITE_CASE(refused_report_is_repeated_after_the_silo_has_registered_again),
           SUITE_CASE(methods_are_reported_before_the_first_answer_and_while_the_tracker_wants_votes),
           SUITE_CASE(last_calls_are_reported_before_the_silo_unregisters),
           SUITE_CASE(silo_without_calls_unregisters_at_once),
           SUITE_CASE(last_report_without_an_answer_does_not_keep_the_silo_from_leaving),
           SUITE_CASE(client_may_be_freed_during_the_last_report),
           SUITE_CASE(silo_tries_all_trackers_each_time_it_unregisters),
           SUITE_CASE(save_that_fails_at_the_end_is_reported))
