/* A program with a habit that libqvt must live with. It registers a silo, and exits with 0 if all went well.
 *
 *   forks: it then forks a worker, which calls exit() and nothing else
 *   fills-pool: all threads of libuv's pool are busy with its own work meanwhile
 *
 * usage: host forks|fills-pool ENDPOINT... */
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <uv.h>

#include "qvt/qvt.h"

enum { POOL_THREADS = 4 };

static void work_for_ever(uv_work_t *work)
{
    (void)work;
    pause();
}

static bool fill_pool(void)
{
    static uv_work_t works[POOL_THREADS];
    for (size_t i = 0; i < POOL_THREADS; i++) {
        if (uv_queue_work(uv_default_loop(), &works[i], work_for_ever, NULL) != 0) {
            return false;
        }
    }
    return true;
}

static bool run_worker(void)
{
    int status;
    const pid_t worker = fork();
    if (worker == 0) {
        exit(0);
    }
    return worker > 0 && waitpid(worker, &status, 0) == worker && status == 0;
}

int main(int argc, char **argv)
{
    if (argc < 3) {
        return 2;
    }
    const bool forks = strcmp(argv[1], "forks") == 0;
    if (!forks && !fill_pool()) {
        return 2;
    }

    qvt_client *client;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.endpoints = (const char *const *)argv + 2;
    options.endpoint_count = (size_t)argc - 2;
    if (qvt_client_new(&client, &options, NULL) != QVT_OK) {
        return 2;
    }

    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    silo.silo_id = argv[1];
    silo.address = argv[1];
    silo.port = 1;
    const bool is_well = qvt_client_register(client, &silo, NULL) == QVT_OK && (!forks || run_worker());
    qvt_client_free(client);

    /* exit() would wait for the threads of the pool. */
    _exit(is_well ? 0 : 1);
}
