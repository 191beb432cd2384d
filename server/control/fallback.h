/* Finds the calls that rules/fallback.h compares. */
#ifndef QVT_SERVER_CONTROL_FALLBACK_H
#define QVT_SERVER_CONTROL_FALLBACK_H

#include "rules/fallback.h"
#include "server/control/traffic.h"

/* counts: what all trackers have counted for the type in the step that runs. */
struct fallback_type fallback_read_type(const struct traffic *traffic, const rollout_message *rollout,
                                        const rollout_type_message *type, const struct verdict_counts *counts);

#endif
