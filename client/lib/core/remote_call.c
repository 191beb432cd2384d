/* A call has one or more attempts. All have the same deadline.
 *
 * The next attempt begins on another connection if the last one fails by a fault of its tracker, or is silent for half
 * of the time that was left. A silent attempt stays open, because its tracker may only be slow. The first answer or
 * refusal of the request ends the call, and cancels the other attempts.
 *
 * If all attempts fail, the caller gets the last error. But a proxy accepts connections while its tracker restarts. So
 * if that error shows that the tracker is away, the call pauses and begins again, until its deadline. */
#include "client/lib/core/remote_call.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "client/lib/core/client.h"
#include "client/lib/core/tracker_error.h"

enum {
    /* A shorter silence says nothing about a tracker. This is a little less than the usual timeout of a second, because
     * some time passes before a call is sent. */
    SILENCE_MIN_MS = 900,
    REPEAT_MIN_MS = 10, /* the time that a call must have left to be repeated */
    PAUSE_MS = 400,     /* short, because a silo that stops waits only seconds for a tracker */
    ATTEMPTS_MAX = 16   /* between two pauses */
};

struct attempt {
    struct remote_call *call;
    qvt_rpc_client_call *rpc; /* NULL: it has ended */
    unsigned connection;
};

/* Lives until all its attempts have ended, which may be after the caller got its result. */
struct remote_call {
    struct unary *unary; /* NULL: the caller has its result */
    qvt_client *client;
    const qvt_rpc_method *method;
    bool fail_fast;
    int64_t end_us;

    struct attempt attempts[ATTEMPTS_MAX];
    size_t started, running;
    int64_t sent_us;               /* when the last attempt began */
    const struct attempt *decider; /* the attempt whose end ends the call; NULL: not chosen yet */
    uv_timer_t timer;              /* for the silence of an attempt, or for a pause */

    bool is_paused; /* no attempt runs, and the call is in client->paused_calls */
    struct list node;
    qvt_error pause_cause; /* the error before the last pause; OK: the call has not paused */

    size_t request_len;
    uint8_t request[];
};

static qvt_status start_attempt(struct remote_call *call);

static bool has_paused(const struct remote_call *call)
{
    return call->pause_cause.status != QVT_OK;
}

/* --- the end of a call --- */

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void free_if_unused(struct remote_call *call)
{
    if (call->running == 0 && !call->is_paused) {
        uv_close((uv_handle_t *)&call->timer, on_timer_closed);
    }
}

/* The caller gets the result of this attempt. */
static void decide(struct remote_call *call, const struct attempt *decider)
{
    call->decider = decider;
    uv_timer_stop(&call->timer);
    for (const struct attempt *other = call->attempts; other < call->attempts + call->started; other++) {
        if (other != decider && other->rpc != NULL) {
            qvt_rpc_client_call_cancel(other->rpc);
        }
    }
}

/* If a call waited for a connection until its deadline, its error says why there was none. */
static void explain_deadline(const struct attempt *attempt, qvt_error *error)
{
    const qvt_client *client = attempt->call->client;
    const bool was_sent = attempt->connection != client->reconnect.connection || link_is_connected(&client->link);
    if (error->status != QVT_DEADLINE_EXCEEDED || was_sent) {
        return;
    }

    const char *failure = qvt_rpc_channel_failure(client->link.channel);
    if (failure[0] != '\0') {
        qvt_error_set(error, QVT_DEADLINE_EXCEEDED, NULL, "no connection to the tracker in time: %s", failure);
    } else {
        qvt_error_set(error, QVT_DEADLINE_EXCEEDED, NULL, "no connection to the tracker in time; tried last: %s",
                      qvt_rpc_channel_endpoint(client->link.channel));
    }
}

static void deliver_result(const struct attempt *attempt, const qvt_error *received)
{
    struct unary *unary = attempt->call->unary;

    /* This is a copy, because on_done may free or restart what the unary is embedded in. */
    qvt_error error = unary->error;
    if (received->status != QVT_OK) {
        tracker_error_keep(&error, received);
        explain_deadline(attempt, &error);
    }
    if (error.status == QVT_DEADLINE_EXCEEDED && has_paused(attempt->call)) {
        utf8_append(error.message, sizeof error.message, "; before that, %s", attempt->call->pause_cause.message);
    }

    attempt->call->unary = NULL;
    unary->call = NULL;
    unary->connection = attempt->connection;
    unary->on_done(unary, &error);
}

