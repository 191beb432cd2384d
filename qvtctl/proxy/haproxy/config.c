/* Decides which pieces of HAProxy's configuration are printed, and in which order.
 *
 * The pieces are in templates/. The README.md there follows a request through them, and explains their variables.
 * Each function below prints the pieces of one file. haproxy_config_print, at the end, has the order of the files. */
#include "qvtctl/proxy/haproxy/config.h"

#include <string.h>

#include "qvtctl/cli/command.h"
#include "qvtctl/proxy/haproxy/placeholders.h"
#include "qvtctl/proxy/haproxy/templates/embedded.h"

#define ALWAYS true

struct config_printer {
    FILE *out;
    struct template_values values;
};

/* A list of pieces ends with a NULL name. */
struct piece {
    const char *name;
    bool is_printed;
};

static void print_pieces(const struct config_printer *printer, const struct piece *pieces)
{
    const qvt_slice rules = qvt_slice_make(haproxy_rules, haproxy_rules_len);
    for (const struct piece *piece = pieces; piece->name != NULL; piece++) {
        if (piece->is_printed) {
            struct buf text = BUF_INIT;
            template_expand(&text, template_find_piece(rules, piece->name), &printer->values);
            fprintf(printer->out, "%.*s", (int)text.len, (const char *)text.data);
            buf_deinit(&text);
        }
    }
}

/* ---- conditions ---- */

void haproxy_config_choose_pin_carriers(struct haproxy_config *config)
{
    config->has_pins |= config->pin_cookie != NULL;
    config->pins_by_header = config->has_pins && config->header != NULL;
    config->pins_by_cookie =
        config->has_pins && config->pin_cookie == NULL && (config->cookie != NULL || config->header == NULL);
}

bool haproxy_config_has_listen_option(const struct haproxy_config *config, const char *option)
{
    char words[HAPROXY_OPTIONS_MAX + sizeof "  "], word[HAPROXY_NAME_MAX];
    snprintf(words, sizeof words, " %s ", command_or_empty(config->listen_options));
    snprintf(word, sizeof word, " %s ", option);
    return strstr(words, word) != NULL;
}

bool haproxy_config_listens_with_tls(const struct haproxy_config *config)
{
    return haproxy_config_has_listen_option(config, "ssl");
}

/* The user's own lines may add a port with TLS too. */
static bool may_have_tls(const struct haproxy_config *config)
{
    return haproxy_config_listens_with_tls(config) || config->include != NULL || !config->is_run;
}

/* --pin-cookie reads the proxy's own cookie too, so that the pins from an earlier --pin hold. */
static bool reads_proxy_pin_cookie(const struct haproxy_config *config)
{
    return config->pins_by_cookie || config->pin_cookie != NULL;
}

/* ---- the user's own lines ---- */

/* Returns where the line `global` begins, or the length if there is none. */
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

static void print_own_lines(FILE *out, qvt_slice lines, size_t from, size_t to)
{
    if (from < to) {
        fprintf(out, "%.*s\n", (int)(to - from), (const char *)lines.data + from);
    }
}

/* ---- global.cfg.in ---- */

static void print_global(const struct config_printer *printer, const struct haproxy_config *config)
{
    const struct piece pieces[] = {
        {"global", ALWAYS},
        {"exclusive_port", config->is_run},
        {"global_connection_limit", config->is_run && config->max_connections > 0},
        {"descriptor_limit", config->is_run && config->max_connections == 0},
        {"early_first_checks", config->is_run},
        {"options_variable", !config->is_run},
        {"affinity_variable", ALWAYS},
        {.name = NULL},
    };
    print_pieces(printer, pieces);
}

/* ---- frontends.cfg.in ---- */

static void print_client_frontend(const struct config_printer *printer, const struct haproxy_config *config)
{
    const struct piece pieces[] = {
        {"log_ring", ALWAYS},
        {"frontend", ALWAYS},
        {"frontend_connection_limit", config->max_connections > 0},
        {"access_log", config->access_log != NULL},
        {"frontend_timeouts", ALWAYS},
        {"frontend_end", ALWAYS},
        {.name = NULL},
    };
    print_pieces(printer, pieces);
}

static void print_other_frontends(const struct config_printer *printer, const struct haproxy_config *config)
{
    const struct piece pieces[] = {
        {"second_frontend", ALWAYS},
        {"frontend_end", ALWAYS},
        {"status_frontend", config->status_listen != NULL},
        {.name = NULL},
    };
    print_pieces(printer, pieces);
}

/* ---- backends.cfg.in ---- */

static void print_backends(const struct config_printer *printer, const struct haproxy_config *config)
{
    const struct piece pieces[] = {
        {"probes_backend", ALWAYS},
        {"trials_table", config->has_pins},
        {"streams_backend", ALWAYS},
        {"backend", ALWAYS},
        {"wait_for_body", !config->is_grpc},
        {"measure_answer", !config->is_grpc},
        {"forward_scheme", may_have_tls(config)},
        {.name = NULL},
    };
    print_pieces(printer, pieces);
}

/* ---- slot.cfg.in ---- */

