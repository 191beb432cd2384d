/* A silo may close its connection without an answer. Unless the request was the first of its client's connection,
 * HAProxy assumes that the silo has just closed an idle connection. It closes the client's connection too, and logs
 * nothing.
 *
 * The backend's counters show such drops. But they name no user and no endpoint, and cannot tell a crash from that
 * race. So they only turn on a detour: requests that HAProxy would not repeat then pass through the second frontend.
 * There, each request is the first of its connection, and gets a new connection to its silo. So the race cannot happen,
 * and HAProxy logs a drop like any other failure.
 *
 * The detour is for all silos of the backend, so that the guard sees the drops of both builds equally well.
 * Its rules are the piece [detour] in routing.cfg.in.
 *
 * With HTTP/2 to the silos, the second frontend logs no drop either. But HTTP/2 announces the end of an idle
 * connection, so a drop is a failure. drop_ledger.h then finds its silo. */
#include "qvtctl/proxy/haproxy/drop_detector.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "qvtctl/proxy/haproxy/worker.h"

/* The detour stays on for so long after the last unlogged drop. So the guard's baseline has the current build's
 * usual drops. */
enum { DETOUR_MS = 600000 };

/* HAProxy's threads go on while it prints the counters, so a single reading may be too high. Two readings may be too
 * high as well, so the count may fall again. */
bool drop_detector_update(struct drop_detector *detector, int64_t reading, bool has_rollout, int64_t now_ms)
{
    const int64_t count = shorter_of(reading, detector->last_reading);
    const bool is_on = now_ms < detector->until_ms;
    if (count > detector->count || (is_on && has_rollout)) {
        detector->until_ms = now_ms + DETOUR_MS;
    }

    if (count > detector->count || reading == detector->last_reading) {
        detector->count = longer_of(count, 0);
    }
    detector->last_reading = reading;
    return now_ms < detector->until_ms;
}

/* Returns how many requests have begun, are not open, and have not ended with a status. */
static int64_t count_unlogged(const char *answer)
{
    enum { OPEN = 4, BEGUN = 7, FIRST_STATUS = 39, LAST_STATUS = 44 }; /* the columns of `show stat` */
    const char *separator = strchr(answer, '\n');
    int64_t count = 0;

    for (int column = 0; separator != NULL && column <= LAST_STATUS; column++) {
        const int64_t value = strtoll(separator + 1, NULL, 10);
        if (column == BEGUN) {
            count += value;
        } else if (column == OPEN || column >= FIRST_STATUS) {
            count -= value;
        }
        separator = strchr(separator + 1, ',');
    }
    return count;
}

static bool speaks_http2(const struct worker *worker)
{
    return strstr(worker->server_options, "proto h2") != NULL;
}

/* With the PROXY protocol, a silo would get the wrong address of the client. */
static bool may_take_detour(const struct worker *worker)
{
    return worker->has_spare_connections && !speaks_http2(worker) &&
           strstr(worker->server_options, "send-proxy") == NULL;
}

/* A new map lacks the key, so this asks for it each time. */
static qvt_status set_detour(struct worker *worker, bool is_on, qvt_error *error)
{
    struct haproxy_socket *socket = &worker->socket;
    QVT_TRY(haproxy_ask(socket, error, "get map %s " HAPROXY_DETOUR_KEY, worker->map));
    const bool was_on = strstr(socket->answer, "found=yes") != NULL;

    if (is_on && !was_on) {
        return haproxy_ask(socket, error, "add map %s " HAPROXY_DETOUR_KEY " yes", worker->map);
    }
    if (was_on && !is_on) {
        return haproxy_ask(socket, error, "del map %s " HAPROXY_DETOUR_KEY, worker->map);
    }
    return QVT_OK;
}

qvt_status drop_detector_poll(struct worker *worker, const struct proxy_plan *plan, struct roster *roster,
                              int64_t now_ms, qvt_error *error)
{
    QVT_TRY(haproxy_ask(&worker->socket, error, "show stat %s 2 -1", worker->config->backend));
    const int64_t drops = count_unlogged(worker->socket.answer);

    if (speaks_http2(worker)) {
        (void)request_log_count(&worker->log, plan, roster, now_ms);
        drop_ledger_settle(&worker->drop_detector.ledger, roster, drops);
    }

    const bool is_wanted = drop_detector_update(&worker->drop_detector, drops, plan->rollout != 0, now_ms);
    return set_detour(worker, is_wanted && may_take_detour(worker), error);
}
