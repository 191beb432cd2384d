/* Who loses a pin when the pins of a silo end. */
#include "qvtctl/proxy/pin_users.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void user_who_has_left_loses_no_pin(void)
{
    struct pin_users users = {.idle_limit_ms = 2050};
    pin_users_update(&users, true, 0);
    pin_users_add_request(&users, 0, 1000);
    pin_users_add_request(&users, 1, 2000);

    pin_users_update(&users, false, 3050);
    EXPECT_EQUAL(users.lost[0], 2);
}

static void loss_stays_until_the_pins_hold_again_and_counts_once(void)
{
    struct pin_users users = {.idle_limit_ms = 300000};
    pin_users_update(&users, true, 0);
    pin_users_add_request(&users, VOTES_SLOTS - 1, 1000);
    pin_users_update(&users, false, 2000);
    pin_users_update(&users, false, 3000);
    EXPECT_EQUAL(users.lost[VOTES_BITMAP_BYTES - 1], 128);

    pin_users_update(&users, true, 4000);
    pin_users_update(&users, false, 5000);
    CU_ASSERT_FALSE(users.has_lost);
}

SUITE_MAIN("proxy/pin_users", SUITE_CASE(user_who_has_left_loses_no_pin),
           SUITE_CASE(loss_stays_until_the_pins_hold_again_and_counts_once))
