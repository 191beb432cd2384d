/* qvtctl route haproxy: checks the flags, and prints the configuration or hands over to the router (proxy/router.h). */
#include <string.h>

#include "client/proxy/router.h"
#include "client/cli/output/output.h"
#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/placement_request.h"

enum { NAME_BYTES_MAX = 256, SERVER_OPTIONS_BYTES_MAX = 1000 };

struct options {
    char *socket;
    char *backend;
    protobuf_c_boolean grpc;
    protobuf_c_boolean print_config;
    char *listen;
    char *header;
    uint32_t path_segment;
    char *cookie;
    char *server_options;
    protobuf_c_boolean run;
};

static const struct flag flags[] = {
    {"--run", NULL, "start HAProxy with the configuration of --print-config, and start it again if it ends",
     OPTION(BOOL, struct options, run)},
    {"--socket", "FILE", "HAProxy's `stats socket`, with level admin (/run/haproxy/admin.sock)",
     OPTION(STRING, struct options, socket)},
    {"--grpc", NULL, "the silos speak gRPC, or other HTTP/2 without TLS", OPTION(BOOL, struct options, grpc)},
    {"--server-options", "TEXT", "HAProxy's options for the server of each silo, such as 'ssl ca-file /etc/ca.pem'",
     OPTION(STRING, struct options, server_options)},
    {"--backend", "NAME", "the name of HAProxy's backend (qvt.ACTOR-TYPE)", OPTION(STRING, struct options, backend)},
    {"--version", "VERSION", "the callers' version; if left out, any version serves", .field = "version"},
    {"--range", "RANGE", "the versions that may serve, such as ^2.1", .field = "range"},
    {"--caller", "NAME", "who asks; `qvtctl versions` and `qvtctl silo can-stop` show the name (haproxy)",
     .field = "caller"},
    {"--print-config", NULL, "print a configuration for HAProxy, and end", OPTION(BOOL, struct options, print_config)},
    {"--listen", "ADDR:PORT", "for the configuration: where HAProxy takes requests (127.0.0.1:8000)",
     OPTION(STRING, struct options, listen)},
    {"--header", "NAME",
     "for the configuration: the header with the actor's id (qvt-actor, if no other place is named)",
     OPTION(STRING, struct options, header)},
    {"--path-segment", "N", "for the configuration: the segment of the path with the id; 2 for /orders/ID",
     OPTION(UINT32, struct options, path_segment), .max = 100},
    {"--cookie", "NAME", "for the configuration: the cookie with the id; a visitor without an id gets one",
     OPTION(STRING, struct options, cookie)},
    {.name = NULL},
};

static const char *default_backend(struct arena *memory, const char *actor_type)
{
    struct buf encoded = BUF_INIT;
    haproxy_encode(&encoded, actor_type);
    const size_t size = sizeof "qvt." + encoded.len;
    char *name = command_alloc(memory, size);
    snprintf(name, size, "qvt.%.*s", (int)encoded.len, (const char *)encoded.data);
    buf_deinit(&encoded);
    return name;
}

static bool is_name(const char *text, const char *others)
{
    return text == NULL || (haproxy_is_plain(text, others) && strlen(text) <= NAME_BYTES_MAX);
}

/* NULL: HAProxy reads these texts as they are meant. */
static const char *find_fault(const struct options *options, const char *socket)
{
    if (socket[0] == '\0' || strlen(socket) > HAPROXY_SOCKET_PATH_MAX) {
        return "--socket is a path of 1 to 96 bytes";
    }
    if (options->run && options->print_config) {
        return "give --run or --print-config, not both";
    }
    if (options->server_options != NULL && (!haproxy_is_plain(options->server_options, " /:,@()[]+=*!") ||
                                            strlen(options->server_options) > SERVER_OPTIONS_BYTES_MAX)) {
        return "--server-options is 1 to 1000 letters, digits, blanks and . - _ / : , @ ( ) [ ] + = * !";
    }
    if ((options->print_config || options->run) && strpbrk(socket, "',$\r\n") != NULL) {
        return "--socket: HAProxy's configuration cannot have a path with ' , $ or a line end";
    }
    if (!is_name(options->listen, ":*[]") || (options->listen != NULL && strchr(options->listen, ':') == NULL)) {
        return "--listen is an address and a port, such as 127.0.0.1:8000 or :8000";
    }
    return !is_name(options->backend, ":") ? "--backend is 1 to 256 letters, digits and . - _ :"
           : !is_name(options->header, "") ? "--header is 1 to 256 letters, digits and . - _"
           : !is_name(options->cookie, "") ? "--cookie is 1 to 256 letters, digits and . - _"
                                           : NULL;
}

