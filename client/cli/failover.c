/* Asks the trackers of a session in turn, all within one timeout.
 *
 * The next tracker is asked when one fails, gives an old answer, or is silent for a second. The call to a silent tracker stays
 * open, because that tracker may only be slow. The first current answer or refusal cancels the other calls. If none comes, the
 * caller gets the most useful result.
 *
 * All trackers get the same request id, so a write acts once. Trackers do not remember the id of a write that changed nothing.
 * But a tracker that wakes later drops such a write too, because its call was cancelled. */
#include "client/cli/failover.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "base/entropy.h"
#include "base/minmax.h"
#include "client/cli/request.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

enum { SILENCE_MS = 1000 };

/* The later in this list, the more useful. After SILENT and UNCERTAIN a write may be in force, so no other failure hides them. */
enum outcome { UNREACHABLE, UNABLE, SILENT, UNCERTAIN, OLD, CURRENT };

/* The call to one tracker. */
struct attempt {
    struct failover *failover;
    size_t channel;
    qvt_rpc_client_call *call; /* NULL: it has ended */
    ProtobufCMessage *answer;
    qvt_error error;
    enum outcome outcome;
    uint64_t age_ms; /* 0 unless the outcome is OLD */
};

struct failover {
    struct session *session;
    const qvt_rpc_method *method;
    const ProtobufCMessageDescriptor *type;
    qvt_slice request;
    int64_t end_ms; /* INT64_MAX: no timeout */
    uv_timer_t silence;
    bool is_next_due;
    struct attempt attempts[SESSION_CHANNELS_MAX];
    size_t started, running;
    const struct attempt *best; /* NULL: none has ended */
};

/* ---- the result of one tracker ---- */

static uint64_t age_of_answer_ms(const ProtobufCMessage *answer)
{
    if (answer->descriptor == &quark__version__v1__list_clusters_response__descriptor) {
        const Quark__Version__V1__ListClustersResponse *list = (const void *)answer;
        return list->n_clusters > 0 ? command_milliseconds(list->clusters[0]->age, 0) : 0;
    }
    return command_milliseconds(request_read_pointer(answer, "age"), 0);
}

static uint64_t age_of_refusal_ms(const qvt_error *error)
{
    for (size_t i = 0; i < error->fact_count; i++) {
        if (strcmp(error->facts[i].name, "age_ms") == 0) {
            return strtoumax(error->facts[i].value, NULL, 10);
        }
    }
    return 0;
}

static void judge_attempt(struct attempt *attempt)
{
    const qvt_error *error = &attempt->error;
    const struct attempt *best = attempt->failover->best;
    if (session_is_away(error->status)) {
        attempt->outcome = error->status == QVT_DEADLINE_EXCEEDED    ? SILENT
                           : error->reason == NULL                   ? UNREACHABLE
                           : strcmp(error->reason, "UNCERTAIN") == 0 ? UNCERTAIN
                                                                     : UNABLE;
    } else {
        attempt->age_ms = error->status == QVT_OK ? age_of_answer_ms(attempt->answer) : age_of_refusal_ms(error);
        attempt->outcome = attempt->age_ms > 0 ? OLD : CURRENT;
    }
    if (best == NULL || attempt->outcome > best->outcome ||
        (attempt->outcome == best->outcome && attempt->age_ms < best->age_ms)) {
        attempt->failover->best = attempt;
    }
}

static void on_message(qvt_rpc_client_call *call, qvt_slice wire, void *data)
{
    struct attempt *attempt = data;
    const struct failover *failover = attempt->failover;
    (void)call;
    attempt->error.status = session_decode(failover->session, failover->type, wire, &attempt->answer, &attempt->error);
}

static void keep_error(qvt_error *out, const qvt_error *error, struct arena *memory)
{
    *out = *error;
    out->reason = error->reason != NULL ? request_copy_text(memory, error->reason) : NULL;
    for (size_t i = 0; i < error->fact_count; i++) {
        out->facts[i].name = request_copy_text(memory, error->facts[i].name);
    }
}

static void on_end(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data)
{
    struct attempt *attempt = data;
    struct failover *failover = attempt->failover;
    (void)call;
    if (result->error->status != QVT_OK) {
        keep_error(&attempt->error, result->error, &failover->session->memory);
    }
    attempt->call = NULL;
    judge_attempt(attempt);
    failover->running--;
    failover->is_next_due |= failover->started < failover->session->channel_count;
    qvt_rpc_runtime_stop(failover->session->runtime);
}

/* ---- asking in turn ---- */

