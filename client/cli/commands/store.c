#include "client/cli/store_redis.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/secret_file.h"
#include "base/secrets.h"
#include "client/cli/output/report.h"

enum { CLUSTER_MAX = 64 };

enum exit_code store_redis_check(const struct redis_link *link, const redisReply *reply)
{
    if (reply == NULL) {
        return report(EXIT_UNREACHABLE, "Redis: %s", redis_link_fault(link));
    }
    return reply->type == REDIS_REPLY_ERROR ? report(EXIT_REFUSED, "Redis: %s", reply->str) : EXIT_DONE;
}

static enum exit_code finish(const struct redis_link *link, redisReply *reply)
{
    enum exit_code code = store_redis_check(link, reply);
    freeReplyObject(reply);
    return code;
}

/* A user may have no password. */
static enum exit_code log_in(const struct store_redis *redis, struct redis_link *link)
{
    char password[SECRET_FILE_CAP] = "";
    if (redis->password_file == NULL && redis->user == NULL) {
        return EXIT_DONE;
    }
    if (redis->password_file != NULL && secret_file_read(password, sizeof password, redis->password_file) != QVT_OK) {
        return report(EXIT_USAGE,
                      "--redis-password-file: the file cannot be read, or its first line is not 1 to %u bytes",
                      SECRET_FILE_CAP - 1);
    }
    redisReply *reply = redis->user == NULL ? redis_link_ask(link, "AUTH %s", password)
                                            : redis_link_ask(link, "AUTH %s %s", redis->user, password);
    const char *doubt = redis->password_file == NULL ? NULL : secret_file_doubt(password);
    secrets_wipe(password, sizeof password);
    if (doubt != NULL && reply != NULL && reply->type == REDIS_REPLY_ERROR) {
        (void)report(EXIT_REFUSED, "the first line of --redis-password-file %s", doubt);
    }
    return finish(link, reply);
}

static enum exit_code select_database(const struct store_redis *redis, struct redis_link *link)
{
    return redis->database == 0 ? EXIT_DONE : finish(link, redis_link_ask(link, "SELECT %u", redis->database));
}

struct server {
    char host[256];
    long port;
};

/* HOST:PORT, an IPv6 address in brackets or, as Redis writes it, without. */
static bool read_server(struct server *out, const char *text)
{
    const char *colon = strrchr(text, ':');
    char *end = NULL;
    size_t len = colon == NULL ? 0 : (size_t)(colon - text);
    bool bracketed = len > 2 && text[0] == '[' && text[len - 1] == ']';
    text += bracketed ? 1 : 0;
    len -= bracketed ? 2 : 0;
    out->port = colon == NULL ? 0 : strtol(colon + 1, &end, 10);
    if (len == 0 || len >= sizeof out->host || out->port < 1 || out->port > 65535 || *end != '\0') {
        return false;
    }
    memcpy(out->host, text, len);
    out->host[len] = '\0';
    return true;
}

static enum exit_code read_tls(qvt_rpc_tls **out, const struct store_redis *redis)
{
    qvt_rpc_tls_client_options options = QVT_RPC_TLS_CLIENT_OPTIONS_INIT;
    qvt_error error;
    if (!redis->tls && redis->tls_ca == NULL && redis->tls_cert == NULL && redis->tls_key == NULL &&
        redis->tls_server_name == NULL) {
        return EXIT_DONE;
    }
    if ((redis->tls_cert == NULL) != (redis->tls_key == NULL)) {
        return report(EXIT_USAGE, "--redis-tls-cert and --redis-tls-key need each other");
    }
    options.authority_file = redis->tls_ca;
    options.certificate_file = redis->tls_cert;
    options.key_file = redis->tls_key;
    options.server_name = redis->tls_server_name;
    return qvt_rpc_tls_new_client(out, &options, &error) == QVT_OK ? EXIT_DONE
                                                                   : report(EXIT_USAGE, "%s", error.message);
}

