/* qvtctl rollout list, status, start, pause, resume, advance and rollback.
 *
 * The tracker runs a rollout. These commands only start it, steer it and show it, each with one request. The
 * exception is `rollout status`: on a terminal or with --follow, it asks each second until the rollouts have ended.
 * If the tracker goes away meanwhile, it tries again for a minute. Steps that cannot be parsed are wrong usage, and
 * nothing is sent. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/ask.h"
#include "client/cli/output/json.h"
#include "client/cli/output/output.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
#include "client/cli/output/table.h"
#include "client/cli/request.h"
#include "client/cli/flags.h"
#include "client/cli/steps.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

/* ---- list ---- */

typedef Quark__Version__V1__Rollout rollout_message;
typedef Quark__Version__V1__GetRolloutResponse rollout_answer;

struct status_options {
    protobuf_c_boolean follow;
};

static bool is_open(const rollout_message *rollout)
{
    return rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_RUNNING ||
           rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_PAUSED ||
           rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_FROZEN;
}

static void add_state(struct table *table, const rollout_message *rollout)
{
    char room[12];
    const char *name = show_enum(&quark__version__v1__rollout_state__descriptor, (int)rollout->state, room);
    enum style style = rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_COMPLETED ? STYLE_GOOD
                       : rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_FROZEN  ? STYLE_BAD
                       : rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_PAUSED  ? STYLE_WARNING
                                                                                                    : STYLE_PLAIN;
    table_add_styled(table, style, "%s", name);
}

/* NULL: the rollout has none for the step that runs. */
static const Quark__Version__V1__StepState *step_state_of(const rollout_message *rollout)
{
    return rollout->step_state != NULL && rollout->step_state->step == rollout->step ? rollout->step_state : NULL;
}

static void add_share(struct table *table, unsigned share)
{
    table_add_format(table, share % 100 == 0 ? "%u%%" : "%u.%02u%%", share / 100, share % 100);
}

static void add_step(struct table *table, const rollout_message *rollout)
{
    if (rollout->step >= rollout->n_steps) {
        table_add(table, "");
        table_add(table, "");
        return;
    }
    bool is_taken_back = rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_ROLLED_BACK;
    unsigned planned = rollout->steps[rollout->step]->basis_points;
    unsigned grown = step_state_of(rollout) == NULL ? 0 : rollout->step_state->basis_points;
    table_add_format(table, "%u/%zu", (unsigned)rollout->step + 1, rollout->n_steps);
    add_share(table, is_taken_back ? 0 : grown > planned ? grown : planned);
}

static void add_type(struct table *table, const rollout_message *rollout, const Quark__Version__V1__RolloutType *type)
{
    table_add(table, type->actor_type);
    table_add(table, type->from_version);
    table_add(table, rollout->target_version);
    add_state(table, rollout);
    add_step(table, rollout);
}

/* Prints a row for each actor type of each rollout. */
static enum exit_code rollout_show_list(rollout_message *const *rollouts, size_t count)
{
    static const char *const header[] = {"NUMBER", "TYPE", "FROM", "TO", "STATE", "STEP", "SHARE"};
    struct table table = TABLE_INIT(7);
    table.name_column = 1;
    table_add_header(&table, header);
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < rollouts[i]->n_actor_types; j++) {
            table_add_format(&table, "%" PRIu64, rollouts[i]->number);
            add_type(&table, rollouts[i], rollouts[i]->actor_types[j]);
        }
    }
    return table_show(&table);
}

static enum exit_code show_all(const void *message)
{
    const Quark__Version__V1__ListRolloutsResponse *answer = message;
    return rollout_show_list(answer->rollouts, answer->n_rollouts);
}

const struct command command_rollout_list = {
    .words = "rollout list",
    .argument = "",
    .summary = "List rollouts, also those that have ended",
    .details = "",
    .question = {QUESTION(LIST_ROLLOUTS, list_rollouts), "rollouts", show_all},
};

/* ---- status ---- */

static void add_side(struct table *table, const char *name, const char *version,
                     const Quark__Version__V1__ComparedCalls *side, uint64_t slow_above_ms)
{
    if (side != NULL) {
        table_add_format(table, "%s %s", name, version);
        if (slow_above_ms == 0) {
            table_add_format(table, "%" PRIu64 " calls, %" PRIu64 " failed", side->calls, side->failed);
            return;
        }
        table_add_format(table, "%" PRIu64 " calls, %" PRIu64 " failed, %" PRIu64 " took more than %" PRIu64 " ms",
                         side->calls, side->failed, side->slow, slow_above_ms);
    }
}

