/* Prints HAProxy's configuration.
 *
 * The backend hashes the actor's id to a slot, and looks the slot's server up in a map. HAProxy cannot choose a certain
 * server for a retry. So the backend passes a failed request to a second frontend of the same HAProxy, which hands it
 * to the backend again. The second try goes to the same silo on a new connection, and each further one to the next silo
 * of the route.
 *
 * Each request is logged to a ring buffer. Stick tables count the open requests that qvtctl must know of. */
#include "client/qvtctl/proxy/haproxy/config.h"

#include <limits.h>
#include <string.h>

#include "client/qvtctl/cli/command.h"
#include "client/qvtctl/proxy/haproxy/affinity.h"
#include "client/qvtctl/proxy/haproxy/drops.h"
#include "client/qvtctl/proxy/haproxy/voters.h"

enum { AGAIN_PORT = 7079, SPARE_CONNECTIONS = 100 };

struct printing {
    FILE *out;
    const struct haproxy_config *config;
    struct haproxy_names names;
    uint32_t idle_ms;                        /* how long a connection may be silent by default */
    char again_ip[sizeof "127.255.255.255"]; /* the address of the second frontend; empty if that is a Unix socket */
    char again[128];                         /* where the backend connects to that frontend */
    char inherited[sizeof "fd@-2147483648"]; /* its listener; empty if it binds `again` */
    char map[PATH_MAX];                      /* as in affinity.h */
};

static void print_timeout(FILE *out, const char *name, const Google__Protobuf__Duration *given, uint32_t default_ms)
{
    const uint32_t ms = command_milliseconds(given, default_ms);
    fprintf(out, "    timeout %s %u%s\n", name, ms % 1000 == 0 ? ms / 1000 : ms, ms % 1000 == 0 ? "s" : "ms");
}

/* The fields USER|ID|NEW-ID/VOTER of names.h. */
static const char *user_fields(const struct haproxy_config *config)
{
    if (config->cookie != NULL) {
        return "%[var(txn.qvt_user)]|%[var(txn.qvt_id),xxh32,and(65535),add(1)]|%[var(txn.qvt_new),length]"
               "/" VOTERS_FIELD;
    }
    return "%[var(txn.qvt_user)]|%[var(txn.qvt_id),xxh32,and(65535),add(1)]|-/" VOTERS_FIELD;
}

/* ---- global ---- */

/* Without noreuseport, HAProxy would share its port with another HAProxy, and nobody would notice. Without
 * fd-hard-limit, it would take memory for the billion descriptors that some containers allow. A retry takes one more
 * connection. */
static void print_limits(FILE *out, const struct haproxy_config *config)
{
    fputs("    noreuseport\n", out);
    if (config->max_connections > 0) {
        fprintf(out, "    maxconn %u\n", 2 * config->max_connections + SPARE_CONNECTIONS);
    } else {
        fputs("    fd-hard-limit 200000\n", out);
    }
}

/* Each qvtctl keeps connections to the socket, and HAProxy allows only 10 by default. The variables are set even if
 * they are empty, because a master process keeps its environment in a reload. */
static void print_global(const struct printing *printing)
{
    const struct haproxy_config *config = printing->config;
    const struct haproxy_names *names = &printing->names;
    FILE *out = printing->out;

    fprintf(out,
            "global\n"
            "    stats socket 'unix@%s' mode 660 level admin expose-fd listeners\n"
            "    stats maxconn 100\n"
            ".if version_atleast(3.2)\n"
            "    tune.lua.bool-sample-conversion normal\n"
            ".endif\n"
            "    lua-load '%s/%s.lua'\n",
            config->socket, config->folder, names->file);
    fputs(VOTERS_GLOBAL_LINE, out);

    if (config->is_run) {
        print_limits(out, config);
        /* A new silo gets visitors only after its first check. In the user's own HAProxy, this line would change the checks of other backends too. */
        fputs("    max-spread-checks 50ms\n", out);
    } else {
        fprintf(
            out,
            "    # qvtctl reads this: the address for requests that no silo answers, and the options of the servers.\n"
            "    setenv %s '%s;%s%s'\n",
            names->variable, command_or_empty(config->fallback), config->is_grpc ? "proto h2 " : "",
            config->server_options);
    }

    const bool pins_by_prefix = config->pins_by_header || config->pin_cookie != NULL;
    fprintf(out, "    setenv %s" HAPROXY_AFFINITY " '%s;%s;%s;%s'\n", names->variable,
            config->pins_by_cookie ? "cookie" : "", pins_by_prefix ? "header" : "",
            haproxy_config_has_rooms(config) ? "rooms" : "", config->pins_by_header ? "ids" : "");
}

