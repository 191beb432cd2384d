/* Private to server/gateway: the end of a connection whose client may still send.
 *
 * A socket that is closed before the client's bytes were read sends a reset, and the client may lose the answer. So the
 * server shuts only its own side and throws away what still comes, until the client closes or has the whole answer. */
#ifndef QVT_SERVER_GATEWAY_LINGERING_CLOSE_H
#define QVT_SERVER_GATEWAY_LINGERING_CLOSE_H

#include "server/gateway/request.h"

/* Call this before you close the socket. If the client may still send, a duplicate of the socket stays open for some
 * seconds at most. Meanwhile it counts in gateway->lingering_sockets and gateway->open_parts. */
void lingering_close_begin(struct gateway *gateway, int fd);

#endif
