/* Finds the requests that a silo drops without an answer. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_DROP_DETECTOR_H
#define QVT_QVTCTL_PROXY_HAPROXY_DROP_DETECTOR_H

#include <stdbool.h>
#include <stdint.h>

#include "qvtctl/proxy/roster.h"
#include "qvt/error.h"

/* What qvtctl knows of the drops in one process of HAProxy. Starts zeroed. */
struct drop_detector {
    int64_t last_reading; /* what the counters have said last */
    int64_t count;        /* how many drops two readings in a row have shown */
    int64_t until_ms;     /* when the detour ends */
    struct drop_ledger ledger;
};

struct worker;

/* Takes a reading of how many requests the process has dropped since its start. Returns whether requests should take
 * the detour now. Pure. */
bool drop_detector_update(struct drop_detector *detector, int64_t reading, bool has_rollout, int64_t now_ms);

/* Reads the backend's counters, and turns the detour on or off. An old saved configuration may ignore that.
 * If the silos speak HTTP/2, it counts their drops instead. Call it right after checks_update_health.
 * The errors are those of socket.h. */
QVT_MUST_CHECK qvt_status drop_detector_poll(struct worker *worker, const struct proxy_plan *plan,
                                             struct roster *roster, int64_t now_ms, qvt_error *error);

#endif
