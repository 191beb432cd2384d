/* qvtctl services */
#include "client/cli/commands/rollout_show.h"
#include "client/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/rollout.h"

static const char *role_of(const service_message *service, const build_message *build)
{
    if (service->settling) {
        return "settling";
    }
    return build == service_current(service) ? "current" : service_has_target(service, build) ? "target" : "";
}

static void add_build(struct table *table, const service_message *service, const build_message *build)
{
    table_add(table, service->name);
    table_add(table, build_name(build));
    build_add_standing(table, build->standing);
    table_add(table, role_of(service, build));
    table_add_format(table, "%u", (unsigned)build->silos);
    table_add_format(table, "%.3g%%", 100.0 * build->slots / ROLLOUT_SLOTS);
    table_add(table, build->version);
}

static enum exit_code show_services(const void *message)
{
    static const char *const header[] = {"SERVICE", "BUILD", "STANDING", "ROLE", "SILOS", "SHARE", "VERSION"};
    const Quark__Version__V1__ListServicesResponse *answer = message;
    struct table table = TABLE_INIT(7), warnings = TABLE_INIT(2);
    table_add_header(&table, header);
    for (size_t i = 0; i < answer->n_services; i++) {
        for (size_t j = 0; j < answer->services[i]->n_builds; j++) {
            add_build(&table, answer->services[i], answer->services[i]->builds[j]);
        }
    }
    const enum exit_code code = table_show(&table);
    show_add_warnings(&warnings, answer->warnings, table_has_names_only() ? 0 : answer->n_warnings);
    table_print(&warnings, output());
    return code;
}

const struct command command_services = {
    .words = "services",
    .argument = "[SERVICE]",
    .summary = "List the services with their builds, and each build's silos and share of the actors",
    .details = "The most trusted build of a service comes first.\n"
               "  PROVEN    the current build, and up to three that were current before it\n"
               "  UNTRIED   the build is new, or its rollout was undone or replaced\n"
               "  REJECTED  a finding or an operator stopped it; only `qvtctl rollout start` tries it again\n",
    .rpc = {RPC(LIST_SERVICES, list_services), "services", show_services},
    .argument_field = "name",
};
