/* Brings a plan into HAProxy, as the servers and the map of a backend.
 *
 * backend_apply reads HAProxy's state each time. So it does not matter which side has restarted,
 * or where an earlier attempt failed. It adds the servers that are missing, then replaces the map in one step, and then
 * disables the other servers. So the map never names a server that HAProxy lacks. usage_survey deletes the disabled servers. */
#include "client/proxy/haproxy/backend.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "client/cli/command.h"
#include "rules/slot_hash.h"

/* The lines of the map that one command carries. The rest of the command has a number and the map's name. */
enum { PAYLOAD_BYTES_MAX = HAPROXY_COMMAND_MAX - 2 * HAPROXY_MAP_NAME_MAX };

static void need_memory(bool is_there)
{
    if (!is_there) {
        command_end_without_memory();
    }
}

/* ---- the plan in HAProxy's format ---- */

char *backend_name_server(const void *data, const qvt_found_silo *silo, const char *ip)
{
    const struct haproxy_config *config = data;
    const struct slot_key key = slot_key_make(qvt_slice_text("options"));
    struct buf name = BUF_INIT;
    haproxy_encode(&name, silo->silo_id);
    need_memory(buf_printf(&name, "_%s_%u%s", ip, silo->port, config->is_grpc ? "_h2" : "") == QVT_OK);
    if (config->server_options[0] != '\0') {
        const uint32_t hash = (uint32_t)slot_hash(&key, qvt_slice_text(config->server_options));
        need_memory(buf_printf(&name, "_%08" PRIx32, hash) == QVT_OK);
    }
    need_memory(buf_append_byte(&name, '\0') == QVT_OK);
    return (char *)name.data;
}

static void write_place(struct backend_map *map, const struct plan *plan, uint32_t place)
{
    for (uint32_t number = 0; number < QVT_ROUTES_SLOTS; number++) {
        const struct plan_slot *slot = &plan->slots[number];
        const char *name = place >= slot->count ? HAPROXY_NO_SERVER
                           : slot->is_held      ? HAPROXY_WAIT_SERVER
                                                : plan->servers[slot->servers[place]].name;
        need_memory((place > 0 && place >= slot->count) ||
                    buf_printf(&map->lines, "%u %s\n", number + place * HAPROXY_PLACE_STEP, name) == QVT_OK);
    }
}

/* HAProxy searches the map from its beginning, and each connection looks for the digest. So the digest comes first. */
static void write_map(struct backend_map *map, const struct plan *plan)
{
    const struct slot_key key = slot_key_make(qvt_slice_text("digest"));
    const size_t digest_len = sizeof map->digest - 1;
    buf_clear(&map->lines);
    need_memory(buf_printf(&map->lines, HAPROXY_DIGEST_KEY " %*s\n", (int)digest_len, "") == QVT_OK);
    for (uint32_t place = 0; place < PLAN_PLACES; place++) {
        write_place(map, plan, place);
    }
    *hex_write_u64(map->digest, slot_hash(&key, buf_slice(&map->lines))) = '\0';
    memcpy(map->lines.data + sizeof HAPROXY_DIGEST_KEY, map->digest, digest_len);
}

/* ---- what HAProxy has ---- */

enum server_state { SERVER_MISSING, SERVER_DISABLED, SERVER_READY };

