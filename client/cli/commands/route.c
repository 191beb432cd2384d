/* qvtctl route haproxy
 *
 * libqvt watches the actor type, and wakes this thread after each new snapshot. The command then plans the backend from
 * the routes, brings the plan into HAProxy, and only then acknowledges the snapshot. It also compares HAProxy with the
 * plan five times a second, because HAProxy forgets servers and maps when it restarts or reloads.
 *
 * Wrong flags, a refused token and a wrong socket end the command at its start. Later it only reports failures, and tries
 * again. While the tracker is away, and after the command has ended, HAProxy keeps the last routes. */
#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "base/check.h"
#include "client/cli/haproxy/backend.h"
#include "client/cli/haproxy/socket.h"
#include "client/cli/library.h"
#include "client/cli/output/output.h"
#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/placement_request.h"

enum { COMPARE_EVERY_MS = 200, START_PAUSE_MS = 20, RECONNECT_MAX_MS = 2000, NAME_BYTES_MAX = 256 };

struct options {
    char *socket;
    char *backend;
    protobuf_c_boolean grpc;
    protobuf_c_boolean print_config;
    char *listen;
    char *header;
    uint32_t path_segment;
    char *cookie;
};

static const struct flag flags[] = {
    {"--socket", "FILE", "HAProxy's `stats socket`, with level admin (/run/haproxy/admin.sock)",
     OPTION(STRING, struct options, socket)},
    {"--grpc", NULL, "the silos speak gRPC, or other HTTP/2 without TLS", OPTION(BOOL, struct options, grpc)},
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
    {"--cookie", "NAME", "for the configuration: the cookie with the id", OPTION(STRING, struct options, cookie)},
    {.name = NULL},
};

struct router {
    struct haproxy_config config;
    qvt_find_request request;
    uint32_t timeout_ms;
    qvt_client *client;
    struct hosts hosts;
    struct backend_plan *plan; /* NULL: the routes are not known yet */
    bool is_plan_due;
    qvt_error failure; /* the last one that was reported; OK: HAProxy has worked since */
    uv_loop_t loop;
    uv_async_t snapshot;
    uv_timer_t timer;
    uv_signal_t signals[2];
};

/* ---- the command line ---- */

