#include "server/app/standstill.h"

#include "base/awake.h"
#include "rpc/net/timer.h"

static int64_t wall_us(void *data)
{
    (void)data;
    return clock_wall_us(clock_system());
}

static int64_t monotonic_us(void *data)
{
    return awake_time(data, clock_monotonic_us(clock_system()), AWAKE_GAP_MS * INT64_C(1000));
}

const struct clock *standstill_clock(void)
{
    static _Thread_local struct awake_clock awake_clock;
    static _Thread_local struct clock clock;
    clock = (struct clock){wall_us, monotonic_us, &awake_clock};
    return &clock;
}

static void on_look(uv_timer_t *timer)
{
    (void)timer;
    (void)clock_monotonic_us(standstill_clock());
    (void)net_timer_now_ms();
}

/* Delays a timer that is about to fire, because what it waits for may be in a socket that was not read yet. The
 * timer keeps its repeat interval. */
static void postpone(uv_handle_t *handle, void *data)
{
    (void)data;
    if (handle->type != UV_TIMER || !uv_is_active(handle)) {
        return;
    }

    uv_timer_t *timer = (uv_timer_t *)handle;
    if (uv_timer_get_due_in(timer) < AWAKE_GAP_MS) {
        uint64_t repeat_ms = uv_timer_get_repeat(timer);
        uv_timer_set_repeat(timer, AWAKE_GAP_MS);
        (void)uv_timer_again(timer);
        uv_timer_set_repeat(timer, repeat_ms);
    }
}

/* Runs when the loop has slept and called back for its sockets, and before its timers. libuv calls the oldest check
 * last, so nearly all work of the turn is done. The process may have been stopped during that work, so the loop reads
 * the clock again. */
static void on_check(uv_check_t *check)
{
    struct standstill *standstill = check->data;
    uv_update_time(check->loop);
    uint64_t now_ms = uv_now(check->loop);
    if (now_ms - standstill->checked_ms > AWAKE_GAP_MS) {
        uv_walk(check->loop, postpone, NULL);
        uv_timer_start(&standstill->look, on_look, AWAKE_LOOK_MS, AWAKE_LOOK_MS);
    }
    standstill->checked_ms = now_ms;
}

void standstill_init(struct standstill *standstill, uv_loop_t *loop)
{
    uv_timer_init(loop, &standstill->look);
    uv_check_init(loop, &standstill->check);
    standstill->check.data = standstill;
    standstill->checked_ms = uv_now(loop);

    net_timer_stand_still();
    uv_timer_start(&standstill->look, on_look, AWAKE_LOOK_MS, AWAKE_LOOK_MS);
    uv_check_start(&standstill->check, on_check);
    uv_unref((uv_handle_t *)&standstill->look);
    uv_unref((uv_handle_t *)&standstill->check);
}

void standstill_close(struct standstill *standstill)
{
    uv_close((uv_handle_t *)&standstill->look, NULL);
    uv_close((uv_handle_t *)&standstill->check, NULL);
}
