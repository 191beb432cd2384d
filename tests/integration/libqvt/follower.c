/* Says what it hears of the trackers whenever that changes, until it is killed.
 *
 *   cached, asking: finds the actor order-1 with or without the cache, and prints "VERSION fresh" or "VERSION aged"
 *   silo: only keeps the lease of a silo, and prints "registered"
 *
 * usage: follower cached|asking|silo ENDPOINT... */
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"

static void describe(qvt_client *client, char *out, size_t size)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    qvt_find_result *found;
    request.actor_type = "Order";
    request.actor_id = "order-1";
    if (qvt_client_find(&found, client, &request, NULL) == QVT_OK) {
        snprintf(out, size, "%s %s",
                 qvt_find_result_count(found) > 0 ? qvt_find_result_silo(found, 0)->version : "none",
                 qvt_find_result_answer(found)->is_aged ? "aged" : "fresh");
        qvt_find_result_free(found);
    }
}

static void follow(qvt_client *client)
{
    char said[160] = "", now[sizeof said] = "";
    for (;;) {
        describe(client, now, sizeof now);
        if (strcmp(said, now) != 0) {
            puts(strcpy(said, now));
        }
        nanosleep(&(struct timespec){0, 20000000}, NULL);
    }
}

static void keep_lease(qvt_client *client)
{
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    silo.silo_id = silo.address = "follower";
    silo.port = 1;
    silo.lease_ttl_ms = 15000;
    puts(qvt_client_register(client, &silo, NULL) == QVT_OK ? "registered" : "refused");
    pause();
}

int main(int argc, char **argv)
{
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    qvt_client *client;
    if (argc < 3) {
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    options.endpoints = (const char *const *)argv + 2;
    options.endpoint_count = (size_t)argc - 2;
    options.without_cache = strcmp(argv[1], "cached") != 0;
    if (qvt_client_new(&client, &options, NULL) != QVT_OK) {
        return 1;
    }
    (strcmp(argv[1], "silo") == 0 ? keep_lease : follow)(client);
    return 1;
}
