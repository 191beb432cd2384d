/* A connection to the version tracker. Its one background thread connects, keeps a silo registered, and carries the
 * calls of all other threads.
 *
 * Without endpoints, neither in the options nor in $QVT_ENDPOINTS, a local tracker answers. It runs in this process.
 * All clients that name the same cluster share one, and it ends with the last of them. It follows the same rules and
 * gives the same answers, so the code does not change when you move to a cluster. There is no network, so no lease is
 * ever lost. There are no operators, so policies and scheduling stay as they are.
 *
 * Any thread may call any function at any time, except qvt_client_free.
 *
 * A call blocks until the answer, an error or its deadline. Each call that blocks also has a callback form, with _async
 * at the end of its name. This form copies its arguments and returns OK when the call has begun. Then on_done is called
 * exactly once, on the background thread, possibly before the function returns. If the function does not return OK,
 * nothing has begun and on_done is not called. The qvt_error that on_done gets is borrowed. qvt_call_options.error
 * receives only the reason why a call could not begin.
 *
 * All callbacks run one after the other on the background thread. This thread also renews the lease, so callbacks must
 * not block for long. A callback may call every function that does not block, with callback forms and qvt_client_free.
 * A function that blocks is refused there with FAILED_PRECONDITION. The thread blocks all signals except those of its
 * own faults, such as SIGSEGV.
 *
 * If pthread_cancel has reached a thread before it begins to wait for the tracker, the thread ends there. A call that
 * has begun to wait finishes first. docs/actors/host.md says what else the library does to its process. */
#ifndef QVT_CLIENT_H
#define QVT_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/error.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_client qvt_client;

/* The registration of the client's silo at the tracker. */
typedef enum qvt_silo_state {
    QVT_SILO_UNREGISTERED, /* the application has not registered it, or has unregistered it */
    QVT_SILO_REGISTERED,   /* registered; as far as the library knows, the lease is held */
    QVT_SILO_LOST,         /* the tracker has forgotten the silo; the library is registering it again */
    QVT_SILO_SUPERSEDED    /* another process took the silo id; final for this client */
} qvt_silo_state;

/* The phase of a drain: somebody wants the silo to be empty, for example with `qvtctl silo drain`. */
typedef enum qvt_drain_phase {
    QVT_DRAIN_NONE, /* the silo does not drain, or no longer */
    QVT_DRAIN_QUEUED,
    QVT_DRAIN_ANNOUNCED,   /* finds no longer offer the silo, but some callers do not know it yet */
    QVT_DRAIN_UNREACHABLE, /* no caller that respects the cache time calls the silo any more */
    QVT_DRAIN_EMPTYING,
    QVT_DRAIN_EMPTY,     /* the end: the silo said that it has no actors left */
    QVT_DRAIN_TIMED_OUT, /* the end: the silo was not empty in time */
    QVT_DRAIN_LOST,      /* the end: the silo died */
    QVT_DRAIN_CANCELLED
} qvt_drain_phase;

typedef enum qvt_log_level { QVT_LOG_DEBUG, QVT_LOG_INFO, QVT_LOG_WARN, QVT_LOG_ERROR } qvt_log_level;

