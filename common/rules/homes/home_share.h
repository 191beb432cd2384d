/* Which slots of a type with homes make up the share of a rollout, an overflow or a build. Pure.
 *
 * A share is a number of slots. Slots that its version or build has keep their place in it. Next come the slots that
 * must move anyway. The rollout's own order (rules/rollouts/rollout.h) fills the rest. */
#ifndef QVT_RULES_HOMES_HOME_SHARE_H
#define QVT_RULES_HOMES_HOME_SHARE_H

#include "rules/homes/home_plan.h"

/* Sets the rank that each slot wants: that of its share, or HOME_CURRENT. */
void home_share_choose(const struct home_plan_input *input, const struct home_slot slots[HOME_SLOTS],
                       enum home_rank wanted[HOME_SLOTS]);

#endif
