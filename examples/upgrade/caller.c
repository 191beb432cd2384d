/* The caller of the upgrade examples. For each call, it finds the silo that has an order, and calls this silo. The silo
 * answers with its version. QVT_ENDPOINTS is where the tracker is.
 *
 *   upgrade_caller --rounds N   calls all orders N times, and prints after each round how many calls each
 *                               version served.
 *   upgrade_caller PAUSE-MS     calls on several threads until its input ends, and prints a line for each call:
 *                               the revision of the cluster that the find showed, the order, and the version.
 *
 * The version is "failed" if no silo served the call. It is "redirected" if one silo refused and another one served. */
#include <arpa/inet.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"

enum { THREADS = 8, ORDERS = 50, ANSWER_TIMEOUT_S = 20 };

static qvt_client *client;
static struct timespec pause_between;
static atomic_bool is_over;

/* Writes the version that served the call, or "refused". False: no answer came. */
static bool call(const qvt_found_silo *silo, const char *order, char version[32])
{
    struct sockaddr_in there = {.sin_family = AF_INET, .sin_port = htons((uint16_t)silo->port)};
    struct timeval patience = {.tv_sec = ANSWER_TIMEOUT_S};
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);

    bool is_sent = inet_pton(AF_INET, silo->address, &there.sin_addr) == 1 &&
                   connect(connection, (struct sockaddr *)&there, sizeof there) == 0 &&
                   send(connection, order, strlen(order), MSG_NOSIGNAL) > 0;
    ssize_t length = 0;
    if (is_sent) {
        length = read(connection, version, 31);
    }
    close(connection);

    if (length <= 0) {
        return false;
    }
    version[length] = '\0';
    return true;
}

/* Calls the silos one after the other, from `first` on, while they refuse. A silo refuses for a moment after its drain
 * was cancelled, because callers hear of that before it does. A call without an answer is not repeated, because it may
 * have had its effect. False: no silo served the order. */
static bool call_any(const qvt_find_result *found, size_t first, const char *order, char version[32])
{
    const size_t count = qvt_find_result_count(found);
    for (size_t refusals = 0; refusals < count; refusals++) {
        if (!call(qvt_find_result_silo(found, (first + refusals) % count), order, version)) {
            return false;
        }
        if (strcmp(version, "refused") == 0) {
            continue;
        }

        if (refusals > 0) {
            snprintf(version, 32, "redirected");
        }
        return true;
    }
    return false;
}

/* Writes the version that served the order, and returns the revision that the find showed. */
static uint64_t serve_order(int number, char version[32])
{
    char order[32];
    snprintf(order, sizeof order, "order-%d", number);
    qvt_find_request find = QVT_FIND_REQUEST_INIT;
    find.actor_type = "OrderActor";
    find.actor_id = order;
    find.caller = "shop";

    qvt_find_result *found = NULL;
    uint64_t revision = 0;
    bool is_served = false;
    if (qvt_client_find(&found, client, &find, NULL) == QVT_OK) {
        revision = qvt_find_result_answer(found)->position.revision;
        is_served = call_any(found, (size_t)number, order, version);
    }

    if (!is_served) {
        snprintf(version, 32, "failed");
    }
    qvt_find_result_free(found);
    return revision;
}

static int compare_versions(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void call_one_round(void)
{
    enum { CALLS = THREADS * ORDERS };
    static char versions[CALLS][32];
    for (int i = 0; i < CALLS; i++) {
        serve_order(i, versions[i]);
    }

    qsort(versions, CALLS, sizeof *versions, compare_versions);
    for (int first = 0, end = 1; end <= CALLS; end++) {
        if (end == CALLS || strcmp(versions[end], versions[first]) != 0) {
            printf("%s: %d calls%s", versions[first], end - first, end < CALLS ? ", " : "\n");
            first = end;
        }
    }
}

static void *keep_calling(void *data)
{
    int first = *(int *)data;
    for (int i = 0; !atomic_load(&is_over); i = (i + 1) % ORDERS) {
        char version[32];
        uint64_t revision = serve_order(first + i, version);
        printf("%" PRIu64 " order-%d %s\n", revision, first + i, version);
        nanosleep(&pause_between, NULL);
    }
    return NULL;
}

static void call_until_input_ends(long pause_ms)
{
    pthread_t threads[THREADS];
    int first[THREADS];
    pause_between.tv_nsec = pause_ms * 1000000;
    for (int i = 0; i < THREADS; i++) {
        first[i] = i * ORDERS;
        if (pthread_create(&threads[i], NULL, keep_calling, &first[i]) != 0) {
            abort();
        }
    }

    while (getchar() != EOF) {}
    atomic_store(&is_over, true);
    for (int i = 0; i < THREADS; i++) {
        pthread_join(threads[i], NULL);
    }
}

int main(int argc, char **argv)
{
    bool has_rounds = argc == 3 && strcmp(argv[1], "--rounds") == 0;
    if (!has_rounds && argc != 2) {
        fprintf(stderr, "usage: upgrade_caller --rounds N | PAUSE-MS\n");
        return 2;
    }

    qvt_error error;
    if (qvt_client_new(&client, NULL, &error) != QVT_OK) {
        fprintf(stderr, "upgrade_caller: %s\n", error.message);
        return 1;
    }

    setvbuf(stdout, NULL, _IOLBF, 0);
    long number = strtol(argv[argc - 1], NULL, 10);
    if (has_rounds) {
        for (long round = 0; round < number; round++) {
            if (round > 0) {
                sleep(1);
            }
            call_one_round();
        }
    } else {
        call_until_input_ends(number);
    }

    qvt_client_free(client);
    return 0;
}