typedef struct qvt_client_options {
    uint32_t size;                /* sizeof this struct */
    const char *const *endpoints; /* "HOST:PORT" each, tried in order; http:// or dns:/// may stand in front. If you
                                   * give none, the library takes those in $QVT_ENDPOINTS, separated by commas. If that
                                   * is not set either, the local tracker answers. A silo with homes takes the local
                                   * tracker only if the one endpoint is "local" */
    size_t endpoint_count;
    const char *cluster;         /* NULL or "": $QVT_CLUSTER, else "default" */
    uint32_t default_timeout_ms; /* for calls without a timeout of their own; default 5000 */
    uint32_t reconnect_max_ms;   /* longest pause between attempts to connect, register or watch; default 10000 */
    /* Called when the silo's state changed. why is the reason, or NULL. May be NULL. Background thread. */
    void (*on_silo_state)(void *data, qvt_silo_state state, const qvt_error *why);
    /* Receives one log line without its end. Background thread; it must not call the library. NULL: stderr gets a line
     * when the silo is registered, loses its lease or its id, and when no tracker can be reached. The library
     * does not wait for a reader of stderr that has stalled.
     * The calling thread logs where no background thread runs: if qvt_client_new or qvt_silo_start fails, and after a
     * fork. */
    void (*on_log)(void *data, qvt_log_level level, const char *line);
    void *data;
    /* The lease is lost: no tracker confirmed it for a whole lease time, or a tracker says that it is over. From now
     * on, others may take the silo for dead. If two owners of an actor would do harm, stop delivering calls until
     * on_lease_held. If not, go on, so that an outage of the tracker does not stop actors. Not called after
     * unregistering. May be NULL. Background thread. */
    void (*on_lease_lost)(void *data);
    /* The lease is held. Called after the first registration, and again after on_lease_lost. May be NULL. Background
     * thread. */
    void (*on_lease_held)(void *data);
    /* The client is gone, after qvt_client_free was called in a callback. This is the last callback, and the thread
     * ends with it. May be NULL. Background thread. */
    void (*on_freed)(void *data);
    uint32_t connect_timeout_ms; /* the limit for one attempt to connect to one endpoint; default 2000 */
    /* These actor types are watched from the start. For other types, the first find asks the tracker and begins a
     * watch. The library answers later finds from its own snapshot, which the watch keeps current. */
    const char *const *cached_types;
    size_t cached_type_count;
    bool without_cache; /* every find asks the tracker; a watch still repeats the queries of the finds */
    /* The client uses TLS if any of the next five is set. If the endpoints come from $QVT_ENDPOINTS, these variables
     * count as well: QVT_CLIENT_TLS=true, QVT_CLIENT_TLS_CA, _CERT, _KEY and _SERVER_NAME. Files are PEM. If they have
     * changed, the client reads them again for its next connection. */
    const char *tls_authority_file;   /* the CAs that may sign the tracker's certificate; NULL: the system's CAs */
    const char *tls_certificate_file; /* shown to a tracker that asks for one; needs tls_key_file too */
    const char *tls_key_file;
    const char *tls_server_name; /* the name in the tracker's certificate; NULL: the endpoint's host */
    bool tls;
    /* A token ("qvt_…") that proves who calls. It is sent with every call and written nowhere. NULL: none; but if the
     * endpoints come from $QVT_ENDPOINTS, the first line of the file $QVT_TOKEN_FILE, else $QVT_TOKEN. The client reads
     * that file again when it changes.
     * With a token and without TLS, qvt_client_new fails unless each endpoint is localhost or a loopback address.
     * QVT_CLIENT_TLS=false allows all endpoints, also those of these options. */
    const char *token;
    /* The tracker drains the silo, and the drain is in another phase than before. left_ms is how long the silo may
     * still take. From UNREACHABLE on, save the actors, refuse calls that would activate new ones, and then call
     * qvt_client_set_empty. A qvt_silo does this by itself. NONE: the silo goes back to work. May be NULL. Background
     * thread. */
    void (*on_drain)(void *data, qvt_drain_phase phase, uint32_t left_ms);
    bool without_local_tracker; /* true: qvt_client_new fails instead of taking the local tracker */
    /* A file whose first line is the token. It counts if token is NULL, and comes before the variables. The client
     * reads it again when it changes. May be NULL. */
    const char *token_file;
    /* The snapshot that answers finds may have changed. If this is set, the library does not tell the tracker by itself
     * that it has a change. Drains then wait for qvt_client_acknowledge (qvt/routes.h), at most for the cache time. May
     * be NULL. Background thread. */
    void (*on_snapshot)(void *data);
} qvt_client_options;

