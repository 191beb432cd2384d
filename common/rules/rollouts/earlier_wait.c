#include "rules/rollouts/earlier_wait.h"

/* A rollout with very short steps would end before the proxies have reported which endpoints are busy. */
#define FIRST_VOTES_US INT64_C(4000000)

/* An outage that shows later in the wait does not end it. Otherwise a short outage of the database would complete a
 * build that nobody has seen. */
#define FIX_SHOWS_WITHIN_US INT64_C(15000000)

static enum proto_earlier_users find_next_state(const struct earlier_wait_input *input)
{
    const bool is_awaited = input->recorded == EARLIER_USERS_AWAITED;
    const bool is_fix = input->is_fix && (!is_awaited || input->waited_us < FIX_SHOWS_WITHIN_US);
    if (!input->has_unseen || !input->is_used || is_fix) {
        return EARLIER_USERS_UNSPECIFIED;
    }

    /* A deployment may stop the old silos by itself. The users then move as they would at the limit. */
    if (!input->holds_pins || (input->waited_us >= input->limit_us && input->has_proxies)) {
        return EARLIER_USERS_MOVED;
    }
    return EARLIER_USERS_AWAITED;
}

struct earlier_wait earlier_wait_decide(const struct earlier_wait_input *input)
{
    if (input->recorded == EARLIER_USERS_MOVED) {
        return (struct earlier_wait){.state = EARLIER_USERS_MOVED};
    }

    const enum proto_earlier_users state = find_next_state(input);
    const bool lacks_votes = input->is_used && input->voted_us < FIRST_VOTES_US;
    const int64_t left_us = input->limit_us - input->waited_us;

    return (struct earlier_wait){.state = state,
                                 .holds_step = state != EARLIER_USERS_UNSPECIFIED || lacks_votes,
                                 .lacks_proxy = state == EARLIER_USERS_AWAITED && left_us <= 0,
                                 .left_us = left_us};
}
