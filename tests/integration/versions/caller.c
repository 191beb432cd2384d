/* A caller that is no silo. It prints the answer to each call in a line. calls.h lists its options. */
#include <stdio.h>

#include "calls.h"
#include "options.h"

int main(int argc, char **argv)
{
    (void)argc;
    options_init(argv);
    setvbuf(stdout, NULL, _IOLBF, 0);

    qvt_client *client;
    if (qvt_client_new(&client, NULL, NULL) != QVT_OK) {
        return 1;
    }

    for (enum turn turn; (turn = calls_wait_for_turn()) != TURN_END;) {
        if (turn == TURN_CALL) {
            const struct answer answer = calls_make(client, false);
            puts(answer.text);
        }
    }
    qvt_client_free(client);
    return 0;
}
