/* Which part of some finds a group of callers makes. Where this is used, a smaller part is the greater risk. Any reader
 * can make many finds, so the finds of readers never lower the part that the higher roles alone would give. */
#ifndef QVT_SERVER_CONTROL_CALLERS_FIND_SHARE_H
#define QVT_SERVER_CONTROL_CALLERS_FIND_SHARE_H

#include "server/control/callers/demand.h"

struct find_fraction {
    uint64_t part, whole;
};

/* Start from all zero. */
struct find_share {
    struct find_fraction of_all;
    struct find_fraction without_readers;
};

/* Adds the caller's finds of the last 10 minutes. An idle caller counts as one find. */
void find_share_add(struct find_share *share, const struct demand_caller *caller, bool is_in_group, int64_t wall_us);

/* The same for a part of the caller's finds. `part` is above 0 and at most 1. */
void find_share_add_part(struct find_share *share, const struct demand_caller *caller, double part, bool is_in_group,
                         int64_t wall_us);

/* Rounded up, so it is 0 only if the group has no caller. */
uint32_t find_share_basis_points(const struct find_share *share);

#endif
