/* The server may stand still: stopped, frozen with its container, moved with its machine, or asleep. Silos and clients
 * go on meanwhile, and what they sent waits in the sockets. So that time does not count against them, and when the
 * server runs again, it reads the sockets before any timer of a connection is due. */
#ifndef QVT_SERVER_APP_STANDSTILL_H
#define QVT_SERVER_APP_STANDSTILL_H

#include <uv.h>

#include "base/clock.h"

/* The caller owns it. It must not move from standstill_init until the loop has ended. */
struct standstill {
    uv_timer_t look;
    uv_check_t check;
    uint64_t checked_ms; /* when the loop last read its sockets */
};

/* The clock for leases: monotonic_us stands still with the server. For the loop's thread. Static. */
const struct clock *standstill_clock(void);

/* Reads the clocks regularly, so that a gap shows a standstill. Does not keep the loop alive. Call this in the loop's
 * thread. A thread may have only one such loop. */
void standstill_init(struct standstill *standstill, uv_loop_t *loop);
void standstill_close(struct standstill *standstill);

#endif
