#include "rules/incarnation.h"

#include <inttypes.h>

#include "base/check.h"

#define HELD_AHEAD_MAX_US INT64_C(3600000000)

/* Which incarnation a registration gets. */
enum verdict { VERDICT_NEW, VERDICT_HELD, VERDICT_SAME, VERDICT_SUPERSEDED };

static bool is_held_elsewhere(const struct incarnation_claim *claim, uint64_t held)
{
    return held > 0 && claim->held_store_id[0] != '\0' && strcmp(claim->held_store_id, claim->store_id) != 0;
}

/* The first rule that fits. */
static enum verdict judge(const struct incarnation_claim *claim, struct incarnation before)
{
    /* Two silos never share an incarnation, because it names a lease. So a claim to another silo's number is
     * ignored. */
    uint64_t held = claim->held_by_another ? 0 : claim->held;
    if (before.number == 0) {
        return is_held_elsewhere(claim, held) ? VERDICT_HELD : VERDICT_NEW;
    }
    if (held > before.number) {
        return VERDICT_HELD;
    }
    if (claim->instance_id.len == 0 || qvt_slice_equal(claim->instance_id, before.instance_id)) {
        return before.status == SILO_STATUS_DEAD ? VERDICT_NEW : VERDICT_SAME;
    }
    return held == 0 ? VERDICT_NEW : VERDICT_SUPERSEDED;
}

static qvt_status refuse_superseded(qvt_slice silo_id, uint64_t number, qvt_error *error)
{
    qvt_error_set(error, QVT_ABORTED, "SUPERSEDED",
                  "silo \"%.*s\" belongs to another instance since incarnation %" PRIu64 "; this process has lost it",
                  (int)silo_id.len, (const char *)silo_id.data, number);
    qvt_error_fact(error, "incarnation", "%" PRIu64, number);
    return QVT_ABORTED;
}

static uint64_t next_number(const struct incarnation_claim *claim)
{
    uint64_t now = (uint64_t)claim->now_us;
    uint64_t next = (claim->ends_held && claim->held > claim->last_number ? claim->held : claim->last_number) + 1;
    return next > now ? next : now;
}

static enum proto_silo_status asked_status(const struct incarnation_claim *claim)
{
    return claim->status == SILO_STATUS_UNSPECIFIED ? SILO_STATUS_ACTIVE : claim->status;
}

/* What operators set stays with the silo id: a new incarnation gets it back, and only operators lift it. If the silo
 * is new, its registration may ask for STAGED or CORDONED. DRAINING belongs to one incarnation. A process that keeps
 * its incarnation may say that it drains, and a new incarnation does not drain. */
static struct incarnation begin_another(const struct incarnation_claim *claim, struct incarnation before, bool is_held)
{
    enum proto_scheduling by_operator = before.number == 0
                                            ? incarnation_operator_scheduling(claim->scheduling, SCHEDULING_UNSPECIFIED)
                                            : before.operator_scheduling;
    struct incarnation begun = {
        .instance_id = claim->instance_id,
        .number = is_held ? claim->held : next_number(claim),
        .registered_at_us = claim->now_us,
        .status = asked_status(claim),
        .scheduling = by_operator == SCHEDULING_UNSPECIFIED ? SCHEDULING_SCHEDULABLE : by_operator,
        .operator_scheduling = by_operator,
    };
    if (is_held && claim->scheduling == SCHEDULING_DRAINING) {
        begun.scheduling = SCHEDULING_DRAINING;
    }
    return begun;
}

/* A status only moves forward. Of the schedulings, a silo itself may only say that it drains. */
static struct incarnation continue_same(const struct incarnation_claim *claim, struct incarnation before)
{
    enum proto_silo_status asked = asked_status(claim);
    before.status = asked > before.status ? asked : before.status;
    before.scheduling = claim->scheduling == SCHEDULING_DRAINING ? SCHEDULING_DRAINING : before.scheduling;
    return before;
}

