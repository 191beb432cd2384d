/* What the scripts for all shells need to know of the commands. */
#ifndef QVT_CLIENT_CLI_COMPLETION_H
#define QVT_CLIENT_CLI_COMPLETION_H

#include "client/cli/command.h"

/* How long the first word is: "silo" of "silo list". */
int completion_first_len(const struct command *command);

/* The second word, or NULL. */
const char *completion_second(const struct command *command);

/* Whether the command, given by its index, has the first word of the command before it. Such commands stand together. */
bool completion_continues(size_t index);

/* Prints the choices of "bash|zsh|fish" with spaces between them, nothing for a text that is no choice. */
void completion_choices(const char *text);

/* The command that lists what may stand for a word such as "SILO-ID"; NULL: none does. */
const char *completion_source(const char *text);

void completion_write_fish(void);

#endif
