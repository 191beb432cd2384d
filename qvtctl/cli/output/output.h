/* Where commands print, and whether it reaches its reader. */
#ifndef QVT_QVTCTL_CLI_OUTPUT_OUTPUT_H
#define QVT_QVTCTL_CLI_OUTPUT_OUTPUT_H

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>

#include "qvtctl/cli/command.h"
#include "qvt/slice.h"

/* Lets a write to a closed pipe or connection fail, instead of ending the process. Call it before anything is
 * printed. */
void output_begin(void);

/* What lists are printed on: stdout, or a view that has begun. */
FILE *output(void);

/* Whether lists are printed on a terminal, so that a person reads them. */
bool output_is_terminal(void);

/* Use this instead of printf for every text that comes from outside qvtctl. It prints on output(), and shows control
 * characters as \xNN. Only a line end at the end of the format stays. */
void output_format(const char *format, ...) QVT_PRINTF(1, 2);

/* Prints the whole text, and shows control characters and bytes that are not UTF-8 as \xNN. */
void output_escaped(FILE *out, qvt_slice text);

/* Formats a text of any length. The caller frees it. */
char *output_make_text(const char *format, va_list arguments) QVT_PRINTF(1, 0);

/* Clears the terminal. */
void output_clear(void);

/* Output that is printed repeatedly, and compared with the last time. Start from {0}. */
struct output_view {
    char *last; /* the text of the view before; NULL: there was none */
    char *text;
    size_t len;
};

/* The view catches what is printed between these two calls. output_view_end returns whether that differs from the view
 * before. */
void output_view_begin(struct output_view *view);
bool output_view_end(struct output_view *view);
void output_view_free(struct output_view *view);

/* Whether the reader of stdout has gone, as after `qvtctl watch | head -1`. */
bool output_is_unread(void);

/* Closes stdout and returns the exit code of a command that ended with this one. A full disk is reported. When nobody
 * reads any more, the process ends by SIGPIPE, without a word, as programs do in a pipe. */
enum exit_code output_end(enum exit_code code);

/* ---- colours of a terminal ---- */

enum style { STYLE_PLAIN, STYLE_HEADER, STYLE_GOOD, STYLE_WARNING, STYLE_BAD };

/* Whether what is written there may be coloured: a terminal that is not dumb, and $NO_COLOR is unset or empty. */
bool style_is_on(FILE *out);

/* The escape sequences that begin and end a style. They are static, and "" for PLAIN. */
const char *style_begin(enum style style);
const char *style_end(enum style style);

#endif
