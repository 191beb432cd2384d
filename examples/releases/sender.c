/* The load of the demo of bad releases. It goes through the actors in turn, finds the home of each, and sends it a
 * datagram. It waits for no answer, so a silo that hangs does not take the load from the others.
 * usage: releases_sender TYPE ACTORS PAUSE-MS COUNTS-FILE; QVT_ENDPOINTS is where the tracker is.
 * It sends until its input ends. */
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "counts.h"
#include "log.h"
#include "qvt/qvt.h"

/* The sender wakes up at most so often, and then sends all messages that are due. That saves processor time. */
enum { WAKE_EVERY_MS = 50 };

static struct counts *counts;

/* If the actor has no home now, the message is dropped. */
static void send_message(qvt_client *client, int outbox, const char *actor_type, const char *actor_id)
{
    qvt_find_request find = QVT_FIND_REQUEST_INIT;
    find.actor_type = actor_type;
    find.actor_id = actor_id;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.fail_fast = true; /* do not wait for an actor that moves */

    qvt_find_result *found;
    if (qvt_client_find(&found, client, &find, &call) != QVT_OK) {
        return;
    }

    if (qvt_find_result_count(found) > 0) {
        const qvt_found_silo *silo = qvt_find_result_silo(found, 0);
        struct sockaddr_in there = {.sin_family = AF_INET, .sin_port = htons((uint16_t)silo->port)};
        if (inet_pton(AF_INET, silo->address, &there.sin_addr) == 1) {
            counts->sent++;
            sendto(outbox, actor_id, strlen(actor_id), 0, (struct sockaddr *)&there, sizeof there);
        }
    }
    qvt_find_result_free(found);
}

int main(int argc, char **argv)
{
    long actors = 0;
    int pause_ms = 0;
    if (argc == 5) {
        actors = strtol(argv[2], NULL, 10);
        pause_ms = (int)strtol(argv[3], NULL, 10);
    }
    if (actors <= 0 || pause_ms <= 0) {
        fprintf(stderr, "usage: releases_sender TYPE ACTORS PAUSE-MS COUNTS-FILE\n");
        return 2;
    }

    qvt_client *client;
    qvt_error error;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.on_log = log_only_errors;
    if (qvt_client_new(&client, &options, &error) != QVT_OK) {
        fprintf(stderr, "releases_sender: %s\n", error.message);
        return 1;
    }

    counts = open_counts(argv[4]);
    int outbox = socket(AF_INET, SOCK_DGRAM, 0);
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    int at_once = pause_ms < WAKE_EVERY_MS ? WAKE_EVERY_MS / pause_ms : 1;
    for (long actor = 0; poll(&input, 1, at_once * pause_ms) <= 0 || getchar() != EOF;) {
        for (int i = 0; i < at_once; i++) {
            char actor_id[32];
            snprintf(actor_id, sizeof actor_id, "%ld", actor);
            send_message(client, outbox, argv[1], actor_id);
            actor = (actor + 1) % actors;
        }
    }

    qvt_client_free(client);
    return 0;
}
