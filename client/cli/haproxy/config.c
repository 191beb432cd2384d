#include "client/cli/haproxy/config.h"

#include <ctype.h>
#include <string.h>

#include "client/cli/command.h"
#include "rules/slot_hash.h"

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

void haproxy_encode(struct buf *out, const char *text, char mark)
{
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        if ((is_plain_byte(*at) ? buf_append_byte(out, *at) : buf_printf(out, "%c%02X", mark, *at)) != QVT_OK) {
            command_end_without_memory();
        }
    }
}

/* HAProxy 2.6 reads each map from a file, and tells maps apart by the names of their files. Our maps start empty. So each
 * backend spells /dev/null in its own way, by the bits of a hash, and nobody has to create a file. */
void haproxy_map_name(char out[HAPROXY_MAP_NAME_MAX], const char *backend)
{
    const struct slot_key key = slot_key_make(qvt_slice_text("map"));
    const uint64_t hash = slot_hash(&key, qvt_slice_text(backend));
    out = stpcpy(out, "/dev/");
    for (int bit = 0; bit < 32; bit++) {
        out = stpcpy(out, (hash >> bit & 1) != 0 ? "./" : "/");
    }
    (void)stpcpy(out, "null");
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
}

/* The type is decoded before the id is appended, so that a `%` in the id stays as it is. */
static void print_slot_rules(FILE *out, const char *actor_type)
{
    struct buf type = BUF_INIT;
    haproxy_encode(&type, actor_type, '%');
    fprintf(out,
            "    http-request set-var(txn.qvt_slot) str(%.*s%%00),url_dec,concat(,txn.qvt_id),xxh64,and(1023)\n"
            "    http-request set-var(txn.qvt_slot) rand(1024) unless { var(txn.qvt_id) -m found }\n",
            (int)type.len, (const char *)type.data);
    buf_deinit(&type);
}

/* In the mode http, HAProxy does not delay a request that is complete. So the frontend begins in the mode tcp. */
static void print_frontend(FILE *out, const struct haproxy_config *config, const char *map, const char *idle)
{
    fprintf(out,
            "frontend %s\n"
            "    bind %s\n"
            "    timeout client %s\n"
            "    # After a start or a reload, connections wait a second, so that qvtctl can fill the map.\n"
            "    mode tcp\n"
            "    tcp-request inspect-delay 1s\n"
            "    tcp-request content switch-mode http if { int(" HAPROXY_DIGEST_KEY
            "),map_int(%s) -m found } || WAIT_END\n"
            "    default_backend %s\n\n",
            config->backend, config->listen, idle, map, config->backend);
}

static void print_backend(FILE *out, const struct haproxy_config *config, const char *map, const char *idle)
{
    fprintf(out,
            "# `qvtctl route haproxy` adds the servers, and fills the map from slots to servers.\n"
            "# The map starts empty: its file is /dev/null, spelled in another way for each backend.\n"
            "backend %s\n"
            "    mode http\n"
            "    balance roundrobin\n"
            "    timeout connect 5s\n"
            "    timeout server %s\n"
            "    # The actor's id decides the slot. A request without an id gets any slot.\n",
            config->backend, idle);
    print_id_rules(out, config);
    print_slot_rules(out, config->actor_type);
    fprintf(out,
            "    http-request set-var(txn.qvt_server) var(txn.qvt_slot),map_int(%s," HAPROXY_NO_SERVER ")\n"
            "    http-request return status 503 content-type text/plain string \"no silo serves this actor now\\n\" "
            "if { var(txn.qvt_server) -m str -- " HAPROXY_NO_SERVER " }\n"
            "    use-server %%[var(txn.qvt_server)] if TRUE\n",
            map);
}

void haproxy_config_print(FILE *out, const struct haproxy_config *config)
{
    const char *const idle = config->is_grpc ? "1h" : "60s"; /* streams may be quiet for long */
    char map[HAPROXY_MAP_NAME_MAX];
    haproxy_map_name(map, config->backend);
    fprintf(out, "global\n    stats socket 'unix@%s' mode 660 level admin\n\n", config->socket);
    print_frontend(out, config, map, idle);
    print_backend(out, config, map, idle);
}
