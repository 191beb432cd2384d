/* The time limit for a starting silo, on which proxies, trackers and releases must agree. */
#ifndef QVT_RULES_GUARD_START_H
#define QVT_RULES_GUARD_START_H

#include <stdint.h>

/* After its registration, a silo has this long to pass the check of a proxy. Without a limit, a build that never
 * passes would hold its rollout for ever. */
#define SILO_START_MAX_US INT64_C(300000000)

#endif
