#include "tests/invariants/report.h"

#include <stdio.h>
#include <stdlib.h>

static invariants_on_broken listener;
static void *listener_data;

void invariants_listen(invariants_on_broken on_broken, void *data)
{
    listener = on_broken;
    listener_data = data;
}

void invariants_report(const char *broken)
{
    if (broken == NULL) {
        return;
    }
    if (listener != NULL) {
        listener(listener_data, broken);
        return;
    }

    (void)fflush(stdout);
    fprintf(stderr, "broken invariant: %s\n", broken);
    abort();
}
