/* Homes through the public functions, with the local tracker. */
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "qvt/qvt.h"
#include "client/lib/host/homes/identity.h"
#include "client/lib/host/homes/homes.h"
#include "client/lib/host/life/life.h"
#include "tests/support/returned.h"
#include "tests/support/suite.h"

enum { WORKERS = 4, MESSAGES = 2000 };

static sem_t fired;
static int handled, saved;
static qvt_status save_status;
static bool is_loss_logged;

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)state;
    actor->object = &handled;
    return QVT_OK;
}

static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    if (message->timer != NULL) {
        sem_post(&fired);
        return QVT_OK;
    }
    handled += memcmp(message->bytes.data, &handled, sizeof handled) == 0;
    return message->context != NULL ? qvt_homed_set_timer(actor, "last", 1, 0) : QVT_OK;
}

static qvt_status save(qvt_homed_actor *actor)
{
    saved = *(int *)actor->object;
    return save_status;
}

static void end(qvt_homed_actor *actor)
{
    (void)actor;
}

QVT_ACTOR_TYPE_HOMED(Counter, QVT_WITHOUT_LEASE_STOP, restore, handle, save, end);

static void on_log(void *data, qvt_log_level level, const char *line)
{
    (void)data;
    if (level == QVT_LOG_ERROR && strstr(line, "\"actors not saved\" actors=1") != NULL) {
        is_loss_logged = true;
    }
}

static qvt_status start_with(qvt_silo **out, const qvt_homes_options *homes, qvt_error *error)
{
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    client.on_log = on_log;
    life.client = &client;
    who.silo_id = "counters";
    who.address = "127.0.0.1";
    who.port = 1;
    life.silo = &who;
    life.homes = homes;
    life.ignores_signals = true;
    life.start_timeout_ms = 60000;
    return qvt_silo_start(out, &life, error);
}

/* given may be NULL. */
static qvt_status start(qvt_silo **out, const qvt_homes_options *given, qvt_error *error)
{
    qvt_homes_options homes = given != NULL ? *given : (qvt_homes_options)QVT_HOMES_OPTIONS_INIT;
    homes.on_returned = ignore_returned;
    setenv("QVT_ENDPOINTS", "local", 1);
    return start_with(out, &homes, error);
}

