#include "server/control/guard/proxy_presence.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define SECOND_US INT64_C(1000000)

static struct proxy_presence presence;
static const struct seen_proxy *missing[PROXIES_MAX];

static void report(uint64_t proxy_id, int64_t at_s)
{
    proxy_presence_record_report(&presence, proxy_id, "shop", PROXY_RUNS, at_s * SECOND_US);
}

static size_t missing_at(int64_t at_s)
{
    return proxy_presence_missing(&presence, at_s * SECOND_US, missing);
}

static void a_silent_proxy_is_missing_for_an_hour_or_until_it_reports(void)
{
    report(1, 0);
    EXPECT_EQUAL(missing_at(9), 0);
    EXPECT_EQUAL(missing_at(10), 1);
    EXPECT_EQUAL(missing_at(3599), 1);
    EXPECT_EQUAL(missing_at(3600), 0);

    report(1, 20);
    EXPECT_EQUAL(missing_at(21), 0);

    proxy_presence_record_report(&presence, 1, "shop", PROXY_LEAVES, 22 * SECOND_US);
    EXPECT_EQUAL(missing_at(60), 0);

    proxy_presence_clear(&presence);
}

static void each_new_proxy_replaces_one_of_its_type(void)
{
    report(1, 0);
    report(2, 0);
    report(3, 0);
    report(3, 20);
    proxy_presence_record_report(&presence, 4, "blog", PROXY_RUNS, 20 * SECOND_US);
    EXPECT_EQUAL(missing_at(20), 2);

    report(5, 21);
    EXPECT_EQUAL(missing_at(21), 1);

    report(6, 22);
    EXPECT_EQUAL(missing_at(22), 0);

    proxy_presence_clear(&presence);
}

static void a_proxy_that_restarts_again_and_again_is_missing_once(void)
{
    for (int64_t i = 1; i <= 1000; i++) {
        report((uint64_t)i, i);
    }
    EXPECT_EQUAL(missing_at(1001), 0);
    EXPECT_EQUAL_FATAL(missing_at(1010), 1);
    EXPECT_EQUAL(missing[0]->proxy_id, 1000);

    proxy_presence_clear(&presence);
}

static void a_gap_hides_only_the_proxies_that_may_have_left_in_it(void)
{
    report(1, 0);
    report(2, 0);
    report(2, 30);
    proxy_presence_record_gap(&presence, 31 * SECOND_US);
    EXPECT_EQUAL_FATAL(missing_at(60), 1);
    EXPECT_EQUAL(missing[0]->proxy_id, 1);

    report(2, 61);
    EXPECT_EQUAL(missing_at(71), 2);

    proxy_presence_clear(&presence);
}

static void stop(uint64_t proxy_id, int64_t at_s)
{
    proxy_presence_record_report(&presence, proxy_id, "shop", PROXY_STOPS, at_s * SECOND_US);
}

static bool have_stopped_at(int64_t at_s)
{
    return proxy_presence_have_all_stopped(&presence, "shop", at_s * SECOND_US);
}

static void all_proxies_have_stopped_only_when_the_last_one_says_so(void)
{
    CU_ASSERT_FALSE(have_stopped_at(0));

    proxy_presence_record_report(&presence, 9, "blog", PROXY_RUNS, 0);
    report(1, 0);
    report(2, 0);
    stop(1, 1);
    CU_ASSERT_FALSE(have_stopped_at(1));

    stop(2, 2);
    CU_ASSERT_TRUE(have_stopped_at(2));

    proxy_presence_record_report(&presence, 3, "shop", PROXY_LEAVES, 3 * SECOND_US);
    CU_ASSERT_FALSE(have_stopped_at(9000));

    proxy_presence_clear(&presence);
}

static void a_crashed_proxy_needs_a_successor_that_stops(void)
{
    report(1, 0);
    report(2, 0);
    stop(2, 20);
    report(3, 21);
    stop(3, 30);
    CU_ASSERT_FALSE(have_stopped_at(30));

    report(4, 40);
    report(5, 40);
    stop(4, 50);
    stop(5, 50);
    CU_ASSERT_TRUE(have_stopped_at(50));

    proxy_presence_clear(&presence);
}

SUITE_MAIN("server/control/proxy_presence", SUITE_CASE(a_silent_proxy_is_missing_for_an_hour_or_until_it_reports),
           SUITE_CASE(each_new_proxy_replaces_one_of_its_type),
           SUITE_CASE(a_proxy_that_restarts_again_and_again_is_missing_once),
           SUITE_CASE(a_gap_hides_only_the_proxies_that_may_have_left_in_it),
           SUITE_CASE(all_proxies_have_stopped_only_when_the_last_one_says_so),
           SUITE_CASE(a_crashed_proxy_needs_a_successor_that_stops))
