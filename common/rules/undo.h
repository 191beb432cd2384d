/* Notices that somebody has undone the deployment of a rollout's target, for example with `kubectl rollout undo`. */
#ifndef QVT_RULES_UNDO_H
#define QVT_RULES_UNDO_H

#include "rules/rollout_plan.h"

/* Silos that the current version has gained count as its usual ones after so long, unless the target has lost silos. */
#define UNDO_SETTLED_US INT64_C(120000000)

/* What was seen of one type's living silos. Start from {0}. */
struct undo_memory {
    uint32_t most_target;
    uint32_t usual_current; /* before the target lost silos */
    int64_t usual_us;       /* when the current version last had no more than these */
};

/* Notes the silos of this moment. Returns whether the target has fallen below half of the silos that its share needs,
 * while the current version has gained silos. Call it after each change of the silos. now_us: any monotonic clock. */
bool undo_note(struct undo_memory *memory, const struct rollout_plan_type *type, uint32_t basis_points, int64_t now_us);

#endif