/* clang-format off */
#define QVT_CLIENT_OPTIONS_INIT                                 \
    {                                                           \
        /* size */                  sizeof(qvt_client_options), \
        /* endpoints */             NULL,                       \
        /* endpoint_count */        0,                          \
        /* cluster */               NULL,                       \
        /* default_timeout_ms */    5000,                       \
        /* reconnect_max_ms */      10000,                      \
        /* on_silo_state */         NULL,                       \
        /* on_log */                NULL,                       \
        /* data */                  NULL,                       \
        /* on_lease_lost */         NULL,                       \
        /* on_lease_held */         NULL,                       \
        /* on_freed */              NULL,                       \
        /* connect_timeout_ms */    2000,                       \
        /* cached_types */          NULL,                       \
        /* cached_type_count */     0,                          \
        /* without_cache */         false,                      \
        /* tls_authority_file */    NULL,                       \
        /* tls_certificate_file */  NULL,                       \
        /* tls_key_file */          NULL,                       \
        /* tls_server_name */       NULL,                       \
        /* tls */                   false,                      \
        /* token */                 NULL,                       \
        /* on_drain */              NULL,                       \
        /* without_local_tracker */ false,                      \
        /* token_file */            NULL,                       \
        /* on_snapshot */           NULL                        \
    }
/* clang-format on */

/* Options of one call. Pass NULL, or leave members 0, for the defaults. */
typedef struct qvt_call_options {
    uint32_t size;       /* sizeof this struct */
    uint32_t timeout_ms; /* from now; 0: the client's default_timeout_ms */
    bool fail_fast;      /* true: the call fails with UNAVAILABLE when an attempt to connect fails; false: it waits
                          * for a connection until its deadline */
    qvt_error *error;    /* receives the outcome, even if OK; the caller owns it; NULL: only the status is returned */
    /* The W3C `traceparent` of the work that makes this call. The tracker logs it and keeps it with the change. Copied.
     * NULL, or a text that is not valid: none. */
    const char *traceparent;
} qvt_call_options;

/* clang-format off */
#define QVT_CALL_OPTIONS_INIT                       \
    {                                               \
        /* size */        sizeof(qvt_call_options), \
        /* timeout_ms */  0,                        \
        /* fail_fast */   false,                    \
        /* error */       NULL,                     \
        /* traceparent */ NULL                      \
    }
/* clang-format on */

/* Makes a client and starts its thread. The client connects by itself, even if the tracker starts later. All options
 * are copied, *out is freed by the caller. If error is NULL, the log says why the function failed.
 *   INVALID_ARGUMENT for a bad endpoint, cluster or size, or if no endpoint is given while a variable such as
 *   QVT_ENDPOINT is set. NO_MEMORY. UNAVAILABLE without threads, file descriptors or getrandom. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_new(qvt_client **out, const qvt_client_options *options, qvt_error *error);

/* Frees the client. NULL is fine. Results of earlier calls stay valid.
 *
 * The function ends open calls (CANCELLED), closes the watches, unregisters the silo, and ends the thread. It waits at
 * most default_timeout_ms for this, and as long again if the tracker may just have got a registration. Callbacks run
 * until the function returns, and cannot begin anything new (CANCELLED).
 *
 * In a callback, the function returns at once. The rest happens after the callback has returned, and on_freed tells
 * when it is done.
 *
 * No other thread may be inside a call of this client, or begin one. */
QVT_API void qvt_client_free(qvt_client *client);

/* Whether the local tracker answers. Takes no lock. Any thread. */
QVT_API bool qvt_client_is_local(const qvt_client *client);

/* Copies the error of the last call that failed, on any thread. The error is OK if none failed. For the error of one
 * call, use qvt_call_options. */
QVT_API void qvt_client_last_error(const qvt_client *client, qvt_error *out);

#ifdef __cplusplus
}
#endif

#endif
