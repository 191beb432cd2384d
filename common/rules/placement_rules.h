/* The rules in force for one actor type: its own policy, then the cluster's default, then what is built in. */
#ifndef QVT_RULES_PLACEMENT_RULES_H
#define QVT_RULES_PLACEMENT_RULES_H

#include "rules/placement.h"

#define PLACEMENT_MIN_READY_DEFAULT 2u

/* What one policy says; all zero: nothing. */
struct placement_rules {
    enum proto_compatibility_mode mode; /* UNSPECIFIED: not set */
    enum proto_selector selector;       /* UNSPECIFIED: not set */
    qvt_slice range;                    /* as written, borrowed; empty: not set */
    uint32_t min_ready;
    bool has_min_ready;
    qvt_slice ramp_target; /* as written, borrowed; empty: no ramp */
    uint32_t ramp_basis_points;
    bool has_no_older;
    bool no_older; /* never offer a version below the one that the request names */
};

/* Takes each rule from the type's own policy, or else from the cluster's default. If neither sets it, the rules are
 * STRICT, ALL, min_ready 2, and no_older off. Either policy may be NULL. A policy with a range and without a mode
 * asks for the mode RANGE. Only the range and the ramp may stay unset. Pure. */
struct placement_rules placement_rules_in_force(const struct placement_rules *own,
                                                const struct placement_rules *cluster_default);

#endif
