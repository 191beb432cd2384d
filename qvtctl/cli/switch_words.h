/* Refuses `--switch false`. A switch takes its value only after '=', so the switch would be on, and the word would be an
 * argument. */
#ifndef QVT_QVTCTL_CLI_SWITCH_WORDS_H
#define QVT_QVTCTL_CLI_SWITCH_WORDS_H

#include "qvtctl/cli/command.h"

/* Reports EXIT_USAGE if a word such as true, no or 0 follows a switch. It then changes `parse->typed` into the command
 * that would work. If the command expects a number as an argument, 0 and 1 pass. The parse may have failed. */
enum exit_code switch_words_check(struct flag_parse *parse, bool is_parsed, bool expects_number);

#endif
