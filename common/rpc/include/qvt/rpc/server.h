/* A gRPC server. It listens, speaks HTTP/2, and passes calls to handlers. Everything runs on the thread of the
 * runtime's loop. */
#ifndef QVT_RPC_SERVER_H
#define QVT_RPC_SERVER_H

#include <stdbool.h>

#include "qvt/blob.h"
#include "qvt/error.h"
#include "qvt/rpc/metadata.h"
#include "qvt/rpc/method.h"
#include "qvt/rpc/runtime.h"
#include "qvt/rpc/tls.h"
#include "qvt/rpc/unary.h"
#include "qvt/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_rpc_server qvt_rpc_server;

/* An open call. Its handler owns it until it finishes it. The handler must finish each call exactly once, also after
 * on_cancel: with a qvt_rpc_server_call_finish function, or with a unary reply or fail.
 *
 * The struct begins with a qvt_rpc_unary, so a typed handler of a unary method needs nothing else. */
typedef struct qvt_rpc_server_call qvt_rpc_server_call;

/* How a call ended, for counting and logging. */
typedef struct qvt_rpc_call_end {
    const qvt_rpc_server_call *call; /* you may still read its metadata, peer and unary id */
    const qvt_rpc_method *method;    /* NULL: the server has no such method */
    qvt_status status;               /* as sent; CANCELLED: the client or its connection was gone first */
    qvt_slice message;               /* the message of the error, percent-encoded */
    uint64_t took_us;                /* from the whole request to the answer; UINT64_MAX: not measured */
    bool served;                     /* the call reached its handler */
} qvt_rpc_call_end;

typedef struct qvt_rpc_server_options {
    uint32_t size;                   /* sizeof this struct */
    uint32_t max_message_bytes;      /* the largest message that the server accepts; default 4 MiB */
    uint32_t max_header_bytes;       /* the largest header list that the server accepts (RFC 9113 §6.5.2); default 8
                                      * KiB */
    uint32_t max_concurrent_streams; /* calls of a connection at once; default 1000 */
    uint32_t max_connections;        /* default 10000 */
    uint32_t max_queued_bytes;       /* unsent answers of a connection before its calls wait; default 1 MiB */
    uint32_t max_call_memory_bytes;  /* memory that one decoded request may take; default 16 MiB */
    uint32_t preface_timeout_ms;     /* default 5000 */
    /* How many frames a second a connection may send before the server closes it with ENHANCE_YOUR_CALM; 0: no limit.
     * Frames that follow the server's own answers (window updates, PINGs that measure) do not count. */
    uint32_t max_empty_data;     /* default 100 */
    uint32_t max_window_updates; /* default 2000 */
    uint32_t max_pings;          /* default 500 */
    uint32_t max_settings;       /* default 200 */
    uint32_t max_resets;         /* cancelled calls; default 1000 */
    uint32_t max_priorities;     /* default 500 */
    /* How long connections may live or be silent; 0: no limit. */
    uint32_t keepalive_ms;         /* silence of the client before the server sends a PING; default 2 h */
    uint32_t keepalive_timeout_ms; /* time for an answer to this PING before the server closes the connection;
                                    * default 20 s */
    uint32_t min_ping_interval_ms; /* the shortest time between PINGs of a client; an earlier PING is a strike, and
                                    * sending an answer clears the strikes; default 5 min */
    uint32_t min_idle_ping_ms;     /* the same without open calls; default 2 h */
    uint32_t max_ping_strikes;     /* more strikes end the connection with `too_many_pings`; default 2; 0: no limit */
    uint32_t max_idle_ms;          /* time without calls before the connection ends gracefully, at most twice this
                                    * value; default none */
    uint32_t max_age_ms;           /* age at which the connection ends gracefully, ±10 %; default none */
    uint32_t max_age_grace_ms;     /* time for the calls that are open then; default none */
    uint32_t write_timeout_ms;     /* how long a client may read nothing, or keep its flow-control window closed, while
                                    * answers wait; default 60 s */
    uint32_t handshake_timeout_ms; /* time for the TLS handshake; default 5 s */
    /* Called for every call that has ended, when nothing more is sent or received for it. It must not call the server.
     * May be NULL. */
    void (*on_call_end)(void *data, const qvt_rpc_call_end *end);
    /* Called for every call of a method that the server has, when the headers are complete and before the handler sees
     * it. If it does not return OK, the call ends with *error. It may read the call's metadata and peer, and set the
     * caller of its unary. NULL: every call is served. */
    qvt_status (*on_headers)(void *data, qvt_rpc_server_call *call, const qvt_rpc_method *method, qvt_error *error);
    void *data;
    uint32_t max_connections_per_address; /* connections of one address, or of one /64 for IPv6; loopback has no
                                           * limit; default 1000; 0: no limit */
    uint32_t max_unused_connections;      /* connections without a call so far; beyond this number, the oldest one is
                                           * closed; default 1000; 0: no limit */
    uint32_t header_timeout_ms; /* time from the first to the last byte of a call's headers; default 10 s; 0: no
                                 * limit */
    uint64_t
        max_unfinished_bytes; /* memory for requests that have not arrived whole, on all connections; beyond it, the
                                    * server refuses requests of the connections that hold most; default 256 MiB; 0: no
                                    * limit */
} qvt_rpc_server_options;

