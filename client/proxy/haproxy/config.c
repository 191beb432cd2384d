/* Prints HAProxy's configuration.
 *
 * The backend hashes the actor's id to a slot, and looks the slot's server up in a map. HAProxy has no rule that waits, and
 * cannot choose a certain server for a retry. So for both, the backend passes the request to a second frontend of the same
 * HAProxy, which hands it to the backend again. The header qvt-hops says how often that has happened.
 *
 * Each request is logged to a ring buffer, and counted in a stick table while it is in flight. */
#include "client/proxy/haproxy/config.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "base/base64.h"
#include "client/cli/command.h"
#include "rules/slot_hash.h"

/* A request of a held slot waits for at most WAITS_MAX * WAIT_MS. */
enum { WAIT_MS = 250, WAITS_MAX = 80 };

static bool is_plain_byte(unsigned char byte)
{
    return (byte < 0x80 && isalnum(byte)) || byte == '.' || byte == '-' || byte == '_';
}

bool haproxy_is_plain(const char *text, const char *others)
{
    for (const char *at = text; *at != '\0'; at++) {
        if (!is_plain_byte((unsigned char)*at) && strchr(others, *at) == NULL) {
            return false;
        }
    }
    return text[0] != '\0';
}

void haproxy_encode(struct buf *out, const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        if ((is_plain_byte(*at) ? buf_append_byte(out, *at) : buf_printf(out, ":%02X", *at)) != QVT_OK) {
            command_end_without_memory();
        }
    }
}

/* In the name of a silo's server, a colon is followed by two hex digits. */
bool haproxy_is_next_server(const char *name)
{
    return strncmp(name, HAPROXY_NEXT_SERVER, strlen(HAPROXY_NEXT_SERVER)) == 0;
}

bool haproxy_is_own_server(const char *name)
{
    return haproxy_is_next_server(name) || strcmp(name, HAPROXY_WAIT_SERVER) == 0 ||
           strcmp(name, HAPROXY_OPTIONS_SERVER) == 0;
}

static uint64_t hash_of(const char *seed, const char *text)
{
    const struct slot_key key = slot_key_make(qvt_slice_text(seed));
    return slot_hash(&key, qvt_slice_text(text));
}

/* HAProxy 2.6 reads each map from a file, and tells maps apart by the names of their files. Our maps start empty. So each
 * backend spells /dev/null in its own way, by the bits of a hash, and nobody has to create a file. */
void haproxy_map_name(char out[HAPROXY_MAP_NAME_MAX], const char *backend)
{
    const uint64_t hash = hash_of("map", backend);
    out = stpcpy(out, "/dev/");
    for (int bit = 0; bit < 32; bit++) {
        out = stpcpy(out, (hash >> bit & 1) != 0 ? "./" : "/");
    }
    (void)stpcpy(out, "null");
}

void haproxy_ring_name(char out[HAPROXY_RING_NAME_MAX], const char *backend)
{
    snprintf(out, HAPROXY_RING_NAME_MAX, "qvt.%016" PRIx64, hash_of("ring", backend));
}

/* Later rules overwrite the id, so the place that counts first comes last. */
static void print_id_rules(FILE *out, const struct haproxy_config *config)
{
    static const char *const set = "    http-request set-var(txn.qvt_id,ifnotempty)";
    if (config->cookie != NULL) {
        fprintf(out, "%s req.cook(%s)\n", set, config->cookie);
    }
    if (config->path_segment > 0) {
        /* If the segment is not valid percent-encoding, the second rule does nothing. */
        fprintf(out, "%s path,field(%u,/)\n", set, config->path_segment + 1);
        fprintf(out, "%s path,field(%u,/),url_dec\n", set, config->path_segment + 1);
    }
    if (config->header != NULL) {
        fprintf(out, "%s req.fhdr(%s,1)\n", set, config->header);
    }
    if (config->cookie != NULL) {
        fprintf(out,
                "    # A visitor without an id gets a cookie, unless the silo sets it.\n"
                "    http-request set-var(txn.qvt_new) uuid unless again || { var(txn.qvt_id) -m found }\n"
                "%s var(txn.qvt_new)\n"
                "    http-response add-header set-cookie \"%s=%%[var(txn.qvt_new)]; Path=/; HttpOnly; SameSite=Lax\" "
                "if { var(txn.qvt_new) -m found } !{ res.cook(%s) -m found }\n",
                set, config->cookie, config->cookie);
    }
}

/* The hash is of the type, a zero byte and the id. HAProxy's texts cannot have a zero byte, so both parts are joined in base64.
 * Bytes in front make the first part a multiple of three bytes long. */
