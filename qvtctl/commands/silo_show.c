/* qvtctl silo get and silo list */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/output/columns.h"
#include "qvtctl/cli/output/past_rows.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/cli/silo_build.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/silo.h"
#include "qvtctl/rollout/show.h"
#include "quark/version/v1/homes.fields.h"
#include "quark/version/v1/silo.fields.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static bool is_dead(const silo_info_message *silo)
{
    return (int)silo->status == SILO_STATUS_DEAD;
}

/* Whether a dead silo has fallen silent or has crashed. Otherwise it has ended in order. */
static bool has_failed(const silo_info_message *silo)
{
    const Google__Protobuf__Timestamp *crashed = silo->crashed_at, *died = silo->dead_since;
    return silo->suspect ||
           (crashed != NULL && died != NULL && crashed->seconds == died->seconds && crashed->nanos == died->nanos);
}

/* The scheduling of a dead silo has no effect. */
static bool has_special_scheduling(const silo_info_message *silo)
{
    return !is_dead(silo) && (int)silo->scheduling != SCHEDULING_SCHEDULABLE;
}

static enum style style_of(const silo_info_message *silo)
{
    switch ((enum proto_silo_status)silo->status) {
    case SILO_STATUS_DEAD: return has_failed(silo) ? STYLE_BAD : STYLE_PLAIN;
    case SILO_STATUS_ACTIVE:
        return silo->suspect || silo->unhealthy || silo->shares_address_with[0] != '\0' ? STYLE_WARNING : STYLE_GOOD;
    default: return STYLE_WARNING;
    }
}

/* Adds the status with its conditions, such as "ACTIVE,suspect". */
static void add_status(struct text_table *table, const silo_info_message *silo, const char *between)
{
    char room[12];
    bool shares = silo->shares_address_with[0] != '\0';
    table_add_styled(table, style_of(silo), "%s%s%s%s%s%s%s", show_silo_status((int)silo->status, room),
                     silo->suspect ? between : "", silo->suspect ? "suspect" : "", silo->unhealthy ? between : "",
                     silo->unhealthy ? "unhealthy" : "", shares ? between : "", shares ? "address-shared" : "");
}

static void add_scheduling(struct text_table *table, const void *row)
{
    const silo_info_message *silo = row;
    char room[12];
    table_add_styled(table, has_special_scheduling(silo) ? STYLE_WARNING : STYLE_PLAIN, "%s",
                     show_scheduling((int)silo->scheduling, room));
}

static void add_address(struct text_table *table, const void *row)
{
    const silo_info_message *silo = row;
    char address[SHOW_ADDRESS_MAX], port[sizeof ":4294967295"];
    snprintf(port, sizeof port, ":%" PRIu32, silo->port);
    table_add_with_essence(table, show_address(silo->address, silo->port, address), port);
}

/* ---- silo get ---- */

static void add_lease(struct text_table *table, const silo_info_message *silo)
{
    char total[24], left[24];
    if (silo->lease_ttl == NULL) {
        return;
    }

    table_add_text(table, "lease");
    if (silo->_lease_remaining_ms_case != QUARK__VERSION__V1__SILO_INFO___LEASE_REMAINING_MS__NOT_SET) {
        table_add_format(table, "%s, %s left", show_duration(silo->lease_ttl, total),
                         show_milliseconds(silo->lease_remaining_ms, left));
    } else {
        table_add_text(table, show_duration(silo->lease_ttl, total));
    }
}

static void add_health(struct text_table *table, const health_message *health)
{
    if (health != NULL) {
        table_add_text(table, "health");
        table_add_format(table, "score %.0f: cpu %.0f%%, memory %.0f%%, latency %.0f ms", health->score,
                         health->cpu_percent, health->memory_percent, health->latency_ms);
    }
}

