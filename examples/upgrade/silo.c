/* A silo of the upgrade demo. It hosts orders at the version that it is told, and answers calls on a socket: a caller
 * sends the id of an order and gets the version that served it. If QVT_BUILD names a build, the caller gets that name
 * instead. A silo that is being emptied answers "refused".
 * usage: upgrade_silo SILO-ID VERSION DELAY-MS; QVT_ENDPOINTS is where the tracker is. */
#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"

enum { WORKERS = 32, LEASE_MS = 6000 };

struct host {
    int listener;
    const char *answer;
    struct timespec delay; /* how long each call takes */
    qvt_activity *activity;
    qvt_silo *silo;
};

/* Listens on a free port of the loopback interface, and returns the port. 0: it failed. */
static uint16_t listen_somewhere(int *listener)
{
    struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof here;
    *listener = socket(AF_INET, SOCK_STREAM, 0);
    bool listens = bind(*listener, (struct sockaddr *)&here, size) == 0 && listen(*listener, 128) == 0 &&
                   getsockname(*listener, (struct sockaddr *)&here, &size) == 0;
    return listens ? ntohs(here.sin_port) : 0;
}

static void handle(struct host *host, int caller)
{
    char order[64] = "";
    if (read(caller, order, sizeof order - 1) <= 0) {
        return;
    }

    if (!qvt_silo_may_activate(host->silo)) {
        send(caller, "refused", strlen("refused"), MSG_NOSIGNAL);
        return;
    }

    qvt_actor *actor;
    if (qvt_activity_actor(&actor, host->activity, "OrderActor", order) != QVT_OK) {
        return; /* the caller gets no answer */
    }

    struct timespec began, ended;
    qvt_actor_call_began(actor); /* if it never ends, the library counts it as failed */
    clock_gettime(CLOCK_MONOTONIC, &began);
    nanosleep(&host->delay, NULL);
    bool is_answered = write(caller, host->answer, strlen(host->answer)) > 0;
    clock_gettime(CLOCK_MONOTONIC, &ended);
    int64_t took_us = (ended.tv_sec - began.tv_sec) * 1000000 + (ended.tv_nsec - began.tv_nsec) / 1000;

    qvt_actor_call_ended(actor);
    qvt_actor_note_call(actor, (uint64_t)took_us, !is_answered); /* the tracker compares the versions */
    qvt_actor_release(actor);
}

static void *work(void *data)
{
    struct host *host = data;
    for (;;) {
        int caller = accept(host->listener, NULL, NULL);
        if (caller >= 0) {
            handle(host, caller);
            close(caller);
        }
    }
    return NULL;
}

/* A real silo would save the order's state here. */
static void deactivate(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    (void)data;
    (void)actor;
    qvt_deactivation_done(deactivation, QVT_OK);
}

int main(int argc, char **argv)
{
    static struct host host; /* the workers use it until the process ends */
    if (argc != 4 || qvt_activity_new(&host.activity, NULL) != QVT_OK) {
        fprintf(stderr, "usage: upgrade_silo SILO-ID VERSION DELAY-MS\n");
        return 2;
    }

    const char *build = getenv("QVT_BUILD");
    host.answer = build != NULL && build[0] != '\0' ? build : argv[2];
    long delay_ms = strtol(argv[3], NULL, 10);
    host.delay = (struct timespec){delay_ms / 1000, delay_ms % 1000 * 1000000};

    qvt_actor_version orders = {.actor_type = "OrderActor", .version = argv[2]};
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = argv[1];
    who.address = "127.0.0.1";
    who.port = listen_somewhere(&host.listener);
    who.versions = &orders;
    who.version_count = 1;
    who.lease_ttl_ms = LEASE_MS;

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.silo = &who;
    life.activity = host.activity;
    life.deactivate = deactivate;

    qvt_error error;
    if (qvt_silo_start(&host.silo, &life, &error) != QVT_OK) {
        fprintf(stderr, "%s: %s\n", argv[1], error.message);
        return 1;
    }

    for (int i = 0; i < WORKERS; i++) {
        pthread_t worker;
        if (pthread_create(&worker, NULL, work, &host) != 0) {
            return 1;
        }
    }

    puts("ready");
    fflush(stdout);
    qvt_silo_wait(host.silo, NULL); /* until SIGTERM */
    return 0;                       /* without qvt_silo_free, because the workers may still use the silo */
}
