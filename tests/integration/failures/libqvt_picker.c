/* Lends libqvt to a caller of row_libqvt.py. It reads one word from each line of stdin:
 *
 *   an actor's id    prints the port of the silo that the library picks, or 0
 *   "silent"         tells the library that the last silo has not answered */
#include <stdio.h>
#include <string.h>

#include "qvt/qvt.h"

static unsigned pick_port(qvt_client *client, const char *actor_id, uint64_t *incarnation)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Cart";
    request.actor_id = actor_id;

    qvt_find_result *picked;
    if (qvt_client_pick(&picked, client, &request, NULL) != QVT_OK) {
        return 0;
    }

    unsigned port = 0;
    if (qvt_find_result_count(picked) > 0) {
        port = qvt_find_result_silo(picked, 0)->port;
        *incarnation = qvt_find_result_silo(picked, 0)->incarnation;
    }
    qvt_find_result_free(picked);
    return port;
}

int main(void)
{
    qvt_client *client;
    if (qvt_client_new(&client, NULL, NULL) != QVT_OK) {
        return 1;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);

    uint64_t incarnation = 0;
    for (char word[32]; scanf("%31s", word) == 1;) {
        if (strcmp(word, "silent") == 0) {
            qvt_client_note_silence(client, incarnation);
        } else {
            printf("%u\n", pick_port(client, word, &incarnation));
        }
    }

    qvt_client_free(client);
    return 0;
}