static void add_comparison(struct table *table, const rollout_message *rollout,
                           const Quark__Version__V1__Comparison *comparison)
{
    char room[12];
    bool is_compared = comparison->verdict != QUARK__VERSION__V1__VERDICT__VERDICT_UNSPECIFIED;
    const char *from = "";
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const Quark__Version__V1__RolloutType *type = rollout->actor_types[i];
        from = strcmp(type->actor_type, comparison->actor_type) == 0 ? type->from_version : from;
    }
    table_add(table, comparison->actor_type);
    table_add(table, is_compared ? show_enum(&quark__version__v1__verdict__descriptor, (int)comparison->verdict, room)
                                 : "not compared: each version needs 200 calls in this step");
    add_side(table, "  new", rollout->target_version, comparison->target, comparison->slow_above_ms);
    add_side(table, "  old", from, comparison->current, comparison->slow_above_ms);
}

static void add_progress(struct table *table, const rollout_answer *answer)
{
    const Quark__Version__V1__RolloutProgress *progress = answer->progress;
    char room[24];
    if (progress->stalled) {
        table_add(table, "stalled");
        table_add_styled(table, STYLE_BAD, "yes: it has waited for longer than the tracker's --stalled-after");
    }
    table_add_pair(table, "waits for", progress->waits_for);
    bool says_time = strncmp(progress->waits_for, "time:", strlen("time:")) == 0;
    if (!says_time && progress->step_left != NULL && progress->step_left->seconds > 0) {
        table_add_pair(table, "time left", show_duration(progress->step_left, room));
    }
    table_add(table, "new silos");
    if (progress->target_silos_needed == 0) {
        table_add_format(table, "%u", (unsigned)progress->target_silos);
    } else {
        bool has_passed = step_state_of(answer->rollout) != NULL && answer->rollout->step_state->passed;
        table_add_format(table, "%u, and %s step needs %u", (unsigned)progress->target_silos,
                         has_passed ? "the next" : "this", (unsigned)progress->target_silos_needed);
    }
    if (progress->_called_basis_points_case != QUARK__VERSION__V1__ROLLOUT_PROGRESS___CALLED_BASIS_POINTS__NOT_SET) {
        table_add(table, "share of calls");
        add_share(table, progress->called_basis_points);
    }
    for (size_t i = 0; i < progress->n_comparisons; i++) {
        add_comparison(table, answer->rollout, progress->comparisons[i]);
    }
}

static void add_crashes(struct table *table, const char *side, const Quark__Version__V1__Crashes *crashes)
{
    if (crashes != NULL) {
        table_add_format(table, "%s crashes", side);
        table_add_format(table, "%u, the last one of %s", (unsigned)crashes->count, crashes->silo_id);
    }
}

static enum exit_code show_status(const void *message)
{
    const rollout_answer *answer = message;
    struct table table = TABLE_INIT(2);
    if (answer->rollout == NULL) {
        return EXIT_NOT_FOUND;
    }
    enum exit_code code = rollout_show_list(&answer->rollout, 1);
    if (answer->progress != NULL) {
        add_progress(&table, answer);
    } else if (answer->rollout->decision != NULL) {
        add_comparison(&table, answer->rollout, answer->rollout->decision);
    }
    add_crashes(&table, "new", answer->rollout->crashes);
    add_crashes(&table, "old", answer->rollout->current_crashes);
    if (answer->rollout->nothing_compared) {
        table_add_pair(&table, "calls", "nothing was compared: one of the versions had fewer than 200 calls");
    }
    show_add_warnings(&table, answer->warnings, answer->n_warnings);
    return table.cell_count > 0 ? table_show(&table) : code;
}

static const struct question STATUS = {QUESTION(GET_ROLLOUT, get_rollout), NULL, show_status};

static enum exit_code show_one(struct session *session, const char *actor_type, bool *open)
{
    Quark__Version__V1__GetRolloutRequest request;
    ProtobufCMessage *answer;
    qvt_error error;
    quark__version__v1__get_rollout_request__init(&request);
    request.cluster = session->settings->cluster;
    request.actor_type = (char *)(uintptr_t)actor_type;
    if (session_call(session, STATUS.method, &request.base, STATUS.answer->descriptor, &answer, &error) != QVT_OK) {
        return report_error(&error);
    }
    const rollout_message *rollout = ((const rollout_answer *)answer)->rollout;
    *open = *open || (rollout != NULL && is_open(rollout));
    return session->settings->json ? json_output(STATUS.answer, answer) : show_status(answer);
}

/* The rollouts to show, each by one of its actor types. */
struct followed {
    char **actor_types;
    size_t count;
};

static char *copy_text(struct arena *memory, const char *text)
{
    size_t size = strlen(text) + 1;
    return memcpy(command_alloc(memory, size), text, size);
}

