/* qvtctl silo run: checks the flags, and hands over to the wrapper (wrapper/wrapper.h). With wrong flags, no program
 * starts. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/secrets.h"
#include "qvtctl/cli/library.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/silo.h"
#include "qvtctl/system/signals.h"
#include "qvtctl/wrapper/home_hooks.h"
#include "qvtctl/wrapper/identity.h"
#include "qvtctl/wrapper/silo_drain.h"
#include "qvtctl/wrapper/wrapper.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rpc/net/address.h"
#include "rules/rollouts/build_name.h"
#include "rules/validate.h"

struct run_options {
    char *check;
    char *calls;
    char *on_drain;
    Google__Protobuf__Duration *interval;
    Google__Protobuf__Duration *check_timeout;
    Google__Protobuf__Duration *drain_timeout;
    Google__Protobuf__Duration *pin_idle;
    protobuf_c_boolean homed;
    char *slots_file;
    char *lock_file;
    char *give;
    char *take;
    char *peer_listen;
    char *stop_signal;
};

#define RUN_OPTION(kind, member) OPTION(kind, struct run_options, member)

static const struct flag run_flags[] = {
    SILO_FLAGS,
    {"--check", "URL-OR-COMMAND", "the silo is offered while this passes (else: while its port takes connections)",
     RUN_OPTION(STRING, check)},
    {"--calls", "URL-OR-COMMAND",
     "prints two totals, all calls and the failed ones; not needed with a package or a proxy",
     RUN_OPTION(STRING, calls)},
    {"--on-drain", "URL-OR-COMMAND", "lets the program save when no caller is left; repeated until it passes",
     RUN_OPTION(STRING, on_drain)},
    {"--interval", "DURATION", "the pause between two runs of a command (1s)", RUN_OPTION(MESSAGE, interval)},
    {"--check-timeout", "DURATION", "how long --check, --calls, --give and --take may take (5s)",
     RUN_OPTION(MESSAGE, check_timeout)},
    {"--drain-timeout", "DURATION",
     "how long the signal waits for the drain and --on-drain (60s; 30m with pinned users)",
     RUN_OPTION(MESSAGE, drain_timeout)},
    {"--pin-idle", "DURATION", "a drain waits until no pinned user has come for so long (5m)",
     RUN_OPTION(MESSAGE, pin_idle)},
    {"--stop-signal", "NAME", "what the program gets after the drain, such as QUIT (the signal that qvtctl got)",
     RUN_OPTION(STRING, stop_signal)},
    {"--homed", NULL, "give each key to one silo; this is affinity, not a lock", RUN_OPTION(BOOL, homed)},
    {"--give", "URL-OR-COMMAND", "with --homed: exports the state of a slot that is about to leave",
     RUN_OPTION(STRING, give)},
    {"--take", "URL-OR-COMMAND", "with --homed: imports that state on the new silo", RUN_OPTION(STRING, take)},
    {"--peer-listen", "ADDR:PORT",
     "with --take or --on-drain: where silos and proxies call (a free port on the silo's address)",
     RUN_OPTION(STRING, peer_listen)},
    {"--slots-file", "FILE", "with --homed: keep the slots that the silo holds in this JSON file; one for each silo",
     RUN_OPTION(STRING, slots_file)},
    {"--lock-file", "FILE", "with --homed: proves to the next start that this one has ended, so that no slot waits",
     RUN_OPTION(STRING, lock_file)},
    {.name = NULL},
};

/* An empty command would always pass. Most likely, a variable is not set. */
static bool is_blank(const char *value)
{
    return value != NULL && value[strspn(value, " \t\n")] == '\0';
}

