/* Whether any caller can get the target of a service's rollout. If none can, the target gets no calls, and its silence
 * is no fault. */
#ifndef QVT_SERVER_CONTROL_ROLLOUTS_REACH_H
#define QVT_SERVER_CONTROL_ROLLOUTS_REACH_H

#include "server/mirror/rollouts/rollout.h"
#include "server/control/drains/callers.h"

/* Call it when the evidence has its verdicts. It excuses the silence of types that no known caller can get at the
 * target, and sets `is_unreached` and `lacks_actor_id`. It does so only if a type is silent, or if the rollout is about
 * to end. */
void reach_judge(struct rollout_evidence *evidence, struct callers *callers, const rollout_message *rollout,
                 bool is_ending);

#endif