/* ---- frontends ---- */

/* HAProxy 2.6 mostly misses that a client gives up, unless the frontend has abortonclose too. Only a `listen` section
 * may have that. The log has no query, because queries may have secrets. */
static void print_frontend_end(const struct printing *printing)
{
    const struct haproxy_config *config = printing->config;
    print_timeout(printing->out, "client", config->client_timeout, printing->idle_ms);
    fprintf(printing->out,
            "    option abortonclose\n"
            "    # qvtctl counts the requests from this log. You may append fields.\n"
            "    log ring@%s len 4096 local0\n"
            "    log-format '%%ci:%%cp [%%tr] %%ft %%b/%%s %%TR/%%Tw/%%Tc/%%Tr/%%Ta %%ST %%B - - %%tsc "
            "%%ac/%%fc/%%bc/%%sc/%%rc %%sq/%%bq {%%[var(txn.qvt_slot)]|%%[var(txn.qvt_server)]|"
            "%%[var(txn.qvt_stream),length]|%s|%s|%%U|%%[var(txn.qvt_start)]} \"%%HM %%HPO %%HV\"'\n"
            "    no option dontlog-normal\n"
            "    default_backend %s\n",
            printing->names.ring, config->is_grpc ? "%[var(txn.qvt_grpc,0)]" : "-", user_fields(config),
            config->backend);
}

/* With idle-close-on-response, a reload closes no connection on which a client may just be sending a request. */
static void print_frontend(const struct printing *printing)
{
    const struct haproxy_config *config = printing->config;
    FILE *out = printing->out;

    fprintf(out,
            "listen %s" HAPROXY_IN "\n"
            "    bind %s%s%s\n"
            "    mode http\n"
            "    option clitcpka\n"
            "    option http-ignore-probes\n"
            "    option idle-close-on-response\n",
            config->backend, config->listen, config->listen_options != NULL ? " " : "",
            command_or_empty(config->listen_options));

    if (config->max_connections > 0) {
        fprintf(out, "    maxconn %u\n", config->max_connections);
    }
    if (config->access_log != NULL) {
        fputs("    log stdout format raw local0 info\n", out);
    }

    print_timeout(out, "http-request", config->header_timeout, 10000);
    print_timeout(out, "http-keep-alive", config->client_timeout, printing->idle_ms);
    fputs("    timeout client-fin 30s\n", out);
    print_frontend_end(printing);
}

static void print_second_frontend(const struct printing *printing)
{
    fprintf(
        printing->out,
        "\n# The backend sends a request here if a silo has refused it. Each such try adds a + to qvt-hops.\n"
        "listen %s" HAPROXY_AGAIN "\n"
        "    bind %s\n"
        "    mode http\n"
        "    http-request set-var(txn.qvt_again) bool(1)\n"
        "    http-request set-var(txn.qvt_slot) req.hdr_val(qvt-slot)\n"
        "    http-request set-var(txn.qvt_pin,ifnotempty) req.hdr(qvt-pin)\n"
        "    # If the map has changed since the last try, the request begins again with the slot's first server.\n"
        "    http-request set-var(txn.qvt_map) 'str(" HAPROXY_DIGEST_KEY "),%s,empty)'\n"
        "    http-request set-var(txn.qvt_hops) req.hdr(qvt-hops) if { req.hdr(qvt-map),strcmp(txn.qvt_map) eq 0 }\n"
        "    http-request set-header qvt-map %%[var(txn.qvt_map)]\n"
        "    http-request set-header qvt-hops %%[var(txn.qvt_hops)]+\n"
        "    no log\n",
        printing->config->backend, printing->inherited[0] != '\0' ? printing->inherited : printing->again,
        printing->map);
    drops_print_frontend_rules(printing->out);
    print_frontend_end(printing);
}

