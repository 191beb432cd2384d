/* qvtctl services, service delete, and the commands that act on a build: rollout reject and rollout skip.
 *
 * Each sends one request, and shows the answer or the error. A rejection first checks for harm. On a terminal, the
 * table of builds also asks for the living silos, so that it hides no build that runs. If that call fails, the table
 * shows all builds. */
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/harm.h"
#include "qvtctl/cli/output/past_rows.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/cli/own_advice.h"
#include "qvtctl/cli/silo_build.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/rollout/show.h"
#include "quark/version/v1/upgrade.fields.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/rollouts/rollout.h"

static const char *role_of(const list_services_response *answer, const service_message *service,
                           const build_message *build)
{
    if (service->settling) {
        return "settling";
    }
    if (build == service_current(service)) {
        return "current";
    }
    if (service_has_target(service, build)) {
        return "target";
    }

    const build_need_message *need = build_find_need(build, answer->needs, answer->n_needs);
    return need != NULL && !need->brief ? "needed" : "";
}

static void add_build(struct text_table *table, const list_services_response *answer, const service_message *service,
                      const build_message *build)
{
    table_add_text(table, service->name);
    table_add_text(table, build_name(build));
    build_add_standing(table, build->standing);
    table_add_text(table, role_of(answer, service, build));
    table_add_format(table, "%u", (unsigned)build->silos);
    table_add_format(table, "%.3g%%", 100.0 * build->slots / ROLLOUT_SLOTS);
    table_add_text(table, build->version);
}

/* The builds whose silos are not dead. A service's record counts only the silos that take new actors. */
struct running_builds {
    bool is_known;
    uint64_t *keys; /* one for each silo */
    size_t count;
};

static struct running_builds ask_running_builds(struct session *session)
{
    static Quark__Version__V1__SiloStatus living[] = {QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_JOINING,
                                                      QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_ACTIVE,
                                                      QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_SHUTTING_DOWN};

    list_silos_request *request = ask_new_request(session, &rpc_list_silos);
    request->statuses = living;
    request->n_statuses = sizeof living / sizeof living[0];
    const list_silos_response *list = ask_tracker(session, &rpc_list_silos, &request->base);
    if (list == NULL) {
        return (struct running_builds){.is_known = false};
    }

    uint64_t *keys = command_alloc(&session->memory, list->n_silos * sizeof *keys);
    for (size_t i = 0; i < list->n_silos; i++) {
        keys[i] = silo_build_key(list->silos[i]);
    }
    return (struct running_builds){.is_known = true, .keys = keys, .count = list->n_silos};
}

static bool may_run(const struct running_builds *running, const build_message *build)
{
    for (size_t i = 0; i < running->count; i++) {
        if (running->keys[i] == build->key) {
            return true;
        }
    }
    return !running->is_known;
}

/* The first build counts as used, so that each service has a row. */
static bool is_used(const list_services_response *answer, const service_message *service, const build_message *build,
                    const struct running_builds *running)
{
    const bool has_role = role_of(answer, service, build)[0] != '\0';
    return build == service->builds[0] || has_role || build->silos > 0 || build->slots > 0 || may_run(running, build);
}

static struct past_rows find_unused_builds(const list_services_response *answer, const struct running_builds *running)
{
    struct past_rows unused = {0};
    for (size_t i = 0; i < answer->n_services; i++) {
        const service_message *service = answer->services[i];
        for (size_t j = 0; j < service->n_builds; j++) {
            if (!is_used(answer, service, service->builds[j], running)) {
                past_rows_offer(&unused, service->builds[j], service->builds[j]->left_at);
            }
        }
    }
    return unused;
}

static enum exit_code show_builds(const list_services_response *answer, const struct running_builds *running)
{
    static const char *const header[] = {"SERVICE", "BUILD", "STANDING", "ROLE", "SILOS", "SHARE", "VERSION"};
    struct text_table table = TABLE_INIT(7), warnings = TABLE_INIT(2);
    const struct past_rows unused = find_unused_builds(answer, running);

    table_add_header(&table, header);
    for (size_t i = 0; i < answer->n_services; i++) {
        const service_message *service = answer->services[i];
        for (size_t j = 0; j < service->n_builds; j++) {
            const build_message *build = service->builds[j];
            if (is_used(answer, service, build, running) || !past_rows_hides(&unused, build)) {
                add_build(&table, answer, service, build);
            }
        }
    }

    const enum exit_code code = table_show(&table);
    if (code == EXIT_DONE) {
        past_rows_print_count(&unused, "builds without silos");
    }
    show_add_warnings(&warnings, answer->warnings, table_has_names_only() ? 0 : answer->n_warnings);
    table_print(&warnings, output());
    return code;
}

/* The tracker that show_services asks. */
static const struct settings *list_settings;

static enum exit_code show_services(const void *message)
{
    const list_services_response *answer = message;
    struct running_builds running = {.is_known = false};
    struct session session;
    if (table_columns() != TABLE_TERMINAL || answer->n_services == 0 ||
        session_open(&session, list_settings) != EXIT_DONE) {
        return show_builds(answer, &running);
    }

    running = ask_running_builds(&session);
    const enum exit_code code = show_builds(answer, &running);
    session_close(&session);
    return code;
}

static enum exit_code ask_and_show_builds(const struct invocation *invocation)
{
    list_settings = invocation->settings;
    return ask(invocation->settings, &invocation->command->rpc, invocation->request);
}

