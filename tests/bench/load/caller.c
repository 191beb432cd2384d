/* A caller that picks many actor types, so that its library prepares their routes after each change.
 * For each line of its input, it picks each type once. Then it prints the highest incarnation of a silo in its cache.
 * usage: bench_caller ENDPOINT TYPE... */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "qvt/qvt.h"

static void must(qvt_status status, const char *what)
{
    if (status != QVT_OK) {
        fprintf(stderr, "bench_caller: %s: %s\n", what, qvt_status_name(status));
        exit(1);
    }
}

static void pick(qvt_client *client, const char *actor_type)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = actor_type;

    qvt_find_result *picked;
    must(qvt_client_pick(&picked, client, &request, NULL), "a pick failed");
    qvt_find_result_free(picked);
}

static uint64_t find_highest_incarnation(qvt_client *client, const char *actor_type)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = actor_type;

    qvt_find_result *found;
    must(qvt_client_find(&found, client, &request, NULL), "a find failed");

    uint64_t highest = 0;
    for (size_t i = 0; i < qvt_find_result_count(found); i++) {
        const qvt_found_silo *silo = qvt_find_result_silo(found, i);
        if (silo->incarnation > highest) {
            highest = silo->incarnation;
        }
    }
    qvt_find_result_free(found);
    return highest;
}

int main(int argc, char **argv)
{
    if (argc < 3) {
        fprintf(stderr, "usage: bench_caller ENDPOINT TYPE...\n");
        return 2;
    }

    qvt_client *client;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.endpoints = (const char *const *)&argv[1];
    options.endpoint_count = 1;
    options.cached_types = (const char *const *)&argv[2];
    options.cached_type_count = (size_t)argc - 2;
    must(qvt_client_new(&client, &options, NULL), "no client");

    while (getchar() == '\n') {
        for (int i = 2; i < argc; i++) {
            pick(client, argv[i]);
        }
        printf("%" PRIu64 "\n", find_highest_incarnation(client, argv[argc - 1]));
        fflush(stdout);
    }

    qvt_client_free(client);
    return 0;
}