static void print_slot_rules(const struct config_printer *printer, const struct haproxy_config *config)
{
    const bool has_rooms = haproxy_config_has_rooms(config);
    const struct piece pieces[] = {
        {"slot_heading", ALWAYS},

        {"has_pin", config->has_pins},
        {"pin_from_proxy_cookie", reads_proxy_pin_cookie(config)},
        {"pin_from_program_cookie", config->pin_cookie != NULL},
        {"pin_from_replacement", config->pin_cookie != NULL},
        {"pin_from_header", config->pins_by_header},

        {"has_id", ALWAYS},
        {"id_from_header", config->header != NULL},
        {"has_room", has_rooms},
        {"room_from_path", config->path_segment > 0},
        {"room_from_query", config->query != NULL},
        {"id_from_room", has_rooms},
        {"room_ignores_pin", has_rooms && config->has_pins},
        {"id_from_cookie", config->cookie != NULL},
        {"id_from_address", config->by_client_address},
        {"new_id", config->cookie != NULL},

        {"has_slot", ALWAYS},
        {"slot_from_pin", config->has_pins},
        {"slot_from_id", ALWAYS},
        {"random_slot", ALWAYS},
        {"slot_header", ALWAYS},

        {"vote_by_address", config->by_client_address},
        {"vote_by_pin", config->by_client_address && config->has_pins},
        {"vote_by_credentials", !config->by_client_address && !config->has_pins},
        {"vote_by_credentials_unless_pinned", !config->by_client_address && config->has_pins},
        {"voter_nonce", ALWAYS},
        {.name = NULL},
    };
    print_pieces(printer, pieces);
}

/* ---- purpose.cfg.in ---- */

static void print_purpose_rules(const struct config_printer *printer, const struct haproxy_config *config)
{
    const bool has_ids_for_pages = config->cookie != NULL || config->by_client_address;
    const struct piece pieces[] = {
        {"purpose_of_browser", ALWAYS},
        {"no_purpose_with_id_header", config->header != NULL && has_ids_for_pages},
        {"purpose_of_trial", ALWAYS},
        {.name = NULL},
    };

    if (!config->is_grpc) {
        print_pieces(printer, pieces);
    }
}

/* ---- routing.cfg.in ---- */

static void print_routing_rules(const struct config_printer *printer, const struct haproxy_config *config)
{
    const struct piece pieces[] = {
        {"server_from_slot", ALWAYS},
        {"server_for_tester", ALWAYS},
        {"server_from_pin", config->has_pins},
        {"refuse_without_server", ALWAYS},
        {"detour", !config->is_grpc},
        {"no_detour", config->is_grpc},
        {.name = NULL},
    };
    print_pieces(printer, pieces);
}

/* ---- answer.cfg.in ---- */

static void print_answer_rules(const struct config_printer *printer, const struct haproxy_config *config)
{
    const bool has_rooms = haproxy_config_has_rooms(config);
    const bool sets_cookies = config->cookie != NULL || reads_proxy_pin_cookie(config);
    const struct piece pieces[] = {
        {"log_id_issued_in_header", !config->has_pins && config->header != NULL},
        {"log_id_issued_in_cookie", !config->has_pins && config->cookie != NULL},
        {"log_program_cookie", config->has_pins},

        {"gets_pin", config->has_pins},
        {"new_pin", config->has_pins && !has_rooms},
        {"new_pin_unless_room", config->has_pins && has_rooms},
        {"pin_into_header", config->pins_by_header},
        {"pin_into_program_cookie", config->pin_cookie != NULL},

        {"cookies_heading", sets_cookies},
        {"lacks_id_cookie", config->cookie != NULL},
        {"lacks_pin_cookie", config->pins_by_cookie},
        {"has_broken_pin_cookie", config->pin_cookie != NULL},
        {"detect_shared_answer", sets_cookies},
        {"set_id_cookie", config->cookie != NULL},
        {"set_pin_cookie", config->pins_by_cookie},
        {"set_replacement", config->pin_cookie != NULL},
        {"clear_pin_cookie", config->pin_cookie != NULL},

        {"answer_to_tester", ALWAYS},

        {"log_grpc_status", config->is_grpc},
        {"end_for_grpc_call", config->is_grpc},

        {"forbid_shared_caches", ALWAYS},
        {.name = NULL},
    };

    fputc('\n', printer->out); /* each of several pieces may be the first one */
    print_pieces(printer, pieces);
}

/* ---- servers.cfg.in ---- */

static void print_servers(const struct config_printer *printer, const struct haproxy_config *config)
{
    const bool has_rescue_server = haproxy_config_has_rescue_server(config);
    const struct piece pieces[] = {
        {"track_slots", ALWAYS},
        {"track_trials", config->has_pins},
        {"track_grpc_calls", config->is_grpc},
        {"mark_room_stream", haproxy_config_has_rooms(config)},
        {"track_streams", ALWAYS},

        {"checks", ALWAYS},
        {"http_check", config->check_path != NULL},
        {"tcp_check", config->check_path == NULL},

        {"retries", ALWAYS},
        {"rescue_server", has_rescue_server},
        {"options_server", !has_rescue_server && config->server_options[0] != '\0'},
        {.name = NULL},
    };
    print_pieces(printer, pieces);
}

/* ---- the whole configuration ---- */

void haproxy_config_print(FILE *out, const struct haproxy_config *config, qvt_slice own_lines)
{
    const size_t global_at = find_global(own_lines);
    struct config_printer printer = {.out = out};
    placeholders_for_rules(&printer.values, config, global_at < own_lines.len);

    /* HAProxy wants some global settings before the first frontend. */
    print_global(&printer, config);
    print_own_lines(out, own_lines, global_at, own_lines.len);

    print_client_frontend(&printer, config);
    print_own_lines(out, own_lines, 0, global_at);
    print_other_frontends(&printer, config);

    print_backends(&printer, config);
    print_slot_rules(&printer, config);
    print_purpose_rules(&printer, config);
    print_routing_rules(&printer, config);
    print_answer_rules(&printer, config);
    print_servers(&printer, config);

    template_values_deinit(&printer.values);
}
