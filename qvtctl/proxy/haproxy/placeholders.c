/* Turns the flags into the texts that the templates need. A placeholder is a name, a number, an option at the end of a
 * line, or an expression from expressions.cfg.in. It is never a whole rule: config.c chooses those.
 *
 * An optional value begins with its own blank, and is empty if it does not apply. Only lack of memory can fail here. */
#include "qvtctl/proxy/haproxy/placeholders.h"

#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "qvtctl/cli/command.h"
#include "qvtctl/proxy/haproxy/cookie_attributes.h"
#include "qvtctl/proxy/haproxy/listener.h"
#include "qvtctl/proxy/haproxy/templates/embedded.h"
#include "rules/rollouts/rollout_plan.h"

enum { RETRY_PORT = 7079, SPARE_CONNECTIONS = 100 };

/* ---- names ---- */

/* Each placeholder is named like its constant, without HAPROXY_. */
static void set_constants(struct template_values *values)
{
    template_set(values, "NO_SERVER", HAPROXY_NO_SERVER);
    template_set(values, "WAIT", HAPROXY_WAIT);
    template_set(values, "NEXT_SERVER", HAPROXY_NEXT_SERVER);
    template_set(values, "OPTIONS_SERVER", HAPROXY_OPTIONS_SERVER);
    template_set(values, "RESCUE_SERVER", HAPROXY_RESCUE_SERVER);

    template_set(values, "DIGEST_KEY", HAPROXY_DIGEST_KEY);
    template_set(values, "READY_KEY", HAPROXY_READY_KEY);
    template_set(values, "FAILING_KEY", HAPROXY_FAILING_KEY);
    template_set(values, "HOMES_KEY", HAPROXY_HOMES_KEY);
    template_set(values, "DETOUR_KEY", HAPROXY_DETOUR_KEY);
    template_set(values, "READS", HAPROXY_READS);
    template_set(values, "BUILD", HAPROXY_BUILD);
    template_set(values, "TESTERS", HAPROXY_TESTERS);

    template_set(values, "USER_TESTER", HAPROXY_USER_TESTER);
    template_set(values, "USER_TRIAL", HAPROXY_USER_TRIAL);
    template_set(values, "USER_NEW", HAPROXY_USER_NEW);
    template_set(values, "USER_BROKEN", HAPROXY_USER_BROKEN);
    template_set(values, "USER_ISSUED", HAPROXY_USER_ISSUED);
    template_set(values, "USER_COOKIE", HAPROXY_USER_COOKIE);

    template_set(values, "PURPOSE_PAGE", HAPROXY_PURPOSE_PAGE);
    template_set(values, "PURPOSE_ASSET", HAPROXY_PURPOSE_ASSET);
    template_set(values, "PURPOSE_PART", HAPROXY_PURPOSE_PART);
    template_set(values, "PURPOSE_TRIAL", HAPROXY_PURPOSE_TRIAL);
    template_set(values, "TRIAL_USER_AGENT", TRIAL_USER_AGENT);

    template_set(values, "HEALTH_WATCH", HAPROXY_HEALTH_WATCH);
    template_set_format(values, "UPLOAD_WAIT_MS", "%d", HAPROXY_UPLOAD_WAIT_MS);
}

static void set_names(struct template_values *values, const struct haproxy_config *config)
{
    const struct haproxy_names names = haproxy_names_of(config->backend);

    template_set(values, "BACKEND", config->backend);
    template_set_format(values, "FRONTEND", "%s" HAPROXY_IN, config->backend);
    template_set_format(values, "SECOND_FRONTEND", "%s" HAPROXY_AGAIN, config->backend);
    template_set_format(values, "PROBES_BACKEND", "%s" HAPROXY_PROBES, config->backend);
    template_set_format(values, "STREAMS_BACKEND", "%s" HAPROXY_STREAMS, config->backend);
    template_set(values, "RING", names.ring);

    template_set(values, "NAME", names.file);
    template_set_format(values, "MAP", "%s/%s.map", config->folder, names.file);
    template_set_format(values, "LUA_FILE", "%s/%s.lua", config->folder, names.file);

    template_set(values, "OPTIONS_VARIABLE", names.variable);
    template_set_format(values, "AFFINITY_VARIABLE", "%s" HAPROXY_AFFINITY, names.variable);
}

/* ---- flags ---- */

static void set_plain_flags(struct template_values *values, const struct haproxy_config *config)
{
    template_set(values, "SOCKET", config->socket);
    template_set(values, "STATUS_LISTEN", config->status_listen);
    template_set(values, "HEADER", config->header);
    template_set(values, "QUERY", config->query);
    template_set(values, "COOKIE", config->cookie);
    template_set(values, "PIN_COOKIE", config->pin_cookie);
    template_set(values, "CHECK_PATH", config->check_path);
    template_set(values, "CHECK_HOST", config->check_host);
    template_set(values, "FALLBACK", config->fallback);
    template_set(values, "SERVER_OPTIONS", config->server_options);
}

