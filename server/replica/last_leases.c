#include "server/replica/last_leases.h"

#include "server/replica/replica_state.h"

static void wait_at_least(struct last_leases *leases, int64_t over_us)
{
    leases->others_over_us = over_us > leases->others_over_us ? over_us : leases->others_over_us;
}

/* Silos on record have longer leases than the limit if an operator has lowered it. */
void last_leases_begin(struct replica *replica)
{
    const struct registry *registry = replica->registry;
    uint32_t longest_ms = replica->limits.home_lease_ms;
    const struct registry_silo *silo =
        registry_has_homes(registry) ? registry_silo_after(registry, qvt_slice_make(NULL, 0)) : NULL;
    for (; silo != NULL; silo = registry_silo_next(silo)) {
        if (silo->lease_ttl_ms > longest_ms && !silo->is_lease_over && registry_silo_homed(silo) != HOMED_NOT) {
            longest_ms = silo->lease_ttl_ms;
        }
    }
    buf_clear(&replica->last_leases.seen);
    wait_at_least(&replica->last_leases, replica_now_us(replica) + (int64_t)longest_ms * 1000);
}

static void forget_past(struct last_leases *leases, int64_t now_us)
{
    struct last_lease *seen = (void *)leases->seen.data;
    size_t kept = 0;
    for (size_t i = 0; i < leases->seen.len / sizeof *seen; i++) {
        if (seen[i].over_us > now_us || leases->others_over_us > now_us) {
            seen[kept++] = seen[i];
        }
    }
    leases->seen.len = kept * sizeof *seen;
}

/* If nobody shares the store, every renewal came here, and the pulse knows the end. */
static int64_t lease_end_us(const struct replica *replica, const struct registry_silo *silo)
{
    const struct pulse *pulse =
        store_is_shared(replica->store) ? NULL : pulses_find(&replica->pulses, silo->incarnation);
    return pulse != NULL ? pulse_end_us(pulse) : replica_now_us(replica) + (int64_t)silo->lease_ttl_ms * 1000;
}

void last_leases_note(struct replica *replica, const struct registry_silo *before, const struct registry_silo *now)
{
    struct last_leases *leases = &replica->last_leases;
    bool is_same = now != NULL && now->incarnation == before->incarnation;
    bool is_over = is_same ? now->is_lease_over : before->is_lease_over;
    bool ends = before->status != PLACEMENT_DEAD && (!is_same || now->status == PLACEMENT_DEAD);
    if (!ends && !is_over) {
        return;
    }
    int64_t now_us = replica_now_us(replica);
    const struct last_lease lease = {before->incarnation, is_over ? now_us : lease_end_us(replica, before)};
    forget_past(leases, now_us);
    if (buf_append_slice(&leases->seen, qvt_slice_make(&lease, sizeof lease)) != QVT_OK) {
        wait_at_least(leases, lease.over_us);
    }
}

static int64_t left_us(const struct replica *replica, int64_t over_us)
{
    int64_t now_us = replica_now_us(replica);
    return over_us > now_us ? over_us - now_us : 0;
}

int64_t replica_last_lease_left_us(const struct replica *replica, uint64_t incarnation)
{
    const struct last_leases *leases = &replica->last_leases;
    const struct last_lease *seen = (const void *)leases->seen.data;
    const struct registry_silo *silo = registry_silo_with(replica->registry, incarnation);
    if (silo != NULL && silo->is_lease_over) {
        return 0;
    }
    for (size_t i = leases->seen.len / sizeof *seen; i-- > 0;) {
        if (seen[i].incarnation == incarnation) {
            return left_us(replica, seen[i].over_us);
        }
    }
    return left_us(replica, leases->others_over_us);
}

int64_t replica_hold_left_us(const struct replica *replica)
{
    return left_us(replica, replica->last_leases.others_over_us);
}
