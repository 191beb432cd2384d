/* Connects the API to the event loop.
 *
 * The API does no I/O. It does its due work, such as appends, expiry and messages to watchers, when the driver calls
 * api_turn. The driver does so when the API has asked for a turn, and when the API's next deadline has come. A turn
 * that was asked for runs after the loop has read its sockets, so requests that arrive together share it. */
#ifndef QVT_SERVER_APP_DRIVER_H
#define QVT_SERVER_APP_DRIVER_H

#include <uv.h>

#include "server/app/standstill.h"
#include "server/gateway/turn.h"
#include "server/api/api.h"

/* The caller owns this struct, which must not move from driver_init until the loop has ended. */
struct driver {
    struct api *api; /* NULL until driver_start */
    struct store *store;
    struct turn turn;
    uv_timer_t timer;
    struct standstill standstill;
    int64_t armed_us; /* the deadline that the timer waits for; INT64_MAX: none */
    void (*on_turned)(void *data);
    void *data;
};

/* The driver reads the store's monotonic clock. It calls on_turned after each turn of the API. */
void driver_init(struct driver *driver, uv_loop_t *loop, struct store *store, void (*on_turned)(void *data),
                 void *data);

/* Asks for a turn. data is the driver. The API's on_wake callback calls this. */
void driver_wake(void *data);

/* Begins to drive the API. Schedules a first turn, because the API may have asked for one already. */
void driver_start(struct driver *driver, struct api *api);

/* Ends the turns, and closes the driver's handles. */
void driver_close(struct driver *driver);

#endif
