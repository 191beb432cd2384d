/* The advice for a rollout that was stopped because callers gave up. The target may be slow on purpose. */
#ifndef QVT_QVTCTL_ROLLOUT_HANG_ADVICE_H
#define QVT_QVTCTL_ROLLOUT_HANG_ADVICE_H

#include "qvtctl/rollout/show.h"

enum { HANG_ADVICE_MAX = 1280 };

/* Says how the next rollout can tolerate the endpoint. The text is empty unless hangs have stopped the rollout. */
void hang_advice_describe(char out[HANG_ADVICE_MAX], const rollout_message *rollout);

#endif
