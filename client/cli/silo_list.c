/* qvtctl silo list */
#include <inttypes.h>
#include <string.h>

#include "client/cli/ask.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static const struct flag flags[] = {
    {"--status", "joining|active|shutting_down|dead", "only silos with this status; may be repeated",
     .field = "statuses"},
    {"--type", "TYPE", "only silos that serve this actor type", .field = "actor_type"},
    {"--range", "RANGE", "with --type: only silos with a version in this range, such as ^2.1",
     .field = "version_range"},
    {"--label", "KEY[=VALUE]", "only silos with this label; may be repeated", .field = "labels", .short_name = "-l"},
    {"--zone", "ZONE", "only silos in this zone", .field = "zone_id"},
    {.name = NULL},
};

typedef Quark__Version__V1__SiloInfo silo_info;

static void add_silo(struct table *table, const silo_info *silo)
{
    char address[SHOW_ADDRESS_MAX];
    table_add(table, silo->silo_id);
    show_status_cell(table, silo, ",");
    show_scheduling_cell(table, silo);
    table_add(table, show_address(silo->address, silo->port, address));
    if (table_columns() != TABLE_PLAIN) {
        table_add_age(table, silo->registered_at);
        table_add_age(table, silo->last_heartbeat);
    }
    if (table_columns() == TABLE_WIDE) {
        table_add(table, silo->zone_id);
        table_add(table, silo->build_id);
    }
    if (table_columns() != TABLE_TERMINAL) {
        table_add_format(table, "%" PRIu64, silo->incarnation);
    }
    show_versions(table, silo);
}

static void add_silos(struct table *table, const Quark__Version__V1__ListSilosResponse *answer, bool are_dead)
{
    for (size_t i = 0; i < answer->n_silos; i++) {
        bool is_dead = answer->silos[i]->status == QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_DEAD;
        if (is_dead == are_dead) {
            add_silo(table, answer->silos[i]);
        }
    }
}

/* People see the dead silos last. Programs may count on the order of the ids. */
static enum exit_code show(const void *message)
{
    static const struct {
        size_t count;
        const char *names[10];
    } headers[] = {
        [TABLE_PLAIN] = {6, {"SILO", "STATUS", "SCHEDULING", "ADDRESS", "INCARNATION", "VERSIONS"}},
        [TABLE_TERMINAL] = {7, {"SILO", "STATUS", "SCHEDULING", "ADDRESS", "AGE", "HEARTBEAT", "VERSIONS"}},
        [TABLE_WIDE] = {10,
                        {"SILO", "STATUS", "SCHEDULING", "ADDRESS", "AGE", "HEARTBEAT", "ZONE", "BUILD", "INCARNATION",
                         "VERSIONS"}},
    };
    const Quark__Version__V1__ListSilosResponse *answer = message;
    struct table table = TABLE_INIT(headers[table_columns()].count);
    table_add_header(&table, headers[table_columns()].names);
    if (table_columns() == TABLE_PLAIN) {
        for (size_t i = 0; i < answer->n_silos; i++) {
            add_silo(&table, answer->silos[i]);
        }
    } else {
        add_silos(&table, answer, false);
        add_silos(&table, answer, true);
    }
    return table_show(&table);
}

/* A label may hold any character, so a selector of Kubernetes is a valid label, which no silo has. */
static enum exit_code run(const struct invocation *invocation)
{
    const Quark__Version__V1__ListSilosRequest *request = (const void *)invocation->request;
    for (size_t i = 0; i < request->n_labels; i++) {
        const char *label = request->labels[i], *comma = strchr(label, ',');
        if (strstr(label, "!=") != NULL || strstr(label, "==") != NULL ||
            (comma != NULL && strchr(comma, '=') != NULL)) {
            (void)report(EXIT_DONE,
                         "warning: --label takes one KEY or KEY=VALUE, and no selector; repeat it for several");
        }
    }
    return ask(invocation->settings, &invocation->command->question, invocation->request);
}

const struct command command_silo_list = {
    .words = "silo list",
    .argument = "",
    .summary = "List the silos of a cluster",
    .details = "Lists the silos that match every flag, in the order of their ids. Without --status, dead silos are "
               "listed too.\nA terminal shows them last.\n",
    .flags = flags,
    .question = {QUESTION(LIST_SILOS, list_silos), "silos", show},
    .run = run,
};
