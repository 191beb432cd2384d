#include "server/identity/limiter.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { SECOND_US = 1000000 };

static struct limiter *make(uint32_t failures, uint32_t addresses)
{
    static uint64_t state = 3;
    struct entropy source = entropy_seeded(&state);
    struct limiter *limiter = NULL;
    EXPECT_EQUAL_FATAL(limiter_new(&limiter, failures, addresses, &source), QVT_OK);
    return limiter;
}

static void failures_are_limited_per_minute_and_the_allowance_refills_evenly(void)
{
    struct limiter *limiter = make(6, 64);
    int64_t now = 77 * SECOND_US;
    for (int i = 0; i < 6; i++) {
        EXPECT_EQUAL(limiter_fail(limiter, "10.0.0.1:1000", now), 0);
    }
    EXPECT_EQUAL(limiter_fail(limiter, "10.0.0.1:1000", now), 10000);
    EXPECT_EQUAL(limiter_fail(limiter, "10.0.0.1:1000", now + 9 * SECOND_US), 1000);
    EXPECT_EQUAL(limiter_fail(limiter, "10.0.0.1:1000", now + 10 * SECOND_US), 0);
    EXPECT_COMPARE(limiter_fail(limiter, "10.0.0.1:1000", now + 10 * SECOND_US), !=, 0);
    for (int i = 0; i < 6; i++) {
        EXPECT_EQUAL(limiter_fail(limiter, "10.0.0.1:1000", now + 70 * SECOND_US), 0);
    }
    EXPECT_COMPARE(limiter_fail(limiter, "10.0.0.1:1000", now + 70 * SECOND_US), !=, 0);
    limiter_free(limiter);
}

/* Whether both addresses fill one bucket. */
static bool share(const char *first, const char *second)
{
    struct limiter *limiter = make(1, 1024);
    EXPECT_EQUAL(limiter_fail(limiter, first, SECOND_US), 0);
    bool shared = limiter_fail(limiter, second, SECOND_US) != 0;
    limiter_free(limiter);
    return shared;
}

static void all_ports_of_an_address_and_all_addresses_of_an_ipv6_network_share_a_limit(void)
{
    CU_ASSERT_TRUE(share("10.0.0.1:1", "10.0.0.1:2"));
    CU_ASSERT_FALSE(share("10.0.0.1:1", "10.0.0.2:1"));
    CU_ASSERT_TRUE(share("[2001:db8:0:1::1]:1", "[2001:db8:0:1:ffff::2]:2"));
    CU_ASSERT_FALSE(share("[2001:db8:0:1::1]:1", "[2001:db8:0:2::1]:1"));
    CU_ASSERT_TRUE(share("[::ffff:10.0.0.1]:1", "10.0.0.1:2"));
    CU_ASSERT_FALSE(share("[::ffff:10.0.0.1]:1", "[::ffff:10.0.0.2]:1"));
    CU_ASSERT_TRUE(share("", ""));
}

static void a_limit_of_zero_allows_any_number_of_failures(void)
{
    struct limiter *limiter = make(0, 8);
    for (int i = 0; i < 1000; i++) {
        EXPECT_EQUAL(limiter_fail(limiter, "10.0.0.1:1", 0), 0);
    }
    limiter_free(limiter);
}

static void a_flood_of_addresses_does_not_evict_the_address_with_most_failures(void)
{
    struct limiter *limiter = make(100, 8);
    char address[32];
    for (int i = 0; i < 100; i++) {
        EXPECT_EQUAL(limiter_fail(limiter, "10.0.0.1:1", SECOND_US), 0);
    }
    for (int i = 0; i < 10000; i++) {
        snprintf(address, sizeof(address), "10.1.%d.%d:1", i / 256, i % 256);
        EXPECT_EQUAL(limiter_fail(limiter, address, SECOND_US), 0);
    }
    EXPECT_COMPARE(limiter_fail(limiter, "10.0.0.1:1", SECOND_US), !=, 0);
    limiter_free(limiter);
}

SUITE_MAIN("server/identity/limiter", SUITE_CASE(failures_are_limited_per_minute_and_the_allowance_refills_evenly),
           SUITE_CASE(all_ports_of_an_address_and_all_addresses_of_an_ipv6_network_share_a_limit),
           SUITE_CASE(a_limit_of_zero_allows_any_number_of_failures),
           SUITE_CASE(a_flood_of_addresses_does_not_evict_the_address_with_most_failures))
