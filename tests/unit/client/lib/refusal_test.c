#define _GNU_SOURCE /* syscall */
/* What passes and what is final: errors of trackers, and of proxies that have no tracker behind them. */
#include "client/lib/core/tracker_error.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "qvt/qvt.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/watch_answers.h"

/* What gRPC makes of HTTP 404, 500, 503, 403 and 401. */
static const qvt_status of_proxies[] = {QVT_UNIMPLEMENTED, QVT_UNKNOWN, QVT_UNAVAILABLE, QVT_PERMISSION_DENIED,
                                        QVT_UNAUTHENTICATED};
enum { PROXY_ERRORS = sizeof of_proxies / sizeof of_proxies[0] };

/* How far the wall clock is ahead for all threads but the test's own. */
static _Atomic(int64_t) ahead_s;
static _Thread_local bool is_test_thread;

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec *out)
{
    long status = syscall(SYS_clock_gettime, clock, out);
    out->tv_sec += clock == CLOCK_REALTIME && !is_test_thread ? atomic_load(&ahead_s) : 0;
    return (int)status;
}

/* The last line of each kind; under the tracker's lock. */
static char warning[512], failure[512];
static unsigned interrupted, closed, ended;
static size_t endpoints = 1;

static void on_log(void *data, qvt_log_level level, const char *line)
{
    (void)data;
    pthread_mutex_lock(&tracker.lock);
    snprintf(level == QVT_LOG_ERROR ? failure : warning, sizeof warning, "%s", line);
    pthread_cond_broadcast(&tracker.changed);
    pthread_mutex_unlock(&tracker.lock);
}

static void note_no_types(void *data, qvt_log_level level, const char *line)
{
    if (strstr(line, "no actor types") != NULL) {
        on_log(data, level, line);
    }
}

static void on_end(void *data, const qvt_silo_report *report)
{
    (void)data;
    (void)report;
    tracker_count(&ended);
}

static void adjust(qvt_client_options *options)
{
    options->reconnect_max_ms = 20;
    options->endpoint_count = endpoints;
    options->on_log = on_log;
    warning[0] = failure[0] = '\0';
    interrupted = closed = ended = 0;
}

/* A silo whose start does not wait for the tracker. */
static qvt_silo *start_silo(qvt_status status, const char *reason)
{
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = a_silo();
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    qvt_silo *silo = NULL;
    tracker_prepare(&client);
    adjust(&client);
    tracker.register_status = status;
    tracker.failing_reason = reason;
    life.client = &client;
    life.silo = &who;
    life.start_timeout_ms = 1;
    life.on_end = on_end;
    EXPECT_EQUAL_FATAL(qvt_silo_start(&silo, &life, NULL), QVT_OK);
    return silo;
}

static void silo_without_actor_types_is_warned(void)
{
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = a_silo();
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    qvt_silo *silo = NULL;
    tracker_prepare(&client);
    adjust(&client);
    client.on_log = note_no_types;
    who.version_count = 0;
    life.client = &client;
    life.silo = &who;

    EXPECT_EQUAL_FATAL(qvt_silo_start(&silo, &life, NULL), QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(warning[0] != '\0');
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
}

static void errors_of_proxies_are_faults_of_the_endpoint_and_not_of_the_request(void)
{
    qvt_error error;
    for (size_t i = 0; i < PROXY_ERRORS; i++) {
        qvt_error_set(&error, of_proxies[i], NULL, "HTTP");
        EXPECT_EQUAL(refusal_of(&error), REFUSAL_OF_ENDPOINT);
    }

    qvt_error_set(&error, QVT_UNAUTHENTICATED, "TOKEN_UNKNOWN", "who?");
    EXPECT_EQUAL(refusal_of(&error), REFUSAL_OF_CALLER);
    error.retry_delay_ms = 1;
    EXPECT_EQUAL(refusal_of(&error), REFUSAL_OF_ENDPOINT);

    qvt_error_set(&error, QVT_NOT_FOUND, "SILO_NOT_FOUND", "who?");
    EXPECT_EQUAL(refusal_of(&error), REFUSAL_NONE);

    qvt_error_field(&error, "silo.port", "0");
    EXPECT_EQUAL(refusal_of(&error), REFUSAL_OF_REQUEST);
}

static void silo_registers_once_the_proxy_has_a_tracker(void)
{
    for (size_t i = 0; i < PROXY_ERRORS; i++) {
        qvt_silo *silo = start_silo(of_proxies[i], NULL);
        pthread_mutex_lock(&tracker.lock);
        AWAIT(tracker.registers >= 3 && warning[0] != '\0');
        CU_ASSERT_PTR_NOT_NULL(strstr(warning, "event=\"silo not registered\" status="));
        tracker.register_status = QVT_OK;
        AWAIT(tracker.knows_silo);
        pthread_mutex_unlock(&tracker.lock);
        qvt_silo_free(silo);
        EXPECT_TEXT(failure, "");
    }
}

static void silo_tries_the_next_endpoint(void)
{
    unsigned before = fake_rpc_left_endpoints();
    endpoints = 2;
    qvt_silo *silo = start_silo(QVT_UNIMPLEMENTED, NULL);

    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.registers >= 2);
    tracker.register_status = QVT_OK;
    AWAIT(tracker.knows_silo);
    pthread_mutex_unlock(&tracker.lock);

    EXPECT_COMPARE(fake_rpc_left_endpoints(), >, before);
    endpoints = 1;
    qvt_silo_free(silo);
}

