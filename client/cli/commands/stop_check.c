/* qvtctl silo can-stop and versions */
#include "client/cli/commands/stop_check.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/cli/output/json.h"
#include "client/cli/output/output.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "client/cli/output/show.h"
#include "client/cli/what_if.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "base/utf8.h"

#define CALLERS_SHOWN 5

/* ---- callers ---- */

/* "checkout-1 (120), web (3) and 4 more" */
static void add_callers(struct table *table, Quark__Version__V1__Caller *const *callers, size_t count)
{
    char text[CALLERS_SHOWN * (sizeof(struct utf8_short) + 32)] = "";
    size_t len = 0;
    for (size_t i = 0; i < count && i < CALLERS_SHOWN; i++) {
        const char *name = callers[i]->name[0] != '\0' ? callers[i]->name : "unnamed";
        int added = snprintf(text + len, sizeof text - len, "%s%s (%" PRIu64 ")", i > 0 ? ", " : "",
                             UTF8_SHORT_TEXT(name), callers[i]->finds);
        len += (size_t)added;
    }
    if (count > CALLERS_SHOWN) {
        (void)snprintf(text + len, sizeof text - len, " and %zu more", count - CALLERS_SHOWN);
    }
    table_add(table, text);
}

/* ---- may these silos stop? ---- */

static enum style style_of(int result)
{
    return result == QUARK__VERSION__V1__STOP_RESULT__STOP_RESULT_SAFE       ? STYLE_GOOD
           : result == QUARK__VERSION__V1__STOP_RESULT__STOP_RESULT_DEGRADED ? STYLE_WARNING
                                                                             : STYLE_BAD;
}

static void add_asked(struct table *table, const Quark__Version__V1__StopCheckRow *row)
{
    char room[12];
    table_add(table, row->actor_type);
    if (row->version[0] == '\0' && row->range[0] == '\0') {
        table_add(table, "any");
    } else {
        table_add_format(table, "%s%s%s", row->version, row->version[0] != '\0' && row->range[0] != '\0' ? " " : "",
                         row->range);
    }
    table_add(table, row->mode == QUARK__VERSION__V1__COMPATIBILITY_MODE__COMPATIBILITY_MODE_UNSPECIFIED
                         ? ""
                         : show_enum(&quark__version__v1__compatibility_mode__descriptor, (int)row->mode, room));
}

void stop_show(int result, Quark__Version__V1__StopCheckRow *const *rows, size_t count)
{
    static const char *const header[] = {"RESULT", "TYPE", "VERSION", "MODE", "SILOS", "LEFT", "ASKED-BY"};
    struct table verdict = TABLE_INIT(1);
    struct table table = TABLE_INIT(7);
    struct table reasons = TABLE_INIT(1);
    char room[12];
    table_add_styled(&verdict, style_of(result), "%s",
                     show_enum(&quark__version__v1__stop_result__descriptor, result, room));
    table_print(&verdict, stdout);
    if (count == 0) {
        return;
    }
    table_add_header(&table, header);
    for (size_t i = 0; i < count; i++) {
        const Quark__Version__V1__StopCheckRow *row = rows[i];
        table_add_styled(&table, style_of((int)row->result), "%s",
                         show_enum(&quark__version__v1__stop_result__descriptor, (int)row->result, room));
        add_asked(&table, row);
        table_add_format(&table, "%u", (unsigned)row->silos_before);
        table_add_format(&table, "%u", (unsigned)row->silos_left);
        if (row->assumed) {
            table_add(&table, "nobody yet");
        } else {
            add_callers(&table, row->callers, row->n_callers);
        }
    }
    table_print(&table, stdout);
    for (size_t i = 0; i < count; i++) {
        if (rows[i]->why[0] != '\0') {
            table_add(&reasons, rows[i]->why);
        }
    }
    table_print(&reasons, stdout);
}

enum exit_code stop_code(int result)
{
    return result == QUARK__VERSION__V1__STOP_RESULT__STOP_RESULT_SAFE       ? EXIT_DONE
           : result == QUARK__VERSION__V1__STOP_RESULT__STOP_RESULT_DEGRADED ? EXIT_DEGRADED
                                                                             : EXIT_BLOCKED;
}

/* The exit code is the result, also for JSON. */
static enum exit_code ask_can_stop(struct session *session, const struct question *question, ProtobufCMessage *request)
{
    ProtobufCMessage *message;
    qvt_error error;
    if (session_call(session, question->method, request, question->answer->descriptor, &message, &error) != QVT_OK) {
        return report_error(&error);
    }
    const Quark__Version__V1__CheckStopResponse *answer = (const Quark__Version__V1__CheckStopResponse *)message;
    if (session->settings->json) {
        enum exit_code code = json_output(question->answer, message);
        return code == EXIT_DONE ? stop_code((int)answer->result) : code;
    }
    report_warnings(answer->warnings, answer->n_warnings);
    stop_show((int)answer->result, answer->rows, answer->n_rows);
    return stop_code((int)answer->result);
}

