/* The loop of `qvtctl route haproxy`.
 *
 * libqvt watches the actor type, and wakes this thread after each new snapshot. The router then plans the backend from
 * the routes, brings the plan into HAProxy, and only then acknowledges the snapshot. It also compares HAProxy with the
 * plan five times a second, because HAProxy forgets servers and maps when it restarts or reloads. After each comparison, it
 * may report to the tracker. So the tracker forgets a router whose HAProxy is away.
 *
 * A refused token and a wrong socket end the command at its start. Later it only reports failures, and tries again. While
 * the tracker is away, and after the command has ended, HAProxy keeps the last routes. */
#include "client/proxy/router.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/cli/ask.h"
#include "client/cli/library.h"
#include "client/cli/output/report.h"
#include "client/proxy/haproxy/driver.h"
#include "client/proxy/reporter.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

enum {
    COMPARE_EVERY_MS = 200,
    COUNT_EVERY_MS = 20, /* requests are counted in batches, because waking for each one would cost far more */
    RECONNECT_MAX_MS = 2000,
    STOP_PATIENCE_MS = 30000
};

struct router {
    const struct router_options *options;
    struct driver driver;
    qvt_client *client;
    struct hosts hosts;
    struct plan *plan; /* NULL: the routes are not known yet */
    bool is_plan_due;
    bool is_log_due; /* the map has changed; while slots move, the log waits for the end */
    struct roster roster;
    struct reporter reporter;
    int64_t stop_due_ms; /* when the router's own HAProxy is killed; 0: no signal has come */
    qvt_error failure;   /* the last failure that was reported; OK: HAProxy has worked since */
    uv_loop_t loop;
    uv_async_t snapshot, answer;
    uv_timer_t timer, count_timer;
    uv_signal_t signals[2];
};

/* libqvt would try a refused token for ever. This asks for the policy, because a find would make drains wait for the cache
 * time. A tracker that is away is no error. */
static enum exit_code check_tracker(struct session *session, const struct invocation *invocation)
{
    const struct rpc *rpc = &command_policy_get.rpc;
    (void)invocation;
    if (ask_tracker(session, rpc, ask_new_request(session, rpc)) != NULL) {
        return EXIT_DONE;
    }
    return session_is_away(session->error.status)
               ? report(EXIT_DONE, "warning: %s; HAProxy keeps its routes until a tracker answers",
                        session->error.message)
               : ask_report(session);
}

/* ---- following the routes ---- */

static void report_once(struct router *router, const qvt_error *error)
{
    if (router->failure.status == QVT_OK || strcmp(router->failure.message, error->message) != 0) {
        (void)report(EXIT_DONE, "warning: %s; trying again", error->message);
    }
    router->failure = *error;
}

/* If there is no new plan, the last one stays. */
static void make_plan(struct router *router)
{
    qvt_routes *routes;
    qvt_error error;
    if (qvt_client_routes(&routes, router->client, &router->options->request, &error) != QVT_OK) {
        router->is_plan_due = false;
        (void)report(EXIT_DONE, "warning: %s", error.message);
        return;
    }
    struct plan *plan = plan_new(routes, &router->hosts, backend_name_server, router->driver.config);
    qvt_routes_free(routes);
    if (plan != NULL) {
        plan_free(router->plan);
        router->plan = plan;
        router->is_plan_due = false;
        roster_forget_usage(&router->roster);
    }
}

static void on_count_timer(uv_timer_t *timer)
{
    struct router *router = timer->data;
    if (requests_count(&router->driver.requests, &router->roster, session_now_ms())) {
        (void)uv_timer_start(timer, on_count_timer, COUNT_EVERY_MS, 0);
    }
}

static bool has_moves(const struct plan *plan)
{
    size_t slot = 0;
    while (slot < QVT_ROUTES_SLOTS && plan->slots[slot].move == 0) {
        slot++;
    }
    return slot < QVT_ROUTES_SLOTS;
}

static void follow_routes(struct router *router)
{
    struct backend_state state;
    qvt_error error;
    on_count_timer(&router->count_timer);
    if (router->is_plan_due) {
        make_plan(router);
    }
    struct plan *plan = router->plan;
    if (plan == NULL || router->stop_due_ms != 0) {
        return;
    }
    roster_follow(&router->roster, plan, router->driver.is_current, session_now_ms());
    if (driver_apply(&router->driver, plan, &router->roster, &state, &error) != QVT_OK) {
        roster_forget_usage(&router->roster);
        report_once(router, &error);
        return;
    }
    if (router->driver.is_current) {
        reporter_tell(&router->reporter, &router->roster, plan, session_now_ms());
    }
    /* If memory is out, the next acknowledgement covers this one. */
    (void)!qvt_client_acknowledge(router->client, &plan->answer);
    router->is_log_due |= state.is_changed;
    if ((router->is_log_due && !has_moves(plan)) || state.was_empty || router->failure.status != QVT_OK) {
        (void)report(EXIT_DONE, "HAProxy has the routes of %s: revision %" PRIu64 ", silos %u, slots without a silo %u",
                     router->driver.config->actor_type, plan->answer.position.revision, plan->serving_count,
                     plan->unserved_slots);
        router->is_log_due = false;
    }
    qvt_error_clear(&router->failure);
}

