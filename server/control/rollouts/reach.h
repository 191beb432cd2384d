/* Whether any caller can get the target of a service's rollout. If none can, the target gets no calls, and its silence
 * is no fault. If one does get it, the target must answer. */
#ifndef QVT_SERVER_CONTROL_ROLLOUTS_REACH_H
#define QVT_SERVER_CONTROL_ROLLOUTS_REACH_H

#include "server/mirror/rollouts/rollout.h"
#include "server/control/drains/callers.h"

/* Call it when the evidence has its verdicts. It excuses the silence of types that no known caller can get at the
 * target, and sets `is_unreached` and `lacks_actor_id`. It does so only if a type is silent, or if the rollout is about
 * to end. */
void reach_judge(struct rollout_evidence *evidence, struct callers *callers, const rollout_message *rollout,
                 bool is_ending);

/* Call it after reach_judge, when the time of the last step is over. At 100 %, each find leads to the target. So if the
 * target has never answered, this marks the types as silent that callers have asked for, however few calls they make.
 * That protects callers which do not complain, such as curl. The step began step_age_us ago. */
void reach_await_first_answer(struct rollout_evidence *evidence, struct callers *callers,
                              const rollout_message *rollout, int64_t step_age_us);

#endif
