/* Which addresses are valid, how they are written, and what follows if two silos have the same one. */
#include "rules/address.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static bool is_same(const char *one, const char *other)
{
    return address_is_same(qvt_slice_text(one), 9000, qvt_slice_text(other), 9000);
}

static void an_address_is_the_same_however_it_is_written(void)
{
    static const char *const same[][2] = {
        {"10.0.0.5", "10.0.0.5"},
        {"Orders.Example.ORG", "orders.example.org"},
        {"orders.local.", "orders.local"},
        {"[::1]", "::1"},
        {"[2001:DB8::5]", "2001:db8:0:0:0:0:0:5"},
        {"::ffff:10.0.0.5", "10.0.0.5"},
        {"FE80::1%eth0", "fe80:0::1%eth0"},
        {"[::1].", "::1"},
    };

    FOR_EACH_ROW(i, same) {
        suite_label_row(same[i][0]);
        CU_ASSERT(is_same(same[i][0], same[i][1]));
        CU_ASSERT(is_same(same[i][1], same[i][0]));
    }
}

static void other_addresses_and_ports_differ(void)
{
    CU_ASSERT_FALSE(is_same("10.0.0.5", "10.0.0.50"));
    CU_ASSERT_FALSE(is_same("orders", "orders.local"));
    CU_ASSERT_FALSE(is_same("fe80::1%eth0", "fe80::1%eth1"));
    CU_ASSERT_FALSE(is_same("fe80::1%enP2s1", "fe80::1%enp2s1"));
    CU_ASSERT_FALSE(is_same("::1", "::2"));
    CU_ASSERT_FALSE(is_same("", ""));
    qvt_slice host = qvt_slice_text("10.0.0.5");
    CU_ASSERT_FALSE(address_is_same(host, 9000, host, 9001));
    CU_ASSERT_FALSE(address_is_same(host, 0, host, 0));
}

static void an_address_of_any_length_is_read_safely(void)
{
    char text[ADDRESS_TEXT_MAX + 2];
    char out[ADDRESS_TEXT_MAX];
    memset(text, ':', sizeof text);
    EXPECT_EQUAL(address_normalize(qvt_slice_make(text, ADDRESS_TEXT_MAX), out), ADDRESS_TEXT_MAX);
    EXPECT_EQUAL(address_normalize(qvt_slice_make(text, ADDRESS_TEXT_MAX + 1), out), 0);
    EXPECT_EQUAL(address_normalize(qvt_slice_text("."), out), 1);
    EXPECT_EQUAL(address_normalize(qvt_slice_text("[]"), out), 2);

    /* The shortest form of the address makes this text longer, and there is no room for it. */
    memset(text, 'z', sizeof text);
    memcpy(text, "::ff02:304%", 11);
    EXPECT_EQUAL(address_normalize(qvt_slice_make(text, ADDRESS_TEXT_MAX), out), ADDRESS_TEXT_MAX);
}

