#include "client/lib/core/error_log.h"

#include "base/stderr_queue.h"
#include "base/utf8.h"
#include "client/lib/core/options.h"

static void print_line(void *data, enum log_level level, qvt_slice line)
{
    static const struct log log = {.level = LOG_DEBUG, .format = LOG_TEXT, .sink = print_line};
    (void)data;
    (void)level;
    stderr_queue_write(&log, "libqvt: ", line);
}

void log_to_stderr(const char *text)
{
    print_line(NULL, LOG_INFO, qvt_slice_text(text));
}

void log_write_error(const struct log *log, const char *event, const qvt_error *error, uint32_t retry_ms)
{
    struct log_field fields[4];
    unsigned count = 0;
    fields[count++] = log_text("status", qvt_status_name(error->status));
    if (error->reason != NULL) {
        fields[count++] = log_text("reason", error->reason);
    }
    fields[count++] = log_text("message", error->message);
    if (retry_ms > 0) {
        fields[count++] = log_uint("retry_ms", retry_ms);
    }

    log_event(log, retry_ms > 0 ? LOG_WARN : LOG_ERROR, event, fields, count);
}

static void pass_line(void *data, enum log_level level, qvt_slice line)
{
    const qvt_client_options *options = data;
    char text[2048];
    utf8_format(text, sizeof text, "%.*s", (int)line.len, (const char *)line.data);

    if (options->on_log != NULL) {
        options->on_log(options->data, (qvt_log_level)level, text);
    } else {
        log_to_stderr(text);
    }
}

void log_failure(const qvt_client_options *given, const char *event, const qvt_error *error)
{
    /* If the size of the options is wrong, on_log stays NULL. */
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    (void)!options_read(&options, sizeof options, given, "qvt_client_options", NULL);

    const struct log log = {.level = LOG_DEBUG, .format = LOG_TEXT, .sink = pass_line, .data = &options};
    log_write_error(&log, event, error, 0);
}

qvt_status pass_or_log_error(const qvt_client_options *options, const char *event, qvt_status status,
                             const qvt_error *why, qvt_error *out)
{
    if (out != NULL) {
        *out = *why;
    } else if (status != QVT_OK) {
        log_failure(options, event, why);
    }
    return status;
}
