/* How long callers wait while slots move. The silos run in this process, each with four threads. Every save, and every restore
 * from a packet, takes 2 ms. The program plays one scene, and prints a line of NAME=NUMBER words.
 * usage: bench_move_waits PORT refuses|drops|scale-out|leave */
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"
#include "tests/support/returned.h"

enum { SLOTS = 1024, WORKERS = 4, STORAGE_MS = 2, PROBES = 32, ID_BYTES = 24, PATIENCE_S = 300 };
enum { FIREWALL_HOLDERS = 3, FIREWALL_S = 15, FIND_MS = 5000, NOTICED_MS = 100 };

static char endpoint[32];
static sem_t created, arrived;

/* The longest time that a message has waited for each of the first actors. */
static double probe_ms[PROBES];

/* What a caller has met that finds one actor after the other. */
static struct {
    qvt_silo *silo;
    atomic_bool must_stop;
    double longest_ms;
    double total_ms; /* of the waits above NOTICED_MS */
} caller;

static void require(bool is_true, const char *fault)
{
    if (!is_true) {
        fprintf(stderr, "%s\n", fault);
        exit(1);
    }
}

static double now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* --- silos --- */

static qvt_status restore_actor(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor;
    poll(NULL, 0, state != NULL ? STORAGE_MS : 0);
    sem_post(state != NULL ? &arrived : &created);
    return QVT_OK;
}

/* A probe has the time when it was sent. Its context is where its wait is noted. */
static qvt_status handle_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    double *longest_ms = message->context, sent_ms;
    (void)actor;
    if (longest_ms != NULL) {
        memcpy(&sent_ms, message->bytes.data, sizeof sent_ms);
        const double waited_ms = now_ms() - sent_ms;
        *longest_ms = waited_ms > *longest_ms ? waited_ms : *longest_ms;
    }
    return QVT_OK;
}

static qvt_status save_actor(qvt_homed_actor *actor)
{
    poll(NULL, 0, STORAGE_MS);
    return qvt_homed_pack(actor, &(qvt_homed_state){.bytes = qvt_slice_text("state")});
}

static void end_actor(qvt_homed_actor *actor)
{
    (void)actor;
}

static void *work(void *silo)
{
    qvt_silo_work(silo);
    return NULL;
}

static void log_errors(void *data, qvt_log_level level, const char *line)
{
    (void)data;
    require(level != QVT_LOG_ERROR, line);
}

/* peer_port: 0, or a wrong one. */
static qvt_silo *start_silo(uint32_t peer_port)
{
    static const qvt_homed_type type = {"Cart",   QVT_WITHOUT_LEASE_CONTINUE, restore_actor, handle_message, save_actor,
                                        end_actor};
    static const qvt_actor_version version = {.actor_type = "Cart", .version = "1.0.0"};
    static const char *const endpoints[] = {endpoint};
    static unsigned number;
    char id[ID_BYTES];
    qvt_error error;
    qvt_silo *silo;
    pthread_t thread;
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    snprintf(id, sizeof id, "silo-%u", ++number);
    client.endpoints = endpoints, client.endpoint_count = 1, client.on_log = log_errors;
    who.silo_id = id, who.address = "127.0.0.1", who.port = number, who.versions = &version, who.version_count = 1;
    homes.on_returned = ignore_returned;
    homes.types = &type, homes.type_count = 1, homes.peer_port = peer_port;
    life.client = &client, life.silo = &who, life.homes = &homes, life.ignores_signals = true;
    life.deadline_ms = PATIENCE_S * 1000;
    require(qvt_silo_start(&silo, &life, &error) == QVT_OK, error.message);
    for (int i = 0; i < WORKERS; i++) {
        require(pthread_create(&thread, NULL, work, silo) == 0, "no thread");
    }
    return silo;
}

static bool has_settled(qvt_silo *silo, uint32_t slots)
{
    qvt_homes_report report = QVT_HOMES_REPORT_INIT;
    require(qvt_silo_read_homes(silo, &report) == QVT_OK, "no report");
    return report.moving_slots == 0 && report.slots >= slots && report.slots <= slots + 1;
}

static void await_slots(qvt_silo *silo, uint32_t slots)
{
    while (!has_settled(silo, slots)) {
        poll(NULL, 0, 10);
    }
}

/* --- callers --- */

static void post(qvt_silo *silo, unsigned actor, double *longest_ms)
{
    char id[ID_BYTES];
    const double sent_ms = now_ms();
    snprintf(id, sizeof id, "%u", actor);
    require(qvt_silo_post(silo, "Cart", id, qvt_slice_make(&sent_ms, sizeof sent_ms), longest_ms) == QVT_OK,
            "a post failed");
}

/* Each silo gets a message for each actor, and drops it if the actor lives elsewhere. */
static void create_actors(qvt_silo *const *silos, unsigned silo_count, unsigned actors)
{
    for (unsigned actor = 0; actor < actors; actor++) {
        for (unsigned i = 0; i < silo_count; i++) {
            post(silos[i], actor, NULL);
        }
    }
    while (actors-- > 0) {
        sem_wait(&created);
    }
}

