/* The help texts of qvtctl, and suggestions for commands that it does not know. */
#ifndef QVT_QVTCTL_COMMANDS_HELP_H
#define QVT_QVTCTL_COMMANDS_HELP_H

#include "qvtctl/cli/command.h"

#define PROGRAM "qvtctl"

/* Print on stdout. */
void help_all(void);
void help_one(const struct command *command);

/* Whether the command has this first word, and another one behind it. */
bool help_is_in_group(const struct command *command, const char *word);

/* Prints the commands that begin with this word, such as "silo". If no command has a second word after this one, prints
 * nothing and returns false. */
bool help_group(const char *word);

/* The command whose words are nearest to the first two that were typed, in either order. `second` is NULL if only one
 * word was typed. Returns NULL if no command is near. */
const struct command *nearest_command(const char *first, const char *second);

#endif
