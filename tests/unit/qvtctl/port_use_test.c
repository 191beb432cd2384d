#include "qvtctl/wrapper/port_use.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { START_MS = 1000000, NEVER = 1800 };
enum { BARE_BYTES = 1, PROXY_BYTES = 60, CURL_BYTES = 85, USER_BYTES = 200 };

/* A client that connects to the port again and again. */
struct client {
    uint64_t bytes;
    int every_s;
    int until_s;
};

static const struct client NOBODY = {.every_s = 1};
static const struct client PROXY = {PROXY_BYTES, 1, NEVER};
static const struct client USER = {USER_BYTES, 20, NEVER};

static void connect_if_due(struct port_use *use, struct client client, int second)
{
    const int64_t now_ms = START_MS + second * 1000;
    if (second <= client.until_s && second % client.every_s == 0) {
        port_use_record(use, &(struct port_connection){client.bytes, now_ms, now_ms}, now_ms);
    }
}

enum tracker { SAYS_STOPPED, IS_UNREACHABLE };

/* Lets both clients connect, and returns the second in which the silo may stop, or NEVER. */
static int seconds_to_stop(enum tracker tracker, struct client one, struct client other)
{
    struct port_use use = {.since_ms = START_MS, .check_bytes = PROXY_BYTES};
    for (int second = 1; second < NEVER; second++) {
        const int64_t now_ms = START_MS + second * 1000;
        connect_if_due(&use, one, second);
        connect_if_due(&use, other, second);

        if (tracker == SAYS_STOPPED && port_use_confirms_stop(&use, START_MS, now_ms)) {
            return second;
        }
        if (tracker == IS_UNREACHABLE && port_use_shows_stop(&use, START_MS, now_ms)) {
            return second;
        }
    }
    return NEVER;
}

static void an_idle_port_ends_the_wait_ten_seconds_after_the_proxy(void)
{
    EXPECT_EQUAL(seconds_to_stop(SAYS_STOPPED, NOBODY, NOBODY), 10);
    EXPECT_EQUAL(seconds_to_stop(SAYS_STOPPED, (struct client){BARE_BYTES, 1, NEVER}, NOBODY), 10);
    EXPECT_EQUAL(seconds_to_stop(IS_UNREACHABLE, (struct client){BARE_BYTES, 1, 100}, NOBODY), 110);
}

static void health_checks_delay_a_stop_for_half_a_minute_at_most(void)
{
    EXPECT_EQUAL(seconds_to_stop(SAYS_STOPPED, (struct client){PROXY_BYTES, 1, NEVER}, NOBODY), 30);
    EXPECT_EQUAL(seconds_to_stop(SAYS_STOPPED, (struct client){USER_BYTES, 1, NEVER}, NOBODY), 30);
    EXPECT_EQUAL(seconds_to_stop(IS_UNREACHABLE, (struct client){CURL_BYTES, 1, NEVER}, NOBODY), 30);
    EXPECT_EQUAL(seconds_to_stop(IS_UNREACHABLE, (struct client){PROXY_BYTES, 5, NEVER}, NOBODY), 30);
}

static void checks_of_an_unreported_proxy_prevent_a_stop(void)
{
    EXPECT_EQUAL(seconds_to_stop(IS_UNREACHABLE, PROXY, NOBODY), NEVER);
    EXPECT_EQUAL(seconds_to_stop(SAYS_STOPPED, PROXY, USER), NEVER);
}

static void an_idle_connection_counts_as_a_user_but_does_not_delay_a_stop(void)
{
    struct port_use use = {.since_ms = START_MS, .check_bytes = PROXY_BYTES};
    const int64_t now_ms = START_MS + 10000;

    port_use_record(&use, &(struct port_connection){CURL_BYTES, START_MS, START_MS}, now_ms);
    EXPECT_EQUAL(use.visited_ms, 0);

    port_use_record(&use, &(struct port_connection){USER_BYTES, START_MS, START_MS}, now_ms);
    EXPECT_EQUAL(use.visited_ms, now_ms);
    CU_ASSERT_TRUE(port_use_shows_stop(&use, START_MS, now_ms));
    CU_ASSERT_FALSE(port_use_shows_stop(&use, now_ms - 5000, now_ms));
}

static void missing_evidence_shows_no_stop(void)
{
    struct port_use use = {.since_ms = START_MS};
    const int64_t now_ms = START_MS + 60000;
    CU_ASSERT_FALSE(port_use_shows_stop(&use, START_MS, now_ms));

    port_use_record_gap(&use, now_ms);
    CU_ASSERT_FALSE(port_use_confirms_stop(&use, START_MS, now_ms));
}

SUITE_MAIN("qvtctl/port_use", SUITE_CASE(an_idle_port_ends_the_wait_ten_seconds_after_the_proxy),
           SUITE_CASE(health_checks_delay_a_stop_for_half_a_minute_at_most),
           SUITE_CASE(checks_of_an_unreported_proxy_prevent_a_stop),
           SUITE_CASE(an_idle_connection_counts_as_a_user_but_does_not_delay_a_stop),
           SUITE_CASE(missing_evidence_shows_no_stop))
