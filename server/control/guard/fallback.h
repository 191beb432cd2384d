/* Finds the calls that rules/guard/fallback.h compares. */
#ifndef QVT_SERVER_CONTROL_GUARD_FALLBACK_H
#define QVT_SERVER_CONTROL_GUARD_FALLBACK_H

#include "rules/guard/fallback.h"
#include "server/control/guard/traffic.h"

/* Returns the newest calls of the fallback and of the target for one type. `counts` and `compared` are the
 * calls that the guard judges: those of the step that runs, and those before it. */
struct fallback_type fallback_read_type(const struct traffic *traffic, const rollout_message *rollout,
                                        const rollout_type_message *type, const struct verdict_counts *counts,
                                        const struct comparison_past *compared);

#endif
