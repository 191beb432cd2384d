/* Finds the silos of an actor type again and again, and prints their ids whenever they are others than before.
 * usage: finder ENDPOINT ACTOR-TYPE; until its stdin ends. */
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "qvt/qvt.h"

static int has_ended(void)
{
    struct pollfd input = {.fd = 0, .events = POLLIN};
    return poll(&input, 1, 20) != 0;
}

static void find(qvt_client *client, const char *actor_type, char *out, size_t size)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_find_result *found;
    request.actor_type = actor_type;
    snprintf(out, size, "found");
    if (qvt_client_find(&found, client, &request, NULL) != QVT_OK) {
        return;
    }
    for (size_t i = 0; i < qvt_find_result_count(found); i++) {
        size_t used = strlen(out);
        snprintf(out + used, size - used, " %s", qvt_find_result_silo(found, i)->silo_id);
    }
    qvt_find_result_free(found);
}

int main(int argc, char **argv)
{
    char before[512] = "", now[512];
    const char *endpoints[] = {argc >= 3 ? argv[1] : ""};
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    qvt_client *client;
    options.endpoints = endpoints;
    options.endpoint_count = 1;
    if (argc < 3 || qvt_client_new(&client, &options, NULL) != QVT_OK) {
        return 1;
    }
    while (!has_ended()) {
        find(client, argv[2], now, sizeof now);
        if (strcmp(before, now) != 0) {
            puts(now);
            fflush(stdout);
            strcpy(before, now);
        }
    }
    qvt_client_free(client);
    return 0;
}
