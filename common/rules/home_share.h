/* Which slots of a type with homes make up the share of a rollout or an overflow. Pure.
 *
 * The share is a number of slots. Slots that the target version has keep their place in it. Next come the slots of silos
 * that leave, because they must move anyway. The rollout's own order (rules/rollout.h) fills the rest. */
#ifndef QVT_RULES_HOME_SHARE_H
#define QVT_RULES_HOME_SHARE_H

#include "rules/home_plan.h"

void home_share_choose(const struct home_scene *scene, const struct home_slot slots[HOME_SLOTS],
                       bool wants_target[HOME_SLOTS]);

#endif
