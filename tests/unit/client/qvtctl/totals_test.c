#include "client/qvtctl/wrapper/totals.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static bool adds(struct totals *totals, const char *text, uint64_t ok, uint64_t failed)
{
    struct new_calls calls;
    return totals_read(totals, text, &calls) && calls.ok == ok && calls.failed == failed;
}

static void calls_count_from_the_first_reading(void)
{
    struct totals totals = {0};
    CU_ASSERT(adds(&totals, "100 10\n", 0, 0));
    CU_ASSERT(adds(&totals, " 150.0\r\n12.0\r\n", 48, 2));
    CU_ASSERT(adds(&totals, "1.5e+06\t12", 1499850, 0));
}

static void total_that_goes_down_begins_the_count_anew(void)
{
    struct totals totals = {true, 100, 10};
    CU_ASSERT(adds(&totals, "200 5", 0, 0));
    CU_ASSERT(adds(&totals, "20 6", 0, 0));
    CU_ASSERT(adds(&totals, "30 7", 9, 1));
}

static void zeros_in_between_count_no_call_twice(void)
{
    struct totals totals = {true, 100, 10};
    CU_ASSERT(adds(&totals, "0 0", 0, 0));
    CU_ASSERT(adds(&totals, "105 11", 4, 1));
}

static void failure_may_come_later_than_its_call(void)
{
    struct totals totals = {true, 100, 10};
    CU_ASSERT(adds(&totals, "101 15", 0, 5));
}

static void other_text_changes_nothing(void)
{
    static const char *const wrong[] = {"",       "200",    "200 20 2", "-200 20", "200 -2", "nan 20", "inf 20",
                                        "1e30 1", "200,20", "200 20%",  "200.5.5", "20 200", "<html>"};
    struct totals totals = {true, 100, 10};
    struct new_calls calls;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        CU_ASSERT_FALSE(totals_read(&totals, wrong[i], &calls));
    }
    CU_ASSERT(adds(&totals, "101 10", 1, 0));
}

SUITE_MAIN("cli/totals", SUITE_CASE(calls_count_from_the_first_reading),
           SUITE_CASE(total_that_goes_down_begins_the_count_anew), SUITE_CASE(failure_may_come_later_than_its_call),
           SUITE_CASE(zeros_in_between_count_no_call_twice), SUITE_CASE(other_text_changes_nothing))
