/* Where a client's calls go: over a channel to the trackers of the cluster, or to the local tracker. */
#ifndef QVT_CLIENT_CORE_LINK_H
#define QVT_CLIENT_CORE_LINK_H

#include <stdbool.h>

#include "client/core/headers.h"
#include "qvt/client.h"
#include "qvt/quark/version/v1/version_tracker.methods.h"
#include "qvt/rpc/client.h"

/* A method of the tracker by its name: METHOD(HEARTBEAT). */
#define METHOD(name) (&quark_version_v1_version_tracker_methods[QUARK_VERSION_V1_VERSION_TRACKER_##name])

/* One of the first two is set, or none while the client is made or unmade. */
struct link {
    qvt_rpc_channel *channel;
    struct local_cluster *local;
    struct headers *headers; /* of calls over the channel */
    struct loop *loop;       /* where answers arrive */
    bool has_many_trackers;  /* there are several endpoints, or a name that stands for several trackers */
};

/* Opens the client's link by its options: to the endpoints in them, else to those in QVT_ENDPOINTS, else to the local
 * tracker. If the endpoints come from the environment, so does what the options leave out of TLS and the token. Forgets
 * the token. Before the loop's thread runs. */
QVT_MUST_CHECK qvt_status link_open(qvt_client *client, qvt_error *error);

/* Whether there is a connection, that is, one that could be left for a better one. */
static inline bool link_is_connected(const struct link *link)
{
    return link->channel != NULL && qvt_rpc_channel_get_state(link->channel) == QVT_RPC_CHANNEL_READY;
}

/* Whether the last attempt to connect has failed, and the next one has not begun. */
static inline bool link_is_failing(const struct link *link)
{
    return link->channel != NULL && qvt_rpc_channel_get_state(link->channel) == QVT_RPC_CHANNEL_TRANSIENT_FAILURE;
}

#endif
