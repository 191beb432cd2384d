/* Expires silos whose leases are over, and purges dead silos. Private to this folder. */
#ifndef QVT_SERVER_REPLICA_EXPIRY_H
#define QVT_SERVER_REPLICA_EXPIRY_H

#include "server/replica/replica.h"

/* Asks the store for lapsed leases, and expires their silos. */
void replica_check_expiry(struct replica *replica);
int64_t replica_next_expiry_us(const struct replica *replica);

/* Schedules an expiry check no later than when_us. */
void replica_recheck_at(struct replica *replica, int64_t when_us);

/* Sets replica->purge_us after a change, if the mirror has dead silos. */
void replica_arm_purge(struct replica *replica);

/* Deletes the records of old dead silos when replica->purge_us has come. */
void replica_check_purge(struct replica *replica);

#endif
