/* Chooses the incarnation of a registration, and checks the incarnation that later requests name.
 *
 * A process that has just started gets a new incarnation, even if another process had its silo id. A process that
 * repeats its registration keeps its incarnation, unless the silo is dead by then. If the store has lost data, a
 * process gets back the incarnation that it still holds. A process that was replaced is refused with SUPERSEDED.
 *
 * These rules tell processes apart by their instance ids. A request without one counts as the process in the record,
 * unless it shows a restart. */
#include "rules/incarnation.h"

#include <inttypes.h>

#include "base/check.h"
#include "base/minmax.h"

/* New numbers follow the clock, so a held number that is far ahead of it is refused. */
#define HELD_AHEAD_MAX_US INT64_C(3600000000)

/* Which incarnation a registration gets. */
enum verdict {
    VERDICT_NEW,       /* one with a new number */
    VERDICT_HELD,      /* the one that the process holds, and that the store lacks */
    VERDICT_SAME,      /* the one in the silo's record */
    VERDICT_SUPERSEDED /* none, because another process has taken the silo id */
};

static bool is_from_other_history(const struct incarnation_request *request, uint64_t held)
{
    return held > 0 && request->held_store_id[0] != '\0' && strcmp(request->held_store_id, request->store_id) != 0;
}

static enum proto_silo_status asked_status(const struct incarnation_request *request)
{
    return request->status == SILO_STATUS_UNSPECIFIED ? SILO_STATUS_ACTIVE : request->status;
}

bool incarnation_may_be_restart(const struct incarnation_request *request, struct incarnation before)
{
    const bool is_anonymous = request->instance_id.len == 0 && before.instance_id.len == 0 && request->held == 0;
    const bool has_drain = before.scheduling == SCHEDULING_DRAINING || request->has_queued_drain;
    const bool ends_drain = has_drain && request->scheduling != SCHEDULING_DRAINING;
    const bool takes_status_back = asked_status(request) < before.status;
    return is_anonymous && (ends_drain || takes_status_back);
}

/* The first rule that matches decides. */
static enum verdict choose_incarnation(const struct incarnation_request *request, struct incarnation before)
{
    /* Two silos never share an incarnation, because it names a lease. So a request for another silo's number is
     * ignored. */
    uint64_t held = request->held_by_another ? 0 : request->held;

    /* The silo has no record: it is new, or the store has lost the record. */
    if (before.number == 0) {
        return is_from_other_history(request, held) ? VERDICT_HELD : VERDICT_NEW;
    }

    /* The record is older than what the process holds. */
    if (held > before.number) {
        return VERDICT_HELD;
    }

    /* A script that only repeats its registration describes the same program, so its drain stays. */
    if (request->is_other_program && incarnation_may_be_restart(request, before)) {
        return VERDICT_NEW;
    }

    /* The same process registers again. A process without an instance id counts as the same. */
    if (request->instance_id.len == 0 || qvt_slice_equal(request->instance_id, before.instance_id)) {
        return before.status == SILO_STATUS_DEAD ? VERDICT_NEW : VERDICT_SAME;
    }

    /* The record belongs to another process. A process that holds nothing has just started, and takes the id over. */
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

/* A new number is the wall clock in microseconds, but always above the numbers that were given before. */
static uint64_t next_number(const struct incarnation_request *request)
{
    uint64_t last = request->last_number;
    if (request->ends_held) {
        last = max_u64(request->held, last);
    }
    return max_u64(last + 1, (uint64_t)request->now_us);
}

/* What operators set stays with the silo id: a new incarnation gets it back, and only operators lift it. If the silo
 * is new, its registration may ask for STAGED or CORDONED. DRAINING belongs to one incarnation. A process that keeps
 * its incarnation may say that it drains, and a new incarnation does not drain. */
static struct incarnation begin_another(const struct incarnation_request *request, struct incarnation before,
                                        bool is_held)
{
    enum proto_scheduling by_operator = before.operator_scheduling;
    if (before.number == 0) {
        by_operator = incarnation_operator_scheduling(request->scheduling, SCHEDULING_UNSPECIFIED);
    }

    struct incarnation begun = {
        .instance_id = request->instance_id,
        .number = is_held ? request->held : next_number(request),
        .registered_at_us = request->now_us,
        .status = asked_status(request),
        .scheduling = by_operator == SCHEDULING_UNSPECIFIED ? SCHEDULING_SCHEDULABLE : by_operator,
        .operator_scheduling = by_operator,
    };

    if (is_held && request->scheduling == SCHEDULING_DRAINING) {
        begun.scheduling = SCHEDULING_DRAINING;
    }
    return begun;
}

/* A status only moves forward. DRAINING is the only scheduling that a registered silo may set itself. */
static struct incarnation continue_incarnation(const struct incarnation_request *request, struct incarnation before)
{
    enum proto_silo_status asked = asked_status(request);
    if (asked > before.status) {
        before.status = asked;
    }
    if (request->scheduling == SCHEDULING_DRAINING) {
        before.scheduling = SCHEDULING_DRAINING;
    }
    return before;
}

qvt_status incarnation_decide(struct incarnation *out, const struct incarnation_request *request,
                              struct incarnation before, qvt_error *error)
{
    /* If the clock was set back, numbers that the tracker gave before are ahead of it, and silos still hold them. */
    uint64_t given = max_u64(request->last_number, before.number);
    if (request->held > given && request->held > (uint64_t)(request->now_us + HELD_AHEAD_MAX_US)) {
        return qvt_error_field(error, "held.incarnation", "%" PRIu64 ": more than an hour ahead of the tracker's clock",
                               request->held);
    }

    enum verdict verdict = choose_incarnation(request, before);
    bool keeps_held = verdict == VERDICT_HELD || (verdict == VERDICT_SAME && before.number == request->held);
    if (keeps_held && request->ends_held) {
        verdict = VERDICT_NEW;
    }

    switch (verdict) {
    case VERDICT_NEW: *out = begin_another(request, before, false); break;
    case VERDICT_HELD: *out = begin_another(request, before, true); break;
    case VERDICT_SAME: *out = continue_incarnation(request, before); break;
    case VERDICT_SUPERSEDED: return refuse_superseded(request->silo_id, before.number, error);
    }
    return QVT_OK;
}

enum proto_scheduling incarnation_operator_scheduling(enum proto_scheduling scheduling,
                                                      enum proto_scheduling after_drain)
{
    enum proto_scheduling by_operator = scheduling == SCHEDULING_DRAINING ? after_drain : scheduling;
    if (by_operator == SCHEDULING_STAGED || by_operator == SCHEDULING_CORDONED) {
        return by_operator;
    }
    return SCHEDULING_UNSPECIFIED;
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