static void an_address_that_no_caller_can_reach_has_a_fault(void)
{
    static const char *const rows[][2] = {
        {"0.0.0.0", "every address"},
        {"::", "every address"},
        {"[::]", "every address"},
        {"0::0", "every address"},
        {"::ffff:0.0.0.0", "every address"},
        {"*", "every address"},
        {"$(POD_IP)", "variable"},
        {"${POD_IP}", "variable"},
        {"{{ .Values.ip }}", "variable"},
        {"%POD_IP%", "variable"},
        {"http://10.0.0.5", "URL"},
        {"tcp://orders:11111", "URL"},
        {"10.0.0.5:11111", "port"},
        {"[10.0.0.5:11111]", "port"},
        {"[::1]:11111", "port"},
        {"orders:11111", "port"},
        {"255.255.255.255", "group"},
        {"224.0.0.1", "group"},
        {"239.255.255.250", "group"},
        {"::ffff:255.255.255.255", "group"},
        {"[ff02::1]", "group"},
        {"192.168.001.009", "leading zero"},
        {"010.0.0.5", "leading zero"},
        {"10.0.0.00", "leading zero"},
        {"127.01", "leading zero"},
        {"10.0.0.5.", "ends with a dot"},
        {"10.0.0.5 10.0.0.6", "list"},
        {"10.0.0.5,10.0.0.6", "list"},
        {"10.0.0.5/24", "network"},
        {"10.0.0.256", "255"},
        {".orders.svc", "empty"},
        {"orders..svc", "empty"},
        {".orders", "empty"},
        {".", "empty"},
        {"10.0.0.", "empty"},
        {"0", "every address"},
        {"::%eth0", "every address"},
        {"ff02::1%eth0", "group"},
        {"::ffff:224.0.0.1", "group"},
        {"<no value>", "variable"},
        {"/run/${NAME}.sock", "variable"},
        {"unix:///run/silo.sock", "URL"},
        {"/run/silo:80", "port"},
        {"fd00::5:11111", "port"},
        {"fe80::1%eth0:7070", "port"},
        {"fd00::5 10.0.0.5", "list"},
        {"fd00::5/64", "network"},
        {"10.0.0.5.6", "four numbers"},
        {"10.0.0.4294967297", "255"},
        {"10.0.0.5:", "is not an IPv4 address"},
        {"10.0.0.5%eth0", "is not an IPv4 address"},
        {"orders:http", "is not an IPv4 address"},
        {"orders.example/api", "is not an IPv4 address"},
        {"me@orders", "is not an IPv4 address"},
        {"orders 1", "is not an IPv4 address"},
        {"[orders]", "is not an IPv4 address"},
        {"[10.0.0.5]", "is not an IPv4 address"},
        {"[fd00::5", "is not an IPv4 address"},
        {"[]", "is not an IPv4 address"},
        {"fd00::5::1", "is not an IPv4 address"},
        {"fe80::1%", "is not an IPv4 address"},
        {"-", "is not an IPv4 address"},
        {"/", "is not an IPv4 address"},
    };

    static const char *const fine[] = {"10.0.0.5",
                                       "10.0.0.0",
                                       "127.0.0.1",
                                       "127.1",
                                       "100.0.10.200",
                                       "240.0.0.1",
                                       "255.255.255.254",
                                       "::ffff:240.10.0.6",
                                       "012345678901",
                                       "::1",
                                       "[fd00::7]",
                                       "::ffff:10.0.0.5",
                                       "fe80::1%eth0",
                                       "[fe80::1%br-0.100]",
                                       "fe80::1%12",
                                       "h",
                                       "orders-0.orders.shop.svc",
                                       "Orders.Example.",
                                       "web_1.shop.internal",
                                       "web.1",
                                       "123456789012",
                                       "B\303\274cher.example",
                                       "10.0.0.5.nip.example",
                                       "/run/my silo.sock",
                                       "./silo",
                                       "../run/silo",
                                       "run/silo.sock",
                                       "@silo",
                                       "unix:/run/silo"};

    FOR_EACH_ROW(i, rows) {
        suite_label_row(rows[i][0]);
        const char *fault = address_fault(qvt_slice_text(rows[i][0]));
        CU_ASSERT_PTR_NOT_NULL_FATAL(fault);
        CU_ASSERT_PTR_NOT_NULL(strstr(fault, rows[i][1]));
    }

    FOR_EACH_ROW(i, fine) {
        suite_label_row(fine[i]);
        CU_ASSERT_PTR_NULL(address_fault(qvt_slice_text(fine[i])));
    }
}

static void only_an_ipv6_address_is_rewritten(void)
{
    static const char *const rows[][2] = {
        {"[fd00::5]", "fd00::5"},
        {"FD00:0:0::0005", "fd00::5"},
        {"[FE80::1%enP2s1]", "fe80::1%enP2s1"},
        {"[::ffff:a00:5]", "::ffff:10.0.0.5"},
        {"Orders.Example.", "Orders.Example."},
        {"192.168.001.009", "192.168.001.009"},
        {"unix:/run/Silo", "unix:/run/Silo"},
    };

    FOR_EACH_ROW(i, rows) {
        char room[ADDRESS_TEXT_MAX];
        suite_label_row(rows[i][0]);
        const char *stored = (const char *)address_to_store(qvt_slice_text(rows[i][0]), room).data;
        EXPECT_TEXT(stored, rows[i][1]);
        CU_ASSERT(is_same(stored, rows[i][0]));
    }
}

