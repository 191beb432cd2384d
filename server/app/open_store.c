#include "server/app/open_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/secret_file.h"
#include "base/secrets.h"
#include "server/app/standstill.h"
#include "server/store/memory.h"
#include "server/store/redis/redis.h"
#include "server/store/sqlite/sqlite.h"

enum { PATH_CAP = 4096 };

static const char SQLITE[] = "sqlite:";

qvt_status open_store_check(const char *name, qvt_error *error)
{
    if (strcasecmp(name, "memory") == 0 ||
        (strncmp(name, SQLITE, sizeof(SQLITE) - 1) == 0 && name[sizeof(SQLITE) - 1] != '\0')) {
        return QVT_OK;
    }
    if (redis_url_matches(name)) {
        struct redis_url url;
        qvt_status status = redis_url_parse(&url, name, error);
        secrets_wipe(&url, sizeof url);
        return status;
    }
    /* The text before an @ may be a password. */
    size_t shown = strchr(name, '@') == NULL ? strlen(name) : strcspn(name, ":@");
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                         "\"%.*s\" is neither memory, sqlite:PATH nor a redis:// URL", (int)shown, name);
}

/* Creates each missing directory of the path. Puts a NUL in the place of each slash for a moment. */
static qvt_status make_directories(char *path, qvt_error *error)
{
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(path, 0700) != 0 && errno != EEXIST) {
            return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot create %s: %s", path, strerror(errno));
        }
        *slash = '/';
    }
    return QVT_OK;
}

qvt_status open_store_default_path(char *path, size_t cap, char *(*environment)(const char *name), qvt_error *error)
{
    const char *state = environment("XDG_STATE_HOME");
    const char *home = environment("HOME");
    int len = -1;
    if (state != NULL && state[0] == '/') {
        len = snprintf(path, cap, "%s/qvt/qvt.db", state);
    } else if (home != NULL && home[0] == '/') {
        len = snprintf(path, cap, "%s/.local/state/qvt/qvt.db", home);
    } else {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL,
                             "no state directory: set HOME or XDG_STATE_HOME, or give --store");
    }
    if (len < 0 || (size_t)len >= cap) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL, "the state directory's path is too long");
    }
    return make_directories(path, error);
}

/* The error does not repeat the path: it may be the password itself. */
static qvt_status check_password_file(const char *flag, const char *path, qvt_error *error)
{
    char password[SECRET_FILE_CAP];
    if (path != NULL && secret_file_read(password, sizeof password, path) != QVT_OK) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "--%s: the file cannot be read, or its first line is not 1 to %u bytes", flag,
                             SECRET_FILE_CAP - 1);
    }
    secrets_wipe(password, sizeof password);
    return QVT_OK;
}

static qvt_status read_sentinel_login(struct redis_url *url, const struct settings *settings, qvt_error *error)
{
    const char *user = settings->redis_sentinel_user;
    const char *path = settings->redis_sentinel_password_file;
    if ((user != NULL || path != NULL) && url->kind != REDIS_SENTINEL) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "--redis-sentinel-user and --redis-sentinel-password-file are for redis+sentinel:// only");
    }
    if (user != NULL && (path == NULL || strlen(user) >= sizeof url->sentinel_user)) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "--redis-sentinel-user: needs --redis-sentinel-password-file, and at most %u bytes",
                             REDIS_SECRET_MAX - 1);
    }
    snprintf(url->sentinel_user, sizeof url->sentinel_user, "%s", user == NULL ? "" : user);
    url->sentinel_password_file = path;
    return check_password_file("redis-sentinel-password-file", path, error);
}

static qvt_status read_tls(struct redis_tls **out, const struct redis_url *url, const struct settings *settings,
                           qvt_error *error)
{
    const qvt_rpc_tls_client_options *tls = &settings->redis_tls;
    bool asked = tls->authority_file != NULL || tls->certificate_file != NULL || tls->key_file != NULL ||
                 tls->server_name != NULL;
    if (!url->tls) {
        return asked
                   ? qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                                   "--redis-tls-...: needs a --store that begins with rediss, which is Redis over TLS")
                   : QVT_OK;
    }
    if ((tls->certificate_file == NULL) != (tls->key_file == NULL)) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "--redis-tls-cert and --redis-tls-key need each other");
    }
    return redis_tls_new(out, tls, error);
}

static qvt_status open_redis(struct store **out, uv_loop_t *loop, const struct settings *settings,
                             const struct entropy *entropy, const struct log *log, qvt_error *error)
{
    struct store_redis_options options = {
        .loop = loop,
        .clock = standstill_clock(),
        .entropy = entropy,
        .log = log,
        .timeout_ms = settings->redis_timeout_ms,
        .format = settings->redis_format,
        .replicas = settings->redis_wait,
    };
    QVT_TRY(redis_url_parse(&options.url, settings->store, error));
    QVT_TRY(check_password_file("redis-password-file", settings->redis_password_file, error));
    options.url.password_file = settings->redis_password_file;
    QVT_TRY(read_sentinel_login(&options.url, settings, error));
    QVT_TRY(read_tls(&options.tls, &options.url, settings, error));
    qvt_status status = store_redis_new(out, &options);
    secrets_wipe(&options.url, sizeof options.url);
    return status == QVT_OK ? QVT_OK : qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
}

qvt_status open_store(struct store **out, uv_loop_t *loop, const struct settings *settings,
                      const struct entropy *entropy, const struct log *log, qvt_error *error)
{
    const char *name = settings->store;
    char path[PATH_CAP];
    if (name == NULL) {
        QVT_TRY(open_store_default_path(path, sizeof(path), getenv, error));
        return store_sqlite_new(out, loop, path, standstill_clock(), error);
    }
    if (strcasecmp(name, "memory") == 0) {
        return store_memory_new(out, standstill_clock()) == QVT_OK
                   ? QVT_OK
                   : qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    return redis_url_matches(name) ? open_redis(out, loop, settings, entropy, log, error)
                                   : store_sqlite_new(out, loop, name + sizeof(SQLITE) - 1, standstill_clock(), error);
}
