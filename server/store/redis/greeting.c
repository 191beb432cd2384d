/* The commands that a new connection sends before it is up.
 *
 * The connection logs in. It asks a Sentinel only for the master. At any other Redis, it selects the database, checks
 * the role, and loads the script. Before that, a node of a Redis Cluster must show that it belongs to the tracker's
 * cluster (membership.h).
 *
 * The first wrong answer ends the connection. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/secret_file.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "server/store/redis/conn_impl.h"

enum { ROLE_PAUSE_MS = 20 };

/* Whether the answer is right so far; otherwise the connection has failed. */
static bool is_greeting(struct redis_conn *conn, const redisReply *reply)
{
    if (conn->state != CONN_GREETING || conn->closing) {
        return false;
    }
    if (reply == NULL || reply->type == REDIS_REPLY_ERROR) {
        conn_fail(conn, reply == NULL ? "it was closed" : reply->str);
        return false;
    }
    return true;
}

static void on_greeted(void *conn, const redisReply *reply)
{
    (void)is_greeting(conn, reply);
}

static void on_logged_in(void *data, const redisReply *reply)
{
    struct redis_conn *conn = data;
    char why[256];
    secrets_wipe(conn->password_start, sizeof conn->password_start);

    if (conn->doubt == NULL || reply == NULL || reply->type != REDIS_REPLY_ERROR || conn->state != CONN_GREETING ||
        conn->closing) {
        on_greeted(conn, reply);
        return;
    }

    utf8_format(why, sizeof why, "the first line of --redis-%spassword-file %s, and Redis says: %s",
                conn->asks_sentinel ? "sentinel-" : "", conn->doubt, reply->str);
    conn->trims_password = !conn->trims_password;
    conn_fail(conn, why);
}

static void on_role(void *data, const redisReply *reply)
{
    struct redis_conn *conn = data;
    if (!is_greeting(conn, reply)) {
        return;
    }

    conn->is_replica = reply->type != REDIS_REPLY_ARRAY || reply->elements == 0 || reply->element[0]->str == NULL ||
                       strcmp(reply->element[0]->str, "master") != 0;
    if (conn->is_replica && !conn_awaits_master(conn)) {
        conn_fail(conn, "it is not the master");
    }
}

/* After a failed save, Redis refuses PING, but still answers reads. */
static bool has_failed_save(const struct redis_conn *conn, const redisReply *reply)
{
    static const char *const words[] = {"MISCONF", NULL};
    return conn->state == CONN_GREETING && !conn->closing && reply != NULL && reply->type == REDIS_REPLY_ERROR &&
           redis_error_is(reply->str, words);
}

/* The answer to SCRIPT LOAD, or to PING. */
static void on_last(void *data, const redisReply *reply)
{
    struct redis_conn *conn = data;
    if (!has_failed_save(conn, reply) && !is_greeting(conn, reply)) {
        return;
    }

    if (reply->type == REDIS_REPLY_STRING && reply->len == REDIS_SHA_LEN) {
        memcpy(conn->sha, reply->str, REDIS_SHA_LEN + 1);
    }

    if (conn->is_replica) {
        (void)uv_timer_start(&conn->timer, conn_on_timer, ROLE_PAUSE_MS, 0);
    } else {
        conn_come_up(conn);
    }
}

void conn_greet_again(struct redis_conn *conn)
{
    (void)uv_timer_start(&conn->timer, conn_on_timer, conn->options.timeout_ms, 0);
    if (conn_greet_with(conn, on_role, "ROLE") != QVT_OK || conn_greet_with(conn, on_last, "PING") != QVT_OK) {
        conn_fail(conn, "out of memory");
    }
}

static void on_master(void *data, const redisReply *reply)
{
    struct redis_conn *conn = data;
    if (!is_greeting(conn, reply)) {
        return;
    }

    bool found = reply->type == REDIS_REPLY_ARRAY && reply->elements == 2 && reply->element[0]->str != NULL &&
                 reply->element[1]->str != NULL && reply->element[0]->len < REDIS_HOST_MAX;
    if (!found) {
        conn_fail(conn, "the Sentinel does not know the master");
        return;
    }

    conn->redirect.port = (uint16_t)strtoul(reply->element[1]->str, NULL, 10);
    memcpy(conn->redirect.host, reply->element[0]->str, reply->element[0]->len + 1);
    conn->address = 0;

    /* While calls wait for a new master, the connection asks for it often. */
    if (redis_conn_is_moving(conn)) {
        conn->pause_ms = PAUSE_FIRST_MS;
    }

    conn->state = CONN_DOWN;
    conn_drop_stream(conn);
    conn->skips_pause = true;
    conn_connect_soon(conn);
}