qvt_status incarnation_decide(struct incarnation *out, const struct incarnation_claim *claim, struct incarnation before,
                              qvt_error *error)
{
    /* If the clock was set back, numbers that the tracker gave before are ahead of it, and silos still hold them. */
    uint64_t given = claim->last_number > before.number ? claim->last_number : before.number;
    if (claim->held > given && claim->held > (uint64_t)(claim->now_us + HELD_AHEAD_MAX_US)) {
        return qvt_error_field(error, "held.incarnation", "%" PRIu64 ": more than an hour ahead of the tracker's clock",
                               claim->held);
    }
    enum verdict verdict = judge(claim, before);
    bool keeps_held = verdict == VERDICT_HELD || (verdict == VERDICT_SAME && before.number == claim->held);
    switch (keeps_held && claim->ends_held ? VERDICT_NEW : verdict) {
    case VERDICT_NEW: *out = begin_another(claim, before, false); break;
    case VERDICT_HELD: *out = begin_another(claim, before, true); break;
    case VERDICT_SAME: *out = continue_same(claim, before); break;
    case VERDICT_SUPERSEDED: return refuse_superseded(claim->silo_id, before.number, error);
    }
    return QVT_OK;
}

enum proto_scheduling incarnation_operator_scheduling(enum proto_scheduling scheduling,
                                                      enum proto_scheduling after_drain)
{
    enum proto_scheduling by_operator = scheduling == SCHEDULING_DRAINING ? after_drain : scheduling;
    return by_operator == SCHEDULING_STAGED || by_operator == SCHEDULING_CORDONED ? by_operator
                                                                                  : SCHEDULING_UNSPECIFIED;
}

qvt_status incarnation_refuse_unknown(qvt_slice silo_id, qvt_error *error)
{
    return qvt_error_set(error, QVT_NOT_FOUND, "SILO_NOT_FOUND", "silo \"%.*s\" is not known", (int)silo_id.len,
                         (const char *)silo_id.data);
}

qvt_status incarnation_check(struct incarnation current, qvt_slice silo_id, uint64_t number, bool alive,
                             qvt_error *error)
{
    if (current.number == 0) {
        return incarnation_refuse_unknown(silo_id, error);
    }
    if (number != 0 && number < current.number) {
        qvt_error_set(error, QVT_ABORTED, "SUPERSEDED",
                      "incarnation %" PRIu64 " of silo \"%.*s\" was superseded by %" PRIu64, number, (int)silo_id.len,
                      (const char *)silo_id.data, current.number);
        qvt_error_fact(error, "incarnation", "%" PRIu64, current.number);
        return QVT_ABORTED;
    }
    if (number > current.number) {
        return qvt_error_set(error, QVT_NOT_FOUND, "LEASE_EXPIRED",
                             "incarnation %" PRIu64 " of silo \"%.*s\" is not known here: register again", number,
                             (int)silo_id.len, (const char *)silo_id.data);
    }
    if (alive && current.status == SILO_STATUS_DEAD) {
        return qvt_error_set(error, QVT_NOT_FOUND, "LEASE_EXPIRED", "silo \"%.*s\" is DEAD: register again",
                             (int)silo_id.len, (const char *)silo_id.data);
    }
    return QVT_OK;
}

qvt_status incarnation_check_status(struct incarnation current, qvt_slice silo_id, enum proto_silo_status next,
                                    qvt_error *error)
{
    static const char *const names[] = {
        [SILO_STATUS_UNSPECIFIED] = "UNSPECIFIED",
        [SILO_STATUS_JOINING] = "JOINING",
        [SILO_STATUS_ACTIVE] = "ACTIVE",
        [SILO_STATUS_SHUTTING_DOWN] = "SHUTTING_DOWN",
        [SILO_STATUS_DEAD] = "DEAD",
    };
    if (next >= current.status) {
        return QVT_OK;
    }
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "STATUS_BACKWARD",
                         "silo \"%.*s\" is %s and cannot become %s: a status only moves forward", (int)silo_id.len,
                         (const char *)silo_id.data, names[current.status], names[next]);
}
