/* A gRPC client: a channel to one of several endpoints, and calls on it. Everything runs on the thread of the runtime's
 * loop. */
#ifndef QVT_RPC_CLIENT_H
#define QVT_RPC_CLIENT_H

#include <stdbool.h>

#include "qvt/error.h"
#include "qvt/rpc/metadata.h"
#include "qvt/rpc/method.h"
#include "qvt/rpc/runtime.h"
#include "qvt/rpc/tls.h"
#include "qvt/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_rpc_channel qvt_rpc_channel;
typedef struct qvt_rpc_client_call qvt_rpc_client_call;

/* The states of a channel, as gRPC defines them. */
typedef enum qvt_rpc_channel_state {
    QVT_RPC_CHANNEL_IDLE,
    QVT_RPC_CHANNEL_CONNECTING,
    QVT_RPC_CHANNEL_READY,
    QVT_RPC_CHANNEL_TRANSIENT_FAILURE,
    QVT_RPC_CHANNEL_SHUTDOWN
} qvt_rpc_channel_state;

typedef struct qvt_rpc_channel_options {
    uint32_t size;               /* sizeof this struct */
    uint32_t max_message_bytes;  /* the largest message that the client accepts; default 4 MiB */
    uint32_t connect_timeout_ms; /* time for one attempt to connect; default 20000 (grpc connection-backoff) */
    uint32_t backoff_first_ms;   /* the first pause after a failed attempt; default 1000, then ×1.6 ±20 % */
    uint32_t backoff_max_ms;     /* the longest pause; default 120000 */
    const char *user_agent;      /* printable ASCII; copied; NULL: "qvt" */
    /* Called when the state changes. May be NULL. */
    void (*on_state)(qvt_rpc_channel *channel, qvt_rpc_channel_state state, void *data);
    void *data;
    uint32_t keepalive_ms;         /* silence of the server before the client sends a PING, at least 10 s; default 0:
                                    * never. Servers usually allow one PING in 5 minutes, and answer more with GOAWAY.
                                    * Each such GOAWAY doubles this value */
    uint32_t keepalive_timeout_ms; /* time for an answer to this PING before the client gives up the connection;
                                    * default 20000 */
    bool keepalive_without_calls;  /* send PINGs even without open calls */
    qvt_rpc_tls *tls;              /* TLS settings of a client; the channel takes a reference; NULL: no TLS */
    qvt_rpc_metadata metadata;     /* sent with every call, before the call's own; copied; never logged */
} qvt_rpc_channel_options;

/* clang-format off */
#define QVT_RPC_CHANNEL_OPTIONS_INIT                                   \
    {                                                                  \
        /* size */                    sizeof(qvt_rpc_channel_options), \
        /* max_message_bytes */       4u << 20,                        \
        /* connect_timeout_ms */      20000,                           \
        /* backoff_first_ms */        1000,                            \
        /* backoff_max_ms */          120000,                          \
        /* user_agent */              NULL,                            \
        /* on_state */                NULL,                            \
        /* data */                    NULL,                            \
        /* keepalive_ms */            0,                               \
        /* keepalive_timeout_ms */    20000,                           \
        /* keepalive_without_calls */ false,                           \
        /* tls */                     NULL,                            \
        /* metadata */                {NULL, 0}                        \
    }
/* clang-format on */

/* Makes a channel to at least one endpoint, "HOST:PORT", also with http:// or dns:/// in front. The channel tries them
 * in order, and connects at the first call. With dns:///, it begins with any address of the name, so that many clients
 * spread over its servers. The endpoints are copied. options and error may be NULL. INVALID_ARGUMENT for a bad endpoint
 * (error says which and why), NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_channel_new(qvt_rpc_channel **out, qvt_rpc_runtime *runtime,
                                                      const char *const *endpoints, size_t endpoint_count,
                                                      const qvt_rpc_channel_options *options, qvt_error *error);

/* Ends all calls (CANCELLED), closes the connection, calls on_closed (may be NULL), and frees the channel. */
QVT_API void qvt_rpc_channel_close(qvt_rpc_channel *channel, void (*on_closed)(void *data), void *data);

QVT_API qvt_rpc_channel_state qvt_rpc_channel_get_state(const qvt_rpc_channel *channel);

/* The endpoint that is in use, or was tried last: "HOST:PORT". Borrowed until the state changes. */
QVT_API const char *qvt_rpc_channel_endpoint(const qvt_rpc_channel *channel);

/* Why the last attempt to connect failed: "cannot connect to HOST:PORT: why". "" if none failed since the last
 * connection. Borrowed until the next attempt. */
QVT_API const char *qvt_rpc_channel_failure(const qvt_rpc_channel *channel);

/* Looks the names up again, and connects to the next endpoint. Within an endpoint, it takes the address that it has not
 * tried for the longest time. New calls go there, and open calls end on the old connection. If the channel is still
 * connecting, it gives that attempt up only if another address is left. */
