/* Straight to the Redis of a cluster, past the tracker: what `qvtctl store` commands share. */
#ifndef QVT_CLIENT_CLI_STORE_REDIS_H
#define QVT_CLIENT_CLI_STORE_REDIS_H

#include "client/cli/command.h"
#include "client/cli/redis_link.h"

/* The newest format that qvtd writes (server/store/redis/redis.h); a test holds the two together. */
#define STORE_REDIS_FORMAT "2"

/* The options of these commands, and rows of a table of flags for them. */
struct store_redis {
    char *address;
    char *user;
    char *password_file;
    uint32_t database;
    protobuf_c_boolean tls; /* also when one of the next is not NULL */
    char *tls_ca;
    char *tls_cert;
    char *tls_key;
    char *tls_server_name;
    protobuf_c_boolean yes; /* of commands that change something */
};

#define STORE_REDIS_FLAGS                                                                                              \
    {"--redis", "HOST:PORT", "the address of Redis (127.0.0.1:6379)", OPTION(STRING, struct store_redis, address)},    \
        {"--redis-user", "NAME", "the ACL user of Redis", OPTION(STRING, struct store_redis, user)},                   \
        {"--redis-password-file", "FILE", "a file whose first line is the password",                                   \
         OPTION(STRING, struct store_redis, password_file)},                                                           \
        {"--redis-tls", NULL, "speak TLS; each of the next four implies it", OPTION(BOOL, struct store_redis, tls)},   \
        {"--redis-tls-ca", "FILE",                                                                                     \
         "the authorities that may sign the certificate of Redis, in PEM; if left out, those that the system trusts",  \
         OPTION(STRING, struct store_redis, tls_ca)},                                                                  \
        {"--redis-tls-cert", "FILE", "the certificate that Redis may ask for, in PEM",                                 \
         OPTION(STRING, struct store_redis, tls_cert)},                                                                \
        {"--redis-tls-key", "FILE", "its private key", OPTION(STRING, struct store_redis, tls_key)},                   \
        {"--redis-tls-server-name", "NAME", "the name in the certificate of Redis, if it is not the host",             \
         OPTION(STRING, struct store_redis, tls_server_name)},                                                         \
    {                                                                                                                  \
        "--redis-database", "N", "the number of the database (0)", OPTION(UINT32, struct store_redis, database),       \
            .max = 65535                                                                                               \
    }

/* Runs the command on a connection that is logged in, in a Redis Cluster to the node that has the cluster's keys. What
 * fails before that is reported. */
enum exit_code store_redis_run(const struct invocation *invocation,
                               enum exit_code (*command)(const struct invocation *invocation, struct redis_link *link));

/* Reports why there is no reply, or that it is an error; EXIT_DONE: it is a good one. NULL is fine. */
enum exit_code store_redis_check(const struct redis_link *link, const redisReply *reply);

enum { STORE_REDIS_KEY_MAX = 128 };

/* `{qvt:NAME}:part`. */
void store_redis_key(const struct settings *settings, const char *part, char out[STORE_REDIS_KEY_MAX]);

#endif