static enum exit_code can_stop(const struct invocation *invocation)
{
    struct session session;
    for (size_t i = 0; i < invocation->argument_count; i++) {
        *(char **)place_of(invocation->memory, invocation->request, "silo_ids").member = invocation->arguments[i];
    }
    enum exit_code code = what_if_read(invocation);
    if (code == EXIT_DONE) {
        code = session_open(&session, invocation->settings);
    }
    if (code == EXIT_DONE) {
        code = ask_can_stop(&session, &invocation->command->question, invocation->request);
        session_close(&session);
    }
    return code;
}

const struct command command_silo_can_stop = {
    .words = "silo can-stop",
    .argument = "SILO-ID...",
    .takes_more = true,
    .summary = "Say whether silos may stop, and who would miss them",
    .details =
        "Asks every question of the last 10 minutes again, as if these silos were dead. Each row is a question: "
        "SILOS\nanswered it, and LEFT would remain.\n"
        "  SAFE      exit code 0   everybody keeps enough silos\n"
        "  DEGRADED  exit code 10  some callers keep fewer than the policy's min_ready, or nobody was seen to ask "
        "yet;\n"
        "                          or a version keeps less than half of the silos that its share needs\n"
        "  BLOCKED   exit code 11  some callers keep none; or the actors of the current version would go to the "
        "target\n"
        "                          of an open rollout, to a version that was rolled back, or nowhere\n"
        "The result says nothing about actors that still run on these silos. To save them, drain the silos first.\n"
        "example: qvtctl silo can-stop orders-1 orders-2 --assume-silo OrderActor=2.0.0\n",
    .flags = what_if_flags,
    .options_size = sizeof(struct what_if),
    .question = {QUESTION(CHECK_STOP, check_stop), NULL, NULL},
    .run = can_stop,
};

/* ---- versions ---- */

static enum style style_of_state(int state)
{
    return state == QUARK__VERSION__V1__VERSION_STATE__VERSION_STATE_CURRENT     ? STYLE_GOOD
           : state == QUARK__VERSION__V1__VERSION_STATE__VERSION_STATE_RETIRABLE ? STYLE_WARNING
                                                                                 : STYLE_PLAIN;
}

static enum exit_code show_versions_of_types(const void *message)
{
    static const char *const header[] = {"TYPE", "VERSION", "STATE", "SILOS", "ELIGIBLE", "FINDS", "ASKED-BY"};
    const Quark__Version__V1__ListVersionsResponse *answer = message;
    struct table table = TABLE_INIT(7);
    char room[12], since[SHOW_TIME_MAX];
    bool is_unknown = false;
    table_add_header(&table, header);
    for (size_t i = 0; i < answer->n_versions; i++) {
        const Quark__Version__V1__ActorTypeVersion *version = answer->versions[i];
        table_add(&table, version->actor_type);
        table_add(&table, version->version);
        table_add_styled(&table, style_of_state((int)version->state), "%s",
                         show_enum(&quark__version__v1__version_state__descriptor, (int)version->state, room));
        table_add_format(&table, "%u", (unsigned)version->silos);
        table_add_format(&table, "%u", (unsigned)version->eligible_silos);
        table_add_format(&table, "%" PRIu64, version->finds);
        add_callers(&table, version->callers, version->n_callers);
        is_unknown = is_unknown || version->state == QUARK__VERSION__V1__VERSION_STATE__VERSION_STATE_UNKNOWN;
    }
    enum exit_code code = table_show(&table);
    if (is_unknown && answer->counted_since != NULL && !table_has_names_only()) {
        fprintf(output(), "UNKNOWN: the tracker has counted finds since %s, and needs 10 minutes\n",
                show_time(answer->counted_since, since));
    }
    return code;
}

const struct command command_versions = {
    .words = "versions",
    .argument = "[TYPE]",
    .summary = "List the versions of actor types, who asks for them, and which may be retired",
    .details = "  CURRENT    what actors get, unless an open rollout gives them its target\n"
               "  RAMPING    the target of an open rollout\n"
               "  IN_USE     somebody asked for it in the last 10 minutes, or it takes an overflow\n"
               "  RETIRABLE  nobody did\n"
               "  UNKNOWN    the tracker has not counted for 10 minutes yet\n",
    .question = {QUESTION(LIST_VERSIONS, list_versions), "versions", show_versions_of_types},
    .argument_field = "actor_type",
};