static const char *default_backend(struct arena *memory, const char *actor_type)
{
    struct buf encoded = BUF_INIT;
    haproxy_encode(&encoded, actor_type, ':');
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
    if (options->print_config && strpbrk(socket, "',$\r\n") != NULL) {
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

static enum exit_code read_command_line(struct router *router, const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    const Quark__Version__V1__FindCompatibleSilosRequest *find = (const void *)invocation->request;
    const char *socket = options->socket != NULL ? options->socket : "/run/haproxy/admin.sock";
    const char *fault = find_fault(options, socket);
    const struct placement_rules rules = placement_rules_in_force(NULL, NULL);
    const struct placement_request question = {.actor_type = qvt_slice_text(find->actor_type),
                                               .version = qvt_slice_text(find->version),
                                               .range = qvt_slice_text(find->range)};
    struct placement_asked asked;
    qvt_error error;
    if (fault != NULL || placement_request_read(&asked, &question, &rules, NULL, &error) != QVT_OK) {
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
        .is_grpc = options->grpc,
    };
    if (!is_name(router->config.backend, ":")) {
        return report(EXIT_USAGE, "the actor type is too long for the name of a backend; give --backend");
    }
    router->request.actor_type = find->actor_type;
    router->request.version = find->version;
    router->request.range = find->range;
    router->request.caller = find->caller[0] != '\0' ? find->caller : "haproxy";
    router->timeout_ms = command_milliseconds(invocation->settings->timeout, 0);
    return EXIT_DONE;
}

/* ---- checks at the start ---- */

/* HAProxy may be starting too, so its socket gets the time of --timeout to appear. */
static enum exit_code check_haproxy(const struct router *router)
{
    const int64_t end_ms = session_now_ms() + router->timeout_ms;
    qvt_status status;
    qvt_error error;
    bool is_changed;
    while ((status = backend_apply(&router->config, NULL, router->timeout_ms, &is_changed, &error)) ==
               QVT_UNAVAILABLE &&
           session_now_ms() < end_ms) {
        uv_sleep(START_PAUSE_MS);
    }
    return status == QVT_OK ? EXIT_DONE
                            : report(session_is_away(status) ? EXIT_UNREACHABLE : EXIT_REFUSED, "%s", error.message);
}

/* libqvt would try a refused token for ever. This asks for the policy, because a find would make drains wait for the cache
 * time. A tracker that is away is no error. */
static enum exit_code check_tracker(const struct settings *settings)
{
    Quark__Version__V1__GetPolicyRequest request;
    ProtobufCMessage *answer;
    struct session session;
    qvt_error error;
    enum exit_code code = session_open(&session, settings);
    if (code != EXIT_DONE) {
        return code;
    }
    quark__version__v1__get_policy_request__init(&request);
    request.cluster = settings->cluster;
    const qvt_status status = session_call(&session, METHOD(GET_POLICY), &request.base,
                                           &quark__version__v1__get_policy_response__descriptor, &answer, &error);
    if (session_is_away(status)) {
        (void)report(EXIT_DONE, "warning: %s; HAProxy keeps its routes until a tracker answers", error.message);
    } else if (status != QVT_OK) {
        code = report_error(&error);
    }
    session_close(&session);
    return code;
}

/* ---- following the routes ---- */

static void report_once(struct router *router, const qvt_error *error)
{
    if (router->failure.status == QVT_OK || strcmp(router->failure.message, error->message) != 0) {
        (void)report(EXIT_DONE, "warning: %s; trying again", error->message);
    }
    router->failure = *error;
}

/* If there is no new plan, the last one stays. */
static void make_plan(struct router *router)
{
    qvt_routes *routes;
    qvt_error error;
    if (qvt_client_routes(&routes, router->client, &router->request, &error) != QVT_OK) {
        router->is_plan_due = false;
        (void)report(EXIT_DONE, "warning: %s", error.message);
        return;
    }
    struct backend_plan *plan = backend_plan_new(routes, &router->hosts, router->config.is_grpc);
    qvt_routes_free(routes);
    if (plan != NULL) {
        backend_plan_free(router->plan);
        router->plan = plan;
        router->is_plan_due = false;
    }
}

static void follow_routes(struct router *router)
{
    qvt_error error;
    bool is_changed;
    if (router->is_plan_due) {
        make_plan(router);
    }
    const struct backend_plan *plan = router->plan;
    if (plan == NULL) {
        return;
    }
    if (backend_apply(&router->config, plan, router->timeout_ms, &is_changed, &error) != QVT_OK) {
        report_once(router, &error);
        return;
    }
    /* If memory is out, the next acknowledgement covers this one. */
    (void)!qvt_client_acknowledge(router->client, &plan->answer);
    if (is_changed || router->failure.status != QVT_OK) {
        (void)report(EXIT_DONE, "HAProxy has the routes of %s: revision %" PRIu64 ", silos %u, slots without a silo %u",
                     router->config.actor_type, plan->answer.position.revision, plan->server_count,
                     plan->unserved_slots);
    }
    qvt_error_clear(&router->failure);
}

static void on_timer(uv_timer_t *timer)
{
    follow_routes(timer->data);
}

/* The routes or the address of a silo may have changed. */
static void on_news(void *data)
{
    struct router *router = data;
    router->is_plan_due = true;
    if (router->client != NULL) {
        follow_routes(router);
    }
}

static void on_woken(uv_async_t *snapshot)
{
    on_news(snapshot->data);
}

/* On libqvt's thread. */
static void on_snapshot(void *data)
{
    (void)uv_async_send(&((struct router *)data)->snapshot);
}

static void on_signal(uv_signal_t *signal, int number)
{
    (void)number;
    uv_stop(signal->loop);
}

static void open_loop(struct router *router)
{
    static const int numbers[] = {SIGINT, SIGTERM};
    QVT_ASSERT(uv_loop_init(&router->loop) == 0 && uv_async_init(&router->loop, &router->snapshot, on_woken) == 0);
    (void)uv_timer_init(&router->loop, &router->timer);
    router->snapshot.data = router->timer.data = router;
    (void)uv_timer_start(&router->timer, on_timer, COMPARE_EVERY_MS, COMPARE_EVERY_MS);
    for (size_t i = 0; i < 2; i++) {
        (void)uv_signal_init(&router->loop, &router->signals[i]);
        (void)uv_signal_start(&router->signals[i], on_signal, numbers[i]);
    }
    router->hosts = (struct hosts){.loop = &router->loop, .on_looked_up = on_news, .data = router};
    list_init(&router->hosts.names);
}

static void close_handle(uv_handle_t *handle, void *data)
{
    (void)data;
    uv_close(handle, NULL);
}

/* Waits for the look-ups that still run. */
static void close_loop(struct router *router)
{
    uv_walk(&router->loop, close_handle, NULL);
    (void)uv_run(&router->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&router->loop);
    hosts_deinit(&router->hosts);
}

static enum exit_code follow_until_signal(struct router *router, qvt_client_options *options)
{
    qvt_error error;
    options->cached_types = &router->request.actor_type;
    options->cached_type_count = 1;
    options->reconnect_max_ms = RECONNECT_MAX_MS;
    options->on_snapshot = on_snapshot;
    options->data = router;
    if (qvt_client_new(&router->client, options, &error) != QVT_OK) {
        return report_error(&error);
    }
    (void)uv_run(&router->loop, UV_RUN_DEFAULT);
    qvt_client_free(router->client);
    router->client = NULL;
    backend_plan_free(router->plan);
    return EXIT_DONE;
}

static enum exit_code run(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    struct router router = {.request = QVT_FIND_REQUEST_INIT};
    qvt_client_options client_options;
    enum exit_code code = read_command_line(&router, invocation);
    if (code == EXIT_DONE && options->print_config) {
        haproxy_config_print(output(), &router.config);
        return EXIT_DONE;
    }
    code = code == EXIT_DONE ? library_options(&client_options, invocation) : code;
    code = code == EXIT_DONE ? check_haproxy(&router) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    open_loop(&router);
    code = check_tracker(invocation->settings);
    code = code == EXIT_DONE ? follow_until_signal(&router, &client_options) : code;
    close_loop(&router);
    return code;
}

const struct command command_route_haproxy = {
    .words = "route haproxy",
    .argument = "ACTOR-TYPE",
    .summary = "Keep HAProxy routing each request to the silo of its actor",
    .details = "The command runs until you interrupt it. It changes HAProxy's servers and map without a reload.\n"
               "Give the same --socket, --grpc and --backend with and without --print-config.\n"
               "If a request has an id in several places, the header counts first, then the path, then the cookie.\n"
               "example: qvtctl route haproxy Order --print-config --socket /tmp/admin.sock --path-segment 2\n",
    .flags = flags,
    .options_size = sizeof(struct options),
    .question = {QUESTION(FIND_COMPATIBLE_SILOS, find_compatible_silos), NULL, NULL},
    .argument_field = "actor_type",
    .run = run,
};