static enum exit_code reach(const struct store_redis *redis, const struct settings *settings,
                            const struct server *server, struct redis_link **out)
{
    struct timeval timeout = {settings->timeout->seconds, settings->timeout->nanos / 1000};
    struct redis_link *link = NULL;
    qvt_rpc_tls *tls = NULL;
    qvt_error error;
    enum exit_code code = read_tls(&tls, redis);
    if (code == EXIT_DONE && redis_link_new(&link, server->host, (int)server->port, timeout, tls, &error) != QVT_OK) {
        code = report(EXIT_UNREACHABLE, "Redis at %s:%ld: %s", server->host, server->port, error.message);
    }
    qvt_rpc_tls_unref(tls);
    code = code == EXIT_DONE ? log_in(redis, link) : code;
    code = code == EXIT_DONE ? select_database(redis, link) : code;
    if (code != EXIT_DONE) {
        redis_link_free(link);
        return code;
    }
    *out = link;
    return EXIT_DONE;
}

/* Whether another node of a Redis Cluster has the cluster's keys: `MOVED 3999 host:port`. The host is ? or left out if the
 * node does not know it: then it is the one that was asked. */
static bool is_elsewhere(struct redis_link *link, const char *key, struct server *server)
{
    redisReply *reply = redis_link_ask(link, "EXISTS %s", key);
    bool moved = reply != NULL && reply->type == REDIS_REPLY_ERROR && strncmp(reply->str, "MOVED ", 6) == 0;
    const char *where = moved ? strchr(reply->str + 6, ' ') : NULL;
    struct server next;
    if (where != NULL && (where[1] == ':' || strncmp(where, " ?:", 3) == 0)) {
        next = *server;
        next.port = strtol(strchr(where, ':') + 1, NULL, 10);
    } else {
        moved = where != NULL && read_server(&next, where + 1);
    }
    if (moved) {
        *server = next;
    }
    freeReplyObject(reply);
    return moved;
}

enum { MOVES_MOST = 5 };

static enum exit_code connect_to_owner(const struct invocation *invocation, struct redis_link **out)
{
    const struct store_redis *redis = invocation->options;
    struct server server = {"127.0.0.1", 6379};
    char key[STORE_REDIS_KEY_MAX];
    if (redis->address != NULL && strchr(redis->address, '@') != NULL) {
        return report(EXIT_USAGE, "--redis is HOST:PORT; the login is --redis-user and --redis-password-file");
    }
    if (redis->address != NULL && !read_server(&server, redis->address)) {
        return report(EXIT_USAGE, "--redis: '%s' is not HOST:PORT", redis->address);
    }
    if (strlen(invocation->settings->cluster) > CLUSTER_MAX) {
        return report(EXIT_USAGE, "--cluster: longer than %d characters", CLUSTER_MAX);
    }
    store_redis_key(invocation->settings, "records", key);
    enum exit_code code = reach(redis, invocation->settings, &server, out);
    for (int moves = 0; code == EXIT_DONE && moves < MOVES_MOST && is_elsewhere(*out, key, &server); moves++) {
        redis_link_free(*out);
        code = reach(redis, invocation->settings, &server, out);
    }
    return code;
}

enum exit_code store_redis_run(const struct invocation *invocation,
                               enum exit_code (*command)(const struct invocation *invocation, struct redis_link *link))
{
    struct redis_link *link = NULL;
    enum exit_code code = connect_to_owner(invocation, &link);
    if (code == EXIT_DONE) {
        code = command(invocation, link);
        redis_link_free(link);
    }
    return code;
}

void store_redis_key(const struct settings *settings, const char *part, char out[STORE_REDIS_KEY_MAX])
{
    (void)snprintf(out, STORE_REDIS_KEY_MAX, "{qvt:%s}:%s",
                   settings->cluster[0] == '\0' ? "default" : settings->cluster, part);
}