static void silo_without_on_returned_is_refused(void)
{
    const qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_silo *silo;
    qvt_error error;
    setenv("QVT_ENDPOINTS", "local", 1);

    EXPECT_EQUAL(start_with(&silo, &homes, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "on_returned");
    EXPECT_EQUAL(start_with(&silo, NULL, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "on_returned");
}

static void silo_takes_the_local_tracker_only_by_name(void)
{
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_silo *silo;
    qvt_error error;
    homes.on_returned = ignore_returned;

    unsetenv("QVT_ENDPOINTS");
    EXPECT_EQUAL(start_with(&silo, &homes, &error), QVT_INVALID_ARGUMENT);
    CU_ASSERT_PTR_NOT_NULL(strstr(error.message, "set QVT_ENDPOINTS to HOST:PORT, or to local"));

    setenv("QVT_ENDPOINTS", " , ", 1);
    EXPECT_EQUAL(start_with(&silo, &homes, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "endpoints");

    setenv("QVT_ENDPOINTS", " \"local\"\r", 1);
    EXPECT_EQUAL_FATAL(start_with(&silo, &homes, &error), QVT_OK);
    CU_ASSERT(qvt_client_is_local(qvt_silo_client(silo)));
    qvt_silo_free(silo);
}

static void *work(void *silo)
{
    qvt_silo_work(silo);
    return NULL;
}

static void pool_handles_messages_in_order_and_the_end_saves_the_actor(void)
{
    pthread_t workers[WORKERS];
    qvt_homes_report report = QVT_HOMES_REPORT_INIT;
    qvt_silo *silo;
    sem_init(&fired, 0, 0);

    EXPECT_EQUAL_FATAL(start(&silo, NULL, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_silo_read_homes(silo, &report), QVT_OK);
    EXPECT_EQUAL_FATAL(report.slots, 1024);
    for (size_t i = 0; i < WORKERS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&workers[i], NULL, work, silo), 0);
    }

    for (int i = 0; i < MESSAGES; i++) {
        void *is_last = i == MESSAGES - 1 ? silo : NULL;
        EXPECT_EQUAL(qvt_silo_post(silo, "Counter", "zähler", qvt_slice_make(&i, sizeof i), is_last), QVT_OK);
    }
    EXPECT_EQUAL(qvt_silo_post(silo, "Other", "1", qvt_slice_text(""), NULL), QVT_NOT_FOUND);
    EXPECT_EQUAL(qvt_silo_post(silo, "Counter", "\xff", qvt_slice_text(""), NULL), QVT_INVALID_ARGUMENT);
    sem_wait(&fired);

    qvt_silo_stop(silo);
    for (size_t i = 0; i < WORKERS; i++) {
        pthread_join(workers[i], NULL);
    }

    EXPECT_EQUAL(qvt_silo_read_homes(silo, &report), QVT_OK);
    EXPECT_EQUAL(saved, MESSAGES);
    EXPECT_EQUAL(report.actors_saved, 1);
    EXPECT_EQUAL(report.actors, 0);
    qvt_silo_free(silo);
}

static void last_save_that_fails_is_logged(void)
{
    pthread_t worker;
    qvt_silo *silo;
    CU_ASSERT_FALSE(is_loss_logged);
    save_status = QVT_UNAVAILABLE;
    EXPECT_EQUAL_FATAL(start(&silo, NULL, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(pthread_create(&worker, NULL, work, silo), 0);
    EXPECT_EQUAL(qvt_silo_post(silo, "Counter", "1", qvt_slice_make(&saved, sizeof saved), silo), QVT_OK);
    sem_wait(&fired);
    qvt_silo_stop(silo);
    pthread_join(worker, NULL);
    qvt_silo_free(silo);
    save_status = QVT_OK;
    CU_ASSERT_TRUE(is_loss_logged);
}

/* The first finds ask the tracker, and later ones the snapshot. */
static void find_says_that_the_home_is_here_if_its_version_serves(void)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_silo *silo;
    EXPECT_EQUAL_FATAL(start(&silo, NULL, NULL), QVT_OK);
    request.actor_type = "Counter";
    request.actor_id = "1";

    for (size_t i = 0; i < 300; i++) {
        const bool serves = i % 2 == 0;
        qvt_find_result *result;
        request.version = serves ? "7.1.0" : "1.0.0";
        request.linearizable = i % 3 == 0;
        EXPECT_EQUAL_FATAL(qvt_client_find(&result, qvt_silo_client(silo), &request, NULL), QVT_OK);

        const qvt_home *home = qvt_find_result_home(result);
        CU_ASSERT_PTR_NOT_NULL_FATAL(home);
        EXPECT_COMPARE(home->term, >, 0);
        EXPECT_EQUAL(home->is_here, serves);
        CU_ASSERT_FALSE(home->is_moving);
        EXPECT_EQUAL_FATAL(qvt_find_result_count(result), serves ? 1 : 0);
        CU_ASSERT(serves ? strcmp(qvt_find_result_silo(result, 0)->silo_id, "counters") == 0
                         : qvt_find_result_empty_reason(result) == QVT_EMPTY_NO_COMPATIBLE_VERSION);
        qvt_find_result_free(result);
    }
    qvt_silo_free(silo);
}

static void local_tracker_refuses_a_second_silo_with_homes(void)
{
    qvt_silo *first, *second;
    EXPECT_EQUAL_FATAL(start(&first, NULL, NULL), QVT_OK);
    EXPECT_EQUAL(start(&second, NULL, NULL), QVT_FAILED_PRECONDITION);
    qvt_silo_free(first);
}

static void silo_cannot_drop_a_homed_type(void)
{
    const qvt_actor_version other = {.actor_type = "Other", .version = "1.0.0"};
    qvt_silo *silo;
    EXPECT_EQUAL_FATAL(start(&silo, NULL, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_client_set_versions(qvt_silo_client(silo), &other, 1, NULL), QVT_INVALID_ARGUMENT);
    qvt_silo_free(silo);
}

static void expect_refusal(qvt_homed_type type, size_t count, const char *why)
{
    const qvt_homed_type types[] = {type, type};
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_error error;
    qvt_silo *silo;
    homes.types = types;
    homes.type_count = count;
    EXPECT_EQUAL(start(&silo, &homes, &error), QVT_INVALID_ARGUMENT);
    CU_ASSERT_PTR_NOT_NULL(strstr(error.message, why));
}

static void a_negative_weight_is_refused(void)
{
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_error error;
    qvt_silo *silo;
    homes.weight = -1;
    EXPECT_EQUAL(start(&silo, &homes, &error), QVT_INVALID_ARGUMENT);
    CU_ASSERT_PTR_NOT_NULL(strstr(error.message, "weight"));
}

static void bad_types_are_refused_with_the_cause(void)
{
    expect_refusal((qvt_homed_type){.actor_type = NULL}, 1, "no name");
    expect_refusal((qvt_homed_type){.actor_type = "Counter"}, 1, "no default");
    expect_refusal((qvt_homed_type){"Counter", QVT_WITHOUT_LEASE_STOP, restore, handle, NULL, end}, 1,
                   "four functions");
    expect_refusal((qvt_homed_type){"Other", QVT_WITHOUT_LEASE_STOP, restore, handle, save, end}, 1, "no version");
    expect_refusal(qvt_homed_type_Counter, 2, "twice");
}

static void proof_holds_only_for_its_key_sender_and_target(void)
{
    struct identity *own, *other;
    uint8_t bytes[IDENTITY_PROOF_BYTES];
    const qvt_slice proof = {bytes, sizeof bytes};
    EXPECT_EQUAL_FATAL(identity_new(&own, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(identity_new(&other, NULL), QVT_OK);
    EXPECT_EQUAL(identity_prove(own, 1, 2, bytes), QVT_OK);
    CU_ASSERT(identity_check(identity_certificate(own), 1, 2, proof));
    CU_ASSERT_FALSE(identity_check(identity_certificate(other), 1, 2, proof));
    CU_ASSERT_FALSE(identity_check(identity_certificate(own), 3, 2, proof));
    CU_ASSERT_FALSE(identity_check(identity_certificate(own), 1, 3, proof));
    CU_ASSERT_FALSE(identity_check("no certificate", 1, 2, proof));
    identity_free(own);
    identity_free(other);
}

static void silo_copies_the_path_of_its_lock_file(void)
{
    char path[] = "homes_test.XXXXXX";
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_silo *silo;
    EXPECT_EQUAL_FATAL(close(mkstemp(path)), 0);
    homes.lock_file = path;

    EXPECT_EQUAL_FATAL(start(&silo, &homes, NULL), QVT_OK);
    CU_ASSERT_PTR_NOT_EQUAL(silo->homes->options.lock_file, path);
    EXPECT_TEXT(silo->homes->options.lock_file, path);
    qvt_silo_free(silo);
    EXPECT_EQUAL(unlink(path), 0);
}

SUITE_MAIN("client/homes", SUITE_CASE(silo_without_on_returned_is_refused),
           SUITE_CASE(silo_takes_the_local_tracker_only_by_name),
           SUITE_CASE(pool_handles_messages_in_order_and_the_end_saves_the_actor),
           SUITE_CASE(last_save_that_fails_is_logged),
           SUITE_CASE(find_says_that_the_home_is_here_if_its_version_serves),
           SUITE_CASE(local_tracker_refuses_a_second_silo_with_homes), SUITE_CASE(silo_cannot_drop_a_homed_type),
           SUITE_CASE(bad_types_are_refused_with_the_cause), SUITE_CASE(a_negative_weight_is_refused),
           SUITE_CASE(proof_holds_only_for_its_key_sender_and_target),
           SUITE_CASE(silo_copies_the_path_of_its_lock_file))
