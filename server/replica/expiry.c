/* Makes silos DEAD when their leases are over, and later purges their records.
 *
 * Only the store knows that a lease is over. The replica asks it when the next lease may lapse. expiry_delay.c then
 * decides whether the lapsed silos expire, or whether expiry waits or pauses. The store commits an expiry only if
 * the leases are still over. Leases that belong to no living silo are dropped.
 *
 * If the store or a command fails, the replica tries again after RECHECK_US. */
#include "server/replica/expiry.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "rules/agent.h"
#include "server/replica/bulk_command.h"
#include "server/replica/replica_state.h"

#define STRAY_LEASES_PAUSE_US INT64_C(10000)

/* Leases that seem to belong to no living silo. */
struct stray_leases {
    struct replica *replica;
    size_t count;
    uint64_t incarnations[];
};

/* Whether the lease belongs to no living silo. The answer is certain only when the mirror has caught up. */
static bool is_stray(const struct replica *replica, uint64_t incarnation)
{
    return replica_find_living(replica, incarnation) == NULL;
}

/* Drops the leases that are still stray. The mirror has caught up, so it also knows a silo that registered again with
 * its old incarnation. */
static void on_stray_leases_checked(void *data, qvt_status status, const qvt_error *error)
{
    struct stray_leases *leases = data;
    struct replica *replica = leases->replica;
    size_t count = 0;
    (void)error;
    replica_enter(replica);
    replica->asked--;

    for (size_t i = 0; i < leases->count; i++) {
        if (is_stray(replica, leases->incarnations[i])) {
            leases->incarnations[count++] = leases->incarnations[i];
        }
    }
    if (status == QVT_OK && replica->phase == REPLICA_READY && count > 0) {
        store_drop(replica->log, leases->incarnations, count);
    }

    free(leases);
    replica_leave(replica);
}

/* Drops the leases that belong to no living silo, once the mirror has caught up. Returns how many leases seem to be
 * stray. That count leaves out leases that are newer than the mirror, because the mirror may only lack their silos. */
static size_t drop_stray_leases(struct replica *replica, const uint64_t *incarnations, size_t count)
{
    struct stray_leases *leases = malloc(sizeof *leases + count * sizeof *incarnations);
    if (leases == NULL) {
        return 0;
    }

    size_t found = 0, likely = 0;
    for (size_t i = 0; i < count; i++) {
        if (is_stray(replica, incarnations[i])) {
            leases->incarnations[found++] = incarnations[i];
            if (incarnations[i] <= mirror_last_incarnation(replica->mirror)) {
                likely++;
            }
        }
    }
    if (found == 0) {
        free(leases);
        return 0;
    }

    leases->replica = replica;
    leases->count = found;
    replica->asked++;
    replica_sync(replica, NULL, on_stray_leases_checked, leases);
    return likely;
}

/* Whether the living silo outlasts its lease, because its agent may only be away. */
static bool awaits_agent(const struct replica *replica, const struct live_silo *live)
{
    const struct silo_view *silo = replica_find_silo(replica, live);
    return silo != NULL && silo_view_has_label(silo, AGENT_LABEL) &&
           replica_now_us(replica) - live_silo_end_us(live) < AGENT_AWAITED_US;
}

/* Collects the lapsed silos that the log still shows as alive, up to the limit of one change. NULL: out of memory. */
static struct bulk_command *collect_lapsed_silos(struct replica *replica, const uint64_t *incarnations, size_t count)
{
    size_t most = replica->limits.bulk_silos;
    struct bulk_command *bulk = bulk_command_new(replica, &replica->expiring, min_size(count, most));
    if (bulk == NULL) {
        return NULL;
    }

    /* If awaited silos filled the store's answer, they would hide all leases that lapse later. */
    const bool may_await = count < replica->limits.bulk_silos;
    for (size_t i = 0; i < count; i++) {
        struct live_silo *live = replica_find_living(replica, incarnations[i]);
        if (live != NULL) {
            live_silo_end(live, replica_now_us(replica));
            if (may_await && awaits_agent(replica, live)) {
                replica_recheck_at(replica, replica_now_us(replica) + RECHECK_US);
            } else if (bulk->count < most) {
                bulk_command_add(bulk, live, true);
            }
        }
    }
    return bulk;
}

