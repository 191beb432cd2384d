/* The callers that a text for people names, such as those of a needed build. */
#ifndef QVT_SERVER_CONTROL_CALLERS_NEEDING_CALLERS_H
#define QVT_SERVER_CONTROL_CALLERS_NEEDING_CALLERS_H

#include "server/mirror/rollouts/build_need.h"
#include "server/control/callers/demand.h"

enum { NEEDING_CALLERS_MAX = 20 };

struct needing_caller {
    const struct demand_caller *caller;
    qvt_slice labels; /* those of its query, or one of the label sets for which that query stands (query_walk.h) */
};

/* The first callers, by their queries and then by their names. Start from all zero. They are borrowed as from
 * demand_about. */
struct needing_callers {
    struct needing_caller list[NEEDING_CALLERS_MAX];
    size_t count;
};

/* Adds the caller, unless one that looks the same is listed already. */
void needing_callers_add(struct needing_callers *callers, const struct demand_caller *caller, qvt_slice labels);

/* Writes a text such as `billing and web ask for "Order" 1.0.0`. There is at least one caller. */
void needing_callers_describe(char out[NEED_WHY_MAX], const struct needing_callers *callers);

#endif
