/* A silo for the row of libqvt. It counts its calls as docs/actors/life.md says.
 *
 * usage: failures_silo ID FAULT [uncounted]
 *
 * FAULT is the name of a Fault in table.py, or "none". With `uncounted`, the silo does not report its failed calls.
 * Each connection has one request, "ACTOR METHOD ARGUMENT\n", and one answer, "ok\n" or "error\n". */
#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qvt/qvt.h"

/* The reported latency is fixed, so that a busy machine makes no build look slow. */
enum { LATENCY_US = 100, LEASE_TTL_MS = 9000, SLOW_SEARCH_S = 2 };

struct request {
    char actor[32], method[32], argument[32];
};

static const char *fault;
static bool reports_failures;
static qvt_activity *activity;
static qvt_silo *silo;

static bool equals(const char *left, const char *right)
{
    return strcmp(left, right) == 0;
}

static bool send_text(int link, const char *text)
{
    return send(link, text, strlen(text), MSG_NOSIGNAL) == (ssize_t)strlen(text);
}

/* ---- the methods. Each returns whether it has succeeded. */

static bool pay(int link, const char *amount)
{
    while (equals(fault, "HANG")) {
        pause();
    }

    if (equals(fault, "CLOSED_DURING_ANSWER")) {
        send_text(link, "o");
    }
    if (equals(fault, "CLOSED_BEFORE_ANSWER") || equals(fault, "CLOSED_DURING_ANSWER")) {
        shutdown(link, SHUT_RDWR);
    }

    const char *known_characters = equals(fault, "UNREADABLE_REQUEST") ? "0123456789" : "0123456789.";
    const bool is_readable = strspn(amount, known_characters) == strlen(amount);
    return is_readable && !equals(fault, "ERROR");
}

static bool search(const char *words)
{
    if (equals(words, "slow")) {
        sleep(SLOW_SEARCH_S);
    }
    return !equals(words, "busy");
}

static bool dispatch(int link, const struct request *request)
{
    if (equals(request->method, "search")) {
        return search(request->argument);
    }
    if (equals(request->method, "pay") && !equals(fault, "MISSING_METHOD")) {
        return pay(link, request->argument);
    }
    return equals(request->method, "browse");
}

/* ---- serving */

static void serve_request(int link, const struct request *request)
{
    qvt_actor *actor;
    if (qvt_activity_actor(&actor, activity, "Cart", request->actor) != QVT_OK) {
        abort();
    }

    qvt_actor_call_began(actor);
    const bool has_succeeded = dispatch(link, request);
    const bool is_sent = send_text(link, has_succeeded ? "ok\n" : "error\n");
    qvt_actor_call_ended(actor);

    const bool has_failed = !has_succeeded || !is_sent;
    if (!has_failed || reports_failures) {
        qvt_client_note_method(qvt_silo_client(silo), "Cart", request->actor, request->method, LATENCY_US, has_failed);
    }
    qvt_actor_release(actor);
}

/* A request that its caller has broken off is no call. */
static void *serve_connection(void *connection)
{
    struct request request;
    char line_end;
    if (fscanf(connection, "%31s %31s %31s%c", request.actor, request.method, request.argument, &line_end) == 4) {
        serve_request(fileno(connection), &request);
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

    if (!equals(fault, "CLOSED_PORT") && listen(listener, SOMAXCONN) != 0) {
        return 0;
    }
    return ntohs(here.sin_port);
}

static qvt_status start_silo(const char *id, uint16_t port)
{
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = id;
    who.address = "127.0.0.1";
    who.port = port;
    who.versions = &(qvt_actor_version){.actor_type = "Cart", .version = "1.0.0"};
    who.version_count = 1;
    who.lease_ttl_ms = LEASE_TTL_MS;

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.silo = &who;
    life.activity = activity;
    return qvt_silo_start(&silo, &life, NULL);
}

int main(int argc, char **argv)
{
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (argc < 3 || listener < 0) {
        return 2;
    }
    fault = argv[2];
    reports_failures = argc == 3;

    const uint16_t port = open_port(listener);
    if (port == 0 || qvt_activity_new(&activity, NULL) != QVT_OK || start_silo(argv[1], port) != QVT_OK) {
        return 1;
    }

    accept_connections(listener);
    qvt_silo_wait(silo, NULL);
    return 0;
}
