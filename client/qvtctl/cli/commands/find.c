/* qvtctl find */
#include <inttypes.h>
#include <stdio.h>

#include "client/qvtctl/cli/ask.h"
#include "client/qvtctl/cli/output/columns.h"
#include "client/qvtctl/cli/output/output.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

typedef Quark__Version__V1__FindCompatibleSilosResponse find_response;

static const struct flag flags[] = {
    {"--version", "VERSION", "the caller's version; if left out, any version serves", .field = "version"},
    {"--range", "RANGE", "the versions that may serve, such as ^2.1", .field = "range"},
    {"--mode", "strict|patch|minor|major|backward|range", "the compatibility mode, instead of the policy's",
     .field = "mode"},
    {"--selector", "all|latest|minimum|closest", "which silos to offer, instead of the policy's", .field = "selector"},
    {"--actor-id", "ID", "the actor's id; in a rollout, it decides the version; with homes, the silo",
     .field = "actor_id"},
    {"--pick", NULL,
     "show the silos that a caller tries for the actor, in this order; without --actor-id, for a random actor",
     .field = "pick"},
    {"--no-older", NULL, "never offer an older version than --version; --no-older=false overrides the policy",
     .field = "no_older"},
    {"--caller", "NAME", "who asks; `qvtctl versions` and `qvtctl silo can-stop` show the name", .field = "caller"},
    {"--limit", "N", "show at most this many silos; 0: all", .field = "limit"},
    {"--explain", NULL, "also show each silo that was ruled out, and why", .field = "explain"},
    {"--linearizable", NULL, "check the newest state in the store first", .field = "linearizable"},
    {.name = NULL},
};

static void add_dropped_version(struct table *table, const void *row)
{
    const Quark__Version__V1__DroppedSilo *silo = row;
    table_add(table, show_version(silo->typed_version, silo->version));
}

static const struct column dropped_columns[] = {
    {"DROPPED", .field = "silo_id"},
    {"VERSION", .cell = add_dropped_version},
    {"RULE", .field = "reason"},
    {.header = NULL},
};

static enum exit_code show_found(const find_response *answer)
{
    static const char *const header[] = {"SILO", "VERSION", "ADDRESS", "INCARNATION", "NOTES"};
    struct table table = TABLE_INIT(5);
    table_add_header(&table, header);

    for (size_t i = 0; i < answer->n_silos; i++) {
        const Quark__Version__V1__CompatibleSilo *silo = answer->silos[i];
        char address[SHOW_ADDRESS_MAX];
        table_add(&table, silo->silo_id);
        table_add(&table, show_version(silo->typed_version, silo->version));
        table_add(&table, show_address(silo->address, silo->port, address));
        table_add_format(&table, "%" PRIu64, silo->incarnation);

        char notes[48];
        int len = snprintf(notes, sizeof notes, "%s%s%s", silo->suspect ? ",suspect" : "",
                           silo->unhealthy ? ",unhealthy" : "", answer->other_version ? ",other-version" : "");
        table_add_styled(&table, STYLE_WARNING, "%s", len > 0 ? notes + 1 : "");
    }
    return table_show(&table);
}

static enum exit_code show(const void *message)
{
    const find_response *answer = message;
    char room[12];
    enum exit_code code = EXIT_DONE;
    if (answer->n_silos > 0) {
        code = show_found(answer);
    } else if (!table_has_names_only()) {
        fprintf(output(), "none: %s\n",
                show_enum(&quark__version__v1__empty_reason__descriptor, (int)answer->empty_reason, room));
        if (answer->empty_reason == QUARK__VERSION__V1__EMPTY_REASON__EMPTY_REASON_UNKNOWN_TYPE) {
            report_hint("`qvtctl versions` lists the actor types");
        } else if (answer->n_dropped == 0) {
            report_hint("--explain shows why each silo is ruled out");
        }
    }

    if (code == EXIT_DONE && answer->n_dropped > 0 && !table_has_names_only()) {
        return columns_show(dropped_columns, answer->dropped, answer->n_dropped);
    }
    return code;
}

static enum exit_code pick(struct session *session, const struct invocation *invocation)
{
    const struct rpc *rpc = &invocation->command->rpc;
    const find_response *answer = ask_tracker(session, rpc, invocation->request);
    if (answer == NULL) {
        return ask_report(session);
    }
    if (answer->_picked_slot_case == QUARK__VERSION__V1__FIND_COMPATIBLE_SILOS_RESPONSE___PICKED_SLOT__NOT_SET) {
        return report(EXIT_REFUSED, "the tracker is too old for --pick; upgrade qvtd, or leave the flag out");
    }

    if (invocation->settings->watch) {
        return ask(invocation->settings, rpc, invocation->request);
    }
    return ask_finish(session, rpc, answer);
}

static enum exit_code find(const struct invocation *invocation)
{
    Quark__Version__V1__FindCompatibleSilosRequest *request = (void *)invocation->request;
    request->look = request->caller[0] == '\0';
    if (request->pick) {
        return session_run(invocation, pick);
    }
    return ask(invocation->settings, &invocation->command->rpc, invocation->request);
}

const struct command command_find = {
    .words = "find",
    .argument = "ACTOR-TYPE",
    .summary = "Find the silos that can serve an actor type",
    .details =
        "The best match comes first; suspect and unhealthy silos come last. If no silo is found, the output says why.\n"
        "The note other-version: no silo of the version that the actor belongs to can serve the caller.\n"
        "Without --caller, you only look: a release keeps no build for this find.\n"
        "example: qvtctl find Order --version 2.1.0 --mode backward --explain\n",
    .flags = flags,
    .rpc = {RPC(FIND_COMPATIBLE_SILOS, find_compatible_silos), "silos", show},
    .argument_field = "actor_type",
    .run = find,
};
