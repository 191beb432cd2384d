/* Reads from the audit log whether the cluster has lost all its records. propose/recovery/lost_store.h writes the
 * entries. docs/internals/adr/lost-store.md says why the log holds this. Times come from the wall clock. */
#ifndef QVT_SERVER_MIRROR_RECOVERY_LOST_STORE_H
#define QVT_SERVER_MIRROR_RECOVERY_LOST_STORE_H

#include "server/mirror/mirror.h"

/* The event of the audit entry that notes a loss. No other entry has it. */
#define LOST_STORE_EVENT CHANGE_EVENT_CLUSTER_CREATED

/* A loss is reported for so long. */
#define LOST_STORE_SHOWN_US INT64_C(86400000000)

/* Returns when a tracker noticed the loss. Returns 0 if there was none, if it is no longer reported, if a snapshot was
 * restored, or if another tracker has put the records back. */
int64_t mirror_lost_store_us(const struct mirror *mirror, int64_t now_us);

/* Whether the cluster has no audit entry from this time or before. */
bool mirror_began_after(const struct mirror *mirror, int64_t time_us);

/* Whether the audit log has a loss or a restore, however long ago. */
bool mirror_was_lost_or_restored(const struct mirror *mirror);

#endif
