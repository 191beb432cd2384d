#include "server/upgrade/demand.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/server/upgrade/asking.h"

static struct asking asking;

/* All finds of the last 10 minutes of callers with this name. */
static uint64_t finds_of(struct demand *demand, const char *name)
{
    const struct demand_asked *asked = NULL;
    int64_t now_us = demand_now_us(demand);
    uint64_t finds = 0;
    size_t cursor = 0;
    while ((asked = demand_next(demand, &cursor)) != NULL) {
        for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
            finds += qvt_slice_equal(caller->name, qvt_slice_text(name)) ? demand_finds(caller, now_us) : 0;
        }
    }
    return finds;
}

static void finds_count_for_10_minutes(void)
{
    asking_open(&asking);
    for (int minute = 0; minute < 30; minute++) {
        asking_ask(&asking, "web Order 1.0.0; app Order 1.0.0; web Order 2.0.0");
        uint64_t minutes = minute < 10 ? (uint64_t)minute + 1 : 10;
        CU_ASSERT_EQUAL(finds_of(&asking.demand, "web"), 2 * minutes);
        CU_ASSERT_EQUAL(finds_of(&asking.demand, "app"), minutes);
        virtual_clock_advance_ms(&asking.clock, 60000);
    }
    virtual_clock_advance_ms(&asking.clock, DEMAND_TIME_US / 1000);
    CU_ASSERT_EQUAL(finds_of(&asking.demand, "web"), 0);
    asking_ask(&asking, "late Cart 1.0.0");
    CU_ASSERT_EQUAL(asking.demand.callers.count, 1); /* the others are forgotten */
    CU_ASSERT_EQUAL(asking.demand.questions.count, 1);
    asking_close(&asking);
}

static void too_many_callers_are_counted_without_their_names(void)
{
    char question[64];
    asking_open(&asking);
    for (int i = 0; i < DEMAND_CALLERS_MAX + 100; i++) {
        (void)snprintf(question, sizeof(question), "caller-%d Order 1.0.0", i);
        asking_ask(&asking, question);
    }
    CU_ASSERT_EQUAL(asking.demand.callers.count, DEMAND_CALLERS_MAX + 1);
    CU_ASSERT_EQUAL(finds_of(&asking.demand, "caller-0"), 1);
    CU_ASSERT_EQUAL(finds_of(&asking.demand, ""), 100);
    asking_close(&asking);
}

static void a_question_without_room_makes_demand_unknown(void)
{
    char question[64];
    asking_open(&asking);
    asking_wait(&asking);
    CU_ASSERT_TRUE(demand_is_known(&asking.demand, demand_now_us(&asking.demand)));
    for (int i = 0; i < 2 * DEMAND_CALLERS_MAX; i++) {
        (void)snprintf(question, sizeof(question), "? Order 1.0.%d", i);
        asking_ask(&asking, question);
    }
    CU_ASSERT_TRUE(demand_is_known(&asking.demand, demand_now_us(&asking.demand)));
    asking_ask(&asking, "? Order 2.0.0");
    CU_ASSERT_FALSE(demand_is_known(&asking.demand, demand_now_us(&asking.demand)));
    asking_close(&asking);
}

static void a_clock_that_is_set_begins_anew(void)
{
    asking_open(&asking);
    asking_wait(&asking);
    asking_ask(&asking, "web Order 1.0.0");
    asking.clock.wall_us += INT64_C(86400000000);
    CU_ASSERT_EQUAL(finds_of(&asking.demand, "web"), 0);
    CU_ASSERT_FALSE(demand_is_known(&asking.demand, demand_now_us(&asking.demand)));
    asking_ask(&asking, "web Order 1.0.0");
    asking_wait(&asking);
    CU_ASSERT_TRUE(demand_is_known(&asking.demand, demand_now_us(&asking.demand)));
    asking.clock.wall_us -= INT64_C(2 * 86400000000);
    CU_ASSERT_FALSE(demand_is_known(&asking.demand, demand_now_us(&asking.demand)));
    asking_close(&asking);
}

/* ---- other trackers ---- */

/* Lets `to` hear what `from` tells; NULL: nobody tells anything any more. */
static void tell(struct demand *from, struct demand *to)
{
    struct buf value = BUF_INIT;
    if (from != NULL) {
        CU_ASSERT_EQUAL_FATAL(demand_exchange.tell(from, &value), QVT_OK);
        CU_ASSERT_NOT_EQUAL(value.len, 0);
    }
    const struct store_value heard = {"other", buf_slice(&value)};
    demand_exchange.hear(to, &heard, from == NULL ? 0 : 1);
    buf_deinit(&value);
}

