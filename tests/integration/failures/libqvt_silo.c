/* A silo for the row of libqvt. It counts its calls as docs/actors/life.md says.
 *
 * usage: failures_silo ID FAULT SECONDS OPTION...
 *
 * FAULT is the name of a Fault in table.py or of a SiloFault in actor_shop.py, or "none". It begins after SECONDS.
 *
 *   reports-starts      the silo reports the start of each call, so libqvt can count a hang
 *   reports-failures    the silo reports its failed calls, and not only the good ones
 *   has-vault           the silo has the actor type Vault beside Cart
 *   calls-vault         for the argument "savings", a cart calls a vault in the same silo
 *
 * Each connection has one request, "TYPE ACTOR METHOD ARGUMENT\n", and one answer, "ok\n" or "error\n".
 * In each build, a call with the argument "busy" gets an error, and one with "stuck" fails without an answer. */
#include <arpa/inet.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"

/* The reported latency is fixed, so that a busy machine makes no build look slow. */
enum { LATENCY_US = 100, SLOW_SEARCH_S = 2 };

struct request {
    char type[32], actor[32], method[32], argument[32];
};

static const char *fault;
static time_t fault_begins_s;
static char **options; /* ends with NULL */
static qvt_activity *activity;
static qvt_silo *silo;

static bool equals(const char *left, const char *right)
{
    return strcmp(left, right) == 0;
}

static time_t now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

static bool has_fault(const char *name)
{
    return equals(fault, name) && now_s() >= fault_begins_s;
}

static bool has_option(const char *name)
{
    for (char **option = options; *option != NULL; option++) {
        if (equals(*option, name)) {
            return true;
        }
    }
    return false;
}

static void report_call(const char *type, const struct request *request, bool has_failed)
{
    if (!has_failed || has_option("reports-failures")) {
        qvt_client_note_method(qvt_silo_client(silo), type, request->actor, request->method, LATENCY_US, has_failed);
    }
}

static bool send_text(int link, const char *text)
{
    return send(link, text, strlen(text), MSG_NOSIGNAL) == (ssize_t)strlen(text);
}

/* ---- the methods. Each returns whether it has succeeded. */

static bool pay(int link, const char *amount)
{
    while (has_fault("HANG")) {
        pause();
    }

    if (has_fault("CLOSED_DURING_ANSWER")) {
        send_text(link, "o");
    }
    if (has_fault("CLOSED_BEFORE_ANSWER") || has_fault("CLOSED_DURING_ANSWER")) {
        shutdown(link, SHUT_RDWR);
    }

    const char *known_characters = has_fault("UNREADABLE_REQUEST") ? "0123456789" : "0123456789.";
    const bool is_readable = strspn(amount, known_characters) == strlen(amount);
    return is_readable && !has_fault("ERROR");
}

static bool search(const char *words)
{
    if (equals(words, "slow")) {
        sleep(SLOW_SEARCH_S);
    }
    return !equals(words, "busy");
}

static bool browse(const struct request *request)
{
    if (equals(request->argument, "savings") && has_option("calls-vault")) {
        report_call("Vault", request, false);
    }
    return !equals(request->argument, "busy");
}

static bool dispatch(int link, const struct request *request)
{
    if (has_fault("CRASH")) {
        raise(SIGKILL);
    }
    while (has_fault("HANG_ALL") || (has_fault("HANG_VAULT") && equals(request->type, "Vault"))) {
        pause();
    }

    if (equals(request->method, "search")) {
        return search(request->argument);
    }
    if (equals(request->method, "pay") && !has_fault("MISSING_METHOD")) {
        return pay(link, request->argument);
    }
    return equals(request->method, "browse") && browse(request);
}

/* ---- serving */

static bool is_dropped(const struct request *request)
{
    return equals(request->argument, "stuck") || (has_fault("DROP") && equals(request->argument, "odd"));
}

/* The connection stays open until the caller gives up. */
static void drop_request(FILE *connection, const struct request *request)
{
    report_call(request->type, request, true);
    (void)fgetc(connection);
}

static void serve_request(int link, const struct request *request)
{
    qvt_actor *actor;
    if (qvt_activity_actor(&actor, activity, request->type, request->actor) != QVT_OK) {
        abort();
    }

    qvt_actor_call_began(actor);
    const bool has_succeeded = dispatch(link, request);
    const bool is_sent = send_text(link, has_succeeded ? "ok\n" : "error\n");
    qvt_actor_call_ended(actor);

    report_call(request->type, request, !has_succeeded || !is_sent);
    qvt_actor_release(actor);
}

/* A request that its caller has broken off is no call. */
static bool read_request(FILE *connection, struct request *out)
{
    char line_end;
    return fscanf(connection, "%31s %31s %31s %31s%c", out->type, out->actor, out->method, out->argument, &line_end) ==
           5;
}

static void *serve_connection(void *connection)
{
    struct request request;
    if (read_request(connection, &request)) {
        if (is_dropped(&request)) {
            drop_request(connection, &request);
        } else {
            serve_request(fileno(connection), &request);
        }
    }

    fclose(connection);
    return NULL;
}

static void accept_connections(int listener)
{
    for (int link; (link = accept(listener, NULL, NULL)) >= 0;) {
        pthread_t thread;
        FILE *connection = fdopen(link, "r");
        if (connection == NULL || pthread_create(&thread, NULL, serve_connection, connection) != 0) {
            abort();
        }
        pthread_detach(thread);
    }
}

/* Returns the port. 0: it failed. */
static uint16_t open_port(int listener)
{
    struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof here;
    if (bind(listener, (struct sockaddr *)&here, size) != 0 ||
        getsockname(listener, (struct sockaddr *)&here, &size) != 0) {
        return 0;
    }

    if (!has_fault("CLOSED_PORT") && listen(listener, SOMAXCONN) != 0) {
        return 0;
    }
    return ntohs(here.sin_port);
}

static qvt_status start_silo(const char *id, uint16_t port)
{
    static const qvt_actor_version VERSIONS[] = {
        {.actor_type = "Cart", .version = "1.0.0"},
        {.actor_type = "Vault", .version = "1.0.0"},
    };

    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = id;
    who.address = "127.0.0.1";
    who.port = port;
    who.versions = VERSIONS;
    who.version_count = has_option("has-vault") ? 2 : 1;

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.silo = &who;
    life.activity = activity;
    return qvt_silo_start(&silo, &life, NULL);
}

int main(int argc, char **argv)
{
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (argc < 4 || listener < 0) {
        return 2;
    }
    fault = argv[2];
    fault_begins_s = now_s() + strtol(argv[3], NULL, 10);
    options = &argv[4];

    /* Without an activity, the functions qvt_actor_* do nothing. */
    if (has_option("reports-starts") && qvt_activity_new(&activity, NULL) != QVT_OK) {
        return 1;
    }

    const uint16_t port = open_port(listener);
    if (port == 0 || start_silo(argv[1], port) != QVT_OK) {
        return 1;
    }

    accept_connections(listener);
    qvt_silo_wait(silo, NULL);
    return 0;
}
