#include "server/app/security.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/file_stamp.h"
#include "server/app/text_file.h"

/* ---- --auth-file ---- */

static qvt_status load_credentials(struct authorizer *authorizer, const char *path, qvt_error *error)
{
    char *text = NULL;
    struct credentials *credentials = NULL;
    QVT_TRY(text_file_read(path, CREDENTIALS_FILE_MAX, &text, error));
    QVT_TRY(credentials_parse(&credentials, path, text, error));
    if (authorizer_use(authorizer, credentials) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for %s", path);
    }
    return QVT_OK;
}

qvt_status security_start_authorizer(struct authorizer **out, const struct settings *settings, const struct log *log,
                                     qvt_error *error)
{
    struct authorizer_options options = settings->authorizer;
    if (settings->auth_file == NULL) {
        return QVT_OK;
    }

    options.entropy = entropy_system();
    options.clock = clock_system();
    options.log = log;
    if (authorizer_new(out, &options) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }

    return load_credentials(*out, settings->auth_file, error);
}

bool security_reload_authorizer(struct authorizer *authorizer, const struct settings *settings, const struct log *log)
{
    qvt_error error;
    bool loaded = load_credentials(authorizer, settings->auth_file, &error) == QVT_OK;
    authorizer_count_reload(authorizer, loaded);

    if (loaded) {
        log_write(log, LOG_INFO, "credentials read again", log_text("file", settings->auth_file),
                  log_uint("credentials", authorizer_credential_count(authorizer)));
    } else {
        log_write(log, LOG_ERROR, "credentials not read again, those before stay in force",
                  log_text("error", error.message));
    }
    return loaded;
}

/* ---- the files of TLS ---- */

static qvt_status refuse_flag(qvt_error *error, const char *flag, const char *needed)
{
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "--%s needs --%s", flag, needed);
}

static qvt_status check_tls_flags(const qvt_rpc_tls_server_options *options, qvt_error *error)
{
    bool has_cert = options->certificate_file != NULL;
    bool has_ca = options->client_authority_file != NULL;
    bool wants_clients = options->client_auth != QVT_RPC_TLS_CLIENT_AUTH_OFF;

    if (has_cert && options->key_file == NULL) {
        return refuse_flag(error, "tls-cert", "tls-key");
    }
    if (!has_cert && options->key_file != NULL) {
        return refuse_flag(error, "tls-key", "tls-cert");
    }

    if (has_ca && !wants_clients) {
        return refuse_flag(error, "tls-client-ca", "tls-client-auth request or require");
    }
    if (wants_clients && !has_ca) {
        return refuse_flag(error, "tls-client-auth", "tls-client-ca");
    }
    if (wants_clients && !has_cert) {
        return refuse_flag(error, "tls-client-auth", "tls-cert");
    }
    return QVT_OK;
}

qvt_status security_load_tls(qvt_rpc_tls **out, const qvt_rpc_tls_server_options *options, qvt_error *error)
{
    *out = NULL;
    QVT_TRY(check_tls_flags(options, error));
    if (options->certificate_file == NULL) {
        return QVT_OK;
    }
    return qvt_rpc_tls_new_server(out, options, error);
}

/* ---- when to read files again ---- */

enum { RETRY_CHECKS = 30 };

void file_watch_record_read(struct file_watch *watch)
{
    watch->read = watch->seen = file_stamp(watch->paths, FILE_WATCH_MAX);
    watch->retry_in = 0;
}

void file_watch_record_failure(struct file_watch *watch)
{
    watch->retry_in = RETRY_CHECKS;
}

bool file_watch_is_due(struct file_watch *watch)
{
    uint64_t before = watch->seen;
    watch->seen = file_stamp(watch->paths, FILE_WATCH_MAX);

    bool retries = watch->retry_in == 1;
    if (watch->retry_in > 0) {
        watch->retry_in--;
    }

    return (retries || watch->seen != watch->read) && watch->seen == before;
}
