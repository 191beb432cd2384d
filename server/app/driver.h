/* Calls api_turn after the input that woke the API has been read, and when a deadline of the API has
 * come. */
#ifndef QVT_SERVER_APP_DRIVER_H
#define QVT_SERVER_APP_DRIVER_H

#include <uv.h>

#include "server/app/standstill.h"
#include "server/gateway/turn.h"
#include "server/api/api.h"

/* The caller owns it. It must not move from driver_init until the loop has ended. */
struct driver {
    struct api *api; /* NULL until driver_start */
    struct store *store;
    struct turn turn;
    uv_timer_t timer;
    struct standstill standstill;
    int64_t armed_us; /* what the timer waits for; INT64_MAX: nothing */
    void (*on_turned)(void *data);
    void *data;
};

/* on_turned comes after each turn of the API. */
void driver_init(struct driver *driver, uv_loop_t *loop, struct store *store, void (*on_turned)(void *data),
                 void *data);

/* Asks for a turn: what the API's on_wake calls. */
void driver_wake(void *data);

/* Follows the API, which may have asked for a turn already. */
void driver_start(struct driver *driver, struct api *api);

void driver_close(struct driver *driver);

#endif
