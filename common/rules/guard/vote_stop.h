/* Whether a finding of votes stops a step below 100 % now. At 100 %, vote_suspicion.h decides that. Pure. */
#ifndef QVT_RULES_GUARD_VOTE_STOP_H
#define QVT_RULES_GUARD_VOTE_STOP_H

#include "rules/guard/tally.h"
#include "rules/guard/verdict.h"

struct vote_stop_input {
    const struct vote_tally *tally;
    int64_t found_for_us;   /* for how long the tally has had a finding with this verdict */
    int64_t settle_us;      /* within this time, the tracker hears of two reports of each silo */
    bool is_time_over;      /* the step's time is over */
    bool is_fallback_worse; /* rules/guard/fallback.h */
};

/* Returns one of these:
 *
 *   STAYS     nothing stops the step
 *   SUSPECTS  the finding holds the step, until the next reports have come
 *   FINDS     the finding stops the rollout */
enum suspicion_move vote_stop_judge(const struct vote_stop_input *input);

#endif
