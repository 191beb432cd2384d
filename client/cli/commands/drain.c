/* qvtctl silo drain, and drain list, status and cancel.
 *
 * Without --wait, `silo drain` sets the silo DRAINING at once, and only shows what the stop check says. With --wait,
 * it calls DrainSilo, which refuses if the check says BLOCKED. It then asks for the drain four times a second until
 * the drain has ended. The exit code is 1 if the drain timed out or was cancelled, or if the silo died. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "client/cli/ask.h"
#include "client/cli/output/json.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
#include "client/cli/commands/silo.h"
#include "client/cli/commands/stop_check.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

#define LOOK_EVERY_NS 250000000

typedef Quark__Version__V1__Drain drain_message;
typedef Quark__Version__V1__DrainPhase drain_phase;

struct options {
    protobuf_c_boolean wait;
    protobuf_c_boolean force;
    Google__Protobuf__Duration *time;
    char *who;
    char *why;
    char *if_match;
    char *request_id;
};

static const char *show_phase(drain_phase phase, char *room)
{
    return show_enum(&quark__version__v1__drain_phase__descriptor, (int)phase, room);
}

/* ---- list, status and cancel ---- */

static enum exit_code show_drains(drain_message *const *drains, size_t count)
{
    static const char *const header[] = {"SILO", "PHASE", "POSITION", "ACTORS", "FORCED", "WAITS-FOR"};
    struct table table = TABLE_INIT(6);
    char room[12];
    table_add_header(&table, header);
    for (size_t i = 0; i < count; i++) {
        table_add(&table, drains[i]->silo_id);
        table_add(&table, show_phase(drains[i]->phase, room));
        if (drains[i]->queue_position > 0) {
            table_add_format(&table, "%u", (unsigned)drains[i]->queue_position);
        } else {
            table_add(&table, "");
        }
        table_add_format(&table, "%u", (unsigned)drains[i]->actors);
        table_add(&table, drains[i]->forced ? "yes" : "");
        table_add(&table, drains[i]->waits_for);
    }
    return table_show(&table);
}

static enum exit_code show_list(const void *message)
{
    const Quark__Version__V1__ListDrainsResponse *answer = message;
    return show_drains(answer->drains, answer->n_drains);
}

static enum exit_code show_one(const void *message)
{
    const Quark__Version__V1__GetDrainResponse *answer = message;
    return answer->drain != NULL ? show_drains(&answer->drain, 1)
                                 : report(EXIT_NOT_FOUND, "nobody asked this silo to drain");
}

static enum exit_code show_cancelled(const void *message)
{
    const Quark__Version__V1__CancelDrainResponse *answer = message;
    puts(answer->drain != NULL ? "cancelled" : "nothing to do: the silo did not drain");
    return EXIT_DONE;
}

const struct command command_drain_list = {
    .words = "drain list",
    .argument = "",
    .summary = "List the silos that drain or wait for it",
    .details = "",
    .question = {QUESTION(LIST_DRAINS, list_drains), "drains", show_list},
};

const struct command command_drain_status = {
    .words = "drain status",
    .argument = "SILO-ID",
    .summary = "Show how far the last drain of a silo is",
    .details = "",
    .question = {QUESTION(GET_DRAIN, get_drain), NULL, show_one},
    .argument_field = "silo_id",
};

const struct command command_drain_cancel = {
    .words = "drain cancel",
    .argument = "SILO-ID",
    .summary = "End a drain: the silo is again what it was before",
    .details = "If the silo does not drain, nothing changes, and the exit code is 0.\n",
    .flags = command_audit_flags,
    .question = {QUESTION(CANCEL_DRAIN, cancel_drain), NULL, show_cancelled},
    .argument_field = "silo_id",
};

/* ---- silo drain ---- */

static const struct question UPDATE = {QUESTION(UPDATE_SILO, update_silo), NULL, NULL};
static const struct question CAN_STOP = {QUESTION(CHECK_STOP, check_stop), NULL, NULL};

static qvt_status check_stop(struct session *session, const struct invocation *invocation,
                             const Quark__Version__V1__CheckStopResponse **answer, qvt_error *error)
{
    Quark__Version__V1__CheckStopRequest request;
    char *silo_id = invocation->argument;
    quark__version__v1__check_stop_request__init(&request);
    request.cluster = invocation->settings->cluster;
    request.silo_ids = &silo_id;
    request.n_silo_ids = 1;
    return session_call(session, CAN_STOP.method, &request.base, CAN_STOP.answer->descriptor,
                        (ProtobufCMessage **)(void *)answer, error);
}

