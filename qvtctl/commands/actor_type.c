/* qvtctl versions, floor get and floor set: what the tracker knows of an actor type. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/flags.h"
#include "qvtctl/cli/output/json.h"
#include "qvtctl/cli/output/output.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/cli/request.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/undo.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

/* ---- versions ---- */

static enum style style_of_state(int state)
{
    switch ((enum proto_version_state)state) {
    case VERSION_STATE_CURRENT: return STYLE_GOOD;
    case VERSION_STATE_RETIRABLE: return STYLE_WARNING;
    default: return STYLE_PLAIN;
    }
}

/* Adds the cells VERSION, STATE, SILOS and ELIGIBLE. */
static void add_version(struct text_table *table, const actor_type_version_message *version)
{
    char room[12];
    if (version->version[0] == '\0') {
        if (version->rest) {
            table_add_text(table, "(rest)");
        } else {
            table_add_text(table, version->range[0] != '\0' ? version->range : "(any)");
        }
        for (int i = 0; i < 3; i++) {
            table_add_text(table, "");
        }
        return;
    }

    bool is_served = (int)version->unserved == EMPTY_REASON_UNSPECIFIED;
    table_add_text(table, version->version);
    table_add_styled(table, is_served ? style_of_state((int)version->state) : STYLE_BAD, "%s",
                     show_enum(&quark__version__v1__version_state__descriptor, (int)version->state, room));
    table_add_format(table, "%u", (unsigned)version->silos);
    table_add_format(table, "%u", (unsigned)version->eligible_silos);
}

static enum exit_code show_versions_of_types(const void *message)
{
    static const char *const header[] = {"TYPE",     "VERSION", "STATE",     "SILOS",
                                         "ELIGIBLE", "FINDS",   "CALLED-BY", "ASKED-BY"};
    const list_versions_response *answer = message;
    struct text_table table = TABLE_INIT(8);
    char since[SHOW_TIME_MAX];
    bool is_unknown = false;
    bool has_rest = false;

    table_add_header(&table, header);
    for (size_t i = 0; i < answer->n_versions; i++) {
        const actor_type_version_message *version = answer->versions[i];
        table_add_text(&table, version->actor_type);
        add_version(&table, version);
        has_rest = has_rest || version->rest;
        table_add_format(&table, "%" PRIu64, version->finds);
        show_callers(&table, version->called_by, version->n_called_by, false);
        show_callers(&table, version->callers, version->n_callers, true);
        is_unknown = is_unknown || (int)version->state == VERSION_STATE_UNKNOWN;
    }

    enum exit_code code = table_show(&table);
    if (has_rest && !table_has_names_only()) {
        fputs("(rest): these callers asked more different questions than the tracker keeps\n", output());
    } else if (is_unknown && answer->counted_since != NULL && !table_has_names_only()) {
        fprintf(output(), "UNKNOWN: the tracker has counted finds since %s, and needs 10 minutes\n",
                show_time(answer->counted_since, since));
    }
    return code;
}

static const struct flag versions_flags[] = {
    {"--unserved", NULL, "only rows with callers that get no silo", .field = "unserved_only"},
    {.name = NULL},
};

const struct command command_versions = {
    .words = "versions",
    .argument = "[TYPE]",
    .summary = "List the versions of actor types, who calls them, and which may be retired",
    .details = "  CURRENT    what actors get, unless an open rollout gives them its target\n"
               "  RAMPING    the target of an open rollout\n"
               "  IN_USE     somebody calls it or asks for it, or it takes an overflow\n"
               "  RETIRABLE  nobody calls it or asks for it\n"
               "  UNKNOWN    the tracker has not counted for 10 minutes yet, or the type has a row (rest)\n"
               "CALLED-BY has the callers whose finds offer a silo of the version now, whatever version they named.\n"
               "ASKED-BY has the callers that named the version, and when each last asked.\n"
               "Callers that named no version have a row with their range, or with (any).\n"
               "Both columns have each caller's finds of the last 10 minutes.\n"
               "Each names at most 5 callers, and -o json names at most 100.\n",
    .flags = versions_flags,
    .rpc = {RPC(LIST_VERSIONS, list_versions), "versions", show_versions_of_types},
    .argument_field = "actor_type",
};

/* ---- floor get and floor set ---- */

static enum exit_code send_floor(struct session *session, const struct invocation *invocation)
{
    const struct harm_options *options = invocation->options;
    struct harm_check check = {.session = session, .yes = options->yes};
    harm_find(&check, invocation->request);
    EXIT_TRY(harm_confirm(&check));

    struct shell_line undo = shell_line_new(session);
    if (check.count > 0) {
        undo_floor(&undo, session, invocation->argument);
    }

    EXIT_TRY(ask_on(session, &invocation->command->rpc, invocation->request));
    harm_warn(&check, &undo);
    return EXIT_DONE;
}

static enum exit_code set_floor(const struct invocation *invocation)
{
    struct flag_parse parse = {.memory = invocation->memory};
    static const struct flag floor = {.name = "NUMBER"};
    if (invocation->argument_count != 2) {
        return report(EXIT_USAGE, "floor set: give the actor type and the number of the schema");
    }

    struct request_field field = request_field(invocation->memory, invocation->request, "state_floor");
    if (!value_read(&parse, &floor, field, invocation->arguments[1])) {
        return report(EXIT_USAGE, "%s", parse.error);
    }
    return session_run(invocation, send_floor);
}

static enum exit_code show_floor(const void *message)
{
    const set_state_floor_response *answer = message;
    if (answer->state == NULL || answer->state->state_floor == 0) {
        puts("every silo of the type is offered, whatever states it can read");
    } else {
        output_format("silos of %s must read states of schema %u\n", answer->state->actor_type,
                      (unsigned)answer->state->state_floor);
    }
    return EXIT_DONE;
}

static enum exit_code show_state(const void *message)
{
    const actor_type_state_message *state = ((const get_actor_type_state_response *)message)->state;
    struct text_table table = TABLE_INIT(2);
    if (state == NULL) {
        puts("this type has no floor, and never had a rollout");
        return EXIT_DONE;
    }

    table_add_text(&table, "state floor");
    if (state->state_floor > 0) {
        table_add_format(&table, "%u", (unsigned)state->state_floor);
    } else {
        table_add_text(&table, "none");
    }

    table_add_pair(&table, "current version", state->current_version);
    for (size_t i = 0; i < state->n_rolled_back_versions; i++) {
        table_add_pair(&table, "rolled back", state->rolled_back_versions[i]);
    }
    return table_show(&table);
}

const struct command command_floor_get = {
    .words = "floor get",
    .argument = "TYPE",
    .summary = "Show which state schema every silo of an actor type must be able to read",
    .details = "Also shows the type's current version, and the versions that were rolled back.\n",
    .rpc = {RPC(GET_ACTOR_TYPE_STATE, get_actor_type_state), NULL, show_state},
    .argument_field = "actor_type",
};

const struct command command_floor_set = {
    .words = "floor set",
    .argument = "TYPE NUMBER",
    .takes_more = true,
    .summary = "Set which state schema every silo of an actor type must be able to read",
    .details =
        "A rollout raises this number when it completes. Silos that cannot read the schema get no callers. 0: every "
        "silo is offered.\n",
    .flags = harm_audit_flags,
    .options_size = sizeof(struct harm_options),
    .rpc = {RPC(SET_STATE_FLOOR, set_state_floor), NULL, show_floor},
    .argument_field = "actor_type",
    .run = set_floor,
};
