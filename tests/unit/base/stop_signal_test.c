#include "base/stop_signal.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void repeats_are_ignored_for_a_second_and_do_not_extend_it(void)
{
    static const struct {
        int64_t at_ms;
        bool counts;
    } rows[] = {{0, true},    {0, false},   {400, false},  {800, false},
                {999, false}, {1000, true}, {1020, false}, {5000, true}};
    struct stop_signal stop = {0};

    FOR_EACH_ROW(i, rows) {
        EXPECT_EQUAL(stop_signal_counts(&stop, rows[i].at_ms * 1000), rows[i].counts);
    }
}

static void recorded_signal_has_repeats_until_it_is_forgotten(void)
{
    struct stop_signal stop = {0};
    stop_signal_record(&stop, 7000000);
    CU_ASSERT_FALSE(stop_signal_counts(&stop, 7500000));

    stop_signal_forget(&stop);
    CU_ASSERT(stop_signal_counts(&stop, 7500000));
}

SUITE_MAIN("base/stop_signal", SUITE_CASE(repeats_are_ignored_for_a_second_and_do_not_extend_it),
           SUITE_CASE(recorded_signal_has_repeats_until_it_is_forgotten))