/* Silos that all fail their checks still get requests, so a load balancer must not take this proxy out then. */
static void print_status_frontend(const struct printing *printing)
{
    fprintf(printing->out,
            "\nfrontend %s:status\n"
            "    bind %s\n"
            "    mode http\n"
            "    no log\n"
            "    timeout client 10s\n"
            "    timeout http-request 10s\n"
            "    http-request use-service prometheus-exporter if { path /metrics }\n"
            "    http-request return status 404 unless { path /healthz }\n"
            "    http-request return status 503 default-errorfiles "
            "if { stopping } || !{ 'str(" HAPROXY_READY_KEY "),%s)' -m found }\n"
            "    http-request return content-type text/plain string \"200 OK, but all silos fail their checks\\n\" "
            "if { 'str(" HAPROXY_FAILING_KEY "),%s)' -m found }\n"
            "    http-request return status 200 default-errorfiles\n",
            printing->config->backend, printing->config->status_listen, printing->map, printing->map);
}

/* ---- backends ---- */

static bool has_rescue(const struct haproxy_config *config)
{
    return config->fallback != NULL && !config->is_run;
}

static void print_server_rules(const struct printing *printing)
{
    fprintf(
        printing->out,
        "\n    # The map has the slot's server. A request waits while the map is empty, or while the slot's state "
        "moves.\n"
        "    acl no_server var(txn.qvt_server) -m str -- " HAPROXY_NO_SERVER " " HAPROXY_WAIT "\n"
        "    http-request del-header qvt-hops unless again\n"
        "    http-request set-var(txn.qvt_server) 'var(txn.qvt_slot),concat(,txn.qvt_hops),%s," HAPROXY_NO_SERVER ")'\n"
        "    # The arguments are the frontend's maxconn or 0, and the server for the case that the map stays empty.\n"
        "    http-request lua.%s.wait %u %s if no_server\n",
        printing->map, printing->names.file, printing->config->max_connections,
        has_rescue(printing->config) ? HAPROXY_RESCUE_SERVER : HAPROXY_NO_SERVER);

    affinity_print_server_rules(printing->out, printing->config, printing->map);
    fputs("    http-request return status 503 content-type text/plain string \"no silo serves this actor now\\n\" "
          "if no_server\n",
          printing->out);
}

/* HAProxy does not log when an upload ends. `wait-for-body` would refuse a slow upload, and in HAProxy 3, WAIT_END
 * would delay a complete one too. A client that expects the status 100 sends no body before it. */
static void print_body_rules(FILE *out)
{
    fprintf(out,
            "\n    # A request waits a moment for its body, so that the upload does not count as the silo's time.\n"
            "    # The last condition is never true. HAProxy knows that when the body is complete or fills a buffer.\n"
            "    tcp-request inspect-delay %dms\n"
            "    tcp-request content accept if METH_GET || { req.hdr(expect) -m found } { req.hdr(content-length) -m "
            "found } || "
            "{ req.body -m len 2000000000 }\n"
            "    # These sizes show whether an answer is empty. They must be taken before a rule changes its headers.\n"
            "    http-response set-var-fmt(txn.qvt_start) %%[res.len]|%%[res.body_size] "
            "unless { res.hdr_val(content-length) gt 0 }\n",
            HAPROXY_UPLOAD_WAIT_MS);
}

static void print_tracking_rules(const struct printing *printing)
{
    const struct haproxy_config *config = printing->config;
    FILE *out = printing->out;
    fprintf(out,
            "\n    # qvtctl reads which slots of a type with homes have requests in flight, and which requests are "
            "streams.\n"
            "    stick-table type integer size 2k expire 1h store conn_cur\n"
            "    http-request track-sc1 var(txn.qvt_slot) if { 'str(" HAPROXY_HOMES_KEY "),%s)' -m found } !detour\n",
            printing->map);

    if (haproxy_config_has_rooms(config)) {
        fputs("    http-response set-var(txn.qvt_in_room) str(/room),concat(,txn.qvt_user) if room\n", out);
    }
    fprintf(out,
            "    http-response set-var-fmt(txn.qvt_stream) %%[var(txn.qvt_slot)]/%%s/%%[fc_src]:%%[fc_src_port]/%%rt"
            "%%[var(txn.qvt_in_room)]|%s|%%HPO "
            "if { status 101 } || { res.hdr(content-type) -i -m beg text/event-stream } { method GET }\n"
            "    http-response track-sc2 var(txn.qvt_stream) table %s" HAPROXY_STREAMS "\n",
            user_fields(config), config->backend);

    if (config->is_grpc) {
        fputs("    http-response set-var(txn.qvt_grpc) res.hdr_val(grpc-status)\n", out);
    }
}

static bool listens_with_tls(const struct haproxy_config *config)
{
    char words[HAPROXY_OPTIONS_MAX + sizeof "  "];
    snprintf(words, sizeof words, " %s ", command_or_empty(config->listen_options));
    return strstr(words, " ssl ") != NULL;
}