/* worker.c reads these two texts back from a running HAProxy. */
static void set_environment(struct template_values *values, const struct haproxy_config *config)
{
    template_set_format(values, "OPTIONS", "%s;%s%s", command_or_empty(config->fallback),
                        config->is_grpc ? "proto h2 " : "", config->server_options);

    const bool pins_by_prefix = config->pins_by_header || config->pin_cookie != NULL;
    template_set_format(values, "AFFINITY", "%s;%s;%s;%s", config->pins_by_cookie ? "cookie" : "",
                        pins_by_prefix ? "header" : "", haproxy_config_has_rooms(config) ? "rooms" : "",
                        config->pins_by_header ? "ids" : "");
}

static void set_listener(struct template_values *values, const struct haproxy_config *config)
{
    char addresses[LISTENER_TEXT_SIZE];
    listener_format_addresses(config, addresses);
    template_set_format(values, "BIND", "%s%s%s", addresses, config->listen_options != NULL ? " " : "",
                        command_or_empty(config->listen_options));
    template_set_format(values, "MAX_CONNECTIONS", "%u", config->max_connections);

    /* A retry takes one more connection. */
    template_set_format(values, "GLOBAL_MAX_CONNECTIONS", "%u", 2 * config->max_connections + SPARE_CONNECTIONS);
}

static void set_timeout(struct template_values *values, const char *name, const Google__Protobuf__Duration *given,
                        uint32_t default_s)
{
    const uint32_t ms = command_milliseconds(given, default_s * 1000);
    if (ms % 1000 == 0) {
        template_set_format(values, name, "%us", ms / 1000);
    } else {
        template_set_format(values, name, "%ums", ms);
    }
}

static void set_timeouts(struct template_values *values, const struct haproxy_config *config)
{
    const uint32_t idle_s = config->is_grpc ? HAPROXY_GRPC_IDLE_TIMEOUT_H * 3600 : HAPROXY_IDLE_TIMEOUT_S;
    set_timeout(values, "HEADER_TIMEOUT", config->header_timeout, HAPROXY_HEADER_TIMEOUT_S);
    set_timeout(values, "CONNECT_TIMEOUT", config->connect_timeout, HAPROXY_CONNECT_TIMEOUT_S);
    set_timeout(values, "CLIENT_TIMEOUT", config->client_timeout, idle_s);
    set_timeout(values, "SERVER_TIMEOUT", config->server_timeout, idle_s);
}

/* The piece [slot_from_id] explains the filler. HAProxy counts the empty text before the first slash of a path as
 * field 1. */
static void set_id_hashing(struct template_values *values, const struct haproxy_config *config)
{
    const size_t filler_bytes = 2 - strlen(config->actor_type) % 3;
    struct buf head = BUF_INIT, encoded = BUF_INIT;
    if (buf_printf(&head, "%.*s%s%c", (int)filler_bytes, "..", config->actor_type, '\0') != QVT_OK ||
        base64_encode_padded(&encoded, buf_slice(&head)) != QVT_OK) {
        command_end_without_memory();
    }

    template_set_format(values, "TYPE_BASE64", "%.*s", (int)encoded.len, (const char *)encoded.data);
    template_set_format(values, "FILLER_BYTES", "%zu", filler_bytes);
    template_set_format(values, "PATH_FIELD", "%u", config->path_segment + 1);

    buf_deinit(&head);
    buf_deinit(&encoded);
}

static void set_cookies(struct template_values *values, const struct haproxy_config *config)
{
    /* Browsers send a cookie to all ports of a host, so the names of the proxy's cookies end with a hash of the
     * type. */
    const unsigned suffix = (unsigned)(haproxy_hash("cookie", config->actor_type) & 0xFFFFFF);
    template_set_format(values, "COOKIE_SUFFIX", "%06x", suffix);

    const char *own = config->cookie_attributes != NULL ? config->cookie_attributes : "";
    const struct cookie_attributes usual = cookie_attributes_choose("", own);
    const struct cookie_attributes for_id = cookie_attributes_choose(config->cookie != NULL ? config->cookie : "", own);
    template_set(values, "COOKIE_ATTRIBUTES", usual.text);
    template_set(values, "ID_COOKIE_ATTRIBUTES", for_id.text);
}

