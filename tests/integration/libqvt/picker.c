/* Picks the silos for each actor id on stdin, and prints their ids. The id `-` stands for none. If the result has a home,
 * the line ends with `home`.
 * The word `!INCARNATION` notes a silence instead.
 * usage: picker ENDPOINT ACTOR-TYPE VERSION cached|uncached|linearizable|explained */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "qvt/qvt.h"

static void pick(qvt_client *client, const qvt_find_request *request)
{
    qvt_find_result *result;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.timeout_ms = 60000;
    const qvt_status status = qvt_client_pick(&result, client, request, &call);
    if (status != QVT_OK) {
        puts(qvt_status_name(status));
        return;
    }

    for (size_t i = 0; i < qvt_find_result_count(result); i++) {
        printf("%s ", qvt_find_result_silo(result, i)->silo_id);
    }
    puts(qvt_find_result_home(result) != NULL ? "home" : "");
    qvt_find_result_free(result);
}

int main(int argc, char **argv)
{
    if (argc != 5) {
        return 2;
    }

    qvt_client *client;
    const char *endpoints[] = {argv[1]};
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.endpoints = endpoints;
    options.endpoint_count = 1;
    options.without_cache = strcmp(argv[4], "uncached") == 0;
    if (qvt_client_new(&client, &options, NULL) != QVT_OK) {
        return 1;
    }

    char id[256];
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = argv[2];
    request.version = argv[3];
    request.linearizable = strcmp(argv[4], "linearizable") == 0;
    request.explain = strcmp(argv[4], "explained") == 0;

    setvbuf(stdout, NULL, _IOLBF, 0);
    while (scanf("%255s", id) == 1) {
        if (id[0] == '!') {
            qvt_client_note_silence(client, strtoull(id + 1, NULL, 10));
            continue;
        }
        request.actor_id = strcmp(id, "-") == 0 ? NULL : id;
        pick(client, &request);
    }

    qvt_client_free(client);
    return 0;
}
