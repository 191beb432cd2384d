#include "qvtctl/cli/output/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/secrets.h"
#include "base/stderr_queue.h"
#include "qvtctl/cli/output/output.h"
#include "qvtctl/cli/own_advice.h"
#include "rules/validate.h"

static enum exit_code code_of(qvt_status status)
{
    switch (status) {
    case QVT_OK: return EXIT_DONE;
    case QVT_NOT_FOUND: return EXIT_NOT_FOUND;
    case QVT_UNAVAILABLE:
    case QVT_DEADLINE_EXCEEDED: return EXIT_UNREACHABLE;
    default: return EXIT_REFUSED;
    }
}

/* ---- lines ---- */

static bool is_daemon;

void report_begin_daemon(void)
{
    is_daemon = true;
}

static void queue_line(void *data, enum log_level level, qvt_slice line);

/* The queue reports its dropped lines here. */
static const struct log QUEUE_LOG = {.level = LOG_DEBUG, .format = LOG_TEXT, .sink = queue_line};

static void queue_line(void *data, enum log_level level, qvt_slice line)
{
    (void)data;
    (void)level;
    stderr_queue_write(&QUEUE_LOG, "qvtctl: ", line);
}

void report_relayed_line(qvt_slice line)
{
    stderr_queue_write(&QUEUE_LOG, "", line);
}

/* A line is built in memory and written whole, so that no other thread or process writes into its middle. */
struct line {
    FILE *file;
    char *text;
    size_t len;
};

static void begin_line(struct line *line)
{
    line->file = open_memstream(&line->text, &line->len);
    if (line->file == NULL) {
        command_end_without_memory();
    }
}

static void add_escaped(struct line *line, const char *before, const char *text, const char *after)
{
    fputs(before, line->file);
    output_escaped(line->file, qvt_slice_text(text));
    fputs(after, line->file);
}

static void end_line(struct line *line)
{
    if (fclose(line->file) != 0) {
        command_end_without_memory();
    }

    if (is_daemon) {
        queue_line(NULL, LOG_INFO, qvt_slice_make(line->text, line->len));
    } else {
        fprintf(stderr, "qvtctl: %s\n", line->text);
    }
    free(line->text);
}

/* ---- reports ---- */

/* The tracker does not know the flags of qvtctl. */
static const char *advice_for(const qvt_error *error)
{
    if (error->reason != NULL && strcmp(error->reason, "TOKEN_MISSING") == 0) {
        return "; name a file with a token by --token-file or QVT_TOKEN_FILE";
    }
    if (error->status == QVT_UNAVAILABLE && strstr(error->message, "seems to speak TLS") != NULL) {
        return "; name its authority by --tls-ca or QVT_CLIENT_TLS_CA";
    }
    return "";
}

/* The tracker does not know how the user has reached it, so the commands in its message lack these flags. The flags stand
 * behind the program's name, because a command may end with "--" and arguments. */
static void add_message(struct line *line, const char *message)
{
    for (const char *found; (found = strstr(message, "`qvtctl ")) != NULL;) {
        const char *words = found + strlen("`qvtctl");
        output_escaped(line->file, qvt_slice_make(message, (size_t)(words - message)));
        output_escaped(line->file, qvt_slice_text(own_advice_reach_flags()));
        message = words;
    }
    output_escaped(line->file, qvt_slice_text(message));
}

enum exit_code report_error(const qvt_error *error)
{
    struct line line;
    begin_line(&line);

    fputs(qvt_status_name(error->status), line.file);
    if (error->reason != NULL) {
        add_escaped(&line, " ", error->reason, "");
    }
    fputs(": ", line.file);
    add_message(&line, error->message[0] != '\0' ? error->message : qvt_status_text(error->status));

    if (error->field[0] != '\0') {
        add_escaped(&line, " (field ", error->field, ")");
    }
    for (size_t i = 0; i < error->fact_count; i++) {
        add_escaped(&line, "; ", error->facts[i].name, "=");
        add_escaped(&line, "", error->facts[i].value, "");
    }

    if (error->reason != NULL && strcmp(error->reason, "ROLLOUT_NOT_FOUND") == 0) {
        add_escaped(&line, "; ", OWN_ADVICE("rollout list"), " shows the types that have one");
    }
    fputs(advice_for(error), line.file);

    end_line(&line);
    return code_of(error->status);
}

static void print_line(const char *format, va_list list) QVT_PRINTF(1, 0);

static void print_line(const char *format, va_list list)
{
    char *text = output_make_text(format, list);
    secrets_mask(text);

    struct line line;
    begin_line(&line);
    add_escaped(&line, "", text, "");
    end_line(&line);
    free(text);
}

enum exit_code report(enum exit_code code, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    print_line(format, list);
    va_end(list);
    return code;
}

void report_notice(const char *format, ...)
{
    va_list list;
    va_start(list, format);
    print_line(format, list);
    va_end(list);
}

void report_hint(const char *text)
{
    if (output_is_terminal()) {
        fflush(stdout);
        report_notice("%s", text);
    }
}

void report_odd_service(const char *service)
{
    qvt_error doubt;
    if (validate_doubts_service(qvt_slice_text(service), &doubt)) {
        report_notice("warning: %s", doubt.message);
    }
}

void report_warnings(char *const *warnings, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        report_notice("warning: %s", warnings[i]);
    }
}