static void silo_that_is_refused_after_its_start_says_why_it_ends(void)
{
    qvt_silo *silo = start_silo(QVT_UNAVAILABLE, NULL);

    pthread_mutex_lock(&tracker.lock);
    tracker.failing_reason = "SILO_NOT_ALLOWED";
    tracker.register_status = QVT_PERMISSION_DENIED;
    AWAIT(ended == 1);
    AWAIT(failure[0] != '\0');
    EXPECT_TEXT(failure, "level=error event=\"silo refused\" status=PERMISSION_DENIED reason=SILO_NOT_ALLOWED "
                         "message=refused");
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_EQUAL(qvt_silo_phase(silo), QVT_PHASE_ENDED);
    qvt_silo_free(silo);
}

static void silo_stays_registered_behind_a_proxy_and_logs_what_fails(void)
{
    qvt_client *client = tracker_connect_silo(adjust);
    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_UNIMPLEMENTED;
    AWAIT(strstr(warning, "event=\"heartbeat failed\" status=UNIMPLEMENTED") != NULL);

    /* When the proxy has a tracker again, it is one that forgot the silo, and refuses it once. */
    tracker.knows_silo = false;
    tracker.register_status = QVT_UNKNOWN;
    tracker.heartbeat_status = QVT_OK;
    AWAIT(strstr(warning, "event=\"silo not registered\" status=UNKNOWN") != NULL);
    tracker.register_status = QVT_OK;
    AWAIT(tracker.knows_silo);
    EXPECT_TEXT(failure, "");
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

/* The silo's thread read the clock before it was set back by an hour. */
static void clock_set_back_delays_no_attempt(void)
{
    atomic_store(&ahead_s, 3600);
    qvt_silo *silo = start_silo(QVT_UNKNOWN, NULL);

    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.registers >= 3);
    tracker.register_status = QVT_OK;
    AWAIT(tracker.knows_silo);
    pthread_mutex_unlock(&tracker.lock);

    qvt_silo_free(silo);
    atomic_store(&ahead_s, 0);
}

static unsigned records;

static void on_record(void *data, const qvt_record *record)
{
    (void)data;
    (void)record;
    tracker_count(&records);
}

static void on_walk_end(void *data, const qvt_position *position)
{
    (void)data;
    (void)position;
    tracker_count(&ended);
}

/* It keeps the record of a silo that left for a week. */
static void clock_set_forward_purges_nothing_from_the_local_tracker(void)
{
    qvt_client *client = NULL;
    qvt_watch *watch = NULL;
    qvt_silo_options silo = a_silo();
    qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
    EXPECT_EQUAL_FATAL(qvt_client_new(&client, NULL, NULL), QVT_OK);

    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_client_unregister(client, NULL), QVT_OK);

    atomic_store(&ahead_s, 30 * 24 * 3600);
    silo.silo_id = "silo-2";
    EXPECT_EQUAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    atomic_store(&ahead_s, 0);

    records = ended = 0;
    options.on_record = on_record;
    options.on_walk_end = on_walk_end;
    EXPECT_EQUAL_FATAL(qvt_client_watch(&watch, client, &options, NULL), QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(ended == 1);
    EXPECT_EQUAL(records, 2);
    pthread_mutex_unlock(&tracker.lock);

    qvt_watch_close(watch);
    qvt_client_free(client);
}

/* --- watch and snapshot: the first stream shows one host and ends; proxies answer the next ones, and then a tracker */

static unsigned streams;

static void serve_between_errors(struct fake_call *call)
{
    if (!call->is_first) {
        return;
    }
    streams++;
    if (streams > 1 && streams <= 1 + PROXY_ERRORS) {
        qvt_error_set(&call->error, of_proxies[streams - 2], NULL, "HTTP");
        return;
    }
    uint64_t revision = streams;
    answer_watch_reset(&call->answer, STORE_ID, revision);
    answer_watch_host(&call->more[0], "a", streams == 1 ? "1.0.0" : "2.0.0");
    answer_watch_end(&call->more[1], STORE_ID, revision);
    if (streams == 1) {
        qvt_error_set(&call->error, QVT_UNAVAILABLE, NULL, "gone");
    }
}

static qvt_client *connect_to_proxies(void)
{
    qvt_client *client = tracker_connect(adjust);
    streams = 0;
    tracker.serve_watch = serve_between_errors;
    return client;
}

static void on_interrupted(void *data, const qvt_error *why)
{
    (void)data;
    (void)why;
    tracker_count(&interrupted);
}

