#include "qvtctl/proxy/moved_users.h"

#include <string.h>

void moved_users_apply_plan(struct moved_users *users, const struct proxy_plan *plan)
{
    if (plan->rollout != users->rollout) {
        memset(users->slots, 0, sizeof users->slots);
        users->rollout = plan->rollout;
    }
}

static enum user_move classify_user(const struct moved_users *users, const struct moved_request *request)
{
    const struct moved_slot *slot = &users->slots[request->slot];
    if (!users->have_pins_ended) {
        return request->has_broken_pin ? USER_MAY_LACK_LOGIN : USER_HAS_NOT_MOVED;
    }

    if (request->is_pinned && users->logins_change_ids) {
        return USER_HAS_NEW_COOKIE;
    }
    if (request->has_broken_pin || (request->is_pinned && slot->was_on_old_silo)) {
        return slot->has_target_cookie ? USER_HAS_NEW_COOKIE : USER_MAY_LACK_LOGIN;
    }
    return USER_HAS_NOT_MOVED;
}

enum user_move moved_users_add_request(struct moved_users *users, const struct moved_request *request)
{
    const enum user_move user = classify_user(users, request);
    struct moved_slot *slot = &users->slots[request->slot];

    slot->was_on_old_silo |= request->has_broken_pin || (request->is_pinned && request->votes_for == VOTES_FOR_CURRENT);
    slot->has_target_cookie |= users->have_pins_ended && request->sets_cookie && request->votes_for == VOTES_FOR_TARGET;
    return user;
}
