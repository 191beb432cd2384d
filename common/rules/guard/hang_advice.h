/* The advice for a rollout that was stopped because callers gave up. The target may be slow on purpose. Pure. */
#ifndef QVT_RULES_GUARD_HANG_ADVICE_H
#define QVT_RULES_GUARD_HANG_ADVICE_H

#include "rules/guard/finding.h"

enum { HANG_ADVICE_MAX = 1280 };

/* Says how the next rollout can tolerate the endpoint. The text is empty unless hangs have stopped the rollout, or if
 * memory has run out. The advised command gets `cluster` and `more_flags` as in base/advice.h. */
void hang_advice_describe(char out[HANG_ADVICE_MAX], const rollout_message *rollout, const char *cluster,
                          const char *more_flags);

#endif