/* clang-format off */
#define QVT_RPC_SERVER_OPTIONS_INIT                                       \
    {                                                                     \
        /* size */                        sizeof(qvt_rpc_server_options), \
        /* max_message_bytes */           4u << 20,                       \
        /* max_header_bytes */            8u << 10,                       \
        /* max_concurrent_streams */      1000,                           \
        /* max_connections */             10000,                          \
        /* max_queued_bytes */            1u << 20,                       \
        /* max_call_memory_bytes */       16u << 20,                      \
        /* preface_timeout_ms */          5000,                           \
        /* max_empty_data */              100,                            \
        /* max_window_updates */          2000,                           \
        /* max_pings */                   500,                            \
        /* max_settings */                200,                            \
        /* max_resets */                  1000,                           \
        /* max_priorities */              500,                            \
        /* keepalive_ms */                7200000,                        \
        /* keepalive_timeout_ms */        20000,                          \
        /* min_ping_interval_ms */        300000,                         \
        /* min_idle_ping_ms */            7200000,                        \
        /* max_ping_strikes */            2,                              \
        /* max_idle_ms */                 0,                              \
        /* max_age_ms */                  0,                              \
        /* max_age_grace_ms */            0,                              \
        /* write_timeout_ms */            60000,                          \
        /* handshake_timeout_ms */        5000,                           \
        /* on_call_end */                 NULL,                           \
        /* on_headers */                  NULL,                           \
        /* data */                        NULL,                           \
        /* max_connections_per_address */ 1000,                           \
        /* max_unused_connections */      1000,                           \
        /* header_timeout_ms */           10000,                          \
        /* max_unfinished_bytes */        256u << 20                      \
    }
/* clang-format on */

/* The handler of one method. A callback may be NULL if the method's kind does not need it. */
typedef struct qvt_rpc_handler {
    /* Unary and server streaming: the request, which is exactly one message. Borrowed until the callback returns. */
    void (*on_request)(qvt_rpc_server_call *call, qvt_slice request, void *data);
    /* Client and bidi streaming: the headers have arrived. May be NULL. */
    void (*on_begin)(qvt_rpc_server_call *call, void *data);
    /* Client and bidi streaming: one whole message. Borrowed until the callback returns. */
    void (*on_message)(qvt_rpc_server_call *call, qvt_slice message, void *data);
    /* Client and bidi streaming: the client will send no more. */
    void (*on_half_close)(qvt_rpc_server_call *call, void *data);
    /* All kinds, may be NULL: the client reset the call or is gone, or the deadline has passed. Messages that you send
     * from now on go nowhere. You must still finish the call, here or later. Called at most once, and never after
     * finish. */
    void (*on_cancel)(qvt_rpc_server_call *call, void *data);
    /* Streaming answers, may be NULL: all queued messages of this call have been sent. Called only if
     * qvt_rpc_server_call_queued was above 0 before. You can send more now. */
    void (*on_drain)(qvt_rpc_server_call *call, void *data);
    /* Unary: the server does not measure the time of these calls for on_call_end, unless the handler calls
     * qvt_rpc_server_call_measure. */
    bool unmeasured;
} qvt_rpc_handler;

