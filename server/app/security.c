#include "server/app/security.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/app/text_file.h"

static qvt_status load(struct guard *guard, const char *path, qvt_error *error)
{
    char *text = NULL;
    struct credentials *credentials = NULL;
    QVT_TRY(text_file_read(path, CREDENTIALS_FILE_MAX, &text, error));
    QVT_TRY(credentials_parse(&credentials, path, text, error));
    if (guard_use(guard, credentials) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for %s", path);
    }
    return QVT_OK;
}

qvt_status auth_start(struct guard **out, const struct settings *settings, const struct log *log, qvt_error *error)
{
    struct guard_options options = settings->guard;
    if (settings->auth_file == NULL) {
        return QVT_OK;
    }
    options.entropy = entropy_system();
    options.clock = clock_system();
    options.log = log;
    if (guard_new(out, &options) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    return load(*out, settings->auth_file, error);
}

bool auth_reload(struct guard *guard, const struct settings *settings, const struct log *log)
{
    qvt_error error;
    bool loaded = load(guard, settings->auth_file, &error) == QVT_OK;
    guard_count_reload(guard, loaded);
    if (loaded) {
        log_write(log, LOG_INFO, "credentials read again", log_text("file", settings->auth_file),
                  log_uint("credentials", guard_credential_count(guard)));
    } else {
        log_write(log, LOG_ERROR, "credentials not read again, those before stay in force",
                  log_text("error", error.message));
    }
    return loaded;
}
