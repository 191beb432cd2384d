/* When the last leases of ended incarnations with homed types are over. Private to this folder.
 *
 * The store renews no lease after the change that ends its incarnation. So the lease is over one lease time after a replica
 * sees that change, whichever replica renewed it last. For what ended before the mirror was loaded, the time counts from the
 * load. Only the monotonic clock is used. */
#ifndef QVT_SERVER_REPLICA_LAST_LEASES_H
#define QVT_SERVER_REPLICA_LAST_LEASES_H

#include "server/mirror/registry.h"

struct replica;

struct last_lease {
    uint64_t incarnation;
    int64_t over_us;
};

/* Start from {0}. */
struct last_leases {
    struct buf seen;        /* struct last_lease: ends that this replica saw, oldest first */
    int64_t others_over_us; /* for all other incarnations, also those of a lost history; the hold ends then */
};

/* The mirror was loaded, or a history begins: nothing is known of earlier leases. */
void last_leases_begin(struct replica *replica);

/* A change replaces or deletes the record of a silo with homed types. The silo still has its pulse. now may be NULL. */
void last_leases_note(struct replica *replica, const struct registry_silo *before, const struct registry_silo *now);

#endif
