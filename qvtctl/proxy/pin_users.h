/* Remembers who uses a pin to one silo, and who lost that pin when the silo's pins ended. A user is the number with
 * which that user votes. Pure. */
#ifndef QVT_QVTCTL_PROXY_PIN_USERS_H
#define QVT_QVTCTL_PROXY_PIN_USERS_H

#include "rules/guard/votes.h"

/* Start from all zero. */
struct pin_users {
    int64_t idle_limit_ms; /* the owner sets this; a user who has not come for so long has left, and loses nothing */
    bool do_pins_hold;
    bool has_lost;                    /* some bit of `lost` is set */
    uint8_t lost[VOTES_BITMAP_BYTES]; /* as `lost_pins` of ProxiedCalls */
    uint32_t seen_ticks[VOTES_SLOTS]; /* when each user last came; 0: never */
};

/* The silo has answered a user who returns pins. */
void pin_users_add_request(struct pin_users *users, size_t user, int64_t now_ms);

/* When the pins end, this sets `lost`. When they hold again, it clears `lost`. */
void pin_users_update(struct pin_users *users, bool do_pins_hold, int64_t now_ms);

#endif
