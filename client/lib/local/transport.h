/* The local tracker as a transport of a client (core/link.h). */
#ifndef QVT_CLIENT_LIB_LOCAL_TRANSPORT_H
#define QVT_CLIENT_LIB_LOCAL_TRANSPORT_H

#include "client/lib/core/link.h"

/* Opens the link to the local cluster of this name. NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_transport_open(struct link *link, const char *cluster);

/* The cluster behind the link. NULL: the link goes over the network. */
static inline struct local_cluster *local_cluster_of(const struct link *link)
{
    return link->tracker;
}

#endif
