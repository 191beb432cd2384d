/* Which of the requests that callers leave have hung. */
#include "qvtctl/proxy/hangs.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/suite.h"

static const struct caller_wait CURRENT = {.is_on_current = true, .has_silo_served = true};
static const struct caller_wait TARGET = {.is_on_target = true, .has_silo_served = true};

static struct hangs hangs;
static struct endpoint_list tolerated;

static void reset_hangs(void)
{
    memset(&hangs, 0, sizeof hangs);
    tolerated.count = 0;
}

static struct caller_wait wait_at(struct caller_wait silo, const char *path, long wait_ms)
{
    static struct endpoint_name endpoint;
    snprintf(endpoint.text, sizeof endpoint.text, "GET %s", path);
    silo.endpoint = &endpoint;
    silo.wait_ms = wait_ms;
    return silo;
}

static void answer(struct caller_wait silo, const char *path, int count, long wait_ms)
{
    const struct caller_wait wait = wait_at(silo, path, wait_ms);
    for (int i = 0; i < count; i++) {
        hangs_add_answer(&hangs, &wait);
    }
}

/* Returns how many of the requests have hung. */
static int leave(struct caller_wait silo, const char *path, int count, long wait_ms)
{
    const struct caller_wait wait = wait_at(silo, path, wait_ms);
    int hung = 0;
    for (int i = 0; i < count; i++) {
        hung += hangs_add_left_request(&hangs, &wait, false, tolerated) == HANG_FOUND;
    }
    return hung;
}

static void a_hang_lasts_twice_as_long_as_nine_in_ten_waits(void)
{
    static const struct {
        int quick, slow, slow_ms, left_ms, hung;
    } rows[] = {
        {0, 9, 1500, 3199, 0},  {0, 9, 1500, 3200, 1},  {0, 9, 1600, 3200, 0},
        {9, 1, 25000, 3000, 1}, {8, 2, 25000, 3000, 0}, {0, 9, 55000, 500000, 0},
    };

    FOR_EACH_ROW(i, rows) {
        reset_hangs();
        answer(CURRENT, "/a", rows[i].quick, 5);
        answer(CURRENT, "/a", rows[i].slow, rows[i].slow_ms);
        EXPECT_EQUAL(leave(TARGET, "/a", 1, rows[i].left_ms), rows[i].hung);
    }
}

static void the_usual_wait_follows_recent_answers(void)
{
    reset_hangs();
    answer(CURRENT, "/a", 10000, 5);
    answer(CURRENT, "/a", 30, 25000);
    EXPECT_EQUAL(leave(TARGET, "/a", 1, 3000), 0);

    answer(CURRENT, "/a", 300, 5);
    EXPECT_EQUAL(leave(TARGET, "/a", 1, 3000), 1);
}

static void the_target_cannot_make_its_waits_usual(void)
{
    reset_hangs();
    answer(CURRENT, "/a", 1, 5);
    answer(TARGET, "/a", 100, 25000);
    EXPECT_EQUAL(leave(TARGET, "/a", 100, 3000), 100);
}

static void an_outage_does_not_become_usual(void)
{
    reset_hangs();
    answer(CURRENT, "/a", 20, 5);
    EXPECT_EQUAL(leave(CURRENT, "/a", 1000, 3000), 1000);
}

static void left_polls_between_quick_answers_become_usual(void)
{
    reset_hangs();
    answer(CURRENT, "/poll", 100, 5);
    for (int i = 0; i < 20; i++) {
        answer(CURRENT, "/poll", 1, 5);
        leave(CURRENT, "/poll", 1, 3000);
    }
    EXPECT_EQUAL(leave(TARGET, "/poll", 1, 3000), 0);
}

static void a_poll_that_the_current_build_never_answers_never_hangs(void)
{
    reset_hangs();
    EXPECT_EQUAL(leave(CURRENT, "/poll", 100, 1000), 0);
    EXPECT_EQUAL(leave(CURRENT, "/poll", 100, 30000), 0);
    EXPECT_EQUAL(leave((struct caller_wait){.is_on_target = true}, "/poll", 1, 30000), 0);
}

static void an_unknown_endpoint_hangs_only_on_a_new_silo_that_has_served_nothing(void)
{
    static const struct {
        struct caller_wait silo;
        int hung;
    } rows[] = {
        {{.is_on_target = true}, 5},
        {{.is_on_target = true, .has_silo_served = true}, 0},
        {{.is_on_current = true}, 0},
        {{.is_on_current = false}, 0}, /* an earlier build that still has pinned users */
    };

    FOR_EACH_ROW(i, rows) {
        reset_hangs();
        answer(CURRENT, "/", 100, 5);
        EXPECT_EQUAL(leave(rows[i].silo, "/poll", 5, 3000), rows[i].hung);
    }
}

static void a_tolerated_long_poll_is_no_outage_after_its_rollout(void)
{
    static char path[] = "/news", *names[] = {path};
    reset_hangs();
    answer(CURRENT, "/news", 100, 5);

    tolerated = (struct endpoint_list){names, 1};
    EXPECT_EQUAL(leave(TARGET, "/news", 1, 3000), 0);

    tolerated.count = 0;
    EXPECT_EQUAL(leave(CURRENT, "/news", 100, 3000), 0);
}

static void a_tolerated_endpoint_hangs_on_no_build(void)
{
    static char path[] = "/news", *names[] = {path};
    reset_hangs();
    tolerated = (struct endpoint_list){names, 1};

    answer(CURRENT, "/news", 100, 5);
    answer(CURRENT, "/pay", 100, 5);
    EXPECT_EQUAL(leave(CURRENT, "/news", 1, 3000), 0);
    EXPECT_EQUAL(leave(CURRENT, "/pay", 1, 3000), 1);
}

static void the_paths_of_a_crawler_do_not_change_the_waits_of_other_endpoints(void)
{
    reset_hangs();
    answer(CURRENT, "/pay", 2, 5);
    answer(CURRENT, "/report", 2, 25000);

    for (int i = 0; i < 500000; i++) {
        char path[20];
        snprintf(path, sizeof path, "/%d", i);
        answer(CURRENT, path, 1, 5);
    }

    EXPECT_EQUAL(leave(TARGET, "/pay", 1, 3000), 1);
    EXPECT_EQUAL(leave(TARGET, "/report", 1, 3000), 0);
    EXPECT_EQUAL(leave(TARGET, "/poll", 1, 3000), 0);
}

SUITE_MAIN("proxy/hangs", SUITE_CASE(a_hang_lasts_twice_as_long_as_nine_in_ten_waits),
           SUITE_CASE(the_usual_wait_follows_recent_answers), SUITE_CASE(the_target_cannot_make_its_waits_usual),
           SUITE_CASE(an_outage_does_not_become_usual), SUITE_CASE(left_polls_between_quick_answers_become_usual),
           SUITE_CASE(a_poll_that_the_current_build_never_answers_never_hangs),
           SUITE_CASE(an_unknown_endpoint_hangs_only_on_a_new_silo_that_has_served_nothing),
           SUITE_CASE(a_tolerated_long_poll_is_no_outage_after_its_rollout),
           SUITE_CASE(a_tolerated_endpoint_hangs_on_no_build),
           SUITE_CASE(the_paths_of_a_crawler_do_not_change_the_waits_of_other_endpoints))
