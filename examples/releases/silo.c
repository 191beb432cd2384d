/* A silo with a fault, for the demos of bad releases and of builds. It hosts actors with homes, so libqvt runs them and
 * counts their calls. Each message is a datagram with the id of an actor, which is a number.
 * usage: releases_silo SILO-ID TYPE[,OTHER-TYPE] VERSION FAULT FILE COUNTS-FILE; QVT_ENDPOINTS is where the tracker is.
 * The silo offers OTHER-TYPE too, but has no actors of it. With QVT_SERVICE, VERSION may be empty.
 * The fault only acts while FILE exists. The silo runs until its input ends. A line of input makes it leave in
 * order. */
#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "counts.h"
#include "log.h"
#include "qvt/qvt.h"

enum { WORKERS = 8, HANG_MS = 3000, SLOW_MS = 100, REPORT_MS = 300, WARM_UP_S = 5, ONE_ACTOR_IN = 20 };

enum fault {
    NONE,
    FAILS,
    FAILS_FOR_SOME,
    FAILS_OFTEN, /* for two actors in five */
    SLOW,
    REPORTS,           /* some actors make reports, which always take long */
    SLOW_WITH_REPORTS, /* the same, and all other actors are slow */
    COLD,              /* each actor is slow in its first call */
    WARMS_UP,          /* the process is slow in its first seconds of calls */
    HANGS,
    CRASHES_AT_START,
    CRASHES,
    CANNOT_RESTORE,
    FAULTS
};
static const char *const FAULT_NAMES[FAULTS] = {
    "none", "fails",    "fails-for-some", "fails-often",      "slow",    "reports",       "slow-with-reports",
    "cold", "warms-up", "hangs",          "crashes-at-start", "crashes", "cannot-restore"};

static enum fault fault;
static const char *fault_file;
static struct counts *counts;

static bool acts(enum fault which)
{
    return fault == which && access(fault_file, F_OK) == 0;
}

/* Unlike abort, this leaves no core file. */
static void crash(void)
{
    raise(SIGKILL);
}

static qvt_status restore_actor(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)state;
    if (acts(CANNOT_RESTORE)) {
        return QVT_DATA_LOSS;
    }
    actor->object = calloc(1, sizeof(bool)); /* whether its data is in the cache */
    return actor->object == NULL ? QVT_NO_MEMORY : QVT_OK;
}

static bool is_warming_up(void)
{
    static _Atomic time_t first_call_s;
    struct timespec now;
    time_t none = 0;
    clock_gettime(CLOCK_MONOTONIC, &now);
    atomic_compare_exchange_strong(&first_call_s, &none, now.tv_sec);
    return now.tv_sec < first_call_s + WARM_UP_S;
}

static qvt_status handle_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)message;
    bool *is_cached = actor->object;

    if (acts(CRASHES)) {
        crash();
    }
    while (acts(HANGS)) {
        sleep(1);
    }

    long number = strtol(actor->actor_id, NULL, 10);
    bool is_one_of_some = number % ONE_ACTOR_IN == 0;
    bool is_report = is_one_of_some && (acts(REPORTS) || acts(SLOW_WITH_REPORTS));
    bool is_slow = acts(SLOW) || (acts(SLOW_WITH_REPORTS) && !is_report) || (acts(COLD) && !*is_cached) ||
                   (acts(WARMS_UP) && is_warming_up());
    if (is_report || is_slow) {
        poll(NULL, 0, is_report ? REPORT_MS : SLOW_MS);
    }
    *is_cached = true;

    bool fails = acts(FAILS) || (acts(FAILS_FOR_SOME) && is_one_of_some) || (acts(FAILS_OFTEN) && number % 5 < 2);
    if (!fails && !is_slow) {
        counts->served++;
    }
    return fails ? QVT_INTERNAL : QVT_OK;
}

/* The actors have no state. */
static qvt_status save_actor(qvt_homed_actor *actor)
{
    (void)actor;
    return QVT_OK;
}

