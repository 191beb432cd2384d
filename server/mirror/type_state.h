/* Computes the size of an actor type from its silos, and the overflow if its current version has too few of them. */
#ifndef QVT_SERVER_MIRROR_TYPE_STATE_H
#define QVT_SERVER_MIRROR_TYPE_STATE_H

#include "server/mirror/version_facts.h"

/* Says which versions may take an overflow. Borrowed until the next apply. */
struct type_helpers {
    const struct registry *registry;
    const struct registry_type_state *state;
    struct version_schema schema; /* of the current version */
    qvt_slice left;               /* the version that the last rollout left behind; it may be a higher one */
};

/* The type must have a current version. */
struct type_helpers type_helpers_of(const struct registry *registry, const struct registry_type_state *state);

/* A registry_version_filter. */
bool type_may_help(const void *type_helpers, const struct semver *version);

struct type_shares {
    uint32_t size;
    qvt_slice overflow_version; /* borrowed until the next apply; empty: there is no overflow */
    uint32_t overflow_basis_points;
};

/* There is no overflow if the type is in an open rollout, or if may_overflow is false. */
struct type_shares type_shares_make(const struct registry *registry, const struct registry_type_state *state,
                                    bool may_overflow);

/* Whether the shares differ from those in the state's record. */
bool type_shares_are_news(const struct type_shares *shares, const struct registry_type_state *state);

/* The silos of the current version, beside what its share of the actors needs. */
struct type_need {
    uint32_t offered;
    uint32_t needed;
    bool is_short;
};

/* The type must have a current version. */
struct type_need type_need_of_current(const struct registry *registry, const struct registry_type_state *state);

#endif
