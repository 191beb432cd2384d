#include "qvtctl/wrapper/readiness.h"

#include "base/minmax.h"
#include "qvtctl/cli/output/report.h"

enum {
    FAILURES_TO_WITHDRAW = 2, /* the silo may withdraw after so many failed checks in a row */
    FAILURES_AMONG_OTHERS = 4 /* by then, other silos with the same trouble have said so */
};

static bool is_unhealthy(const struct readiness *readiness)
{
    return readiness->last != CHECK_CLOSED && readiness->failures >= FAILURES_TO_WITHDRAW;
}

bool readiness_is_port_closed(const struct readiness *readiness)
{
    return readiness->last == CHECK_CLOSED && readiness->failures >= FAILURES_TO_WITHDRAW;
}

void readiness_record(struct readiness *readiness, enum check_result result)
{
    struct membership *membership = readiness->membership;
    readiness->last = result;
    readiness->poller->others = OTHERS_UNKNOWN;
    if (result == CHECK_PASSED) {
        readiness->failures = 0;
        readiness->was_ready = true;
        readiness->has_logged_others = false;
    } else if (result == CHECK_UNFIT) {
        readiness->failures = max_u32(readiness->failures + 1, FAILURES_AMONG_OTHERS);
    } else {
        readiness->failures++;
    }

    if (readiness->failures == 1 && membership->state.is_offered) {
        membership_send_heartbeat(membership); /* withdraw needs to know whether the silo drains */
    }
    if (result != CHECK_CLOSED) {
        membership_set_unhealthy(membership, membership->state.is_offered && is_unhealthy(readiness));
    }
}

bool readiness_is_last_resort(struct readiness *readiness, int64_t now_ms)
{
    if (!is_unhealthy(readiness)) {
        return false;
    }

    if (readiness->poller->others == OTHERS_UNKNOWN) {
        tracker_poller_ask_others(readiness->poller, now_ms);
    }
    return readiness->poller->others == OTHERS_UNHEALTHY;
}

/* Each silo reports that it is unhealthy before it looks at the others. So the last one that looks stays. */
static bool must_withdraw(struct readiness *readiness, int64_t now_ms)
{
    if (readiness->last == CHECK_CLOSED) {
        return true;
    }

    if (readiness_is_last_resort(readiness, now_ms) && !readiness->has_logged_others) {
        readiness->has_logged_others = true;
        report_notice("%sthe silo goes on serving, because no other silo is healthy", readiness->log_prefix);
    }
    return readiness->poller->others == OTHERS_HEALTHY && readiness->failures >= FAILURES_AMONG_OTHERS;
}

/* A silo that drains does not leave, because its next incarnation would not drain. While the tracker is unreachable,
 * the silo cannot leave, and its next registration would count as a crash. */
static void withdraw(struct readiness *readiness, int64_t now_ms)
{
    struct membership *membership = readiness->membership;
    if (membership->state.drain == QVT_DRAIN_QUEUED) {
        membership_drain(membership);
    } else if (membership->state.drain == QVT_DRAIN_NONE && !membership->state.is_leaving &&
               membership_is_heartbeat_answered(membership) && must_withdraw(readiness, now_ms)) {
        report_notice("%sthe silo is JOINING again until %s", readiness->log_prefix,
                      readiness->last == CHECK_CLOSED ? "its port takes connections" : readiness->condition);
        membership_leave(membership, false);
    }
}

void readiness_advance(struct readiness *readiness, int64_t now_ms)
{
    struct membership *membership = readiness->membership;
    if (readiness->last == CHECK_PASSED && membership->state.gate == GATE_OFFER) {
        membership_open_gate(membership);
    } else if (readiness->failures >= FAILURES_TO_WITHDRAW && membership->state.is_offered) {
        withdraw(readiness, now_ms);
    }
}