/* The user's own lines may add a port with TLS too. The second frontend has no TLS, so a retry keeps the header. */
static void print_scheme_rule(FILE *out, const struct haproxy_config *config)
{
    if (listens_with_tls(config) || config->include != NULL || !config->is_run) {
        fputs(".if feature(OPENSSL)\n"
              "    http-request set-header x-forwarded-proto https if { ssl_fc }\n"
              ".endif\n",
              out);
    }
}

/* Without X-Forwarded-Proto, a program that demands TLS would answer with a redirect, which always passes. */
static void print_http_check(FILE *out, const struct haproxy_config *config, const char *method, const char *path,
                             const char *more_headers)
{
    fprintf(out,
            "    option httpchk\n"
            "    http-check connect default linger\n"
            "    http-check send meth %s uri %s ver HTTP/1.1 hdr host %s%s%s\n",
            method, path, config->check_host, listens_with_tls(config) ? " hdr x-forwarded-proto https" : "",
            more_headers);
}

/* Without `linger`, a check ends with a reset, which many programs log as an error. */
static void print_checks(FILE *out, const struct haproxy_config *config)
{
    fputs("\n    # qvtctl changes the map if a check fails. If all checks fail, the silos still get requests.\n"
          "    option persist\n"
          "    timeout check 2s\n",
          out);
    if (config->check_path != NULL) {
        print_http_check(out, config, "GET", config->check_path, "");
    } else {
        fputs("    option tcp-check\n    tcp-check connect default linger\n", out);
    }
}

/* With `http-reuse safe`, the first request of a client's connection gets a new connection to its silo. With only one
 * server to choose from, HAProxy would pause for a second before a retry. HAProxy loads the files that server options
 * name only at its start, so one server that is never used has these options. */
static void print_servers(const struct printing *printing)
{
    const struct haproxy_config *config = printing->config;
    const char *const protocol = config->is_grpc ? " proto h2" : "";
    FILE *out = printing->out;

    fputs("\n    # If a silo closes an idle connection just as a request comes, only GET and HEAD are safe to repeat.\n"
          "    # For that, HAProxy copies each request. A busy proxy saves this time, and relies on closing idle "
          "connections first.\n"
          "    http-reuse safe\n"
          "    retry-on conn-failure empty-response\n"
          "    http-request disable-l7-retry if { be_sess_rate gt " DROPS_RETRY_RATE_MAX
          " } || !METH_GET || { http_first_req }\n\n"
          "    # The servers of silos have the weight 0, so a retry goes to " HAPROXY_NEXT_SERVER ".\n"
          "    # `default-server` does not apply to them: use --server-options.\n"
          "    use-server " HAPROXY_NEXT_SERVER "1 if detour\n"
          "    use-server %[var(txn.qvt_server)] if TRUE\n"
          "    balance roundrobin\n"
          "    retries 1\n"
          "    option redispatch 1\n",
          out);

    for (int number = 1; number <= 2; number++) {
        fprintf(out, "    server " HAPROXY_NEXT_SERVER "%d %s%s%s no-ssl no-check%s max-reuse 0 pool-max-conn 0\n",
                number, printing->again, printing->again_ip[0] == '\0' ? "" : " source ", printing->again_ip, protocol);
    }

    if (has_rescue(config)) {
        fprintf(out, "    server " HAPROXY_RESCUE_SERVER " %s init-addr libc,none%s %s weight 0\n", config->fallback,
                protocol, config->server_options);
    } else if (config->server_options[0] != '\0') {
        fprintf(out, "    server " HAPROXY_OPTIONS_SERVER " 127.0.0.1:1 %s disabled\n", config->server_options);
    }
}

/* A Node.js server that has only Socket.IO or WebSockets leaves all other requests unanswered. But Node.js itself
 * refuses an unknown expectation. Such a probe misses a handler that hangs, so only the flags that those servers need
 * turn it on. */
static void print_helping_backends(FILE *out, const struct haproxy_config *config)
{
    const bool has_expectation = config->has_pins || haproxy_config_has_rooms(config) || config->by_client_address;

    fprintf(out,
            "\n# qvtctl adds a silo here while requests hang at it. Any answer passes.\n"
            "backend %s" HAPROXY_PROBES "\n"
            "    mode http\n"
            "    balance roundrobin\n"
            "    timeout connect 5s\n"
            "    timeout server 5s\n"
            "    timeout check 5s\n",
            config->backend);
    print_http_check(out, config, "OPTIONS", "/", has_expectation ? " hdr expect qvt-probe" : "");
    fputs("    http-check expect status 100-599\n", out);

    fprintf(out,
            "\nbackend %s" HAPROXY_STREAMS "\n    stick-table type string len 600 size 1m expire 1s store conn_cur\n",
            config->backend);
}

