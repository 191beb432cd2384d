/* Runs the turns of the API on the event loop. driver_wake and the timer both lead to run_turn, which calls api_turn
 * and then arms the timer for the API's next deadline. */
#include "server/app/driver.h"

#include "base/list.h"

static void run_turn(struct turn *turn);

static void on_timer(uv_timer_t *timer)
{
    struct driver *driver = timer->data;
    driver->armed_us = INT64_MAX;
    run_turn(&driver->turn);
}

/* The timer only moves to an earlier time, because waking early is cheaper than arming it in every turn. Work that
 * is due already runs in the next turn of the loop, after the requests that came meanwhile. */
static void arm_timer(struct driver *driver)
{
    int64_t deadline_us = api_deadline_us(driver->api);
    if (deadline_us >= driver->armed_us) {
        return;
    }

    int64_t wait_us = deadline_us - store_monotonic_us(driver->store);
    if (wait_us <= 0) {
        turn_want(&driver->turn);
        return;
    }

    uint64_t wait_ms = (uint64_t)(wait_us + 999) / 1000;
    driver->armed_us = deadline_us;
    uv_timer_start(&driver->timer, on_timer, wait_ms, 0);
}

static void run_turn(struct turn *turn)
{
    struct driver *driver = LIST_ENTRY(turn, struct driver, turn);
    if (driver->api == NULL) {
        return;
    }

    api_turn(driver->api);
    driver->on_turned(driver->data);
    arm_timer(driver);
}

void driver_init(struct driver *driver, uv_loop_t *loop, struct store *store, void (*on_turned)(void *data), void *data)
{
    *driver = (struct driver){.store = store, .armed_us = INT64_MAX, .on_turned = on_turned, .data = data};
    turn_init(&driver->turn, loop, run_turn, NULL);
    uv_timer_init(loop, &driver->timer);
    driver->timer.data = driver;
    standstill_init(&driver->standstill, loop);
}

void driver_wake(void *data)
{
    struct driver *driver = data;
    turn_want(&driver->turn);
}

void driver_start(struct driver *driver, struct api *api)
{
    driver->api = api;
    turn_want(&driver->turn);
}

void driver_close(struct driver *driver)
{
    driver->api = NULL;
    uv_close((uv_handle_t *)&driver->timer, NULL);
    standstill_close(&driver->standstill);
    turn_close(&driver->turn, NULL);
}