static enum exit_code read_command_line(struct router_options *router, const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    const Quark__Version__V1__FindCompatibleSilosRequest *find = (const void *)invocation->request;
    const char *socket = options->socket != NULL ? options->socket : "/run/haproxy/admin.sock";
    const char *fault = find_fault(options, socket);
    const struct placement_rules rules = placement_rules_in_force(NULL, NULL);
    const struct placement_request rpc = {.actor_type = qvt_slice_text(find->actor_type),
                                          .version = qvt_slice_text(find->version),
                                          .range = qvt_slice_text(find->range)};
    struct placement_asked asked;
    qvt_error error;
    if (fault != NULL || placement_request_read(&asked, &rpc, &rules, NULL, &error) != QVT_OK) {
        return report(EXIT_USAGE, "%s", fault != NULL ? fault : error.message);
    }
    const bool names_place = options->header != NULL || options->path_segment > 0 || options->cookie != NULL;
    router->config = (struct haproxy_config){
        .actor_type = find->actor_type,
        .backend = options->backend != NULL ? options->backend : default_backend(invocation->memory, find->actor_type),
        .socket = socket,
        .listen = options->listen != NULL ? options->listen : "127.0.0.1:8000",
        .header = names_place ? options->header : "qvt-actor",
        .path_segment = options->path_segment,
        .cookie = options->cookie,
        .server_options = command_or_empty(options->server_options),
        .is_grpc = options->grpc,
    };
    if (!is_name(router->config.backend, ":")) {
        return report(EXIT_USAGE, "the actor type is too long for the name of a backend; give --backend");
    }
    router->request.actor_type = router->actor_type = find->actor_type;
    router->request.version = find->version;
    router->request.range = find->range;
    router->request.caller = find->caller[0] != '\0' ? find->caller : "haproxy";
    return EXIT_DONE;
}

static enum exit_code run(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    struct router_options router = {.request = QVT_FIND_REQUEST_INIT};
    struct child child = {.started_ms = 0};
    enum exit_code code = read_command_line(&router, invocation);
    if (code != EXIT_DONE) {
        return code;
    }
    if (options->print_config) {
        haproxy_config_print(output(), &router.config);
        return EXIT_DONE;
    }
    if (options->run && !child_init(&child)) {
        return EXIT_REFUSED;
    }
    router.child = options->run ? &child : NULL;
    router.config.socket = options->run && options->socket == NULL ? child.socket : router.config.socket;
    code = router_run(&router, invocation);
    child_deinit(&child);
    return code;
}

const struct command command_route_haproxy = {
    .words = "route haproxy",
    .argument = "ACTOR-TYPE",
    .summary = "Keep HAProxy routing each request to the silo of its actor",
    .details = "The command runs until you interrupt it. It changes HAProxy's servers and map without a reload.\n"
               "It tells the tracker how the requests of each silo end; that needs the role deployer.\n"
               "Give the same --socket, --grpc, --backend and --server-options with and without --print-config.\n"
               "If a request has an id in several places, the header counts first, then the path, then the cookie.\n"
               "example: qvtctl route haproxy Order --run --listen :8000 --path-segment 2\n",
    .flags = flags,
    .options_size = sizeof(struct options),
    .rpc = {RPC(FIND_COMPATIBLE_SILOS, find_compatible_silos), NULL, NULL},
    .argument_field = "actor_type",
    .run = run,
};
