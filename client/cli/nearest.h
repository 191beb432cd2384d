/* What somebody may have meant who typed a word that qvtctl does not know. */
#ifndef QVT_CLIENT_CLI_NEAREST_H
#define QVT_CLIENT_CLI_NEAREST_H

#include "client/cli/command.h"

/* The command whose words are nearest to the first two that were typed, in either order. second: NULL: none was typed.
 * NULL: none is near. */
const struct command *nearest_command(const char *first, const char *second);

/* The nearest of the flags that the parse knows; NULL: none is near. */
const struct flag *nearest_flag(const struct flag_parse *parse, const char *name, size_t len);

#endif
