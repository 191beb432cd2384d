#include "client/lib/cache/own_calls.h"

#include <stdatomic.h>
#include <stdlib.h>

struct own_calls {
    atomic_uint references; /* the silo's, and one for each open call */
    atomic_bool has_begun;  /* a call has begun since the last poll */
};

struct own_calls *own_calls_new(void)
{
    struct own_calls *calls = malloc(sizeof *calls);
    if (calls != NULL) {
        atomic_init(&calls->references, 1);
        atomic_init(&calls->has_begun, false);
    }
    return calls;
}

struct own_calls *own_calls_begin(struct own_calls *calls)
{
    if (calls != NULL) {
        atomic_fetch_add(&calls->references, 1);
        atomic_store(&calls->has_begun, true);
    }
    return calls;
}

void own_calls_unref(struct own_calls *calls)
{
    if (calls != NULL && atomic_fetch_sub(&calls->references, 1) == 1) {
        free(calls);
    }
}

bool own_calls_are_open(const struct own_calls *calls)
{
    return atomic_load(&calls->references) > 1;
}

bool own_calls_poll(struct own_calls *calls)
{
    return atomic_exchange(&calls->has_begun, false) || own_calls_are_open(calls);
}
