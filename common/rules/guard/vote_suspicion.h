/* What the votes of proxies mean in the step of 100 %. Pure.
 *
 * The current build's votes are older than the target's there, so an outage of both would look like a fault of the
 * target. The tally's finding therefore only raises a suspicion. As with calls, that holds the step and gives the
 * current build some users back as a control. */
#ifndef QVT_RULES_GUARD_VOTE_SUSPICION_H
#define QVT_RULES_GUARD_VOTE_SUSPICION_H

#include "rules/guard/tally.h"
#include "rules/guard/verdict.h"

/* What a judge remembers from one call to the next. Private; start from all zero. */
struct vote_suspicion_memory {
    bool is_suspected;
    uint8_t round;
    int64_t round_since_us;
    int64_t waits_since_us;
    int64_t spared_since_us;
};

struct vote_suspicion_input {
    const struct vote_tally *tally; /* made with the same suspicion */
    int64_t now_us;
    int64_t settle_us; /* is_fallback_worse may be wrong for this long */
    double tolerated_failures;
    bool is_fallback_worse; /* rules/guard/fallback.h */
    bool is_time_over;      /* the step has had its time */
    bool is_frozen;
};

/* Judges the votes, and changes *suspicion as the result says:
 *
 *   SUSPECTS  a suspicion begins, or goes on with a new round of votes
 *   CLEARS    the suspicion is over
 *   FINDS     its finding stops the rollout; without a control's confirmation, it has become a question */
enum suspicion_move vote_suspicion_judge(struct vote_suspicion *suspicion, struct vote_suspicion_memory *memory,
                                         const struct vote_suspicion_input *input);

#endif
