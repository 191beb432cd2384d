/* Repeats the user's own command line in a refusal, with the change that would make it work. */
#ifndef QVT_QVTCTL_CLI_TYPED_COMMAND_H
#define QVT_QVTCTL_CLI_TYPED_COMMAND_H

#include "qvtctl/cli/flags.h"
#include "qvtctl/cli/shell_line.h"

/* Call it before the command runs. The parse is borrowed for as long as the command prints advice. */
void typed_command_begin(const struct flag_parse *parse);

/* Returns the command line in backticks, with this switch turned on. NULL adds no switch. The text lives in the parse's
 * memory. A URL, a shell command or a program may contain a secret, so a placeholder stands for it. */
const char *typed_command_with(const char *added_switch);

/* The same with a flag that has a value. */
const char *typed_command_with_value(const char *flag, const char *value);

/* Appends the flag with this long name as the user has typed it, or nothing if the user has not. */
void typed_command_copy_flag(struct shell_line *line, const char *flag);

#endif
