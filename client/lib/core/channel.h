/* The transport over the network. reconnect.h moves it to another tracker. */
#ifndef QVT_CLIENT_LIB_CORE_CHANNEL_H
#define QVT_CLIENT_LIB_CORE_CHANNEL_H

#include "qvt/client.h"
#include "base/environment.h"

/* The largest answer that a client takes from a tracker. A find of all silos can be far above gRPC's usual 4 MiB. This
 * is also the highest value of a tracker's --max-message-bytes, which bounds the pages of lists. */
#define CHANNEL_ANSWER_BYTES_MAX (64u << 20)

/* Opens the client's link to these endpoints; count > 0. The environment gives what the client's options leave out of
 * TLS and the token. Call it before the loop thread starts. */
QVT_MUST_CHECK qvt_status channel_open(qvt_client *client, const char *const *endpoints, size_t count,
                                       const struct environment *environment, qvt_error *error);

#endif
