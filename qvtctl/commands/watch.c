/* qvtctl watch: opens a Watch stream, and prints each message as it comes.
 *
 * If the tracker fails, is silent or is cut from its store, the watch goes to the next endpoint, and resumes after the
 * last position that it has printed. A walk has no position until its end, so qvtctl prints it only then. If no tracker
 * works, the watch keeps trying at the pace of rules/reconnect_pace.h.
 *
 * qvtctl ends the watch after --count messages, on SIGINT or SIGTERM, and when nobody reads its output. It fails if no
 * tracker answers at the start, or if a tracker refuses the token or the request. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "base/encode.h"
#include "base/minmax.h"
#include "base/stop_signal.h"
#include "base/wire.h"
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/output/json.h"
#include "qvtctl/cli/output/output.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/commands/all.h"
#include "protobuf-c/quark/version/v1/version_tracker.aliases.h"
#include "qvt/answer.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rpc/call/channel.h"
#include "rules/homes/home.h"
#include "rules/position.h"

/* ---- messages as lines for people ---- */

static void print_text(const char *before, const char *text)
{
    output_format("%s%s", before, text);
}

static const char *kind_name(int kind, char *room)
{
    return show_enum(&quark__version__v1__record_kind__descriptor, kind, room);
}

static void print_silo(const silo_info_message *silo)
{
    char status[12], scheduling[12], address[SHOW_ADDRESS_MAX];
    printf(" %s %s", show_silo_status((int)silo->status, status), show_scheduling((int)silo->scheduling, scheduling));
    print_text(" ", show_address(silo->address, silo->port, address));
    for (size_t i = 0; i < silo->n_actor_type_versions; i++) {
        const silo_info_actor_type_versions_entry_message *entry = silo->actor_type_versions[i];
        print_text(" ", entry->key);
        print_text("=", show_type_version(entry->value));
    }
}

static void print_policy(const policy_message *policy)
{
    char mode[12], selector[12];
    printf(" %s%s %s", show_mode(policy, mode), show_no_older(policy), show_selector(policy, selector));
    if (policy->range[0] != '\0') {
        print_text(" ", policy->range);
    }
}

static void print_setting(const setting_message *setting)
{
    printf(" %" PRIu64, setting->number);
    print_text(" ", setting->text);
}

/* " 64-70,75" */
static void print_slots(uint32_t block, uint64_t members)
{
    const char *before = " ";
    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
        bool is_member = (members >> i & 1u) != 0;
        if (is_member && (members << 1 >> i & 1u) == 0) {
            printf("%s%" PRIu32, before, block * HOME_BLOCK_SLOTS + i);
            before = ",";
        } else if (is_member && (members >> i & 2u) == 0) {
            printf("-%" PRIu32, block * HOME_BLOCK_SLOTS + i);
        }
    }
}

/* Each group as SLOTS=HOLDER or SLOTS=HOLDER->TARGET, with the incarnations of the silos. */
static void print_homes(const record_message *record)
{
    qvt_slice actor_type;
    uint32_t block;
    if (!home_key_read(qvt_slice_text(record->key), &actor_type, &block)) {
        return;
    }

    for (size_t i = 0; i < record->homes->n_groups; i++) {
        const slot_group_message *group = record->homes->groups[i];
        print_slots(block, group->slots);
        printf("=%" PRIu64, group->holder);
        if (group->target != 0) {
            printf("->%" PRIu64, group->target);
        }
        printf("%s%s%s", group->pinned ? ",pinned" : "", group->cancelled ? ",cancelled" : "",
               group->overdue ? ",overdue" : "");
    }
}

static void print_record(const char *before, const record_message *record)
{
    char room[12];
    printf("%s%s", before, kind_name((int)record->kind, room));
    print_text(" ", record->key[0] != '\0' ? record->key : "(default)");

    if (record->value_case == QUARK__VERSION__V1__RECORD__VALUE_SILO) {
        print_silo(record->silo);
    } else if (record->value_case == QUARK__VERSION__V1__RECORD__VALUE_POLICY) {
        print_policy(record->policy);
    } else if (record->value_case == QUARK__VERSION__V1__RECORD__VALUE_SETTING) {
        print_setting(record->setting);
    } else if (record->value_case == QUARK__VERSION__V1__RECORD__VALUE_HOMES) {
        print_homes(record);
    }
    putchar('\n');
}

