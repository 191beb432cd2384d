#include "qvtctl/cli/output/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/secrets.h"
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

static void print_escaped(const char *before, const char *text, const char *after)
{
    fputs(before, stderr);
    output_escaped(stderr, qvt_slice_text(text));
    fputs(after, stderr);
}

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

enum exit_code report_error(const qvt_error *error)
{
    fprintf(stderr, "qvtctl: %s", qvt_status_name(error->status));
    if (error->reason != NULL) {
        print_escaped(" ", error->reason, "");
    }
    print_escaped(": ", error->message[0] != '\0' ? error->message : qvt_status_text(error->status), "");

    if (error->field[0] != '\0') {
        print_escaped(" (field ", error->field, ")");
    }
    for (size_t i = 0; i < error->fact_count; i++) {
        print_escaped("; ", error->facts[i].name, "=");
        print_escaped("", error->facts[i].value, "");
    }

    if (error->reason != NULL && strcmp(error->reason, "ROLLOUT_NOT_FOUND") == 0) {
        print_escaped("; ", OWN_ADVICE("rollout list"), " shows the types that have one");
    }
    fprintf(stderr, "%s\n", advice_for(error));
    return code_of(error->status);
}

static void print_line(const char *format, va_list list) QVT_PRINTF(1, 0);

static void print_line(const char *format, va_list list)
{
    char *line = output_make_text(format, list);
    secrets_mask(line);
    print_escaped("qvtctl: ", line, "\n");
    free(line);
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