/* Makes a server, which the caller frees. options may be NULL. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_new(qvt_rpc_server **out, qvt_rpc_runtime *runtime,
                                                     const qvt_rpc_server_options *options);

/* Adds one method of a service. Call this before listen. method is static, handler is copied, and every callback gets
 * data. ALREADY_EXISTS, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_add_method(qvt_rpc_server *server, const qvt_rpc_method *method,
                                                            const qvt_rpc_handler *handler, void *data);

/* Makes connections that are accepted from now on use TLS with these credentials. Clients must agree on HTTP/2 by ALPN.
 * NULL: no TLS, as at first. The server takes a reference. You can set new credentials at any time: open connections
 * keep the old ones, but nobody can resume their TLS sessions. */
QVT_API void qvt_rpc_server_use_tls(qvt_rpc_server *server, qvt_rpc_tls *tls);

/* Listens on "ADDR:PORT", such as "[::1]:0". Port 0 takes a free one. You may call this for several addresses. error
 * says which address failed, and why. INVALID_ARGUMENT for the text, UNAVAILABLE if the address is in use or not
 * available. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_listen(qvt_rpc_server *server, const char *address, qvt_error *error);

/* The last address on which the server listens, with its real port, such as "127.0.0.1:7070". Borrowed. "" before
 * listen. */
QVT_API const char *qvt_rpc_server_address(const qvt_rpc_server *server);

/* Stops the server gracefully. It closes the listeners, sends GOAWAY and lets open calls end. After grace_ms, it closes
 * the remaining connections, and their handlers get on_cancel. Then it calls on_closed; do not free the server earlier.
 * Call this once. */
QVT_API void qvt_rpc_server_shutdown(qvt_rpc_server *server, uint32_t grace_ms, void (*on_closed)(void *data),
                                     void *data);

/* Ends every call whose client may still send messages (client and bidi streaming), as soon as its handler waits for
 * the next one: with the error, after the messages that are queued. The handler gets on_cancel. While a handler holds a
 * call, it is not waiting, so it can still answer. New calls of these kinds are refused with the error. Copied. Call
 * this with qvt_rpc_server_shutdown if such calls may stay open for long, but not from a handler. */
QVT_API void qvt_rpc_server_end_streams(qvt_rpc_server *server, const qvt_error *error);

/* Frees the server. Call this after on_closed, or if the server never listened. NULL is fine. */
QVT_API void qvt_rpc_server_free(qvt_rpc_server *server);

/* Counts since the server was made. */
typedef struct qvt_rpc_server_counters {
    uint64_t connections_total;
    uint64_t connections_open;
    uint64_t calls_total;
    uint64_t calls_open;
    uint64_t bytes_received;
    uint64_t bytes_sent;
    uint64_t connections_calmed; /* connections that were closed with ENHANCE_YOUR_CALM */
    uint64_t handshakes_done;    /* TLS handshakes */
    uint64_t handshakes_failed;
} qvt_rpc_server_counters;

QVT_API void qvt_rpc_server_read_counters(const qvt_rpc_server *server, qvt_rpc_server_counters *out);

