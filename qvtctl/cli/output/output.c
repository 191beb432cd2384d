/* Where qvtctl prints, and in which colours. */
#include "qvtctl/cli/output/output.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/utf8.h"

/* ---- stdout ---- */

static FILE *caught; /* NULL: no view has begun */

void output_begin(void)
{
    (void)signal(SIGPIPE, SIG_IGN);
}

FILE *output(void)
{
    return caught != NULL ? caught : stdout;
}

bool output_is_terminal(void)
{
    return caught == NULL && isatty(STDOUT_FILENO) == 1;
}

char *output_make_text(const char *format, va_list arguments)
{
    va_list again;
    va_copy(again, arguments);
    int len = vsnprintf(NULL, 0, format, arguments);
    char *text = NULL;
    if (len >= 0) {
        text = malloc((size_t)len + 1);
    }
    if (text == NULL) {
        command_end_without_memory();
    }

    vsnprintf(text, (size_t)len + 1, format, again);
    va_end(again);
    return text;
}

void output_escaped(FILE *out, qvt_slice text)
{
    enum { PART = 1024 };
    char escaped[4 * PART];
    while (text.len > 0) {
        size_t len = utf8_cut(text, PART);
        fwrite(escaped, 1, utf8_escape(qvt_slice_make(text.data, len), escaped, sizeof escaped), out);
        text = qvt_slice_make(text.data + len, text.len - len);
    }
}

void output_format(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = output_make_text(format, arguments);
    va_end(arguments);
    bool ends_line = format[strlen(format) - 1] == '\n';
    output_escaped(output(), qvt_slice_make(text, strlen(text) - (ends_line ? 1 : 0)));
    fputs(ends_line ? "\n" : "", output());
    free(text);
}

void output_clear(void)
{
    fputs("\033[H\033[2J", stdout);
}

void output_view_begin(struct output_view *view)
{
    caught = open_memstream(&view->text, &view->len);
    if (caught == NULL) {
        command_end_without_memory();
    }
}

bool output_view_end(struct output_view *view)
{
    FILE *ended = caught;
    caught = NULL;
    if (fclose(ended) != 0) {
        command_end_without_memory();
    }
    bool differs = view->last == NULL || strcmp(view->last, view->text) != 0;
    free(view->last);
    view->last = view->text;
    view->text = NULL;
    return differs;
}

void output_view_free(struct output_view *view)
{
    free(view->last);
}

bool output_is_unread(void)
{
    struct pollfd output = {.fd = STDOUT_FILENO, .events = 0};
    return poll(&output, 1, 0) == 1 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

enum exit_code output_end(enum exit_code code)
{
    bool is_written = ferror(stdout) == 0 && fflush(stdout) == 0;
    if (!is_written && output_is_unread()) {
        (void)signal(SIGPIPE, SIG_DFL);
        (void)raise(SIGPIPE);
    }

    /* Some file systems report errors only at the close. EBADF: stdout was closed from the start, and nothing was
     * printed. */
    if (is_written && (fclose(stdout) == 0 || errno == EBADF)) {
        return code;
    }
    if (code == EXIT_DONE) {
        fprintf(stderr, "qvtctl: the output cannot be written\n");
        return EXIT_REFUSED;
    }
    return code;
}

/* ---- colours ---- */

bool style_is_on(FILE *out)
{
    const char *no_color = getenv("NO_COLOR");
    const char *terminal = getenv("TERM");
    int descriptor = fileno(out);
    return (no_color == NULL || no_color[0] == '\0') && (terminal == NULL || strcmp(terminal, "dumb") != 0) &&
           descriptor >= 0 && isatty(descriptor) == 1;
}

const char *style_begin(enum style style)
{
    switch (style) {
    case STYLE_PLAIN: break;
    case STYLE_HEADER: return "\x1b[1m";
    case STYLE_GOOD: return "\x1b[32m";
    case STYLE_WARNING: return "\x1b[33m";
    case STYLE_BAD: return "\x1b[31m";
    }
    return "";
}

const char *style_end(enum style style)
{
    return style == STYLE_PLAIN ? "" : "\x1b[0m";
}
