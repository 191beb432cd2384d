#include "rules/undo.h"

/* A deployment may add silos of the current version before it removes those of the target. So a gain is remembered for
 * a while. */
bool undo_note(struct undo_memory *memory, const struct rollout_plan_type *type, uint32_t basis_points, int64_t now_us)
{
    uint32_t target = type->target.living, current = type->current.living;
    if (target < memory->most_target) {
        return (uint64_t)target * 2 < rollout_silos_needed(type, basis_points) && current > memory->usual_current;
    }
    if (target > memory->most_target || current <= memory->usual_current ||
        now_us - memory->usual_us >= UNDO_SETTLED_US) {
        *memory = (struct undo_memory){target, current, now_us};
    }
    return false;
}