static qvt_status send_login(struct redis_conn *conn, const char *user, const char *password)
{
    (void)snprintf(conn->password_start, sizeof conn->password_start, "%.*s", SECRETS_START_BYTES, password);
    if (user[0] == '\0') {
        return conn_greet_with(conn, on_logged_in, "AUTH %s", password);
    }
    return conn_greet_with(conn, on_logged_in, "AUTH %s %s", user, password);
}

/* A user may have no password. */
static qvt_status log_in(struct redis_conn *conn, const char *user, const char *password, const char *file)
{
    char secret[SECRET_FILE_CAP];
    conn->doubt = NULL;
    if (file == NULL) {
        if (user[0] == '\0' && password[0] == '\0') {
            return QVT_OK;
        }
        return send_login(conn, user, password);
    }

    if (secret_file_read(secret, sizeof secret, file) != QVT_OK) {
        return QVT_UNAUTHENTICATED;
    }
    conn->doubt = secret_file_doubt(secret);

    const char *sent = secret;
    if (conn->trims_password) {
        sent = trim_value(secret);
    }
    qvt_status status = send_login(conn, user, sent);
    secrets_wipe(secret, sizeof secret);
    return status;
}

/* Sends the last commands of the greeting. NO_MEMORY. */
static qvt_status send_setup(struct redis_conn *conn)
{
    const struct redis_url *url = conn->options.url;
    const qvt_slice script = conn->options.script;

    if (url->database != 0) {
        QVT_TRY(conn_greet_with(conn, on_greeted, "SELECT %u", url->database));
    }
    if (url->kind == REDIS_SENTINEL) {
        QVT_TRY(conn_greet_with(conn, on_role, "ROLE"));
    }

    if (script.len == 0) {
        return conn_greet_with(conn, on_last, "PING");
    }
    return conn_greet_with(conn, on_last, "SCRIPT LOAD %b", script.data, script.len);
}

static qvt_status send_optional(struct redis_conn *conn, redis_on_reply on_reply, const char *command)
{
    QVT_TRY(conn_greet_with(conn, on_reply, command));
    conn_make_last_optional(conn);
    return QVT_OK;
}

/* Whether the connection may use this Redis; otherwise it has failed. */
static bool admit(struct redis_conn *conn, const redisReply *reply)
{
    const char *refusal = redis_membership_admit(&conn->options, &conn->target, conn->source, reply);
    if (refusal != NULL) {
        conn_fail(conn, refusal);
    } else if (redis_source_is_url(conn->source)) {
        conn->url_tries = 0;
    }
    return refusal == NULL;
}

/* A Redis without cluster mode gives the same error for ASKING as for CLUSTER SLOTS. So ASKING shows such a Redis even if
 * the ACL forbids CLUSTER SLOTS. */
static void on_asking(void *data, const redisReply *reply)
{
    struct redis_conn *conn = data;
    if (reply != NULL && redis_nodes_compare(conn->options.nodes, reply) == REDIS_NO_CLUSTER) {
        (void)admit(conn, reply);
    }
}

static void on_slots(void *data, const redisReply *reply)
{
    struct redis_conn *conn = data;
    if (reply != NULL && admit(conn, reply) && send_setup(conn) != QVT_OK) {
        conn_fail(conn, "out of memory");
    }
}

/* UNAUTHENTICATED: the file with the password cannot be read. NO_MEMORY. */
static qvt_status send_greeting(struct redis_conn *conn)
{
    const struct redis_url *url = conn->options.url;
    conn->is_replica = false;

    if (conn->asks_sentinel) {
        QVT_TRY(log_in(conn, url->sentinel_user, "", url->sentinel_password_file));
        return conn_greet_with(conn, on_master, "SENTINEL get-master-addr-by-name %s", url->master);
    }

    QVT_TRY(log_in(conn, url->user, url->password, url->password_file));
    if (redis_membership_is_checked(&conn->options)) {
        QVT_TRY(send_optional(conn, on_asking, "ASKING"));
        return send_optional(conn, on_slots, "CLUSTER SLOTS");
    }
    return send_setup(conn);
}

void conn_greet(struct redis_conn *conn)
{
    conn->state = CONN_GREETING;
    qvt_status status = send_greeting(conn);
    if (status != QVT_OK) {
        conn_fail(conn, status == QVT_NO_MEMORY ? "out of memory" : "the file with its password cannot be read");
    }
}