/* The silo drains, whatever the stop check says. Older trackers do not have the check. */
static enum exit_code drain_at_once(struct session *session, const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    const Quark__Version__V1__CheckStopResponse *check = NULL;
    Quark__Version__V1__UpdateSiloRequest *request = (Quark__Version__V1__UpdateSiloRequest *)invocation->request;
    ProtobufCMessage *answer;
    qvt_error error;
    bool is_checked = check_stop(session, invocation, &check, &error) == QVT_OK;
    request->who = command_or_empty(options->who);
    request->why = command_or_empty(options->why);
    request->if_match = command_or_empty(options->if_match);
    request->request_id = command_or_empty(options->request_id);
    *(int *)request_field(invocation->memory, &request->base, "silo.scheduling").member =
        QUARK__VERSION__V1__SCHEDULING__SCHEDULING_DRAINING;
    if (session_call(session, UPDATE.method, &request->base, UPDATE.answer->descriptor, &answer, &error) != QVT_OK) {
        return report_error(&error);
    }
    if (is_checked) {
        report_warnings(check->warnings, check->n_warnings);
    }
    if (session->settings->json) {
        return json_output(UPDATE.answer, answer);
    }
    enum exit_code code = silo_show(((const Quark__Version__V1__UpdateSiloResponse *)answer)->silo);
    if (is_checked) {
        fputs("may it stop? ", stdout);
        stop_show((int)check->result, check->rows, check->n_rows);
    }
    return code;
}

static bool has_ended(drain_phase phase)
{
    return phase >= QUARK__VERSION__V1__DRAIN_PHASE__DRAIN_PHASE_EMPTY;
}

static void show_step(const drain_message *drain)
{
    char room[12];
    printf("%s", show_phase(drain->phase, room));
    if (drain->queue_position > 0) {
        printf(": number %u in the queue, waits for %s", (unsigned)drain->queue_position, drain->waits_for);
    } else if (!has_ended(drain->phase) && drain->actors > 0) {
        printf(": %u actors left", (unsigned)drain->actors);
    }
    putchar('\n');
    (void)fflush(stdout);
}

/* Returns the exit code for a drain that has ended, and reports why if the silo is not empty. */
static enum exit_code end_of(const drain_message *drain)
{
    switch (drain->phase) {
    case QUARK__VERSION__V1__DRAIN_PHASE__DRAIN_PHASE_EMPTY: return EXIT_DONE;
    case QUARK__VERSION__V1__DRAIN_PHASE__DRAIN_PHASE_TIMED_OUT:
        return report(EXIT_REFUSED,
                      "the silo was not empty in time. It stays DRAINING: stop it, or end this with `qvtctl drain "
                      "cancel`. If its actors have homes, it still serves the slots that `qvtctl homes` shows");
    case QUARK__VERSION__V1__DRAIN_PHASE__DRAIN_PHASE_LOST:
        return report(EXIT_REFUSED, "the silo died before it was empty");
    default: return report(EXIT_REFUSED, "somebody cancelled the drain");
    }
}

static enum exit_code wait_for_end(struct session *session, const struct invocation *invocation, drain_message drain)
{
    const struct question *question = &command_drain_status.question;
    const struct timespec pause = {.tv_nsec = LOOK_EVERY_NS};
    Quark__Version__V1__GetDrainRequest request;
    ProtobufCMessage *answer = NULL;
    qvt_error error;
    quark__version__v1__get_drain_request__init(&request);
    request.cluster = invocation->settings->cluster;
    request.silo_id = invocation->argument;
    if (!session->settings->json) {
        show_step(&drain);
    }
    session->is_patient = true;
    while (!has_ended(drain.phase) || answer == NULL) {
        (void)nanosleep(&pause, NULL);
        arena_reset(&session->memory);
        if (session_call(session, question->method, &request.base, question->answer->descriptor, &answer, &error) !=
            QVT_OK) {
            return report_error(&error);
        }
        const drain_message *now = ((const Quark__Version__V1__GetDrainResponse *)answer)->drain;
        bool is_news =
            now->phase != drain.phase || now->queue_position != drain.queue_position || now->actors != drain.actors;
        drain = *now;
        if (is_news && !session->settings->json) {
            show_step(&drain);
        }
    }
    if (session->settings->json) {
        (void)json_output(question->answer, answer);
    }
    return end_of(&drain);
}

