/* The actions of ControlRollout that are previews. */
#ifndef QVT_SERVER_PROPOSE_ROLLOUTS_ROLLOUT_ACTION_H
#define QVT_SERVER_PROPOSE_ROLLOUTS_ROLLOUT_ACTION_H

#include "quark/version/v1/version_tracker.fields.h"

/* Returns the action that a preview stands for. Any other action stands for itself. */
static inline int rollout_real_action(int action)
{
    switch (action) {
    case ROLLOUT_ACTION_PREVIEW_ROLLBACK: return ROLLOUT_ACTION_ROLL_BACK;
    case ROLLOUT_ACTION_PREVIEW_ADVANCE: return ROLLOUT_ACTION_ADVANCE;
    case ROLLOUT_ACTION_PREVIEW_FREEZE: return ROLLOUT_ACTION_FREEZE;
    default: return action;
    }
}

#endif
