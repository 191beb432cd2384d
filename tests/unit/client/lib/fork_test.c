/* What a child of a fork may do with the clients of its parent: nothing, and it learns so at once. */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "client/lib/core/client.h"

/* After which a child that hangs is killed by SIGALRM. */
#define CHILD_PATIENCE_S 20

static void on_found(void *data, qvt_find_result *result, const qvt_error *error)
{
    (void)data;
    (void)result;
    (void)error;
}

static void on_capabilities(void *data, qvt_capabilities *capabilities, const qvt_error *error)
{
    (void)data;
    (void)capabilities;
    (void)error;
}

static void on_written(void *data, const qvt_error *error)
{
    (void)data;
    (void)error;
}

static bool facts_are_refused(qvt_client *client)
{
    char version[QVT_VERSION_MAX + 1];
    qvt_registration registration = QVT_REGISTRATION_INIT;
    qvt_health health = {1, 2, 3};
    qvt_error error;
    qvt_client_set_health(client, &health);
    qvt_client_set_activity(client, NULL);
    qvt_client_last_error(client, &error);
    return strcmp(error.reason, "FORKED") == 0 &&
           qvt_client_local_version(version, sizeof version, client, "Order") == QVT_FAILED_PRECONDITION &&
           qvt_client_read_registration(client, &registration) == QVT_FAILED_PRECONDITION;
}

static bool questions_are_refused(qvt_client *client)
{
    qvt_find_result *found;
    qvt_capabilities *capabilities;
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Order";
    return qvt_client_find(&found, client, &request, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_find_async(client, &request, NULL, on_found, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_list_capabilities(&capabilities, client, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_list_capabilities_async(client, NULL, on_capabilities, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_silo_capabilities(&capabilities, client, "silo-1", NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_silo_capabilities_async(client, "silo-1", NULL, on_capabilities, NULL) == QVT_FAILED_PRECONDITION;
}

static bool writes_are_refused(qvt_client *client)
{
    qvt_silo_options silo = a_silo();
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.size = 1; /* wrong in two ways */
    return qvt_client_register(client, &silo, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_register_async(client, &silo, NULL, on_written, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_set_versions(client, two_versions, 2, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_set_versions_async(client, two_versions, 2, NULL, on_written, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_enter_phase(client, QVT_PHASE_DRAINING, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_enter_phase_async(client, QVT_PHASE_DRAINING, NULL, on_written, NULL) ==
               QVT_FAILED_PRECONDITION &&
           qvt_client_unregister_async(client, NULL, on_written, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_unregister(client, NULL) == QVT_FAILED_PRECONDITION &&
           qvt_client_unregister(client, &call) == QVT_INVALID_ARGUMENT;
}

/* Runs the check in a child that was forked while other threads held the client's locks. */
static void expect_refused(qvt_client *client, bool (*check)(qvt_client *client))
{
    int status = -1;
    uv_mutex_lock(&client->facts.lock);
    uv_mutex_lock(&client->facts.activity_lock);
    uv_mutex_lock(&client->loop.lock);
    pid_t child = fork();
    if (child == 0) {
        alarm(CHILD_PATIENCE_S);
        bool is_well = check(client);
        qvt_client_free(client);
        _exit(is_well ? 0 : 1);
    }
    uv_mutex_unlock(&client->loop.lock);
    uv_mutex_unlock(&client->facts.activity_lock);
    uv_mutex_unlock(&client->facts.lock);
    EXPECT_COMPARE_FATAL(child, >, 0);
    EXPECT_EQUAL(waitpid(child, &status, 0), child);
    EXPECT_EQUAL(status, 0);
}

static void child_is_refused_at_once_by_every_function(void)
{
    qvt_client *client = tracker_connect_silo(NULL);
    expect_refused(client, facts_are_refused);
    expect_refused(client, questions_are_refused);
    expect_refused(client, writes_are_refused);
    qvt_client_free(client);
}

SUITE_MAIN("client/fork", SUITE_CASE(child_is_refused_at_once_by_every_function))
