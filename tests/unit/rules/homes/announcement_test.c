#include "rules/homes/announcement.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { PATIENCE_MS = 3000 };

/* The first call has begun at the time 0. */
static struct announcement begun(void)
{
    struct announcement announcement = {0};
    EXPECT_EQUAL(announcement_begin(&announcement, PATIENCE_MS, 0), PATIENCE_MS);
    return announcement;
}

static void confirmed_announcement_is_repeated_twice_a_second(void)
{
    struct announcement announcement = begun();
    announcement_end(&announcement, true);

    CU_ASSERT_FALSE(announcement_is_due(&announcement, 499));
    CU_ASSERT(announcement_is_due(&announcement, 500));
    CU_ASSERT_FALSE(announcement_has_failed(&announcement, 60000));
}

static void silent_tracker_gets_one_call_and_is_given_up(void)
{
    const struct announcement announcement = begun();
    CU_ASSERT_FALSE(announcement_is_due(&announcement, 2999));
    CU_ASSERT_FALSE(announcement_has_failed(&announcement, 2999));
    CU_ASSERT(announcement_has_failed(&announcement, 3000));
}

static void calls_that_fail_at_once_share_the_patience(void)
{
    struct announcement announcement = begun();
    announcement_end(&announcement, false);
    CU_ASSERT(announcement_is_due(&announcement, 500));
    EXPECT_EQUAL(announcement_begin(&announcement, PATIENCE_MS, 500), 2500);

    announcement_end(&announcement, false);
    CU_ASSERT(announcement_has_failed(&announcement, 3000));
    CU_ASSERT_FALSE(announcement_is_due(&announcement, 3000));
}

static void tracker_that_returns_renews_the_patience(void)
{
    struct announcement announcement = begun();
    announcement_end(&announcement, false);
    (void)announcement_begin(&announcement, PATIENCE_MS, 2500);
    announcement_end(&announcement, true);

    EXPECT_EQUAL(announcement_begin(&announcement, PATIENCE_MS, 3000), PATIENCE_MS);
}

SUITE_MAIN("rules/announcement", SUITE_CASE(confirmed_announcement_is_repeated_twice_a_second),
           SUITE_CASE(silent_tracker_gets_one_call_and_is_given_up),
           SUITE_CASE(calls_that_fail_at_once_share_the_patience), SUITE_CASE(tracker_that_returns_renews_the_patience))
