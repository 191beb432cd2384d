/* Before a silo unregisters, it reports the calls that no heartbeat has delivered yet. Loop thread. */
#ifndef QVT_CLIENT_CORE_LAST_REPORTS_H
#define QVT_CLIENT_CORE_LAST_REPORTS_H

#include <stdint.h>

#include "client/core/link.h"

struct registration;

struct last_reports {
    struct unary call;
    uint64_t number;  /* of the report under way */
    int64_t until_us; /* by the monotonic clock */
    bool is_repeated; /* the report under way was sent before, so newer calls may wait */
    bool is_asking;
    void (*on_done)(struct registration *registration, const qvt_error *error);
};

/* Sends the open report again, and then the newer calls. Sends nothing if there are no calls. This takes at most half of timeout_ms, because a silo that
 * fails to unregister counts as crashed. Calls on_done once, possibly before it returns. */
void last_reports_send(struct registration *registration, uint32_t timeout_ms,
                       void (*on_done)(struct registration *registration, const qvt_error *error));

#endif
