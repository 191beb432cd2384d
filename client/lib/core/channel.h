/* The transport over the network. reconnect.h moves it to another tracker. */
#ifndef QVT_CLIENT_LIB_CORE_CHANNEL_H
#define QVT_CLIENT_LIB_CORE_CHANNEL_H

#include "qvt/client.h"
#include "base/environment.h"

/* Opens the client's link to these endpoints; count > 0. The environment gives what the client's options leave out of
 * TLS and the token. Call it before the loop thread starts. */
QVT_MUST_CHECK qvt_status channel_open(qvt_client *client, const char *const *endpoints, size_t count,
                                       const struct environment *environment, qvt_error *error);

#endif