static void print_key(const char *before, const record_key_message *key)
{
    char room[12];
    printf("%s%s", before, kind_name((int)key->kind, room));
    print_text(" ", key->key);
    putchar('\n');
}

static void print_position(const char *before, const position_message *position)
{
    if (position != NULL) {
        char text[POSITION_TEXT_MAX];
        (void)position_format(text, position->revision, position->token);
        print_text(before, position->store_id);
        printf("/%s", text);
    }
}

static void print_change(const change_message *change)
{
    char room[12], time[SHOW_TIME_MAX];
    if (table_columns() != TABLE_PLAIN) {
        printf("%s ", show_time(change->time, time));
    }

    printf("change");
    print_position(" ", change->position);
    printf(" %s", show_enum(&quark__version__v1__change_event__descriptor, (int)change->event, room));
    if (change->who[0] != '\0') {
        print_text(" by ", change->who);
    }
    if (change->why[0] != '\0') {
        print_text(": ", change->why);
    }
    putchar('\n');

    for (size_t i = 0; i < change->n_puts; i++) {
        print_record("  put ", change->puts[i]);
    }
    for (size_t i = 0; i < change->n_deletes; i++) {
        print_key("  delete ", change->deletes[i]);
    }
}

static void print_point(const char *name, const position_message *position)
{
    printf("%s", name);
    print_position(" ", position);
    putchar('\n');
}

/* Prints the message on stdout: one line, and one more for each record of a change. */
static void watch_show(const watch_response *message)
{
    switch (message->event_case) {
    case QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_RESET: print_point("walk", message->reset->position); break;
    case QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_RECORD: print_record("record ", message->record); break;
    case QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_REMOVED: print_key("removed ", message->removed); break;
    case QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_WALK_END: print_point("walk end", message->position); break;
    case QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_CHANGE: print_change(message->change); break;
    case QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_PROGRESS: print_point("progress", message->position); break;
    default: puts("a message that this qvtctl does not know"); break;
    }
}

/* ---- the call ---- */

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

/* How long the watch stays at a tracker: before its first message, after a message, and after it said that it is cut
 * from its store. A tracker sends a message at least every 4 s. */
enum { FIRST_MESSAGE_MS = 2000, SILENCE_MS = 6000, CUT_MS = 1000 };

/* After this time, a channel knows whether its look-up is slow. */
enum { LOOKUP_MS = NET_LOOKUP_SLOW_MS + 100 };

/* A tracker that lags behind Redis for this long refuses to resume a watch. So if it still begins a walk in the past,
 * the store has really lost changes. */
enum { CATCH_UP_MS = 2500 };

struct watch {
    struct session session;
    const struct options *options;
    qvt_rpc_client_call *call; /* NULL: the call has ended */
    uv_signal_t signals[2];
    uv_timer_t timer; /* says when to leave the tracker, or ends the pause between two calls */
    watch_request *request;
    position_message position; /* the last one that came */
    char store_id[QVT_STORE_ID_MAX + 1];
    uint32_t shown;
    bool is_stopped;
    enum exit_code code;

    /* Of this call. */
    struct buf walk;          /* the messages of a walk that has not ended, each as a field */
    bool is_served;           /* the tracker has sent a position */
    bool is_cut;              /* the tracker is cut from its store */
    const char *left_because; /* follows the endpoint in a sentence; NULL: the watch has not left the tracker */

    /* Of the search for a tracker that works. */
    bool has_begun;          /* some tracker has sent a message */
    size_t first_failures;   /* how many calls have failed before that */
    size_t ended_calls;      /* how many calls have ended since a tracker last worked */
    int64_t behind_since_ms; /* when a tracker first turned out to lack the position; 0: none has */
    bool is_waiting;         /* qvtctl has said that no tracker works */
};

static qvt_rpc_channel *current_channel(const struct watch *watch)
{
    return watch->session.channels[watch->session.current];
}

static void start_timer(struct watch *watch, uv_timer_cb on_due, int64_t delay_ms)
{
    uv_update_time(watch->timer.loop);
    (void)uv_timer_start(&watch->timer, on_due, (uint64_t)delay_ms, 0);
}