static void end_actor(qvt_homed_actor *actor)
{
    free(actor->object);
}

/* Takes a free port of the loopback interface, and returns it. 0: it failed. */
static uint16_t bind_somewhere(int inbox)
{
    struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof here;
    bool is_bound =
        bind(inbox, (struct sockaddr *)&here, size) == 0 && getsockname(inbox, (struct sockaddr *)&here, &size) == 0;
    return is_bound ? ntohs(here.sin_port) : 0;
}

/* The sender of this demo expects no answer, so it does not repeat a message whose actor has moved. */
static void drop_message(void *data, const qvt_returned_message *message)
{
    (void)data;
    (void)message;
}

static qvt_silo *start_silo(const char *silo_id, const qvt_actor_version offered[2], uint16_t port)
{
    const qvt_homed_type type = {
        offered->actor_type, QVT_WITHOUT_LEASE_STOP, restore_actor, handle_message, save_actor, end_actor};
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    homes.types = &type;
    homes.type_count = 1;
    homes.on_returned = drop_message;

    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = silo_id;
    who.address = "127.0.0.1";
    who.port = port;
    who.versions = offered;
    who.version_count = offered[1].actor_type != NULL ? 2 : 1;
    who.hang_ms = HANG_MS;

    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    client.on_log = log_only_errors;

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.client = &client;
    life.silo = &who;
    life.homes = &homes;
    life.ignores_signals = true; /* SIGTERM ends the process at once, even if its actors hang */

    qvt_silo *silo;
    qvt_error error;
    if (qvt_silo_start(&silo, &life, &error) != QVT_OK) {
        fprintf(stderr, "%s: %s\n", silo_id, error.message);
        return NULL;
    }
    return silo;
}

static void *work(void *silo)
{
    qvt_silo_work(silo);
    qvt_silo_wait(silo, NULL);
    _exit(0);
}

static void post_until_input_ends(qvt_silo *silo, const char *actor_type, int inbox)
{
    struct pollfd sources[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = inbox, .events = POLLIN}};
    while (poll(sources, 2, -1) > 0 && (sources[0].revents == 0 || getchar() != EOF)) {
        char actor_id[32] = "";
        if (sources[0].revents != 0) {
            qvt_silo_stop(silo);
        }
        if (recv(inbox, actor_id, sizeof actor_id - 1, MSG_DONTWAIT) > 0 &&
            qvt_silo_post(silo, actor_type, actor_id, qvt_slice_text("work"), NULL) != QVT_OK) {
            fprintf(stderr, "a message for %s %s was dropped\n", actor_type, actor_id);
        }
    }
}

int main(int argc, char **argv)
{
    while (argc == 7 && fault < FAULTS && strcmp(argv[4], FAULT_NAMES[fault]) != 0) {
        fault++;
    }
    if (argc != 7 || fault == FAULTS) {
        fprintf(stderr, "usage: releases_silo SILO-ID TYPE VERSION FAULT FILE COUNTS-FILE; silo.c lists the faults\n");
        return 2;
    }

    fault_file = argv[5];
    counts = open_counts(argv[6]);
    qvt_actor_version offered[2] = {{.version = argv[3]}, {.version = argv[3]}};
    offered[0].actor_type = strtok(argv[2], ",");
    offered[1].actor_type = strtok(NULL, ",");

    int inbox = socket(AF_INET, SOCK_DGRAM, 0);
    qvt_silo *silo = start_silo(argv[1], offered, bind_somewhere(inbox));
    if (silo == NULL) {
        return 1;
    }

    if (acts(CRASHES_AT_START)) {
        crash();
    }

    for (int i = 0; i < WORKERS; i++) {
        pthread_t worker;
        if (pthread_create(&worker, NULL, work, silo) != 0) {
            return 1;
        }
    }

    post_until_input_ends(silo, offered[0].actor_type, inbox);
    _exit(0); /* without qvt_silo_free, because the workers may hang */
}
