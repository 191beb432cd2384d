/* When HAProxy's counters turn the detour on and off. */
#include "qvtctl/proxy/haproxy/drop_detector.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define MINUTE_MS INT64_C(60000)

/* Each reading says how many requests HAProxy has dropped since its start. */
static void reading_that_is_not_repeated_starts_no_detour(void)
{
    static const int64_t readings[] = {0, 3, 0, 0, -2, 0, 0, -1, -1, 0, 0};
    const bool has_rollout = true;
    struct drop_detector detector = {0};

    FOR_EACH_ROW(i, readings) {
        CU_ASSERT_FALSE(drop_detector_update(&detector, readings[i], has_rollout, MINUTE_MS));
    }
}

static void detour_ends_ten_minutes_after_the_last_drop(void)
{
    static const struct {
        int64_t minute;
        bool has_detour;
    } rows[] = {{0, false}, {1, true}, {10, true}, {11, false}};
    const bool has_rollout = false;
    struct drop_detector detector = {0};

    FOR_EACH_ROW(i, rows) {
        EXPECT_EQUAL(drop_detector_update(&detector, 1, has_rollout, rows[i].minute * MINUTE_MS), rows[i].has_detour);
    }
}

static void detour_does_not_end_during_a_rollout(void)
{
    const bool has_rollout = true;
    struct drop_detector detector = {0};
    CU_ASSERT_FALSE(drop_detector_update(&detector, 1, has_rollout, 0));

    int64_t minute = 1;
    while (minute < 60 && drop_detector_update(&detector, 1, has_rollout, minute * MINUTE_MS)) {
        minute++;
    }

    EXPECT_EQUAL(minute, 60);
}

SUITE_MAIN("proxy/drop_detector", SUITE_CASE(reading_that_is_not_repeated_starts_no_detour),
           SUITE_CASE(detour_ends_ten_minutes_after_the_last_drop), SUITE_CASE(detour_does_not_end_during_a_rollout))