static void stop(struct watch *watch)
{
    watch->is_stopped = true;
    if (watch->call != NULL) {
        qvt_rpc_client_call_cancel(watch->call);
    } else {
        qvt_rpc_runtime_stop(watch->session.runtime);
    }
}

static void stop_with_error(struct watch *watch, const qvt_error *error)
{
    watch->code = report_error(error);
    stop(watch);
}

static void on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    stop(handle->data);
}

/* ---- leaving a tracker ---- */

static void leave_tracker(struct watch *watch, const char *because)
{
    watch->left_because = because;
    (void)uv_timer_stop(&watch->timer);
    qvt_rpc_client_call_cancel(watch->call);
}

static void on_leave(uv_timer_t *timer)
{
    struct watch *watch = timer->data;
    const qvt_rpc_channel *channel = current_channel(watch);
    if (watch->is_cut) {
        leave_tracker(watch, "cannot reach its store");
        return;
    }

    if (watch->ended_calls == 0 && !channel_awaits_lookup(channel)) {
        report_notice("warning: %s is silent; trying the next tracker", qvt_rpc_channel_endpoint(channel));
    }
    leave_tracker(watch, "is silent");
}

static void leave_tracker_in(struct watch *watch, int64_t delay_ms)
{
    const int64_t wait_ms = session_reconnect_wait_ms(&watch->session, watch->session.current);
    start_timer(watch, on_leave, later_of(delay_ms, wait_ms));
}

/* A slow look-up goes on while the next endpoint has its turn. */
static void on_lookup_due(uv_timer_t *timer)
{
    struct watch *watch = timer->data;
    if (channel_awaits_lookup(current_channel(watch))) {
        on_leave(timer);
    } else {
        leave_tracker_in(watch, FIRST_MESSAGE_MS - LOOKUP_MS);
    }
}

/* Whether a walk that begins at `start` may only mean that this tracker lags behind the one before. The watch would
 * then print all records again, and some changes twice. */
static bool may_catch_up(struct watch *watch, const position_message *start)
{
    const position_message *last = watch->request->resume_after;
    const bool is_behind = last != NULL && start != NULL && start->revision < last->revision &&
                           strcmp(start->store_id, last->store_id) == 0;
    if (!is_behind || watch->is_served) {
        return false;
    }

    if (watch->behind_since_ms == 0) {
        watch->behind_since_ms = session_now_ms();
    }
    return session_now_ms() - watch->behind_since_ms < CATCH_UP_MS;
}

/* ---- the messages of a call ---- */

static void record_position(struct watch *watch, const position_message *position)
{
    snprintf(watch->store_id, sizeof watch->store_id, "%s", position->store_id);
    quark__version__v1__position__init(&watch->position);
    watch->position.store_id = watch->store_id;
    watch->position.revision = position->revision;
    watch->position.token = position->token;
    watch->request->resume_after = &watch->position;
    watch->is_served = true;
}

static void end_outage(struct watch *watch)
{
    if (watch->is_waiting) {
        report_notice("the watch has resumed at %s", qvt_rpc_channel_endpoint(current_channel(watch)));
    }
    watch->is_waiting = false;
    watch->ended_calls = 0;
    watch->behind_since_ms = 0;
}

