/* Warns of `--switch true`. That word is an argument, because a switch takes its value only after '='. */
#ifndef QVT_QVTCTL_CLI_SWITCH_WORDS_H
#define QVT_QVTCTL_CLI_SWITCH_WORDS_H

#include "qvtctl/cli/flags.h"

/* Prints a warning for each switch that is followed by a word such as true, no or 0. The parse may have failed. If the
 * command expects a number as an argument, 0 and 1 get no warning. */
void switch_words_warn(const struct flag_parse *parse, bool expects_number);

#endif