/* --- repeating --- */

static int64_t time_left_ms(const struct remote_call *call)
{
    return (call->end_us - monotonic_us() + 999) / 1000;
}

static const struct attempt *last_attempt(const struct remote_call *call)
{
    return &call->attempts[call->started - 1];
}

/* If the new attempt cannot start, the call ends with the result of the others. */
static void repeat(struct remote_call *call)
{
    const bool has_attempt_left = call->started < ATTEMPTS_MAX && call->started <= reconnect_burst_of(call->client);
    const bool is_open = qvt_rpc_channel_get_state(call->client->link.channel) != QVT_RPC_CHANNEL_SHUTDOWN;
    if (!call->fail_fast && has_attempt_left && is_open && time_left_ms(call) >= REPEAT_MIN_MS) {
        (void)!start_attempt(call);
    }
}

/* Returns whether a new attempt would use another connection than the last one. */
static bool leave_silent_tracker(const struct remote_call *call)
{
    qvt_client *client = call->client;
    const unsigned connection = last_attempt(call)->connection;
    const int64_t silent_ms = (monotonic_us() - call->sent_us) / 1000;
    if (silent_ms < SILENCE_MIN_MS || reconnect_wait_ms(client) > 0) {
        return connection != client->reconnect.connection;
    }
    return reconnect_after_silence(client, connection, (uint32_t)silent_ms);
}

static void on_silence(uv_timer_t *timer);

static void await_answer(struct remote_call *call)
{
    const int64_t half_ms = time_left_ms(call) / 2;
    if (!call->fail_fast && half_ms >= SILENCE_MIN_MS) {
        uv_timer_start(&call->timer, on_silence, (uint64_t)half_ms, 0);
    }
}

static void on_silence(uv_timer_t *timer)
{
    struct remote_call *call = timer->data;
    await_answer(call);
    if (leave_silent_tracker(call)) {
        repeat(call);
    }
}

/* --- pausing and cancelling --- */

static bool is_tracker_away(const struct remote_call *call, const qvt_error *error)
{
    if (error->status != QVT_UNAVAILABLE) {
        return false;
    }

    /* An error without a reason comes from a proxy, or from a broken connection. */
    if (error->reason == NULL || strcmp(error->reason, "SHUTTING_DOWN") == 0) {
        return true;
    }

    /* A call that has waited for a restart must not fail in the last moment of that restart. */
    return has_paused(call) && strcmp(error->reason, "WARMING_UP") == 0;
}

static bool may_pause(const struct remote_call *call, const qvt_error *error)
{
    if (call->fail_fast || call->running > 0 || !is_tracker_away(call, error)) {
        return false;
    }

    /* A client that is being freed waits only for its silo to unregister. */
    return !call->client->is_leaving || call->method == METHOD(UNREGISTER_SILO);
}

static void end_pause(struct remote_call *call)
{
    call->is_paused = false;
    list_remove(&call->node);
}

static void fail_after_pause(struct remote_call *call, const qvt_error *error)
{
    deliver_result(&call->attempts[0], error);
    free_if_unused(call);
}

static void on_pause_over(uv_timer_t *timer)
{
    struct remote_call *call = timer->data;
    end_pause(call);

    call->started = 0;
    if (time_left_ms(call) < REPEAT_MIN_MS || start_attempt(call) != QVT_OK) {
        fail_after_pause(call, &call->pause_cause);
    }
}

static void begin_pause(struct remote_call *call, const qvt_error *error)
{
    call->is_paused = true;
    list_push_back(&call->client->paused_calls, &call->node);
    tracker_error_keep(&call->pause_cause, error);

    const int64_t pause_ms = shorter_of(PAUSE_MS, longer_of(time_left_ms(call), 0));
    uv_timer_start(&call->timer, on_pause_over, (uint64_t)pause_ms, 0);

    if (call->unary->on_pause != NULL) {
        call->unary->on_pause(call->unary, &call->pause_cause);
    }
}

