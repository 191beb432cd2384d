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
    uv_mutex_lock(&client->facts.activity_lock);
    uv_mutex_lock(&client->facts.lock);
    uv_mutex_lock(&client->loop.lock);
    pid_t child = fork();
    if (child == 0) {
        alarm(CHILD_PATIENCE_S);
        bool is_well = check(client);
        qvt_client_free(client);
        _exit(is_well ? 0 : 1);
    }
    uv_mutex_unlock(&client->loop.lock);
    uv_mutex_unlock(&client->facts.lock);
    uv_mutex_unlock(&client->facts.activity_lock);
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

/* ---- reports, which return no error ---- */

enum report { CALL, CALLS, METHOD, SILENCE, HEALTH, EMPTY, HEARTBEAT, ACTIVITY, ACTOR_CALL };

static enum report tried_report;
static unsigned fork_lines;
static qvt_activity *activity;
static qvt_actor *actor;

static void count_fork_line(void *data, qvt_log_level level, const char *line)
{
    (void)data;
    (void)level;
    if (strstr(line, "reason=FORKED") != NULL) {
        fork_lines++;
    }
}

static void use_log(qvt_client_options *options)
{
    options->on_log = count_fork_line;
}

static qvt_client *connect_with_activity(void)
{
    qvt_client *client = tracker_connect_silo(use_log);
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, activity, "Order", "1"), QVT_OK);
    qvt_client_set_activity(client, activity);
    return client;
}

static void free_with_activity(qvt_client *client)
{
    qvt_client_free(client);
    qvt_actor_release(actor);
    qvt_activity_free(activity);
}

static void send_report(qvt_client *client)
{
    switch (tried_report) {
    case CALL: qvt_client_note_call(client, "Order", 1, true); break;
    case CALLS: qvt_client_note_calls(client, "Order", 1, 1); break;
    case METHOD: qvt_client_note_method(client, "Order", "1", "Get", 1, true); break;
    case SILENCE: qvt_client_note_silence(client, 1); break;
    case HEALTH: qvt_client_set_health(client, &(qvt_health){1, 2, 3}); break;
    case EMPTY: qvt_client_set_empty(client, false); break;
    case HEARTBEAT: qvt_client_heartbeat(client); break;
    case ACTIVITY: qvt_client_set_activity(client, activity); break;
    case ACTOR_CALL: qvt_actor_note_call(actor, 1, true); break;
    }
}

static bool report_is_logged_once(qvt_client *client)
{
    send_report(client);
    send_report(client);
    return fork_lines == 1;
}

static void each_child_logs_its_lost_reports_once(void)
{
    static const enum report rows[] = {CALL, CALLS, METHOD, SILENCE, HEALTH, EMPTY, HEARTBEAT, ACTIVITY, ACTOR_CALL};
    qvt_client *client = connect_with_activity();
    FOR_EACH_ROW(i, rows) {
        tried_report = rows[i];
        expect_refused(client, report_is_logged_once);

        send_report(client);
        EXPECT_EQUAL(fork_lines, 0);
    }
    free_with_activity(client);
}

static bool actor_call_is_not_logged(qvt_client *client)
{
    (void)client;
    qvt_actor_note_call(actor, 1, true);
    return fork_lines == 0;
}

static void child_may_use_an_activity_that_no_client_reports(void)
{
    qvt_client *client = connect_with_activity();
    qvt_client_set_activity(client, NULL);
    expect_refused(client, actor_call_is_not_logged);

    qvt_client_set_activity(client, activity);
    qvt_client_free(client);
    client = tracker_connect_silo(use_log);
    expect_refused(client, actor_call_is_not_logged);
    free_with_activity(client);
}

SUITE_MAIN("client/fork", SUITE_CASE(child_is_refused_at_once_by_every_function),
           SUITE_CASE(each_child_logs_its_lost_reports_once),
           SUITE_CASE(child_may_use_an_activity_that_no_client_reports))
