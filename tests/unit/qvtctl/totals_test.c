#include "qvtctl/wrapper/totals.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

/* Reads the text, and expects these new calls. */
#define EXPECT_NEW_CALLS(totals, text, expected_ok, expected_failed)                                                   \
    do {                                                                                                               \
        struct new_calls added = {UINT64_MAX, UINT64_MAX};                                                             \
        CU_ASSERT(totals_read((totals), (text), &added));                                                              \
        EXPECT_EQUAL(added.ok, expected_ok);                                                                           \
        EXPECT_EQUAL(added.failed, expected_failed);                                                                   \
    } while (0)

static void calls_count_from_the_first_reading(void)
{
    struct totals totals = {0};
    EXPECT_NEW_CALLS(&totals, "100 10\n", 0, 0);
    EXPECT_NEW_CALLS(&totals, " 150.0\r\n12.0\r\n", 48, 2);
    EXPECT_NEW_CALLS(&totals, "1.5e+06\t12", 1499850, 0);
}

static void decreasing_total_is_a_counter_reset(void)
{
    struct totals totals = {.are_known = true, .calls = 100, .failures = 10};
    EXPECT_NEW_CALLS(&totals, "200 5", 0, 0);
    EXPECT_NEW_CALLS(&totals, "20 6", 0, 0);
    EXPECT_NEW_CALLS(&totals, "30 7", 9, 1);
}

static void zeros_in_between_count_no_call_twice(void)
{
    struct totals totals = {.are_known = true, .calls = 100, .failures = 10};
    EXPECT_NEW_CALLS(&totals, "0 0", 0, 0);
    EXPECT_NEW_CALLS(&totals, "105 11", 4, 1);
}

static void failure_may_come_later_than_its_call(void)
{
    struct totals totals = {.are_known = true, .calls = 100, .failures = 10};
    EXPECT_NEW_CALLS(&totals, "101 15", 0, 5);
}

static void malformed_text_changes_nothing(void)
{
    static const char *const wrong[] = {"",       "200",    "200 20 2", "-200 20", "200 -2", "nan 20", "inf 20",
                                        "1e30 1", "200,20", "200 20%",  "200.5.5", "20 200", "<html>"};
    struct totals totals = {.are_known = true, .calls = 100, .failures = 10};

    FOR_EACH_ROW(i, wrong) {
        struct new_calls calls;
        suite_label_row(wrong[i]);
        CU_ASSERT_FALSE(totals_read(&totals, wrong[i], &calls));
    }

    EXPECT_NEW_CALLS(&totals, "101 10", 1, 0);
}

SUITE_MAIN("cli/totals", SUITE_CASE(calls_count_from_the_first_reading),
           SUITE_CASE(decreasing_total_is_a_counter_reset), SUITE_CASE(failure_may_come_later_than_its_call),
           SUITE_CASE(zeros_in_between_count_no_call_twice), SUITE_CASE(malformed_text_changes_nothing))