/* A fail-over may have lost a renewal that the silo was told of. Such a lease ends within one lease time after the
 * new connection. Until then the expiry must not say that the lease is surely over. */
static void doubt_recent_leases(const struct replica *replica, struct bulk_command *bulk)
{
    int64_t connected_for_us = replica_now_us(replica) - store_connected_us(replica->log);
    for (size_t i = 0; store_is_shared(replica->store) && i < bulk->count; i++) {
        const struct silo_view *silo = mirror_silo(replica->mirror, bulk->conditions[i].silo_id);
        bulk->conditions[i].value = connected_for_us > (int64_t)silo->lease_ttl_ms * 1000;
    }
}

/* Submits the command that the verdict asks for, or frees it. */
static void act_on_verdict(struct replica *replica, enum lapse_verdict verdict, struct bulk_command *bulk)
{
    switch (verdict) {
    case LAPSE_EXPIRE:
        if (bulk->count > 0) {
            doubt_recent_leases(replica, bulk);
            bulk_command_submit(bulk, COMMAND_EXPIRE);
            return;
        }
        break;
    case LAPSE_PAUSE: bulk_command_submit(bulk, COMMAND_PAUSE_EXPIRY); return;
    case LAPSE_RESUME: bulk_command_submit(bulk, COMMAND_RESUME_EXPIRY); return;
    case LAPSE_WAIT:
    case LAPSE_HOLD:
    case LAPSE_ENDING: replica_recheck_at(replica, replica_now_us(replica) + RECHECK_US); break;
    }

    bulk_command_free(bulk);
}

/* Expires the lapsed silos that the verdict's delay does not protect. */
static void expire_exceptions(struct replica *replica, enum lapse_verdict verdict, const uint64_t *incarnations,
                              size_t count)
{
    size_t most = replica->limits.bulk_silos;
    struct bulk_command *bulk = bulk_command_new(replica, &replica->expiring, most);
    if (bulk == NULL) {
        return;
    }

    for (size_t i = 0; i < count && bulk->count < most; i++) {
        const struct live_silo *live = replica_find_living(replica, incarnations[i]);
        if (live != NULL && replica_expires_despite_delay(replica, live, verdict) && !awaits_agent(replica, live)) {
            bulk_command_add(bulk, live, true);
        }
    }
    act_on_verdict(replica, LAPSE_EXPIRE, bulk);
}

static void retry_expiry_later(struct replica *replica)
{
    replica->expiry_us = replica_now_us(replica) + RECHECK_US;
    replica_recheck_at(replica, replica->expiry_us);
}

static void judge_lapsed_leases(struct replica *replica, qvt_status status, const uint64_t *incarnations, size_t count)
{
    bool paused = mirror_counts(replica->mirror)->expiry_paused;
    if (replica->phase != REPLICA_READY || (status == QVT_OK && count == 0 && !paused)) {
        replica_end_wait(replica);
        return;
    }
    if (status != QVT_OK) {
        retry_expiry_later(replica);
        return;
    }

    size_t dropped = drop_stray_leases(replica, incarnations, count);
    if (dropped > 0 && count >= replica->lapsed_most) {
        /* The stray leases filled the store's answer, so it may lack lapsed silos. */
        replica_recheck_at(replica, replica_now_us(replica) + STRAY_LEASES_PAUSE_US);
        return;
    }

    struct bulk_command *bulk = collect_lapsed_silos(replica, incarnations, count);
    if (bulk == NULL) {
        retry_expiry_later(replica);
        return;
    }
    if (bulk->count == 0 && count > dropped) {
        /* The mirror lacks these silos so far, and the store does not report their leases again by itself. */
        replica_recheck_at(replica, replica_now_us(replica) + RECHECK_US);
    }

    enum lapse_verdict verdict = replica_judge_lapsed(replica, incarnations, count, dropped);
    act_on_verdict(replica, verdict, bulk);

    const bool is_delayed = verdict == LAPSE_WAIT || verdict == LAPSE_HOLD || verdict == LAPSE_ENDING;
    if (is_delayed && replica_has_delay_exceptions(replica)) {
        expire_exceptions(replica, verdict, incarnations, count);
    }
}

