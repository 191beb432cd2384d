/* Counts the calls whose method the silo names, and keeps each slot's first answer as its vote.
 *
 * The first such call puts a struct method_hooks into the client's counts. The reports know only these hooks, so a
 * program that names no method does not link this code. */
#ifndef QVT_CLIENT_LIB_CORE_METHOD_COUNTS_H
#define QVT_CLIENT_LIB_CORE_METHOD_COUNTS_H

#include "client/lib/core/actor_calls.h"

enum {
    METHOD_NAME_MAX = 120, /* bytes */
    METHOD_PLACES = 64,    /* in one report, for all types together */
    METHOD_VOTES_MAX = 128 /* for one method, in one report */
};

/* As actor_call_add. The call counts without its method if the name is not valid, if all places have busier methods,
 * or if memory is out. No text may be NULL. Any thread. */
void method_counts_add(struct call_counts *counts, const struct actor_call *call);

#endif