const struct command command_services = {
    .words = "services",
    .argument = "[SERVICE]",
    .summary = "List the services with their builds, and each build's silos and share of the actors",
    .details = "The most trusted build of a service comes first.\n"
               "  PROVEN    the current build, the three before it, and others that were current in the last 30 days\n"
               "  UNTRIED   the build is new, or its rollout was undone or replaced\n"
               "  REJECTED  a finding or an operator stopped it; only `qvtctl rollout start` tries it again\n"
               "The role `needed` means that some callers can get no other build. A warning names them.\n"
               "A terminal shows only the latest builds without silos. -o wide shows all.\n",
    .rpc = {RPC(LIST_SERVICES, list_services), "services", show_services},
    .argument_field = "name",
    .run = ask_and_show_builds,
};

/* ---- delete ---- */

static enum exit_code show_deleted_service(const void *message)
{
    (void)message;
    puts("deleted");
    return EXIT_DONE;
}

const struct command command_service_delete = {
    .words = "service delete",
    .argument = "SERVICE",
    .refuses_empty_names = true,
    .summary = "Delete a service that has no silos",
    .details = "The tracker forgets its rollouts and builds, also the rejected ones. Its policy stays.\n",
    .flags = command_audit_flags,
    .rpc = {RPC(DELETE_SERVICE, delete_service), NULL, show_deleted_service},
    .argument_field = "service",
};

/* ---- reject and skip ---- */

struct control_options {
    protobuf_c_boolean withdraw;
    protobuf_c_boolean yes;
};

static enum exit_code show_build_control(const void *message)
{
    const control_build_response *answer = message;
    service_message *service = answer->service;
    if (answer->unchanged) {
        report_notice("nothing was left to do");
    }
    if (answer->rollout != NULL && (int)answer->rollout->state == ROLLOUT_STATE_PAUSED) {
        const char *target = build_name(answer->rollout->target_build);
        report_notice("the rollout of build %s is paused; %s lets it go on", target,
                      OWN_ADVICE("rollout resume", ADVICE_ROLLOUT(answer->rollout->service, target)));
    }

    report_warnings(answer->warnings, answer->n_warnings);
    return show_services(&(list_services_response){.services = &service, .n_services = service != NULL});
}

static enum exit_code send_control(struct session *session, const struct invocation *invocation)
{
    const struct control_options *options = invocation->options;
    if (invocation->command->preset == BUILD_ACTION_REJECT) {
        struct harm_check check = {.session = session, .yes = options->yes};
        EXIT_TRY(harm_confirm_rollback(&check, invocation->request));
    }

    list_settings = invocation->settings;
    return ask_on(session, &invocation->command->rpc, invocation->request);
}

/* An empty BUILD is most likely a variable that is not set. The tracker would let any build skip. */
static enum exit_code control_build(const struct invocation *invocation)
{
    const struct command *command = invocation->command;
    const struct control_options *options = invocation->options;
    control_build_request *request = (control_build_request *)invocation->request;
    request->action =
        (Quark__Version__V1__BuildAction)(options->withdraw ? BUILD_ACTION_WITHDRAW_SKIP : command->preset);

    if (invocation->argument_count > 1 || (int)request->action == BUILD_ACTION_REJECT) {
        if (invocation->argument_count != 2 || invocation->arguments[1][0] == '\0') {
            return report(EXIT_USAGE, "%s: give a service and one build; %s lists them", command->words,
                          OWN_ADVICE("services"));
        }
        request->build = invocation->arguments[1];
    }

    if (request->why[0] == '\0' && !options->withdraw) {
        return report(EXIT_USAGE, "%s needs --why: the audit log keeps it", command->words);
    }
    return session_run(invocation, send_control);
}

static const struct flag reject_flags[] = {
    {"--gradually", NULL, "leave those actors on the build that the others cannot carry within maxLoad",
     .field = "gradually"},
    HARM_YES_FLAG(struct control_options),
    AUDIT_FLAGS,
    {.name = NULL},
};

static const struct flag skip_flags[] = {
    {"--withdraw", NULL, "take the skip back", OPTION(BOOL, struct control_options, withdraw)},
    AUDIT_FLAGS,
    {.name = NULL},
};

#define CONTROLS(action, its_flags)                                                                                    \
    .takes_more = true, .refuses_empty_names = true, .flags = (its_flags),                                             \
    .options_size = sizeof(struct control_options),                                                                    \
    .rpc = {RPC(CONTROL_BUILD, control_build), NULL, show_build_control}, .argument_field = "service",                 \
    .preset = (action), .run = control_build

const struct command command_rollout_reject = {
    .words = "rollout reject",
    .argument = "SERVICE BUILD",
    .summary = "Reject a build, also the current one",
    .details = "If it is current, the last proven build that can read the saved states takes its place.\n"
               "The open rollout of a later build pauses. --why is required.\n"
               "If the build that gets the actors calls a version that no longer runs, the command needs your yes.\n"
               "example: qvtctl rollout reject orders 41d07e5 --why 'wrong prices'\n",
    CONTROLS(BUILD_ACTION_REJECT, reject_flags),
};

const struct command command_rollout_skip = {
    .words = "rollout skip",
    .argument = "SERVICE [BUILD]",
    .summary = "Take one build past the times and approvals of its steps",
    .details = "Without BUILD, it is the target of the open rollout, or else the next new build.\n"
               "If the build has no silo yet, the skip waits for 30 minutes. --why is required.\n"
               "Needed silos, saved states, a freeze and a rejection still hold.\n"
               "example: qvtctl rollout skip orders 7be01c4 --why 'hotfix for the checkout'\n",
    CONTROLS(BUILD_ACTION_SKIP, skip_flags),
};