/* The limits of qvt_rpc_server_options. */
typedef enum qvt_rpc_limit {
    QVT_RPC_LIMIT_CONNECTIONS,             /* the connection was refused */
    QVT_RPC_LIMIT_CONNECTIONS_PER_ADDRESS, /* the connection was refused */
    QVT_RPC_LIMIT_STREAMS,                 /* the call was refused: REFUSED_STREAM */
    QVT_RPC_LIMIT_HEADER_BYTES,            /* the call was refused: RESOURCE_EXHAUSTED */
    QVT_RPC_LIMIT_MESSAGE_BYTES,           /* the call was refused: RESOURCE_EXHAUSTED */
    QVT_RPC_LIMIT_QUEUED_BYTES,            /* the call waits for its connection */
    QVT_RPC_LIMIT_PREFACE_TIMEOUT,         /* the connection was closed, as in those below */
    QVT_RPC_LIMIT_UNUSED_CONNECTIONS,
    QVT_RPC_LIMIT_HEADER_TIMEOUT,
    QVT_RPC_LIMIT_KEEPALIVE_TIMEOUT,
    QVT_RPC_LIMIT_WRITE_TIMEOUT,
    QVT_RPC_LIMIT_IDLE,
    QVT_RPC_LIMIT_AGE,
    QVT_RPC_LIMIT_EMPTY_DATA, /* ENHANCE_YOUR_CALM, as in those below */
    QVT_RPC_LIMIT_WINDOW_UPDATES,
    QVT_RPC_LIMIT_PINGS,
    QVT_RPC_LIMIT_SETTINGS,
    QVT_RPC_LIMIT_RESETS,
    QVT_RPC_LIMIT_PRIORITIES,
    QVT_RPC_LIMIT_PING_INTERVAL,
    QVT_RPC_LIMIT_DESCRIPTORS,      /* the process had no free file descriptor: the connection was refused */
    QVT_RPC_LIMIT_UNFINISHED_BYTES, /* the call is refused */
    QVT_RPC_LIMIT_COUNT
} qvt_rpc_limit;

/* How often clients exceeded a limit since the server was made. */
QVT_API uint64_t qvt_rpc_server_limit_count(const qvt_rpc_server *server, qvt_rpc_limit limit);

/* The name of a limit, such as "connections_per_address". Static. */
QVT_API const char *qvt_rpc_limit_name(qvt_rpc_limit limit);

/* --- a call --- */

/* The metadata of the request, in their order. Borrowed until finish. */
QVT_API const qvt_rpc_metadata *qvt_rpc_server_call_metadata(const qvt_rpc_server_call *call);

/* The number of the call on its server, from 1 on, for logs. */
QVT_API uint64_t qvt_rpc_server_call_id(const qvt_rpc_server_call *call);

/* The address of the client, "ADDR:PORT". Borrowed until finish. */
QVT_API const char *qvt_rpc_server_call_peer(const qvt_rpc_server_call *call);

/* The names in the client's verified certificate. All are empty if the client showed none or does not use TLS. Never
 * NULL. Borrowed until finish. */
QVT_API const qvt_rpc_peer_names *qvt_rpc_server_call_peer_names(const qvt_rpc_server_call *call);

/* The milliseconds until the client's deadline, at least 0. UINT64_MAX without a deadline. */
QVT_API uint64_t qvt_rpc_server_call_time_left_ms(const qvt_rpc_server_call *call);

/* Keeps a pointer of yours with the call. NULL at first. */
QVT_API void qvt_rpc_server_call_set_context(qvt_rpc_server_call *call, void *context);
QVT_API void *qvt_rpc_server_call_context(const qvt_rpc_server_call *call);

/* Allocates memory that is valid until finish, aligned for any type. NULL if the call would use more than
 * max_call_memory_bytes. */
QVT_API void *qvt_rpc_server_call_alloc(qvt_rpc_server_call *call, size_t size);