static void add_recent_calls(struct text_table *table, const recent_calls_message *recent)
{
    if (recent == NULL) {
        return;
    }

    const uint64_t calls = recent->ok + recent->failed;
    table_add_text(table, "calls");
    if (recent->failed == 0) {
        table_add_format(table, "%" PRIu64 " in the last minute, 0 failed", calls);
    } else {
        table_add_styled(table, STYLE_WARNING, "%" PRIu64 " in the last minute, %" PRIu64 " failed (%.1f%%)", calls,
                         recent->failed, 100 * (double)recent->failed / (double)calls);
    }

    if (recent->unanswered > 0) {
        table_add_text(table, "unanswered");
        table_add_styled(table, STYLE_WARNING, "%" PRIu64 " more in the last minute, whose users gave up",
                         recent->unanswered);
    }
    if (recent->silences > 0) {
        table_add_text(table, "no answer");
        table_add_styled(table, STYLE_WARNING, "%" PRIu64 " %s of callers in the last minute", recent->silences,
                         recent->silences == 1 ? "report" : "reports");
    }
}

static void add_type(struct text_table *table, const char *actor_type, const assembly_version_info_message *info)
{
    char room[12];
    table_add_text(table, "serves");
    if (info == NULL || (int)info->homed == HOMED_UNSPECIFIED) {
        table_add_format(table, "%s %s", actor_type, show_type_version(info));
    } else {
        table_add_format(table, "%s %s, with homes (%s)", actor_type, show_type_version(info),
                         show_enum(&quark__version__v1__homed__descriptor, (int)info->homed, room));
    }
}

static void add_head(struct text_table *table, const silo_info_message *silo)
{
    char crashed_at[SHOW_TIME_MAX];
    table_add_pair(table, "silo", silo->silo_id);
    table_add_text(table, "status");
    add_status(table, silo, ", ");
    table_add_text(table, "scheduling");
    add_scheduling(table, silo);

    table_add_text(table, "address");
    add_address(table, silo);
    table_add_pair(table, "displaced by", silo->displaced_by);
    table_add_pair(table, "shares address with", silo->shares_address_with);

    table_add_text(table, "incarnation");
    table_add_format(table, "%" PRIu64, silo->incarnation);
    table_add_pair(table, "last crash", show_time(silo->crashed_at, crashed_at));
    add_lease(table, silo);
}

enum exit_code silo_show(const silo_info_message *silo)
{
    struct text_table table = TABLE_INIT(2);
    if (silo == NULL) {
        return EXIT_NOT_FOUND;
    }

    add_head(&table, silo);
    table_add_pair(&table, "region", silo->region_id);
    table_add_pair(&table, "zone", silo->zone_id);
    table_add_pair(&table, "service", silo->service);
    table_add_pair(&table, "build", silo->build_id);

    for (size_t i = 0; i < silo->n_labels; i++) {
        table_add_text(&table, "label");
        table_add_format(&table, "%s=%s", silo->labels[i]->key, silo->labels[i]->value);
    }
    for (size_t i = 0; i < silo->n_actor_type_versions; i++) {
        add_type(&table, silo->actor_type_versions[i]->key, silo->actor_type_versions[i]->value);
    }

    add_health(&table, silo->health);
    add_recent_calls(&table, silo->recent_calls);
    table_add_pair(&table, "etag", silo->etag);
    return table_show(&table);
}

get_silo_response *silo_ask(struct session *session, char *silo_id)
{
    get_silo_request *request = ask_new_request(session, &command_silo_get.rpc);
    request->silo_id = silo_id;
    return ask_tracker(session, &command_silo_get.rpc, &request->base);
}

static enum exit_code show_one_silo(const void *message)
{
    return silo_show(((const get_silo_response *)message)->silo);
}

const struct command command_silo_get = {
    .words = "silo get",
    .argument = "SILO-ID",
    .summary = "Show one silo with its lease, versions and recent calls",
    .details = "",
    .rpc = {RPC(GET_SILO, get_silo), NULL, show_one_silo},
    .argument_field = "silo_id",
};

/* ---- silo list ---- */

