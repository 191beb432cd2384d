/* Keeps the lease of a registered silo. The client sends three heartbeats per TTL on one long stream. It moves to
 * another endpoint if the tracker is silent or cannot confirm the lease. While the silo drains, the client sends a
 * heartbeat every second, because the drain waits for what the heartbeats report. Loop thread.
 *
 *   IDLE --begin--> RESTING --third of the TTL--> ASKING --answer--> RESTING
 *                                                 ASKING --sixth of the TTL--> ASKING, elsewhere
 *   any --retry--> RETRYING --sixth of the TTL--> the registration tries again, or ASKING
 *
 * In any of these states the lease may be held: from a confirmed renewal until a TTL after that was sent. */
#ifndef QVT_CLIENT_LIB_CORE_LEASE_H
#define QVT_CLIENT_LIB_CORE_LEASE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include <uv.h>

#include "qvt/client.h"
#include "qvt/error.h"
#include "qvt/record.h"
#include "base/buf.h"
#include "client/lib/core/link.h"
#include "client/lib/core/loop.h"

struct registration;

struct lease {
    struct registration *registration;
    struct stream stream;
    uv_timer_t timer;                     /* drives the states above */
    uv_timer_t expiry;                    /* runs while the lease is held */
    bool is_asking;                       /* a heartbeat waits for its answer */
    int64_t sent_us;                      /* when the heartbeat under way was sent, by the monotonic clock */
    uint64_t report;                      /* the number of that heartbeat's report */
    _Atomic(qvt_drain_phase) drain_phase; /* as the last answer said; any thread may read it */
    bool is_held;
    int64_t held_until_us;
    _Atomic(int64_t) lapses_us; /* held_until_us as other threads see it; 0: there is no lease */
    struct job hurry;
    atomic_bool is_hurry_posted;
};

/* Whether a silo must end its actors in this phase of its drain. */
static inline bool lease_must_empty(qvt_drain_phase phase)
{
    return phase >= QVT_DRAIN_UNREACHABLE && phase != QVT_DRAIN_CANCELLED;
}

void lease_init(struct lease *lease, struct registration *registration);

/* The tracker granted the lease to a registration that was sent at sent_us. */
void lease_begin(struct lease *lease, int64_t sent_us);

/* Tries again after a sixth of the lease. */
void lease_retry(struct lease *lease);

/* The next heartbeat is due now. */
void lease_hurry(struct lease *lease);

/* Has the loop thread call lease_hurry. Any thread. */
void lease_post_hurry(struct lease *lease);

/* The channel has moved to another tracker. If the stream to the previous one is still open, this drops it and sends
 * the next heartbeat now. */
void lease_move_stream(struct lease *lease);

/* A watch delivered this record, which may be NULL. If it says that the client's silo drains, the next heartbeat is due
 * now, because its answer has the phase of the drain and the time left. */
void lease_on_silo_record(struct lease *lease, const qvt_silo_info *silo);

/* As lease_retry, and logs the error of what failed. */
void lease_retry_after(struct lease *lease, const char *event, const qvt_error *error);

/* As lease_retry, but at a random moment within a sixth of the lease. So the silos that a tracker lost together do not
 * all return at once. */
void lease_retry_spread(struct lease *lease);

/* The tracker says that the lease is over. Tells the application, and sends no heartbeat until lease_begin. */
void lease_lose(struct lease *lease);

/* The silo gives the lease up. Nothing is sent until lease_begin, and the application is not told. */
void lease_end(struct lease *lease);

/* Whether the lease is over by the clock, even if the loop has not noticed: after a process was stopped, any thread may
 * run first. Any thread. */
bool lease_has_lapsed(const struct lease *lease);

/* Appends a HeartbeatRequest with the registration's report of calls. If the last report was answered, it opens the
 * next one. NO_MEMORY. */
QVT_MUST_CHECK qvt_status lease_encode_heartbeat(qvt_client *client, struct buf *out);

/* Closes the timers. */
void lease_close(struct lease *lease);

#endif
