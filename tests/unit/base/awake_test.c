#include "base/awake.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void time_stands_still_while_nobody_reads_it(void)
{
    struct awake_clock awake_clock = {0};
    int64_t begun = awake_time(&awake_clock, 5000, AWAKE_GAP_MS);
    EXPECT_EQUAL(awake_time(&awake_clock, 5250, AWAKE_GAP_MS), begun + 250);
    EXPECT_EQUAL(awake_time(&awake_clock, 65250, AWAKE_GAP_MS), begun + 250);
    EXPECT_EQUAL(awake_time(&awake_clock, 65300, AWAKE_GAP_MS), begun + 300);
}

static void slow_reader_loses_no_time(void)
{
    struct awake_clock awake_clock = {0};
    int64_t begun = awake_time(&awake_clock, 5000, AWAKE_GAP_MS);
    EXPECT_EQUAL(awake_time(&awake_clock, 5000 + AWAKE_GAP_MS, AWAKE_GAP_MS), begun + AWAKE_GAP_MS);
}

SUITE_MAIN("base/awake", SUITE_CASE(time_stands_still_while_nobody_reads_it), SUITE_CASE(slow_reader_loses_no_time))