static void set_servers(struct template_values *values, const struct haproxy_config *config)
{
    template_set(values, "PROTOCOL", config->is_grpc ? " proto h2" : "");
    template_set(values, "SERVER_WITHOUT_MAP",
                 haproxy_config_has_rescue_server(config) ? HAPROXY_RESCUE_SERVER : HAPROXY_NO_SERVER);

    /* Without this header, a program that demands TLS would answer a check with a redirect, which always passes. */
    template_set(values, "CHECK_SCHEME", haproxy_config_listens_with_tls(config) ? " hdr x-forwarded-proto https" : "");

    /* A Node.js server that has only Socket.IO or WebSockets leaves all other requests unanswered. But Node.js itself
     * refuses an unknown expectation. Such a probe misses a handler that hangs, so only the flags that those servers
     * need turn it on. */
    const bool has_expectation = config->has_pins || haproxy_config_has_rooms(config) || config->by_client_address;
    template_set(values, "PROBE_EXPECTATION", has_expectation ? " hdr expect qvt-probe" : "");
}

/* ---- the way to the second frontend ---- */

static void set_retries_by_unix_socket(struct template_values *values, const struct haproxy_config *config)
{
    if (config->retry_socket.listener != 0) {
        template_set_format(values, "RETRY_BIND", "fd@%d", config->retry_socket.listener);
        template_set_format(values, "RETRY_ADDRESS", "unix@/proc/self/fd/%d", config->retry_socket.file);
    } else {
        template_set_format(values, "RETRY_BIND", "unix@%s/again.sock", config->folder);
        template_set_format(values, "RETRY_ADDRESS", "unix@%s/again.sock", config->folder);
    }

    template_set(values, "RETRY_SOURCE", "");
    template_set(values, "EXCEPT_RETRIES", "");
}

/* Each configuration gets a loopback address of its own. Retries come from that address too, so that X-Forwarded-For
 * can leave them out. */
static void set_retries_by_loopback(struct template_values *values, const struct haproxy_config *config)
{
    const uint32_t hash =
        (uint32_t)(haproxy_hash(config->socket, config->backend) ^ haproxy_hash("listen", config->listen));
    char ip[sizeof "127.255.255.255"];
    snprintf(ip, sizeof ip, "127.%u.%u.%u", 1 + (hash >> 16) % 254, hash >> 8 & 255, hash & 255);

    template_set_format(values, "RETRY_BIND", "%s:%d", ip, RETRY_PORT);
    template_set_format(values, "RETRY_ADDRESS", "%s:%d", ip, RETRY_PORT);
    template_set_format(values, "RETRY_SOURCE", " source %s", ip);
    template_set_format(values, "EXCEPT_RETRIES", " except %s", ip);
}

/* ---- expressions ---- */

/* The piece is one line. It may use the placeholders that have a value by now. */
static void set_expression(struct template_values *values, const char *name, const char *piece)
{
    struct buf line = BUF_INIT;
    template_expand(&line, template_find_piece(qvt_slice_make(haproxy_rules, haproxy_rules_len), piece), values);
    QVT_ASSERT(line.len > 0);

    template_set_format(values, name, "%.*s", (int)line.len - 1, (const char *)line.data);
    buf_deinit(&line);
}

static void set_optional_field(struct template_values *values, const char *name, const char *piece, bool applies)
{
    if (applies) {
        set_expression(values, name, piece);
    } else {
        template_set(values, name, "-");
    }
}

static void set_expressions(struct template_values *values, const struct haproxy_config *config)
{
    set_expression(values, "PIN_PATTERN", "pin_pattern");
    if (config->pin_cookie != NULL) {
        set_expression(values, "PREFIX_PATTERN", "prefix_pattern");
    }
    set_expression(values, "HAS_SENT_ID", config->cookie != NULL ? "has_sent_id_with_cookie" : "has_sent_id");
    set_expression(values, "RETRY_RATE_MAX", "retry_rate_max");

    set_optional_field(values, "GRPC_FIELD", "grpc_field", config->is_grpc);
    set_optional_field(values, "NEW_ID_FIELD", "new_id_field", config->cookie != NULL);
    set_optional_field(values, "PIN_TIME_FIELD", "pin_time_field", config->has_pins);
    set_expression(values, "VOTER_FIELD", "voter_field");
    set_expression(values, "USER_FIELDS", "user_fields");
}

/* ---- all placeholders ---- */

void placeholders_for_actions(struct template_values *values, const struct haproxy_config *config)
{
    set_constants(values);
    set_names(values, config);
}

void placeholders_for_rules(struct template_values *values, const struct haproxy_config *config, bool has_own_global)
{
    placeholders_for_actions(values, config);
    set_plain_flags(values, config);
    set_environment(values, config);
    set_listener(values, config);
    set_timeouts(values, config);
    set_id_hashing(values, config);
    set_cookies(values, config);
    set_servers(values, config);
    set_expressions(values, config);

    /* The user's global lines may have `chroot` or `user`, as Debian's have. HAProxy then cannot reach a Unix socket.
     * An abstract socket is no way out, because it makes HAProxy 2.6 crash in a reload. */
    if (config->is_run && !has_own_global) {
        set_retries_by_unix_socket(values, config);
    } else {
        set_retries_by_loopback(values, config);
    }
}