/* NULL: the flags are complete, and go together. */
static const char *find_fault(const silo_info_message *silo, const struct run_options *given)
{
    if (silo->address[0] == '\0' && silo->port == 0) {
        return "--port is missing: where the program listens";
    }
    if (silo->n_actor_type_versions == 0) {
        return "--service or --type is missing: what the program serves, such as --service orders";
    }

    if ((given->give == NULL) != (given->take == NULL)) {
        return "--give and --take need each other";
    }
    if (given->give != NULL && !given->homed) {
        return "--give and --take need --homed";
    }
    if (given->peer_listen != NULL && given->take == NULL && !(given->homed && given->on_drain != NULL)) {
        return "--peer-listen needs --give and --take, or --homed and --on-drain";
    }

    if (given->stop_signal != NULL && signals_find(given->stop_signal) == 0) {
        return "--stop-signal is TERM, INT, QUIT, HUP, USR1, USR2, WINCH or KILL";
    }

    if (is_blank(given->slots_file)) {
        return "--slots-file is empty";
    }
    if (given->slots_file != NULL && !given->homed) {
        return "--slots-file needs --homed";
    }
    if (given->lock_file != NULL && !given->homed) {
        return "--lock-file needs --homed";
    }
    return NULL;
}

static qvt_silo_options describe_silo(struct arena *memory, const silo_info_message *info,
                                      const struct run_options *given)
{
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    qvt_actor_version *versions = command_alloc(memory, info->n_actor_type_versions * sizeof *versions);
    qvt_label *labels = command_alloc(memory, (info->n_labels + 3) * sizeof *labels);

    for (size_t i = 0; i < info->n_actor_type_versions; i++) {
        versions[i].actor_type = info->actor_type_versions[i]->key;
        versions[i].version = info->actor_type_versions[i]->value->typed_version;
    }
    for (size_t i = 0; i < info->n_labels; i++) {
        labels[i] = (qvt_label){info->labels[i]->key, info->labels[i]->value};
    }

    silo.silo_id = info->silo_id;
    silo.address = info->address;
    silo.port = info->port;
    silo.versions = versions;
    silo.version_count = info->n_actor_type_versions;
    silo.labels = labels;
    silo.label_count = info->n_labels;

    if (!given->homed) {
        silo.label_count +=
            silo_drain_make_labels(labels + silo.label_count, memory, given->drain_timeout, given->pin_idle);
    }
    if (given->give != NULL) {
        labels[silo.label_count++] = (qvt_label){HOME_LABEL_HOLD_MOVES, "true"};
    }
    if (given->homed && given->on_drain != NULL) {
        labels[silo.label_count++] = (qvt_label){HOME_LABEL_HOLD_DRAIN, "true"};
    }

    silo.lease_ttl_ms = command_milliseconds(info->lease_ttl, 0);
    silo.region_id = info->region_id;
    silo.zone_id = info->zone_id;
    silo.build_id = info->build_id;
    silo.service = info->service;
    return silo;
}

/* Finds what every tracker would refuse, and the endpoints and files that libqvt cannot use. */
static qvt_status check_options(const struct membership_options *options, qvt_error *error)
{
    const qvt_silo_options *silo = &options->silo;
    const qvt_slice cluster = qvt_slice_text(options->client.cluster);

    QVT_TRY(validate_silo_id(qvt_slice_text(silo->silo_id), "SILO-ID", error));
    QVT_TRY(validate_bare(qvt_slice_text(silo->silo_id), "SILO-ID", error));
    if (cluster.len > 0) {
        QVT_TRY(validate_cluster(cluster, "--cluster", error));
    }
    if (silo->service[0] != '\0') {
        QVT_TRY(validate_service(qvt_slice_text(silo->service), "--service", error));
        QVT_TRY(validate_build_id(qvt_slice_text(silo->build_id), "--build", error));
    }

    if (silo->address[0] != '\0') {
        QVT_TRY(validate_address(qvt_slice_text(silo->address), "--address", error));
    }
    if (silo->port == 0) {
        return qvt_error_field(error, "--address", "the port is missing: give --address ADDR:PORT");
    }

    for (size_t i = 0; i < silo->version_count; i++) {
        const qvt_actor_version *type = &silo->versions[i];
        QVT_TRY(validate_actor_type(qvt_slice_text(type->actor_type), "--type", error));
        QVT_TRY(validate_type_version(type->actor_type, qvt_slice_text(type->version), "--type", error));
    }

    return library_check_options(&options->client, error);
}

/* The settings have copies. A value is overwritten too, because the program can read /proc/PID/environ of its
 * parent. */
