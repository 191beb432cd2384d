/* The two builds that the guard compares. */
#ifndef QVT_RULES_GUARD_SIDE_H
#define QVT_RULES_GUARD_SIDE_H

#include <stdbool.h>

enum side {
    SIDE_CURRENT, /* the build that served before the rollout */
    SIDE_TARGET,  /* the build that the rollout leads to */
    SIDE_COUNT
};

static inline enum side side_from_is_target(bool is_target)
{
    return is_target ? SIDE_TARGET : SIDE_CURRENT;
}

#endif