static const struct flag list_flags[] = {
    {"--status", "joining|active|shutting_down|dead", "only silos with this status; may be repeated",
     .field = "statuses"},
    {"--type", "TYPE", "only silos that serve this actor type", .field = "actor_type"},
    {"--range", "RANGE", "with --type: only silos with a version in this range, such as ^2.1",
     .field = "version_range"},
    {"--label", "KEY[=VALUE]", "only silos with this label; may be repeated", .field = "labels", .short_name = "-l"},
    {"--zone", "ZONE", "only silos in this zone", .field = "zone_id"},
    {.name = NULL},
};

static void add_short_status(struct text_table *table, const void *row)
{
    add_status(table, row, ",");
}

/* Writes each different version once, without the types: " 1.0.0,2.1.0". */
static void list_bare_versions(const silo_info_message *silo, char *out, size_t size)
{
    bool fits = true;
    out[0] = '\0';
    for (size_t i = 0; fits && i < silo->n_actor_type_versions; i++) {
        const char *version = show_type_version(silo->actor_type_versions[i]->value);
        size_t first = 0;
        while (strcmp(show_type_version(silo->actor_type_versions[first]->value), version) != 0) {
            first++;
        }

        if (first == i) {
            fits = utf8_append(out, size, "%s%s", i > 0 ? "," : " ", version);
        }
    }
}

/* "Cart=1.0.0,Order=2.1.0" */
static void add_versions(struct text_table *table, const void *row)
{
    const silo_info_message *silo = row;
    char *text;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    if (out == NULL) {
        command_end_without_memory();
    }

    for (size_t i = 0; i < silo->n_actor_type_versions; i++) {
        const silo_info_actor_type_versions_entry_message *entry = silo->actor_type_versions[i];
        fprintf(out, "%s%s=%s", i > 0 ? "," : "", entry->key, show_type_version(entry->value));
    }
    if (fclose(out) != 0) {
        command_end_without_memory();
    }

    char bare[128];
    list_bare_versions(silo, bare, sizeof bare);
    table_add_with_essence(table, text, bare);
    free(text);
}

/* The names and standings of builds come from a second request, which uses this session. */
static struct session *list_session;
static const list_services_response *services; /* NULL: not known */

/* NULL: no service lists the silo's build. */
static const build_message *find_build(const silo_info_message *silo)
{
    const uint64_t key = silo_build_key(silo);
    for (size_t i = 0; services != NULL && i < services->n_services; i++) {
        for (size_t j = 0; j < services->services[i]->n_builds; j++) {
            if (services->services[i]->builds[j]->key == key) {
                return services->services[i]->builds[j];
            }
        }
    }
    return NULL;
}

static void add_build(struct text_table *table, const void *row)
{
    const silo_info_message *silo = row;
    const build_message *build = find_build(silo);
    table_add_text(table, build != NULL && build->name[0] != '\0' ? build->name : silo->build_id);
}

static void add_standing(struct text_table *table, const void *row)
{
    const build_message *build = find_build(row);
    if (build != NULL) {
        build_add_standing(table, build->standing);
    } else {
        table_add_text(table, services == NULL ? "?" : "");
    }
}

/* A terminal has little room, so build and standing replace the heartbeat there if some silo has a service. */
static enum exit_code show_rows(const silo_info_message **rows, size_t count)
{
    enum { NOWHERE = IN_WIDE << 1 };
    bool has_services = false, needs_scheduling = false;
    for (size_t i = 0; i < count; i++) {
        has_services = has_services || rows[i]->service[0] != '\0';
        needs_scheduling = needs_scheduling || has_special_scheduling(rows[i]);
    }

