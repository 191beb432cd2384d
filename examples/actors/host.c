/* A silo whose actors move. It hosts counters until SIGTERM, and then hands them to the other silos.
 * usage: actors_host SILO-ID VERSION DATABASE [LOCK-FILE]; QVT_ENDPOINTS is where the tracker is. */
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>

#include "callers.h"
#include "counter.h"
#include "qvt/qvt.h"
#include "storage.h"

enum { WORKERS = 4 };

/* *silo must outlive the threads that run the actors, because counters_wake reads it. */
static bool start_silo(qvt_silo **silo, const char *silo_id, const char *version, uint16_t port, const char *lock_file)
{
    qvt_actor_version counters = {.actor_type = counter_type.actor_type, .version = version};
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = silo_id;
    who.address = "127.0.0.1";
    who.port = port;
    who.versions = &counters;
    who.version_count = 1;

    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    homes.types = &counter_type;
    homes.type_count = 1;
    homes.on_returned = callers_return;
    homes.on_slots = counters_wake;
    homes.data = silo;
    homes.lock_file = lock_file;

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.silo = &who;
    life.homes = &homes;

    qvt_error error;
    if (qvt_silo_start(silo, &life, &error) != QVT_OK) {
        fprintf(stderr, "%s: %s\n", silo_id, error.message);
        return false;
    }
    return true;
}

static void *work(void *silo)
{
    qvt_silo_work(silo);
    return NULL;
}

/* Lends threads to the library until the silo has ended. This thread is one of them. */
static void run_actors(qvt_silo *silo)
{
    pthread_t others[WORKERS - 1];
    size_t count = 0;
    while (count < WORKERS - 1 && pthread_create(&others[count], NULL, work, silo) == 0) {
        count++;
    }

    qvt_silo_work(silo);
    while (count > 0) {
        pthread_join(others[--count], NULL);
    }
}

static void print_report(qvt_silo *silo)
{
    qvt_homes_report report = QVT_HOMES_REPORT_INIT;
    if (qvt_silo_read_homes(silo, &report) == QVT_OK) {
        printf("actors: arrived %" PRIu64 ", left %" PRIu64 ", saved %" PRIu64 ", not saved %" PRIu64 "\n",
               report.actors_arrived, report.actors_left, report.actors_saved, report.saves_failed);
    }
}

int main(int argc, char **argv)
{
    if (argc != 4 && argc != 5) {
        fprintf(stderr, "usage: actors_host SILO-ID VERSION DATABASE [LOCK-FILE]\n");
        return 2;
    }

    uint16_t port;
    if (!storage_open(argv[3], argv[1]) || !callers_listen(&port)) {
        return 1;
    }

    qvt_silo *silo;
    if (!start_silo(&silo, argv[1], argv[2], port, argv[4])) {
        return 1;
    }
    callers_serve(silo);
    printf("ready 127.0.0.1:%u\n", port);
    fflush(stdout);

    run_actors(silo);

    callers_serve(NULL);
    print_report(silo);
    qvt_silo_free(silo);
    storage_close();
    return 0;
}
