#include "qvtctl/proxy/pin_users.h"

/* With this unit, 32 bits last for 13 years. */
enum { TICK_MS = 100 };

static uint32_t ticks_of(int64_t now_ms)
{
    return (uint32_t)(now_ms / TICK_MS) + 1;
}

void pin_users_add_request(struct pin_users *users, size_t user, int64_t now_ms)
{
    if (users->do_pins_hold && user < VOTES_SLOTS) {
        users->seen_ticks[user] = ticks_of(now_ms);
    }
}

void pin_users_update(struct pin_users *users, bool do_pins_hold, int64_t now_ms)
{
    if (do_pins_hold == users->do_pins_hold) {
        return;
    }
    if (do_pins_hold) {
        *users = (struct pin_users){.idle_limit_ms = users->idle_limit_ms, .do_pins_hold = true};
        return;
    }

    users->do_pins_hold = false;
    for (size_t user = 0; user < VOTES_SLOTS; user++) {
        const uint32_t seen = users->seen_ticks[user];
        if (seen != 0 && ticks_of(now_ms) - seen < users->idle_limit_ms / TICK_MS) {
            users->lost[user / 8] |= (uint8_t)(1u << user % 8);
            users->has_lost = true;
        }
    }
}
