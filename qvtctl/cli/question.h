/* Questions that a person answers with yes or no. */
#ifndef QVT_QVTCTL_CLI_QUESTION_H
#define QVT_QVTCTL_CLI_QUESTION_H

#include "qvtctl/cli/command.h"

enum answer { ANSWER_YES, ANSWER_NO, ANSWER_NONE };

enum { QUESTION_NO_LIMIT = -1 };

/* Whether a job of a CI system has started the running command. Such systems set the variable CI. */
bool question_is_in_job(void);

/* Opens the terminal if a person has typed the running command there. The caller closes it. -1: a script may have
 * started the command, so a question would hold the script up or consume its input. */
int question_open_terminal(const struct settings *settings);

/* Prints the question on stderr, and reads one line from the descriptor. Only "y" and "yes" mean yes. ANSWER_NONE: no
 * line has come within the limit. */
enum answer question_ask(int terminal, int limit_ms, const char *format, ...) QVT_PRINTF(3, 4);

#endif
