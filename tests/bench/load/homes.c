/* Silos in one process, whose actors have 4 KiB of state and no storage. It answers each order on its input with a line of
 * NAME=NUMBER words. An order is a word and a number; see `orders`.
 * usage: bench_homes PORT */
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"
#include "tests/support/returned.h"

enum { SILOS_MAX = 256, SLOTS = 1024, STATE_BYTES = 4096, IDS = 10000, ID_BYTES = 24, PATIENCE_S = 300 };

static const char *endpoint;
static qvt_silo *silos[SILOS_MAX];
static pthread_t workers[SILOS_MAX];
static unsigned oldest, next; /* the silos between them run */
static sem_t created, arrived;

static void require(bool is_true, const char *fault)
{
    if (!is_true) {
        fprintf(stderr, "%s\n", fault);
        exit(1);
    }
}

static double thread_seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static qvt_status restore_actor(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    actor->object = calloc(1, STATE_BYTES);
    require(actor->object != NULL && (state == NULL || state->bytes.len == STATE_BYTES), "an actor cannot start");
    if (state != NULL) {
        memcpy(actor->object, state->bytes.data, STATE_BYTES);
    }
    sem_post(state != NULL ? &arrived : &created);
    return QVT_OK;
}

static qvt_status ignore_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor;
    (void)message;
    return QVT_OK;
}

static qvt_status save_actor(qvt_homed_actor *actor)
{
    return qvt_homed_pack(actor, &(qvt_homed_state){.bytes = {actor->object, STATE_BYTES}});
}

static void end_actor(qvt_homed_actor *actor)
{
    free(actor->object);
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

static void start_silo(unsigned number)
{
    static const qvt_homed_type type = {"Cart",   QVT_WITHOUT_LEASE_CONTINUE, restore_actor, ignore_message, save_actor,
                                        end_actor};
    static const qvt_actor_version version = {.actor_type = "Cart", .version = "1.0.0"};
    char id[ID_BYTES];
    qvt_error error;
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    require(number < SILOS_MAX, "too many silos");
    snprintf(id, sizeof id, "silo-%u", number);
    client.endpoints = &endpoint, client.endpoint_count = 1, client.on_log = log_errors;
    who.silo_id = id, who.address = "127.0.0.1", who.port = number + 1, who.versions = &version, who.version_count = 1;
    homes.on_returned = ignore_returned;
    homes.types = &type, homes.type_count = 1;
    life.client = &client, life.silo = &who, life.homes = &homes, life.ignores_signals = true;
    require(qvt_silo_start(&silos[number], &life, &error) == QVT_OK, error.message);
    require(pthread_create(&workers[number], NULL, work, silos[number]) == 0, "no thread");
}

static qvt_homes_report report_of(unsigned number)
{
    qvt_homes_report report = QVT_HOMES_REPORT_INIT;
    require(qvt_silo_read_homes(silos[number], &report) == QVT_OK, "no report");
    return report;
}

static bool are_slots_even(void)
{
    unsigned slots = 0;
    for (unsigned i = oldest; i < next; i++) {
        qvt_homes_report report = report_of(i);
        if (report.moving_slots > 0 || report.slots < SLOTS / (next - oldest)) {
            return false;
        }
        slots += report.slots;
    }
    return slots == SLOTS;
}

static void add_silos(unsigned count)
{
    while (count-- > 0) {
        start_silo(next++);
    }
    while (!are_slots_even()) {
        poll(NULL, 0, 10);
    }
}

static void stop_oldest_silos(unsigned count)
{
    for (; count > 0; count--, oldest++) {
        qvt_silo_stop(silos[oldest]);
        pthread_join(workers[oldest], NULL);
        qvt_silo_free(silos[oldest]);
    }
}

static qvt_home find_home(const char *actor_id)
{
    qvt_find_request find = {.size = sizeof find, .actor_type = "Cart", .actor_id = actor_id};
    qvt_find_result *found;
    require(qvt_client_find(&found, qvt_silo_client(silos[oldest]), &find, NULL) == QVT_OK, "a find failed");
    require(qvt_find_result_home(found) != NULL, "a find has no home");
    qvt_home home = *qvt_find_result_home(found);
    qvt_find_result_free(found);
    return home;
}

/* Starts actors on the oldest silo, and prints the number in the id of the first one. */
static void create_actors(unsigned count, bool in_one_slot)
{
    static unsigned number;
    char id[ID_BYTES];
    for (unsigned made = 0, slot = 0; made < count; number++) {
        snprintf(id, sizeof id, "cart-%u", number);
        qvt_home home = find_home(id);
        if (!home.is_here || (in_one_slot && made > 0 && home.slot != slot)) {
            continue;
        }
        require(qvt_silo_post(silos[oldest], "Cart", id, qvt_slice_text("hello"), NULL) == QVT_OK, "a post failed");
        sem_wait(&created);
        if (made++ == 0) {
            slot = home.slot;
            printf("first=%u ", number);
        }
    }
}

static void fill_silo(unsigned count)
{
    create_actors(count, false);
}

static void fill_slot(unsigned count)
{
    create_actors(count, true);
}

static void await_arrivals(unsigned count)
{
    while (count-- > 0) {
        sem_wait(&arrived);
    }
}

static void measure_finds(unsigned count)
{
    static char ids[IDS][ID_BYTES];
    qvt_client *client = qvt_silo_client(silos[oldest]);
    qvt_find_request find = {.size = sizeof find, .actor_type = "Cart", .version = "1.0.0"};
    qvt_find_result *found;
    for (unsigned i = 0; i < IDS; i++) {
        snprintf(ids[i], sizeof ids[i], "cart-%u", i);
    }
    for (int with_id = 0; with_id <= 1; with_id++) {
        double began = thread_seconds();
        for (unsigned i = 0; i < count; i++) {
            find.actor_id = with_id ? ids[i % IDS] : NULL;
            require(qvt_client_find(&found, client, &find, NULL) == QVT_OK, "a find failed");
            require(qvt_find_result_count(found) == (with_id ? 1 : next - oldest), "a find has a wrong answer");
            qvt_find_result_free(found);
        }
        printf("%s=%.2f ", with_id ? "home_ns" : "find_ns", (thread_seconds() - began) * 1e9 / count);
    }
}

static const struct {
    const char *word;
    void (*obey)(unsigned count);
} orders[] = {
    {"add", add_silos},       {"stop", stop_oldest_silos}, {"fill-silo", fill_silo},
    {"fill-slot", fill_slot}, {"await", await_arrivals},   {"find", measure_finds},
};

int main(int argc, char **argv)
{
    static char address[32];
    char word[16];
    unsigned count;
    require(argc == 2, "usage: bench_homes PORT");
    snprintf(address, sizeof address, "127.0.0.1:%s", argv[1]);
    endpoint = address;
    sem_init(&created, 0, 0);
    sem_init(&arrived, 0, 0);
    while (scanf("%15s %u", word, &count) == 2) {
        size_t i = 0;
        while (strcmp(word, orders[i].word) != 0) {
            require(++i < sizeof orders / sizeof orders[0], "no such order");
        }
        alarm(PATIENCE_S);
        orders[i].obey(count);
        puts("done=1");
        fflush(stdout);
    }
    return 0;
}
