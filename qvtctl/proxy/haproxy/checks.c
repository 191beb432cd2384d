/* The kernel takes connections for a program that hangs, so a check by connection passes. A long poll looks like a hang
 * too. So a request that hangs only starts a probe: the silo gets a second server, in a backend whose check is an HTTP
 * request. A silo that passes the check of --check-path needs no probe. */
#include "qvtctl/proxy/haproxy/checks.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/session.h"
#include "qvtctl/proxy/haproxy/backend.h"

enum {
    SILENCE_MS = 2000, /* requests hang if a silo has open ones, and has answered none for so long */
    PROBE_MS = 60000   /* probes go on for so long after the last hang */
};

/* The columns of `show stat` that matter here. */
enum { NAME = 1, OPEN_REQUESTS = 4, BEGUN_REQUESTS = 7, STATUS = 17, LAST_CHECK = 36, CHECK_CODE, COLUMNS };

/* Cuts the next row of a server out of the text. Returns false at its end. */
static bool next_row(char **text, char *row[COLUMNS])
{
    for (char *line; (line = strtok_r(*text, "\n", text)) != NULL;) {
        int count = 0;
        for (char *comma; count < COLUMNS && (comma = strchr(line, ',')) != NULL; line = comma + 1) {
            *comma = '\0';
            row[count++] = line;
        }
        if (count == COLUMNS && row[0][0] != '#') {
            return true;
        }
    }
    return false;
}

static bool passes_by_http(const struct roster_entry *entry)
{
    return entry->check_status >= 200 && entry->check_status < 400;
}

static bool needs_probe(const struct roster_entry *entry, int64_t now_ms)
{
    if (entry == NULL || passes_by_http(entry)) {
        return false;
    }
    return entry->fails_probe || (entry->hung_ms != 0 && now_ms - entry->hung_ms < PROBE_MS);
}

/* Only silence fails a probe, because a gRPC server may answer it with a reset. Results that begin with L4 are about
 * the connection, which the other check judges. One call removes one needless probe. */
static qvt_status read_probes(struct worker *worker, struct roster *roster, int64_t now_ms, qvt_error *error)
{
    const char *backend = worker->config->backend;
    char needless[HAPROXY_OPTIONS_MAX] = "", *row[COLUMNS];
    for (char *text = worker->socket.answer; next_row(&text, row);) {
        struct roster_entry *entry = roster_find(roster, row[NAME]);
        if (!needs_probe(entry, now_ms) || strcmp(row[STATUS], "MAINT") == 0) {
            snprintf(needless, sizeof needless, "%s", row[NAME]);
        } else if (strstr(row[LAST_CHECK], "L7") != NULL || strstr(row[LAST_CHECK], "L6") != NULL) {
            entry->fails_probe = strstr(row[LAST_CHECK], "TOUT") != NULL;
        }
        if (entry != NULL) {
            entry->has_probe = true;
        }
    }

    if (needless[0] == '\0') {
        return QVT_OK;
    }
    QVT_TRY(haproxy_ask(&worker->socket, error, "set server %s" HAPROXY_PROBES "/%s state maint", backend, needless));
    return haproxy_ask(&worker->socket, error, "del server %s" HAPROXY_PROBES "/%s", backend, needless);
}

static qvt_status update_probes(struct worker *worker, const struct proxy_plan *plan, struct roster *roster,
                                int64_t now_ms, qvt_error *error)
{
    QVT_TRY(haproxy_ask(&worker->socket, error, "show stat %s" HAPROXY_PROBES " 4 -1", worker->config->backend));
    const bool may_probe = worker->socket.answer[0] == '#' && !plan->has_homes;
    for (size_t i = 0; i < roster->count; i++) {
        roster->entries[i]->has_probe = false;
        roster->entries[i]->fails_probe &= may_probe && !passes_by_http(roster->entries[i]);
    }

    QVT_TRY(read_probes(worker, roster, now_ms, error));
    for (size_t i = 0; may_probe && i < plan->server_count; i++) {
        const struct roster_entry *entry = roster_find(roster, plan->servers[i].name);
        if (needs_probe(entry, now_ms) && !entry->has_probe) {
            QVT_TRY(backend_add_server(worker, HAPROXY_PROBES, &plan->servers[i], error));
        }
    }
    return QVT_OK;
}

static enum server_health health_of(const struct roster_entry *entry, char *const row[COLUMNS])
{
    if (entry->fails_probe || strstr(row[STATUS], "DOWN") != NULL) {
        return HEALTH_FAILING;
    }
    return strstr(row[LAST_CHECK], "OK") != NULL && strcmp(row[STATUS], "MAINT") != 0 ? HEALTH_PASSING : entry->health;
}

