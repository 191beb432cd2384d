/* Plans the servers and the map of a backend, and brings them into HAProxy.
 *
 * backend_apply remembers nothing, and reads HAProxy's state each time. So it does not matter which side has restarted,
 * or where an earlier attempt failed. It adds the servers that are missing, then replaces the map in one step, and then
 * removes the other servers. So the map never names a server that HAProxy lacks.
 *
 * HAProxy does not delete a server while requests run on it. Such a server gets no new requests, and a later call
 * deletes it. */
#include "client/cli/haproxy/backend.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "client/cli/command.h"
#include "client/cli/haproxy/socket.h"
#include "rules/slot_hash.h"

/* The lines of the map that one command carries. The rest of the command has a number and the map's name. */
enum { PAYLOAD_BYTES_MAX = HAPROXY_COMMAND_MAX - 2 * HAPROXY_MAP_NAME_MAX };

static void need_memory(bool is_there)
{
    if (!is_there) {
        command_end_without_memory();
    }
}

/* ---- the plan ---- */

struct planning {
    struct backend_plan *plan;
    struct hosts *hosts;
    bool is_grpc;
    bool is_pending;
    const qvt_found_silo *silos[QVT_ROUTES_SLOTS]; /* of plan->servers */
};

/* The name of the silo's server, which is added if it is new. NULL: the silo's IP address is not known. */
static const char *server_of(struct planning *planning, const qvt_found_silo *silo)
{
    struct backend_plan *plan = planning->plan;
    struct buf name = BUF_INIT;
    char ip[INET6_ADDRSTRLEN];
    for (uint32_t i = 0; i < plan->server_count; i++) {
        if (planning->silos[i] == silo) {
            return plan->servers[i].name;
        }
    }
    const enum host_state state = hosts_find(planning->hosts, silo, ip);
    planning->is_pending = planning->is_pending || state == HOST_PENDING;
    if (state != HOST_KNOWN) {
        return NULL;
    }
    haproxy_encode(&name, silo->silo_id, ':');
    need_memory(buf_printf(&name, "_%s_%u%s%c", ip, silo->port, planning->is_grpc ? "_h2" : "", '\0') == QVT_OK);
    planning->silos[plan->server_count] = silo;
    struct backend_server *server = &plan->servers[plan->server_count++];
    server->name = (char *)name.data;
    snprintf(server->address, sizeof server->address, strchr(ip, ':') != NULL ? "[%s]:%u" : "%s:%u", ip, silo->port);
    return server->name;
}

static void plan_slot(struct planning *planning, const qvt_routes *routes, uint32_t slot)
{
    const char *server = NULL;
    const qvt_found_silo *silo;
    for (size_t place = 0; server == NULL && (silo = qvt_routes_silo(routes, slot, place)) != NULL; place++) {
        server = server_of(planning, silo);
    }
    planning->plan->unserved_slots += server == NULL;
    need_memory(buf_printf(&planning->plan->map, "%u %s\n", slot, server != NULL ? server : HAPROXY_NO_SERVER) ==
                QVT_OK);
}

struct backend_plan *backend_plan_new(const qvt_routes *routes, struct hosts *hosts, bool is_grpc)
{
    const struct slot_key key = slot_key_make(qvt_slice_text("digest"));
    struct backend_plan *plan = calloc(1, sizeof *plan);
    need_memory(plan != NULL);
    struct planning planning = {.plan = plan, .hosts = hosts, .is_grpc = is_grpc};
    plan->answer = *qvt_routes_answer(routes);
    for (uint32_t slot = 0; slot < QVT_ROUTES_SLOTS; slot++) {
        plan_slot(&planning, routes, slot);
    }
    hosts_forget_unused(hosts);
    if (planning.is_pending) {
        backend_plan_free(plan);
        return NULL;
    }
    *hex_write_u64(plan->digest, slot_hash(&key, buf_slice(&plan->map))) = '\0';
    need_memory(buf_printf(&plan->map, HAPROXY_DIGEST_KEY " %s\n", plan->digest) == QVT_OK);
    return plan;
}

void backend_plan_free(struct backend_plan *plan)
{
    if (plan != NULL) {
        for (uint32_t i = 0; i < plan->server_count; i++) {
            free(plan->servers[i].name);
        }
        buf_deinit(&plan->map);
        free(plan);
    }
}

/* ---- what HAProxy has ---- */

enum server_state { SERVER_MISSING, SERVER_DISABLED, SERVER_READY };

struct applying {
    struct haproxy_socket socket;
    const struct haproxy_config *config;
    const struct backend_plan *plan; /* NULL: none */
    qvt_error *error;
    char map[HAPROXY_MAP_NAME_MAX];
    bool has_map;                               /* of the plan */
    enum server_state states[QVT_ROUTES_SLOTS]; /* of plan->servers */
    struct buf others;                          /* the names of the servers that the plan lacks, each with a NUL */
};

static qvt_status refuse_configuration(const struct applying *applying, const char *what)
{
    return qvt_error_set(applying->error, QVT_FAILED_PRECONDITION, NULL,
                         "HAProxy lacks %s %s; add what --print-config prints to its configuration", what,
                         applying->config->backend);
}

