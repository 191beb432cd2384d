#include "server/gateway/work_queue.h"

#include <CUnit/Basic.h>

#include "tests/support/suite.h"

enum { ITEMS = 100, LARGE = 200 * 1024 };

static uv_loop_t loop;
static struct work_queue queue;
static struct work_item items[ITEMS];
static size_t served;
static size_t held_each;

static void on_serve(struct work_item *item)
{
    CU_ASSERT_PTR_EQUAL(item, &items[served]);
    served++;
    if (held_each > 0) {
        work_queue_hold(&queue, item, held_each);
    }
}

static void join(size_t count, size_t bytes)
{
    served = held_each = 0;
    EXPECT_EQUAL_FATAL(uv_loop_init(&loop), 0);
    work_queue_init(&queue, &loop, on_serve, NULL);
    for (size_t i = 0; i < count; i++) {
        work_item_init(&items[i]);
        work_queue_add(&queue, &items[i], bytes);
    }
}

static void close_queue(void)
{
    turn_close(&queue.turn, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    EXPECT_EQUAL(uv_loop_close(&loop), 0);
}

static void each_turn_serves_one_large_body(void)
{
    join(3, LARGE);
    for (size_t turn = 0; turn < 5; turn++) {
        EXPECT_EQUAL(served, turn < 3 ? turn : 3);
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    close_queue();
}

static void a_turn_serves_several_smaller_bodies(void)
{
    join(ITEMS, WORK_QUEUE_BYTES_A_TURN / 4);
    uv_run(&loop, UV_RUN_NOWAIT);
    EXPECT_EQUAL(served, 4);
    work_queue_finish(&queue);
    EXPECT_EQUAL(served, ITEMS);
    close_queue();
}

static void the_queue_stops_while_served_requests_hold_much_memory(void)
{
    join(4, LARGE);
    held_each = WORK_QUEUE_HELD_BYTES_MAX / 2;
    for (size_t turn = 0; turn < 5; turn++) {
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    EXPECT_EQUAL(served, 2);
    work_queue_remove(&queue, &items[0]);
    for (size_t turn = 0; turn < 5; turn++) {
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    EXPECT_EQUAL(served, 3);
    close_queue();
}

static void a_removed_request_is_not_served(void)
{
    join(1, LARGE);
    work_queue_remove(&queue, &items[0]);
    work_queue_remove(&queue, &items[0]);
    uv_run(&loop, UV_RUN_DEFAULT);
    EXPECT_EQUAL(served, 0);
    close_queue();
}

SUITE_MAIN("server/gateway/work_queue", SUITE_CASE(each_turn_serves_one_large_body),
           SUITE_CASE(a_turn_serves_several_smaller_bodies),
           SUITE_CASE(the_queue_stops_while_served_requests_hold_much_memory),
           SUITE_CASE(a_removed_request_is_not_served))
