/* Silos in one process, whose calls take a millisecond. It answers each order on its input with a line of NAME=NUMBER words.
 * An order is a word and a number; see `orders`.
 * usage: bench_balance PORT */
#include <math.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "qvt/qvt.h"
#include "tests/support/returned.h"

enum { SILOS_MAX = 128, WORKERS = 2, ACTORS = 100000, SLOTS = 1024, ID_BYTES = 24, BURST_MS = 10 };
#define ZIPF_EXPONENT 0.8

static const char *endpoint;
static qvt_silo *silos[SILOS_MAX];
static pthread_t workers[SILOS_MAX][WORKERS];
static unsigned oldest, next; /* the silos between them run */
static atomic_uint moves;
static double sums[ACTORS]; /* of the chances of all actors up to this one */

static void require(bool is_true, const char *fault)
{
    if (!is_true) {
        fprintf(stderr, "%s\n", fault);
        exit(1);
    }
}

static qvt_status restore_actor(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor;
    (void)state;
    return QVT_OK;
}

static qvt_status handle_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor;
    (void)message;
    poll(NULL, 0, 1);
    return QVT_OK;
}

static qvt_status save_actor(qvt_homed_actor *actor)
{
    (void)actor;
    return QVT_OK;
}

static void end_actor(qvt_homed_actor *actor)
{
    (void)actor;
}

static void count_move(void *data, const qvt_move *move)
{
    (void)data;
    moves += move->step == QVT_MOVE_LEFT;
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

/* A silo's port is its index plus one. */
static void start_silo(unsigned major)
{
    static const qvt_homed_type type = {"Cart",   QVT_WITHOUT_LEASE_CONTINUE, restore_actor, handle_message, save_actor,
                                        end_actor};
    char id[ID_BYTES], text[ID_BYTES];
    const qvt_actor_version version = {.actor_type = "Cart", .version = text};
    qvt_error error;
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    require(next < SILOS_MAX, "too many silos");
    snprintf(id, sizeof id, "silo-%u", next);
    snprintf(text, sizeof text, "%u.0.0", major);
    client.endpoints = &endpoint, client.endpoint_count = 1, client.on_log = log_errors;
    who.silo_id = id, who.address = "127.0.0.1", who.port = next + 1, who.versions = &version, who.version_count = 1;
    homes.on_returned = ignore_returned;
    homes.types = &type, homes.type_count = 1, homes.on_move = count_move;
    life.client = &client, life.silo = &who, life.homes = &homes, life.ignores_signals = true;
    require(qvt_silo_start(&silos[next], &life, &error) == QVT_OK, error.message);
    for (unsigned i = 0; i < WORKERS; i++) {
        require(pthread_create(&workers[next][i], NULL, work, silos[next]) == 0, "no thread");
    }
    next++;
}

static void stop_oldest_silos(unsigned count)
{
    for (; count > 0; count--, oldest++) {
        qvt_silo_stop(silos[oldest]);
        for (unsigned i = 0; i < WORKERS; i++) {
            pthread_join(workers[oldest][i], NULL);
        }
        qvt_silo_free(silos[oldest]);
    }
}

/* The index of the actor's silo, or SILOS_MAX if it has none now. */
static unsigned find_holder(unsigned actor, char id[ID_BYTES], unsigned *slot)
{
    const qvt_find_request find = {.size = sizeof find, .actor_type = "Cart", .actor_id = id};
    qvt_find_result *found;
    snprintf(id, ID_BYTES, "cart-%u", actor);
    if (qvt_client_find(&found, qvt_silo_client(silos[oldest]), &find, NULL) != QVT_OK) {
        return SILOS_MAX;
    }
    const unsigned holder = qvt_find_result_count(found) == 1 ? qvt_find_result_silo(found, 0)->port - 1 : SILOS_MAX;
    *slot = qvt_find_result_home(found)->slot;
    qvt_find_result_free(found);
    return holder;
}

static unsigned draw_actor(void)
{
    const double drawn = sums[ACTORS - 1] * rand() / RAND_MAX;
    unsigned low = 0, high = ACTORS - 1;
    while (low < high) {
        const unsigned middle = (low + high) / 2;
        low = sums[middle] < drawn ? middle + 1 : low;
        high = sums[middle] < drawn ? high : middle;
    }
    return low;
}

static void *send_calls(void *calls_per_s)
{
    char id[ID_BYTES];
    unsigned slot;
    while (poll(NULL, 0, BURST_MS) <= 0) {
        for (unsigned i = 0; i < *(const unsigned *)calls_per_s * BURST_MS / 1000; i++) {
            const unsigned holder = find_holder(draw_actor(), id, &slot);
            if (holder < SILOS_MAX) {
                (void)!qvt_silo_post(silos[holder], "Cart", id, qvt_slice_text("hello"), NULL);
            }
        }
    }
    return NULL;
}

/* No silo may start or stop afterwards. */
static void begin_calls(unsigned calls_per_s)
{
    static unsigned rate;
    pthread_t sender;
    rate = calls_per_s;
    require(pthread_create(&sender, NULL, send_calls, &rate) == 0, "no thread");
}

/* Prints how many calls the busiest silo and the busiest slot can expect, against the mean silo. */
static void print_busiest(unsigned unused)
{
    double of_silos[SILOS_MAX + 1] = {0}, of_slots[SLOTS] = {0}, silo_most = 0, slot_most = 0;
    char id[ID_BYTES];
    (void)unused;
    for (unsigned actor = 0, slot = 0; actor < ACTORS; actor++) {
        const double share = (sums[actor] - (actor > 0 ? sums[actor - 1] : 0)) / sums[ACTORS - 1] * (next - oldest);
        silo_most = fmax(silo_most, of_silos[find_holder(actor, id, &slot)] += share);
        slot_most = fmax(slot_most, of_slots[slot] += share);
    }
    printf("silo=%.3f slot=%.3f ", silo_most, slot_most);
}

static void pause_ms(unsigned ms)
{
    poll(NULL, 0, (int)ms);
}

static const struct {
    const char *word;
    void (*obey)(unsigned number);
} orders[] = {
    {"start", start_silo},      {"stop", stop_oldest_silos}, {"call", begin_calls},
    {"busiest", print_busiest}, {"pause", pause_ms},
};

int main(int argc, char **argv)
{
    static char address[32];
    char word[16];
    unsigned number;
    require(argc == 2, "usage: bench_balance PORT");
    snprintf(address, sizeof address, "127.0.0.1:%s", argv[1]);
    endpoint = address;
    for (unsigned i = 0; i < ACTORS; i++) {
        sums[i] = (i > 0 ? sums[i - 1] : 0) + pow(i + 1, -ZIPF_EXPONENT);
    }
    while (scanf("%15s %u", word, &number) == 2) {
        size_t i = 0;
        while (strcmp(word, orders[i].word) != 0) {
            require(++i < sizeof orders / sizeof orders[0], "no such order");
        }
        orders[i].obey(number);
        printf("moves=%u\n", moves);
        fflush(stdout);
    }
    _Exit(0);
}