static void print_slot_rules(FILE *out, const char *actor_type)
{
    const size_t filler = 2 - strlen(actor_type) % 3;
    struct buf head = BUF_INIT, encoded = BUF_INIT;
    if (buf_printf(&head, "%.*s%s%c", (int)filler, "..", actor_type, '\0') != QVT_OK ||
        base64_encode_padded(&encoded, buf_slice(&head)) != QVT_OK) {
        command_end_without_memory();
    }
    fprintf(out,
            "    http-request set-var(txn.qvt_id64) var(txn.qvt_id),base64\n"
            "    http-request set-var(txn.qvt_slot) str(%.*s),concat(,txn.qvt_id64),b64dec,bytes(%zu),xxh64,and(1023) "
            "if { var(txn.qvt_id64) -m found }\n"
            "    http-request set-var(txn.qvt_slot) req.hdr_val(qvt-slot) if again\n"
            "    http-request set-var(txn.qvt_slot) rand(1024) unless { var(txn.qvt_slot) -m found }\n"
            "    http-request set-header qvt-slot %%[var(txn.qvt_slot)]\n",
            (int)encoded.len, (const char *)encoded.data, filler);
    buf_deinit(&head);
    buf_deinit(&encoded);
}

struct names {
    char map[HAPROXY_MAP_NAME_MAX];
    char ring[HAPROXY_RING_NAME_MAX];
    char inner[sizeof "abns@qvt.0123456789abcdef"]; /* how the addresses of the second frontend begin */
    const char *idle;                               /* how long a connection may be silent */
};

/* In the mode http, HAProxy does not delay a request that is complete. So both frontends begin in the mode tcp. HAProxy 2.6
 * mostly misses that a client gives up, unless the frontend has abortonclose too. Only a `listen` section may have that. */
static void print_frontend_end(FILE *out, const struct haproxy_config *config, const struct names *names)
{
    fprintf(out,
            "    mode tcp\n"
            "    timeout client %s\n"
            "    timeout client-fin 30s\n"
            "    option clitcpka\n"
            "    option abortonclose\n"
            "    # qvtctl reads these lines. You may append fields to them.\n"
            "    log ring@%s local0\n"
            "    log-format \"%%[var(txn.qvt_server)] %%s %%[var(txn.qvt_slot)] %%ST %%[var(txn.qvt_took)] "
            "%%[date(0,ms),sub(txn.qvt_began)] %%ts %%[var(txn.qvt_grpc)]\"\n"
            "    no option dontlog-normal\n"
            "    default_backend %s\n\n",
            names->idle, names->ring, config->backend);
}

static void print_frontends(FILE *out, const struct haproxy_config *config, const struct names *names)
{
    fprintf(out,
            "listen %s:in\n"
            "    bind %s\n"
            "    # After a start or a reload, connections wait a second, so that qvtctl can fill the map.\n"
            "    tcp-request inspect-delay 1s\n"
            "    tcp-request content switch-mode http if { int(" HAPROXY_DIGEST_KEY
            "),map_int(%s) -m found } || WAIT_END\n",
            config->backend, config->listen, names->map);
    print_frontend_end(out, config, names);
    fprintf(out,
            "# The backend sends a request here if a silo has refused it, or if its slot is moving.\n"
            "listen %s:again\n"
            "    bind %s.next name qvt-next\n"
            "    bind %s.wait name qvt-wait\n"
            "    tcp-request inspect-delay %dms\n"
            "    tcp-request content switch-mode http if { so_name -m str qvt-next } || WAIT_END\n",
            config->backend, names->inner, names->inner, WAIT_MS);
    print_frontend_end(out, config, names);
}

static void print_server_rules(FILE *out, const struct names *names)
{
    fprintf(out,
            "    # qvt-hops grows by 1 for each wait, and by %d for each silo that has refused the request.\n"
            "    http-request set-var(txn.qvt_hops) int(0)\n"
            "    http-request set-var(txn.qvt_hops) req.hdr_val(qvt-hops),add(1) if { so_name -m str qvt-wait }\n"
            "    http-request set-var(txn.qvt_hops) req.hdr_val(qvt-hops),add(%d) if { so_name -m str qvt-next }\n"
            "    http-request set-header qvt-hops %%[var(txn.qvt_hops)]\n"
            "    http-request set-var(txn.qvt_server) var(txn.qvt_hops),div(%d),mul(%d),add(txn.qvt_slot),"
            "map_int(%s," HAPROXY_NO_SERVER ")\n"
            "    acl waits var(txn.qvt_server) -m str " HAPROXY_WAIT_SERVER "\n"
            "    http-request return status 503 content-type text/plain string \"no silo serves this actor now\\n\" "
            "if { var(txn.qvt_server) -m str -- " HAPROXY_NO_SERVER " } || waits { var(txn.qvt_hops),mod(%d) ge %d }\n",
            HAPROXY_PLACE_STEP, HAPROXY_PLACE_STEP, HAPROXY_PLACE_STEP, HAPROXY_PLACE_STEP, names->map,
            HAPROXY_PLACE_STEP, WAITS_MAX);
}

/* HAProxy 2.6 logs its own timers only for a frontend in the mode http. Only the first hop of a stream has the client's address,
 * and only the last one has the silo's server. */