static void trackers_tell_each_other_what_they_counted(void)
{
    struct demand late;
    asking_open(&asking);
    asking_wait(&asking);
    asking_ask(&asking, "web Order 1.0.0; web Order 1.0.0; ? Cart 1.0.0 MINOR");
    demand_init(&late, NULL, asking.store, "two");
    CU_ASSERT_FALSE(demand_is_known(&late, demand_now_us(&late)));
    tell(&asking.demand, &late);
    CU_ASSERT_TRUE(demand_is_known(&late, demand_now_us(&late)));
    CU_ASSERT_EQUAL(finds_of(&late, "web"), 2);
    CU_ASSERT_EQUAL(finds_of(&late, ""), 1);
    CU_ASSERT_EQUAL(late.questions.count, 2);

    /* The first tracker ends. What it told stays true until it is too old. */
    virtual_clock_advance_ms(&asking.clock, DEMAND_TIME_US / 1000 - 10000);
    CU_ASSERT_EQUAL(finds_of(&late, "web"), 2);
    virtual_clock_advance_ms(&asking.clock, 10000);
    CU_ASSERT_EQUAL(finds_of(&late, "web"), 0);
    tell(NULL, &late);
    CU_ASSERT_TRUE(demand_is_known(&late, demand_now_us(&late)));
    demand_deinit(&late);
    asking_close(&asking);
}

static void finds_of_others_are_not_told_again(void)
{
    struct demand second;
    asking_open(&asking);
    demand_init(&second, NULL, asking.store, "two");
    asking_ask(&asking, "web Order 1.0.0");
    tell(&asking.demand, &second);
    tell(&second, &asking.demand);
    CU_ASSERT_EQUAL(finds_of(&asking.demand, "web"), 1);
    CU_ASSERT_EQUAL(finds_of(&second, "web"), 1);
    demand_deinit(&second);
    asking_close(&asking);
}

static void a_tracker_that_nobody_asks_forgets_what_others_told(void)
{
    struct demand idle;
    struct buf value = BUF_INIT;
    asking_open(&asking);
    demand_init(&idle, NULL, asking.store, "two");
    asking_ask(&asking, "web-1 Order 1.0.0");
    tell(&asking.demand, &idle);
    virtual_clock_advance_ms(&asking.clock, DEMAND_TIME_US / 1000 + 10000);
    asking_ask(&asking, "web-2 Order 2.0.0");
    tell(&asking.demand, &idle);
    CU_ASSERT_EQUAL(demand_exchange.tell(&idle, &value), QVT_OK);
    CU_ASSERT_EQUAL(idle.callers.count, 1);
    CU_ASSERT_EQUAL(idle.questions.count, 1);
    CU_ASSERT_EQUAL(finds_of(&idle, "web-2"), 1);
    buf_deinit(&value);
    demand_deinit(&idle);
    asking_close(&asking);
}

static void an_unchanged_demand_is_told_once_in_a_window(void)
{
    struct buf value = BUF_INIT;
    asking_open(&asking);
    asking_ask(&asking, "web Order 1.0.0");
    CU_ASSERT_EQUAL(demand_exchange.tell(&asking.demand, &value), QVT_OK);
    size_t len = value.len;
    CU_ASSERT_NOT_EQUAL(len, 0);
    asking_ask(&asking, "web Order 1.0.0");
    CU_ASSERT_EQUAL(demand_exchange.tell(&asking.demand, &value), QVT_OK);
    CU_ASSERT_EQUAL(value.len, len);
    asking_ask(&asking, "web Order 2.0.0");
    CU_ASSERT_EQUAL(demand_exchange.tell(&asking.demand, &value), QVT_OK);
    CU_ASSERT_TRUE(value.len > 2 * len);
    buf_deinit(&value);
    asking_close(&asking);
}

SUITE_MAIN("server/upgrade/demand", SUITE_CASE(finds_count_for_10_minutes),
           SUITE_CASE(too_many_callers_are_counted_without_their_names),
           SUITE_CASE(a_question_without_room_makes_demand_unknown), SUITE_CASE(a_clock_that_is_set_begins_anew),
           SUITE_CASE(trackers_tell_each_other_what_they_counted), SUITE_CASE(finds_of_others_are_not_told_again),
           SUITE_CASE(a_tracker_that_nobody_asks_forgets_what_others_told),
           SUITE_CASE(an_unchanged_demand_is_told_once_in_a_window))
