/* Finds the calls that rules/guard/fallback.h compares. */
#ifndef QVT_SERVER_CONTROL_GUARD_FALLBACK_H
#define QVT_SERVER_CONTROL_GUARD_FALLBACK_H

#include "rules/guard/fallback.h"
#include "server/control/guard/traffic.h"

/* Returns the newest calls of the fallback and of the target for one type. counts: what all trackers have
 * counted for the type in the step that runs. */
struct fallback_type fallback_read_type(const struct traffic *traffic, const rollout_message *rollout,
                                        const rollout_type_message *type, const struct verdict_counts *counts);

#endif
