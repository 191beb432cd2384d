/* A watch of the local tracker. It has a position in the cluster's history, and its stream takes one message after the
 * other from it. */
#ifndef QVT_CLIENT_LIB_LOCAL_WATCH_H
#define QVT_CLIENT_LIB_LOCAL_WATCH_H

#include "client/lib/local/cluster.h"

struct local_watch;

/* Begins a watch as its first request asks. While nobody has created the cluster, the watch waits. INVALID_ARGUMENT,
 * NO_MEMORY, in *error. The caller of each function in this file holds the lock. */
QVT_MUST_CHECK qvt_status local_watch_new(struct local_watch **out, struct local_cluster *cluster, qvt_slice request,
                                          qvt_error *error);
void local_watch_free(struct local_watch *watch); /* NULL is fine */

/* Appends the next message, if there is one now. NO_MEMORY: the message is lost, and the caller must end the watch. */
QVT_MUST_CHECK qvt_status local_watch_next(struct local_watch *watch, struct buf *out);

/* Makes a message of progress due. It is sent if there is no change to send. */
void local_watch_tick(struct local_watch *watch);

#endif
