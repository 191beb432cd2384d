/* Detects several labels in one --label. A caller in C joins labels with commas, and qvtctl prints them so. People
 * therefore type them that way too, but no find could ask for the single label that would result. */
#ifndef QVT_QVTCTL_CLI_LABEL_FLAG_H
#define QVT_QVTCTL_CLI_LABEL_FLAG_H

#include <stdbool.h>

#include "qvtctl/cli/flags.h"

/* Whether the text has a comma in its key, or `,KEY=` in its value. */
bool label_flag_joins_labels(const char *text);

/* Checks the text of a --label. False: parse->error says why it is refused, and what to write instead. */
bool label_flag_check(struct flag_parse *parse, const struct flag *flag, const char *text);

#endif