/* The columns are: be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state, and more. */
static void read_server(struct applying *applying, char *line)
{
    enum { NAME = 3, ADMIN_STATE = 6 };
    const struct backend_plan *plan = applying->plan;
    char *columns[ADMIN_STATE + 1], *rest;
    for (int i = 0; i <= ADMIN_STATE; i++) {
        columns[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
        if (columns[i] == NULL || columns[0][0] == '#') {
            return;
        }
    }
    for (uint32_t i = 0; i < plan->server_count; i++) {
        if (strcmp(plan->servers[i].name, columns[NAME]) == 0) {
            applying->states[i] = strcmp(columns[ADMIN_STATE], "0") == 0 ? SERVER_READY : SERVER_DISABLED;
            return;
        }
    }
    need_memory(buf_append(&applying->others, columns[NAME], strlen(columns[NAME]) + 1) == QVT_OK);
}

static qvt_status read_state(struct applying *applying)
{
    struct haproxy_socket *socket = &applying->socket;
    char *rest;
    QVT_TRY(haproxy_ask(socket, applying->error, "show servers state %s", applying->config->backend));
    if (haproxy_expect(socket, "1\n#", NULL) != QVT_OK) {
        return refuse_configuration(applying, "the backend");
    }
    for (char *line = strtok_r(socket->answer, "\n", &rest); line != NULL && applying->plan != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        read_server(applying, line);
    }
    QVT_TRY(haproxy_ask(socket, applying->error, "get map %s " HAPROXY_DIGEST_KEY, applying->map));
    if (strstr(socket->answer, "found=") == NULL) {
        return refuse_configuration(applying, "the map of the backend");
    }
    applying->has_map = applying->plan != NULL && strstr(socket->answer, applying->plan->digest) != NULL;
    return QVT_OK;
}

/* ---- changes ---- */

static qvt_status add_servers(struct applying *applying)
{
    struct haproxy_socket *socket = &applying->socket;
    const char *backend = applying->config->backend;
    for (uint32_t i = 0; i < applying->plan->server_count; i++) {
        const struct backend_server *server = &applying->plan->servers[i];
        if (applying->states[i] == SERVER_MISSING) {
            QVT_TRY(haproxy_ask(socket, applying->error, "add server %s/%s %s%s", backend, server->name,
                                server->address, applying->config->is_grpc ? " proto h2" : ""));
            QVT_TRY(haproxy_expect(socket, "New server registered", applying->error));
        }
        if (applying->states[i] != SERVER_READY) {
            QVT_TRY(haproxy_ask(socket, applying->error, "set server %s/%s state ready", backend, server->name));
            QVT_TRY(haproxy_expect(socket, "", applying->error));
        }
    }
    return QVT_OK;
}

/* Requests see the old map until the commit, and the whole new one after it. */
static qvt_status replace_map(struct applying *applying)
{
    static const char CREATED[] = "New version created: ";
    struct haproxy_socket *socket = &applying->socket;
    const struct buf *lines = &applying->plan->map;
    QVT_TRY(haproxy_ask(socket, applying->error, "prepare map %s", applying->map));
    QVT_TRY(haproxy_expect(socket, CREATED, applying->error));
    const unsigned long version = strtoul(socket->answer + strlen(CREATED), NULL, 10);
    for (size_t from = 0, len; from < lines->len; from += len) {
        len = lines->len - from < PAYLOAD_BYTES_MAX ? lines->len - from : PAYLOAD_BYTES_MAX;
        while (lines->data[from + len - 1] != '\n') {
            len--;
        }
        QVT_TRY(haproxy_ask(socket, applying->error, "add map @%lu %s <<\n%.*s", version, applying->map, (int)len,
                            (const char *)lines->data + from));
        QVT_TRY(haproxy_expect(socket, "", applying->error));
    }
    QVT_TRY(haproxy_ask(socket, applying->error, "commit map @%lu %s", version, applying->map));
    return haproxy_expect(socket, "", applying->error);
}

/* The answers do not matter: no slot names these servers, and the next call tries again. */
static qvt_status remove_others(struct applying *applying)
{
    const char *backend = applying->config->backend;
    for (size_t at = 0; at < applying->others.len;) {
        const char *name = (const char *)applying->others.data + at;
        QVT_TRY(haproxy_ask(&applying->socket, applying->error, "set server %s/%.1000s state maint", backend, name));
        QVT_TRY(haproxy_ask(&applying->socket, applying->error, "del server %s/%.1000s", backend, name));
        at += strlen(name) + 1;
    }
    return QVT_OK;
}

static qvt_status change_backend(struct applying *applying, bool *is_changed)
{
    QVT_TRY(read_state(applying));
    if (applying->plan == NULL) {
        return QVT_OK;
    }
    QVT_TRY(add_servers(applying));
    if (!applying->has_map) {
        QVT_TRY(replace_map(applying));
        *is_changed = true;
    }
    return remove_others(applying);
}

qvt_status backend_apply(const struct haproxy_config *config, const struct backend_plan *plan, uint32_t timeout_ms,
                         bool *is_changed, qvt_error *error)
{
    struct applying applying = {.config = config, .plan = plan, .error = error};
    haproxy_map_name(applying.map, config->backend);
    *is_changed = false;
    qvt_status status = haproxy_open(&applying.socket, config->socket, timeout_ms, error);
    if (status == QVT_OK) {
        status = change_backend(&applying, is_changed);
    }
    haproxy_close(&applying.socket);
    buf_deinit(&applying.others);
    return status;
}
