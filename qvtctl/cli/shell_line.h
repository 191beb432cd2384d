/* A line of any length for a POSIX shell, for advice that needs many flags or several commands. */
#ifndef QVT_QVTCTL_CLI_SHELL_LINE_H
#define QVT_QVTCTL_CLI_SHELL_LINE_H

#include "base/advice.h"
#include "qvtctl/cli/session.h"

struct shell_line {
    struct arena *memory;
    const char *cluster; /* the cluster that the next command names; "": none */
    char *text;          /* NULL: the line is empty */
    size_t len;
};

/* An empty line for the session's cluster. It lives in the session's memory. */
struct shell_line shell_line_new(struct session *session);

/* Appends the text as it is. */
void shell_line_add_text(struct shell_line *line, const char *text);

/* Appends a blank and the word, in quotes if it needs them. */
void shell_line_add_word(struct shell_line *line, const char *word);

/* Appends a command of qvtctl, which runs if those before it succeed. It reaches the same tracker as the running command. */
void shell_line_add_command(struct shell_line *line, struct advice command);

/* The same for a command that gets this text on stdin. */
void shell_line_add_piped_command(struct shell_line *line, const char *input, struct advice command);

#endif
