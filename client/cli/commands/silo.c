/* qvtctl silo unregister: one silo by its id, or all that match filters. Those are listed first, and each is removed only if
 * its record has not changed since. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/cli/ask.h"
#include "client/cli/host_port.h"
#include "client/cli/output/json.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/address.h"

typedef Quark__Version__V1__ListSilosRequest list_request;
typedef Quark__Version__V1__ListSilosResponse silo_list;
typedef Quark__Version__V1__UnregisterSiloRequest unregister_request;

struct options {
    char *address;
    char *zone;
    char *who;
    char *why;
    char *if_match;
    char *request_id;
    protobuf_c_boolean yes;
};

static const struct flag flags[] = {
    {"--address", "ADDR[:PORT]", "instead of SILO-ID: the silos at this address",
     OPTION(STRING, struct options, address)},
    {"--zone", "ZONE", "instead of SILO-ID: the silos in this zone", OPTION(STRING, struct options, zone)},
    {"--label", "KEY[=VALUE]", "instead of SILO-ID: the silos with this label; may be repeated", .field = "labels"},
    {"--yes", NULL, "unregister the listed silos without asking", OPTION(BOOL, struct options, yes)},
    {"--who", "NAME", "who makes this change; kept in the audit log", OPTION(STRING, struct options, who)},
    {"--why", "TEXT", "why; kept in the audit log", OPTION(STRING, struct options, why)},
    {"--if-match", "ETAG", "with SILO-ID: write only if the record still has this etag, as get prints it",
     OPTION(STRING, struct options, if_match)},
    {"--request-id", "ID", "with SILO-ID: makes it safe to repeat the command with the same id",
     OPTION(STRING, struct options, request_id)},
    {.name = NULL},
};

static char *or_empty(char *text)
{
    static char empty[] = "";
    return text != NULL ? text : empty;
}

static void fill_request(unregister_request *request, const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    quark__version__v1__unregister_silo_request__init(request);
    request->cluster = invocation->settings->cluster;
    request->who = or_empty(options->who);
    request->why = or_empty(options->why);
}

/* ---- one silo ---- */

static enum exit_code show_unregistered(const void *message)
{
    const Quark__Version__V1__UnregisterSiloResponse *answer = message;
    puts(answer->silo != NULL ? "unregistered" : "nothing to do: the silo is unknown");
    return EXIT_DONE;
}

static const struct question UNREGISTER = {QUESTION(UNREGISTER_SILO, unregister_silo), NULL, show_unregistered};

static enum exit_code unregister_one(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    unregister_request request;
    fill_request(&request, invocation);
    request.silo_id = invocation->argument;
    request.if_match = or_empty(options->if_match);
    request.request_id = or_empty(options->request_id);
    return ask(invocation->settings, &UNREGISTER, &request.base);
}

/* ---- the silos that match ---- */

static bool is_at(const Quark__Version__V1__SiloInfo *silo, const struct host_port *target)
{
    uint32_t port = target->port != 0 ? target->port : silo->port;
    return address_is_same(qvt_slice_text(silo->address), silo->port, target->host, port);
}

static void keep_those_at(silo_list *list, const struct host_port *target)
{
    size_t count = 0;
    for (size_t i = 0; i < list->n_silos; i++) {
        if (is_at(list->silos[i], target)) {
            list->silos[count++] = list->silos[i];
        }
    }
    list->n_silos = count;
}

static enum exit_code show_list(const struct session *session, const silo_list *list)
{
    const struct question *question = &command_silo_list.question;
    return session->settings->json ? json_output(question->answer, &list->base) : question->show(list);
}

