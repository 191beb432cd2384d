/* What one replica knows of the leases of a cluster that Redis keeps: when each ends, and when to look again, because
 * other replicas renew them too. Times are microseconds of Redis's clock unless said. */
#ifndef QVT_SERVER_STORE_REDIS_LEASE_VIEWS_H
#define QVT_SERVER_STORE_REDIS_LEASE_VIEWS_H

#include "server/record/change.h"
#include "base/deadlines.h"
#include "server/store/incarnations.h"
#include "server/store/store.h"

/* Start from {0}. */
struct lease_views {
    struct table table;   /* by incarnation */
    struct table by_id;   /* the same, by silo id */
    struct deadlines due; /* by Redis's clock */
};

void lease_views_deinit(struct lease_views *views);

/* Updates the views from a silo's record. A silo has one lease, that of its living incarnation: a registration ends the
 * view of the incarnation before, so that nobody asks Redis for its lease again. */
void lease_views_apply_silo(struct lease_views *views, struct image *silo, int64_t now_us);

/* Updates the views from the silos in the changes. The leases of silos that registered have no known end yet. */
void lease_views_apply_changes(struct lease_views *views, struct change *const *changes, size_t count, int64_t now_us);

/* This replica's append was made: as lease_views_apply_changes, and its leases are full from now. */
void lease_views_append(struct lease_views *views, const struct store_append *append, int64_t now_us);

/* Sets the end of the incarnation's lease. Does nothing if there is no view of that lease. */
void lease_views_set_end(struct lease_views *views, uint64_t incarnation, int64_t end_us);

/* Redis's clock was set back to now_us, and Redis has cut all leases to their own length. */
void lease_views_cut(struct lease_views *views, int64_t now_us);

/* The time that is left of the lease, rounded up; 0: the lease is over, or unknown. */
uint32_t lease_views_remaining_ms(const struct lease_views *views, uint64_t incarnation, int64_t now_us);

/* The full time of the lease; 0: the lease is unknown. */
uint32_t lease_views_ttl_ms(const struct lease_views *views, uint64_t incarnation);

/* Fills `out` with at most `most` leases to look up. Each is due again after again_us, unless its end changes. */
size_t lease_views_pick_due(struct lease_views *views, int64_t now_us, int64_t again_us, uint64_t *out, size_t most);

#endif
