#include "server/app/certificate_watch.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)

static struct certificate_watch watch;
static int64_t now_s;
static unsigned warnings;
static char last_line[200];

static void keep_line(void *data, enum log_level level, qvt_slice line)
{
    (void)data;
    EXPECT_EQUAL(level, LOG_WARN);
    warnings++;
    (void)snprintf(last_line, sizeof last_line, "%.*s", (int)line.len, (const char *)line.data);
}

static void load(int64_t left_s)
{
    certificate_watch_load(&watch, now_s + left_s, now_s);
}

static void start_with(int64_t left_s)
{
    static const struct log log = {.sink = keep_line};
    watch = (struct certificate_watch){.log = &log};
    now_s = 20000 * DAY_S;
    warnings = 0;
    load(left_s);
}

static void pass(int64_t duration_s)
{
    const int64_t end_s = now_s + duration_s;
    while (now_s < end_s) {
        now_s += HOUR_S;
        certificate_watch_check(&watch, now_s);
    }
}

static void warnings_come_daily_from_the_last_week_on(void)
{
    start_with(365 * DAY_S);
    pass(358 * DAY_S - HOUR_S);
    EXPECT_EQUAL(warnings, 0);

    pass(7 * DAY_S);
    EXPECT_EQUAL(warnings, 7);
    EXPECT_TEXT(last_line, "level=warn event=\"tls certificate ends soon\" seconds_left=86400");

    pass(2 * DAY_S);
    EXPECT_EQUAL(warnings, 9);
}

static void the_end_is_logged_at_once(void)
{
    start_with(HOUR_S);
    pass(HOUR_S);
    EXPECT_TEXT(last_line, "level=warn event=\"tls certificate has expired\" seconds_ago=0");
}

static void renewed_certificates_get_a_warning_only_if_a_renewal_is_late(void)
{
    start_with(DAY_S);
    EXPECT_EQUAL(warnings, 1);

    for (int i = 0; i < 10; i++) {
        pass(16 * HOUR_S);
        load(DAY_S);
        load(DAY_S); /* a SIGHUP reads the same files again */
    }
    EXPECT_EQUAL(warnings, 1);

    pass(18 * HOUR_S);
    EXPECT_EQUAL(warnings, 2);
}

static void a_certificate_that_ends_earlier_is_no_renewal(void)
{
    start_with(365 * DAY_S);
    load(DAY_S);
    EXPECT_EQUAL(warnings, 1);
}

SUITE_MAIN("server/app/certificate_watch", SUITE_CASE(warnings_come_daily_from_the_last_week_on),
           SUITE_CASE(the_end_is_logged_at_once),
           SUITE_CASE(renewed_certificates_get_a_warning_only_if_a_renewal_is_late),
           SUITE_CASE(a_certificate_that_ends_earlier_is_no_renewal))