/* Asks on the terminal. The list stands above. */
static bool is_confirmed(size_t count)
{
    char answer[8] = "";
    (void)fflush(stdout);
    (void)fprintf(stderr, "unregister %zu silo%s? [y/N] ", count, count == 1 ? "" : "s");
    return fgets(answer, sizeof answer, stdin) != NULL &&
           (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
}

/* Unregisters the silo as it was listed. False: it was not, and *code says what to end with. */
static bool unregister_listed(struct session *session, const struct invocation *invocation,
                              Quark__Version__V1__SiloInfo **silo, enum exit_code *code)
{
    ProtobufCMessage *answer;
    qvt_error error;
    unregister_request request;
    fill_request(&request, invocation);
    request.silo_id = (*silo)->silo_id;
    request.incarnation = (*silo)->incarnation;
    request.if_match = (*silo)->etag;
    if (session_call(session, UNREGISTER.method, &request.base, UNREGISTER.answer->descriptor, &answer, &error) ==
        QVT_OK) {
        Quark__Version__V1__SiloInfo *now = ((Quark__Version__V1__UnregisterSiloResponse *)answer)->silo;
        *silo = now != NULL ? now : *silo;
        return true;
    }
    *code = error.status == QVT_ABORTED
                ? report(EXIT_REFUSED, "silo %s stays: it has changed since it was listed", (*silo)->silo_id)
                : report_error(&error);
    return false;
}

/* A silo that has changed is left out. Any other failure ends the command, because it would come again. */
static enum exit_code unregister_all(struct session *session, const struct invocation *invocation, silo_list *list)
{
    enum exit_code worst = EXIT_DONE;
    size_t count = 0;
    for (size_t i = 0; i < list->n_silos && (worst == EXIT_DONE || worst == EXIT_REFUSED); i++) {
        Quark__Version__V1__SiloInfo *silo = list->silos[i];
        if (unregister_listed(session, invocation, &silo, &worst)) {
            list->silos[count++] = silo;
        }
    }
    list->n_silos = count;
    if (session->settings->json) {
        (void)show_list(session, list);
    } else {
        printf("unregistered %zu silo%s\n", count, count == 1 ? "" : "s");
    }
    return worst;
}

static enum exit_code unregister_matching(struct session *session, const struct invocation *invocation,
                                          const struct host_port *target)
{
    const struct options *options = invocation->options;
    ProtobufCMessage *answer;
    qvt_error error;
    if (ask_pages(session, &command_silo_list.question, invocation->request, &answer, &error) != QVT_OK) {
        return report_error(&error);
    }
    silo_list *list = (silo_list *)answer;
    if (target != NULL) {
        keep_those_at(list, target);
    }
    if (list->n_silos == 0 && !session->settings->json) {
        puts("nothing to do: no living silo matches");
        return EXIT_DONE;
    }
    if (list->n_silos == 0) {
        return show_list(session, list);
    }
    bool asks = !options->yes && isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
    if (!session->settings->json || !options->yes) {
        (void)show_list(session, list);
    }
    if (!options->yes && !asks) {
        return report(EXIT_USAGE, "nothing was unregistered: to unregister these silos, add --yes");
    }
    if (asks && !is_confirmed(list->n_silos)) {
        return report(EXIT_REFUSED, "nothing was unregistered");
    }
    return unregister_all(session, invocation, list);
}

/* NULL: the filters can be used. An empty value is most likely a variable that is not set. */
static const char *find_fault(const struct invocation *invocation, struct host_port *target)
{
    const struct options *options = invocation->options;
    const list_request *request = (const list_request *)invocation->request;
    bool has_filter = options->address != NULL || options->zone != NULL || request->n_labels > 0;
    if (invocation->argument != NULL) {
        return has_filter ? "give either SILO-ID or --address, --zone and --label" : NULL;
    }
    if (!has_filter) {
        return "which silos? Give SILO-ID, --address, --zone or --label";
    }
    if (options->if_match != NULL || options->request_id != NULL) {
        return "--if-match and --request-id need SILO-ID";
    }
    if (options->zone != NULL && options->zone[0] == '\0') {
        return "--zone is empty";
    }
    if (options->address != NULL && (!host_port_read(target, options->address) || target->host.len == 0)) {
        return "--address is ADDR or ADDR:PORT";
    }
    return NULL;
}

static enum exit_code run(const struct invocation *invocation)
{
    static Quark__Version__V1__SiloStatus living[] = {QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_JOINING,
                                                      QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_ACTIVE,
                                                      QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_SHUTTING_DOWN};
    const struct options *options = invocation->options;
    list_request *request = (list_request *)invocation->request;
    struct host_port target;
    struct session session;
    const char *fault = find_fault(invocation, &target);
    if (fault != NULL) {
        return report(EXIT_USAGE, "%s", fault);
    }
    if (invocation->argument != NULL) {
        return unregister_one(invocation);
    }
    request->statuses = living;
    request->n_statuses = sizeof living / sizeof living[0];
    request->zone_id = or_empty(options->zone);
    request->linearizable = true;
    enum exit_code code = session_open(&session, invocation->settings);
    if (code == EXIT_DONE) {
        code = unregister_matching(&session, invocation, options->address != NULL ? &target : NULL);
        session_close(&session);
    }
    return code;
}

const struct command command_silo_unregister = {
    .words = "silo unregister",
    .argument = "[SILO-ID]",
    .summary = "Take silos out of the cluster at once",
    .details = "The silo becomes DEAD. If it is unknown or already dead, nothing changes, and the exit code is 0.\n"
               "\n"
               "Without SILO-ID, the flags --address, --zone and --label say which silos: those that match all of them "
               "and are\n"
               "not DEAD. qvtctl lists them and asks before it unregisters them. Without a terminal, it needs --yes. A "
               "silo that\n"
               "changes after it was listed stays, and the exit code is 1.\n"
               "example: qvtctl silo unregister --address 10.0.0.7 --why 'the machine is gone'\n",
    .flags = flags,
    .options_size = sizeof(struct options),
    .question = {QUESTION(LIST_SILOS, list_silos), "silos", NULL},
    .run = run,
};