/* Whether the actor lives on this silo. Waits while its slot moves. */
static bool find(qvt_silo *silo, unsigned actor)
{
    char id[ID_BYTES];
    qvt_find_request request = {.size = sizeof request, .actor_type = "Cart", .actor_id = id};
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_find_result *found;
    snprintf(id, sizeof id, "%u", actor);
    call.timeout_ms = FIND_MS;
    require(qvt_client_find(&found, qvt_silo_client(silo), &request, &call) == QVT_OK, "a find failed");
    const bool is_here = qvt_find_result_home(found) != NULL && qvt_find_result_home(found)->is_here;
    qvt_find_result_free(found);
    return is_here;
}

static void *find_actors(void *data)
{
    for (unsigned actor = 0; !caller.must_stop; actor++) {
        const double began_ms = now_ms();
        (void)find(caller.silo, actor);
        const double waited_ms = now_ms() - began_ms;
        caller.longest_ms = waited_ms > caller.longest_ms ? waited_ms : caller.longest_ms;
        caller.total_ms += waited_ms > NOTICED_MS ? waited_ms : 0;
        poll(NULL, 0, 1);
    }
    return data;
}

static pthread_t start_caller(qvt_silo *silo)
{
    pthread_t thread;
    caller.silo = silo;
    require(pthread_create(&thread, NULL, find_actors, NULL) == 0, "no thread");
    return thread;
}

static void stop_caller(pthread_t thread)
{
    caller.must_stop = true;
    pthread_join(thread, NULL);
    printf("longest_find_ms=%.1f total_find_ms=%.1f ", caller.longest_ms, caller.total_ms);
}

/* --- scenes --- */

/* A port that refuses connections, or that takes them and says nothing. */
static uint32_t closed_port(bool is_silent)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    require(bind(fd, (struct sockaddr *)&address, size) == 0 &&
                getsockname(fd, (struct sockaddr *)&address, &size) == 0 && (!is_silent || listen(fd, 1) == 0),
            "no port");
    return ntohs(address.sin_port);
}

static void join_behind_firewall(bool is_silent)
{
    qvt_silo *holders[FIREWALL_HOLDERS];
    for (int i = 0; i < FIREWALL_HOLDERS; i++) {
        holders[i] = start_silo(0);
    }
    for (int i = 0; i < FIREWALL_HOLDERS; i++) {
        await_slots(holders[i], SLOTS / FIREWALL_HOLDERS);
    }
    create_actors(holders, FIREWALL_HOLDERS, 10000);
    const pthread_t thread = start_caller(holders[0]);
    (void)start_silo(closed_port(is_silent));
    sleep(FIREWALL_S);
    stop_caller(thread);
}

static void scale_out(void)
{
    qvt_silo *holder = start_silo(0);
    double longest_ms = 0;
    await_slots(holder, SLOTS);
    create_actors(&holder, 1, 40000);
    const pthread_t thread = start_caller(holder);
    const double began_ms = now_ms();
    qvt_silo *target = start_silo(0);
    while (!has_settled(target, SLOTS / 2)) {
        for (unsigned actor = 0; actor < PROBES; actor++) {
            post(holder, actor, &probe_ms[actor]);
        }
        poll(NULL, 0, 10);
    }
    printf("took_ms=%.1f ", now_ms() - began_ms);
    stop_caller(thread);
    for (unsigned actor = 0; actor < PROBES; actor++) {
        longest_ms = find(holder, actor) && probe_ms[actor] > longest_ms ? probe_ms[actor] : longest_ms;
    }
    printf("staying_ms=%.1f ", longest_ms);
}

static void leave(void)
{
    enum { ACTORS = 10000 };
    qvt_silo *holder = start_silo(0), *target = start_silo(0);
    await_slots(holder, SLOTS / 2);
    await_slots(target, SLOTS / 2);
    for (unsigned actor = 0, made = 0; made < ACTORS; actor++) {
        if (find(holder, actor)) {
            post(holder, actor, NULL);
            sem_wait(&created);
            made++;
        }
    }
    const double began_ms = now_ms();
    qvt_silo_stop(holder);
    for (int i = 0; i < ACTORS; i++) {
        sem_wait(&arrived);
    }
    printf("took_ms=%.1f ", now_ms() - began_ms);
}

int main(int argc, char **argv)
{
    require(argc == 3, "usage: bench_move_waits PORT refuses|drops|scale-out|leave");
    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%s", argv[1]);
    sem_init(&created, 0, 0);
    sem_init(&arrived, 0, 0);
    alarm(PATIENCE_S);
    if (strcmp(argv[2], "scale-out") == 0) {
        scale_out();
    } else if (strcmp(argv[2], "leave") == 0) {
        leave();
    } else {
        join_behind_firewall(strcmp(argv[2], "drops") == 0);
    }
    puts("");
    fflush(stdout);
    _Exit(0); /* the silos still run */
}
