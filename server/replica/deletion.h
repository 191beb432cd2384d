/* Frees the memory and the log of a deleted cluster. Private to this folder. */
#ifndef QVT_SERVER_REPLICA_DELETION_H
#define QVT_SERVER_REPLICA_DELETION_H

#include "server/replica/replica.h"

/* Whether the change deletes the cluster, and replica_empty can apply it. */
bool replica_is_emptied_by(const struct replica *replica, const struct change *change);

/* Applies such a change. Later turns free the cluster's memory. */
QVT_MUST_CHECK qvt_status replica_empty(struct replica *replica, struct change *change, int64_t now_us);

/* Frees a part of that memory. */
void replica_free_some_deleted(struct replica *replica);
int64_t replica_next_free_us(const struct replica *replica);

/* Frees all of it now. */
void replica_free_deleted(struct replica *replica);

/* Removes the log of a deleted cluster from the store, once other replicas had the time to see the deletion. */
void replica_check_deleted(struct replica *replica);
int64_t replica_next_forget_us(const struct replica *replica);

#endif
