/* What the heartbeats of a registered silo say. Loop thread. */
#ifndef QVT_CLIENT_CORE_HEARTBEAT_H
#define QVT_CLIENT_CORE_HEARTBEAT_H

#include "qvt/client.h"
#include "base/buf.h"

/* Appends a HeartbeatRequest with the registration's report of calls. If the last report was answered, it opens the next one.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status heartbeat_encode(qvt_client *client, struct buf *out);

#endif
