/* The homed actors in the life of a silo. */
#include "base/check.h"
#include "client/host/homes/homes.h"
#include "client/host/life/life.h"
#include "client/core/options.h"

#define LOOK_EVERY_US 5000

qvt_status qvt_silo_post(qvt_silo *silo, const char *actor_type, const char *actor_id, qvt_slice bytes, void *context)
{
    if (client_is_foreign(silo->client)) {
        return QVT_FAILED_PRECONDITION;
    }
    return silo->homes == NULL ? QVT_NOT_FOUND : host_post(silo->homes->host, actor_type, actor_id, bytes, context);
}

void qvt_silo_work(qvt_silo *silo)
{
    if (silo->homes == NULL || client_is_foreign(silo->client)) {
        qvt_silo_wait(silo, NULL);
        return;
    }
    while (host_work(silo->homes->host, true)) {}
}

qvt_status qvt_silo_read_homes(qvt_silo *silo, qvt_homes_report *out)
{
    qvt_homes_report report = QVT_HOMES_REPORT_INIT;
    if (client_is_foreign(silo->client)) {
        return QVT_FAILED_PRECONDITION;
    }
    if (silo->homes != NULL) {
        report = host_count(silo->homes->host).report;
    }
    return options_write(out, &report, sizeof report);
}

/* False: the time is over, or a second signal came. */
static bool wait_a_moment(struct qvt_silo *silo, int64_t until_us)
{
    (void)life_rest(silo, monotonic_us() + LOOK_EVERY_US);
    return monotonic_us() < until_us && !atomic_load(&silo->is_hurried);
}

void life_await_local_slots(struct qvt_silo *silo)
{
    const int64_t until_us = monotonic_us() + (int64_t)silo->options.start_timeout_ms * 1000;
    while (silo->homes != NULL && qvt_client_is_local(silo->client) &&
           host_count(silo->homes->host).report.slots < silo->homes->options.type_count * HOME_SLOTS &&
           wait_a_moment(silo, until_us)) {}
}

/* Heartbeats keep the rest of a lease above a half. Below a third the tracker is away, and the rest is needed for saving. */
static bool is_lease_ending(struct qvt_silo *silo, const struct host_counts *counts)
{
    qvt_registration registration;
    facts_read(&silo->client->facts, &registration);
    return counts->lease_until_us - monotonic_us() < (int64_t)registration.lease_ttl_ms * 1000 / 3;
}

static bool expects_moves(struct qvt_silo *silo)
{
    const bool is_refused = atomic_load(&silo->answers) == silo->told && atomic_load(&silo->answered) != QVT_OK;
    const struct host_counts counts = host_count(silo->homes->host);
    return !is_refused && !is_lease_ending(silo, &counts) && !atomic_load(&silo->is_superseded) &&
           (counts.report.moving_slots > 0 || peers_have_taker(silo->homes, silo->copy));
}

static void await_moves(struct qvt_silo *silo, int64_t until_us)
{
    while (expects_moves(silo) && wait_a_moment(silo, until_us)) {}
}

/* Packets that the silo has taken are lost if it closes before their slot has arrived and moved on. So it takes none in the
 * second half of its wait. It does take them in the first half, because a refusal makes the holder begin the move again. */
void life_close_homes(struct qvt_silo *silo, int64_t until_us)
{
    if (silo->homes != NULL) {
        await_moves(silo, (silo->stopped_us + until_us) / 2);
        host_refuse_packets(silo->homes->host);
        await_moves(silo, until_us);
        host_close(silo->homes->host);
    }
}

bool life_await_homes(struct qvt_silo *silo, int64_t until_us)
{
    while (silo->homes != NULL && !host_count(silo->homes->host).is_closed) {
        if (!wait_a_moment(silo, until_us)) {
            return false;
        }
    }
    return true;
}