static void print_tracking_rules(FILE *out, const struct haproxy_config *config)
{
    fprintf(
        out,
        "    http-request set-var(txn.qvt_began) date(0,ms)\n"
        "    http-response set-var(txn.qvt_took) date(0,ms),sub(txn.qvt_began)\n"
        "    # qvtctl reads which slots have requests in flight, and which clients have streams.\n"
        "    stick-table type integer size 2k expire 1h store conn_cur\n"
        "    http-request track-sc1 var(txn.qvt_slot) unless waits\n"
        "    acl is_stream status 101\n"
        "    acl is_stream res.hdr(content-type) -m beg text/event-stream\n"
        "    # A stream may stay open for hours, so only the time to its headers counts.\n"
        "    http-response unset-var(txn.qvt_began) if is_stream || { res.hdr(content-type) -m beg application/grpc }\n"
        "    http-response set-header qvt-server %%[srv_name] if is_stream !{ srv_name -m beg " HAPROXY_NEXT_SERVER
        " " HAPROXY_WAIT_SERVER " }\n"
        "    http-response set-var-fmt(txn.qvt_stream) "
        "%%[var(txn.qvt_slot)]/%%[res.hdr(qvt-server)]/%%[fc_src]:%%[fc_src_port] if is_stream !again\n"
        "    http-response track-sc2 var(txn.qvt_stream) table %s" HAPROXY_STREAMS "\n"
        "    http-response del-header qvt-server unless again\n",
        config->backend);
    if (config->is_grpc) {
        fputs("    http-response set-var(txn.qvt_grpc) res.hdr_val(grpc-status)\n", out);
    }
}

/* With only one server to choose from, HAProxy would pause for a second before a retry. A wait needs a new connection each
 * time. HAProxy loads the files that server options name only at its start, so one server
 * that is never used has these options. */
static void print_servers(FILE *out, const struct haproxy_config *config, const struct names *names)
{
    const char *const protocol = config->is_grpc ? " proto h2" : "";
    fprintf(out,
            "    use-server %%[var(txn.qvt_server)] if TRUE\n"
            "    # The servers of silos have the weight 0, so a retry goes to " HAPROXY_NEXT_SERVER ".\n"
            "    # `default-server` does not apply to them: use --server-options.\n"
            "    balance roundrobin\n"
            "    retries 1\n"
            "    option redispatch 1\n"
            "    server " HAPROXY_NEXT_SERVER "1 %s.next no-ssl%s\n"
            "    server " HAPROXY_NEXT_SERVER "2 %s.next no-ssl%s\n"
            "    server " HAPROXY_WAIT_SERVER " %s.wait no-ssl%s weight 0 max-reuse 0 pool-max-conn 0\n",
            names->inner, protocol, names->inner, protocol, names->inner, protocol);
    if (config->server_options[0] != '\0') {
        fprintf(out, "    server " HAPROXY_OPTIONS_SERVER " 127.0.0.1:1 %s disabled\n", config->server_options);
    }
}

static void print_backend(FILE *out, const struct haproxy_config *config, const struct names *names)
{
    fprintf(out,
            "backend %s" HAPROXY_STREAMS "\n"
            "    stick-table type string len 600 size 1m expire 1s store conn_cur\n\n"
            "# `qvtctl route haproxy` adds the servers, and fills the map from slots to servers.\n"
            "# The map starts empty: its file is /dev/null, spelled in another way for each backend.\n"
            "backend %s\n"
            "    mode http\n"
            "    timeout connect 5s\n"
            "    timeout server %s\n"
            "    timeout tunnel 24d\n"
            "    option forwardfor\n"
            "    option abortonclose\n"
            "    acl again fe_name -m str %s:again\n"
            "    # The actor's id decides the slot. A request without an id gets any slot.\n",
            config->backend, config->backend, names->idle, config->backend);
    print_id_rules(out, config);
    print_slot_rules(out, config->actor_type);
    print_server_rules(out, names);
    print_tracking_rules(out, config);
    print_servers(out, config, names);
}

/* gRPC streams may be quiet for long. Each qvtctl keeps one connection to the socket, and HAProxy allows only 10 by default. */
void haproxy_config_print(FILE *out, const struct haproxy_config *config)
{
    struct names names = {.idle = config->is_grpc ? "1h" : "60s"};
    haproxy_map_name(names.map, config->backend);
    haproxy_ring_name(names.ring, config->backend);
    snprintf(names.inner, sizeof names.inner, "abns@qvt.%016" PRIx64,
             hash_of(config->socket, config->backend) ^ hash_of("listen", config->listen));
    fprintf(out,
            "global\n    stats socket 'unix@%s' mode 660 level admin\n    stats maxconn 100\n\n"
            "ring %s\n    format raw\n    size 1048576\n\n",
            config->socket, names.ring);
    print_frontends(out, config, &names);
    print_backend(out, config, &names);
}