static void an_ipv6_address_has_one_pair_of_brackets_before_its_port(void)
{
    char room[ADDRESS_WITH_PORT_SIZE];
    EXPECT_TEXT(address_with_port(qvt_slice_text("fd00::5"), 80, room), "[fd00::5]:80");
    EXPECT_TEXT(address_with_port(qvt_slice_text("[fd00::5]"), 80, room), "[fd00::5]:80");
    EXPECT_TEXT(address_with_port(qvt_slice_text("orders"), 80, room), "orders:80");
}

static void a_loopback_address_is_known_however_it_is_written(void)
{
    static const char *const loopback[] = {"127.0.0.1",        "127.0.1.1",  "[0::1]",
                                           "::ffff:127.0.0.1", "LocalHost.", "web.localhost"};
    static const char *const others[] = {"10.0.0.127", "::2", "127.example", "127", "localhost.example",
                                         "/run/silo",  ""};

    FOR_EACH_ROW(i, loopback) {
        suite_label_row(loopback[i]);
        CU_ASSERT(address_is_loopback(qvt_slice_text(loopback[i])));
    }
    FOR_EACH_ROW(i, others) {
        suite_label_row(others[i]);
        CU_ASSERT_FALSE(address_is_loopback(qvt_slice_text(others[i])));
    }
}

static void a_newcomer_displaces_one_silo_and_none_that_share_the_address(void)
{
    CU_ASSERT_FALSE(address_displaces(0));
    CU_ASSERT(address_displaces(1));
    CU_ASSERT_FALSE(address_displaces(2));
}

static void only_a_silo_that_callers_may_get_is_open(void)
{
    CU_ASSERT(address_is_open(SILO_STATUS_ACTIVE, SCHEDULING_SCHEDULABLE));
    CU_ASSERT(address_is_open(SILO_STATUS_ACTIVE, SCHEDULING_CORDONED));
    CU_ASSERT_FALSE(address_is_open(SILO_STATUS_ACTIVE, SCHEDULING_DRAINING));
    CU_ASSERT_FALSE(address_is_open(SILO_STATUS_JOINING, SCHEDULING_SCHEDULABLE));
    CU_ASSERT_FALSE(address_is_open(SILO_STATUS_DEAD, SCHEDULING_SCHEDULABLE));
}

static void a_silo_that_drains_by_itself_is_not_displaced(void)
{
    qvt_slice nobody = {NULL, 0};
    CU_ASSERT(address_is_displaced(SCHEDULING_DRAINING, qvt_slice_text("b")));
    CU_ASSERT_FALSE(address_is_displaced(SCHEDULING_DRAINING, nobody));
    CU_ASSERT_FALSE(address_is_displaced(SCHEDULING_SCHEDULABLE, qvt_slice_text("b")));
    EXPECT_EQUAL(address_scheduling_after(SCHEDULING_UNSPECIFIED), SCHEDULING_SCHEDULABLE);
    EXPECT_EQUAL(address_scheduling_after(SCHEDULING_STAGED), SCHEDULING_STAGED);
}

SUITE_MAIN("rules/address", SUITE_CASE(an_address_is_the_same_however_it_is_written),
           SUITE_CASE(other_addresses_and_ports_differ), SUITE_CASE(an_address_that_no_caller_can_reach_has_a_fault),
           SUITE_CASE(an_address_of_any_length_is_read_safely), SUITE_CASE(only_an_ipv6_address_is_rewritten),
           SUITE_CASE(an_ipv6_address_has_one_pair_of_brackets_before_its_port),
           SUITE_CASE(a_loopback_address_is_known_however_it_is_written),
           SUITE_CASE(a_newcomer_displaces_one_silo_and_none_that_share_the_address),
           SUITE_CASE(only_a_silo_that_callers_may_get_is_open),
           SUITE_CASE(a_silo_that_drains_by_itself_is_not_displaced))
