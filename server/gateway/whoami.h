/* Private to server/gateway: /whoami, which tells callers their name and their role in a cluster. */
#ifndef QVT_SERVER_GATEWAY_WHOAMI_H
#define QVT_SERVER_GATEWAY_WHOAMI_H

#include "server/gateway/request.h"

/* The query may name a `cluster`. The answer has no `name` if the caller has no credential, and no `role` if the caller
 * may not read the cluster. With a role come the ports of the tracker. */
void whoami_serve(struct request *request);

#endif
