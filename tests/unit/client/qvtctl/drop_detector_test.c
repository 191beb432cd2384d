/* When HAProxy's counters turn the detour on and off. */
#include "client/qvtctl/proxy/haproxy/drop_detector.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define MINUTE_MS INT64_C(60000)

static void one_wrong_reading_is_no_drop(void)
{
    static const int64_t READINGS[] = {0, 3, 0, 0, -2, 0, 0, -1, -1, 0, 0};
    struct drop_detector detector = {0};
    for (size_t i = 0; i < sizeof READINGS / sizeof READINGS[0]; i++) {
        CU_ASSERT_FALSE(drop_detector_update(&detector, READINGS[i], true, MINUTE_MS));
    }
}

static void the_detour_ends_ten_minutes_after_the_last_drop(void)
{
    struct drop_detector detector = {0};
    CU_ASSERT_FALSE(drop_detector_update(&detector, 1, false, 0));
    CU_ASSERT(drop_detector_update(&detector, 1, false, MINUTE_MS));
    CU_ASSERT(drop_detector_update(&detector, 1, false, 10 * MINUTE_MS));
    CU_ASSERT_FALSE(drop_detector_update(&detector, 1, false, 11 * MINUTE_MS));
}

static void the_detour_does_not_end_in_a_rollout(void)
{
    struct drop_detector detector = {0};
    CU_ASSERT_FALSE(drop_detector_update(&detector, 1, true, 0));
    for (int minute = 1; minute < 60; minute++) {
        CU_ASSERT(drop_detector_update(&detector, 1, true, minute * MINUTE_MS));
    }
}

SUITE_MAIN("proxy/drop_detector", SUITE_CASE(one_wrong_reading_is_no_drop),
           SUITE_CASE(the_detour_ends_ten_minutes_after_the_last_drop),
           SUITE_CASE(the_detour_does_not_end_in_a_rollout))
