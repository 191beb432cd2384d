/* Warns if a write creates a cluster beside an existing one, because the cluster's name may be mistyped.
 *
 * The evidence is the tracker's list of clusters, which has only those that the token may read. Each function waits for
 * it for at most a second. Without the list, there is no warning. */
#ifndef QVT_QVTCTL_CLI_NEW_CLUSTER_H
#define QVT_QVTCTL_CLI_NEW_CLUSTER_H

#include "qvtctl/cli/session.h"

/* Call it before a request is sent. Returns whether the request may create its cluster beside another one. */
bool new_cluster_is_possible(struct session *session, const struct rpc *rpc, const ProtobufCMessage *request);

/* Call it after such a request has succeeded. It warns if the cluster exists now. */
void new_cluster_warn_if_created(struct session *session, const ProtobufCMessage *request);

/* For commands that register their silos through libqvt. Call it before the first registration. */
void new_cluster_warn_before_silos(const struct settings *settings);

#endif