static void print_backend(const struct printing *printing)
{
    const struct haproxy_config *config = printing->config;
    FILE *out = printing->out;

    fprintf(out, "\n# `qvtctl route haproxy` adds the servers, and fills the map.\nbackend %s\n    mode http\n",
            config->backend);
    print_timeout(out, "connect", config->connect_timeout, 3000);
    print_timeout(out, "server", config->server_timeout, printing->idle_ms);
    fprintf(out,
            "    timeout tunnel 24d\n"
            "    option forwardfor%s%s\n"
            "    option abortonclose\n"
            "    acl again var(txn.qvt_again) -m found\n",
            printing->again_ip[0] == '\0' ? "" : " except ", printing->again_ip);

    if (!config->is_grpc) {
        print_body_rules(out);
    }
    print_scheme_rule(out, config);
    affinity_print_slot_rules(out, config);
    voters_print_rules(out, config);
    print_server_rules(printing);
    drops_print_backend_rules(out, config, printing->map);
    affinity_print_answer_rules(out, config, printing->map);

    print_tracking_rules(printing);
    print_checks(out, config);
    print_servers(printing);
}

/* The user's global lines may have `chroot` or `user`, as Debian's have. HAProxy then cannot reach a Unix socket. An
 * abstract socket makes HAProxy 2.6 crash in a reload. So such a configuration gets a loopback address of its own. */
static void place_second_frontend(struct printing *printing, bool may_use_file)
{
    const struct haproxy_config *config = printing->config;
    const uint32_t hash =
        (uint32_t)(haproxy_hash(config->socket, config->backend) ^ haproxy_hash("listen", config->listen));

    if (may_use_file && config->again.listener != 0) {
        snprintf(printing->inherited, sizeof printing->inherited, "fd@%d", config->again.listener);
        snprintf(printing->again, sizeof printing->again, "unix@/proc/self/fd/%d", config->again.file);
        return;
    }
    if (may_use_file) {
        snprintf(printing->again, sizeof printing->again, "unix@%s/again.sock", config->folder);
        return;
    }

    snprintf(printing->again_ip, sizeof printing->again_ip, "127.%u.%u.%u", 1 + (hash >> 16) % 254, hash >> 8 & 255,
             hash & 255);
    snprintf(printing->again, sizeof printing->again, "%s:%d", printing->again_ip, AGAIN_PORT);
}

static void print_own_lines(FILE *out, qvt_slice lines, size_t from, size_t to)
{
    if (from < to) {
        fprintf(out, "%.*s\n", (int)(to - from), (const char *)lines.data + from);
    }
}

/* HAProxy wants some global settings before the first frontend. */
static size_t find_global(qvt_slice lines)
{
    static const char WORD[] = "global";
    for (size_t at = 0; at + strlen(WORD) <= lines.len; at++) {
        if ((at == 0 || lines.data[at - 1] == '\n') && memcmp(lines.data + at, WORD, strlen(WORD)) == 0) {
            return at;
        }
    }
    return lines.len;
}

/* gRPC streams may be quiet for long. */
void haproxy_config_print(FILE *out, const struct haproxy_config *config, qvt_slice own_lines)
{
    struct printing printing = {.out = out,
                                .config = config,
                                .names = haproxy_names_of(config->backend),
                                .idle_ms = config->is_grpc ? 3600000 : 60000};
    const size_t global_at = find_global(own_lines);
    snprintf(printing.map, sizeof printing.map, "map_str(\"%s/%s.map\"", config->folder, printing.names.file);
    place_second_frontend(&printing, config->is_run && global_at == own_lines.len);

    print_global(&printing);
    print_own_lines(out, own_lines, global_at, own_lines.len);
    fprintf(out, "\nring %s\n    format raw\n    size 4194304\n\n", printing.names.ring);

    print_frontend(&printing);
    print_own_lines(out, own_lines, 0, global_at);
    print_second_frontend(&printing);
    if (config->status_listen != NULL) {
        print_status_frontend(&printing);
    }

    print_helping_backends(out, config);
    print_backend(&printing);
}
