/* The queries and callers that a demand holds, and their windows. Private to the files demand*.c. */
#ifndef QVT_SERVER_CONTROL_CALLERS_DEMAND_TABLE_H
#define QVT_SERVER_CONTROL_CALLERS_DEMAND_TABLE_H

#include "base/minmax.h"
#include "server/control/callers/demand.h"

/* The number of the window at this time. */
static inline int64_t demand_window(int64_t wall_us)
{
    return wall_us / DEMAND_WINDOW_US;
}

/* Whether the window is one of the last 10 minutes. */
static inline bool demand_is_recent(int64_t window, int64_t wall_us)
{
    return window > demand_window(wall_us) - DEMAND_WINDOWS;
}

/* The newest window in which some tracker has counted a find of the caller. */
static inline int64_t demand_found_window(const struct demand_caller *caller)
{
    return later_of(caller->window, caller->others_window);
}

/* The newest window in which some tracker may have heard from the caller. */
static inline int64_t demand_newest_window(const struct demand_caller *caller)
{
    return later_of(demand_found_window(caller), later_of(caller->idle_window, caller->restored_window));
}

/* As demand_finds, but only what this tracker counted. */
uint64_t demand_own_finds(const struct demand_caller *caller, int64_t wall_us);

bool demand_asker_equal(const struct demand_asker *one, const struct demand_asker *other);
uint64_t demand_asker_hash(const struct demand_asker *who, uint64_t seed);

/* NULL: the type has no rest. */
const struct asked_query *demand_find_rest(const struct demand_type *type);

/* Finds the query, or adds it. A query that exceeds the quota keeps only the keys of its labels, or else becomes the
 * rest of its type. All types that no silo has share one rest. NULL: even that exceeds the quota, or out of memory. If
 * it gets no caller, the next sweep removes it. */
struct asked_query *demand_keep_query_or_rest(struct demand *demand, const struct mirror *mirror,
                                              const struct demand_query *query, qvt_slice caller);

/* Finds the caller, or adds it. If its name exceeds the quota, it keeps only its build. Without that, the old silos
 * of a large cluster would look like outside callers, and keep their own build alive. NULL: out of memory. */
struct demand_caller *demand_keep_caller(struct demand *demand, struct asked_query *asked_query,
                                         struct demand_asker who);

/* Forgets the callers, queries and types that had no find after this window. The finds that builds remember stay. */
void demand_forget_until(struct demand *demand, int64_t last);

/* Forgets who asked nothing for 10 minutes, if this is the first call in the window. */
void demand_begin_window(struct demand *demand, int64_t window);

#endif