    const struct column columns[] = {
        {"SILO", .field = "silo_id"},
        {"STATUS", .cell = add_short_status},
        {"SCHEDULING", .cell = add_scheduling, .spare = needs_scheduling ? 0 : 5},
        {"ADDRESS", .cell = add_address},
        {"AGE", .field = "registered_at", .cell = columns_add_age, .views = IN_TERMINAL | IN_WIDE, .spare = 3},
        {"HEARTBEAT", .field = "last_heartbeat", .cell = columns_add_age,
         .views = has_services ? IN_WIDE : IN_TERMINAL | IN_WIDE, .spare = 4},
        {"ZONE", .field = "zone_id", .views = IN_WIDE},
        {"BUILD", .cell = add_build, .views = has_services ? IN_TERMINAL | IN_WIDE : IN_WIDE, .spare = 1},
        {"STANDING", .cell = add_standing, .views = has_services ? IN_TERMINAL : NOWHERE, .spare = 2},
        {"INCARNATION", .field = "incarnation", .views = IN_PLAIN | IN_WIDE},
        {"VERSIONS", .cell = add_versions},
        {"STANDING", .cell = add_standing, .views = has_services ? IN_WIDE : NOWHERE},
        {.header = NULL},
    };

    if (has_services && table_columns() != TABLE_PLAIN) {
        if (list_session->settings->watch) {
            arena_reset(&list_session->memory); /* a watch keeps the silos in a session of its own */
        }
        services =
            ask_tracker(list_session, &command_services.rpc, ask_new_request(list_session, &command_services.rpc));
    }
    return columns_show(columns, rows, count);
}

/* Only `silo list` without --status hides silos. Other lists have the silos that the user has asked for. */
static bool may_hide_dead_silos;

static struct past_rows find_past_silos(const list_silos_response *answer)
{
    struct past_rows past = {0};
    for (size_t i = 0; may_hide_dead_silos && i < answer->n_silos; i++) {
        if (is_dead(answer->silos[i])) {
            past_rows_offer(&past, answer->silos[i], answer->silos[i]->dead_since);
        }
    }
    return past;
}

/* People see the dead silos last. Programs may count on the order of the ids. */
static enum exit_code show_silos(const void *message)
{
    const list_silos_response *answer = message;
    const bool sorts = table_columns() != TABLE_PLAIN;
    const silo_info_message **rows = calloc(answer->n_silos + 1, sizeof *rows);
    size_t count = 0;
    if (rows == NULL) {
        command_end_without_memory();
    }

    const struct past_rows past = find_past_silos(answer);
    for (int takes_last = 0; takes_last <= 1; takes_last++) {
        for (size_t i = 0; i < answer->n_silos; i++) {
            bool is_last = sorts && is_dead(answer->silos[i]);
            bool is_hidden = is_last && past_rows_hides(&past, answer->silos[i]);
            if (is_last == takes_last && !is_hidden) {
                rows[count++] = answer->silos[i];
            }
        }
    }

    enum exit_code code = show_rows(rows, count);
    if (code == EXIT_DONE) {
        past_rows_print_count(&past, "dead silos");
    }
    free(rows);
    return code;
}

enum exit_code silo_show_list(struct session *session, const list_silos_response *list)
{
    list_session = session;
    enum exit_code code = ask_show(session, &command_silo_list.rpc, list);
    list_session = NULL;
    return code;
}

static enum exit_code run_list(const struct invocation *invocation)
{
    const list_silos_request *request = (const void *)invocation->request;
    struct session session;
    EXIT_TRY(session_open(&session, invocation->settings));
    list_session = &session;
    may_hide_dead_silos = request->n_statuses == 0;

    enum exit_code code;
    if (invocation->settings->watch) {
        code = ask(invocation->settings, &invocation->command->rpc, invocation->request);
    } else {
        code = ask_on(&session, &invocation->command->rpc, invocation->request);
    }

    list_session = NULL;
    session_close(&session);
    return code;
}

const struct command command_silo_list = {
    .words = "silo list",
    .argument = "",
    .summary = "List the silos of a cluster",
    .details = "Lists the silos that match every flag, in the order of their ids. Without --status, dead silos are "
               "listed too.\n"
               "A terminal shows only the latest of them, at the end. --status dead or -o wide shows all.\n"
               "A terminal also shows the build and its standing for the silos of a service.\n"
               "A narrow terminal leaves out some columns, but keeps the port and the versions.\n",
    .flags = list_flags,
    .rpc = {RPC(LIST_SILOS, list_silos), "silos", show_silos},
    .run = run_list,
};
