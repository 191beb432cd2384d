/* From a name to a connection, and to another one when Redis says that the data is elsewhere. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/store/redis/conn_base.h"

enum { PAUSE_FIRST_MS = 50, PAUSE_LAST_MS = 2000 };

/* A node never says that a slot has arrived. So after this time it is asked as usual, and if it sends us back to the node
 * that the slot comes from, that one sends us here again. */
enum { ASKING_MS = 1000 };

static void on_open(void *data)
{
    struct redis_conn *conn = data;
    conn->state = CONN_GREETING;
    qvt_status status = conn_greet(conn);
    if (status != QVT_OK) {
        conn_fail(conn, status == QVT_NO_MEMORY ? "out of memory" : "the file with its password cannot be read");
    }
}

static void on_lost(void *data, const char *why)
{
    conn_fail(data, why);
}

static void connect_to(struct redis_conn *conn, const struct sockaddr *address)
{
    static const struct redis_stream_events events = {on_open, conn_take_bytes, on_lost, conn_closed_one};
    uv_loop_t *loop = conn->options.loop;
    qvt_rpc_tls *tls = conn->options.tls == NULL ? NULL : redis_tls_get(conn->options.tls, conn->options.log);
    redisReader *reader = redisReaderCreate();
    if (reader == NULL || redis_stream_new(&conn->stream, loop, tls, conn->target.host, &events, conn) != QVT_OK) {
        redisReaderFree(reader);
        conn_fail(conn, "out of memory");
        return;
    }
    conn->open++;
    conn->reader = reader;
    conn->state = CONN_CONNECTING;
    if (redis_stream_connect(conn->stream, address) != QVT_OK) {
        conn_fail(conn, "it cannot be reached");
    }
}

/* The next one of a name's addresses, which may lead to different machines. */
static const struct addrinfo *pick_address(struct redis_conn *conn, const struct addrinfo *found)
{
    conn->address_count = 0;
    for (const struct addrinfo *each = found; each != NULL; each = each->ai_next) {
        conn->address_count++;
    }
    conn->address = conn->address < conn->address_count ? conn->address : 0;
    for (size_t i = 0; i < conn->address; i++) {
        found = found->ai_next;
    }
    return found;
}

static void on_resolved(uv_getaddrinfo_t *resolver, int status, struct addrinfo *found)
{
    struct redis_conn *conn = resolver->data;
    conn->resolving = false;
    if (!conn->closing && conn->state == CONN_RESOLVING) {
        if (status != 0) {
            conn_fail(conn, "its name cannot be resolved");
        } else {
            connect_to(conn, pick_address(conn, found)->ai_addr);
        }
    }
    uv_freeaddrinfo(found);
    conn_closed_one(conn);
}

static void resolve(struct redis_conn *conn)
{
    static const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    char port[8];
    if (conn->resolving) {
        conn_fail(conn, "its name is still being resolved");
        return;
    }
    (void)snprintf(port, sizeof port, "%u", (unsigned)conn->target.port);
    conn->state = CONN_RESOLVING;
    conn->resolver.data = conn;
    (void)uv_timer_start(&conn->timer, conn_on_timer, conn->options.timeout_ms, 0);
    if (uv_getaddrinfo(conn->options.loop, &conn->resolver, on_resolved, conn->target.host, port, &hints) != 0) {
        conn_fail(conn, "its name cannot be resolved");
        return;
    }
    conn->resolving = true;
    conn->open++;
}

static void on_pause_over(uv_timer_t *timer)
{
    struct redis_conn *conn = timer->data;
    const struct redis_url *url = conn->options.url;
    conn->asks_sentinel = url->kind == REDIS_SENTINEL && conn->told.port == 0;
    conn->target = conn->told.port != 0 ? conn->told : url->addresses[conn->next % url->count];
    resolve(conn);
}

void conn_connect_soon(struct redis_conn *conn)
{
    if (conn->has_other) {
        conn->has_other = false;
        (void)uv_timer_start(&conn->timer, on_pause_over, 0, 0);
        return;
    }
    /* Whoever waits for a connection that moves is told in time that it does not come. */
    uint64_t left_ms = redis_conn_is_moving(conn) ? conn->moving_until_ms - uv_now(conn->options.loop) : PAUSE_LAST_MS;
    (void)uv_timer_start(&conn->timer, on_pause_over, conn->pause_ms < left_ms ? conn->pause_ms : left_ms, 0);
    conn->pause_ms = conn->pause_ms == 0 ? PAUSE_FIRST_MS : conn->pause_ms * 2;
    conn->pause_ms = conn->pause_ms > PAUSE_LAST_MS ? PAUSE_LAST_MS : conn->pause_ms;
}

static bool is_same(const struct redis_address *one, const struct redis_address *other)
{
    return one->port == other->port && strcmp(one->host, other->host) == 0;
}

