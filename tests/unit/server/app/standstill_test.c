#include "server/app/standstill.h"

#include <string.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "base/awake.h"
#include "tests/support/suite.h"

static char order[8]; /* what the loop ran: 's' the socket, 't' the timer */

static void note(char what)
{
    size_t len = strlen(order);
    if (len + 1 < sizeof order) {
        order[len] = what;
    }
}

static void on_timer(uv_timer_t *timer)
{
    note('t');
    uv_close((uv_handle_t *)timer, NULL);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    note('s');
    uv_close((uv_handle_t *)poll, NULL);
}

/* The process is stopped here. What a peer sends meanwhile waits in the socket. */
static void stop_in_callback(uv_async_t *async)
{
    const int *peer = async->data;
    EXPECT_EQUAL(write(*peer, "x", 1), 1);
    uv_sleep(AWAKE_GAP_MS + 100);
    uv_close((uv_handle_t *)async, NULL);
}

static void sockets_are_read_before_timers_when_the_process_was_stopped_in_a_callback(void)
{
    uv_loop_t loop;
    struct standstill standstill;
    uv_timer_t timer;
    uv_poll_t socket;
    uv_async_t async;
    int ends[2];
    memset(order, 0, sizeof order);
    EXPECT_EQUAL_FATAL(uv_loop_init(&loop), 0);
    EXPECT_EQUAL_FATAL(pipe(ends), 0);
    standstill_init(&standstill, &loop);

    uv_timer_init(&loop, &timer);
    uv_timer_start(&timer, on_timer, AWAKE_GAP_MS / 2, 0);
    uv_poll_init(&loop, &socket, ends[0]);
    uv_poll_start(&socket, UV_READABLE, on_readable);
    uv_async_init(&loop, &async, stop_in_callback);
    async.data = &ends[1];
    uv_async_send(&async);

    uv_run(&loop, UV_RUN_DEFAULT);
    EXPECT_TEXT(order, "st");

    standstill_close(&standstill);
    uv_run(&loop, UV_RUN_DEFAULT);
    EXPECT_EQUAL(uv_loop_close(&loop), 0);
    close(ends[0]);
    close(ends[1]);
}

SUITE_MAIN("server/standstill", SUITE_CASE(sockets_are_read_before_timers_when_the_process_was_stopped_in_a_callback))