static void hide_credentials(void)
{
    static const char *const names[] = {"QVT_TOKEN", "QVT_TOKEN_FILE", "QVT_CLIENT_TLS_CERT", "QVT_CLIENT_TLS_KEY"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char *value = getenv(names[i]);
        if (value != NULL) {
            secrets_wipe(value, strlen(value));
            (void)unsetenv(names[i]);
        }
    }
}

/* Checks a flag that takes a URL or a command. `slot` is an example, or NULL if the flag has none. False: a fault was
 * reported. */
static bool can_run(const char *flag, const char *text, const char *slot)
{
    if (text == NULL) {
        return true;
    }

    struct url url;
    const char *fault = NULL;
    if (is_blank(text)) {
        fault = "is empty";
    } else if (url_has_scheme(text)) {
        fault = url_read(&url, text, slot, slot);
    } else if (access("/bin/sh", X_OK) != 0) {
        fault = "is a command, but there is no /bin/sh to run it; give a URL that begins with http://";
    }

    if (fault != NULL) {
        (void)report(EXIT_USAGE, "%s %s", flag, fault);
    }
    return fault == NULL;
}

/* False: the failure was reported. */
static bool read_membership(struct membership_options *membership, const struct invocation *invocation)
{
    silo_info_message *silo = ((const register_silo_request *)invocation->request)->silo;
    qvt_error error;
    if (silo_split_address(invocation, silo) != EXIT_DONE || silo_complete_types(invocation, silo) != EXIT_DONE ||
        library_options(&membership->client, invocation) != EXIT_DONE) {
        return false;
    }

    if (invocation->argument == NULL) {
        silo->silo_id = identity_find_id(invocation->memory, silo->port);
    }
    membership->silo = describe_silo(invocation->memory, silo, invocation->options);

    const char *fault = find_fault(silo, invocation->options);
    if (fault != NULL) {
        (void)report(EXIT_USAGE, "%s", fault);
        return false;
    }
    if (check_options(membership, &error) != QVT_OK) {
        (void)report_error(&error);
        return false;
    }
    return true;
}

static void warn_without_build(struct arena *memory, const qvt_silo_options *silo)
{
    const char *build_id = silo->build_id;
    if (silo->service[0] != '\0' && environment_append_build(memory, &build_id, BUILD_ID_SEPARATOR) == QVT_OK &&
        build_id[0] == '\0') {
        report_notice(
            "warning: the service %s has no build id, so qvt may not notice its next release; set QVT_BUILD or --build",
            silo->service);
    }
}

/* Most programs use no package, so they run without the socket too. NULL: the failure was logged. */
static struct local_socket *open_local_socket(const struct wrapper_options *wrapper)
{
    struct local_socket_options options = {.client = &wrapper->membership.client};
    if (wrapper->calls == NULL) {
        options.silo = &wrapper->membership.silo;
    } else {
        options.why_not_counted = "the guard gets the totals of --calls, and not the counts of the program's package; "
                                  "without --calls, it also judges latency";
    }

    struct local_socket *socket;
    qvt_error error;
    (void)unsetenv(LOCAL_SOCKET_VARIABLE);
    if (local_socket_open(&socket, &options, &error) != QVT_OK) {
        report_notice("warning: %s; the packages for Python and Node need it", error.message);
        return NULL;
    }

    (void)setenv(LOCAL_SOCKET_VARIABLE, local_socket_address(socket), 1);
    return socket;
}

static enum exit_code run(const struct invocation *invocation)
{
    const struct run_options *given = invocation->options;
    struct slots_file slots_file;
    struct handover handover;
    struct tracker_poller poller;
    struct wrapper_options options = {
        .program = invocation->program,
        .membership.slots_file = given->slots_file != NULL ? &slots_file : NULL,
        .poller = &poller,
        .handover = given->homed && (given->give != NULL || given->on_drain != NULL) ? &handover : NULL,
        .stop_signal = given->stop_signal != NULL ? signals_find(given->stop_signal) : 0,
        .check = given->check,
        .calls = given->calls,
        .on_drain = given->on_drain,
        .interval_ms = command_milliseconds(given->interval, 1000),
        .check_timeout_ms = command_milliseconds(given->check_timeout, 5000),
        .drain_timeout_ms = command_milliseconds(given->drain_timeout, 60000),
        .pinned_timeout_ms = command_milliseconds(given->drain_timeout, DRAIN_PINNED_TIMEOUT_MS),
        .pin_idle_ms = command_milliseconds(given->pin_idle, DRAIN_PIN_IDLE_MS),
    };
    struct membership_options *membership = &options.membership;