/* Returns whether the plan must change. The result is INI until this process has checked the server. */
static bool record_check(struct roster_entry *entry, char *const row[COLUMNS])
{
    const enum server_health earlier = entry->health;
    const bool was_silent = entry->is_silent, was_unreachable = entry->is_unreachable;
    entry->health = health_of(entry, row);

    if (strstr(row[LAST_CHECK], "INI") == NULL) {
        const bool is_about_connection = strstr(row[LAST_CHECK], "L4") != NULL;
        entry->is_silent = entry->health == HEALTH_FAILING && (entry->fails_probe || is_about_connection);
        entry->is_unreachable = entry->is_silent && is_about_connection && strstr(row[LAST_CHECK], "OK") == NULL;

        /* The code is empty if the last check got no answer, and 0 while the next check runs. */
        if (strcmp(row[CHECK_CODE], "0") != 0) {
            entry->check_status = (uint16_t)strtoul(row[CHECK_CODE], NULL, 10);
        }
    }
    return entry->health != earlier || entry->is_silent != was_silent || entry->is_unreachable != was_unreachable;
}

qvt_status checks_update_health(struct worker *worker, const struct proxy_plan *plan, struct roster *roster,
                                bool *is_changed, qvt_error *error)
{
    const int64_t now_ms = session_now_ms();
    char *row[COLUMNS];
    QVT_TRY(update_probes(worker, plan, roster, now_ms, error));

    QVT_TRY(haproxy_ask(&worker->socket, error, "show stat %s 4 -1", worker->config->backend));
    for (char *text = worker->socket.answer; next_row(&text, row);) {
        struct roster_entry *entry = roster_find(roster, row[NAME]);
        if (entry == NULL) {
            continue;
        }

        const int64_t open = strtoll(row[OPEN_REQUESTS], NULL, 10);
        drop_account_set_ended(&entry->drops, strtoll(row[BEGUN_REQUESTS], NULL, 10) - open);

        if (open == 0 || entry->answered_ms == 0) {
            entry->answered_ms = now_ms;
        } else if (now_ms - entry->answered_ms >= SILENCE_MS) {
            entry->hung_ms = now_ms;
        }

        *is_changed |= record_check(entry, row);
    }
    return QVT_OK;
}

void checks_warn_of_failures(const struct roster *roster, const char *actor_type)
{
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_entry *entry = roster->entries[i];
        if (entry->is_planned && entry->incarnation != 0 && entry->check_status >= 400) {
            report_notice("warning: all silos of %s fail their checks, and %s answers with status %u; "
                          "if the program works, correct --check-path or --check-host",
                          actor_type, entry->server, entry->check_status);
            return;
        }
    }
    report_notice("warning: all silos of %s fail their checks; read their logs", actor_type);
}

/* ---- the connections of pinned users ---- */

static qvt_status add_open_requests(struct worker *worker, struct roster *roster, qvt_error *error)
{
    char *row[COLUMNS];
    QVT_TRY(haproxy_ask(&worker->socket, error, "show stat %s 4 -1", worker->config->backend));

    for (char *text = worker->socket.answer; next_row(&text, row);) {
        struct roster_entry *entry = roster_find(roster, row[NAME]);
        if (entry != NULL) {
            entry->open += strtol(row[OPEN_REQUESTS], NULL, 10);
        }
    }
    return QVT_OK;
}

/* A trial's request may have ended since it was counted, so the table of [trials_table] keeps its row a little longer.
 * An old configuration that a user has saved may lack that table, and the answer then has no rows. */
static qvt_status leave_out_trials(struct worker *worker, struct roster *roster, qvt_error *error)
{
    QVT_TRY(haproxy_ask(&worker->socket, error, "show table %s" HAPROXY_PROBES, worker->config->backend));

    struct haproxy_table_row row;
    for (char *text = worker->socket.answer; haproxy_next_table_row(&text, &row);) {
        row.key[strcspn(row.key, "/")] = '\0';
        struct roster_entry *entry = roster_find(roster, row.key);
        if (entry != NULL) {
            entry->open--;
        }
    }
    return QVT_OK;
}

/* With pins by header, and with rooms, a connection does not show that the silo has ever had a pin. */
static qvt_status record_connections_of(struct worker *worker, struct roster *roster, qvt_error *error)
{
    for (size_t i = 0; i < roster->count; i++) {
        roster->entries[i]->open = 0;
    }
    QVT_TRY(add_open_requests(worker, roster, error));
    QVT_TRY(leave_out_trials(worker, roster, error));

    for (size_t i = 0; i < roster->count; i++) {
        struct roster_entry *entry = roster->entries[i];
        if (entry->open > 0) {
            entry->is_connected = true;
            if (worker->pins_everybody || entry->pinned_ms != 0) {
                entry->pinned_ms = session_now_ms();
            }
        }
    }
    return QVT_OK;
}

qvt_status checks_record_connections(struct worker *newest, struct roster *roster, qvt_error *error)
{
    for (size_t i = 0; i < roster->count; i++) {
        roster->entries[i]->is_connected = false;
    }

    for (struct worker *worker = newest; worker != NULL; worker = worker->older) {
        QVT_TRY(record_connections_of(worker, roster, error));
    }
    return QVT_OK;
}