/* Adds an entry to the initial metadata, before the first send, or to the trailers. Copied. INVALID_ARGUMENT,
 * FAILED_PRECONDITION if the headers were already sent, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_call_add_initial(qvt_rpc_server_call *call,
                                                                  const qvt_rpc_metadata_entry *entry);
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_call_add_trailing(qvt_rpc_server_call *call,
                                                                   const qvt_rpc_metadata_entry *entry);

/* Sends the initial metadata now, before any message. Later calls do nothing. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_call_send_initial(qvt_rpc_server_call *call);

/* Queues one message, which is made of the parts in their order. Copied. NO_MEMORY; CANCELLED if the call was
 * cancelled. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_call_send(qvt_rpc_server_call *call, const qvt_slice *parts,
                                                           size_t part_count);

/* Queues one message without copying it. The call holds a reference until the message is sent. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_call_send_blob(qvt_rpc_server_call *call, qvt_blob *message);

/* Queues one message, which is made of the parts in their order. Parts with a blob are shared, and the others are
 * copied. The message is never compressed. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_call_send_parts(qvt_rpc_server_call *call, const qvt_blob_part *parts,
                                                                 size_t part_count);

/* Turns compression (gzip) on or off for the messages that you send from now on, if the client accepts it. Off at
 * first. It works only if it is on when the headers are sent. After that, you can change it for each message. */
QVT_API void qvt_rpc_server_call_compress(qvt_rpc_server_call *call, bool on);

/* Whether the request, or the message that is being delivered, was compressed. */
QVT_API bool qvt_rpc_server_call_came_compressed(const qvt_rpc_server_call *call);

/* How many bytes of this call's messages are not sent yet. Check this before you send more. */
QVT_API size_t qvt_rpc_server_call_queued(const qvt_rpc_server_call *call);

/* Slows down the client of a stream: between hold and resume, the server delivers no further message, and the client's
 * window stays closed. If the call is cancelled, held messages are never delivered. */
QVT_API void qvt_rpc_server_call_hold(qvt_rpc_server_call *call);
QVT_API void qvt_rpc_server_call_resume(qvt_rpc_server_call *call);

/* Whether the call was cancelled. */
QVT_API bool qvt_rpc_server_call_is_cancelled(const qvt_rpc_server_call *call);

/* Ends the call after its queued messages. error NULL means OK. The handle is then invalid. */
QVT_API void qvt_rpc_server_call_finish(qvt_rpc_server_call *call, const qvt_error *error);

/* As qvt_rpc_server_call_finish, with an encoded google.rpc.Status of yours in grpc-status-details-bin. It replaces the
 * one that the library would make from the error's reason, field, facts and delay. Copied. Details of more than 24 KiB
 * are left out. */
QVT_API void qvt_rpc_server_call_finish_with_details(qvt_rpc_server_call *call, const qvt_error *error,
                                                     qvt_slice details);

/* One entry of google.rpc.Status.details: a google.protobuf.Any. */
typedef struct qvt_rpc_detail {
    const char *type_url; /* "type.googleapis.com/google.rpc.Help" */
    qvt_slice value;      /* the encoded message */
} qvt_rpc_detail;

/* The same, but the library makes the google.rpc.Status from the error's code and message and from these details.
 * Copied. */
QVT_API void qvt_rpc_server_call_finish_with(qvt_rpc_server_call *call, const qvt_error *error,
                                             const qvt_rpc_detail *details, size_t count);

/* Measures the time of the call from now on, if it is not measured yet. Has an effect only with on_call_end. Reads the
 * clock. */
QVT_API void qvt_rpc_server_call_measure(qvt_rpc_server_call *call);

/* Unary: the answer may be large, and comes later. A connection begins no other call while it waits for 16 such
 * answers, so that a client which reads nothing cannot make the server queue any number of them. Harmless the second
 * time. */
QVT_API void qvt_rpc_server_call_expect_large(qvt_rpc_server_call *call);

/* Converts between a call and its qvt_rpc_unary. The second function returns NULL if the unary call did not come over
 * gRPC. */
QVT_API qvt_rpc_unary *qvt_rpc_server_call_unary(qvt_rpc_server_call *call);
QVT_API qvt_rpc_server_call *qvt_rpc_server_call_of_unary(qvt_rpc_unary *unary);

#ifdef __cplusplus
}
#endif

#endif