static void on_closed(void *data, const qvt_error *error)
{
    (void)data;
    EXPECT_EQUAL(error->status, QVT_OK);
    tracker_count(&closed);
}

static void watch_goes_on_when_the_proxy_has_a_tracker_again(void)
{
    qvt_watch *watch = NULL;
    qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
    qvt_client *client = connect_to_proxies();
    options.on_interrupted = on_interrupted;
    options.on_closed = on_closed;
    EXPECT_EQUAL_FATAL(qvt_client_watch(&watch, client, &options, NULL), QVT_OK);

    pthread_mutex_lock(&tracker.lock);
    AWAIT(streams == PROXY_ERRORS + 2);
    EXPECT_EQUAL(interrupted, PROXY_ERRORS + 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(warning, "event=\"watch interrupted\" status="));
    pthread_mutex_unlock(&tracker.lock);

    qvt_watch_close(watch);
    qvt_client_free(client);
    EXPECT_EQUAL(closed, 1);
}

static void snapshot_answers_while_the_proxy_has_no_tracker(void)
{
    char version[32] = "";
    qvt_client *client = connect_to_proxies();
    unsigned before = 0;

    while (strcmp(version, "2.0.0") != 0) {
        qvt_find_result *result = NULL;
        qvt_find_request request = QVT_FIND_REQUEST_INIT;
        request.actor_type = "Order";
        EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);

        pthread_mutex_lock(&tracker.lock);
        unsigned finds = tracker.finds;
        pthread_mutex_unlock(&tracker.lock);

        /* The tracker's own answers have no silo. */
        if (qvt_find_result_count(result) == 1) {
            snprintf(version, sizeof version, "%s", qvt_find_result_silo(result, 0)->version);
            before = before == 0 ? finds : before;
        }
        CU_ASSERT_FATAL(before == 0 || finds == before);
        qvt_find_result_free(result);
    }
    qvt_client_free(client);
}

/* Freed at once, as by a program that ends with its silo. */
static void superseded_silo_logs_both_addresses_and_what_to_do(void)
{
    qvt_client *client = tracker_connect_silo(adjust);

    pthread_mutex_lock(&tracker.lock);
    warning[0] = '\0';
    tracker.rival = "fd00::7";
    tracker.heartbeat_status = QVT_ABORTED;
    AWAIT(tracker.state == QVT_SILO_SUPERSEDED);
    pthread_mutex_unlock(&tracker.lock);

    qvt_client_free(client);
    CU_ASSERT_PTR_NOT_NULL(strstr(warning, "silo_id=silo-1 address=10.0.0.1:9000 taken_by=[fd00::7]:9001"));
    CU_ASSERT_PTR_NOT_NULL(strstr(warning, "give each process an id of its own"));
}

static void silo_that_is_found_superseded_at_unregistering_logs_both_addresses_too(void)
{
    qvt_client *client = tracker_connect_silo(adjust);
    pthread_mutex_lock(&tracker.lock);
    warning[0] = '\0';
    tracker.rival = "fd00::7";
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
    CU_ASSERT_PTR_NOT_NULL(strstr(warning, "silo_id=silo-1 address=10.0.0.1:9000 taken_by=[fd00::7]:9001"));
}

static void superseded_silo_logs_its_own_address_if_the_other_is_unknown(void)
{
    qvt_client *client = tracker_connect_silo(adjust);
    pthread_mutex_lock(&tracker.lock);
    warning[0] = '\0';
    tracker.heartbeat_status = QVT_ABORTED;
    AWAIT(strstr(warning, "address=10.0.0.1:9000 taken_by=unknown") != NULL);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

int main(int argc, char **argv)
{
    static const struct suite_case cases[] = {
        SUITE_CASE(errors_of_proxies_are_faults_of_the_endpoint_and_not_of_the_request),
        SUITE_CASE(silo_registers_once_the_proxy_has_a_tracker),
        SUITE_CASE(silo_tries_the_next_endpoint),
        SUITE_CASE(silo_that_is_refused_after_its_start_says_why_it_ends),
        SUITE_CASE(superseded_silo_logs_both_addresses_and_what_to_do),
        SUITE_CASE(silo_that_is_found_superseded_at_unregistering_logs_both_addresses_too),
        SUITE_CASE(superseded_silo_logs_its_own_address_if_the_other_is_unknown),
        SUITE_CASE(silo_stays_registered_behind_a_proxy_and_logs_what_fails),
        SUITE_CASE(clock_set_back_delays_no_attempt),
        SUITE_CASE(clock_set_forward_purges_nothing_from_the_local_tracker),
        SUITE_CASE(watch_goes_on_when_the_proxy_has_a_tracker_again),
        SUITE_CASE(silo_without_actor_types_is_warned),
        SUITE_CASE(snapshot_answers_while_the_proxy_has_no_tracker),
    };
    is_test_thread = true;
    return suite_run("client/refusal", cases, sizeof cases / sizeof cases[0], argc, argv);
}