static void on_timer(uv_timer_t *timer)
{
    struct router *router = timer->data;
    struct child *child = router->options->child;
    if (router->stop_due_ms != 0 && (!child_runs(child) || session_now_ms() >= router->stop_due_ms)) {
        uv_stop(&router->loop);
    } else if (router->stop_due_ms == 0 && child != NULL) {
        child_supervise(child, router->driver.config);
    }
    follow_routes(router);
}

/* The routes or the address of a silo may have changed. */
static void on_routes_changed(void *data)
{
    struct router *router = data;
    router->is_plan_due = true;
    if (router->client != NULL) {
        follow_routes(router);
    }
}

static void on_woken(uv_async_t *snapshot)
{
    on_routes_changed(snapshot->data);
}

/* This runs on libqvt's thread. */
static void on_snapshot(void *data)
{
    (void)uv_async_send(&((struct router *)data)->snapshot);
}

static void on_answer(uv_async_t *answer)
{
    struct router *router = answer->data;
    if (reporter_hear(&router->reporter, &router->roster)) {
        follow_routes(router);
    }
}

/* This runs on the thread of the reporter's call. */
static void on_call_done(void *data)
{
    (void)uv_async_send(&((struct router *)data)->answer);
}

/* The router's own HAProxy gets time for the open requests. A second signal does not wait. */
static void on_signal(uv_signal_t *signal, int number)
{
    struct router *router = signal->data;
    (void)number;
    if (router->options->child == NULL || router->stop_due_ms != 0) {
        uv_stop(signal->loop);
        return;
    }
    router->stop_due_ms = session_now_ms() + STOP_PATIENCE_MS;
    requests_close(&router->driver.requests);
    child_stop(router->options->child);
}

static void open_loop(struct router *router)
{
    static const int numbers[] = {SIGINT, SIGTERM};
    QVT_ASSERT(uv_loop_init(&router->loop) == 0 && uv_async_init(&router->loop, &router->snapshot, on_woken) == 0);
    (void)uv_timer_init(&router->loop, &router->timer);
    (void)uv_timer_init(&router->loop, &router->count_timer);
    QVT_ASSERT(uv_async_init(&router->loop, &router->answer, on_answer) == 0);
    router->snapshot.data = router->answer.data = router->timer.data = router->count_timer.data = router;
    router->reporter.call.on_done = on_call_done;
    router->reporter.call.data = router;
    (void)uv_timer_start(&router->timer, on_timer, COMPARE_EVERY_MS, COMPARE_EVERY_MS);
    for (size_t i = 0; i < 2; i++) {
        (void)uv_signal_init(&router->loop, &router->signals[i]);
        router->signals[i].data = router;
        (void)uv_signal_start(&router->signals[i], on_signal, numbers[i]);
    }
    router->hosts = (struct hosts){.loop = &router->loop, .on_looked_up = on_routes_changed, .data = router};
    list_init(&router->hosts.names);
}

static void close_handle(uv_handle_t *handle, void *data)
{
    (void)data;
    uv_close(handle, NULL);
}

/* Waits for the look-ups that still run. */
static void close_loop(struct router *router)
{
    uv_walk(&router->loop, close_handle, NULL);
    (void)uv_run(&router->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&router->loop);
    hosts_deinit(&router->hosts);
}

static enum exit_code follow_until_signal(struct router *router, qvt_client_options *options)
{
    qvt_error error;
    options->cached_types = &router->options->request.actor_type;
    options->cached_type_count = 1;
    options->reconnect_max_ms = RECONNECT_MAX_MS;
    options->on_snapshot = on_snapshot;
    options->data = router;
    if (qvt_client_new(&router->client, options, &error) != QVT_OK) {
        return report_error(&error);
    }
    (void)uv_run(&router->loop, UV_RUN_DEFAULT);
    qvt_client_free(router->client);
    router->client = NULL;
    plan_free(router->plan);
    return EXIT_DONE;
}

enum exit_code router_run(const struct router_options *options, const struct invocation *invocation)
{
    struct router *router = command_alloc(invocation->memory, sizeof *router);
    qvt_client_options client_options;
    router->options = options;
    router->driver.config = &options->config;
    router->driver.child = options->child;
    router->driver.timeout_ms = command_milliseconds(invocation->settings->timeout, 0);
    enum exit_code code = library_options(&client_options, invocation);
    code = code == EXIT_DONE ? driver_start(&router->driver) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    reporter_init(&router->reporter, invocation, options->actor_type);
    open_loop(router);
    code = session_run(invocation, check_tracker);
    code = code == EXIT_DONE ? follow_until_signal(router, &client_options) : code;
    (void)requests_count(&router->driver.requests, &router->roster, session_now_ms());
    driver_deinit(&router->driver);
    reporter_deinit(&router->reporter, &router->roster);
    close_loop(router);
    roster_deinit(&router->roster);
    return code;
}