struct applying {
    struct haproxy_socket *socket;
    const struct haproxy_config *config;
    const struct plan *plan; /* NULL: none */
    const struct backend_map *wanted;
    struct backend_state *out;
    qvt_error *error;
    char map[HAPROXY_MAP_NAME_MAX];
    bool has_map;                               /* HAProxy has the wanted map already */
    enum server_state states[PLAN_SERVERS_MAX]; /* the state of each of plan->servers */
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
    const struct plan *plan = applying->plan;
    char *columns[ADMIN_STATE + 1], *rest;
    for (int i = 0; i <= ADMIN_STATE; i++) {
        columns[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
        if (columns[i] == NULL || columns[0][0] == '#') {
            return;
        }
    }
    applying->out->is_current |= strcmp(columns[NAME], HAPROXY_WAIT_SERVER) == 0;
    if (plan == NULL || haproxy_is_own_server(columns[NAME])) {
        return;
    }
    for (uint32_t i = 0; i < plan->server_count; i++) {
        if (strcmp(plan->servers[i].name, columns[NAME]) == 0) {
            applying->states[i] = strcmp(columns[ADMIN_STATE], "0") == 0 ? SERVER_READY : SERVER_DISABLED;
            return;
        }
    }
    need_memory(buf_append(&applying->out->others, columns[NAME], strlen(columns[NAME]) + 1) == QVT_OK);
}

static qvt_status read_state(struct applying *applying)
{
    struct haproxy_socket *socket = applying->socket;
    char *rest;
    QVT_TRY(haproxy_ask(socket, applying->error, "show servers state %s", applying->config->backend));
    if (haproxy_expect(socket, "1\n#", NULL) != QVT_OK) {
        return refuse_configuration(applying, "the backend");
    }
    for (char *line = strtok_r(socket->answer, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        read_server(applying, line);
    }
    QVT_TRY(haproxy_ask(socket, applying->error, "get map %s " HAPROXY_DIGEST_KEY, applying->map));
    if (strstr(socket->answer, "found=") == NULL) {
        return refuse_configuration(applying, "the map of the backend");
    }
    applying->out->was_empty = strstr(socket->answer, "found=no") != NULL;
    applying->has_map = applying->plan != NULL && strstr(socket->answer, applying->wanted->digest) != NULL;
    return QVT_OK;
}

/* ---- changes ---- */

static qvt_status add_servers(struct applying *applying)
{
    struct haproxy_socket *socket = applying->socket;
    const char *backend = applying->config->backend, *options = applying->config->server_options;
    for (uint32_t i = 0; i < applying->plan->server_count; i++) {
        const struct plan_server *server = &applying->plan->servers[i];
        if (applying->states[i] == SERVER_MISSING) {
            QVT_TRY(haproxy_ask(socket, applying->error, "add server %s/%s %s%s %s weight 0", backend, server->name,
                                server->address, applying->config->is_grpc ? " proto h2" : "", options));
            QVT_TRY(haproxy_expect(socket, "New server registered", applying->error));
        }
        if (applying->states[i] == SERVER_MISSING && strstr(options, "check") != NULL) {
            QVT_TRY(haproxy_ask(socket, applying->error, "enable health %s/%s", backend, server->name));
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
    struct haproxy_socket *socket = applying->socket;
    const struct buf *lines = &applying->wanted->lines;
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
static qvt_status disable_others(struct applying *applying)
{
    const char *backend = applying->config->backend;
    for (size_t at = 0; at < applying->out->others.len;) {
        const char *name = (const char *)applying->out->others.data + at;
        QVT_TRY(haproxy_ask(applying->socket, applying->error, "set server %s/%.1000s state maint", backend, name));
        at += strlen(name) + 1;
    }
    return QVT_OK;
}

qvt_status backend_apply(struct haproxy_socket *socket, const struct haproxy_config *config, struct plan *plan,
                         struct backend_map *map, struct backend_state *out, qvt_error *error)
{
    struct applying applying = {
        .socket = socket, .config = config, .plan = plan, .wanted = map, .out = out, .error = error};
    haproxy_map_name(applying.map, config->backend);
    if (plan != NULL && !plan->is_translated) {
        write_map(map, plan);
        plan->is_translated = true;
    }
    QVT_TRY(read_state(&applying));
    if (plan == NULL) {
        return QVT_OK;
    }
    QVT_TRY(add_servers(&applying));
    if (!applying.has_map) {
        QVT_TRY(replace_map(&applying));
        out->is_changed = true;
    }
    return disable_others(&applying);
}
