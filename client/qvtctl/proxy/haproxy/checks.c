/* The kernel takes connections for a program that hangs, so a check by connection passes. A long poll looks like a hang
 * too. So a request that hangs only starts a probe: the silo gets a second server, in a backend whose check is an HTTP
 * request. A configuration with --check-path has no such backend. */
#include "client/qvtctl/proxy/haproxy/checks.h"

#include <string.h>

#include "base/check.h"
#include "client/qvtctl/cli/session.h"
#include "client/qvtctl/proxy/haproxy/backend.h"

enum {
    SILENCE_MS = 2000, /* requests hang if a silo has open ones, and has answered none for so long */
    PROBE_MS = 60000   /* probes go on for so long after the last hang */
};

/* The columns of `show stat` that matter here. */
enum { NAME = 1, OPEN_REQUESTS = 4, STATUS = 17, LAST_CHECK = 36, COLUMNS };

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

static bool needs_probe(const struct roster_entry *entry, int64_t now_ms)
{
    return entry != NULL && (entry->fails_probe || (entry->hung_ms != 0 && now_ms - entry->hung_ms < PROBE_MS));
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
        roster->entries[i]->fails_probe &= may_probe;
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

static enum health health_of(const struct roster_entry *entry, char *const row[COLUMNS])
{
    if (entry->fails_probe || strstr(row[STATUS], "DOWN") != NULL) {
        return HEALTH_FAILING;
    }
    return strstr(row[LAST_CHECK], "OK") != NULL && strcmp(row[STATUS], "MAINT") != 0 ? HEALTH_PASSING : entry->health;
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

        if (strcmp(row[OPEN_REQUESTS], "0") == 0 || entry->answered_ms == 0) {
            entry->answered_ms = now_ms;
        } else if (now_ms - entry->answered_ms >= SILENCE_MS) {
            entry->hung_ms = now_ms;
        }

        *is_changed |= entry->health != health_of(entry, row);
        entry->health = health_of(entry, row);
    }
    return QVT_OK;
}

/* With pins by header, and with rooms, a connection does not show that the silo has ever had a pin. */
qvt_status checks_record_connections(struct worker *newest, struct roster *roster, qvt_error *error)
{
    char *row[COLUMNS];
    for (size_t i = 0; i < roster->count; i++) {
        roster->entries[i]->is_connected = false;
    }

    for (struct worker *worker = newest; worker != NULL; worker = worker->older) {
        QVT_TRY(haproxy_ask(&worker->socket, error, "show stat %s 4 -1", worker->config->backend));
        for (char *text = worker->socket.answer; next_row(&text, row);) {
            struct roster_entry *entry = roster_find(roster, row[NAME]);
            if (entry != NULL && strcmp(row[OPEN_REQUESTS], "0") != 0) {
                entry->is_connected = true;
                if (worker->pins_everybody || entry->pinned_ms != 0) {
                    entry->pinned_ms = session_now_ms();
                }
            }
        }
    }
    return QVT_OK;
}