QVT_API void qvt_rpc_channel_try_next(qvt_rpc_channel *channel);

/* Connects now, without waiting for the end of the pause after a failed attempt. The pauses still grow. Does nothing if
 * there is a connection or an attempt. */
QVT_API void qvt_rpc_channel_connect(qvt_rpc_channel *channel);

/* How a call ended. Borrowed during on_end. */
typedef struct qvt_rpc_result {
    const qvt_error *error; /* error->status is OK on success; reason, field, facts and delay come from the details */
    qvt_slice details;      /* grpc-status-details-bin, an encoded google.rpc.Status; may be empty */
    const qvt_rpc_metadata *trailing;
    qvt_slice message; /* the whole grpc-message, decoded: any bytes, without a NUL; error->message has the printable
                        * text, which may be cut */
} qvt_rpc_result;

/* on_end is the last callback and comes exactly once, even if the call was never sent. The call is then invalid. The
 * other callbacks may be NULL. */
typedef struct qvt_rpc_client_callbacks {
    void (*on_initial)(qvt_rpc_client_call *call, const qvt_rpc_metadata *initial, void *data);
    /* One whole message. Borrowed until the callback returns. */
    void (*on_message)(qvt_rpc_client_call *call, qvt_slice message, void *data);
    /* All queued messages have been sent. You can send more now. */
    void (*on_drain)(qvt_rpc_client_call *call, void *data);
    void (*on_end)(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data);
} qvt_rpc_client_callbacks;

typedef struct qvt_rpc_call_options {
    uint32_t size;             /* sizeof this struct */
    uint32_t timeout_ms;       /* the deadline, from now; the server gets it, and the client enforces it too; 0: none */
    bool wait_for_ready;       /* true: the call waits for a connection; false: it fails with UNAVAILABLE when an
                                * attempt has failed */
    qvt_rpc_metadata metadata; /* copied */
    bool compress;             /* compress the messages of this side with gzip, see qvt_rpc_client_call_compress */
} qvt_rpc_call_options;

/* clang-format off */
#define QVT_RPC_CALL_OPTIONS_INIT                          \
    {                                                      \
        /* size */           sizeof(qvt_rpc_call_options), \
        /* timeout_ms */     0,                            \
        /* wait_for_ready */ false,                        \
        /* metadata */       {NULL, 0},                    \
        /* compress */       false                         \
    }
/* clang-format on */

/* Starts a call. callbacks are copied, options may be NULL. No callback runs before the function returns. If it does
 * not return OK, there is no call and no on_end. INVALID_ARGUMENT for bad metadata, NO_MEMORY, RESOURCE_EXHAUSTED for
 * more than 64 KiB of metadata. If there is no connection yet, on_end reports this last error instead. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_client_call_start(qvt_rpc_client_call **out, qvt_rpc_channel *channel,
                                                            const qvt_rpc_method *method,
                                                            const qvt_rpc_call_options *options,
                                                            const qvt_rpc_client_callbacks *callbacks, void *data);

/* Starts a unary or server-streaming call and sends its only message. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_client_call_unary(qvt_rpc_client_call **out, qvt_rpc_channel *channel,
                                                            const qvt_rpc_method *method, qvt_slice request,
                                                            const qvt_rpc_call_options *options,
                                                            const qvt_rpc_client_callbacks *callbacks, void *data);

/* Queues one message. Copied. NO_MEMORY; CANCELLED if the call has ended and only on_end is still to come. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_client_call_send(qvt_rpc_client_call *call, qvt_slice message);

/* Turns compression on or off for the messages that you send from now on. Works only if the call's options had
 * compress. A server that does not know gzip ends the call with UNIMPLEMENTED. */
QVT_API void qvt_rpc_client_call_compress(qvt_rpc_client_call *call, bool on);

/* In on_message: whether the server compressed the message. */
QVT_API bool qvt_rpc_client_call_came_compressed(const qvt_rpc_client_call *call);

/* How many bytes of this call's messages are not sent yet. */
QVT_API size_t qvt_rpc_client_call_queued(const qvt_rpc_client_call *call);

/* Says that this side sends no more messages. Call this once. */
QVT_API void qvt_rpc_client_call_half_close(qvt_rpc_client_call *call);

/* Slows down the server: between hold and resume, the client delivers no message, and the server's window stays
 * closed. */
QVT_API void qvt_rpc_client_call_hold(qvt_rpc_client_call *call);
QVT_API void qvt_rpc_client_call_resume(qvt_rpc_client_call *call);

/* Cancels the call. on_end follows with CANCELLED, after this function has returned. */
QVT_API void qvt_rpc_client_call_cancel(qvt_rpc_client_call *call);

#ifdef __cplusplus
}
#endif

#endif
