/* Lends libqvt to a caller of libqvt_callers.py. It reads two words from each line of stdin:
 *
 *   TYPE ACTOR            prints "ID PORT INCARNATION" of the silo that the library picks, or an empty line
 *   silent INCARNATION    tells the library that this silo has not answered */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "qvt/qvt.h"

static void print_pick(qvt_client *client, const char *actor_type, const char *actor_id)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = actor_type;
    request.version = "1.0.0";
    request.actor_id = actor_id;

    qvt_find_result *picked = NULL;
    if (qvt_client_pick(&picked, client, &request, NULL) == QVT_OK && qvt_find_result_count(picked) > 0) {
        const qvt_found_silo *silo = qvt_find_result_silo(picked, 0);
        printf("%s %u %" PRIu64, silo->silo_id, (unsigned)silo->port, silo->incarnation);
    }

    printf("\n");
    qvt_find_result_free(picked);
}

int main(void)
{
    qvt_client *client;
    if (qvt_client_new(&client, NULL, NULL) != QVT_OK) {
        return 1;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);

    for (char first[32], second[32]; scanf("%31s %31s", first, second) == 2;) {
        if (strcmp(first, "silent") == 0) {
            qvt_client_note_silence(client, strtoull(second, NULL, 10));
        } else {
            print_pick(client, first, second);
        }
    }

    qvt_client_free(client);
    return 0;
}