/* Finds the open rollouts. If there is none, it says so. */
static enum exit_code find_open(struct session *session, const struct invocation *invocation, struct followed *out)
{
    Quark__Version__V1__ListRolloutsRequest request;
    ProtobufCMessage *answer;
    qvt_error error;
    quark__version__v1__list_rollouts_request__init(&request);
    request.cluster = session->settings->cluster;
    request.open_only = true;
    if (ask_pages(session, &command_rollout_list.question, &request.base, &answer, &error) != QVT_OK) {
        return report_error(&error);
    }
    const Quark__Version__V1__ListRolloutsResponse *list = (const Quark__Version__V1__ListRolloutsResponse *)answer;
    if (list->n_rollouts == 0 && session->settings->json) {
        return json_output(command_rollout_list.question.answer, answer);
    }
    if (list->n_rollouts == 0) {
        puts("no rollout is open");
    }
    out->actor_types = command_alloc(invocation->memory, (list->n_rollouts + 1) * sizeof(char *));
    for (size_t i = 0; i < list->n_rollouts; i++) {
        out->actor_types[out->count++] = copy_text(invocation->memory, list->rollouts[i]->actor_types[0]->actor_type);
    }
    return EXIT_DONE;
}

/* On a terminal, each view replaces the one before. The last one shows how the rollouts ended. */
static enum exit_code follow(struct session *session, const struct status_options *options,
                             const struct followed *followed)
{
    const struct timespec pause = {.tv_sec = 1};
    bool is_live = output_is_terminal() && !session->settings->json;
    bool open = followed->count > 0;
    enum exit_code code = EXIT_DONE;
    while (open && code == EXIT_DONE) {
        open = false;
        if (is_live) {
            output_clear();
        }
        for (size_t i = 0; i < followed->count && code == EXIT_DONE; i++) {
            code = show_one(session, followed->actor_types[i], &open);
        }
        open = open && (is_live || options->follow) && fflush(stdout) == 0 && !output_is_unread();
        arena_reset(&session->memory);
        session->is_patient = true;
        if (open) {
            (void)nanosleep(&pause, NULL);
        }
    }
    return code;
}

static enum exit_code status(const struct invocation *invocation)
{
    struct followed followed = {.actor_types = invocation->arguments, .count = invocation->argument_count};
    struct session session;
    enum exit_code code = session_open(&session, invocation->settings);
    if (code == EXIT_DONE) {
        code = followed.count == 0 ? find_open(&session, invocation, &followed) : EXIT_DONE;
        code = code == EXIT_DONE ? follow(&session, invocation->options, &followed) : code;
        session_close(&session);
    }
    return code;
}

static const struct flag status_flags[] = {
    {"--follow", NULL, "show it each second until the rollout has ended, also without a terminal",
     OPTION(BOOL, struct status_options, follow)},
    {.name = NULL},
};

const struct command command_rollout_status = {
    .words = "rollout status",
    .argument = "[TYPE]",
    .summary = "Show how far a rollout is and what it waits for",
    .details =
        "Without TYPE, shows every open rollout. On a terminal, the view is live until the rollout has ended; Ctrl-C "
        "ends it\nwithout a change to the rollout.\n",
    .flags = status_flags,
    .options_size = sizeof(struct status_options),
    .question = {.list = NULL},
    .run = status,
};

/* ---- start ---- */

struct start_options {
    char *steps;
    Google__Protobuf__Duration *step_time;
    char *from;
};

static enum exit_code read_steps(const struct invocation *invocation)
{
    const struct start_options *options = invocation->options;
    rollout_message *rollout = ((Quark__Version__V1__StartRolloutRequest *)invocation->request)->rollout;
    const char *steps = options->steps != NULL ? options->steps : "1%,5%,25%,100%";
    qvt_error error;
    if (options->steps == NULL && options->step_time == NULL) {
        return EXIT_DONE;
    }
    if (steps_read(invocation->memory, steps, &rollout->steps, &rollout->n_steps, &error) != QVT_OK) {
        return report(EXIT_USAGE, "--steps: %s", error.message);
    }
    for (size_t i = 0; i < rollout->n_steps; i++) {
        if (rollout->steps[i]->time == NULL) {
            rollout->steps[i]->time = options->step_time;
        }
    }
    return EXIT_DONE;
}

static void request_type(const struct invocation *invocation, char *actor_type)
{
    const struct start_options *options = invocation->options;
    Quark__Version__V1__RolloutType *type = (Quark__Version__V1__RolloutType *)request_new_message(
        invocation->memory, &quark__version__v1__rollout_type__descriptor);
    type->actor_type = actor_type;
    type->from_version = options->from != NULL ? options->from : type->from_version;
    *(Quark__Version__V1__RolloutType **)request_field(invocation->memory, invocation->request, "rollout.actor_types")
         .member = type;
}

