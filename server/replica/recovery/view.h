/* Keeps the mirror from before a loss of data for finds and lists. Private to server/replica. */
#ifndef QVT_SERVER_REPLICA_RECOVERY_VIEW_H
#define QVT_SERVER_REPLICA_RECOVERY_VIEW_H

#include "server/replica/replica.h"

/* Call it before the mirror is replaced. If the mirror becomes the view, replica->mirror is NULL afterwards.
 * after_loss is the result of replica_first_change_after_loss. */
void replica_keep_view(struct replica *replica, const struct change *after_loss);

/* Copy the decisions of one change, or those of the whole mirror, into the view. */
void replica_show_in_view(struct replica *replica, const struct change *change);
void replica_renew_view(struct replica *replica);

/* Ends the view when its time is over. */
void replica_check_view(struct replica *replica);
int64_t replica_next_view_us(const struct replica *replica);

#endif
