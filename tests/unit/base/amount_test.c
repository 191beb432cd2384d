#include "base/amount.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void durations_are_read_as_people_and_other_tools_write_them(void)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } cases[] = {{"500ms", 500},     {"1d", 86400000}, {"1.5h", 5400000},   {"1h30m", 5400000},
                 {"10m0s", 600000},  {"15", 15000},    {"0.57", 570},       {"0", 0},
                 {"0s", 0},          {".5s", 500},     {"1.001s", 1001},    {"1.0004s", 1000},
                 {"4.35s", 4350},    {"10 s", 10000},  {" 2m\r\n", 120000}, {"1h 30min", 5400000},
                 {"2w", 1209600000}, {"1500µs", 1},    {"1m1s1ms", 61001},  {"3650d", 315360000000}};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i].text);
        uint64_t ms = 77;
        CU_ASSERT(amount_read_duration(cases[i].text, &ms));
        EXPECT_EQUAL(ms, cases[i].ms);
    }
}

static void a_very_short_duration_is_not_0(void)
{
    uint64_t ms = 0;
    CU_ASSERT(amount_read_duration("0.0001s", &ms));
    EXPECT_EQUAL(ms, 1);
    CU_ASSERT(amount_read_duration("0.1ns", &ms));
    EXPECT_EQUAL(ms, 1);
}

static void invalid_durations_are_refused(void)
{
    static const char *const cases[] = {"",      " ",   "s",    "-1s",   "+1s",     "1x",
                                        "1ss",   "1.s", "1e3",  "0x10",  "1.2.s",   "1h30",
                                        "1M",    "1mo", "1,5h", "30m1h", "1m1m",    "1 2s",
                                        "1h:2m", ".",   "1y",   "1h h",  "200000d", "18446744073709551617ns"};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i]);
        uint64_t ms;
        CU_ASSERT_FALSE(amount_read_duration(cases[i], &ms));
    }
}

static void shares_are_read_and_shown_in_percent(void)
{
    static const struct {
        const char *text, *shown;
        uint32_t basis_points;
    } cases[] = {{"5%", "5%", 500},     {"5", "5%", 500},        {".5%", "0.5%", 50},
                 {"10 %", "10%", 1000}, {" 0.01% ", "0.01%", 1}, {"12.500%", "12.5%", 1250},
                 {"0%", "0%", 0},       {"100%", "100%", 10000}, {"7\xc2\xa0%", "7%", 700}};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i].text);
        uint32_t basis_points = 77;
        CU_ASSERT(amount_read_share(cases[i].text, &basis_points));
        EXPECT_EQUAL(basis_points, cases[i].basis_points);
        EXPECT_TEXT(AMOUNT_PERCENT(basis_points), cases[i].shown);
    }
}

static void invalid_shares_are_refused(void)
{
    static const char *const cases[] = {"",    "%",   "-1%",  "100.01%", "101",       "0.005%",
                                        "5%%", "5.%", "0,5%", "1 0%",    "4294967296"};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i]);
        uint32_t basis_points;
        CU_ASSERT_FALSE(amount_read_share(cases[i], &basis_points));
    }
}

SUITE_MAIN("base/amount", SUITE_CASE(durations_are_read_as_people_and_other_tools_write_them),
           SUITE_CASE(a_very_short_duration_is_not_0), SUITE_CASE(invalid_durations_are_refused),
           SUITE_CASE(shares_are_read_and_shown_in_percent), SUITE_CASE(invalid_shares_are_refused))