void redis_conn_move(struct redis_conn *conn, const struct redis_address *from, const struct redis_address *to)
{
    bool elsewhere = conn->state == CONN_UP && !is_same(&conn->target, from);
    bool under_way = conn_is_sent(conn) && is_same(&conn->told, to);
    if (conn->closing || elsewhere || under_way) {
        return;
    }
    conn->told = *to;
    conn->asking_until_ms = 0;
    conn->sent_until_ms = conn->moving_until_ms = uv_now(conn->options.loop) + conn->options.timeout_ms;
    conn->pause_ms = 0;
    conn_go_down(conn, "another Redis becomes the master");
}

qvt_status redis_conn_new(struct redis_conn **out, const struct redis_conn_options *options)
{
    struct redis_conn *conn = calloc(1, sizeof *conn);
    if (conn == NULL) {
        return QVT_NO_MEMORY;
    }
    conn->options = *options;
    (void)snprintf(conn->name, sizeof conn->name, "%s", options->name);
    list_init(&conn->requests);
    list_init(&conn->waiters);
    conn->open = 1;
    (void)uv_timer_init(options->loop, &conn->timer);
    conn->timer.data = conn;
    *out = conn;
    conn_connect_soon(conn);
    return QVT_OK;
}

/* ---- errors ---- */

/* `ERR Error running script (call to f_…): @user_script:1: @user_script: 1: -READONLY …` */
void conn_unwrap_error(redisReply *reply)
{
    static const char wrapped[] = "ERR Error running script";
    static const char place[] = "@user_script:";
    char *code = NULL;
    if (reply->type != REDIS_REPLY_ERROR || strncmp(reply->str, wrapped, sizeof wrapped - 1) != 0) {
        return;
    }
    for (char *at = strstr(reply->str, place); at != NULL; at = strstr(code, place)) {
        code = at + sizeof place - 1;
        code += strspn(code, " 0123456789:");
    }
    code += code != NULL && *code == '-' ? 1 : 0;
    if (code != NULL && strspn(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") > 1) {
        reply->len -= (size_t)(code - reply->str);
        memmove(reply->str, code, reply->len + 1);
    }
}

bool redis_error_is(const char *error, const char *const *words)
{
    for (; *words != NULL; words++) {
        if (strncmp(error, *words, strlen(*words)) == 0) {
            return true;
        }
    }
    return false;
}

/* `MOVED 3999 host:port`. The host is ? or left out if the node does not know it: then it is the one that we asked. */
static bool read_redirection(struct redis_conn *conn, const char *error)
{
    const char *slot = strchr(error, ' ');
    const char *host = slot == NULL ? NULL : strchr(slot + 1, ' ');
    const char *colon = host == NULL ? NULL : strrchr(host, ':');
    if (colon == NULL || colon - host > (ptrdiff_t)REDIS_HOST_MAX) {
        return false;
    }
    unsigned long port = strtoul(colon + 1, NULL, 10);
    int len = (int)(colon - host - 1);
    if (port == 0 || port > UINT16_MAX) {
        return false;
    }
    conn->told = conn->target;
    conn->told.port = (uint16_t)port;
    if (len > 0 && strncmp(host, " ?:", 3) != 0) {
        (void)snprintf(conn->told.host, sizeof conn->told.host, "%.*s", len, host + 1);
    }
    return true;
}

void redis_conn_note_error(struct redis_conn *conn, const char *error)
{
    static const char *const moved[] = {"MOVED ", NULL};
    static const char *const redirected[] = {"MOVED ", "ASK ", NULL};
    static const char *const demoted[] = {"READONLY", "UNBLOCKED", NULL};
    static const char *const elsewhere[] = {"READONLY", "MASTERDOWN", "LOADING", "CLUSTERDOWN", "UNBLOCKED", NULL};
    if (conn->state != CONN_UP) {
        return;
    }
    if (redis_error_is(error, demoted) || redis_error_is(error, redirected)) {
        conn->moving_until_ms = uv_now(conn->options.loop) + conn->options.timeout_ms;
    }
    if (redis_error_is(error, elsewhere)) {
        conn->address++;
        conn_fail(conn, error);
    } else if (redis_error_is(error, redirected) && read_redirection(conn, error)) {
        conn->asking_until_ms = redis_error_is(error, moved) ? 0 : uv_now(conn->options.loop) + ASKING_MS;
        conn->pause_ms = 0;
        conn_go_down(conn, error);
    }
}

const char *redis_conn_explain(struct redis_conn *conn, const redisReply *reply)
{
    if (reply == NULL || reply->type != REDIS_REPLY_ERROR) {
        return "the connection was lost";
    }
    redis_conn_note_error(conn, reply->str);
    return reply->str;
}