static enum exit_code start(const struct invocation *invocation)
{
    if (invocation->argument_count < 2) {
        return report(EXIT_USAGE, "rollout start: give the actor types and the version that they get");
    }
    size_t types = invocation->argument_count - 1;
    for (size_t i = 0; i < types; i++) {
        request_type(invocation, invocation->arguments[i]);
    }
    *(char **)request_field(invocation->memory, invocation->request, "rollout.target_version").member =
        invocation->arguments[types];
    enum exit_code code = read_steps(invocation);
    return code == EXIT_DONE ? ask(invocation->settings, &invocation->command->question, invocation->request) : code;
}

static enum exit_code show_started(const void *message)
{
    const Quark__Version__V1__StartRolloutResponse *answer = message;
    report_warnings(answer->warnings, answer->n_warnings);
    return rollout_show_list(&answer->rollout, answer->rollout != NULL ? 1 : 0);
}

static const struct flag start_flags[] = {
    {"--steps", "SHARE[:TIME],...", "the shares of the actors that get the version (1%,5%,25%,100%)",
     OPTION(STRING, struct start_options, steps)},
    {"--step-time", "DURATION", "how long each step takes at least (2m)",
     OPTION(MESSAGE, struct start_options, step_time), .takes_no_time = true},
    {"--from", "VERSION", "the version that actors have now, if the tracker does not know it",
     OPTION(STRING, struct start_options, from)},
    {"--one-way", NULL, "start even if a rollback could strand actors whose states the old version cannot read",
     .field = "rollout.one_way"},
    {"--require-comparison", NULL, "let each step wait until both versions had enough calls to be compared",
     .field = "rollout.require_comparison"},
    {"--on-bad-version", "freeze|roll_back", "what to do if the new version fails more, is slower or crashes (freeze)",
     .field = "rollout.on_bad_version"},
    WHO_FLAGS,
    REQUEST_ID_FLAG,
    {.name = NULL},
};

const struct command command_rollout_start = {
    .words = "rollout start",
    .argument = "TYPE... VERSION",
    .takes_more = true,
    .summary = "Take actor types to another version, step by step",
    .details = "Each step gives the version to a larger share of the actors. An actor that got the version keeps it.\n"
               "The silos with the version may come later; steps wait for them.\n"
               "example: qvtctl rollout start OrderActor 2.1.0 --steps 1%,5%,25%,100% --step-time 10m\n",
    .flags = start_flags,
    .options_size = sizeof(struct start_options),
    .question = {QUESTION(START_ROLLOUT, start_rollout), NULL, show_started},
    .run = start,
};

/* ---- pause, resume, advance and rollback ---- */

static enum exit_code control(const struct invocation *invocation)
{
    *(int *)request_field(invocation->memory, invocation->request, "action").member = invocation->command->preset;
    return ask(invocation->settings, &invocation->command->question, invocation->request);
}

static enum exit_code show_controlled(const void *message)
{
    const Quark__Version__V1__ControlRolloutResponse *answer = message;
    report_warnings(answer->warnings, answer->n_warnings);
    return rollout_show_list(&answer->rollout, answer->rollout != NULL ? 1 : 0);
}

#define CONTROLS(action)                                                                                               \
    .argument = "TYPE", .flags = command_audit_flags,                                                                  \
    .question = {QUESTION(CONTROL_ROLLOUT, control_rollout), NULL, show_controlled}, .argument_field = "actor_type",   \
    .preset = QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_##action, .run = control

const struct command command_rollout_pause = {
    .words = "rollout pause",
    .summary = "Keep a rollout at its present share",
    .details = "`qvtctl rollout resume TYPE` lets it go on.\n",
    CONTROLS(PAUSE),
};

const struct command command_rollout_resume = {
    .words = "rollout resume",
    .summary = "Let a paused or frozen rollout go on",
    .details = "This accepts the finding that froze the rollout, for its actor type and this step. Any other finding "
               "stops it\n"
               "again.\n",
    CONTROLS(RESUME),
};

const struct command command_rollout_advance = {
    .words = "rollout advance",
    .summary = "Begin the next step of a rollout now",
    .details = "The step waits for nothing. The command warns if it ends a freeze, or if silos are missing.\n",
    CONTROLS(ADVANCE),
};

const struct command command_rollout_rollback = {
    .words = "rollout rollback",
    .summary = "Give all actors the version before the rollout again, at once",
    .details = "This also works for the last rollout that was completed.\n",
    CONTROLS(ROLL_BACK),
};
