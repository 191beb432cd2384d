/* One connection to the Redis that holds the data: finds it, logs in, and comes back with growing pauses when it is
 * lost.
 *
 *   DOWN ─► RESOLVING ─► CONNECTING ─► GREETING ─► UP, for Sentinel twice: the first round asks where the master is.
 *
 * Every state falls back to DOWN. On the loop's thread. */
#ifndef QVT_SERVER_STORE_REDIS_CONN_H
#define QVT_SERVER_STORE_REDIS_CONN_H

#include <hiredis/hiredis.h>
#include <uv.h>

#include "base/list.h"
#include "base/log.h"
#include "server/store/redis/command.h"
#include "server/store/redis/credentials.h"
#include "server/store/redis/errors.h"
#include "server/store/redis/nodes.h"
#include "server/store/redis/url.h"

struct redis_conn;

struct redis_conn_options {
    uv_loop_t *loop;
    const struct redis_url *url;    /* must outlive the connection, like tls, log, errors and nodes */
    struct redis_tls *tls;          /* NULL: cleartext */
    const struct log *log;          /* may be NULL */
    struct redis_error_log *errors; /* gets every error reply; may be NULL */
    struct redis_nodes *nodes;      /* shared by all connections; may be NULL if Redis never redirects */
    const char *name;               /* for the log; copied */
    qvt_slice script;               /* loaded before on_up; static; empty: none */
    uint32_t timeout_ms;            /* the limit for connecting, and for each answer */
    void (*on_up)(void *data);      /* may be NULL */
    /* Receives the messages of subscribed channels. Both texts are borrowed. NULL: there are no subscriptions. */
    void (*on_message)(void *data, const char *channel, const char *message);
    void *data;
};

/* Begins to connect. NO_MEMORY. */
QVT_MUST_CHECK qvt_status redis_conn_new(struct redis_conn **out, const struct redis_conn_options *options);

/* Ends open requests without a reply, tells the waiters that it is not up, and frees the connection. on_up is not
 * called any more. */
void redis_conn_close(struct redis_conn *conn, void (*on_closed)(void *data), void *data);

bool redis_conn_is_up(const struct redis_conn *conn);

/* Where it connects to. Borrowed. */
const struct redis_address *redis_conn_target(const struct redis_conn *conn);

/* For a connection that is up: the host of the URL that Redis's certificate names in place of the target. NULL: the
 * certificate names the target, or there is no TLS. */
const char *redis_conn_certificate_alias(const struct redis_conn *conn);

/* Embedded in what waits for the connection. */
struct redis_waiter {
    struct list link;
    void (*on_ready)(struct redis_waiter *waiter, bool up);
};

/* Calls on_ready once: when the connection is up, which may be at once, or when the attempt under way has failed. While
 * the connection moves, it fails only when the time for that is over. */
void redis_conn_wait(struct redis_conn *conn, struct redis_waiter *waiter);

/* The Sentinels are replacing the master at `from`. The connection goes to `to` at once, unless it is up at a third
 * address. It waits there until that Redis is the master. If that takes longer than the timeout, it asks the
 * Sentinels again. */
void redis_conn_move(struct redis_conn *conn, const struct redis_address *from, const struct redis_address *to);

/* Connects again, to the address at which `leader` has just come up. */
void redis_conn_join(struct redis_conn *conn, const struct redis_conn *leader);

/* Whether the connection is down because it moves to another Redis. Commands should then wait for it. */
bool redis_conn_is_moving(const struct redis_conn *conn);

/* The SHA1 of the script, as Redis reported it; "": the connection has not loaded the script. */
const char *redis_conn_script(const struct redis_conn *conn);

/* redis_error_describe for the last reply, which may have ended the connection. "": that reply was no error, or the
 * connection has failed for another reason since. */
const char *redis_conn_refusal(const struct redis_conn *conn);

/* reply is NULL if no answer came. Redis may then have received the command or not. An error has been logged already,
 * and has no secrets. */
typedef void (*redis_on_reply)(void *data, const redisReply *reply);

/* Sends `before` and `command` as one command. The answer comes exactly once, never before this returns. UNAVAILABLE:
 * not up, nothing was sent. NO_MEMORY. Then on_reply is not called. */
QVT_MUST_CHECK qvt_status redis_conn_send(struct redis_conn *conn, const struct redis_command *before,
                                          const struct redis_command *command, redis_on_reply on_reply, void *data);

/* The same for a command as redisFormatCommand takes it. patience_ms: on top of the timeout, for commands that
 * block. */
QVT_MUST_CHECK qvt_status redis_conn_ask(struct redis_conn *conn, uint32_t patience_ms, redis_on_reply on_reply,
                                         void *data, const char *format, ...);

/* The same for a command that the tracker can do without. If Redis lacks or forbids it, the log gets no warning. */
QVT_MUST_CHECK qvt_status redis_conn_try(struct redis_conn *conn, uint32_t patience_ms, redis_on_reply on_reply,
                                         void *data, const char *format, ...);

/* Reacts to an error that Redis answered with. After MOVED, the connection goes to the named node. After ASK, it also
 * sends ASKING before its commands there. After READONLY and similar errors, it looks for the master again. */
void redis_conn_handle_error(struct redis_conn *conn, const char *error);

/* Returns why the reply is no answer. If the reply is an error, this passes it to redis_conn_handle_error. A NULL reply
 * means that the connection was lost. */
const char *redis_conn_explain(struct redis_conn *conn, const redisReply *reply);

#endif
