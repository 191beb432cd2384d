/* Compares the mirror with a shared store, and begins repairs. Private to this folder. */
#ifndef QVT_SERVER_REPLICA_HEAD_CHECK_H
#define QVT_SERVER_REPLICA_HEAD_CHECK_H

#include "server/replica/replica.h"

/* Whether a shared store has not answered, or has refused to renew leases, for REPLICA_SILENCE_US. Then no silo
 * expires. */
bool replica_is_degraded(const struct replica *replica);

/* Records that the store has just answered. No answer counts while the store refuses to renew leases. */
void replica_answered(struct replica *replica);

/* What to tell a caller after store_head has failed. Borrowed as store_refusal. */
const char *replica_explain_silence(const struct replica *replica);

/* Checks the store's head, and ends the view and the waits of replica_sync, when they are due. */
void replica_check_store(struct replica *replica);
int64_t replica_next_check_us(const struct replica *replica);

/* Compares the store's head with the mirror's, which was `asked` when the store was asked. If they differ, the replica
 * waits for the missing changes, loads another history, or repairs the store. */
void replica_judge_head(struct replica *replica, const struct position *asked, const struct position *head);

/* The store, whose head is `seen`, has lost changes that the mirror has. Gives its history a new store id. */
void replica_disown(struct replica *replica, const struct position *seen);

/* Call it before the store is asked to reset, refill or forget the log. Commands wait until the log is loaded again. */
void replica_begin_repair(struct replica *replica);

/* The store_on_head of a reset or a forget; data is the replica. Loads the log again. */
void replica_end_repair(void *data, qvt_status status, const struct position *head);

/* Answers the callers of replica_sync whose position the mirror has reached, or whose time is over. */
void replica_sync_settle(struct replica *replica);

/* Answers all of them with SHUTTING_DOWN. */
void replica_sync_refuse_all(struct replica *replica);

#endif
