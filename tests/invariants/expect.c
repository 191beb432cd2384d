#include "tests/invariants/expect.h"

#include <stdio.h>

static const char *first_broken;

static void keep_first(void *data, const char *invariant)
{
    (void)data;
    if (first_broken == NULL) {
        first_broken = invariant;
    }
}

void invariants_collect(void)
{
    first_broken = NULL;
    invariants_listen(keep_first, NULL);
}

const char *invariants_take_first(void)
{
    static char name[16];
    if (first_broken == NULL) {
        return "none";
    }

    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(first_broken, ":"), first_broken);
    first_broken = NULL;
    return name;
}
