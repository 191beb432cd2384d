#include "client/proxy/haproxy/driver.h"

#include "base/check.h"
#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "client/proxy/haproxy/usage.h"

enum {
    START_PAUSE_MS = 20,
    SURVEY_REST_FACTOR = 4 /* HAProxy spends at most a fifth of its time on surveys */
};

static void note_configuration(struct driver *driver, const struct backend_state *state)
{
    if (driver->is_current && !state->is_current) {
        (void)report(EXIT_DONE,
                     "warning: an earlier release printed HAProxy's configuration; until you print it again, "
                     "the tracker does not count these requests, and drains and moves do not wait for them");
    }
    driver->is_current = state->is_current;
}

static qvt_status try_haproxy(struct driver *driver, qvt_error *error)
{
    struct haproxy_socket socket;
    struct backend_state state = {.others = BUF_INIT};
    qvt_status status = haproxy_open(&socket, driver->config->socket, driver->timeout_ms, error);
    status = status == QVT_OK ? backend_apply(&socket, driver->config, NULL, NULL, &state, error) : status;
    haproxy_close(&socket);
    if (status == QVT_OK) {
        note_configuration(driver, &state);
    }
    return status;
}

/* HAProxy may be starting too, so its socket gets the time of --timeout to appear. */
enum exit_code driver_start(struct driver *driver)
{
    struct child *child = driver->child;
    const int64_t end_ms = session_now_ms() + driver->timeout_ms;
    qvt_status status;
    qvt_error error;
    driver->is_current = true;
    if (child != NULL && !child_start(child, driver->config)) {
        return EXIT_REFUSED;
    }
    while ((status = try_haproxy(driver, &error)) == QVT_UNAVAILABLE && session_now_ms() < end_ms) {
        if (child != NULL && !child_runs(child)) {
            return EXIT_REFUSED;
        }
        uv_sleep(START_PAUSE_MS);
    }
    return status == QVT_OK ? EXIT_DONE
                            : report(session_is_away(status) ? EXIT_UNREACHABLE : EXIT_REFUSED, "%s", error.message);
}

static qvt_status survey_if_due(struct driver *driver, struct haproxy_socket *socket, const struct plan *plan,
                                struct roster *roster, const struct backend_state *state, qvt_error *error)
{
    const int64_t began_ms = session_now_ms();
    const bool is_wanted = usage_is_wanted(roster, plan, state);
    if (state->is_changed || !is_wanted) {
        roster_forget_usage(roster);
    }
    if (!is_wanted || began_ms < driver->survey_due_ms) {
        return QVT_OK;
    }
    QVT_TRY(usage_survey(socket, driver->config, plan, state, roster, error));
    driver->survey_due_ms = session_now_ms() + (session_now_ms() - began_ms) * SURVEY_REST_FACTOR;
    return QVT_OK;
}

/* After a reload, the connection for the log still leads to the old process, and would keep that alive. */
static qvt_status steer_haproxy(struct driver *driver, struct haproxy_socket *socket, struct plan *plan,
                                struct roster *roster, struct backend_state *state, qvt_error *error)
{
    const bool was_open = driver->requests.is_open;
    QVT_TRY(haproxy_open(socket, driver->config->socket, driver->timeout_ms, error));
    if (driver->is_current) {
        QVT_TRY(requests_open(&driver->requests, driver->config, driver->timeout_ms, error));
    }
    QVT_TRY(backend_apply(socket, driver->config, plan, &driver->map, state, error));
    note_configuration(driver, state);
    if (state->was_empty && was_open) {
        requests_close(&driver->requests);
    }
    return survey_if_due(driver, socket, plan, roster, state, error);
}

qvt_status driver_apply(struct driver *driver, struct plan *plan, struct roster *roster, struct backend_state *out,
                        qvt_error *error)
{
    struct haproxy_socket socket;
    *out = (struct backend_state){.others = BUF_INIT};
    const qvt_status status = steer_haproxy(driver, &socket, plan, roster, out, error);
    haproxy_close(&socket);
    buf_deinit(&out->others);
    return status;
}

void driver_deinit(struct driver *driver)
{
    requests_close(&driver->requests);
    buf_deinit(&driver->map.lines);
}
