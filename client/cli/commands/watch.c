/* qvtctl watch */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "client/cli/output/json.h"
#include "client/cli/output/output.h"
#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "client/cli/watch_show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/position.h"

struct options {
    char *from;
    uint32_t count;
    protobuf_c_boolean progress;
};

static const struct flag flags[] = {
    {"--type", "TYPE", "only records with this actor type; may be repeated", .field = "actor_types",
     .takes_types = true},
    {"--silo", "SILO-ID", "only this silo; may be repeated", .field = "silo_ids"},
    {"--kind", "homes|rollout|drain|audit", "also show the records of this kind; may be repeated",
     .field = "record_kinds"},
    {"--from", "POSITION", "go on after [STORE-ID/]REVISION.TOKEN, without a walk",
     OPTION(STRING, struct options, from)},
    {"--count", "N", "stop after this many messages; 0: never", OPTION(UINT32, struct options, count)},
    {"--progress", NULL, "also show the messages that say that nothing happened",
     OPTION(BOOL, struct options, progress)},
    {.name = NULL},
};

struct watch {
    struct session session;
    const struct options *options;
    qvt_rpc_client_call *call; /* NULL: it has ended */
    uv_signal_t signals[2];
    uint32_t shown;
    bool is_stopped; /* by us */
    enum exit_code code;
};

static void stop(struct watch *watch)
{
    watch->is_stopped = true;
    if (watch->call != NULL) {
        qvt_rpc_client_call_cancel(watch->call);
    }
}

static void on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    stop(handle->data);
}

static void show(struct watch *watch, const Quark__Version__V1__WatchResponse *message)
{
    if (message->event_case == QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_PROGRESS && !watch->options->progress) {
        return;
    }
    if (watch->session.settings->json) {
        watch->code = json_output(&quark_version_v1_watch_response_json_type, &message->base);
    } else {
        watch_show(message);
    }
    fflush(stdout);
    watch->shown++;
    if (watch->shown == watch->options->count || ferror(stdout) != 0) {
        stop(watch);
    }
}

static void on_message(qvt_rpc_client_call *call, qvt_slice wire, void *data)
{
    struct watch *watch = data;
    ProtobufCMessage *message;
    qvt_error error;
    (void)call;
    if (watch->is_stopped) {
        return;
    }
    /* Without changes nothing is written, so that no write can fail. But the tracker sends a message every few seconds. */
    if (output_is_unread()) {
        stop(watch);
        return;
    }
    if (session_decode(&watch->session, &quark__version__v1__watch_response__descriptor, wire, &message, &error) !=
        QVT_OK) {
        watch->code = report_error(&error);
        stop(watch);
        return;
    }
    show(watch, (const Quark__Version__V1__WatchResponse *)message);
    arena_reset(&watch->session.memory);
}

static void stop_signals(struct watch *watch)
{
    for (size_t i = 0; i < 2; i++) {
        uv_close((uv_handle_t *)&watch->signals[i], NULL);
    }
}

static void on_end(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data)
{
    struct watch *watch = data;
    (void)call;
    watch->call = NULL;
    if (!watch->is_stopped && result->error->status != QVT_OK) {
        watch->code = report_error(result->error);
    }
    stop_signals(watch);
    qvt_rpc_runtime_stop(watch->session.runtime);
}

static void catch_signals(struct watch *watch)
{
    static const int numbers[] = {SIGINT, SIGTERM};
    for (size_t i = 0; i < 2; i++) {
        uv_signal_init(qvt_rpc_runtime_loop(watch->session.runtime), &watch->signals[i]);
        watch->signals[i].data = watch;
        uv_signal_start(&watch->signals[i], on_signal, numbers[i]);
    }
}

static enum exit_code watch_until_end(const struct invocation *invocation)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_message, .on_end = on_end};
    struct watch watch = {.options = invocation->options};
    enum exit_code code = session_open(&watch.session, invocation->settings);
    if (code != EXIT_DONE) {
        return code;
    }
    catch_signals(&watch);
    qvt_status status =
        qvt_rpc_client_call_start(&watch.call, watch.session.channel, METHOD(WATCH), NULL, &callbacks, &watch);
    if (status == QVT_OK) {
        /* The request stream stays open. */
        if (qvt_rpc_client_call_send(watch.call, session_encode(&watch.session, invocation->request)) != QVT_OK) {
            qvt_rpc_client_call_cancel(watch.call);
        }
        qvt_rpc_runtime_run(watch.session.runtime);
    } else {
        watch.code =
            report(EXIT_REFUSED, "%s: the watch cannot start: %s", qvt_status_name(status), qvt_status_text(status));
        stop_signals(&watch);
    }
    session_close(&watch.session);
    return watch.code;
}

/* "STORE-ID/REVISION.TOKEN", cut in place; false: it is none. */
static bool read_position(char *text, Quark__Version__V1__Position *out)
{
    char *slash = strchr(text, '/');
    struct position position;
    quark__version__v1__position__init(out);
    if (position_parse(&position, qvt_slice_text(slash == NULL ? text : slash + 1)) != QVT_OK) {
        return false;
    }
    if (slash != NULL) {
        *slash = '\0';
        out->store_id = text;
    }
    out->revision = position.revision;
    out->token = position.token;
    return true;
}

static enum exit_code run(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    Quark__Version__V1__Position position;
    if (options->from != NULL) {
        if (!read_position(options->from, &position)) {
            return report(EXIT_USAGE, "--from: not [STORE-ID/]REVISION.TOKEN, such as a watch prints it");
        }
        ((Quark__Version__V1__WatchRequest *)invocation->request)->resume_after = &position;
    }
    return watch_until_end(invocation);
}

const struct command command_watch = {
    .words = "watch",
    .argument = "",
    .summary = "Follow every change of a cluster",
    .details = "First come all records as they are now, then each change as it happens, until you interrupt the "
               "command. With\n"
               "-o json, each line is one WatchResponse. --timeout does not end the watch.\n",
    .flags = flags,
    .options_size = sizeof(struct options),
    .question = {.request = &quark__version__v1__watch_request__descriptor},
    .run = run,
};