static void show_message(struct watch *watch, const watch_response *message)
{
    if (message->event_case == QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_PROGRESS && !watch->options->progress) {
        return;
    }

    const struct settings *settings = watch->session.settings;
    const bool is_reset = message->event_case == QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_RESET;
    const position_message *start = is_reset ? message->reset->position : NULL;
    if (start != NULL && start->revision == 0 && settings->cluster[0] != '\0') {
        ask_warn_of_cluster(settings);
    }

    if (settings->json) {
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

/* The message lives until the session's memory is reset. NULL: the watch has failed. */
static const watch_response *decode_message(struct watch *watch, qvt_slice wire)
{
    ProtobufCMessage *message;
    qvt_error error;
    if (session_decode(&watch->session, &quark__version__v1__watch_response__descriptor, wire, &message, &error) !=
        QVT_OK) {
        stop_with_error(watch, &error);
        return NULL;
    }
    return (const watch_response *)message;
}

static void hold_message(struct watch *watch, qvt_slice wire)
{
    struct encoder encoder = {.out = &watch->walk};
    encode_message(&encoder, 1, wire);
    if (encoder.status != QVT_OK) {
        qvt_error error;
        (void)qvt_error_set(&error, encoder.status, NULL, "no memory for the records of the cluster");
        stop_with_error(watch, &error);
    }
}

/* Resets the session's memory. */
static void show_walk(struct watch *watch)
{
    qvt_slice rest = buf_slice(&watch->walk);
    struct wire_field held;
    while (!watch->is_stopped && wire_next(&rest, &held)) {
        const watch_response *message = decode_message(watch, held.bytes);
        if (message != NULL) {
            show_message(watch, message);
        }
        arena_reset(&watch->session.memory);
    }
    buf_deinit(&watch->walk);
}

/* Prints the message, or holds it until the end of its walk. So a walk that breaks off prints nothing twice. */
static void take_message(struct watch *watch, const watch_response *message, qvt_slice wire)
{
    if (message->event_case == QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_RESET) {
        buf_clear(&watch->walk);
    } else if (watch->walk.len == 0) {
        show_message(watch, message);
        return;
    }

    hold_message(watch, wire);
    if (message->event_case == QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_WALK_END) {
        show_walk(watch);
    }
}

static void on_message(qvt_rpc_client_call *call, qvt_slice wire, void *data)
{
    struct watch *watch = data;
    (void)call;
    if (watch->is_stopped || watch->left_because != NULL) {
        return;
    }

    /* Without changes nothing is written, so that no write can fail. But the tracker sends a message every few
     * seconds. */
    if (output_is_unread()) {
        stop(watch);
        return;
    }

    const watch_response *message = decode_message(watch, wire);
    if (message == NULL) {
        return;
    }

    watch->has_begun = true;
    if (message->event_case == QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_RESET &&
        may_catch_up(watch, message->reset->position)) {
        leave_tracker(watch, "lacks the newest changes");
        return;
    }

    const bool has_age =
        message->event_case == QUARK__VERSION__V1__WATCH_RESPONSE__EVENT_PROGRESS && message->progress->age != NULL;
    if (message->position != NULL) {
        record_position(watch, message->position);
    }
    if (message->position != NULL && !has_age) {
        end_outage(watch);
    }
    take_message(watch, message, wire);
    arena_reset(&watch->session.memory);

    if (!watch->is_cut) {
        watch->is_cut = has_age;
        leave_tracker_in(watch, has_age ? CUT_MS : SILENCE_MS);
    }
}

/* ---- one call after the other ---- */

static void stop_signals(struct watch *watch)
{
    stop_signal_block_until_exit();
    for (size_t i = 0; i < 2; i++) {
        uv_close((uv_handle_t *)&watch->signals[i], NULL);
    }
}

/* Each endpoint gets several tries, because it may stand for several trackers. */
static size_t failures_max(const struct watch *watch)
{
    size_t count = 0;
    for (size_t i = 0; i < watch->session.channel_count; i++) {
        count += session_reconnect_burst(&watch->session, i);
    }
    return count;
}

/* A watch that has begun outlasts every error that may pass. */
static bool may_try_again(struct watch *watch, const qvt_error *error)
{
    if (watch->has_begun) {
        return !session_is_refused(error);
    }

    watch->first_failures++;
    return session_may_ask_another(error) && watch->first_failures <= failures_max(watch);
}

/* Warns once, when the call that worked has ended and each endpoint has failed since. */
static void warn_of_outage(struct watch *watch, const qvt_error *error)
{
    if (!watch->has_begun || watch->is_waiting || watch->ended_calls <= watch->session.channel_count) {
        return;
    }

    watch->is_waiting = true;
    if (watch->left_because != NULL) {
        report_notice("warning: the watch waits for a tracker: %s %s", qvt_rpc_channel_endpoint(current_channel(watch)),
                      watch->left_because);
    } else {
        report_notice("warning: the watch waits for a tracker: %s: %s", qvt_status_name(error->status), error->message);
    }
}

static void on_end(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data)
{
    struct watch *watch = data;
    (void)call;
    watch->call = NULL;
    watch->ended_calls++;
    (void)uv_timer_stop(&watch->timer);
    qvt_rpc_runtime_stop(watch->session.runtime);
    if (watch->is_stopped) {
        return;
    }

    if (watch->left_because != NULL || may_try_again(watch, result->error)) {
        warn_of_outage(watch, result->error);
    } else if (result->error->status != QVT_OK) {
        stop_with_error(watch, result->error);
    } else {
        stop(watch);
    }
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

/* Returns when the call has ended. */
static void watch_current_tracker(struct watch *watch)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_message, .on_end = on_end};
    qvt_rpc_channel *channel = current_channel(watch);
    watch->is_served = watch->is_cut = false;
    watch->left_because = NULL;

    qvt_rpc_channel_connect(channel);
    qvt_status status = qvt_rpc_client_call_start(&watch->call, channel, METHOD(WATCH), NULL, &callbacks, watch);
    if (status != QVT_OK) {
        watch->code =
            report(EXIT_REFUSED, "%s: the watch cannot start: %s", qvt_status_name(status), qvt_status_text(status));
        watch->is_stopped = true;
        return;
    }

    /* The request stream stays open. */
    if (qvt_rpc_client_call_send(watch->call, session_encode(&watch->session, &watch->request->base)) != QVT_OK) {
        qvt_rpc_client_call_cancel(watch->call);
    }
    arena_reset(&watch->session.memory);

    start_timer(watch, on_lookup_due, LOOKUP_MS);
    qvt_rpc_runtime_run(watch->session.runtime);
    buf_deinit(&watch->walk);
}

static void on_pause_over(uv_timer_t *timer)
{
    const struct watch *watch = timer->data;
    qvt_rpc_runtime_stop(watch->session.runtime);
}

/* Returns when the watch may reconnect, or has been stopped. The first tries need no pause, because they are few. */
static void pause_after_call(struct watch *watch)
{
    const int64_t pause_ms = session_reconnect_wait_ms(&watch->session, watch->session.current);
    if (watch->has_begun && pause_ms > 0) {
        start_timer(watch, on_pause_over, pause_ms);
        qvt_rpc_runtime_run(watch->session.runtime);
    }

    if (output_is_unread()) {
        watch->is_stopped = true;
    }
}

static void watch_next_tracker(struct watch *watch)
{
    pause_after_call(watch);
    if (watch->is_stopped) {
        return;
    }

    session_reconnect(&watch->session, watch->session.current);
    watch->session.current = (watch->session.current + 1) % watch->session.channel_count;
    watch_current_tracker(watch);
}

static enum exit_code watch_until_end(const struct invocation *invocation)
{
    watch_request request = *(watch_request *)invocation->request;
    struct watch watch = {.options = invocation->options, .request = &request};
    enum exit_code code = session_open(&watch.session, invocation->settings);
    if (code != EXIT_DONE) {
        return code;
    }

    catch_signals(&watch);
    (void)uv_timer_init(qvt_rpc_runtime_loop(watch.session.runtime), &watch.timer);
    watch.timer.data = &watch;

    watch_current_tracker(&watch);
    while (!watch.is_stopped) {
        watch_next_tracker(&watch);
    }

    uv_close((uv_handle_t *)&watch.timer, NULL);
    stop_signals(&watch);
    session_close(&watch.session);
    return watch.code;
}

/* Reads "STORE-ID/REVISION.TOKEN", and splits the text in place. Returns false if the text has another form. */
static bool read_position(char *text, position_message *out)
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
    position_message position;
    if (options->from != NULL) {
        if (!read_position(options->from, &position)) {
            return report(EXIT_USAGE, "--from: not [STORE-ID/]REVISION.TOKEN, such as a watch prints it");
        }
        ((watch_request *)invocation->request)->resume_after = &position;
    }
    return watch_until_end(invocation);
}

const struct command command_watch = {
    .words = "watch",
    .argument = "",
    .summary = "Follow every change of a cluster",
    .details = "First come all records as they are now, then each change as it happens, until you interrupt the "
               "command. With\n"
               "-o json, each line is one WatchResponse. --timeout does not end the watch.\n"
               "If all trackers fail, the watch waits for one, and resumes where it was. If the tracker no longer has "
               "the changes\n"
               "since then, all records come again. The command fails if it reaches no tracker at its start, or if its "
               "token is refused.\n",
    .flags = flags,
    .options_size = sizeof(struct options),
    .rpc = {.request = &quark__version__v1__watch_request__descriptor},
    .run = run,
};