void remote_call_cancel(struct remote_call *call)
{
    if (call->is_paused) {
        qvt_error error;
        qvt_error_set(&error, QVT_CANCELLED, NULL, "cancelled by the caller");
        end_pause(call);
        fail_after_pause(call, &error);
        return;
    }

    for (size_t i = 0; call->decider == NULL; i++) {
        if (call->attempts[i].rpc != NULL) {
            decide(call, &call->attempts[i]);
        }
    }
    qvt_rpc_client_call_cancel(call->decider->rpc);
}

void remote_call_cancel_paused(qvt_client *client)
{
    while (!list_is_empty(&client->paused_calls)) {
        remote_call_cancel(LIST_ENTRY(client->paused_calls.next, struct remote_call, node));
    }
}

/* --- attempts --- */

static void on_answer(qvt_rpc_client_call *rpc, qvt_slice message, void *data)
{
    const struct attempt *attempt = data;
    struct remote_call *call = attempt->call;
    (void)rpc;
    if (call->decider == NULL) {
        decide(call, attempt);
        unary_decode(call->unary, message);
    }
}

/* The attempt has ended without an answer. Repeats the call, waits for other attempts, pauses, or decides the call. */
static void judge_failure(const struct attempt *attempt, const qvt_error *error)
{
    struct remote_call *call = attempt->call;
    const bool is_of_endpoint = refusal_of(error) == REFUSAL_OF_ENDPOINT;

    if (error->status == QVT_DEADLINE_EXCEEDED) {
        (void)leave_silent_tracker(call);
    } else if (is_of_endpoint || tracker_error_is_of_cut_tracker(error)) {
        const bool has_moved = reconnect_after_fault(call->client, attempt->connection);
        if (has_moved && is_of_endpoint && attempt == last_attempt(call)) {
            repeat(call);
        }
    }

    if (may_pause(call, error)) {
        begin_pause(call, error);
    } else if (!is_of_endpoint || call->running == 0) {
        decide(call, attempt);
    }
}

static void on_attempt_end(qvt_rpc_client_call *rpc, const qvt_rpc_result *result, void *data)
{
    struct attempt *attempt = data;
    struct remote_call *call = attempt->call;
    (void)rpc;
    attempt->rpc = NULL;
    call->running--;

    if (call->decider == NULL) {
        judge_failure(attempt, result->error);
    }
    if (call->decider == attempt) {
        deliver_result(attempt, result->error);
    }
    free_if_unused(call);
}

static qvt_status start_attempt(struct remote_call *call)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_answer, .on_end = on_attempt_end};
    const struct link *link = &call->client->link;
    struct attempt *attempt = &call->attempts[call->started];
    *attempt = (struct attempt){.call = call, .connection = call->client->reconnect.connection};

    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    options.metadata = headers_for_call(link->headers, &call->unary->trace);
    options.timeout_ms = (uint32_t)later_of(time_left_ms(call), 1);
    options.wait_for_ready = !call->fail_fast;
    QVT_TRY(qvt_rpc_client_call_unary(&attempt->rpc, link->channel, call->method,
                                      qvt_slice_make(call->request, call->request_len), &options, &callbacks, attempt));

    call->started++;
    call->running++;
    call->sent_us = monotonic_us();
    await_answer(call);
    return QVT_OK;
}

static void fail_unsent(struct unary *unary, const qvt_rpc_method *method, qvt_status status)
{
    qvt_error error;
    qvt_error_set(&error, status, NULL, "%s was not sent: %s", method->name, qvt_status_text(status));
    unary->on_done(unary, &error);
}

void remote_call_start(struct unary *unary, const qvt_rpc_method *method, qvt_slice request, uint32_t timeout_ms,
                       bool fail_fast)
{
    struct remote_call *call = malloc(sizeof *call + request.len);
    if (call == NULL) {
        fail_unsent(unary, method, QVT_NO_MEMORY);
        return;
    }

    *call = (struct remote_call){
        .unary = unary,
        .client = client_of_link(unary->link),
        .method = method,
        .fail_fast = fail_fast,
        .end_us = monotonic_us() + (int64_t)timeout_ms * 1000,
        .request_len = request.len,
    };
    if (request.len > 0) {
        memcpy(call->request, request.data, request.len);
    }
    uv_timer_init(&call->client->loop.uv, &call->timer);
    call->timer.data = call;

    const qvt_status status = start_attempt(call);
    if (status != QVT_OK) {
        free_if_unused(call);
        fail_unsent(unary, method, status);
        return;
    }
    unary->call = call;
}