    report_begin_daemon();
    if (!read_membership(membership, invocation) || !can_run("--check", given->check, NULL) ||
        !can_run("--calls", given->calls, NULL) || !can_run("--on-drain", given->on_drain, NULL) ||
        !can_run("--give", given->give, "0") || !can_run("--take", given->take, "0")) {
        return EXIT_USAGE;
    }
    if (given->slots_file != NULL &&
        !slots_file_init(&slots_file, invocation->memory, given->slots_file, &membership->silo)) {
        return EXIT_USAGE;
    }

    if (membership->silo.address[0] == '\0') {
        membership->silo.address = options.found_address = command_alloc(invocation->memory, NET_ADDRESS_TEXT_MAX);
    }
    warn_without_build(invocation->memory, &membership->silo);
    if (setenv(ENVIRONMENT_SILO_ID, membership->silo.silo_id, 1) != 0) {
        return report(EXIT_REFUSED, "no memory for the variable " ENVIRONMENT_SILO_ID);
    }

    tracker_poller_init(&poller, invocation, &membership->silo);
    handover_init(&handover, invocation->memory, &membership->silo, given->give, given->take, options.check_timeout_ms);
    handover.slots_file = membership->slots_file;
    struct home_hooks hooks = {membership->slots_file, options.handover};
    qvt_homes_options homes = home_hooks_make_options(invocation->memory, &membership->silo, &hooks);
    if (given->peer_listen != NULL) {
        homes.peer_listen = given->peer_listen;
    }
    homes.lock_file = given->lock_file;
    membership->homes = given->homed ? &homes : NULL;

    hide_credentials();
    membership->local_socket = poller.local_socket = open_local_socket(&options);
    const int exit_code = wrapper_run(&options);

    local_socket_free(membership->local_socket);
    handover_deinit(&handover);
    async_call_deinit(&poller.call);
    return (enum exit_code)exit_code;
}

const struct command command_silo_run = {
    .words = "silo run",
    .argument = "[SILO-ID]",
    .takes_program = true,
    .summary = "Run any program as a silo",
    .details =
        "Starts the program, and keeps its silo registered while it runs. After SIGTERM, SIGQUIT or Ctrl-C, the silo\n"
        "drains before the program's process group gets the signal. The signal of --stop-signal does the same, unless\n"
        "a terminal sends it. Other signals pass through at once. A program that dies counts as a crash.\n"
        "The program gets the silo's id in $QVT_SILO_ID, so that its finds count for this silo.\n"
        "The packages for Python and Node use $QVT_SOCKET to pick silos and to count requests.\n"
        "Each COMMAND runs in /bin/sh, and $QVT_PROGRAM_PID names the program's process.\n"
        "An http:// URL needs no shell, and passes with a status of 2xx. --take sends PUT, --on-drain POST, the others "
        "GET.\n"
        "For --give and --take, a URL names the slot as {slot}. A COMMAND gets $QVT_SLOT, and uses stdout or stdin.\n"
        "The default id is HOSTNAME_PORT. The default address is the one from which this machine reaches the tracker.\n"
        "\n"
        "The exit code is the program's, or 128 plus the signal that killed it. It is 127 if there is no such\n"
        "program, 126 if it cannot run, and 1 if the silo was refused, another process took its id, or visitors\n"
        "could reach --give.\n"
        "example: qvtctl silo run --port 8080 --service orders --build 4be1c07 -- ./orders\n",
    .flags = run_flags,
    .options_size = sizeof(struct run_options),
    .rpc = {RPC(REGISTER_SILO, register_silo), NULL, NULL},
    .argument_field = "silo.silo_id",
    .run = run,
};
