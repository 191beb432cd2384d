/* Heartbeats and watches of a client on the local tracker. Loop thread. */
#ifndef QVT_CLIENT_LOCAL_STREAM_H
#define QVT_CLIENT_LOCAL_STREAM_H

#include "client/core/link.h"

struct local_stream;

/* Begins a stream of HeartbeatStream or Watch. on_message and on_end get no call. They come later, on the loop thread;
 * on_end comes at most once, last, and then the stream is gone. NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_stream_open(struct local_stream **out, const struct link *link,
                                            const qvt_rpc_method *method, const qvt_rpc_client_callbacks *callbacks,
                                            void *data);

/* Makes a request. If the tracker refuses it, the stream ends. */
void local_stream_send(struct local_stream *stream, qvt_slice request);

/* Ends the stream, which calls nothing back. */
void local_stream_drop(struct local_stream *stream);

#endif