static void on_silence(uv_timer_t *timer)
{
    struct failover *failover = timer->data;
    failover->is_next_due = true;
    qvt_rpc_runtime_stop(failover->session->runtime);
}

static void ask_next_tracker(struct failover *failover)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_message, .on_end = on_end};
    const struct session *session = failover->session;
    const int64_t left_ms = later_of(failover->end_ms - session_now_ms(), 1);
    const int64_t share_ms = left_ms / later_of((int64_t)(session->channel_count - failover->started), 1);
    struct attempt *attempt = &failover->attempts[failover->started];
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    options.timeout_ms = failover->end_ms == INT64_MAX ? 0 : (uint32_t)left_ms;
    attempt->failover = failover;
    attempt->channel = (session->current + failover->started++) % session->channel_count;
    qvt_rpc_channel *channel = session->channels[attempt->channel];
    uv_update_time(failover->silence.loop);
    (void)uv_timer_start(&failover->silence, on_silence, (uint64_t)earlier_of(share_ms, SILENCE_MS), 0);
    failover->is_next_due = false;
    qvt_rpc_channel_connect(channel);
    const qvt_status status = qvt_rpc_client_call_unary(&attempt->call, channel, failover->method, failover->request,
                                                        &options, &callbacks, attempt);
    if (status == QVT_OK) {
        failover->running++;
    } else {
        (void)qvt_error_set(&attempt->error, status, NULL, "the call cannot start: %s", qvt_status_text(status));
        judge_attempt(attempt);
    }
}

/* With an old answer at hand, the caller does not wait the whole timeout for silent trackers. */
static bool is_decided(const struct failover *failover)
{
    const struct attempt *best = failover->best;
    const bool has_asked_all = failover->started == failover->session->channel_count;
    return best != NULL &&
           (best->outcome == CURRENT ||
            (has_asked_all && (failover->running == 0 || (best->outcome == OLD && failover->is_next_due))));
}

/* Also closes the connections of these calls, because they may be dead. */
static void cancel_open_calls(struct failover *failover)
{
    uv_loop_t *loop = failover->silence.loop;
    for (size_t i = 0; i < failover->started; i++) {
        if (failover->attempts[i].call != NULL) {
            qvt_rpc_client_call_cancel(failover->attempts[i].call);
            qvt_rpc_channel_try_next(failover->session->channels[failover->attempts[i].channel]);
        }
    }
    uv_close((uv_handle_t *)&failover->silence, NULL);
    do {
        (void)uv_run(loop, UV_RUN_NOWAIT);
    } while (failover->running > 0);
}

/* Returns a copy if the request needs an id, because a command may use its request again for another write. */
static const ProtobufCMessage *with_request_id(struct arena *memory, const ProtobufCMessage *request)
{
    const char *given = request_read_pointer(request, "request_id");
    const size_t size = request->descriptor->sizeof_message;
    char id[32];
    if (given == NULL || given[0] != '\0') {
        return request;
    }
    ProtobufCMessage *copy = memcpy(command_alloc(memory, size), request, size);
    snprintf(id, sizeof id, "qvtctl-%016" PRIx64, entropy_u64(entropy_system()));
    *(char **)request_field(memory, copy, "request_id").member = request_copy_text(memory, id);
    return copy;
}

qvt_status failover_call(struct session *session, const qvt_rpc_method *method, const ProtobufCMessage *request,
                         const ProtobufCMessageDescriptor *type, ProtobufCMessage **answer, qvt_error *error)
{
    const uint32_t timeout_ms = command_milliseconds(session->settings->timeout, 0);
    const ProtobufCMessage *sent = session->channel_count > 1 ? with_request_id(&session->memory, request) : request;
    struct failover failover = {.session = session, .method = method, .type = type, .is_next_due = true};
    failover.request = session_encode(session, sent);
    failover.end_ms = timeout_ms == 0 ? INT64_MAX : session_now_ms() + timeout_ms;
    (void)uv_timer_init(qvt_rpc_runtime_loop(session->runtime), &failover.silence);
    failover.silence.data = &failover;
    while (!is_decided(&failover)) {
        if (failover.is_next_due && failover.started < session->channel_count) {
            ask_next_tracker(&failover);
        } else {
            qvt_rpc_runtime_run(session->runtime);
        }
    }
    const struct attempt *best = failover.best;
    cancel_open_calls(&failover);
    session->current = best->channel;
    *answer = best->answer;
    *error = best->error;
    if (sent != request && session_is_away(error->status)) {
        qvt_error_fact(error, "request_id", "%s", (const char *)request_read_pointer(sent, "request_id"));
    }
    return error->status;
}