static void on_lapsed(void *data, qvt_status status, const uint64_t *incarnations, size_t count)
{
    struct replica *replica = data;
    replica_enter(replica);
    replica->asked--;
    replica->expiring = false;

    judge_lapsed_leases(replica, status, incarnations, count);
    if (replica->phase != REPLICA_CLOSING) {
        replica_wake(replica);
    }
    replica_leave(replica);
}

/* Returns when all silos may be counted again, which must happen before some expire. The pause between two counts is
 * one microsecond for each silo, so counting takes only a small part of the time. */
static int64_t next_count_us(const struct replica *replica)
{
    if (replica_count_judged(replica) > 0) {
        return INT64_MIN;
    }
    return replica->expiry_delay.judged_us + (int64_t)replica->live_silos.table.count;
}

int64_t replica_next_expiry_us(const struct replica *replica)
{
    if (replica->expiring) {
        return INT64_MAX;
    }
    int64_t next_us = earlier_of(store_next_lapse_us(replica->log), replica->recheck_us);
    return later_of(next_us, later_of(replica->expiry_us, next_count_us(replica)));
}

/* How many lapsed leases to ask the store for. That may be more than one change can expire, because the answer must
 * show whether too many have lapsed. A replica that has just loaded has no other way to know. */
static size_t lapsed_most(const struct replica *replica)
{
    const struct cluster_limits *limits = &replica->limits;
    size_t judged = replica_count_judged(replica);
    if (judged > 0) {
        return min_size(judged, limits->bulk_silos);
    }
    if (mirror_counts(replica->mirror)->expiry_paused && replica_has_delay_exceptions(replica)) {
        return replica->live_silos.table.count + limits->bulk_silos; /* expire_exceptions needs all */
    }

    size_t above_percent = replica->live_silos.table.count * limits->preserve_percent / 100 + 1;
    size_t enough_to_pause = max_size(above_percent, limits->preserve_silos);
    return max_size(enough_to_pause, limits->bulk_silos);
}

void replica_check_expiry(struct replica *replica)
{
    if (replica_next_expiry_us(replica) <= replica_now_us(replica)) {
        replica->recheck_us = INT64_MAX;
        replica->expiring = true;
        replica->asked++;
        replica->lapsed_most = lapsed_most(replica);
        store_lapsed(replica->log, replica->lapsed_most, on_lapsed, replica);
    }
}

void replica_recheck_at(struct replica *replica, int64_t when_us)
{
    replica->recheck_us = earlier_of(when_us, replica->recheck_us);
}

/* ---- purging dead silos ---- */

#define PURGE_EVERY_US INT64_C(60000000)

void replica_arm_purge(struct replica *replica)
{
    if (mirror_counts(replica->mirror)->silos_by_status[SILO_STATUS_DEAD] == 0) {
        return;
    }

    if (mirror_must_purge(replica->mirror, store_wall_us(replica->store))) {
        replica->purge_us = replica_now_us(replica);
    } else if (replica->purge_us == INT64_MAX) {
        replica->purge_us = replica_now_us(replica) + PURGE_EVERY_US;
    }
}

void replica_check_purge(struct replica *replica)
{
    if (replica->purging || replica->purge_us > replica_now_us(replica)) {
        return;
    }

    replica->purge_us = INT64_MAX;
    if (mirror_counts(replica->mirror)->silos_by_status[SILO_STATUS_DEAD] > 0) {
        replica->purge_us = replica_now_us(replica) + PURGE_EVERY_US;
    }
    if (!mirror_must_purge(replica->mirror, store_wall_us(replica->store))) {
        return;
    }

    struct bulk_command *bulk = bulk_command_new(replica, &replica->purging, 0);
    if (bulk != NULL) {
        bulk_command_submit(bulk, COMMAND_PURGE);
    }
}
