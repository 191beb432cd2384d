#include "server/gateway/work_queue.h"

#include <CUnit/Basic.h>

#include "tests/support/suite.h"

enum { PLACES = 100, LARGE = 200 * 1024 };

static uv_loop_t loop;
static struct line line;
static struct line_place places[PLACES];
static size_t served;
static size_t held_each;

static void on_serve(struct line_place *place)
{
    CU_ASSERT_PTR_EQUAL(place, &places[served]);
    served++;
    if (held_each > 0) {
        line_hold(&line, place, held_each);
    }
}

static void join(size_t count, size_t bytes)
{
    served = held_each = 0;
    CU_ASSERT_EQUAL_FATAL(uv_loop_init(&loop), 0);
    line_init(&line, &loop, on_serve, NULL);
    for (size_t i = 0; i < count; i++) {
        line_place_init(&places[i]);
        line_join(&line, &places[i], bytes);
    }
}

static void close_line(void)
{
    turn_close(&line.turn, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(uv_loop_close(&loop), 0);
}

static void each_turn_serves_one_large_body(void)
{
    join(3, LARGE);
    for (size_t turn = 0; turn < 5; turn++) {
        CU_ASSERT_EQUAL(served, turn < 3 ? turn : 3);
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    close_line();
}

static void a_turn_serves_several_smaller_bodies(void)
{
    join(PLACES, LINE_BYTES_A_TURN / 4);
    uv_run(&loop, UV_RUN_NOWAIT);
    CU_ASSERT_EQUAL(served, 4);
    line_finish(&line);
    CU_ASSERT_EQUAL(served, PLACES);
    close_line();
}

static void the_line_stands_still_while_answers_are_due_that_hold_much_memory(void)
{
    join(4, LARGE);
    held_each = LINE_HELD_BYTES_MAX / 2;
    for (size_t turn = 0; turn < 5; turn++) {
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    CU_ASSERT_EQUAL(served, 2);
    line_leave(&line, &places[0]);
    for (size_t turn = 0; turn < 5; turn++) {
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    CU_ASSERT_EQUAL(served, 3);
    close_line();
}

static void who_leaves_is_not_served(void)
{
    join(1, LARGE);
    line_leave(&line, &places[0]);
    line_leave(&line, &places[0]);
    uv_run(&loop, UV_RUN_DEFAULT);
    CU_ASSERT_EQUAL(served, 0);
    close_line();
}

SUITE_MAIN("server/gateway/line", SUITE_CASE(each_turn_serves_one_large_body),
           SUITE_CASE(a_turn_serves_several_smaller_bodies),
           SUITE_CASE(the_line_stands_still_while_answers_are_due_that_hold_much_memory),
           SUITE_CASE(who_leaves_is_not_served))