static enum exit_code refuse(struct session *session, const struct invocation *invocation, const qvt_error *refusal)
{
    const Quark__Version__V1__CheckStopResponse *check = NULL;
    bool is_blocked = refusal->reason != NULL && strcmp(refusal->reason, "BLOCKED") == 0;
    enum exit_code code = report_error(refusal);
    qvt_error error;
    if (is_blocked && !session->settings->json && check_stop(session, invocation, &check, &error) == QVT_OK) {
        stop_show((int)check->result, check->rows, check->n_rows);
    }
    return is_blocked ? EXIT_BLOCKED : code;
}

static enum exit_code drain_and_wait(struct session *session, const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    Quark__Version__V1__DrainSiloRequest request;
    ProtobufCMessage *answer;
    qvt_error error;
    quark__version__v1__drain_silo_request__init(&request);
    request.cluster = invocation->settings->cluster;
    request.silo_id = invocation->argument;
    request.careful = true;
    request.force = options->force;
    request.timeout = options->time;
    request.who = command_or_empty(options->who);
    request.why = command_or_empty(options->why);
    request.request_id = command_or_empty(options->request_id);
    if (session_call(session, METHOD(DRAIN_SILO), &request.base, &quark__version__v1__drain_silo_response__descriptor,
                     &answer, &error) != QVT_OK) {
        return refuse(session, invocation, &error);
    }
    const Quark__Version__V1__DrainSiloResponse *begun = (const Quark__Version__V1__DrainSiloResponse *)answer;
    report_warnings(begun->warnings, begun->n_warnings);
    return wait_for_end(session, invocation, *begun->drain);
}

static enum exit_code drain(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    struct session session;
    if (!options->wait && (options->force || options->time != NULL)) {
        return report(EXIT_USAGE, "--force and --drain-time need --wait: without it, the silo drains at once");
    }
    if (options->wait && options->if_match != NULL) {
        return report(EXIT_USAGE, "--if-match does not go with --wait");
    }
    enum exit_code code = session_open(&session, invocation->settings);
    if (code == EXIT_DONE) {
        code = options->wait ? drain_and_wait(&session, invocation) : drain_at_once(&session, invocation);
        session_close(&session);
    }
    return code;
}

static const struct flag drain_flags[] = {
    {"--wait", NULL, "ask first whether the silo may stop, and return when it is empty",
     OPTION(BOOL, struct options, wait)},
    {"--force", NULL, "with --wait: drain it even if the stop check says BLOCKED", OPTION(BOOL, struct options, force)},
    {"--drain-time", "DURATION", "with --wait: how long the silo may take (60s)",
     OPTION(MESSAGE, struct options, time)},
    {"--who", "NAME", "who makes this change; kept in the audit log", OPTION(STRING, struct options, who)},
    {"--why", "TEXT", "why; kept in the audit log", OPTION(STRING, struct options, why)},
    {"--if-match", "ETAG", "write only if the record still has this etag, as get prints it",
     OPTION(STRING, struct options, if_match)},
    {"--request-id", "ID", "makes it safe to repeat the command with the same id",
     OPTION(STRING, struct options, request_id)},
    {.name = NULL},
};

const struct command command_silo_drain = {
    .words = "silo drain",
    .argument = "SILO-ID",
    .summary = "Let a silo empty itself, and keep new actors away from it",
    .details = "Without --wait, the silo drains at once, and qvtctl prints who will miss it.\n"
               "With --wait, the tracker refuses if `silo can-stop` says BLOCKED (exit code 11), and few silos drain "
               "at once: the\nothers wait in a queue. The exit code is 0 only if the silo is empty.\n"
               "Ctrl-C ends the waiting, but not the drain; `qvtctl drain cancel SILO-ID` does.\n"
               "The drain ends when the silo starts again. It is then as before: schedulable, cordoned or staged.\n"
               "example: qvtctl silo drain orders-1 --wait --why 'new kernel'\n",
    .flags = drain_flags,
    .options_size = sizeof(struct options),
    .question = {QUESTION(UPDATE_SILO, update_silo), NULL, NULL},
    .argument_field = "silo_id",
    .run = drain,
};
