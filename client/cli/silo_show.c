/* qvtctl silo get */
#include "client/cli/commands/silo.h"

#include <inttypes.h>

#include "client/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static void add_lease(struct table *table, const Quark__Version__V1__SiloInfo *silo)
{
    char total[24], left[24];
    if (silo->lease_ttl == NULL) {
        return;
    }
    table_add(table, "lease");
    if (silo->_lease_remaining_ms_case != QUARK__VERSION__V1__SILO_INFO___LEASE_REMAINING_MS__NOT_SET) {
        table_add_format(table, "%s, %s left", show_duration(silo->lease_ttl, total),
                         show_milliseconds(silo->lease_remaining_ms, left));
    } else {
        table_add(table, show_duration(silo->lease_ttl, total));
    }
}

static void add_health(struct table *table, const Quark__Version__V1__Health *health)
{
    if (health != NULL) {
        table_add(table, "health");
        table_add_format(table, "score %.0f: cpu %.0f%%, memory %.0f%%, latency %.0f ms", health->score,
                         health->cpu_percent, health->memory_percent, health->latency_ms);
    }
}

static void add_type(struct table *table, const char *actor_type, const Quark__Version__V1__AssemblyVersionInfo *info)
{
    char room[12];
    table_add(table, "serves");
    if (info == NULL || info->homed == QUARK__VERSION__V1__HOMED__HOMED_UNSPECIFIED) {
        table_add_format(table, "%s %s", actor_type, show_type_version(info));
    } else {
        table_add_format(table, "%s %s, with homes (%s)", actor_type, show_type_version(info),
                         show_enum(&quark__version__v1__homed__descriptor, (int)info->homed, room));
    }
}

static void add_head(struct table *table, const Quark__Version__V1__SiloInfo *silo)
{
    char address[SHOW_ADDRESS_MAX];
    table_add_pair(table, "silo", silo->silo_id);
    table_add(table, "status");
    show_status_cell(table, silo, ", ");
    table_add(table, "scheduling");
    show_scheduling_cell(table, silo);
    table_add(table, "address");
    table_add(table, show_address(silo->address, silo->port, address));
    table_add_pair(table, "displaced by", silo->displaced_by);
    table_add_pair(table, "shares address with", silo->shares_address_with);
    table_add(table, "incarnation");
    table_add_format(table, "%" PRIu64, silo->incarnation);
    add_lease(table, silo);
}

enum exit_code silo_show(const Quark__Version__V1__SiloInfo *silo)
{
    struct table table = TABLE_INIT(2);
    if (silo == NULL) {
        return EXIT_NOT_FOUND;
    }
    add_head(&table, silo);
    table_add_pair(&table, "region", silo->region_id);
    table_add_pair(&table, "zone", silo->zone_id);
    table_add_pair(&table, "build", silo->build_id);
    for (size_t i = 0; i < silo->n_labels; i++) {
        table_add(&table, "label");
        table_add_format(&table, "%s=%s", silo->labels[i]->key, silo->labels[i]->value);
    }
    for (size_t i = 0; i < silo->n_actor_type_versions; i++) {
        add_type(&table, silo->actor_type_versions[i]->key, silo->actor_type_versions[i]->value);
    }
    add_health(&table, silo->health);
    table_add_pair(&table, "etag", silo->etag);
    return table_show(&table);
}

static enum exit_code show(const void *message)
{
    return silo_show(((const Quark__Version__V1__GetSiloResponse *)message)->silo);
}

const struct command command_silo_get = {
    .words = "silo get",
    .argument = "SILO-ID",
    .summary = "Show one silo with its lease and versions",
    .details = "",
    .question = {QUESTION(GET_SILO, get_silo), NULL, show},
    .argument_field = "silo_id",
};
